import type {
  BucketEncryption,
  BucketVersioning,
  EventSeverity,
  ListingGap,
  ObjectLockSettings,
  QuorumError,
} from "@quorumfs/core";
import type { AuditSetting } from "./model/audit.js";
import type { BucketStoreChange } from "./model/bucket-store.js";
import type { WallDate } from "./adapters/wall-date.js";
import type { ByteSource, FileContent, FileInfo, FileLock, FileRetention, ReadResult } from "./model/file.js";
import type { UploadedPart } from "./model/uploaded-part.js";

/** What every operation takes. */
export interface OperationOptions {
  /**
   * Deadline of the whole operation, retries included. Default 30,000. For a transfer of content above 128 KiB, which
   * may take hours, it limits the time without progress instead. With a value above the default, it also waits for
   * DataNodes that are known to be down; see `ConnectOptions.failFast`.
   */
  readonly timeoutMs?: number;
  /**
   * Cancels the operation. It then fails with `cancelled` if it certainly had no effect (every read; a mutation that
   * was not sent yet), and with `unknown_outcome` if it may have had one.
   */
  readonly signal?: AbortSignal;
}

export interface TraceOptions {
  /**
   * Records the operation's steps in the result's `trace`, or in that of `error.details` if it fails. Meant for
   * debugging a single operation; costs a few hundred bytes per step. Default: false.
   */
  readonly trace?: boolean;
}

/** Selects a version of a file. Set at most one of these; the default is the current version. */
export interface VersionOptions {
  /** See `FileInfo`. */
  readonly versionId?: string | undefined;
  /**
   * The newest version that was created by then, by the DataNodes' clocks, and has not been purged. Needs the `list`
   * right.
   */
  readonly asOf?: WallDate | undefined;
}

export interface ReadOptions extends OperationOptions, TraceOptions, VersionOptions {
  /**
   * `linearizable` (the default): the newest acknowledged version, decided by a read quorum. `relaxed`: one replica's
   * answer; faster and available while a single replica is, but perhaps stale.
   */
  readonly consistency?: "linearizable" | "relaxed";
}

export interface StatOptions extends ReadOptions {
  /**
   * Needs the right to write in place of that to read, and gives only the current version's number, and the kind and
   * the key's name in `s3:envelope`. Default: false.
   */
  readonly encryptionOnly?: boolean | undefined;
}

/** `timeoutMs` also applies to each read of the handle; `signal` does not. */
export type OpenOptions = Omit<ReadOptions, "trace">;

/** The progress of a transfer. */
export interface TransferProgress {
  /** Content bytes that are durable on W replicas (put, append), or delivered to the caller (get, read). */
  readonly bytes: number;
  /** Undefined for a stream of unknown length. */
  readonly totalBytes: number | undefined;
  /** The part of `bytes` that an earlier, interrupted put had already stored. */
  readonly resumedBytes: number;
}

export interface ProgressOptions {
  /** Called about ten times a second while there is progress, and once at the end. */
  readonly onProgress?: (progress: TransferProgress) => void;
}

export interface GetOptions extends ReadOptions, ProgressOptions {
  /** First byte, from 0 to the file's size. Default 0. */
  readonly offset?: number;
  /** Maximum bytes to read; fewer if the file ends first. Default: to the end. */
  readonly length?: number;
  /**
   * The 32 bytes with which an S3 client has encrypted the file (SSE-C). They never leave this process. `offset` and
   * `length` then count plaintext, while `file` still describes the stored bytes. Without its key, such a file
   * fails with `permission_denied`. Other files are read as usual.
   */
  readonly customerKey?: Uint8Array | undefined;
  /** In place of `customerKey`: called for an encrypted file, to unwrap the key in its attribute `s3:envelope`. */
  readonly dataKey?: ((file: FileInfo) => Promise<Uint8Array>) | undefined;
  /**
   * Reads an encrypted file as it is stored, without a key, as a backup does. Keep its attributes with the bytes, and
   * put both back with the same option. Default: false.
   */
  readonly ciphertext?: boolean | undefined;
}

/** What must hold for a mutation to take effect; at most one of these. */
export interface ConditionOptions {
  /** Requires that the file exists and has this version. */
  readonly ifVersion?: number;
  /** Requires that the file exists and has this etag, 64 hexadecimal digits. */
  readonly ifMatch?: string;
}

export interface MutationOptions extends OperationOptions, TraceOptions, ConditionOptions {
  /** For the servers' own replicator, which alone may write the copy at a second site. */
  readonly siteTurn?: number | undefined;
  /**
   * 32 hexadecimal digits that make this mutation safe to send again, also from another process: one id takes effect
   * once. Default: a fresh random one. Use it for one mutation only.
   */
  readonly requestId?: string;
  /**
   * Declares that this mutation may have been sent before with the same `requestId`. Set it when you retry after
   * `unknown_outcome`, so that the earlier attempt is detected. A temporary failure or a cancellation is then reported
   * as `unknown_outcome` too.
   */
  readonly mayHaveRun?: boolean;
}

/** The size and hash of the content that a put has stored. */
export interface StoredContent {
  /** Bytes. */
  readonly size: number;
  /** SHA-256, 64 lower-case hexadecimal digits. */
  readonly etag: string;
}

/** Attributes, or a function that computes them once the content is known. */
export type WantedAttributes =
  | Readonly<Record<string, string>>
  | ((content: StoredContent) => Readonly<Record<string, string>>);

/**
 * What a version keeps from the store that it comes from. Only an operator may write one. It gets
 * exactly the `lock` that is given, and no default retention.
 */
export interface VersionOrigin {
  /** Lifecycle rules and `asOf` go by this time. */
  readonly modifiedAt: WallDate;
  /**
   * `null`, a number below 2^31, or 16 to 256 letters, digits and `_.+/=-`. All but `null` need a versioned bucket. Keep
   * the ids of one file unique. Default: a new id.
   */
  readonly versionId?: string | undefined;
  /**
   * In a file's first version: the highest number that later ones may have as their `versionId`. Others fail with
   * `precondition_failed`. Default: its own id.
   */
  readonly reservedIds?: number | undefined;
  /** For the servers' own replicator: changes what this arriving snapshot shows, and not the file. */
  readonly snapshot?: string | undefined;
}

/**
 * For calls that share a random `requestId` but may overlap or send other bytes, such as the retries of an S3 client.
 * Each stores its chunks apart from the others', and cannot be resumed.
 */
export interface OwnUpload {
  /** The S3 storage class of the chunks. Default: none. */
  readonly storageClass?: string | undefined;
  /**
   * Called after `attributes`. Calls whose results differ are different writes, so return a hash of the content. The
   * result takes the place of the second half of `requestId`. Default: all calls are one write.
   */
  readonly fingerprint?: (() => string) | undefined;
}

export interface PutOptions extends MutationOptions, ProgressOptions {
  readonly ownUpload?: OwnUpload | undefined;
  /**
   * The name of the file that this put changes or renames, and from which its `attributes` come. The new version keeps
   * that file's tags and ACL if a policy hides them from this key, and needs no right for them if they stay the same.
   * The key must be allowed to read that file and, if it has another name, to delete it.
   * Default: none, or for a copy of the current version without `attributes`, its source.
   */
  readonly keepTagsOf?: string | undefined;
  /** The content and attributes are stored as they were read with this option; see {@link GetOptions}. */
  readonly ciphertext?: boolean | undefined;
  /**
   * Encrypts the file like this, whatever its bucket's default is. Not with `ciphertext`. Default: as the bucket's
   * default says, or else like the file that it replaces, or else by auto-encryption.
   */
  readonly encryption?: BucketEncryption | undefined;
  /**
   * False takes no encryption over from the file that the put replaces, so that plain text can replace an encrypted
   * file. Default: true.
   */
  readonly keepEncryption?: boolean | undefined;
  /** For imports and restores. Write the versions of a file oldest first. */
  readonly origin?: VersionOrigin | undefined;
  /** Requires that the file does not exist. */
  readonly ifAbsent?: boolean;
  /**
   * Kept with the version and shown by `stat`; replaces what an earlier version had. A function is called once, when
   * all of the content has been read and stored, just before the vote: use it for values that depend on the content,
   * such as a checksum. What it throws ends the put without effect, and is the `cause` of its error.
   */
  readonly attributes?: WantedAttributes;
  /** Only in a bucket with Object Lock. Without a retention, the version gets the bucket's default. */
  readonly lock?: Partial<FileLock>;
  /** The content's length in bytes, for streams. If the actual length differs, the put fails with no effect. */
  readonly size?: number;
  /**
   * Resumes an interrupted put of the same content. Pass its `requestId`, from the error's `details.requestId`. The
   * content is read from the start, but chunks that are already durable on W replicas are not sent again; they are kept
   * for 24 hours. Implies `mayHaveRun`. Set that to `false` if the earlier put ended before its `onCommit` was called,
   * since it then cannot have taken effect. Set it to `true` after `unknown_outcome`: otherwise an error before the
   * vote says only that this attempt had no effect. A put that encrypts sends everything again.
   */
  readonly resume?: boolean;
  /**
   * Whether a failed put keeps its uploaded chunks for {@link resume}. Otherwise it frees that space before it throws,
   * or soon afterwards if the vote on the file has begun. Default: true, except after `precondition_failed`, and for a
   * put without `resume` after `resource_exhausted`. With false, the DataNodes also give the upload up if they hear
   * nothing of this client for five minutes, as after its crash.
   */
  readonly keepOnFailure?: boolean;
  /**
   * Called once all content is stored, just before the vote on it. Before that the put has had no effect. What it
   * throws ends the put.
   */
  readonly onCommit?: () => void;
}

export type CheckPutOptions = OperationOptions & Pick<PutOptions, "attributes" | "keepTagsOf" | "encryption">;

/** Options for an upload in parts. */
export interface UploadOptions extends OperationOptions {
  /** 32 hexadecimal digits, chosen at random by the client that begins the upload; valid for one file only. */
  readonly uploadId: string;
}

export interface UploadPartOptions extends UploadOptions {
  /** 1 to 10,000. */
  readonly number: number;
  /** Up to 5 GiB; may be empty. */
  readonly content: FileContent | ByteSource;
  /** The content's length in bytes, for streams. If the actual length differs, the part fails. */
  readonly size?: number;
  /** The content is encrypted, and may be 4 MiB larger. */
  readonly ciphertext?: boolean | undefined;
  /**
   * Encrypts the part. Choose 32 random bytes for each upload, keep them secret, and pass them with every part and to
   * `complete`, which wraps them with the bucket's named key. A bucket's default encryption needs this, as do
   * auto-encryption and an encrypted file that is replaced.
   */
  readonly dataKey?: Uint8Array | undefined;
  /** False saves CPU time: a part that is known to be above 128 KiB then gets a random etag. Default: true. */
  readonly sha256?: boolean | undefined;
  /** For the S3 gateway: the read that `content` comes from. The DataNodes then share its chunks where they can. */
  readonly copyOf?: ReadResult | undefined;
}

export interface CompleteUploadOptions extends UploadOptions, ConditionOptions {
  /** The file's parts, in order. Parts that are left out are deleted later. */
  readonly parts: readonly UploadedPart[];
  /** See {@link UploadPartOptions}. The parts' numbers must then ascend. */
  readonly dataKey?: Uint8Array | undefined;
  /** Requires that the file does not exist. */
  readonly ifAbsent?: boolean;
  /** See {@link PutOptions}. */
  readonly ciphertext?: boolean | undefined;
  /** See {@link PutOptions}. */
  readonly attributes?: WantedAttributes;
  /** See {@link PutOptions}. */
  readonly lock?: Partial<FileLock>;
  /** See {@link PutOptions}. */
  readonly origin?: VersionOrigin | undefined;
  /**
   * Set if an earlier attempt may have completed the upload. That is detected either way, but with this flag a
   * temporary failure is reported as `unknown_outcome`, since the earlier attempt may have succeeded.
   */
  readonly mayHaveRun?: boolean;
}

export interface ListUploadsOptions extends OperationOptions {
  /** Only uploads whose path begins with this. */
  readonly prefix?: string;
}

export interface RenewUploadOptions extends UploadOptions {
  /** Needed only if the lease has expired after 24 hours, to rescue the parts that have not been deleted yet. */
  readonly parts?: readonly UploadedPart[];
}

/** Like the options of a put. The content comes from the source, and so do the attributes unless others are given. */
export interface CopyOptions extends Omit<PutOptions, "size" | "resume" | "keepOnFailure" | "ciphertext"> {
  /** The version of the source. Default: the current one. */
  readonly fromVersionId?: string;
  /**
   * For the S3 gateway, with a read as the source: the copy's `s3:envelope`. It must wrap the source's data key, or the
   * copy cannot be read.
   */
  readonly envelope?: string | undefined;
}

export interface RevisionOptions extends OperationOptions {
  /** For the console: fails with `precondition_failed` unless what is to be changed still has this revision. */
  readonly ifRevision?: string | undefined;
}

export interface SetAttributesOptions extends OperationOptions, ConditionOptions {
  /**
   * In a versioned bucket, changes this version in place instead of making a new one. Conditions apply to the current
   * one. While the version is locked, only `s3:tags` and `s3:acl` can change.
   */
  readonly versionId?: string;
  /**
   * With `versionId`: sets or removes only the attributes of these names. No condition protects an older version, so
   * this keeps what others change meanwhile.
   */
  readonly only?: readonly string[];
  /**
   * Changes the current version in place, as S3 does for tags: the file keeps its `modifiedAt`, and so its age for
   * lifecycle rules, and no notification is sent. Default: false.
   */
  readonly inPlace?: boolean;
  /**
   * Replaces `s3:envelope` of an encrypted file, which is otherwise kept whatever the new attributes are. It must wrap
   * the same data key, or the content is lost, and come with the file's `s3:sealed`. To change a version in place, this
   * needs the `purge` right, and then changes no other attribute. Default: false.
   */
  readonly rewrap?: boolean | undefined;
}

/** Needs `versionId` or `asOf`. Conditions apply to the current version. */
export interface RestoreOptions extends Omit<MutationOptions, "trace">, VersionOptions {
  /** Requires that the file is currently deleted. */
  readonly ifAbsent?: boolean;
  /** In place of a version: the file as this snapshot shows it. The bucket need not be versioned. */
  readonly snapshot?: string;
}

export interface LockOptions extends OperationOptions {
  /** Default: the current version. */
  readonly versionId?: string | undefined;
  /** `null` removes it. Default: it stays as it is. */
  readonly retention?: FileRetention | null;
  /** Lifting a hold needs the `purge` right. Default: it stays as it is. */
  readonly legalHold?: boolean;
  /** Overrides a retention in governance mode. Needs the `bypass` right. */
  readonly bypassGovernance?: boolean;
}

export interface AppendOptions extends OperationOptions, ProgressOptions {
  /** The content's length in bytes, for streams. */
  readonly size?: number;
  /**
   * Requires that the file exists and has this version. Without it, the content goes after whatever others have
   * appended meanwhile.
   */
  readonly ifVersion?: number;
  /** See {@link MutationOptions}; needs `ifVersion`. Default: a fresh random one. */
  readonly requestId?: string;
  /** Such an append does not wait for this client's earlier ones. */
  readonly ownUpload?: Pick<OwnUpload, "storageClass"> | undefined;
}

/** Which DataNodes a maintenance call goes to. */
export interface MaintenanceOptions extends OperationOptions {
  /** Ids; default: all. */
  readonly nodes?: readonly number[];
}

/** Which machines would stop together. Default: any one. */
export interface MayStopOptions extends OperationOptions {
  /** Each by its name, by the host in its address, or as the id of a single DataNode. */
  readonly machines?: readonly string[] | undefined;
  readonly zone?: string | undefined;
}

export interface StartScrubOptions extends MaintenanceOptions {
  /** Default: the rate at which a pass takes the nodes' configured period (14 days). */
  readonly bytesPerSecond?: number;
  /** Starts over, even if a pass is in progress. */
  readonly restart?: boolean;
}

export interface ProbeDisksOptions extends MaintenanceOptions {
  /** Small files that each node writes, 1 to 100. Default 20. */
  readonly files?: number;
}

export interface DeleteOptions extends MutationOptions, Pick<LockOptions, "bypassGovernance"> {
  /**
   * Purges this version or delete marker for good. Needs the `purge` right. Conditions apply to the current version.
   */
  readonly versionId?: string;
  /** Only with `versionId`, or with `origin` and `evenIfAbsent`: requires that the file is currently deleted. */
  readonly ifAbsent?: boolean;
  /** In a versioned bucket, adds a delete marker even if the file does not exist, as S3 does. */
  readonly evenIfAbsent?: boolean;
  /** In a versioned bucket: the time and the id of the delete marker. */
  readonly origin?: VersionOrigin | undefined;
}

export interface ListOptions extends OperationOptions {
  /** Only paths that begin with it; may end in the middle of a segment. */
  readonly prefix?: string;
  /**
   * Groups paths that are equal up to the first delimiter after the prefix into one entry of kind `prefix`. Usually
   * `/`.
   */
  readonly delimiter?: string;
  /** Only paths after this one, in byte order. */
  readonly after?: string;
  /** Entries per request, 1 to 10,000; default 1000. `timeoutMs` is per page. */
  readonly pageSize?: number;
  /**
   * Lets the listing step over files whose only records are lost, instead of failing with `corrupt`. It is called once
   * for each gap, before any entry that follows a missing one. Do not take a file that is missing there for deleted.
   */
  readonly onGap?: ((gap: ListingGap) => void) | undefined;
}

export interface ListVersionsOptions extends ListOptions {
  /**
   * Begins with the versions of `after` that are older than this one, which may have been purged since. To continue
   * after a null version, or one with an `origin`, that may have been purged, pass `String(sequence)` instead of its id.
   */
  readonly afterVersionId?: string;
  /** Lists the files of this snapshot instead, each as its only version. */
  readonly snapshot?: string | undefined;
}

export interface ListBucketsOptions extends OperationOptions {
  /** Includes programs' internal buckets, whose names begin with a dot. Default: false. */
  readonly internal?: boolean;
}

export interface CreateBucketOptions extends OperationOptions {
  /** For gateways: the requesting access key's name, which is recorded in the event. */
  readonly actsFor?: string;
  /** 32 hexadecimal digits. A second call with the same id succeeds if the first has created the bucket. */
  readonly requestId?: string | undefined;
  /** For a copy of another bucket: it does not get the settings of the server's `--minio-rules`. */
  readonly ignoresMinioRules?: boolean;
  /** R; default: a majority of N or, if W is given, the smallest that overlaps with it. */
  readonly readQuorum?: number;
  /** W; default: the smallest that overlaps with R. */
  readonly writeQuorum?: number;
  /**
   * When a write is acknowledged. `fsync` (default): when W replicas have it on disk. `memory`: when W replicas have
   * received it. A replica that crashes then loses its unsynced writes, usually a few milliseconds' worth, and reads
   * can return older versions. Use `memory` only for data that can be recreated.
   */
  readonly durability?: "fsync" | "memory";
  /** What the audit log records; default: `off`. It can be changed later. */
  readonly audit?: AuditSetting;
  /** Keeps the older versions of files. It can be turned on later. Not with durability `memory`. */
  readonly versioning?: BucketVersioning;
  /** Turns Object Lock on for good, and versioning with it; `{}` sets no default retention. */
  readonly objectLock?: ObjectLockSettings;
  /** Writes are refused once all versions of the bucket's files have this total size. It can be changed later. */
  readonly quotaBytes?: number;
  /** How its large files are stored; default: as the cluster's default. It can be changed later. */
  readonly store?: BucketStoreChange;
}

/** Filters audit log entries. Omitted fields match everything. */
export interface AuditQuery extends OperationOptions {
  readonly bucket?: string;
  /** Paths that begin with it. */
  readonly prefix?: string;
  /** A key, by its name, its label or one of its access keys. */
  readonly key?: string;
  /** The person or program that a session belongs to, or a user, named like `key`, with their service accounts. */
  readonly person?: string;
  /** In ms since 1970, like `until`. */
  readonly since?: number;
  readonly until?: number;
  /** `ok`, `failed` for everything else, or the code of an error, such as `permission_denied`. */
  readonly outcome?: string;
  /** Only this many of the newest entries, at most 10,000. Default: all. */
  readonly newest?: number;
}

export interface PlanLayoutOptions extends OperationOptions {
  /**
   * The new N, from 1 to 15. Each bucket's R and W are adjusted, as listed in the plan's warnings. Default: unchanged.
   */
  readonly replicas?: number | undefined;
}

export interface ApplyLayoutOptions extends PlanLayoutOptions {
  /** Apply only if this is still the current layout, as named by a plan. Default: no check. */
  readonly baseLayout?: number;
}

export interface RemoveNodeOptions extends OperationOptions {
  /**
   * Asserts that the node's process and disk will never return, so the cluster need not wait for its votes. If the node
   * does return, writes that only it and other lost nodes had are still lost. Default: false.
   */
  readonly lost?: boolean;
}

export interface ActivityOptions extends OperationOptions {
  /** Seconds of history to send first, at most 900. Default 0. */
  readonly historySeconds?: number;
}

/** Filters events. Omitted fields match everything. */
export interface EventFilterOptions extends OperationOptions {
  /** Event kinds or their prefixes: `node` matches all of `node.*`. */
  readonly kinds?: readonly string[];
  /** Only events that concern this DataNode. */
  readonly node?: number;
  /** The minimum severity. */
  readonly severity?: EventSeverity;
}

export interface ListEventsOptions extends EventFilterOptions {
  /** Only events older than the one with this id. */
  readonly before?: number;
  /** 1 to 1000; default 100. */
  readonly limit?: number;
}

export interface WatchEventsOptions extends EventFilterOptions {
  /**
   * Starts after the event with this id. 0 starts with the retained events, at most the newest 1000. Default: only new
   * events.
   */
  readonly after?: number;
}

/** Filters the files of a state query. Omitted fields match everything. */
export interface StateOptions extends OperationOptions {
  /** Default: all buckets but internal ones. */
  readonly bucket?: string;
  /** Without `bucket`: also the internal buckets, whose names begin with a dot. */
  readonly internal?: boolean;
  readonly prefix?: string;
  /** In bytes, inclusive. */
  readonly sizeMin?: number;
  /** In bytes, inclusive. */
  readonly sizeMax?: number;
  /** `complete`: N DataNodes of the layout hold the newest version. `under_replicated`: fewer do. */
  readonly health?: "complete" | "under_replicated";
  /** Only files of which this DataNode holds a copy, even an outdated one. These are unknown while the node is down. */
  readonly node?: number;
  /** Only files that this DataNode holds or should hold by the layout, whether it is up or not. */
  readonly assignedTo?: number;
  /**
   * Only files after this one, `bucket/path`, in order of bucket and path: {@link StateQuery.next} of the page before.
   */
  readonly after?: string;
  /** The maximum number of files, at least 1. */
  readonly limit?: number;
  /**
   * Returns only {@link StateQuery.summary} and no files, which is several times faster. Cannot be combined with
   * `limit`.
   */
  readonly totalsOnly?: boolean;
}

export interface WatchCursorOptions extends OperationOptions {
  /** Only paths that begin with this. Default: the whole bucket. */
  readonly prefix?: string | undefined;
  /**
   * An earlier cursor of the bucket, of any age. If the bucket has gone back since, the call fails as an expired watch
   * does, with `details.wentBack`.
   */
  readonly continues?: string | undefined;
}

/** `timeoutMs` limits how long an outage may last. By default there is no limit, or 30 s with `follow: false`. */
export interface WatchOptions extends Omit<WatchCursorOptions, "continues"> {
  /** A cursor from `watchCursor`, a change or a batch. Default: the moment at which the loop begins. */
  readonly since?: string | undefined;
  /** If false, the loop ends once it has caught up. By default it waits for further changes. */
  readonly follow?: boolean | undefined;
  /** Also reports a file, as it is now, if only a lock or an older version has changed. Reports may then repeat. */
  readonly withHistory?: boolean | undefined;
  /**
   * In a versioned bucket, reports each version and delete marker that still exists, oldest first, and not only a
   * file's newest state. A batch can then have several changes of a file, and a repeated change can follow a newer one.
   */
  readonly everyVersion?: boolean | undefined;
  /** Lets the watch step over changed files whose only records are lost, instead of failing with `corrupt`. */
  readonly onGap?: ListOptions["onGap"];
  /** Called with each failure after which the watch tries again. */
  readonly onRetry?: ((error: QuorumError) => void) | undefined;
}
