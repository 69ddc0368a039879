import type { BucketSettingsChange } from "@quorumfs/core";
import type { Time } from "./admin/cluster-time.js";
import type { Audit } from "./admin/audit.js";
import type { Jobs } from "./admin/jobs.js";
import type { NotificationTargets } from "./admin/notification-targets.js";
import type { Lifecycle } from "./lifecycle/lifecycle.js";
import type { Gateways, ShareLink, ShareOptions } from "./admin/gateways.js";
import type { Security } from "./admin/security.js";
import type { SuperNodes } from "./admin/super-nodes.js";
import type { WorkloadReports } from "./admin/workload-reports.js";
import type { Access } from "./admin/access.js";
import type { AccessKeys } from "./admin/access-keys.js";
import type { ActivitySample } from "./model/activity.js";
import type {
  LinkInfo,
  NodeDisk,
  NodeHealth,
  NodeProcess,
  ProcessInfo,
  QuorumHealth,
  StopVerdict,
} from "./model/process.js";
import type { AuditSetting } from "./model/audit.js";
import type {
  BucketInfo,
  BucketSettingsInfo,
  BucketUsage,
  ReplicationInfo,
  ReplicationReport,
} from "./model/bucket.js";
import type { BucketStoreChange, StorePlan } from "./model/bucket-store.js";
import type { ProtectionGoal, ProtectionPlan } from "./model/protection-plan.js";
import type { ClusterStatus } from "./model/cluster.js";
import type { NodeInfo } from "./model/node.js";
import type { Recovery } from "./model/recovery.js";
import type { Quarantine } from "./model/quarantine.js";
import type { NodeScrub } from "./model/scrub.js";
import type { Snapshots } from "./model/snapshot.js";
import type { SpaceReport } from "./model/space.js";
import type { StateQuery } from "./model/file-state.js";
import type { ClusterEvent, EventPage } from "./model/event.js";
import type { LayoutChange, LayoutInfo, LayoutPlan, NodeChange, PartitionInfo, Placement } from "./model/layout.js";
import type { Explanation } from "./model/explanation.js";
import type {
  ByteSource,
  DeleteResult,
  FileContent,
  FileHandle,
  GetResult,
  PutResult,
  ReadResult,
  StatResult,
} from "./model/file.js";
import type { Watch } from "./model/change.js";
import type { FileChunks } from "./model/file-chunks.js";
import type { ListEntry } from "./model/list-entry.js";
import type { AbortedUpload, UnfinishedUploads } from "./model/unfinished-upload.js";
import type { UploadedPart } from "./model/uploaded-part.js";
import type { VersionEntry } from "./model/version.js";
import type {
  ActivityOptions,
  AppendOptions,
  ApplyLayoutOptions,
  CheckPutOptions,
  CompleteUploadOptions,
  CopyOptions,
  CreateBucketOptions,
  DeleteOptions,
  GetOptions,
  ListBucketsOptions,
  ListEventsOptions,
  ListOptions,
  ListUploadsOptions,
  ListVersionsOptions,
  LockOptions,
  MaintenanceOptions,
  MayStopOptions,
  OpenOptions,
  OperationOptions,
  PlanLayoutOptions,
  ProbeDisksOptions,
  PutOptions,
  RemoveNodeOptions,
  RenewUploadOptions,
  RestoreOptions,
  RevisionOptions,
  SetAttributesOptions,
  StartScrubOptions,
  StateOptions,
  StatOptions,
  UploadOptions,
  UploadPartOptions,
  WatchCursorOptions,
  WatchEventsOptions,
  WatchOptions,
} from "./options.js";
import type { Sites } from "./admin/sites.js";

/**
 * A connection to a cluster. Share one per process: it is made for many operations at once, which it batches.
 *
 * Files are named `bucket/path`. A path is any 1 to 1024 bytes of UTF-8 without NUL. It is a plain key, not a directory
 * path: `a`, `a/`, `/a`, `a//b` and `a/../b` are five files, so check where a path leads before you use it as a local
 * path. Every failure is a `QuorumError`. Operations are retried on other nodes until their deadline where that is
 * safe, so an error is final:
 *
 * - `invalid_argument`: nothing was tried; the message says what to change.
 * - `unavailable`, `resource_exhausted`, `quorum_unavailable`: it had no effect; try later.
 * - `unknown_outcome`: a mutation may or may not have taken effect, or may yet. Read the file to find out, or repeat
 *   the mutation with `requestId: error.details.requestId, mayHaveRun: true`.
 * - `cancelled`: the signal cancelled it and it had no effect.
 *
 * @see PROTOCOL.md
 */
export interface QuorumFs extends AsyncDisposable {
  readonly buckets: Buckets;
  readonly snapshots: Snapshots;
  readonly lifecycle: Lifecycle;
  readonly notificationTargets: NotificationTargets;
  readonly sites: Sites;
  readonly uploads: Uploads;
  readonly keys: AccessKeys;
  readonly access: Access;
  readonly gateways: Gateways;
  readonly security: Security;
  readonly audit: Audit;
  readonly jobs: Jobs;
  readonly scrub: Scrub;
  readonly quarantine: Quarantine;
  readonly layout: Layout;
  readonly recovery: Recovery;
  readonly superNodes: SuperNodes;
  readonly workloadReports: WorkloadReports;
  readonly checkup: Checkup;
  readonly time: Time;

  /**
   * Creates a link with which anybody can download or upload one file through an S3 gateway, until it expires. The
   * SuperNode signs it with this client's access key; in a cluster without TLS, with the key `share-links`.
   *
   * @throws QuorumError `not_found`, `permission_denied`; `precondition_failed` if no gateway is running
   */
  share(name: string, options?: ShareOptions): Promise<ShareLink>;

  /**
   * Stores a file, replacing what was there, and resolves once W of its N replicas have it as durably as the bucket
   * promises. All or nothing: no reader ever sees half of it. Writes to one file that run at the same time take effect
   * in any order; a client has at most four of them under way, the others wait.
   *
   * Up to 128 KiB goes in one message. Larger content is sent as it is read, in chunks of 4 MiB, each to its own
   * replicas. Once every chunk is durable on W replicas, the nodes vote on the new version; until then, readers see the
   * old one. A client sends at most 24 MiB of all its uploads at a time. If a put fails halfway, its error has the
   * `details.requestId` that `resume` needs.
   *
   * Streams share about 64 MiB more for chunks that are not complete yet. Slow ones spill to `spillDirectory`, and do not
   * delay the others. If that fails, an upload that finds no room for `timeoutMs` fails with `resource_exhausted`.
   *
   * @param content 0 bytes to 5 TiB, of known length or not.
   * @throws QuorumError `precondition_failed` (with `details.currentVersion`, unless only an earlier attempt saw it),
   *   `not_found` (no such bucket), `invalid_argument`, `quorum_unavailable`, `unavailable`, `resource_exhausted`
   *   (also: DataNodes are full), `unknown_outcome`, `cancelled`. If reading the content throws, its error is the
   *   `cause`, and nothing was stored.
   */
  put(name: string, content: FileContent | ByteSource, options?: PutOptions): Promise<PutResult>;

  /**
   * Checks that the key's rights, the bucket's settings and quota, and the disks would allow a small put now. It stores
   * and reserves nothing.
   *
   * @throws QuorumError what that {@link put} would be refused with
   */
  checkPut(name: string, options?: CheckPutOptions): Promise<void>;

  /**
   * Appends to a file, or creates it. Concurrent appends by any clients all succeed, without interleaving; those of one
   * client to one file take effect in call order. Keeps the file's attributes, except for checksums of its content.
   *
   * The first append to a file that was written by `put` reads it once, to compute its SHA-256. After
   * `unknown_outcome`, check the end of the file. Or use `ifVersion`: such an append can be repeated, and takes effect
   * at most once.
   *
   * @throws QuorumError the same errors as {@link put}, but `precondition_failed` only with `ifVersion`
   */
  append(name: string, content: FileContent | ByteSource, options?: AppendOptions): Promise<PutResult>;

  /**
   * Replaces a file's attributes. This creates a new version with the same content, without moving any data. Without a
   * condition it applies to the current version, regardless of concurrent writes. It is safe to repeat after
   * `unknown_outcome`. Tags and an ACL that a policy hides from this key stay.
   *
   * @throws QuorumError `not_found`; otherwise the same errors as {@link put}
   */
  setAttributes(
    name: string,
    attributes: Readonly<Record<string, string>>,
    options?: SetAttributesOptions,
  ): Promise<PutResult>;

  /**
   * Copies one version of a file, whatever is written meanwhile. Above 128 KiB, a DataNode that has a chunk shares its
   * bytes with the copy, and others fetch it; a chunk passes through this client only if they cannot. The copy has the etag
   * of its source, unless a plain file has to be encrypted. It gets the named key that a put would get; without one,
   * or within a bucket that has no default, an encrypted file keeps its own.
   *
   * @param from a name; or the result of a {@link read}, whose whole version is then copied as it is stored
   * @throws QuorumError the same errors as {@link read} and {@link put}; `permission_denied` also if the copy would
   *   lack tags or an ACL that are hidden from this key, unless you give `attributes`
   */
  copy(from: string | ReadResult, to: string, options?: CopyOptions): Promise<PutResult>;

  /**
   * Reads a file, or a range of it, into memory. Whole files are checked against their SHA-256, ranges against the
   * checksums of the blocks that they touch.
   *
   * @throws QuorumError `invalid_argument` (also for more than 256 MiB, which needs {@link read}, or an `offset` past
   *   the end), `not_found`, `corrupt` (no replica could deliver an undamaged copy), `quorum_unavailable`,
   *   `unavailable`, `resource_exhausted`, `cancelled`
   */
  get(name: string, options?: GetOptions): Promise<GetResult>;

  /**
   * Like {@link get}, but delivers the content as a stream while it is being fetched, so that its size does not matter.
   * Resolves once the version is known; `timeoutMs` and `signal` also apply to the stream. A file read to its end was
   * checked against its SHA-256.
   */
  read(name: string, options?: GetOptions): Promise<ReadResult>;

  /**
   * Votes once on a file's version, and returns a handle that reads this version at any offset. Close it when done:
   * until then, the DataNodes keep the version's content.
   *
   * @throws QuorumError the same errors as {@link get}
   */
  open(name: string, options?: OpenOptions): Promise<FileHandle>;

  /** Returns a file's metadata without its content. Throws the same errors as {@link get}. */
  stat(name: string, options?: StatOptions): Promise<StatResult>;

  /**
   * Deletes a file; resolves once W replicas have the delete. In a versioned bucket, this only adds a delete marker.
   * With `versionId`, it purges that version for good; if that was the current one, the next older one takes its place.
   *
   * @throws QuorumError `not_found` if there is no such file or version; `permission_denied` with `details.locked` if a
   *   retention or a legal hold protects the version; otherwise the same errors as {@link put}
   */
  delete(name: string, options?: DeleteOptions): Promise<DeleteResult>;

  /**
   * Lists the versions and delete markers of a bucket's files, by path and newest first. It has every version that
   * existed throughout the call exactly once, and none that was purged before it. In a bucket that has never been
   * versioned, each file is a null version.
   *
   * @throws QuorumError the same errors as {@link list}
   */
  versions(bucket: string, options?: ListVersionsOptions): AsyncIterable<VersionEntry>;

  /**
   * Makes a new version with the content and attributes of an existing one. It moves no data and removes no version.
   *
   * @throws QuorumError `not_found`, with `details.deleteMarker` if `versionId` names a marker; `invalid_argument` if
   *   the bucket is not versioned; otherwise the same errors as {@link put}
   */
  restore(name: string, options: RestoreOptions): Promise<PutResult>;

  /**
   * Restores the newest version of a deleted file. The delete marker stays in its history.
   *
   * @throws QuorumError `precondition_failed` if the file is not deleted; otherwise the same errors as {@link restore}
   */
  undelete(name: string, options?: OperationOptions): Promise<PutResult>;

  /**
   * Changes the retention or the legal hold of a version, in a bucket with Object Lock. A retention that has not ended
   * can only be extended in the same mode, unless it is in governance mode and `bypassGovernance` is set. It can end
   * at most 100 years from now. For a key that may neither read nor list the file, the result's size, etag, time and
   * attributes are empty.
   *
   * @throws QuorumError `permission_denied` with `details.locked`; `invalid_argument` if the bucket has no Object Lock;
   *   otherwise the same errors as {@link restore}
   */
  lock(name: string, options: LockOptions): Promise<PutResult>;

  /**
   * Explains a file's voting state: what each of its replicas has, what a read would conclude and why, and what a write
   * would need. Asks all of them and changes nothing. A missing file or quorum is reported as the verdict, not as an
   * error.
   *
   * @throws QuorumError `not_found` (no such bucket), `invalid_argument`, `unavailable`, `resource_exhausted`,
   * `cancelled`
   */
  explain(name: string, options?: OperationOptions): Promise<Explanation>;

  /**
   * The chunks of a file and their partitions, without fetching them. Needs the `read` right.
   * @throws QuorumError the same errors as `get`
   */
  chunks(name: string, options?: OperationOptions): Promise<FileChunks>;

  /**
   * Lists a bucket in byte order of path. Each entry was current at some instant during the call; the listing is not a
   * snapshot. Pages are fetched on demand, with one page of read-ahead.
   *
   * @throws QuorumError from the loop: `not_found` (no such bucket), `invalid_argument`, `quorum_unavailable`, ...
   */
  list(bucket: string, options?: ListOptions): AsyncIterable<ListEntry>;

  /**
   * Reports files as they are written and deleted. Each changed file is reported at least once, in the state that it
   * has by then: versions in between may be skipped, but an older state never follows a newer one. The watch carries on
   * through failures of nodes and layout changes. It needs the `list` right.
   *
   * The first watch of a bucket turns its change feed on, which keeps changes for 7 days (see `buckets.setFeed`).
   *
   * @throws QuorumError from the loop: `precondition_failed` if the cursor has expired (see `isCursorExpired`) or the
   *   feed was turned off; `not_found`, `invalid_argument`, `permission_denied`; `cancelled` by `signal` or `close()`
   */
  watch(bucket: string, options?: WatchOptions): Watch;

  /**
   * A cursor for the present moment. To mirror a bucket, take a cursor, list the bucket, then watch from the cursor.
   *
   * @throws QuorumError the same errors as `watch`; `unavailable`, `quorum_unavailable`
   */
  watchCursor(bucket: string, options?: WatchCursorOptions): Promise<string>;

  /** The DataNodes, sorted by id, as the SuperNode sees them now. */
  nodes(options?: OperationOptions): Promise<readonly NodeInfo[]>;

  status(options?: OperationOptions): Promise<ClusterStatus>;

  /**
   * Every matching file with its size, version and holders, in order of bucket and path, as the DataNodes report it
   * now. Each file is reported as it was at some instant within the query; the result is not a snapshot. Served by the
   * SuperNode; a slow reader holds it back, and is cut off after 30 s. `timeoutMs` defaults to 10 minutes here.
   * DataNodes that do not answer are named in the summary.
   *
   * @throws QuorumError `invalid_argument` here; from the loop: `not_found` (no such bucket or DataNode),
   * `unavailable`, `resource_exhausted` (too many ask at once), `cancelled`
   */
  state(options?: StateOptions): StateQuery;

  /**
   * Yields a sample of the cluster's activity every second, in order, after any requested history. If the SuperNode
   * goes down, waits up to `timeoutMs` and resumes with whatever it has for the gap. Never ends by itself. A slow
   * reader applies backpressure.
   *
   * @throws QuorumError from the loop: `unavailable`, `cancelled`, `invalid_argument`
   */
  activity(options?: ActivityOptions): AsyncIterable<ActivitySample>;

  /**
   * What happened to the cluster, newest first. The SuperNode keeps the newest 10,000 events, durably.
   *
   * @throws QuorumError `unavailable`, `invalid_argument`
   */
  events(options?: ListEventsOptions): Promise<EventPage>;

  /**
   * Each event as it happens, in order and without duplicates, including those missed during a SuperNode restart. Waits
   * up to `timeoutMs` for the SuperNode to return. Never ends by itself.
   *
   * @throws QuorumError from the loop: `unavailable`, `cancelled`, `invalid_argument`
   */
  watchEvents(options?: WatchEventsOptions): AsyncIterable<ClusterEvent>;

  /** Fails running operations with `cancelled` or `unknown_outcome`, and closes every connection. Idempotent. */
  close(): Promise<void>;
}

/**
 * Controls the DataNodes' scan for damaged data. Every call answers per node, by id, since some may be down.
 *
 * @throws QuorumError `invalid_argument` if there is no such node
 */
export interface Scrub {
  /** Begins a pass, or resumes a paused one. */
  start(options?: StartScrubOptions): Promise<readonly NodeScrub[]>;
  /** Pauses the pass until the next {@link start}, even across restarts. */
  pause(options?: MaintenanceOptions): Promise<readonly NodeScrub[]>;
  status(options?: MaintenanceOptions): Promise<readonly NodeScrub[]>;
}

/** Diagnostics of a cluster's machines. DataNode calls return one result per node, by id, since some may be down. */
export interface Checkup {
  /** @throws QuorumError `unavailable` */
  superNode(options?: OperationOptions): Promise<ProcessInfo>;
  /** Asks each DataNode directly, which also shows whether this client can reach it. */
  processes(options?: MaintenanceOptions): Promise<readonly NodeProcess[]>;
  /** Makes each DataNode write and fsync a few small files. This takes at most 3 seconds on each. */
  disks(options?: ProbeDisksOptions): Promise<readonly NodeDisk[]>;
  /** Asks each DataNode whether it would serve this client. That costs it no I/O, and needs no SuperNode. */
  health(options?: MaintenanceOptions): Promise<readonly NodeHealth[]>;
  /** Like {@link health}, but judges the answers as `status` does, and waits only for DataNodes that it needs. */
  quorums(options?: OperationOptions): Promise<QuorumHealth>;
  /**
   * Whether all buckets that this key may see, and the SuperNodes, keep their quorums if some machines stop now. It
   * takes one to three seconds, and reserves nothing.
   *
   * @throws QuorumError `not_found` for an unknown machine or zone; `unavailable` if no SuperNode can tell
   */
  mayStop(options?: MayStopOptions): Promise<StopVerdict>;
  /**
   * Makes this client and each machine with a DataNode try the ports of all members, with small and with large packets.
   * That takes up to 6 seconds, and needs no SuperNode. Empty for a single machine. The attempts of a machine are
   * missing if it does not answer, or the caller lacks the `observe` right.
   */
  links(options?: OperationOptions): Promise<readonly LinkInfo[]>;
  /**
   * What takes the space on each volume, and in each bucket. It comes from counters, so the number of files does not
   * matter. Nodes that do not answer are listed as `missing`.
   *
   * @throws QuorumError `permission_denied` without the `observe` right; `unavailable` if no node answers
   */
  space(options?: OperationOptions): Promise<SpaceReport>;
}

/**
 * Controls which DataNodes hold which files. The SuperNode moves data while clients keep reading and writing. A change
 * is durable when its call resolves, and then runs unattended, across restarts of any node. Until it ends, each moving
 * partition is still held by its former nodes; no file is ever on fewer nodes than before.
 *
 * @throws QuorumError `unavailable` (no SuperNode, or the cluster is forming), `invalid_argument` (no such node, or too
 * few would be left for N replicas), `unknown_outcome` from calls that change something (check with {@link
 * Layout.show})
 */
export interface Layout {
  show(options?: OperationOptions): Promise<LayoutInfo>;

  /** Whether the cluster has only one DataNode, according to this client's cached view. */
  hasSingleNode(): boolean;

  /** The DataNodes and their machines, according to this client's cached view. It needs no SuperNode. */
  knownNodes(): readonly Pick<NodeInfo, "id" | "address" | "host">[];

  /** The DataNodes that vote on each partition, by partition number; empty while the cluster is forming. */
  partitions(options?: OperationOptions): Promise<readonly PartitionInfo[]>;

  /** Where the copies, the shards and the voting SuperNodes are, and what is down. Suspect DataNodes count as down. */
  placement(options?: OperationOptions): Promise<Placement>;

  /**
   * What {@link apply} would move. Changes nothing.
   *
   * @param changes if omitted, gives newly joined active nodes their shares and rebalances
   */
  plan(changes?: readonly NodeChange[], options?: PlanLayoutOptions): Promise<LayoutPlan>;

  /**
   * Starts a layout change, replacing any that is in progress.
   *
   * @returns the change that has begun; undefined if nothing has to move
   * @throws QuorumError `precondition_failed` if the layout is not `baseLayout` any more
   */
  apply(changes?: readonly NodeChange[], options?: ApplyLayoutOptions): Promise<LayoutChange | undefined>;

  /**
   * The N and the default scheme that meet a goal, and what {@link protect} would move and convert. Changes nothing.
   *
   * @throws QuorumError `precondition_failed`, with what the goal would need
   */
  planProtection(goal: ProtectionGoal, options?: OperationOptions): Promise<ProtectionPlan>;

  /**
   * Sets that N and that scheme, for new buckets and for those that follow the default. Otherwise like {@link apply}.
   * The DataNodes convert the files in the background. After `unknown_outcome`, it is safe to call again.
   */
  protect(goal: ProtectionGoal, options?: Omit<ApplyLayoutOptions, "replicas">): Promise<LayoutChange | undefined>;

  /**
   * Stops the current change once the partitions that are moving now have arrived. {@link apply} resumes it.
   *
   * @returns the change; undefined if there was none
   */
  stop(options?: OperationOptions): Promise<LayoutChange | undefined>;

  /**
   * Yields the current change about once a second, and a last time when it ends. Returns at once if there is none.
   * Waits up to `timeoutMs` for a SuperNode that is down.
   */
  watch(options?: OperationOptions): AsyncIterable<LayoutChange>;

  /** The changes so far, newest first; the oldest are forgotten. */
  history(options?: OperationOptions): Promise<readonly LayoutChange[]>;

  /** Moves everything away from a node, which stays a member. Otherwise like {@link apply}. */
  drain(node: number, options?: OperationOptions): Promise<LayoutChange | undefined>;

  /** Gives a drained node its share again. Otherwise like {@link apply}. */
  activate(node: number, options?: OperationOptions): Promise<LayoutChange | undefined>;

  /** Moves everything away from a node, which then leaves the cluster. Otherwise like {@link apply}. */
  remove(node: number, options?: RemoveNodeOptions): Promise<LayoutChange | undefined>;

  /**
   * Lets `replacement`, a member that holds nothing yet, take over all that `node` holds; `node` then leaves the
   * cluster. Otherwise like {@link apply}.
   */
  replace(node: number, replacement: number, options?: RemoveNodeOptions): Promise<LayoutChange | undefined>;
}

/**
 * Files that are uploaded in parts: in any order, several at a time, by any processes. The client keeps no state of an
 * upload, so any process that has its id and the results of {@link Uploads.part} can continue it.
 *
 * There is no file until {@link Uploads.complete}. Unused parts, and uploads that are never completed, are deleted 24
 * hours after the last part was stored or {@link Uploads.renew} was called. {@link Uploads.abort} frees the space at
 * once.
 *
 * @throws QuorumError the same errors as `put`
 */
export interface Uploads {
  /**
   * Stores a part, and resolves once it is as durable as the bucket promises. Sending the same number again creates a
   * separate part; the caller chooses which one to use.
   */
  part(name: string, options: UploadPartOptions): Promise<UploadedPart>;

  /**
   * Assembles the file from its parts, in one step and without moving their content. Call it again if it fails: an
   * upload takes effect once, and a second call returns the version that the first one created. After many later
   * changes the file no longer remembers the upload; a second call then fails or, for content of up to 128 KiB, writes
   * it again.
   *
   * While that version is current, a second call with other parts fails with `invalid_argument`. Only the total size is
   * compared for content of up to 128 KiB, and for parts that are encrypted or have no SHA-256.
   *
   * The etag of a file of several parts is not the SHA-256 of its content, which is never read as a whole. It is
   * derived from the parts, and begins with 16 zeros.
   *
   * @throws QuorumError `invalid_argument` also if a part is not stored any more, which the message names: send it
   * again
   */
  complete(name: string, options: CompleteUploadOptions): Promise<PutResult>;

  /** Keeps the parts for another 24 hours. */
  renew(name: string, options: RenewUploadOptions): Promise<void>;

  /**
   * The unfinished uploads of a bucket: puts, uploads in parts and S3 multipart uploads, in progress or interrupted.
   * Needs the `list` right. An upload that has just become a file may still be listed; aborting it does no harm.
   *
   * @throws QuorumError `not_found`, `permission_denied`; `unavailable` if no DataNode answers
   */
  list(bucket: string, options?: ListUploadsOptions): Promise<UnfinishedUploads>;

  /**
   * Frees the space of an unfinished upload at once, and closes it if it is an S3 multipart upload. Needs the `write`
   * right. It is idempotent, and never damages a file. An upload that is still running fails, unless the vote on it
   * has begun; then its chunks stay until that has ended, and it may still take effect. An unknown id is no error.
   *
   * @throws QuorumError the same errors as {@link Uploads.list}
   */
  abort(name: string, options: UploadOptions): Promise<AbortedUpload>;
}

/** Buckets are created and deleted by the SuperNode, so these calls need it to be up. */
export interface Buckets {
  /**
   * @param name 3 to 63 of a-z, 0-9, `-` and `.`, with a letter or digit at both ends and next to each dot, and not an
   *   IPv4 address. A leading dot marks a program's internal bucket, which lists leave out.
   * @throws QuorumError `invalid_argument` also unless 1 ≤ R, W ≤ N and R + W > N; `precondition_failed` if a bucket of
   *   this name exists
   */
  create(name: string, options?: CreateBucketOptions): Promise<BucketInfo>;
  /** All buckets, sorted by name. Internal ones are included only on request. */
  list(options?: ListBucketsOptions): Promise<readonly BucketInfo[]>;
  /**
   * The buckets in this client's cached view, by name. Use it for frequent lookups, or while the SuperNode is down. It
   * may briefly lag behind creations and deletions.
   */
  known(): readonly BucketInfo[];
  /**
   * Changes what the audit log records for a bucket. DataNodes apply the change within moments, and log it.
   *
   * @throws QuorumError `not_found`, `permission_denied` without the `operate` right: the administrator of a bucket
   * cannot stop its audit
   */
  setAudit(name: string, setting: AuditSetting, options?: RevisionOptions): Promise<BucketInfo>;
  /**
   * Turns a bucket's change feed on and sets how long it keeps changes, or turns it off.
   *
   * @param keepMs 1 second to 365 days. 0 turns the feed off: all cursors expire, and a watch does not turn it on
   * again.
   * @throws QuorumError `invalid_argument`, `not_found`, `permission_denied` without the `admin` right;
   *   `precondition_failed` for 0 while the bucket has notification rules
   */
  setFeed(name: string, keepMs: number, options?: OperationOptions): Promise<BucketInfo>;
  /**
   * Changes how a bucket stores its large files: erasure coded, or as copies. The DataNodes convert existing files in
   * the background; `status().coding` shows what is left.
   *
   * @throws QuorumError `invalid_argument`, `not_found`, `permission_denied` without the `admin` right;
   *   `precondition_failed` if a scheme does not fit the cluster
   */
  setStore(name: string, change: BucketStoreChange, options?: RevisionOptions): Promise<BucketInfo>;
  /**
   * What {@link setStore} would cost, and which failures the bucket would then survive. An empty change describes the
   * bucket as it is. The bucket need not exist; it is then assumed to get the quorums in `options`.
   *
   * @throws QuorumError `invalid_argument`, `precondition_failed` as `setStore` does
   */
  planStore(
    name: string,
    change: BucketStoreChange,
    options?: OperationOptions & Pick<CreateBucketOptions, "readQuorum" | "writeQuorum">,
  ): Promise<StorePlan>;
  /** @throws QuorumError `not_found` */
  info(name: string, options?: OperationOptions): Promise<BucketInfo>;
  /**
   * Like {@link info}, but asks up to three DataNodes and returns the newest answer. It works without the SuperNode,
   * and never describes a bucket that was deleted before the call.
   *
   * @throws QuorumError `unavailable` if none of them knows the bucket, or it is being deleted
   */
  infoFromDataNodes(name: string, options?: OperationOptions): Promise<BucketInfo>;
  /**
   * A bucket's versioning, Object Lock, quota, policy, ACL, public access block, CORS rules and tags.
   *
   * @throws QuorumError `not_found`, `permission_denied` unless the key has `admin`, or `list` for the whole bucket
   */
  settings(name: string, options?: OperationOptions): Promise<BucketSettingsInfo>;
  /**
   * Atomically replaces the settings in `change`. S3 gateways apply them within about a second. One that
   * bears on requests, such as a policy, resolves once all servers that are up enforce it. A change of
   * versioning, Object Lock, the quota or `leadingSlash` resolves once every live DataNode has applied it. To set
   * `leadingSlash`, the caller must be able to list the bucket, and no path in it may begin with a slash.
   *
   * @param options.ifRevision change them only if they still have this revision
   * @throws QuorumError `invalid_argument`, `not_found`, `unknown_outcome`; `permission_denied` without the `admin`
   * right (`all` for public access, lifecycle and notifications), or if the public access block forbids it;
   * `precondition_failed` for another revision, or for a change that versioning or Object Lock rules out
   */
  setSettings(
    name: string,
    change: BucketSettingsChange,
    options?: OperationOptions &
      Pick<CreateBucketOptions, "actsFor"> &
      Pick<BucketSettingsInfo, "encryptionForm"> & { readonly ifRevision?: number },
  ): Promise<BucketSettingsInfo>;
  /**
   * A bucket's size over time, oldest first: hourly for two days, and daily for 90. The last sample is current, unless
   * the bucket takes seconds to count or was just counted. Empty until the first count has ended.
   *
   * @throws QuorumError the same errors as {@link settings}, but the `observe` right is enough too
   */
  usage(name: string, options?: OperationOptions): Promise<readonly BucketUsage[]>;
  /**
   * The replications of a bucket that have reported to the current leader within a day.
   * @throws QuorumError the same errors as {@link settings}
   */
  replications(name: string, options?: OperationOptions): Promise<readonly ReplicationInfo[]>;
  /** For programs that replicate a bucket. Needs the `read` right for the report's prefix. */
  reportReplication(name: string, report: ReplicationReport, options?: OperationOptions): Promise<void>;
  /** Whether all DataNodes, or `some`, encrypt what they store, according to this client's cached view. */
  areEncrypted(nodes?: "all" | "some"): boolean;
  /** Whether the cluster has named keys and this client can use them, according to its cached view. */
  canEncrypt(): boolean;
  /**
   * Undefined unless new files in the bucket should get data keys, according to this client's cached view. `obstacle`
   * says why this client cannot encrypt them. Its writes then fail. `isRequired` is true then, and for a bucket
   * whose own default needs the key.
   */
  encryptionOf(name: string): { readonly isRequired: boolean; readonly obstacle: string | undefined } | undefined;
  /**
   * Whether buckets without a default encryption count as having `aws:kms`, according to this client's cached view.
   * `leaderLacks` is set if they do, although the leading SuperNode was started without that.
   */
  autoEncryption(): { readonly isOn: boolean; readonly leaderLacks: "keys" | "flag" | undefined };
  /**
   * Turns auto-encryption off. Stored files stay encrypted. Needs the right `operate`.
   * @throws QuorumError `precondition_failed` while the leading SuperNode has `--kms-auto-encryption`
   */
  endAutoEncryption(options?: OperationOptions): Promise<void>;
  /** @throws QuorumError `not_found`, `precondition_failed` if it has files, `unavailable` without enough DataNodes */
  delete(name: string, options?: OperationOptions & Pick<CreateBucketOptions, "actsFor">): Promise<void>;
}
