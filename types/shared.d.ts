/// <reference types="node" />
import { BinaryReader as BinaryReader$1, BinaryWriter as BinaryWriter$1 } from "@bufbuild/protobuf/wire";
import { ReadableStream as ReadableStream$1 } from "node:stream/web";
/**
 * - `attempt`: the client asks a coordinator.
 * - `hedged`: another coordinator or replica is asked as well, because the first is slow.
 * - `waited`: the operation was idle; `detail` says why.
 * - `admitted`: the coordinator has admitted the operation.
 * - `queued`: it has waited for earlier mutations of the file.
 * - `round`: a round of votes begins; `detail` is read, prepare, accept or erase.
 * - `asked`, `answered`: a request to one replica, and its reply.
 * - `nacked`: the replica has promised a higher ballot to another coordinator.
 * - `failed`: the replica gave no usable reply.
 * - `transfer`: chunks were sent to or received from DataNodes.
 * - `decided`: the coordinator or the client has reached an outcome.
 */
export type TraceStepKind =
  | "admitted"
  | "queued"
  | "round"
  | "asked"
  | "answered"
  | "nacked"
  | "failed"
  | "hedged"
  | "waited"
  | "decided"
  | "attempt"
  | "transfer";
export interface TraceStep {
  /**
   * Time since the operation began. A coordinator has its own clock, so its steps are counted from when it was asked.
   */
  readonly atMs: number;
  readonly kind: TraceStepKind;
  /** The DataNode that took the step; undefined for the client's steps. */
  readonly coordinator: number | undefined;
  /** The DataNode that the step is about. */
  readonly node: number | undefined;
  /** The duration of whatever this step completes; 0 if it completes nothing. */
  readonly tookMs: number;
  readonly ballot:
    | {
        readonly counter: number;
        readonly node: number;
        readonly incarnation: number;
      }
    | undefined;
  /** A human-readable description. */
  readonly detail: string;
}
/** The steps of one operation. */
export interface OperationTrace {
  /** The id, in hexadecimal, under which client, coordinator and replicas log the operation. */
  readonly operationId: string;
  readonly steps: readonly TraceStep[];
  /** The number of steps that were dropped because there were too many. */
  readonly leftOut: number;
}
/**
 * All the ways in which an operation can fail. The same codes are used in the core, on the wire, in the SDK and,
 * through {@link exitCodeOf}, as exit codes.
 */
declare const errorCodes: readonly [
  "invalid_argument",
  "not_found",
  "precondition_failed",
  "unavailable",
  "resource_exhausted",
  "quorum_unavailable",
  "corrupt",
  "permission_denied",
  "unknown_outcome",
  "cancelled",
  "internal",
  "unimplemented",
];
export type ErrorCode = (typeof errorCodes)[number];
/** Why one node failed. `reason` is human-readable, e.g. `connection refused`. */
interface NodeFailure {
  readonly node: number;
  readonly reason: string;
}
/**
 * Why a SuperNode rejects a DataNode's store. These come with `permission_denied`, and are permanent:
 *
 * - `rolled_back`: the store is older than what the cluster has seen of it, or another copy of it has run since.
 * - `retired`: its node has left the cluster.
 * - `number_taken`: the node number that it claims belongs to another store.
 * - `foreign`: it belongs to another cluster.
 *
 * `in_use` comes with `unavailable`: another process is running with the store, or with a copy of it.
 */
type StoreFault = "rolled_back" | "retired" | "number_taken" | "foreign" | "in_use";
export interface ErrorDetails {
  /** Acknowledgements needed and received, for `quorum_unavailable`. */
  readonly needed?: number;
  readonly got?: number;
  readonly nodes?: readonly NodeFailure[];
  /** The request has not waited for its deadline, because `nodes` are known to be down. Never sent over the wire. */
  readonly nodesAreDown?: true;
  /** How long to wait before a retry, for `resource_exhausted` and `unavailable`. */
  readonly retryAfterMs?: number;
  /** The version that a failed condition found; 0 if the file does not exist. */
  readonly currentVersion?: number;
  /** The id under which client, coordinator and replicas logged the operation. */
  readonly requestId?: string;
  /** With `precondition_failed`: a watch cannot resume from its cursor. */
  readonly cursorExpired?: boolean;
  /**
   * With `cursorExpired`. True: the bucket was restored, recovered or replaced, and may lack writes that the watch has
   * seen. False: the cursor is only too old. Absent: the cluster cannot tell.
   */
  readonly wentBack?: boolean;
  /** With `permission_denied`: the bucket has reached its quota. */
  readonly quotaExceeded?: true;
  /** With `resource_exhausted` or `unknown_outcome`: the disks are full, and no space is about to be freed. */
  readonly storageFull?: true;
  /** With `permission_denied`: the object needs a version of a named key that a rewrap has called unneeded. */
  readonly keyUnneeded?: true;
  /** The content was refused, since its bucket or the file that it replaces needs this, as in `aws:kms:main`. */
  readonly neededEncryption?: string;
  /** With `not_found`: the version that was asked for is a delete marker, and has this id. */
  readonly deleteMarker?: string;
  /** With `permission_denied`: a retention or a legal hold protects the version. */
  readonly locked?: true;
  /** With `unavailable`: the server refused the caller by a time that it is not sure of. */
  readonly clockDiffers?: true;
  /** Why a DataNode may not join with its store. */
  readonly storeFault?: StoreFault;
  /** With `unavailable`: a DataNode has accepted its old store, and must be started again. Never sent over the wire. */
  readonly storeForgiven?: true;
  /** With `unavailable`: the SuperNode that was asked is not the leader, and has not acted on the request. */
  readonly notLeader?: true;
  /**
   * Set if a request was abandoned without an answer. `false`: it never left this process, so it had no effect; `true`:
   * it did, and the peer may have acted on it. Never sent over the wire: it is the sender's own knowledge.
   */
  readonly mayHaveRun?: boolean;
  /** The operation's trace, if the caller asked for one. Never sent over the wire. */
  readonly trace?: OperationTrace;
}
interface QuorumErrorOptions {
  readonly code: ErrorCode;
  /** What went wrong and what to do next, in one sentence. */
  readonly message: string;
  readonly details?: ErrorDetails;
  readonly cause?: unknown;
}
/** The only error type that our code throws to callers. Branch on `code`, never on the message. */
export declare class QuorumError extends Error {
  readonly name = "QuorumError";
  readonly code: ErrorCode;
  readonly details: ErrorDetails;
  constructor(options: QuorumErrorOptions);
  /** Whether the same request may succeed later. Before you repeat a mutation, check `details.mayHaveRun`. */
  get retryable(): boolean;
  /** Returns a QuorumError as it is, and wraps anything else as `internal`, with the original as its cause. */
  static from(thrown: unknown): QuorumError;
}
declare const brand: unique symbol;
type Branded<T, Name> = T & {
  readonly [brand]: Name;
};
/** A DataNode: 1 to 2^32 - 1, assigned by the SuperNode at the first Join, and never reused. */
type NodeId = Branded<number, "NodeId">;
/** The kinds of cluster events, each with its severity and meaning. */
export type EventSeverity = "info" | "warning" | "error";
export declare const eventKinds: {
  readonly "cluster.formed": {
    readonly severity: "info";
    readonly meaning: "Enough DataNodes have joined for the cluster to store files.";
  };
  readonly "supernode.started": {
    readonly severity: "info";
    readonly meaning: "The SuperNode has started; the message says how long it was down.";
  };
  readonly "supernode.elected": {
    readonly severity: "info";
    readonly meaning: "A SuperNode has become the leader.";
  };
  readonly "supernode.joined": {
    readonly severity: "info";
    readonly meaning: "A SuperNode has joined the cluster.";
  };
  readonly "supernode.removed": {
    readonly severity: "info";
    readonly meaning: "A SuperNode was removed or replaced.";
  };
  readonly "supernode.down": {
    readonly severity: "warning";
    readonly meaning: "A SuperNode does not answer the leader.";
  };
  readonly "supernode.back": {
    readonly severity: "info";
    readonly meaning: "A SuperNode that was down answers again.";
  };
  readonly "supernode.outdated": {
    readonly severity: "error";
    readonly meaning: "A DataNode has shown that the SuperNode's store is an old copy.";
  };
  readonly "supernode.reseeded": {
    readonly severity: "warning";
    readonly meaning: "The SuperNode's store was rebuilt from what the DataNodes know.";
  };
  readonly "supernode.repaired": {
    readonly severity: "warning";
    readonly meaning: "The SuperNode's store was damaged, and was rebuilt from its copy.";
  };
  readonly "node.joined": {
    readonly severity: "info";
    readonly meaning: "A new DataNode has joined the cluster.";
  };
  readonly "node.suspected": {
    readonly severity: "warning";
    readonly meaning: "A DataNode is missing heartbeats.";
  };
  readonly "node.down": {
    readonly severity: "error";
    readonly meaning: "A DataNode is down.";
  };
  readonly "node.back": {
    readonly severity: "info";
    readonly meaning: "A DataNode that was suspect or down is back, or has restarted.";
  };
  readonly "node.left": {
    readonly severity: "info";
    readonly meaning: "A DataNode has handed over its files and left the cluster.";
  };
  readonly "node.refused": {
    readonly severity: "error";
    readonly meaning: "A DataNode could not join because its store does not fit this cluster.";
  };
  readonly "node.full": {
    readonly severity: "warning";
    readonly meaning: "A DataNode has too little free space to accept new content.";
  };
  readonly "node.has-room": {
    readonly severity: "info";
    readonly meaning: "A DataNode that was full accepts new content again.";
  };
  readonly "node.disk-failed": {
    readonly severity: "error";
    readonly meaning: "A DataNode could not write to its disk and has stopped.";
  };
  readonly "node.forked": {
    readonly severity: "error";
    readonly meaning: "A DataNode has voted with an old copy of its store.";
  };
  readonly "file.conflict": {
    readonly severity: "error";
    readonly meaning: "After `node.forked`, a version has lost to another, and is kept.";
  };
  readonly "node.set-aside": {
    readonly severity: "warning";
    readonly meaning: "A DataNode has set its old records aside and joins as a new one.";
  };
  readonly "node.restored": {
    readonly severity: "warning";
    readonly meaning: "A DataNode goes on with an old copy of its store, because the cluster has no better one.";
  };
  readonly "node.chunks-lost": {
    readonly severity: "error";
    readonly meaning: "A DataNode has started without some of its chunk files, and fetches them again.";
  };
  readonly "store.rebuilt": {
    readonly severity: "warning";
    readonly meaning: "A DataNode has rebuilt its damaged store from what was intact.";
  };
  readonly "records.lost": {
    readonly severity: "error";
    readonly meaning: "Damage has destroyed the only records of some files.";
  };
  readonly "loss.accepted": {
    readonly severity: "info";
    readonly meaning: "An operator has given up the files whose records were lost.";
  };
  readonly "records.restored": {
    readonly severity: "warning";
    readonly meaning: "A DataNode has restored large files from its spare records; the message says which may be old.";
  };
  readonly "quarantine.filled": {
    readonly severity: "warning";
    readonly meaning: "A DataNode keeps chunk files that its records do not account for.";
  };
  readonly "quarantine.emptied": {
    readonly severity: "info";
    readonly meaning: "An operator has emptied a DataNode's quarantine.";
  };
  readonly "clock.wrong": {
    readonly severity: "warning";
    readonly meaning: "A machine's clock is more than a minute off the cluster's time.";
  };
  readonly "clock.corrected": {
    readonly severity: "info";
    readonly meaning: "A clock that was wrong is right again.";
  };
  readonly "expiry.paused": {
    readonly severity: "warning";
    readonly meaning: "A DataNode is not sure of the time, so it lets nothing expire.";
  };
  readonly "expiry.resumed": {
    readonly severity: "info";
    readonly meaning: "A DataNode is sure of the time again.";
  };
  readonly "layout.started": {
    readonly severity: "info";
    readonly meaning: "A layout change has started to move partitions.";
  };
  readonly "layout.stopped": {
    readonly severity: "info";
    readonly meaning: "A layout change was stopped before it was done.";
  };
  readonly "layout.completed": {
    readonly severity: "info";
    readonly meaning: "A layout change is done: all partitions are in place.";
  };
  readonly "layout.obstructed": {
    readonly severity: "warning";
    readonly meaning: "A layout change is blocked; the message says why.";
  };
  readonly "layout.recovered": {
    readonly severity: "warning";
    readonly meaning: "An operator has given up more DataNodes than the quorums allow. Files may be old or missing.";
  };
  readonly "layout.replacing": {
    readonly severity: "warning";
    readonly meaning: "A DataNode has been down for so long that others are taking over its files.";
  };
  readonly "bucket.created": {
    readonly severity: "info";
    readonly meaning: "A bucket was created.";
  };
  readonly "bucket.deleted": {
    readonly severity: "info";
    readonly meaning: "A bucket was deleted.";
  };
  readonly "bucket.feed-changed": {
    readonly severity: "info";
    readonly meaning: "The change feed of a bucket was turned on or off, or got another retention.";
  };
  readonly "site.changed": {
    readonly severity: "info";
    readonly meaning: "Another site was added or removed, or a bucket's role changed.";
  };
  readonly "bucket.settings-changed": {
    readonly severity: "info";
    readonly meaning: "Settings of a bucket, such as its policy, versioning or quota, were changed.";
  };
  readonly "bucket.store-changed": {
    readonly severity: "info";
    readonly meaning: "A bucket got another scheme for its large files, such as 4+2; the DataNodes convert them.";
  };
  readonly "snapshot.created": {
    readonly severity: "info";
    readonly meaning: "A snapshot of a bucket was taken.";
  };
  readonly "snapshot.failed": {
    readonly severity: "warning";
    readonly meaning: "A snapshot could not be taken.";
  };
  readonly "snapshot.locked": {
    readonly severity: "info";
    readonly meaning: "A snapshot was locked, or its lock was extended.";
  };
  readonly "snapshot.deleted": {
    readonly severity: "info";
    readonly meaning: "A snapshot was deleted.";
  };
  readonly "bucket.full": {
    readonly severity: "warning";
    readonly meaning: "A bucket has reached its quota, and accepts no new content.";
  };
  readonly "bucket.has-room": {
    readonly severity: "info";
    readonly meaning: "A bucket is below its quota again.";
  };
  readonly "lifecycle.applied": {
    readonly severity: "info";
    readonly meaning: "The lifecycle rules of a bucket have removed something.";
  };
  readonly "lifecycle.failed": {
    readonly severity: "warning";
    readonly meaning: "A lifecycle pass ended early, or could not remove all that was due.";
  };
  readonly "bucket.audit-changed": {
    readonly severity: "warning";
    readonly meaning: "What the audit log records of a bucket was changed; the message says by whom.";
  };
  readonly "audit.gap-accepted": {
    readonly severity: "warning";
    readonly meaning: "An operator has accepted that a part of an audit log is missing or was changed.";
  };
  readonly "key.created": {
    readonly severity: "info";
    readonly meaning: "An access key was created.";
  };
  readonly "key.changed": {
    readonly severity: "info";
    readonly meaning: "The rights, the expiry or the secret of an access key were changed.";
  };
  readonly "key.disabled": {
    readonly severity: "info";
    readonly meaning: "An access key was disabled: requests that are signed with it are refused.";
  };
  readonly "key.enabled": {
    readonly severity: "info";
    readonly meaning: "An access key that was disabled works again.";
  };
  readonly "key.deleted": {
    readonly severity: "info";
    readonly meaning: "An access key was deleted.";
  };
  readonly "key.exported": {
    readonly severity: "info";
    readonly meaning: "The secrets of all access keys were read, as a backup does.";
  };
  readonly "key.revoked": {
    readonly severity: "warning";
    readonly meaning: "The secrets and certificates of an access key were revoked; it works again once it gets a new secret.";
  };
  readonly "key.rotated": {
    readonly severity: "info";
    readonly meaning: "An access key got a new secret; the old one may keep working for a while.";
  };
  readonly "session.revoked": {
    readonly severity: "info";
    readonly meaning: "A session, or all sessions of a person, were revoked.";
  };
  readonly "policy.changed": {
    readonly severity: "info";
    readonly meaning: "A named policy was created, replaced or deleted.";
  };
  readonly "group.changed": {
    readonly severity: "info";
    readonly meaning: "A group was created, changed or deleted.";
  };
  readonly "key.certified": {
    readonly severity: "info";
    readonly meaning: "A client certificate was issued for an access key.";
  };
  readonly "node.confirmed": {
    readonly severity: "info";
    readonly meaning: "An operator has accepted a DataNode that had joined through a revoked key.";
  };
  readonly "token.created": {
    readonly severity: "info";
    readonly meaning: "A join token was created.";
  };
  readonly "repair.started": {
    readonly severity: "info";
    readonly meaning: "A DataNode is behind the others and is catching up.";
  };
  readonly "repair.completed": {
    readonly severity: "info";
    readonly meaning: "A DataNode is back in sync.";
  };
  readonly "damage.found": {
    readonly severity: "error";
    readonly meaning: "A record or a chunk on a DataNode does not match its checksum.";
  };
  readonly "damage.repaired": {
    readonly severity: "info";
    readonly meaning: "Damaged records or chunks were replaced from other replicas.";
  };
  readonly "cluster.protection-changed": {
    readonly severity: "info";
    readonly meaning: "`quorumfs protect` has set N and the default scheme; the message says by whom.";
  };
  readonly "jobs.rate-changed": {
    readonly severity: "info";
    readonly meaning: "The rate of the DataNodes' background jobs was changed; the message says by whom.";
  };
  readonly "kms.auto-encryption-ended": {
    readonly severity: "warning";
    readonly meaning: "Auto-encryption was turned off; the message says by whom.";
  };
  readonly "scrub.started": {
    readonly severity: "info";
    readonly meaning: "A DataNode has started checking everything that it stores.";
  };
  readonly "scrub.completed": {
    readonly severity: "info";
    readonly meaning: "A DataNode has checked everything that it stores.";
  };
  readonly "overload.refusing": {
    readonly severity: "warning";
    readonly meaning: "A DataNode is overloaded and refuses requests.";
  };
  readonly "overload.over": {
    readonly severity: "info";
    readonly meaning: "A DataNode is no longer overloaded.";
  };
};
export type EventKind = keyof typeof eventKinds;
/** Named values that belong to a log event. Never payload bytes, never secrets. */
type LogFields = Readonly<Record<string, unknown>>;
/** A structured log: `event` is a stable dotted name (`layout.installed`), the fields carry what varies. */
export interface Log {
  debug(event: string, fields?: LogFields): void;
  info(event: string, fields?: LogFields): void;
  warn(event: string, fields?: LogFields): void;
  error(event: string, fields?: LogFields): void;
  /** A log that adds `fields` to every event. */
  child(fields: LogFields): Log;
}
/**
 * Distributed tracing. The rest of the code sees only this interface. OpenTelemetry implements it, and is loaded only
 * if a collector is configured.
 */
type SpanAttributes = Readonly<Record<string, string | number | boolean>>;
/** `client`: a call to another process; `server`: a call from one. */
type SpanRole = "internal" | "client" | "server";
interface SpanOptions {
  /** Default `internal`. */
  readonly role?: SpanRole;
  readonly attributes?: SpanAttributes;
}
interface RootSpanOptions extends SpanOptions {
  /** W3C Trace Context of the caller; if it is empty or invalid, a new trace begins. */
  readonly parent?: string;
}
/** A timed piece of work. An unsampled span records nothing, but still propagates that decision to its callees. */
interface Span {
  /** W3C Trace Context, to pass to calls made on behalf of this span. */
  readonly traceparent: string;
  child(name: string, options?: SpanOptions): Span;
  /** Records a point-in-time event. */
  event(name: string, attributes?: SpanAttributes): void;
  set(attributes: SpanAttributes): void;
  /** Call once. @param error why it failed */
  end(error?: { readonly code: string; readonly message: string }): void;
}
export interface Tracer {
  /** False if all spans are discarded. Check it first on hot paths. */
  readonly enabled: boolean;
  start(name: string, options?: RootSpanOptions): Span;
}
type Timers = Pick<Clock, "nowMs" | "after">;
declare class Pace {
  #private;
  /** Whether anybody depends on the usual intervals is for the process's role to say. */
  mayRest: () => boolean;
  constructor(clock: Timers);
  /** True also if the process may not rest. */
  get isUnused(): boolean;
  get isResting(): boolean;
  /** Ends a rest, and puts off the next. Work that is overdue runs within moments. */
  use(): void;
  /** Like `Clock.after`. During a rest, `action` runs at the next tick instead, within {@link restTickMs}. */
  after(delayMs: number, action: () => void): CancelTimer;
}
/** The recent stalls of one thread. Its clock reports each timer. */
declare class Stalls {
  #private;
  /** @param coresOf the process's quota of the processor; called at the first stall */
  constructor(coresOf?: () => number);
  noteTimer(dueMs: number, nowMs: number): void;
  /** How much of the time from `sinceMs` to `nowMs` is left out, including the extra time for the next answer. */
  excusedMs(sinceMs: number, nowMs: number): number;
  isStalling(nowMs: number): boolean;
}
/** Cancels a timer; calling it again, or after the timer fired, does nothing. */
type CancelTimer = () => void;
/**
 * The services' source of time. Production injects the operating system's clock. The simulator injects a virtual one,
 * so that a ten-minute outage takes milliseconds and a seed reproduces a run.
 *
 * The register's safety does not depend on the clock: time only decides when an operation gives up.
 */
export interface Clock {
  /** Milliseconds since an arbitrary start; never goes back. Fractions are meaningful. */
  nowMs(): number;
  /** Milliseconds since 1970 for display (modification times, logs); may jump. */
  wallMs(): number;
  /** Whether `wallMs` is only a guess, by which nothing may expire. Only a clock that others check can tell. */
  readonly isInDoubt?: boolean;
  /** Slows routine work while the process is unused. Without it, all work keeps its intervals. */
  readonly pace?: Pace | undefined;
  /** How late the timers have been. Without it, a stall of this process counts against its peers. */
  readonly stalls?: Stalls | undefined;
  /** Whether periodic work should share its wake-ups. A simulation tries more orders of events without that. */
  readonly alignsTimers?: boolean | undefined;
  /** Runs `action` once after `delayMs`; never keeps a process alive by itself. */
  after(delayMs: number, action: () => void): CancelTimer;
  /**
   * Runs `action` at the end of the current event loop turn, so that work queued in one turn can be sent as one batch.
   */
  endOfTurn(action: () => void): void;
}
/** A file that is being written. It is listed only once it is published. */
interface ContentDraft {
  /** Appends; resolves when the bytes may be reused by the caller. One write at a time. */
  write(bytes: Uint8Array): Promise<void>;
  /** Appends several pieces as one write. If it is absent, the caller joins them first. */
  writev?(pieces: readonly Uint8Array[]): Promise<void>;
  /**
   * Makes the file durable: fsync of the file, then of its directory; drafts that are published at
   * the same time share fsyncs where possible. Nothing is ever replaced or truncated.
   *
   * @returns its place, for {@link ContentFiles.read} and {@link ContentFiles.remove}
   * @throws QuorumError `internal` if an fsync failed: the state of the disk is then unknown, and the process must exit
   */
  publish(): Promise<string>;
  /** Drops what was written. Does nothing after `publish`. Never throws. */
  discard(): Promise<void>;
}
/** Numbered groups of a few thousand files. A place is `shelf/name`, and new files go into the highest shelf. */
interface ContentShelves {
  /** In ascending order, both as numbers and as text. */
  names(): Promise<readonly string[]>;
  /** The places of a shelf's files, in no order. */
  list(shelf: string): Promise<readonly string[]>;
}
/** Lets files share bytes. Each file is still read and removed by itself, and the bytes go with the last one. */
interface ContentLinks {
  /**
   * Like {@link ContentFiles.create}, for a file that begins with the first bytes of another, and has at most 8 KiB of
   * its own.
   *
   * @throws QuorumError `precondition_failed` from `write` or `publish`: the file system has no links, or the other file
   * is gone, has too many, or has yet to be re-encrypted
   */
  create(
    name: string,
    head: {
      readonly place: string;
      readonly bytes: number;
    },
  ): ContentDraft;
  /** Whether the bytes of a file have another name too. False if the file is gone. */
  isShared(place: string): Promise<boolean>;
}
/**
 * Immutable files on one disk, for content that does not fit into records. The caller names each file (by a hash), and
 * later refers to it by the place that `publish` returned.
 */
export interface ContentFiles {
  /**
   * @param name lower-case hexadecimal, 1 to 64 digits; unique per published file
   * @param options.cached the file may be read soon, so it should stay in the page cache
   * @throws QuorumError `resource_exhausted` from `write` or `publish` when the disk is full
   */
  create(
    name: string,
    options?: {
      readonly cached?: boolean;
    },
  ): ContentDraft;
  /**
   * Reads from `offset` into `target`, until that is full or the file ends.
   *
   * @param options.bypassCache reads the disk itself and leaves the page cache alone, where that is possible
   * @param options.enoughBytes a read that has got this many need not look for more
   * @returns the number of bytes read; undefined if there is no such file
   */
  read(
    place: string,
    offset: number,
    target: Uint8Array,
    options?: {
      readonly bypassCache?: boolean;
      readonly enoughBytes?: number;
    },
  ): Promise<number | undefined>;
  /** Allocates memory that a read with `bypassCache` can fill without a copy. Absent if any memory will do. */
  readonly allocate?: (bytes: number) => Uint8Array;
  /** The file's size in bytes; undefined if there is no such file. */
  size(place: string): Promise<number | undefined>;
  /**
   * Makes a listed file durable, if it still exists: what a killed process has left of a draft may be complete, and yet
   * only in the page cache. Absent if all listed files are durable.
   *
   * @throws QuorumError `internal` as {@link ContentDraft.publish}
   */
  sync?(place: string): Promise<void>;
  /** Removes files; missing ones are ignored. Not durable at once: they may reappear after a crash. */
  remove(places: readonly string[]): Promise<void>;
  /**
   * Moves a damaged file to `quarantine/` for inspection. That folder is bounded: its oldest files are deleted first.
   */
  quarantine(place: string): Promise<void>;
  /** Every published file, in no order; also what a crash has left of a draft, which may be incomplete. */
  list(): AsyncIterable<string>;
  /** Absent if the files can only be listed all at once; a DataNode then does that at each start. */
  readonly shelves?: ContentShelves | undefined;
  /** Absent if files cannot share bytes. */
  readonly links?: ContentLinks | undefined;
  /** How many files have been published since the start, which shows that a slow disk is still working. */
  readonly published?: number;
  /** Free and total bytes of the volume, and its inodes if their number is limited. */
  space(): {
    readonly freeBytes: number;
    readonly totalBytes: number;
    readonly inodes?: {
      readonly free: number;
      readonly total: number;
    };
  };
  /** Waits for running operations. Idempotent. */
  close(): Promise<void>;
}
/** One change within a commit. `value: undefined` removes the key. */
interface TableWrite {
  readonly table: Table;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}
/** The bounds of a scan, in byte order of keys. */
interface TableRange {
  /** First key, inclusive. */
  readonly start: Uint8Array;
  /** End key, exclusive. Default: the end of the table. */
  readonly end?: Uint8Array;
  /** Walks from the highest key down instead. */
  readonly reverse?: boolean;
  /** Allows the table to put every value into the same buffer, which makes long scans cheaper. */
  readonly reuseBuffer?: boolean;
}
/**
 * Brings rows into memory without blocking, so that the reads which follow do not wait for the disk. It is only a hint:
 * reads give the same results without it. Each method returns undefined if there is nothing to wait for, and never fails.
 */
interface Prefetcher {
  keys(keys: readonly Uint8Array[]): Promise<void> | undefined;
  /** The first `rowsMax` rows of a scan, or fewer if their values are large. */
  range(range: TableRange, rowsMax: number): Promise<void> | undefined;
}
/**
 * An ordered map of byte keys (1 to 1,978 bytes) to byte values. Reads see a commit once its promise has resolved. They
 * may also see it earlier, even before it is durable.
 */
interface Table {
  readonly name: string;
  /** A copy of the value that the caller may keep. */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Entries in key order, read lazily: stop iterating to stop reading. The scan may see concurrent writes. A value is
   * only valid until the next step, so copy it to keep it.
   */
  range(range: TableRange): Iterable<{
    readonly key: Uint8Array;
    readonly value: Uint8Array;
  }>;
  /**
   * Number of keys. It may cost a read for each write of the last seconds.
   *
   * @param options.mayLag lets a large table leave those writes out, so that a gauge does not wait for the disk
   */
  count(options?: { readonly mayLag: boolean }): number;
  /** Present only while reads are likely to wait for the disk. That can change with any read. */
  readonly prefetcher?: Prefetcher | undefined;
}
/**
 * A transactional store on one disk.
 *
 * `commit` is atomic, and its promise resolves when everything in it is **durable** (fsynced): commits that are
 * concurrent share an fsync. It rejects on a disk error. The store is then unusable, because the disk's contents are
 * unknown after a failed fsync (Rebello et al., USENIX ATC 2020), and the process must stop acknowledging.
 */
export interface Disk {
  table(name: string): Table;
  commit(writes: readonly TableWrite[]): Promise<void>;
  /**
   * The number of group commits that have become durable since the store was created. It grows with every commit and
   * never decreases, even across crashes, so a store that reports a lower number than before is an old copy.
   */
  readonly commits: number;
  /**
   * Free and total bytes of the volume that holds the store. `reusableBytes` (default 0) are free inside the store: the
   * volume counts them as used, and only commits can use them.
   */
  space(): {
    readonly freeBytes: number;
    readonly totalBytes: number;
    readonly reusableBytes?: number;
  };
  /**
   * Whether the store has put off all that it can for lack of room. Its owner should then refuse every change that it
   * can do without, even a delete. Default: false.
   */
  readonly isBacklogged?: boolean;
  /** Waits for running commits, then releases the store. Idempotent. */
  close(): Promise<void>;
}
/**
 * The rights that `all` includes. `read`: get files and their attributes. `write`: create and overwrite files.
 * `delete`: delete files. `list`: see which files there are. `admin`: create and delete buckets. `purge`: delete
 * versions for good.
 */
declare const rights: readonly ["read", "write", "delete", "list", "admin", "purge"];
/** `bypass` overrides a retention in governance mode. It must be given by name. */
export type Right = (typeof rights)[number] | "bypass";
/**
 * Rights on the cluster itself, always written `observe:*` or `operate:*`. `observe`: see nodes, events, load and the
 * state of files, which reveals their names. `operate`: also change nodes, layout and access keys, which amounts to
 * full control. `all` includes neither.
 */
declare const clusterRights: readonly ["observe", "operate"];
type ClusterRight = (typeof clusterRights)[number];
export interface AccessRule {
  /** In the order of {@link rights}, `bypass` and {@link clusterRights}; no duplicates. */
  readonly rights: readonly (Right | ClusterRight)[];
  /**
   * A bucket name, or `*` for every bucket, including those created later. `*` covers internal buckets only in a rule
   * with `operate`.
   */
  readonly bucket: string;
  /**
   * The prefix of the paths that the rule covers, or empty for the whole bucket. It may end in the middle of a name.
   */
  readonly prefix: string;
}
/** Without `s3:ListAllMyBuckets`, a caller sees the buckets in which it has some right. */
declare const actionNeeds: {
  readonly "s3:GetObject": "read";
  readonly "s3:GetObjectVersion": "read";
  readonly "s3:GetObjectAcl": "read";
  readonly "s3:GetObjectVersionAcl": "read";
  readonly "s3:GetObjectTagging": "read";
  readonly "s3:GetObjectVersionTagging": "read";
  readonly "s3:GetObjectRetention": "read";
  readonly "s3:GetObjectLegalHold": "read";
  readonly "s3:PutObject": "write";
  readonly "s3:PutObjectAcl": "write";
  readonly "s3:PutObjectVersionAcl": "write";
  readonly "s3:PutObjectTagging": "write";
  readonly "s3:PutObjectVersionTagging": "write";
  readonly "s3:DeleteObjectTagging": "write";
  readonly "s3:DeleteObjectVersionTagging": "write";
  readonly "s3:PutObjectRetention": "write";
  readonly "s3:PutObjectLegalHold": "write";
  readonly "s3:AbortMultipartUpload": "write";
  readonly "s3:ListMultipartUploadParts": "write";
  readonly "s3:DeleteObject": "delete";
  readonly "s3:DeleteObjectVersion": "purge";
  readonly "s3:BypassGovernanceRetention": "bypass";
  readonly "s3:ListBucket": "list";
  readonly "s3:ListBucketVersions": "list";
  readonly "s3:ListBucketMultipartUploads": "list";
  readonly "s3:ListenBucketNotification": "list";
  readonly "s3:GetBucketLocation": "visible";
  readonly "s3:GetBucketAcl": "visible";
  readonly "s3:GetBucketVersioning": "visible";
  readonly "s3:GetBucketObjectLockConfiguration": "visible";
  readonly "s3:GetBucketRequestPayment": "visible";
  readonly "s3:GetBucketOwnershipControls": "visible";
  readonly "s3:GetReplicationConfiguration": "visible";
  readonly "s3:GetBucketPolicy": "settings";
  readonly "s3:GetBucketPolicyStatus": "settings";
  readonly "s3:GetBucketPublicAccessBlock": "settings";
  readonly "s3:GetBucketCORS": "settings";
  readonly "s3:GetBucketTagging": "settings";
  readonly "s3:GetEncryptionConfiguration": "settings";
  readonly "s3:GetLifecycleConfiguration": "settings";
  readonly "s3:GetBucketNotification": "settings";
  readonly "s3:GetBucketWebsite": "settings";
  readonly "s3:CreateBucket": "admin";
  readonly "s3:DeleteBucket": "admin";
  readonly "s3:ForceDeleteBucket": "admin";
  readonly "s3:PutBucketVersioning": "admin";
  readonly "s3:PutBucketObjectLockConfiguration": "admin";
  readonly "s3:PutBucketCORS": "admin";
  readonly "s3:PutBucketTagging": "admin";
  readonly "s3:PutEncryptionConfiguration": "admin";
  readonly "s3:PutBucketWebsite": "admin";
  readonly "s3:DeleteBucketWebsite": "admin";
  readonly "s3:PutBucketOwnershipControls": "admin";
  readonly "s3:PutReplicationConfiguration": "admin";
  readonly "quorumfs:ConfigureBucket": "admin";
  readonly "s3:PutBucketPolicy": "all";
  readonly "s3:DeleteBucketPolicy": "all";
  readonly "s3:PutBucketAcl": "all";
  readonly "s3:PutBucketPublicAccessBlock": "all";
  readonly "s3:PutLifecycleConfiguration": "all";
  readonly "s3:PutBucketNotification": "all";
  readonly "admin:ServerInfo": "observe";
  readonly "admin:Prometheus": "observe";
  readonly "admin:CreateUser": "operate";
  readonly "admin:DeleteUser": "operate";
  readonly "admin:ListUsers": "operate";
  readonly "admin:GetUser": "operate";
  readonly "admin:EnableUser": "operate";
  readonly "admin:DisableUser": "operate";
  readonly "admin:AddUserToGroup": "operate";
  readonly "admin:RemoveUserFromGroup": "operate";
  readonly "admin:GetGroup": "operate";
  readonly "admin:ListGroups": "operate";
  readonly "admin:EnableGroup": "operate";
  readonly "admin:DisableGroup": "operate";
  readonly "admin:CreatePolicy": "operate";
  readonly "admin:DeletePolicy": "operate";
  readonly "admin:GetPolicy": "operate";
  readonly "admin:ListUserPolicies": "operate";
  readonly "admin:AttachUserOrGroupPolicy": "operate";
  readonly "admin:UpdatePolicyAssociation": "operate";
  readonly "admin:CreateServiceAccount": "operate";
  readonly "admin:UpdateServiceAccount": "operate";
  readonly "admin:RemoveServiceAccount": "operate";
  readonly "admin:ListServiceAccounts": "operate";
  readonly "admin:GetBucketQuota": "operate";
  readonly "admin:SetBucketQuota": "operate";
  readonly "quorumfs:Observe": "observe";
  readonly "quorumfs:Operate": "operate";
  readonly "s3:ListAllMyBuckets": "never";
};
type Action = keyof typeof actionNeeds;
/**
 * The actions that a grant can allow, each with the right that includes it. Those under `list` apply to the bucket,
 * and the others to its files.
 */
declare const policyActions: {
  readonly GetObject: "read";
  readonly GetObjectAcl: "read";
  readonly GetObjectTagging: "read";
  readonly PutObject: "write";
  readonly PutObjectAcl: "write";
  readonly PutObjectTagging: "write";
  readonly DeleteObjectTagging: "write";
  readonly AbortMultipartUpload: "write";
  readonly ListMultipartUploadParts: "write";
  readonly DeleteObject: "delete";
  readonly ListBucket: "list";
  readonly ListBucketVersions: "list";
  readonly ListBucketMultipartUploads: "list";
  readonly GetBucketLocation: "list";
};
type PolicyAction = keyof typeof policyActions;
/** A path, or all paths that begin with it. */
interface PathPattern {
  readonly text: string;
  readonly isPrefix: boolean;
}
interface Grant {
  /** Whom the grant applies to: `everybody` (even without a key), `any key`, or the named keys. */
  readonly to: "everybody" | "any key" | readonly string[];
  readonly action: PolicyAction;
  /** The paths of files, or the prefixes that may be listed. */
  readonly paths: readonly PathPattern[];
}
/** A caller with everything that it has been given. */
interface Identity {
  readonly kind: "key" | "anonymous";
  /** The name of its key. */
  readonly name?: string;
  /** Its own rules, and those of its groups. */
  readonly rules: readonly AccessRule[];
  /** Its own policies, and those of its groups. */
  readonly policies?: readonly Policy[] | undefined;
  /** Policies of a service account or a session, each of which must allow a request as well. */
  readonly limits?: readonly Policy[] | undefined;
  /**
   * Its names in bucket policies: `user/NAME` or `role/NAME` first, then others such as `group/NAME`. Default: the user
   * with the key's name.
   */
  readonly principals?: readonly string[] | undefined;
  /** Its `aws:username`, if its user has a name that no key can have. */
  readonly userName?: string | undefined;
  readonly session?: SessionFacts | undefined;
}
interface SessionFacts {
  readonly id: string;
  /** The name that the issuer has for the session's owner, or else the name that the owner gave to the session. */
  readonly person: string;
  /** The claims of the token that the session was exchanged for, by condition key, such as `jwt:sub`. */
  readonly claims?: Readonly<Record<string, string>> | undefined;
}
interface ActionRequest {
  readonly action: Action;
  readonly bucket?: string | undefined;
  /** The path of a file, or the prefix of a listing. */
  readonly path?: string | undefined;
  readonly facts?: RequestFacts | undefined;
  /**
   * This is one step of a request, whose other facts are checked when they are known, as for a part of an upload. A
   * condition on a fact that is missing then neither denies, nor keeps a statement from allowing.
   */
  readonly isPartial?: boolean | undefined;
  /**
   * The tags of the stored version, in the format of `x-amz-tagging`; empty if it is new or missing. Without them, a
   * condition on them counts against the caller. With `later`, it counts for the caller, so ask again with the version.
   * The same holds for the named key that the version is encrypted with.
   */
  readonly existing?:
    | {
        readonly tags: string;
        readonly namedKey?: string | undefined;
      }
    | "later"
    | undefined;
  /** This is S3's call that reads or sets the ACL of an object, and not a request that merely includes an ACL. */
  readonly isAclCall?: boolean | undefined;
  /** This is S3's HeadBucket, which MinIO decides as a listing without a prefix. */
  readonly isHeadBucket?: boolean | undefined;
  /** Statements with MinIO's meaning are asked about this in place of `action`. */
  readonly partInMinio?: PartOfRead | undefined;
  /** A right that rules must grant besides that of the action. */
  readonly furtherRight?: Right | undefined;
}
/** To read an object includes these here. MinIO asks for each by its own name. */
declare const partsOfRead: readonly [
  "s3:GetObjectAttributes",
  "s3:GetObjectVersionAttributes",
  "s3:GetObjectVersion",
  "s3:GetObjectRetention",
  "s3:GetObjectLegalHold",
];
type PartOfRead = (typeof partsOfRead)[number];
/** What conditions can know about a request. */
interface RequestFacts {
  readonly delimiter?: string | undefined;
  readonly maxKeys?: string | undefined;
  /** Empty for a request about versions that names none. */
  readonly versionId?: string | undefined;
  /** The name of the snapshot that is read; empty if it is not known which. */
  readonly snapshot?: string | undefined;
  readonly acl?: string | undefined;
  readonly copySource?: string | undefined;
  readonly metadataDirective?: string | undefined;
  readonly encryption?: string | undefined;
  readonly kmsKeyId?: string | undefined;
  /** The named key that is really used, whether or not the request has chosen it. */
  readonly namedKey?: string | undefined;
  readonly customerAlgorithm?: string | undefined;
  readonly storageClass?: string | undefined;
  /** In the format of the header `x-amz-tagging`. */
  readonly tags?: string | undefined;
  /** `GOVERNANCE` or `COMPLIANCE`. */
  readonly lockMode?: string | undefined;
  readonly retainUntilMs?: number | undefined;
  /** `ON` or `OFF`. */
  readonly legalHold?: string | undefined;
}
/** Where a request comes from. */
interface Origin {
  /** An IP address; undefined if the caller has none. */
  readonly address: string | undefined;
  /** It is on this machine, and uses no network. */
  readonly isLocal?: boolean;
  /** The clients that it says it forwards for, without being a trusted proxy. `""` is one that it does not name. */
  readonly claimedAddresses?: readonly string[] | undefined;
  readonly isEncrypted: boolean;
  readonly referer?: string | undefined;
  readonly userAgent?: string | undefined;
  /** `REST-HEADER`, `REST-QUERY-STRING` or `POST`. */
  readonly authType?: string | undefined;
}
interface Question {
  readonly identity: Identity;
  readonly request: ActionRequest;
  readonly origin: Origin;
  readonly wallMs: number;
}
type Policy = readonly Statement[];
interface Statement {
  readonly effect: "Allow" | "Deny";
  /** Where it stands, for people: `statement 2 of policy readers`. */
  readonly source: string;
  /** As it was written. */
  readonly text: string;
  /** It allows anybody, with no condition that only certain callers can meet. */
  readonly isPublic?: boolean;
  /** It allows `quorumfs:Operate`, if its conditions hold. */
  readonly makesOperator?: boolean;
  /** It allows that or a part of it, such as `admin:CreateUser`. */
  readonly administers?: boolean;
  /** It has MinIO's meaning. */
  readonly isOfMinio?: boolean;
  /** What it says in AWS's meaning, if it is in a bucket's policy and grants can say all of that. */
  readonly grants?: readonly Grant[] | undefined;
  applies(question: Question): boolean;
  /** What it says about this caller in a bucket, whatever the request; undefined if nothing. */
  reach(identity: Identity, bucket: string): Reach | undefined;
}
interface Reach {
  readonly actions: readonly Action[];
  /** The paths that it is about begin with one of these. */
  readonly prefixes: readonly string[];
  /** The same for the prefixes of listings. */
  readonly listPrefixes: readonly string[];
  /** A condition or a pattern leaves out some of that. */
  readonly isRestricted: boolean;
}
/**
 * - `datanode`, `supernode`, `gateway`: proved by a certificate.
 * - `key`: a caller with an access key, a session, or a client certificate for a key. It is replaced when the key or
 *   its policies change, also for streams that are open.
 * - `anonymous`: over TLS, but without a key; `rules` are what everybody may do.
 * - `trusted`: any caller of a cluster that has no TLS, or does not insist on it yet.
 */
type Principal =
  | {
      readonly kind: "datanode";
      readonly node: number | undefined;
      readonly certificateId: string;
    }
  | {
      readonly kind: "supernode" | "gateway";
      readonly certificateId: string;
    }
  | (Client & {
      readonly kind: "key";
      readonly name: string;
    })
  | (Client & {
      readonly kind: "anonymous";
    })
  | {
      readonly kind: "trusted";
    };
interface Client extends Identity {
  readonly surroundings?: Surroundings;
}
/** What a decision needs besides the caller and the request. */
interface Surroundings {
  /** A request must be allowed from each of them. The console's has two: its own, and that of the browser. */
  readonly origins: readonly Origin[];
  wallMs(): number;
  /** @throws QuorumError `unavailable` if this node has not received it yet */
  bucketPolicy(bucket: string): Policy;
  hasPublicBucket(): boolean;
}
/**
 * `supernode`: keeps members, layout and keys. `datanode`: stores and votes. `gateway`: serves clients of other
 * protocols, and checks their signatures itself. `client`: has the rights of the access key with the same name.
 */
declare const certificateRoles: readonly ["supernode", "datanode", "gateway", "client"];
type CertificateRole = (typeof certificateRoles)[number];
interface CertificateName {
  readonly clusterId: string;
  readonly role: CertificateRole;
  /** For a client, the name of its access key. Otherwise assigned by the SuperNode, and kept across renewals. */
  readonly id: string;
}
/** A certificate with its key, in PEM. */
interface OwnCertificate {
  /** The certificate, followed by any intermediate authorities. */
  readonly chain: string;
  readonly privateKey: string;
}
/** The identity that a server's certificate must have. */
interface ExpectedServer {
  readonly role: CertificateRole;
  /** If undefined, any cluster that the authority has signed for is accepted. */
  readonly clusterId?: string | undefined;
  /** If undefined, any server with this role is accepted. */
  readonly id?: string | undefined;
}
/** A caller's identity, as established by TLS. */
interface ProvedCaller {
  /** Undefined if the caller presented no certificate. */
  readonly name: CertificateName | undefined;
  /** When its certificate was issued, by the wall clock; 0 without one. */
  readonly issuedAtMs: number;
  /** Why the peer's certificate is not trusted; a server should refuse the peer with this reason. */
  readonly fault?: string | undefined;
  /** Set if the only fault is the certificate's dates, by this machine's clock, which may be wrong. */
  readonly untimely?: UntimelyCertificate | undefined;
}
interface UntimelyCertificate extends Pick<ProvedCaller, "name" | "issuedAtMs"> {
  readonly fromMs: number;
  readonly toMs: number;
}
/** The part of `AbortSignal` that the core needs; every `AbortSignal` is one. */
export interface CancelSignal {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(
    type: "abort",
    listener: () => void,
    options?: {
      once?: boolean;
    },
  ): void;
  removeEventListener(type: "abort", listener: () => void): void;
}
/** A remote procedure: its path and its serializers. The generated service definitions consist of these. */
interface Method<Request, Response> {
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  requestSerialize(message: Request): Uint8Array;
  requestDeserialize(bytes: Uint8Array): Request;
  responseSerialize(message: Response): Uint8Array;
  responseDeserialize(bytes: Uint8Array): Response;
  /**
   * The same bytes in pieces, so that a stream can send large fields without a copy. They must not change afterwards.
   */
  requestPieces?(message: Request): readonly Uint8Array[];
  responsePieces?(message: Response): readonly Uint8Array[];
}
interface CallOptions {
  /** The call fails with `unavailable` if it takes longer. Omit it for streams that are meant to stay open. */
  readonly timeoutMs?: number;
  readonly signal?: CancelSignal;
}
/** A two-way stream of messages; ordered and reliable until `onEnd` is called, exactly once. */
interface Duplex<Out, In> {
  /** Whether the call has a bulk connection to itself (PROTOCOL.md, "Bulk connections"). */
  readonly isBulk?: boolean;
  /**
   * Whether the message that is being delivered was handed over, so that its bytes are the sender's own. Undefined
   * unless both ends share a process.
   */
  readonly isHandedOver?: boolean;
  /** How much of the next incoming message has arrived, if the transport knows. */
  readonly partialBytes?: number;
  /** Queues a message. `false` signals backpressure: wait for `onDrain`. Ignored once the stream has ended. */
  write(message: Out): boolean;
  /** Half-closes: nothing more is written, replies still arrive. */
  end(): void;
  /** Aborts the stream at once, in both directions. */
  cancel(): void;
  /** Stops and resumes the delivery of messages, holding back the sender by flow control. */
  pause(): void;
  resume(): void;
  onMessage(listener: (message: In) => void): void;
  onDrain(listener: () => void): void;
  /** `error` is a QuorumError if the stream broke, and undefined if it ended normally. */
  onEnd(listener: (error: Error | undefined) => void): void;
}
/** The server's end of a stream. */
interface ServedDuplex<Out, In> extends Duplex<Out, In> {
  /**
   * @param onSent called when the message's memory may be reused; never, if the stream breaks first
   */
  write(message: Out, onSent?: () => void): boolean;
  /** Like `write`, without a copy: the message and its buffer belong to the caller from now on. Only within a process. */
  handOver?(
    message: Out & {
      readonly data: Uint8Array;
    },
    onSent: () => void,
  ): void;
  /** Ends the stream with an error, which reaches the caller as in a unary call. */
  fail(error: unknown): void;
  /** Returns the buffer of the message that contained these bytes to its pool; otherwise it is garbage-collected. */
  reuse?(bytes: Uint8Array): void;
}
/** A connection to one peer. Connects when first used, reconnects by itself. */
interface Channel {
  readonly address: string;
  /** Whether chunks are known to travel over a socket of this machine, which costs much less than TLS. */
  readonly isLocal?: boolean;
  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response>;
  /** Reads one message at a time: a slow consumer holds the sender back. Leaving the loop cancels the call. */
  serverStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): AsyncIterable<Response>;
  duplex<Request, Response>(method: Method<Request, Response>, options: CallOptions): Duplex<Request, Response>;
  close(): void;
}
/** A call as the server sees it. */
interface CallContext {
  /** The caller's `ADDRESS:PORT`, or {@link localPeer}. */
  readonly peer: string;
  /** The identity that the caller claims in its `ConnectOptions`; it is not verified. */
  readonly identity: ReadonlyMap<string, string>;
  /** The identity verified by TLS; undefined for a plaintext connection. */
  readonly proved?: ProvedCaller | undefined;
  /** The caller's identity and rights; set for every call that the server's guard has admitted. */
  readonly principal?: Principal | undefined;
  /** Aborted when the caller has disconnected or cancelled, or its deadline has passed. */
  readonly signal: CancelSignal;
  /** For a repeated call that has a stream of its own: aborted when that stream ends, also between two calls. */
  readonly streamEnded?: CancelSignal | undefined;
}
/** One procedure that a server offers. Create it with `unaryRoute`, `serverStreamRoute` or `duplexRoute`. */
type Route =
  | {
      readonly kind: "unary";
      readonly method: Method<unknown, unknown>;
      readonly handle: (request: unknown, context: CallContext) => Promise<unknown>;
    }
  | {
      readonly kind: "serverStream";
      readonly method: Method<unknown, unknown>;
      readonly handle: (request: unknown, context: CallContext) => AsyncIterable<unknown>;
    }
  | {
      readonly kind: "duplex";
      readonly method: Method<unknown, unknown>;
      readonly handle: (stream: ServedDuplex<unknown, unknown>, context: CallContext) => void;
    };
interface ListenOptions {
  readonly host: string;
  /** 0 takes any free port. */
  readonly port: number;
  readonly routes: readonly Route[];
  /** The servers that clients may reach through this port, over TLS. Only a SuperNode can relay. */
  readonly relaysTo?:
    | (() => readonly {
        readonly certificateId: string;
        readonly address: string;
      }[])
    | undefined;
  /** While this holds, only this process's user and root may connect, and only from this machine. Default: never. */
  readonly isOwnerOnly?: (() => boolean) | undefined;
}
interface Listener {
  /** The bound `host:port`, with the actual port if 0 was requested. */
  readonly address: string;
  /** Stops accepting calls, gives running ones `graceMs` to finish, then aborts them. Never hangs. Idempotent. */
  close(graceMs: number): Promise<void>;
  /** Call this when `isOwnerOnly` may have changed, so that no other user keeps a connection. */
  recheck?(): void;
}
interface ConnectOptions$1 {
  /** `host:port`. */
  readonly address: string;
  /** Connections of different purposes share nothing, so that bulk data does not delay votes. */
  readonly purpose: "votes" | "files" | "bulk" | "control";
  /** Sent with every call: cluster id, node id and the like (lower-case keys). */
  readonly identity: ReadonlyMap<string, string>;
  /** Headers that are computed for each call, because the proof of an access key expires within minutes. */
  readonly credentials?: (() => ReadonlyMap<string, string>) | undefined;
  /** The identity that the server must prove over TLS. If undefined, the connection uses plaintext. */
  readonly server?: ExpectedServer | undefined;
  /** Whether `address` is that of a SuperNode which passes the connection on to `server`. */
  readonly isRelayed?: boolean;
}
declare const linkStates: readonly [
  "ok",
  "refused",
  "timed_out",
  "no_route",
  "unknown_name",
  "silent",
  "small_packets_only",
];
/** How far packets get to a server's port. A `silent` one accepts connections, but does not answer. */
type LinkState = (typeof linkStates)[number];
/** Tries `host:port` on a new connection, with small and with large packets. Never rejects. */
export type PortProbe = (address: string) => Promise<LinkState>;
/** The network as the services see it: gRPC in production, a seeded one in the simulator. */
export interface Network {
  connect(options: ConnectOptions$1): Channel;
  listen(options: ListenOptions): Promise<Listener>;
}
/** Randomness as the services see it; seeded in the simulator. */
export interface Random {
  /** Uniform in [0, 1). For jitter and for choosing among equals. */
  fraction(): number;
  /** `length` unpredictable bytes, for request ids and cluster ids. */
  bytes(length: number): Uint8Array;
}
interface KeyPair {
  readonly accessKey: string;
  readonly secretKey: string;
}
/** A pair, which may be that of a session. */
export interface SigningKey extends KeyPair {
  readonly sessionToken?: string | undefined;
}
/** One pair of an access key: its id (`accessKey`) and its secret, with the key's name and rules. */
export interface AccessCredential extends KeyPair {
  /** The key's name. Two pairs share a name while the key is being rotated. */
  readonly name: string;
  readonly rules: readonly AccessRule[];
  readonly isEnabled: boolean;
  /** Wall-clock time, like all times here. */
  readonly createdAtMs: number;
  /** When the key itself was created. Earlier certificates with its name belong to a key that was deleted. */
  readonly keyCreatedAtMs?: number | undefined;
  /** Whether the machines log in with this pair. Only DataNodes are told. */
  readonly isOfClusterSecret?: boolean;
  /** Whether only callers on loopback may use it. */
  readonly loopbackOnly?: boolean;
  /** When the pair expires. If undefined, it is valid until it is deleted or replaced. */
  readonly expiresAtMs: number | undefined;
  /** Pairs and certificates of this key that were created up to this time are revoked. 0 means that none are. */
  readonly revokedAtMs: number;
  /**
   * Signing keys for single days, by days since 1970. Nodes that are not given the secret (it is then empty) verify
   * signatures with these, so a stolen copy is useless after a few days.
   */
  readonly dayKeys?: ReadonlyMap<number, Uint8Array> | undefined;
  /** Absent for a user with nothing but rules. */
  readonly identity?: KeyIdentity | undefined;
}
/** What a key has besides its rules. */
interface KeyIdentity {
  readonly groups: readonly string[];
  readonly policies: readonly string[];
  /** Set for a service account, which has the rights of this user and none of its own. */
  readonly parent?:
    | {
        readonly name: string;
        readonly createdAtMs: number;
      }
    | undefined;
  /** A policy that must allow each request as well. */
  readonly limit?: string | undefined;
  /** Set for a role, whose secret signs nothing itself. Sessions are derived from it. */
  readonly trust?: RoleTrust | undefined;
}
/** Whose tokens can be exchanged for sessions of a role. */
export interface RoleTrust {
  readonly issuer: string;
  /** For a login, the client's id at the provider. */
  readonly audience: string;
  /** Patterns with `*` and `?`, one of which the claim `sub` must match. */
  readonly subjects: readonly string[];
  /** The issuer's public keys as a JWK set. If absent, they are fetched from the issuer. */
  readonly jwks?: string | undefined;
  /** The claim that lists a person's groups. */
  readonly groupsClaim: string;
  /** The group that each value of that claim stands for. */
  readonly groupByClaim: Readonly<Record<string, string>>;
  /** Whether the console and `quorumfs login` offer the role. */
  readonly login: boolean;
  /** If empty, a login asks for those of `profile`, `email`, `groups` and `offline_access` that the provider has. */
  readonly scopes: readonly string[];
}
/** A policy, a group, a revocation of sessions, or a bucket's policy; see identity.proto. */
interface AccessDocument {
  readonly kind: string;
  readonly name: string;
  readonly text: string;
}
/** All access keys of a cluster, with their secrets. Only processes that verify signatures may get it. */
export interface AccessKeySet {
  readonly clusterId: string;
  /** Grows with every change. */
  readonly revision: number;
  /** Set if the secrets are those of `revision`, but what they may do is that of this later revision. */
  readonly rightsRevision?: number | undefined;
  readonly credentials: readonly AccessCredential[];
  /** What requests without a key may do. */
  readonly anonymousRules: readonly AccessRule[];
  /** Absent if there are none. */
  readonly documents?: readonly AccessDocument[];
}
/** An {@link AccessKeySet} without its secrets, packed for servers that reach no SuperNode. */
interface KeyRights {
  readonly revision: number;
  readonly packed: Uint8Array;
}
/** A rule applies to what matches all of its filters, and needs at least one action. Days are whole numbers from 1. */
export interface LifecycleRule {
  /** 1 to 255 characters, unique in the bucket. */
  readonly id: string;
  readonly disabled?: boolean;
  readonly prefix?: string;
  /** S3 object tags that the file must all have. */
  readonly tags?: Readonly<Record<string, string>>;
  /** Matches only files larger than this many bytes. */
  readonly largerThan?: number;
  /** Matches only files smaller than this many bytes. */
  readonly smallerThan?: number;
  /** Deletes files this long after they were written. In a versioned bucket, that makes a delete marker. */
  readonly expireDays?: number;
  /** With `expireDays`: removes such a file for good, with all its versions, and makes no delete marker. */
  readonly expireAllVersions?: boolean;
  /** Removes a deleted file for good, with all its versions, once its delete marker is this old. */
  readonly expireDeletedDays?: number;
  /** Deletes all files from this time on, which must be midnight UTC; ms since 1970. */
  readonly expireAtMs?: number;
  /** Removes delete markers that have no versions behind them. `expireDays` and `expireAtMs` do that too. */
  readonly expireMarkers?: boolean;
  /** Removes older versions this long after they were replaced. */
  readonly expireOlderDays?: number;
  /**
   * Keeps this many older versions of each file whatever their age. Without `expireOlderDays`, the rest are removed at
   * once.
   */
  readonly keepOlder?: number;
  /** Aborts unfinished uploads this long after they began. */
  readonly abortUploadsDays?: number;
  /** How an S3 client wrote the filter, so that it reads back the same: as a bare `Prefix`, or inside `And`. */
  readonly s3Form?: "prefix" | "and";
  /** An S3 client chose `varies_by_storage_class`. That concerns only transitions, and is stored to be returned. */
  readonly s3MinimumVaries?: boolean;
}
/**
 * The change feed shows only that a file was written or deleted, so every write is a `Put`, and every delete a
 * `Delete`.
 */
declare const changeTypes: {
  readonly "s3:ObjectCreated:*": "put";
  readonly "s3:ObjectCreated:Put": "put";
  readonly "s3:ObjectRemoved:*": "delete";
  readonly "s3:ObjectRemoved:Delete": "delete";
};
/**
 * These are sent as `Put` or `Delete`. A rule may name one only beside an event that covers all changes of its type,
 * since it would otherwise get more than it asked for.
 */
declare const narrowTypes: {
  readonly "s3:ObjectCreated:Post": "put";
  readonly "s3:ObjectCreated:Copy": "put";
  readonly "s3:ObjectCreated:CompleteMultipartUpload": "put";
  readonly "s3:ObjectRemoved:DeleteMarkerCreated": "delete";
};
/** Never sent. `mc event add` asks for it by default, so it is accepted beside all writes and all deletes. */
declare const readEvents = "s3:ObjectAccessed:*";
export type NotificationEvent = keyof typeof changeTypes | keyof typeof narrowTypes | typeof readEvents;
export interface NotificationRule {
  /** 1 to 255 characters, unique in the bucket. It is the `configurationId` in the S3 events that are sent. */
  readonly id: string;
  /** The name of a registered target. */
  readonly target: string;
  readonly events: readonly NotificationEvent[];
  /** Prefix and suffix match as they are written, and also URL-decoded. */
  readonly prefix?: string;
  readonly suffix?: string;
  /** The region in the ARN that an S3 client gave. It has no effect, and is only stored to be returned. */
  readonly region?: string;
}
/** Durations are texts like `15min`, `6h` or `7d`, and at least a minute. */
export interface SnapshotSchedule {
  /** The time between two snapshots. The first is taken at once. */
  readonly every: string;
  /** 1 to 200. After each new one, the scheduled snapshots beyond this number are deleted, unless they are locked. */
  readonly keep: number;
  /** Locks each new snapshot for this long: at most 200 times `every`. */
  readonly lock?: string;
}
/** Has either `redirectAll` alone, or `index`. */
export interface WebsiteSettings {
  /** The file that stands for its folder, such as `index.html`. */
  readonly index?: string;
  /** The path of the file that is sent with the statuses 403 and 404. */
  readonly error?: string;
  /** 1 to 50 rules, of which the first match applies. */
  readonly redirects?: readonly WebsiteRedirect[];
  /** Sends every request to the same path on another host. */
  readonly redirectAll?: {
    readonly host: string;
    readonly protocol?: "http" | "https";
  };
}
/** What S3 calls a routing rule. The parts of the address that it does not name stay as they are. */
export interface WebsiteRedirect {
  /** Only for paths that begin with this. */
  readonly prefix?: string;
  /** Only for requests that would fail with this status. */
  readonly onStatus?: number;
  readonly protocol?: "http" | "https";
  /** May end in a port. */
  readonly host?: string;
  /** Replaces the whole path. */
  readonly toPath?: string;
  /** Replaces `prefix`. */
  readonly toPrefix?: string;
  /** 301, 302, 303, 307 or 308. Default: 301. */
  readonly status?: number;
}
/**
 * While versioning is `suspended`, existing versions stay, but a write replaces the file's null version instead of
 * adding one.
 */
export type BucketVersioning = "enabled" | "suspended";
/** The retention of new versions that do not name their own. It has either `days` or `years`, up to 100 years. */
export interface DefaultRetention {
  /** `governance`: keys with the `bypass` right can shorten or remove it. `compliance`: nobody can. */
  readonly mode: "governance" | "compliance";
  readonly days?: number;
  readonly years?: number;
}
/** In a bucket with Object Lock, versions can have a retention and a legal hold. */
export interface ObjectLockSettings {
  readonly defaultRetention?: DefaultRetention;
}
interface KeyVersion {
  /** The key's name. */
  readonly key: string;
  /** A fingerprint for a key from a file; like `v3` for one in Vault. */
  readonly version: string;
}
/** SSE-S3, SSE-KMS with the gateways' default key, or SSE-KMS with the key of this name. */
export type BucketEncryption = "AES256" | "aws:kms" | `aws:kms:${string}`;
/** The canned ACLs that grant something. Without one, a bucket or an object is `private`. */
declare const publicAcls: readonly ["public-read", "public-read-write", "authenticated-read"];
export type PublicAcl = (typeof publicAcls)[number];
/** Limits the access that ACLs, the policy and the key `anonymous` can grant. */
export interface PublicAccessBlock {
  /** Requests that set a public ACL are refused. */
  readonly blockPublicAcls: boolean;
  /** The ACLs of the bucket and its objects are ignored. */
  readonly ignorePublicAcls: boolean;
  /** A new policy with a statement for everybody is refused. */
  readonly blockPublicPolicy: boolean;
  /** The policy's statements for everybody are ignored, and so are the rules of the key `anonymous`. */
  readonly restrictPublicBuckets: boolean;
}
/** Which web pages may use a bucket. An origin or a header may contain one `*`. */
export interface CorsRule {
  readonly id?: string;
  readonly origins: readonly string[];
  /** GET, HEAD, PUT, POST or DELETE. */
  readonly methods: readonly string[];
  /** Headers that scripts may send. */
  readonly headers?: readonly string[];
  /** Headers that scripts may read. */
  readonly exposeHeaders?: readonly string[];
  /** How long a browser may cache the answer to a preflight request. */
  readonly maxAgeSeconds?: number;
}
/** ACL and CORS apply to requests through S3 gateways. */
export interface BucketSettings {
  /** Absent if the bucket has never been versioned. Once set, it cannot be removed. */
  readonly versioning?: BucketVersioning;
  /** Needs versioning to be enabled. Once set, only its default retention can be changed or removed. */
  readonly objectLock?: ObjectLockSettings;
  /** Writes are refused once all versions of the bucket's files have this total size. Checked every ten seconds. */
  readonly quotaBytes?: number;
  /** An S3 bucket policy as JSON text, at most 20 KiB; docs/guides/ACCESS.md says which statements are supported. */
  readonly policy?: string;
  readonly acl?: PublicAcl;
  /** If absent, the gateway's `--public-acls` decides whether ACLs count, and nothing else is blocked. */
  readonly publicAccessBlock?: PublicAccessBlock;
  /** 1 to 100 rules, of which the first match applies. If absent, the gateway's `--cors-origin` decides. */
  readonly cors?: readonly CorsRule[];
  /**
   * For writes that ask for none. Those of a client that cannot encrypt, such as one without TLS, are
   * refused, except with `AES256` if all DataNodes encrypt.
   */
  readonly encryption?: BucketEncryption;
  /** At most 50; keys have 1 to 128 characters, and values up to 256. */
  readonly tags?: Readonly<Record<string, string>>;
  /** 1 to 1,000 rules, which the cluster applies about once an hour. */
  readonly lifecycle?: readonly LifecycleRule[];
  /** 1 to 100 rules. Setting them turns the bucket's change feed on. */
  readonly notifications?: readonly NotificationRule[];
  /** Gateways take the key `/a/b` for `a/b`, as MinIO does. An import from MinIO sets it. */
  readonly leadingSlash?: "drop";
  /** A policy that is saved through S3 applies only to callers without a key, as in MinIO. */
  readonly policyMeaning?: "minio";
  /** Gateways with `--website-port` or `--website-domain` serve the bucket's public files to browsers. */
  readonly website?: WebsiteSettings;
  /** Removing it deletes no snapshot. It rests while the bucket is a read-only copy from another site. */
  readonly snapshotSchedule?: SnapshotSchedule;
}
/** Each document that is named is replaced as a whole; `null` removes it. */
export type BucketSettingsChange = { readonly [Kind in keyof BucketSettings]?: BucketSettings[Kind] | null };
/** The calls of MinIO's admin API, as a gateway passes them to the SuperNode. */
/**
 * `name` is what the task is about: the access key of a user or of a service account, or the name of a group, a policy
 * or a bucket. Tasks that attach policies take `user/ACCESS_KEY` or `group/NAME`. `names` are members, policies, or the
 * users whose service accounts are listed. `reset-user` is `add-user`, and deletes the user's service accounts too.
 */
type AdminTask =
  | "info"
  | `${"get" | "set"}-quota`
  | `${"add" | "reset" | "remove" | "get" | "enable"}-user`
  | `${"add" | "remove"}-members`
  | `${"get" | "enable"}-group`
  | `${"set" | "remove" | "get"}-policy`
  | `${"attach" | "detach" | "replace"}-policies`
  | `${"add" | "update" | "remove" | "get"}-account`
  | `list-${"users" | "groups" | "policies" | "entities" | "accounts" | "all-accounts"}`;
/** Why a task was not done, in the cases that MinIO's clients tell apart. */
declare const adminObstacles: readonly [
  "no-user",
  "no-group",
  "no-policy",
  "no-account",
  "no-bucket",
  "not-a-user",
  "access-key-taken",
  "group-not-empty",
  "policy-in-use",
  "unchanged",
];
type AdminObstacle = (typeof adminObstacles)[number];
interface OnHost {
  /** `host:port`. */
  readonly address: string;
  readonly machine?: string | undefined;
  /** The host that the SuperNode recorded when the node joined. Without it, the other fields tell. */
  readonly host?: string | undefined;
}
/** Any `data` of the `data + parity` shards restore a chunk. With one data shard, each shard is a full copy. */
interface Scheme {
  readonly data: number;
  readonly parity: number;
}
/**
 * How a bucket stores the content of its large files (its erasure coding settings). An absent scheme means N copies.
 */
interface BucketStore {
  readonly scheme?: Scheme | undefined;
  /** How long a new chunk is kept as N full copies before it is erasure-coded. */
  readonly afterMs: number;
  /** S3 storage classes, which override `scheme` for their files. */
  readonly classes: readonly {
    readonly name: string;
    readonly scheme?: Scheme | undefined;
  }[];
}
/** Which nodes hold the shards of one scheme. */
interface ShardTable<Node extends number = number> {
  /** Every table has one. It is optional only so that the protobuf message fits this type. */
  readonly scheme?: Scheme | undefined;
  /** For each partition in turn, one node per shard. */
  readonly nodes: readonly Node[];
  /** True if the shards would not survive the loss of one host, although N copies would. */
  readonly crowded: boolean;
}
/** How many of a file's replicas must answer a read, and how many must store a write. */
interface QuorumSettings {
  /** N: replicas of a file. */
  readonly replicas: number;
  /** R: answers that a read or a prepare needs. */
  readonly read: number;
  /** W: votes that make a write chosen. */
  readonly write: number;
}
/**
 * The quorums that a bucket was created with, given its published form.
 *
 * @param replicas N, as published with the bucket
 */
declare function firstQuorumsOf(
  bucket: {
    readonly readQuorum: number;
    readonly writeQuorum: number;
    /** Published only once N has changed. Until then, the two quorums above are the original ones. */
    readonly firstQuorums?: QuorumSettings | undefined;
  },
  replicas: number,
): QuorumSettings;
/** The DataNodes that hold one partition. */
interface PartitionAssignment {
  /** In order of preference as coordinator. */
  readonly nodes: readonly NodeId[];
  /** The nodes that take over, while the partition moves; empty otherwise. */
  readonly joining: readonly NodeId[];
  /** Number of the layout that changed this partition last. */
  readonly layout: number;
  /**
   * Set if `nodes` are the survivors of a group that lost its quorum. Any one of them may hold the only vote for a
   * value.
   */
  readonly survivors?: boolean | undefined;
}
/** A layout, or the message that carries one. */
interface PartitionTable<Assignment = PartitionAssignment> {
  readonly partitions: readonly Assignment[];
}
/** The nodes of one partition, as in `PartitionAssignment`. */
interface Replicas<Node extends number = number> {
  readonly nodes: readonly Node[];
  readonly joining: readonly Node[];
  readonly survivors?: boolean | undefined;
}
interface PlacedNode extends OnHost {
  readonly id: number;
  readonly zone: string;
  readonly disk?: string | undefined;
  /** How many DataNodes share its volume. */
  readonly processes?: number | undefined;
  readonly load?:
    | {
        readonly coding?:
          | {
              readonly degraded: readonly Degraded[];
            }
          | undefined;
      }
    | undefined;
}
interface Degraded {
  /** How many more shards or copies these chunks can lose; -1 if they cannot be read. */
  readonly spare: number;
  readonly chunks: number;
}
/** Where everything is. The published `Cluster` message fits, but it also lists SuperNodes that have no vote. */
interface PlacedCluster {
  readonly replicas: number;
  readonly layout?: PartitionTable<Replicas> | undefined;
  readonly nodes: readonly PlacedNode[];
  /** Without any, a bucket with majorities is assumed. */
  readonly buckets: readonly (Parameters<typeof firstQuorumsOf>[0] & {
    readonly name: string;
    readonly store?: BucketStore | undefined;
  })[];
  readonly shardTables?:
    | {
        readonly tables: readonly ShardTable[];
      }
    | undefined;
  /** The voters. */
  readonly superNodes?:
    | {
        readonly addresses: readonly string[];
      }
    | undefined;
}
/** What is down already. */
interface Outage {
  readonly down?: readonly number[];
  /** By address. By default, those at whose address all DataNodes are down. */
  readonly downSuperNodes?: readonly string[];
}
/** A DataNode runs, but votes only once others have confirmed that its store is not an old copy. */
interface NodeWait {
  /** A phrase that names those others. */
  readonly awaited: string;
  /** The node serves without them after this time at the latest. Absent if it would wait for ever. */
  readonly endsInMs?: number | undefined;
}
/** Paths among which a listing may lack files. Those that it does show there are intact. */
export interface ListingGap {
  /** Inclusive; empty at the start of the bucket. */
  readonly from: string;
  /** Inclusive, and equal to `from` for a single file. Absent if the gap reaches the end of the listing. */
  readonly to?: string | undefined;
  /** Only older versions are missing. */
  readonly olderVersions: boolean;
}
/**
 * - `agreed`: the clocks of most machines agree. In all other states, nothing expires.
 * - `starting`: the clocks have not been compared yet, or the cluster is forming.
 * - `disputed`: too few machines answer, or their clocks differ.
 * - `leapt`: the cluster has one machine, and its clock has leapt.
 */
type TimeState = "agreed" | "starting" | "disputed" | "leapt";
/**
 * Tells, without a clock, whether another site has seen a change to a key, group or policy. Each change gets a random
 * id, and the ids travel with the item. Contents could not tell: a right that was given and taken back leaves no trace.
 */
/** By title, such as `key alice`: the ids of the item's changes, oldest first. */
type ChangeHistories = ReadonlyMap<string, readonly string[]>;
/** A change that a copy has, and its source has never seen. */
interface MissedChange {
  readonly title: string;
  readonly id: string;
}
/** What two sites that share users tell each other about them. */
interface UserChanges {
  /** From the source. */
  readonly histories: ChangeHistories;
  /** From the copy. */
  readonly missed: readonly MissedChange[];
  /** The time of each revocation, by its name. */
  readonly revokedSessions: ReadonlyMap<string, number>;
}
/** A bucket's part in the replication between two sites. */
export interface BucketSite {
  /** A `copy` and a `demoted` bucket are read-only. `off`: it is no longer replicated. */
  readonly role: "source" | "copy" | "demoted" | "off";
  /** The other site: its name here, and its cluster's id. */
  readonly peer: string;
  readonly peerCluster: string;
  /** Random. A bucket shares it with its copies, and with no other bucket of its name. */
  readonly family: string;
  /** Rises with each promotion. */
  readonly generation: number;
  /** Rises with each change of these fields. Writes to a copy must name it. */
  readonly turn: number;
  /** The turn at which the bucket became a source or a copy. */
  readonly since: number;
  /** A source: it was promoted without a handover. */
  readonly isForced: boolean;
  /** A demoted bucket: every DataNode refuses writes. */
  readonly isFenced: boolean;
  readonly withSettings: boolean;
  readonly withUsers: boolean;
  /** The id of the rule in S3's replication configuration. */
  readonly ruleId: string;
  /** For this site's own snapshots, while the bucket is read-only here. */
  readonly schedule?:
    | {
        readonly every: string;
        readonly keep: number;
        readonly lock?: string | undefined;
      }
    | undefined;
  /** The turn at which a bucket that took writes here last became a copy. */
  readonly writableUntil?: number | undefined;
  /** The elements of S3's replication configuration as they were put at this site, in XML. */
  readonly ruleDocument?: string | undefined;
  /** From the first promotion on: whether this site was the family's first source. */
  readonly beganHere?: boolean | undefined;
  /** A source: a hash of the policy, ACL and public access block that it had when it was promoted. */
  readonly promotedAccess?: string | undefined;
  /** A copy: the source may have missed a change to those settings, so only what both sites allow counts here. */
  readonly keepsAccess?: boolean | undefined;
}
/** How far the copy of a bucket is, whichever site has it. */
export interface SiteBucketStatus {
  readonly name: string;
  readonly site: BucketSite;
  /** With `isComplete`, the copy has every change that is older than this. Otherwise, the time since it was set up. */
  readonly lagMs: number;
  readonly isComplete: boolean;
  /** Files that are known to need work, and those among them whose last attempt failed. */
  readonly pending: number;
  readonly failing: number;
  /** Files that differ for no known reason, and were left alone; counted up to 1,000. */
  readonly diverged: number;
  /** Snapshots that have not arrived whole. The lag is that of the files. */
  readonly pendingSnapshots: number;
  /** What holds the replication up; empty if nothing does. */
  readonly problem: string;
  /** The copy has no schedule for snapshots of its own. */
  readonly lacksSchedule?: boolean | undefined;
  /** At a source with users: up to ten service accounts that do not travel, since they may administer this cluster. */
  readonly withheldAccounts?: readonly string[];
  /** Up to ten changes to users that the copy has applied only in part, or has given up for the source's version. */
  readonly userNotes?: readonly string[];
}
interface SourceSnapshot {
  /** The same at both sites. */
  readonly id: number;
  readonly name: string;
  readonly createdAtMs: number;
  readonly lockedUntilMs: number;
  readonly scheduled: boolean;
}
interface SourceSnapshots {
  /** Oldest first. */
  readonly list: readonly SourceSnapshot[];
  /** The ids of the latest that were deleted under the rule. */
  readonly deleted: readonly number[];
}
/** A part of another site that does not answer. */
interface UnreachedNode {
  /** A DataNode's id. Absent for the SuperNodes. */
  readonly node?: number | undefined;
  readonly reason: string;
}
/** Titles, such as `key alice` or `policy readers`. */
interface RestoredUsers {
  readonly restored: readonly string[];
  /** Keys that did not exist at that time. */
  readonly disabled?: readonly string[];
  /** Further keys whose groups or policies change. */
  readonly affected?: readonly string[];
  /** Always empty, since a restore only disables keys. */
  readonly deleted: readonly string[];
}
/** What following the other site would do to access. A title is, for example, `policy readers`. */
interface FollowPreview {
  /** Titles: the other site has missed a change to these that may take rights away. */
  readonly missed: readonly string[];
  /** The keys that stop working at both sites for that reason. */
  readonly disabled: readonly string[];
  /** Keys that the other site has deleted. */
  readonly deleted: readonly string[];
  /** Keys that may lose rights or secrets here. */
  readonly narrowed: readonly string[];
  /** Titles: the other site has missed a change to these, and its version replaces them without undoing a revocation. */
  readonly replaced: readonly string[];
  /** Which of the bucket's `policy`, `acl` and `publicAccessBlock` differ at the other site. */
  readonly settings: readonly string[];
  /** The bucket would allow only what both sites allow. */
  readonly keepsAccess: boolean;
}
/** Takes the next bytes of a file. Their memory is reused once it has returned or resolved, so copy what you keep. */
export type ByteSink = (bytes: Uint8Array) => void | Promise<void>;
/** Content that pushes its bytes, which costs less than iterating over them. The result of `read` is one. */
export interface ByteSource {
  /**
   * Called once. Passes the bytes to `sink` in order, and resolves after the last. If `sink` returns a promise, the
   * source must wait for it. If `sink` throws or rejects, the source must stop and reject.
   */
  writeTo(sink: ByteSink): Promise<void>;
  /**
   * For gateways, which hash on other threads: an upload of a known size may call this before `writeTo`. The result
   * then gets all bytes again, in order, in the client's shared memory, by the time that `sink` has taken the last. The
   * client does not wait for its promises, but keeps the memory unchanged until they have settled.
   */
  inspectChunks?(): ByteSink;
}
declare class BinaryWriter extends BinaryWriter$1 {
  #private;
  /** Returns the idle writer, or a new one. `finish` makes it available again. */
  static take(): BinaryWriter;
  finish(): Uint8Array<ArrayBuffer>;
  uint64(value: string | number | bigint): this;
}
declare class BinaryReader extends BinaryReader$1 {
  #private;
  /** The generated code tracks recursion depth here. Declared so that all readers have the same V8 shape. */
  __tsProtoDecodeDepth: number;
  constructor(bytes: Uint8Array);
  /**
   * A decoder replaces invalid UTF-8 with U+FFFD, which would make two different names equal. Here invalid bytes become
   * a lone surrogate, which no valid text contains, so that U+FFFD itself can be part of a name.
   */
  string(strict?: boolean): string;
  /** An unsigned 64-bit varint below 2^53. */
  safeUint64(): number;
}
interface RefusedRequest {
  bucket: string;
  path: string;
  /** As in entries: `put`, `get`, ... */
  operation: string;
  /** Name of the access key; empty means that the caller was not authenticated. */
  key: string;
  /** The address of the gateway's client. */
  address: string;
  /** The error that the client received, such as `SignatureDoesNotMatch`. */
  reason: string;
  requestId: string;
}
/** Refusals that a gateway has only counted, because there were too many. */
interface OmittedRefusals {
  bucket: string;
  /** See RefusedRequest. */
  key: string;
  count: number;
}
interface RecordRefusalsRequest {
  refused: RefusedRequest[];
  omitted: OmittedRefusals[];
}
declare const RefusedRequest: MessageFns$1<RefusedRequest>;
declare const OmittedRefusals: MessageFns$1<OmittedRefusals>;
declare const RecordRefusalsRequest: MessageFns$1<RecordRefusalsRequest>;
type Builtin$1 = Date | Function | Uint8Array | string | number | boolean | undefined;
type DeepPartial$1<T> = T extends Builtin$1
  ? T
  : T extends globalThis.Array<infer U>
    ? globalThis.Array<DeepPartial$1<U>>
    : T extends ReadonlyArray<infer U>
      ? ReadonlyArray<DeepPartial$1<U>>
      : T extends {
            $case: string;
            value: unknown;
          }
        ? {
            $case: T["$case"];
            value?: DeepPartial$1<T["value"]>;
          }
        : T extends {}
          ? { [K in keyof T]?: DeepPartial$1<T[K]> }
          : Partial<T>;
interface MessageFns$1<T> {
  encode(message: T, writer?: BinaryWriter): BinaryWriter;
  decode(input: BinaryReader | Uint8Array, length?: number): T;
  create(base?: DeepPartial$1<T>): T;
  fromPartial(object: DeepPartial$1<T>): T;
}
declare const JobState: {
  readonly JOB_STATE_UNSPECIFIED: 0;
  readonly JOB_STATE_RUNNING: 1;
  /** JOB_STATE_WAITING - Work is left, but is not due yet or will be retried. */
  readonly JOB_STATE_WAITING: 2;
  /** JOB_STATE_PAUSED - Stopped by the operator. */
  readonly JOB_STATE_PAUSED: 3;
  readonly JOB_STATE_IDLE: 4;
  readonly UNRECOGNIZED: -1;
};
type JobState = (typeof JobState)[keyof typeof JobState];
declare namespace JobState {
  type JOB_STATE_UNSPECIFIED = typeof JobState.JOB_STATE_UNSPECIFIED;
  type JOB_STATE_RUNNING = typeof JobState.JOB_STATE_RUNNING;
  type JOB_STATE_WAITING = typeof JobState.JOB_STATE_WAITING;
  type JOB_STATE_PAUSED = typeof JobState.JOB_STATE_PAUSED;
  type JOB_STATE_IDLE = typeof JobState.JOB_STATE_IDLE;
  type UNRECOGNIZED = typeof JobState.UNRECOGNIZED;
}
export interface JobStatus {
  name: string;
  state: JobState;
  /** What is known to be left. Either is 0 if the job does not count it. */
  backlogItems: number;
  backlogBytes: number;
  /** Over about the last ten seconds. */
  itemsPerSecond: number;
  bytesPerSecond: number;
  /** At that rate; 0 means unknown, or nothing to do. */
  remainingMs: number;
  /** Empty if there has been none since the node started. */
  lastError: string;
  lastErrorAtMs: number;
}
export declare const JobStatus: MessageFns<JobStatus>;
type Builtin = Date | Function | Uint8Array | string | number | boolean | undefined;
type DeepPartial<T> = T extends Builtin
  ? T
  : T extends globalThis.Array<infer U>
    ? globalThis.Array<DeepPartial<U>>
    : T extends ReadonlyArray<infer U>
      ? ReadonlyArray<DeepPartial<U>>
      : T extends {
            $case: string;
            value: unknown;
          }
        ? {
            $case: T["$case"];
            value?: DeepPartial<T["value"]>;
          }
        : T extends {}
          ? { [K in keyof T]?: DeepPartial<T[K]> }
          : Partial<T>;
interface MessageFns<T> {
  encode(message: T, writer?: BinaryWriter): BinaryWriter;
  decode(input: BinaryReader | Uint8Array, length?: number): T;
  create(base?: DeepPartial<T>): T;
  fromPartial(object: DeepPartial<T>): T;
}
/** The SDK uses dates only to report times. No code reads the current time through this type. */
type WallDate = Date;
/**
 * What the audit log records for a bucket. `writes`: writes, deletes and all requests that were denied permission.
 * `all`: reads and listings too.
 */
export type AuditSetting = (typeof auditSettings)[number];
declare const auditSettings: readonly ["off", "writes", "all"];
/** One operation on a file, with its caller and its outcome. */
export interface AuditEntry {
  /** The DataNode that coordinated the operation and logged this entry. */
  readonly node: number;
  readonly at: WallDate;
  /**
   * `put`, `get`, `stat`, `delete`, `list` or another name in docs/guides/AUDIT.md; `note` for an entry about the log.
   */
  readonly operation: string;
  /** Name of the access key. Undefined if there was none; `address` then identifies the caller. */
  readonly key: string | undefined;
  /** The key's label, or the access key that was chosen for it. Absent if it has neither, or was deleted. */
  readonly keyLabel?: string;
  /** If the key is a service account: its user, by the name that the console shows. */
  readonly user?: string;
  /** Set if the caller had a session: the person or program that it belongs to, and its id. */
  readonly person?: string;
  readonly session?: string;
  /** The component that made the call, if it was not a client: `gateway`, `console`, `DataNode 3`. */
  readonly by: string | undefined;
  /** IP address of the caller, or of the client of a gateway or the console. With a port, if that is known. */
  readonly address: string | undefined;
  readonly bucket: string | undefined;
  /** For a listing, the prefix. */
  readonly path: string | undefined;
  /** `ok`, or the code of the error. */
  readonly outcome: "ok" | ErrorCode | undefined;
  /** Only if an S3 gateway has refused the request: the error code that it answered with. */
  readonly reason?: string;
  /** The version that was made or read. */
  readonly version: number | undefined;
  readonly size: number | undefined;
  /** Identifies the operation in DataNode logs. All attempts of an operation share it. */
  readonly requestId: string | undefined;
  /** The text of a `note`. */
  readonly note: string | undefined;
}
/** Evidence that a log was altered. */
export interface AuditFinding {
  /** `edited`: entries were changed, added or reordered; `removed`: entries are missing. */
  readonly kind: "edited" | "removed";
  /** The time range affected, as far as it is known. */
  readonly after: WallDate | undefined;
  readonly before: WallDate | undefined;
  /** A human-readable description. */
  readonly message: string;
}
/** A finding that an operator has accepted. */
export interface AcceptedAuditFinding {
  /** The finding's message. */
  readonly message: string;
  readonly at: WallDate;
  /** The operator who accepted it, in the form that events use: `access key admin`. */
  readonly by: string;
  readonly reason: string;
}
/** The result of checking one DataNode's audit log. */
export type AuditCheck =
  | {
      readonly node: number;
      /** If the node has left the cluster: the DataNode that has its log now. */
      readonly keptBy?: number;
      /** The number of entries present. */
      readonly entries: number;
      /** When the log's oldest file was started; undefined if it has no files. */
      readonly since: WallDate | undefined;
      /** The log is proven unchanged up to this time; undefined if the SuperNode has no hashes for it. */
      readonly provedUntil: WallDate | undefined;
      /** Empty if the log is intact, apart from accepted findings. */
      readonly findings: readonly AuditFinding[];
      /** Oldest first; absent if there are none. */
      readonly accepted?: readonly AcceptedAuditFinding[];
      readonly error?: undefined;
    }
  | {
      readonly node: number;
      readonly error: QuorumError;
    };
/** How a bucket stores the content of its large files. Records and small files always have N copies. */
export interface BucketStoreInfo {
  /** Data and parity shards, such as `4+2`; a number of copies, such as `2x`; or `default` for N copies. */
  readonly scheme: string;
  /** How long a new file remains N copies. Default: an hour. */
  readonly afterMs: number;
  /** The scheme of each S3 storage class that the bucket accepts besides `STANDARD`. */
  readonly classes: Readonly<Record<string, string>>;
}
/** Omitted fields are left unchanged. */
export interface BucketStoreChange {
  /** Here and in `classes`, `default` stands for the cluster's default scheme, or for N copies if it has none. */
  readonly scheme?: string;
  readonly afterMs?: number;
  /** `null` removes a class; its files then get the bucket's own scheme. */
  readonly classes?: Readonly<Record<string, string | null>>;
}
/** How many disks, machines or zones may fail at the same time, in the worst case. */
export interface Failures {
  readonly disks: number;
  readonly machines: number;
  readonly zones: number;
}
/** What a scheme costs on this cluster, and what it protects against. */
export interface Protection {
  readonly scheme: string;
  /** Bytes of disk space used per byte of a large file. */
  readonly cost: number;
  /** How many bytes the cluster could hold if all files used this scheme. */
  readonly usableBytes: number;
  /**
   * Only in a plan's `before` and `after`: about how many more bytes of such files fit until the first disk is full.
   * Negative if the change itself does not fit. Absent if no DataNode has reported its space.
   */
  readonly roomBytes?: number | undefined;
  /** After these failures, all files can still be read and written. The smaller of `content` and `records`. */
  readonly survives: Failures;
  readonly content: Failures;
  /** The failures that records survive. They remain N copies, and need the bucket's quorums. */
  readonly records: Failures;
  /** The cluster has become too small for the scheme to survive the loss of a machine, so new files remain N copies. */
  readonly crowded: boolean;
}
/** What a {@link BucketStoreChange} would do. */
export interface StorePlan {
  /** The bucket's settings after the change. */
  readonly store: BucketStoreInfo;
  readonly before: Protection;
  readonly after: Protection;
  /** The protection of each storage class after the change. */
  readonly classes: Readonly<Record<string, Protection>>;
  /** Like `before.roomBytes`, for N copies. Small files stay that, and new ones are until they are converted. */
  readonly copiesRoomBytes?: number | undefined;
  /** Human-readable obstacles. */
  readonly warnings: readonly string[];
}
/** Where replicas must have a write before they acknowledge it: on disk or in memory. */
export type DurabilityClass = "fsync" | "memory";
/**
 * What can be stored: bytes in memory (not to be changed until the put has ended), text as UTF-8, a Blob, a web stream,
 * or anything that yields bytes when iterated, such as a Node stream (`fs.createReadStream`, `process.stdin`).
 */
export type FileContent =
  | Uint8Array
  | string
  | Blob
  | ReadableStream$1<Uint8Array>
  | AsyncIterable<Uint8Array>
  | Iterable<Uint8Array>;
/** The metadata of a version that was current at some instant during the call. */
export interface FileInfo {
  /** `bucket/path`. */
  readonly name: string;
  readonly bucket: string;
  readonly path: string;
  /** Strictly increasing from write to write of one file, with gaps; the count continues after a delete. */
  readonly version: number;
  /** Bytes as stored; but those of the plaintext from a call that has encrypted or decrypted with a named key. */
  readonly size: number;
  /** Only for an encrypted file: the bytes that a reader gets. */
  readonly plaintextSize?: number;
  /**
   * SHA-256 of the content, 64 lower-case hexadecimal digits. For a file uploaded in parts, it is derived from the
   * parts instead and begins with 16 zeros. For an encrypted file, it identifies the ciphertext.
   */
  readonly etag: string;
  /** The coordinator's wall clock at the write: for people to read, never for ordering. */
  readonly modifiedAt: WallDate;
  /** The name-value pairs that the writer attached. */
  readonly attributes: Readonly<Record<string, string>>;
  /** Set if `attributes` lacks tags or an ACL that the caller may not read. */
  readonly hasHiddenAttributes?: true | undefined;
  /** Above 128 KiB: a restore has made it, without copying content. `list` may leave this out. */
  readonly isRestored?: boolean;
  /**
   * In a bucket that has been versioned, except in `list`: decimal digits, or `"null"` for the one version that was
   * written while versioning was off or suspended. Unlike `version`, it never changes.
   */
  readonly versionId?: string;
  /** Present if the version has a retention or a legal hold. */
  readonly lock?: FileLock;
}
/** Prevents a version from being purged before `until`. */
export interface FileRetention {
  /** `governance`: a key with the `bypass` right can shorten or override it. `compliance`: it can only be extended. */
  readonly mode: "governance" | "compliance";
  readonly until: WallDate;
}
export interface FileLock {
  readonly retention?: FileRetention;
  /** The version cannot be purged until the hold is lifted, whatever its retention. */
  readonly legalHold: boolean;
}
/** The replicas that voted for an answer. */
export interface VoteInfo {
  /** Ids of the DataNodes that held this exact version when the answer was given; the others may get it later. */
  readonly acknowledged: readonly number[];
  /** Ids of the DataNodes that hold the file in a healthy cluster. */
  readonly replicas: readonly number[];
  /** `fsync`: on the disks of W replicas before the acknowledgement; `memory`: in their memory only. */
  readonly durability: DurabilityClass;
}
/** Present for operations with `trace: true`. */
export interface Traced {
  readonly trace?: OperationTrace;
}
export interface PutResult extends VoteInfo, Traced {
  readonly file: FileInfo;
}
export interface StatResult extends VoteInfo, Traced {
  readonly file: FileInfo;
}
export interface GetResult extends VoteInfo, Traced {
  readonly file: FileInfo;
  /** The file, or the requested range. It is verified, and the caller may keep or modify it. */
  readonly content: Uint8Array;
  /** The byte offset of `content` in the file. */
  readonly offset: number;
}
/** `trace` keeps growing until `body` has ended; read it again then. */
export interface ReadResult extends VoteInfo, Traced {
  /** The version that `body` delivers, regardless of concurrent writes. */
  readonly file: FileInfo;
  /** The byte offset of `body` in the file. */
  readonly offset: number;
  /** Bytes that `body` will deliver. */
  readonly length: number;
  /**
   * The bytes, in order, each verified before it is handed out. Nothing is fetched far ahead of the reader. Read it to
   * its end or cancel it. A web stream: iterate it with `for await`, or turn it into a Node stream with
   * `Readable.fromWeb`. Fails with a `QuorumError`: `unavailable`, `corrupt`, `cancelled`.
   */
  readonly body: ReadableStream$1<Uint8Array>;
  /**
   * The same bytes as `body`, if they came with the answer: those of a file of up to 128 KiB. Undefined for a larger
   * one. Cheaper than a stream; a caller that uses it can ignore `body`.
   */
  readonly content?: Uint8Array | undefined;
  /**
   * Passes the bytes to `sink` in order, in place of `body` and at a fraction of its cost. Each piece is verified
   * against the checksums in the file's manifest first.
   *
   * @param options.checksHash also compares a whole file with its SHA-256 after the last piece, as `body` does. Default:
   * false
   * @throws what `sink` throws, which ends the download; otherwise the same errors as `body`
   */
  writeTo(
    sink: ByteSink,
    options?: {
      readonly checksHash?: boolean;
    },
  ): Promise<void>;
}
/** One version of a file. It stays readable until the handle is closed, even if the file is overwritten or deleted. */
export interface FileHandle extends Disposable {
  readonly file: FileInfo;
  /**
   * Reads `length` bytes, or fewer if the file ends first. They are verified, and the caller may keep or modify them.
   * Reads may run at the same time. One that begins where another has ended makes the handle read ahead.
   *
   * @throws QuorumError `invalid_argument` for an `offset` past the end, `unavailable`, `corrupt`, `cancelled`
   */
  read(options: {
    readonly offset: number;
    readonly length: number;
    readonly signal?: AbortSignal;
  }): Promise<Uint8Array>;
  /** Cancels its reads. Idempotent. */
  close(): void;
}
export interface DeleteResult extends VoteInfo, Traced {
  /**
   * The version number of the delete itself, which is higher than any that it deleted. For a purge, the number of the
   * purged version.
   */
  readonly version: number;
  /** In a versioned bucket: the id of the new delete marker, or of the purged version. */
  readonly versionId?: string;
  /** Whether `versionId` names a delete marker. It may be false for one that an earlier attempt has purged. */
  readonly deleteMarker?: boolean;
}
/**
 * Describes a stored part, as plain JSON of at most 600 bytes. Keep it, and pass it unchanged to `uploads.complete`.
 */
export interface UploadedPart {
  /** 1 to 10,000. */
  readonly number: number;
  /** The upload that the part was stored for. Absent in parts that releases before 0.6.0 have stored. */
  readonly uploadId?: string;
  /** Bytes. */
  readonly size: number;
  /** SHA-256 of the part, 64 lower-case hexadecimal digits. If that was skipped, 16 zeros and 48 random digits. */
  readonly etag: string;
  /**
   * An opaque description of where the part is stored. Its format may change between releases; older formats stay
   * valid.
   */
  readonly chunks: string;
  /** Lets a key that may only write complete the upload. Only parts of up to 128 KiB or above 256 MiB have one. */
  readonly proof?: string;
  /** Identifies the `dataKey` that encrypts the part. `size` and `etag` are then those of the ciphertext. */
  readonly keyCheck?: string;
  /** With a `dataKey`: a hash of the plaintext, which tells nothing without that key. Absent in parts of 0.6.0. */
  readonly hash?: string;
}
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
/** What a key has besides its rules. Each is absent if the key has none. */
export interface KeyGrants {
  readonly groups?: readonly string[];
  /** The names of its own policies. */
  readonly policies?: readonly string[];
  /** Set for a service account, which has the rights of this user and none of its own. */
  readonly parent?: string;
  /** A policy, as JSON text, that must allow each request as well. */
  readonly limit?: string;
  /** Set for a role, which has no secret that anybody could use, only sessions. */
  readonly trust?: RoleTrust;
  /** What MinIO's clients call the name and the description of a service account. */
  readonly label?: string | undefined;
  readonly description?: string | undefined;
}
/** Whose tokens a role accepts; see {@link RoleTrust}. */
export interface RoleTrustOptions
  extends Pick<RoleTrust, "issuer" | "audience">, Partial<Omit<RoleTrust, "issuer" | "audience">> {
  /** For a role with `login`, if its client is confidential. If absent, a role keeps the one that it has. */
  readonly clientSecret?: string | undefined;
}
/** A user, a service account or a role: a name, rights, and the pairs of access key and secret that clients sign with. */
export interface AccessKeyInfo extends KeyGrants {
  readonly name: string;
  /** Like `read,write:BUCKET/PREFIX` or `all:*`; what no rule and no policy allows is refused. */
  readonly allow: readonly string[];
  /** Requests with a disabled key are refused. */
  readonly enabled: boolean;
  readonly createdAt: WallDate;
  /** Newest first. `anonymous` has none: its rules are for requests without a key. */
  readonly pairs: readonly AccessKeyPairInfo[];
  /** After this time the key is rejected, but stays listed and can be extended. Absent means never. */
  readonly expiresAt?: WallDate;
  /**
   * The last use through S3 or the SDK; an open SDK connection counts as use. Lags by a few seconds. Absent if no use
   * is known.
   */
  readonly lastUsedAt?: WallDate;
  /** The key belongs to an S3 gateway, whose certificate depends on it. */
  readonly isGateway?: true;
}
export interface AccessKeyPairInfo {
  readonly accessKey: string;
  readonly createdAt: WallDate;
  /** After this time the pair is rejected; undefined if it never expires. */
  readonly expiresAt: WallDate | undefined;
  /** Whether only callers on a server's loopback address may use it. Absent if that was never set. */
  readonly loopbackOnly?: boolean;
}
/** A key with its newest pair. Only an export reveals the secret again. */
export interface NewAccessKey extends AccessKeyInfo {
  /** What S3 clients call the access key id; empty for `anonymous`. */
  readonly accessKey: string;
  /** Empty for `anonymous` and for a role. */
  readonly secretKey: string;
}
/** A key with its secrets, as plain JSON. Times are in ms since 1970. */
export interface ExportedAccessKey extends Omit<KeyGrants, "trust"> {
  readonly trust?: RoleTrustOptions;
  readonly name: string;
  readonly allow: readonly string[];
  readonly enabled: boolean;
  readonly createdAtMs: number;
  /** Secrets and certificates issued before this time are revoked; 0 if none are. */
  readonly revokedAtMs: number;
  readonly expiresAtMs?: number | undefined;
  /** Newest first. */
  readonly pairs: readonly {
    readonly accessKey: string;
    readonly secretKey: string;
    readonly createdAtMs: number;
    /** 0 if the pair never expires. */
    readonly expiresAtMs: number;
    readonly loopbackOnly?: boolean | undefined;
  }[];
}
/** The servers that may still go by earlier keys, groups and policies. */
export interface UnconfirmedServers {
  /** The ids of DataNodes. */
  readonly nodes: readonly number[];
  /** The addresses of S3 gateways. */
  readonly gateways: readonly string[];
  /** Set if one of them is up, and so may still serve somebody by the earlier rights. */
  readonly isAnyUp?: true;
}
export interface RevokeOptions extends OperationOptions {
  /**
   * Keys that it made before this time are not disabled. Default: its previous revocation, if any; for the key of an
   * earlier cluster secret, now. The default also applies if no SuperNode answers.
   */
  readonly madeSince?: WallDate | undefined;
}
export interface RevocationResult {
  /** The ids of the DataNodes that were not reached; 0 stands for the SuperNode. */
  readonly unreached: readonly number[];
  /**
   * The names of the keys that this one has created, or given a secret or a certificate, also by way of others. Absent
   * if there are none, or no SuperNode has answered.
   */
  readonly made?: {
    /** Its service accounts. */
    readonly revoked: readonly string[];
    readonly disabled: readonly string[];
    /** Those that still work: the caller's, the machines', the last operator's, and those before `madeSince`. */
    readonly kept: readonly string[];
  };
  /** The servers that may have joined with a token of this key, or of one that it has made. Absent if there are none. */
  readonly joined?: {
    /** They stay members, and suspect until they are confirmed or removed. */
    readonly nodes: readonly number[];
    /** The IP addresses that SuperNodes have joined from. */
    readonly superNodes: readonly string[];
  };
}
export interface RevocationsOptions extends OperationOptions {
  /**
   * The previous result. The DataNode of an unused single machine then waits up to four seconds for news, on top of
   * `timeoutMs`.
   */
  readonly known?: ReadonlyMap<string, number>;
  /** The caller's keys. While no SuperNode is in reach, they are given the later rights that a DataNode has. */
  readonly cache?: {
    readonly rightsRevision: number;
    adopt(rights: KeyRights): Promise<void>;
  };
}
export interface CreateAccessKeyOptions extends OperationOptions {
  /**
   * Rules like `RIGHTS:BUCKET`, `RIGHTS:BUCKET/PREFIX` and `RIGHTS:*`. Rights are `read`, `write`, `delete`, `list` and
   * `admin`, separated by commas, or `all`. A key needs one, unless one of the next five options is given.
   */
  readonly allow?: readonly string[] | undefined;
  /** The names of groups and policies, which must exist. */
  readonly groups?: readonly string[] | undefined;
  readonly policies?: readonly string[] | undefined;
  /** Makes it a service account, which has the rights of this user, and is deleted with it. */
  readonly parent?: string | undefined;
  /** A policy, as JSON text, that must allow each request as well. */
  readonly limit?: string | undefined;
  /** Makes it a role. */
  readonly trust?: RoleTrustOptions | undefined;
  /** An existing pair to import, for clients that already use it with another store. Default: a new one. */
  readonly pair?: {
    readonly accessKey: string;
    readonly secretKey: string;
    /** Only callers on a server's loopback address may use it. For MinIO's default password. */
    readonly loopbackOnly?: boolean | undefined;
  };
  /** After this time the key is rejected, and calls in progress end within a second. Default: never. */
  readonly expiresAt?: WallDate | "never" | undefined;
}
/** All names, or those to add and to remove. */
export type NamesChange =
  | readonly string[]
  | {
      readonly add?: readonly string[];
      readonly remove?: readonly string[];
    };
/** Omitted options are left unchanged. */
export interface SetAccessKeyOptions extends RevisionOptions {
  /** Replaces all rules, for calls in progress too. It can be empty only together with one of the next four. */
  readonly allow?: readonly string[] | undefined;
  readonly groups?: NamesChange | undefined;
  readonly policies?: NamesChange | undefined;
  /** An empty text removes the limit. */
  readonly limit?: string | undefined;
  /** Only for a role. */
  readonly trust?: RoleTrustOptions | undefined;
  /** A time in the future also reactivates an expired key. */
  readonly expiresAt?: WallDate | "never" | undefined;
  /**
   * Replaces all of the key's pairs with this one, unless the key already has it. Connections that were opened with the
   * same access key stay open; for a secret that has leaked, use {@link AccessKeys.revoke}.
   */
  readonly pair?: CreateAccessKeyOptions["pair"] | undefined;
  /** Only reports what would change. */
  readonly dryRun?: boolean;
}
export interface ChangedAccessKey extends AccessKeyInfo {
  /** The options whose values changed. `grants` stands for groups, policies, limit and trust. */
  readonly changed: readonly ("allow" | "expiresAt" | "pair" | "grants")[];
}
export interface RotateAccessKeyOptions extends RevisionOptions {
  /**
   * How long the existing pairs keep working, in milliseconds; at most a year. Default: 24 hours. 0 means that they
   * stop at once.
   */
  readonly graceMs?: number;
}
/**
 * Access keys. The SuperNode stores them, and services such as the S3 gateway watch them. Changes reach those services
 * within a second. One that reaches only a DataNode learns within seconds of all but new secrets.
 *
 * @throws QuorumError `unavailable` if no SuperNode answers, `not_found` if there is no key with this name, and
 * `unknown_outcome` from calls that change something (check with {@link AccessKeys.list}); `precondition_failed` for a
 * change that would lock the operator or the machines out of a cluster with TLS
 */
export interface AccessKeys {
  /**
   * Creates a key. Its secret is in the result; {@link list} does not return it. The key `anonymous` stands for
   * requests without a key; it can be allowed to `read` and `list` in explicitly named buckets.
   *
   * @param name 1 to 64 letters, digits and `. _ @ + -`, with a letter or digit first
   * @throws QuorumError `invalid_argument`, `precondition_failed` if the name or the pair is already taken
   */
  create(name: string, options: CreateAccessKeyOptions): Promise<NewAccessKey>;
  /** All keys, sorted by name, without secrets. */
  list(options?: OperationOptions): Promise<readonly AccessKeyInfo[]>;
  /**
   * Changes a key in place.
   * @throws QuorumError `precondition_failed` if the pair is taken, or the key was ever revoked
   */
  set(name: string, options: SetAccessKeyOptions): Promise<ChangedAccessKey>;
  enable(name: string, options?: RevisionOptions): Promise<AccessKeyInfo>;
  /** Requests with the key are refused until it is enabled. */
  disable(name: string, options?: RevisionOptions): Promise<AccessKeyInfo>;
  delete(name: string, options?: RevisionOptions): Promise<void>;
  /**
   * Gives a key a new pair. Its service accounts keep theirs.
   * @throws QuorumError `precondition_failed` if the key already has five valid pairs
   */
  rotate(name: string, options?: RotateAccessKeyOptions): Promise<NewAccessKey>;
  /**
   * Permanently revokes all secrets and certificates of a key and of its service accounts, and ends the calls that use
   * them. The DataNodes are notified directly, so this works while the SuperNode is down. The SuperNode also disables
   * the other keys that it has made, and ends all join tokens if it was an operator. {@link rotate} gives the key a new
   * secret.
   * The key `anonymous` has no secret and is disabled instead, which needs the SuperNode.
   *
   * @returns the nodes that were unreachable; they learn of it from the others, or when they return
   * @throws QuorumError `unavailable` if no node could be reached
   */
  revoke(name: string, options?: RevokeOptions): Promise<RevocationResult>;
  /** Accepts DataNodes that {@link revoke} has named as the cluster's own. Other ids are ignored. */
  confirmNodes(ids: readonly number[], options?: OperationOptions): Promise<void>;
  /**
   * Waits until all servers enforce the keys, groups and named policies as they are now, for about 14 seconds at
   * most. It brings them to the DataNodes that this client reaches and the SuperNode does not.
   *
   * @returns the servers that have not confirmed: they are down, or cut off
   */
  confirm(options?: OperationOptions): Promise<UnconfirmedServers>;
  /**
   * For gateways: the times of the revocations that DataNodes have received, by key name. {@link watch} lacks those
   * that were made while no SuperNode was up. Asks three DataNodes at random, and leaves out those that do not answer.
   * While no SuperNode is in reach, this client also takes their view of the buckets and the layout, if that is later.
   */
  revocations(options?: RevocationsOptions): Promise<ReadonlyMap<string, number>>;
  /**
   * Removes the rules by which the key `anonymous` opens a bucket, and that key if it has no others. Needs the `admin`
   * right on the bucket; for a `dryRun`, any right is enough.
   *
   * @returns those rules
   */
  removeAnonymousRules(
    bucket: string,
    options?: OperationOptions & {
      readonly dryRun?: boolean;
    },
  ): Promise<readonly string[]>;
  /**
   * All keys with their secrets, sorted by name, for use in backups. Needs the `operate` right, and is recorded as the
   * event `key.exported`.
   */
  export(options?: OperationOptions): Promise<readonly ExportedAccessKey[]>;
  /**
   * Creates a key as {@link export} returned it, without the pairs that have expired since.
   * @param options.replaces a key with this name and the same time of creation is replaced
   * @throws QuorumError the same errors as {@link create}
   */
  import(
    key: ExportedAccessKey,
    options?: OperationOptions & {
      readonly replaces?: boolean;
    },
  ): Promise<void>;
  /**
   * Yields all keys with their secrets, immediately and after each change, for services that check signatures. Survives
   * SuperNode restarts, waiting up to `timeoutMs` for it to return. Never ends by itself.
   *
   * @param options.confirms for gateways: asking for the next set tells the SuperNode that the last one is enforced
   */
  watch(
    options?: OperationOptions & {
      readonly confirms?: boolean;
    },
  ): AsyncIterable<AccessKeySet>;
}
/**
 * A snapshot shows a bucket at one moment, and never changes. Read it as the bucket {@link SnapshotInfo.readAs}, with
 * the rights that older versions of the real bucket need. Writes there fail with `permission_denied`. Once the snapshot
 * is deleted, reads fail with `precondition_failed`, so that they cannot be mistaken for missing files.
 *
 * To create, lock, delete or restore a snapshot, the caller needs the bucket's `admin` right; at a copy, `operate`.
 */
export interface Snapshots {
  /**
   * Takes a snapshot, which has every write that was acknowledged before the call. It copies nothing. `timeoutMs`
   * defaults to 90 s here.
   *
   * @throws QuorumError `invalid_argument`, `not_found`, `quorum_unavailable`, `unknown_outcome`;
   *   `precondition_failed` if the name is taken
   */
  create(bucket: string, options?: CreateSnapshotOptions): Promise<SnapshotInfo>;
  /** Oldest first. @throws QuorumError `not_found` */
  list(bucket: string, options?: ListSnapshotsOptions): Promise<readonly SnapshotInfo[]>;
  /** Prevents everybody from deleting it before `until`. A lock can only be extended. */
  lock(bucket: string, name: string, until: WallDate, options?: OperationOptions): Promise<SnapshotInfo>;
  /**
   * Its space is freed in the background.
   * @throws QuorumError `not_found`; `permission_denied` with `details.locked`
   */
  delete(bucket: string, name: string, options?: OperationOptions): Promise<void>;
  /**
   * The files whose content or attributes have changed since the snapshot, by path. It lists both sides in full.
   *
   * @param where `bucket`, `bucket/directory` or `bucket/file`
   * @throws QuorumError from the loop: `not_found` (no such bucket or snapshot), and the errors of `list`
   */
  diff(where: string, name: string, options?: DiffSnapshotOptions): AsyncIterable<SnapshotDifference>;
  /**
   * Makes the files equal to the snapshot's, one by one, and deletes those that it lacks. It copies no content. Unless
   * nothing differs, it first takes a snapshot, whose restore undoes this one. Writes after that moment are kept. If
   * it fails halfway, call it again. `timeoutMs` is per request.
   *
   * @param where `bucket`, `bucket/directory` or `bucket/file`
   * @throws QuorumError the errors of {@link create}, {@link diff} and `put`
   */
  restore(where: string, name: string, options?: RestoreSnapshotOptions): Promise<SnapshotRestore>;
}
export interface SnapshotInfo {
  readonly bucket: string;
  readonly name: string;
  /** The read-only bucket that shows it: `BUCKET--NAME`. */
  readonly readAs: string;
  readonly createdAt: WallDate;
  /** Absent if it was never locked. */
  readonly lockedUntil?: WallDate;
  /** Whether the bucket's schedule took it, and will delete it. */
  readonly scheduled: boolean;
  /** Set if it was taken of the copy at a second site. Its files need not be one moment of the source. */
  readonly own?: boolean;
  /** With `withSpace`: the size of its files that have since been changed or deleted. */
  readonly heldBytes?: number;
  /** With `withSpace`: the part of `heldBytes` that no other snapshot shows. */
  readonly exclusiveBytes?: number;
}
export interface CreateSnapshotOptions extends OperationOptions {
  /** Lower-case letters and digits, with single hyphens between them. Default: the time in UTC, `20270131-235959`. */
  readonly name?: string | undefined;
  readonly lockedUntil?: WallDate | undefined;
  /**
   * For reading the bucket at one moment, as a backup does. The rights to read and list all of its versions suffice to
   * take it, and to delete it again. It has no lock, and the cluster deletes it after a week.
   */
  readonly temporary?: boolean | undefined;
}
export interface ListSnapshotsOptions extends OperationOptions {
  /** Also counts their space, which takes longer the more files have changed. `timeoutMs` applies to each part. */
  readonly withSpace?: boolean | undefined;
}
export interface DiffSnapshotOptions extends OperationOptions {
  /** Leaves out the changed and added files. */
  readonly onlyDeleted?: boolean | undefined;
  /** The name of another snapshot to compare with, instead of the current files. */
  readonly to?: string | undefined;
  /**
   * Called for each place where damage has destroyed records. A file that the snapshot lacks there does not count
   * as added. Without it, the loop throws `corrupt` after the last difference.
   */
  readonly onGap?: ((gap: ListingGap) => void) | undefined;
}
export type SnapshotDifference = {
  readonly path: string;
} & (
  | {
      readonly kind: "added";
      readonly after: FileInfo;
    }
  | {
      readonly kind: "changed";
      readonly before: FileInfo;
      readonly after: FileInfo;
    }
  | {
      readonly kind: "deleted";
      readonly before: FileInfo;
    }
);
export interface RestoreSnapshotOptions extends OperationOptions {
  /** The name of the snapshot that is taken first. Default: `undo1-NAME`, then `undo2-NAME`, and so on. */
  readonly undoName?: string | undefined;
  /** Brings back only the files that were deleted since, and leaves the changed and added ones. */
  readonly onlyDeleted?: boolean | undefined;
  /** Called before the first change, which waits for it. The arguments are those of {@link SnapshotRestore}. */
  readonly onUndo?: (undo: SnapshotInfo, earlierUndos: readonly SnapshotInfo[]) => void | Promise<void>;
  readonly onFile?: (path: string, outcome: "restored" | "deleted" | "skipped") => void;
  /**
   * Called for each place where damage has destroyed files of the snapshot or the bucket. Nothing is deleted there.
   * Without it, the call throws `corrupt` once it has restored the other files.
   */
  readonly onGap?: ((gap: ListingGap) => void) | undefined;
}
export interface SnapshotRestore {
  /** The bucket just before this call changed it. Absent if nothing differed. */
  readonly undo?: SnapshotInfo;
  /** The same for earlier attempts to restore this snapshot, oldest first, unless they had an `undoName`. */
  readonly earlierUndos: readonly SnapshotInfo[];
  readonly restored: number;
  readonly deleted: number;
  /** Files that were left alone, because somebody changed them during the restore. `onFile` names them. */
  readonly skipped: number;
}
/** A namespace of files with its own quorums, which never change. */
export interface BucketInfo {
  readonly name: string;
  /** Never reused: a bucket recreated under an old name gets a new id. */
  readonly id: number;
  /** N, the number of DataNodes that hold each file. It is the same for the whole cluster. */
  readonly replicas: number;
  /** R: answers that a read needs. */
  readonly readQuorum: number;
  /** W: acknowledgements that a write needs. */
  readonly writeQuorum: number;
  readonly durability: DurabilityClass;
  readonly createdAt: WallDate;
  /** What the audit log records; unlike the quorums, this can be changed. */
  readonly audit: AuditSetting;
  /** How long its change feed keeps changes; 0 if the feed was turned off. Absent until the bucket is first watched. */
  readonly feedKeepMs?: number;
  /** Grows with every change of its {@link BucketSettings}. Absent if it has never had any. */
  readonly settingsRevision?: number;
  /**
   * Set if it has a policy that every door enforces: the `settingsRevision` at which that last changed, and whether it
   * has a Deny.
   */
  readonly policy?: {
    readonly revision: number;
    readonly denies: boolean;
  };
  /** Absent if it has never been versioned. */
  readonly versioning?: BucketVersioning;
  /** Absent if it has no Object Lock. */
  readonly objectLock?: ObjectLockSettings;
  /** The limit for the total size of all versions of its files. Absent if it has none. */
  readonly quotaBytes?: number;
  /** With a quota: whether it has been reached, so that writes are refused. */
  readonly full?: boolean;
  /** Its default encryption. If absent, the settings may still have one, until they are saved again. */
  readonly encryption?: BucketEncryption;
  /** How it stores its large files. Absent if they have only ever been N copies. */
  readonly store?: BucketStoreInfo;
  /** Oldest first. Absent if it has never had one. */
  readonly snapshots?: readonly SnapshotInfo[];
  /** Absent if it has never had a second site. */
  readonly site?: BucketSite | undefined;
}
/** A bucket's size at one time. Each file counts once, however many replicas it has. */
export interface BucketUsage {
  readonly at: WallDate;
  readonly files: number;
  readonly bytes: number;
  /** Older versions, which `files` and `bytes` leave out. */
  readonly olderVersions: number;
  readonly olderBytes: number;
}
/** How far a copy of a bucket is behind. */
export interface ReplicationReport {
  /** The part of the bucket that is replicated. */
  readonly prefix: string;
  /** The destination, for display. */
  readonly target: string;
  /** The target has every change that is older than this. */
  readonly lagMs: number;
  /** Files waiting to be replicated; `failing` counts those whose last attempt failed. */
  readonly pending: number;
  readonly failing: number;
}
export interface ReplicationInfo extends ReplicationReport {
  readonly reportedAt: WallDate;
  /** For a second site: what holds it up. */
  readonly problem?: string | undefined;
}
export interface BucketSettingsInfo {
  /** The bucket's id. */
  readonly id: number;
  /** Grows with every change; 0 if the bucket has never had settings. */
  readonly revision: number;
  readonly settings: BucketSettings;
  /** Set if every door enforces its policy. Otherwise it counts only for S3, until it is saved again. */
  readonly isPolicyEnforced?: true;
  /** How an S3 client has written the default encryption, so that gateways can return it in that form. */
  readonly encryptionForm?: {
    readonly hasKeyPrefix: boolean;
    readonly blocksNone: boolean;
  };
  /** For each notification target that has rules: the change feed's cursor at the time its first rule was added. */
  readonly notificationCursors?: Readonly<Record<string, string>>;
}
export interface NamedPolicy {
  readonly name: string;
  /** JSON text, as it was saved. */
  readonly policy: string;
}
export interface GroupInfo {
  readonly name: string;
  /** Rules, as a key has them. */
  readonly allow: readonly string[];
  readonly policies: readonly string[];
  /** Its members are refused everything. If {@link Access.setGroup} omits this, it stays as it is. */
  readonly disabled?: boolean | undefined;
}
/** What `quorumfs apply` has recorded about one file. */
export interface AppliedFile {
  /** The name that the file gives itself. Empty for the record of the keys that `apply` has disabled. */
  readonly name: string;
  /** Only 0.9.0 records files without a name, and fills `place` and `buckets`. */
  readonly isNamed: boolean;
  readonly place: string;
  readonly buckets: readonly string[];
  /** `kind` is `bucket`, `key`, `role`, `group` or `policy`. The format of `text` is private to the command line. */
  readonly grants: readonly {
    readonly kind: string;
    readonly name: string;
    readonly text: string;
  }[];
}
export interface SetDocumentOptions extends RevisionOptions {
  /** Only reports whether it would change. */
  readonly dryRun?: boolean | undefined;
}
export interface AccessQuestion {
  /** The name of a user, a service account or a role; `anonymous`; or `group/NAME`. */
  readonly who: string;
  /** Such as `s3:GetObject`, or just `GetObject`. */
  readonly action: string;
  /** `BUCKET/PATH`, `BUCKET`, or for a listing `BUCKET/PREFIX`. Absent for an action on the cluster. */
  readonly resource?: string | undefined;
  /**
   * Values of condition keys, such as `aws:SourceIp`. For a role, `jwt:groups` has the values of its groups claim,
   * separated by commas.
   */
  readonly context?: Readonly<Record<string, string>> | undefined;
}
export interface AccessAnswer {
  readonly allowed: boolean;
  /** Such as `denied by statement 2 of policy office-only`. */
  readonly reason: string;
  /** The statement as JSON, or the rules, that decide. Absent if nothing allows the request. */
  readonly statement?: string;
}
export interface BucketAccessInfo {
  /** As in {@link AccessQuestion}. What `anonymous` may do by the bucket's policy, everybody may. */
  readonly who: string;
  /** The most that it may do, written as rules. */
  readonly allow: readonly string[];
  /** Where that is written. */
  readonly sources: readonly string[];
  /** A condition, a pattern, a Deny or a limit takes something away. */
  readonly restricted: boolean;
}
/**
 * Named policies, groups and sessions; users, service accounts and roles are in `keys`. All calls need the right to
 * operate. Changes reach every node and gateway within a second, and apply to calls in progress too.
 *
 * @throws QuorumError `unavailable` if no SuperNode answers
 */
export interface Access {
  /** Sorted by name. */
  policies(options?: OperationOptions): Promise<readonly NamedPolicy[]>;
  /**
   * Creates or replaces a policy.
   *
   * @param policy an IAM policy as JSON text, at most 20 KiB
   * @returns whether anything has changed
   * @throws QuorumError `invalid_argument`, with the place of the mistake
   */
  setPolicy(name: string, policy: string, options?: SetDocumentOptions): Promise<boolean>;
  /** @returns whether it existed. @throws QuorumError `precondition_failed` while a key or a group has it */
  deletePolicy(name: string, options?: SetDocumentOptions): Promise<boolean>;
  /** Sorted by name. The members are the keys that name a group. */
  groups(options?: OperationOptions): Promise<readonly GroupInfo[]>;
  /** Creates or replaces a group. @returns whether anything has changed. @throws QuorumError `not_found` for a policy */
  setGroup(name: string, group: Partial<Omit<GroupInfo, "name">>, options?: SetDocumentOptions): Promise<boolean>;
  /** @returns whether it existed. @throws QuorumError `precondition_failed` while it has members, or a role maps to it */
  deleteGroup(name: string, options?: SetDocumentOptions): Promise<boolean>;
  /** By id. A caller that is no operator gets only the grants of the buckets that it administers. */
  appliedFiles(options?: OperationOptions): Promise<ReadonlyMap<string, AppliedFile>>;
  /** Stores a record, if one is given, in place of those with the ids in `replaces`. It changes no right. */
  setAppliedFile(
    file: AppliedFile | undefined,
    options: OperationOptions & {
      readonly replaces: readonly string[];
    },
  ): Promise<void>;
  /** How a request would be decided, as of now. It sends no request to the file. */
  check(question: AccessQuestion, options?: OperationOptions): Promise<AccessAnswer>;
  /** Lists the principals with access to a bucket: `anonymous`, then the groups, then the keys. */
  reach(bucket: string, options?: OperationOptions): Promise<readonly BucketAccessInfo[]>;
  /**
   * Ends one session, with its renewals, or all sessions that a person has of a role. That person can log in again.
   * Works while no SuperNode is up. To end all sessions of a key, revoke the key.
   *
   * @param target `session` is the id in the audit log, or the session's access key. `person` is the name in the audit
   *   log, or the claim `sub`
   */
  revokeSessions(
    target:
      | {
          readonly session: string;
        }
      | {
          readonly role: string;
          readonly person: string;
        },
    options?: OperationOptions,
  ): Promise<RevocationResult>;
}
/** An S3 gateway. */
export interface GatewayInfo {
  /** `host:port`. A gateway that listens on all addresses gives its machine's name. */
  readonly address: string;
  /** The endpoint for S3 clients. Gateways behind a load balancer have the same one. */
  readonly url: string;
  readonly version: string;
  /** `down`: it has not reported for 10 seconds. */
  readonly state: "up" | "down";
  /** Why a gateway that is up cannot serve reads, or writes; absent if it can. */
  readonly fault?: string | undefined;
  /** Why Vault refuses a gateway that is up. Only requests that need a named key fail. */
  readonly keyServiceFault?: string | undefined;
  /**
   * The settings that its clients notice, by the name of their flag, such as `allow-http`. Lists have commas, and an
   * empty value means off. Absent for a gateway that is down.
   */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** Whether it listens on all addresses of its machine. Present together with `settings`. */
  readonly listensEverywhere?: boolean | undefined;
  /** If it has not reported to the present leader: when that took over. */
  readonly lastSeenAt: WallDate;
}
export interface GatewayReport extends Pick<
  GatewayInfo,
  "address" | "url" | "version" | "fault" | "keyServiceFault" | "settings" | "listensEverywhere"
> {
  /** The names of the access keys that were used since the last report. */
  readonly usedKeys: readonly string[];
  /** Removes the gateway from the list. */
  readonly stopping: boolean;
  readonly heldKeys?: HeldKeys | undefined;
  /** All its threads go by the buckets' settings of this view; see {@link Gateways.nextView}. */
  readonly viewRevision?: number | undefined;
  /** Tells apart the processes of a gateway of 0.9.0, which may have several. */
  readonly processId?: number | undefined;
}
/** How a gateway's named keys compare with those that the cluster's objects need. */
export interface HeldKeys {
  /** The SuperNode's round after which the gateway has looked. */
  readonly round: number;
  /** `file`, `vault` or `none`. */
  readonly source: string;
  /** Those that the cluster has recorded, and those in the gateway's file. */
  readonly versions: readonly (KeyVersion & {
    readonly isHeld: boolean;
    readonly isNeeded: boolean;
  })[];
}
export interface GatewayKeys {
  readonly address: string;
  readonly isUp: boolean;
  /** It may be running, but has not reported since the last `refresh`. */
  readonly isAwaited: boolean;
  /** From its last report to the present leader. */
  readonly keys?: HeldKeys | undefined;
}
/** A call of MinIO's admin API. What is absent stays as it is. */
export interface AdminRequest {
  readonly task: AdminTask;
  readonly name?: string | undefined;
  readonly names?: readonly string[] | undefined;
  readonly secretKey?: string | undefined;
  readonly enabled?: boolean | undefined;
  /** JSON text. For a service account, an empty text removes its limit. */
  readonly policy?: string | undefined;
  /** The access key of the user that a new service account belongs to. Default: the caller. */
  readonly parent?: string | undefined;
  readonly label?: string | undefined;
  readonly description?: string | undefined;
  /** 0 means never. */
  readonly expiresAtMs?: number | undefined;
  /** 0 means none. */
  readonly quotaBytes?: number | undefined;
}
export interface AdminCaller extends Omit<Origin, "authType"> {
  readonly accessKey: string;
  readonly sessionToken?: string | undefined;
}
export interface AdminResult {
  /** Set if the task was not done. */
  readonly obstacle: AdminObstacle | undefined;
  readonly keys: readonly AccessKeyInfo[];
  readonly groups: readonly GroupInfo[];
  readonly policies: readonly NamedPolicy[];
  /** The policies that were attached or detached. */
  readonly changed: readonly string[];
  readonly quotaBytes: number;
  /** The revision of the keys that has the change. */
  readonly revision: number;
}
/** The S3 gateways of the cluster. */
export interface Gateways {
  /**
   * Sorted by address. A gateway is left out once it has been stopped, or has been down for an hour, unless all
   * DataNodes of its machine are down too. After a SuperNode has started or taken over, the list takes up to 10 seconds
   * to fill.
   */
  list(options?: OperationOptions): Promise<readonly GatewayInfo[]>;
  /**
   * The named keys of each gateway, sorted by address. Needs the right `observe`.
   *
   * @param options.refresh asks the gateways to look again, which they do within about 4 seconds
   */
  keys(
    options?: OperationOptions & {
      readonly refresh?: boolean;
    },
  ): Promise<readonly GatewayKeys[]>;
  /** Called by each gateway every 3 seconds. It is not retried. @param options.onKeysRound see {@link HeldKeys.round} */
  report(
    report: GatewayReport,
    options?: OperationOptions & {
      readonly onKeysRound?: (round: number) => void;
    },
  ): Promise<void>;
  /** For gateways: resolves with the revision of this client's view once that is not `known`, or when aborted. */
  nextView(known: number, signal: AbortSignal): Promise<number>;
  /**
   * For gateways: does a task with the rights of the caller, whose signature the gateway has checked. Resolves once
   * the gateways that are connected enforce it, or after waiting 10 seconds for one.
   *
   * @param caller undefined stands for this client's own access key, which needs no gateway
   * @throws QuorumError `permission_denied`, `invalid_argument`, `unavailable`, `unknown_outcome`; `precondition_failed`
   *   also if a right was taken away, and a server that is up has not confirmed that
   */
  administer(caller: AdminCaller | undefined, request: AdminRequest, options?: OperationOptions): Promise<AdminResult>;
}
export interface ShareOptions extends OperationOptions {
  /** How long the link works, in milliseconds: 1 second to 7 days. Default: 24 hours. */
  readonly validMs?: number;
  /** The link creates or overwrites the file with an HTTP PUT, as often as it is used. */
  readonly upload?: boolean;
  /** Default: whichever version is current when the link is used. */
  readonly versionId?: string | undefined;
  /** Like `https://s3.example.com`. Default: the URL of a running gateway. */
  readonly gatewayUrl?: string | undefined;
  /**
   * If the default gateway serves only its own machine, use plain HTTP, for which nobody has to trust the cluster's
   * certificate. The link keeps HTTPS if a policy asks for that.
   */
  readonly prefersHttp?: boolean | undefined;
}
export interface ShareLink {
  /** Anyone with this URL can use it, without credentials. */
  readonly url: string;
  readonly method: "GET" | "PUT";
  /** Earlier than asked for if the key expires first. */
  readonly expiresAt: WallDate;
  /** The name of the access key that signed the link. Disabling or revoking that key invalidates it. */
  readonly key: string;
}
/**
 * The log of operations on files in the buckets that are audited (`buckets.setAudit`).
 *
 * @throws QuorumError `permission_denied` without the `operate` right
 */
export interface Audit {
  /**
   * The entries of all DataNodes, oldest first, including the logs' own notes.
   *
   * @throws QuorumError `unavailable` from the loop, after all available entries, if a DataNode was silent for 5 s, or
   * if no SuperNode could tell which keys `key` or `person` stand for; entries may then be missing
   */
  entries(query?: AuditQuery): AsyncIterable<AuditEntry>;
  /**
   * Says which entries {@link entries} lacks, because DataNodes have left the cluster with their logs.
   *
   * @returns a sentence; undefined if none are missing from the time after `since`
   */
  gap(query?: Pick<AuditQuery, "since" | "signal" | "timeoutMs">): Promise<string | undefined>;
  /**
   * Reads the whole logs, and checks them against the hashes reported to the SuperNode while they were written. Returns
   * one result per node, including nodes that have left the cluster, with or without handing their logs over.
   */
  verify(options?: MaintenanceOptions): Promise<readonly AuditCheck[]>;
  /**
   * Checks the log of one node, and accepts what is found. From then on {@link verify} lists it under `accepted`
   * instead of `findings`. This cannot be undone.
   *
   * @returns the findings that were accepted; empty if there were none
   * @throws QuorumError `unavailable` if the node is a member and does not answer
   */
  accept(
    node: number,
    options: OperationOptions & {
      readonly reason: string;
    },
  ): Promise<readonly AuditFinding[]>;
  /**
   * For gateways: asks a DataNode to log requests that the gateway refused, and that therefore never reached a
   * DataNode.
   *
   * @throws QuorumError `permission_denied` for other callers in a cluster with TLS; `unavailable` if no DataNode takes
   *   them
   */
  recordRefusals(refusals: RecordRefusalsRequest, options?: OperationOptions): Promise<void>;
}
/**
 * Erasure coding and repair progress, for one DataNode or the whole cluster. Byte counts are chunk sizes, except that
 * `shardBytes` and `leavingBytes` count what is on disk.
 */
export interface CodingInfo {
  /** The chunks are still being checked after a start or a change, so the other figures are incomplete. */
  readonly scanning: boolean;
  /** Stored shards; they are part of a load's `chunks` and `chunkBytes`. */
  readonly shards: number;
  readonly shardBytes: number;
  /**
   * Chunks that are not coded yet: they are too new, a shard holder is down, or the cluster is too small for the
   * scheme.
   */
  readonly waitingBytes: number;
  /** Fully protected chunks that are being coded, converted or moved. */
  readonly convertingBytes: number;
  /** Shards and copies that will be dropped once others have confirmed theirs. */
  readonly leavingBytes: number;
  /** The age of the oldest chunk that is being converted or dropped; undefined if a DataNode does not report it. */
  readonly backlogMs?: number | undefined;
  /** Chunks that have lost shards or copies, the least protected first. */
  readonly degraded: readonly DegradedChunks[];
  /** The estimated time to repair those that can be read; undefined if there are none, or repair is not progressing. */
  readonly repairMs: number | undefined;
  /** Bytes converted or repaired since the node started; `bytesPerSecond` is the recent rate. */
  readonly doneBytes: number;
  readonly bytesPerSecond: number;
  /** Why the last failed step failed; undefined if no chunk is waiting for a retry. */
  readonly obstacle: string | undefined;
}
export interface DegradedChunks {
  /** How many more shards or copies they can lose. -1 means that they cannot be read now. */
  readonly spare: number;
  readonly chunks: number;
  readonly bytes: number;
}
/**
 * A DataNode's role.
 * - `active`: holds its share of the files, or gets it with the next layout change.
 * - `draining`: hands over its share and stays a member.
 * - `leaving`: hands over its share and leaves the cluster.
 * - `lost`: declared gone by the operator; a node that returns with its id does not vote.
 */
export type NodeRole = "active" | "draining" | "leaving" | "lost";
/** A role change for one DataNode. */
export interface NodeChange {
  readonly node: number;
  readonly role: NodeRole;
  /** With `leaving` and `lost`: this DataNode takes over what the other one held, and nothing else moves. */
  readonly replacedBy?: number;
}
/** Which DataNodes hold how much, and the change that is under way. */
export interface LayoutInfo {
  /** Undefined while the cluster is forming. */
  readonly number: number | undefined;
  /** Sorted by node. */
  readonly shares: readonly NodeShare[];
  /**
   * Largest difference of a node's partitions from its ideal share, as a fraction of that share; 0 is perfectly even.
   * Nodes that are draining or leaving have no share, and do not count.
   */
  readonly unevenness: number;
  /** Undefined if no change is in progress. */
  readonly change: LayoutChange | undefined;
}
/** The part of all partitions (1,024) that one DataNode holds; each partition is held by N of them. */
export interface NodeShare {
  readonly node: number;
  /** Partitions that it holds or is taking over. */
  readonly partitions: number;
  /** Of these, the ones for which it is the preferred coordinator. */
  readonly preferred: number;
  /** The number of partitions that it should hold, given its weight. */
  readonly idealPartitions: number;
}
/** The DataNodes that vote on one partition. */
export interface PartitionInfo {
  /** Ids, in order of preference as coordinator. */
  readonly nodes: readonly number[];
  /** The nodes that will hold it after the move; empty if it is not moving. */
  readonly joining: readonly number[];
}
/** All that decides which failures the cluster survives. It has only the buckets that the caller may see. */
export interface Placement extends PlacedCluster, Required<Outage> {}
/** What a change would move. */
export interface LayoutPlan {
  /** The layout that the plan starts from. Pass it to `apply` to make sure that exactly this plan is applied. */
  readonly baseLayout: number;
  /** Empty means that no partition has to move. */
  readonly moves: readonly PartitionMove[];
  /** Sorted by node. */
  readonly transfers: readonly NodeTransfer[];
  /** As in {@link LayoutInfo}. */
  readonly unevennessBefore: number;
  readonly unevennessAfter: number;
  /** Based on the rate of earlier moves, or on a conservative guess. */
  readonly estimatedMs: number;
  /** Human-readable risks and blockers. */
  readonly warnings: readonly string[];
  /** N after the change. */
  readonly replicas?: number | undefined;
  /**
   * Slots of the shard tables that get another DataNode; `transfers` includes their bytes. Undefined if no scheme is in
   * use.
   */
  readonly shardMoves?: number | undefined;
}
export interface PartitionMove {
  readonly partition: number;
  readonly from: readonly number[];
  readonly to: readonly number[];
}
/** What a plan means for one DataNode; bytes are estimated from what the nodes hold now. */
export interface NodeTransfer {
  readonly node: number;
  readonly partitionsBefore: number;
  readonly partitionsAfter: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}
/**
 * `moving`: in progress. `stopping`: ends after the current moves. `stopped`: ended early; the rest did not move.
 * `superseded`: replaced by another change.
 */
export type LayoutChangeState = "moving" | "stopping" | "stopped" | "done" | "superseded";
/** A change of the layout, which goes on by itself until it is done or stopped. */
export interface LayoutChange {
  /** Sequence number of the change within this cluster. */
  readonly id: number;
  readonly state: LayoutChangeState;
  /** A short description, such as `node 4 joins`. */
  readonly reason: string;
  readonly startedAt: WallDate;
  /** Undefined while the change is in progress. */
  readonly endedAt: WallDate | undefined;
  /** The layout that the change started from; `lastLayout` is the newest that it has produced. */
  readonly firstLayout: number;
  readonly lastLayout: number;
  /** The number of partitions to move; `movesDone` have moved, and `moving` are in transit. */
  readonly movesTotal: number;
  readonly movesDone: number;
  readonly moving: number;
  /** Estimated total of all moves. */
  readonly bytesTotal: number;
  /** Undefined means not known. */
  readonly remainingMs: number | undefined;
  /** Human-readable reasons why it is blocked. */
  readonly obstacles: readonly string[];
}
/** Whether a change has reached a final state. */
export declare function hasEnded({ state }: LayoutChange): boolean;
/** What a DataNode cannot account for, and keeps in case it is needed. */
export interface QuarantineInfo {
  readonly chunks: number;
  /** Directories of records that were set aside. */
  readonly stores: number;
  /** The size of both. */
  readonly bytes: number;
}
/** A DataNode's quarantine before and after it was emptied, or why that failed. */
export type EmptiedQuarantine =
  | {
      readonly node: number;
      readonly before: QuarantineInfo;
      readonly after: QuarantineInfo;
      readonly error?: undefined;
    }
  | {
      readonly node: number;
      readonly error: QuorumError;
    };
/** `nodes()` shows what each DataNode has set aside, as `load.quarantine`. */
export interface Quarantine {
  /**
   * Deletes for good what the DataNodes have set aside. Chunks that a file needs are never deleted. Stores, and chunks
   * that cannot be checked against a file, stay unless the cluster is in sync. The default timeout is a day.
   *
   * @returns a result for each node; its error is `precondition_failed` during a recovery
   */
  empty(options?: MaintenanceOptions): Promise<readonly EmptiedQuarantine[]>;
}
/** Damage found since the node's store was created, and how much of it was repaired and verified. */
export interface DamageInfo {
  readonly recordsDamaged: number;
  readonly recordsRepaired: number;
  readonly chunksDamaged: number;
  readonly chunksRepaired: number;
  /** Files and ranges of names whose only records are lost; absent if there are none. See `Recovery.report`. */
  readonly lost?: number;
  /** Damaged records and chunks that were deleted or moved away before they were repaired; absent if there are none. */
  readonly gone?: number;
}
/** A pass over all records and chunks of one DataNode. */
export interface ScrubInfo {
  /** `idle`: the last pass is complete, and the next one is not due yet. */
  readonly state: "running" | "paused" | "idle";
  /** Undefined if no pass has started yet. */
  readonly passStartedAt: WallDate | undefined;
  /** When the last complete pass ended. */
  readonly passEndedAt: WallDate | undefined;
  readonly bytesPerSecond: number;
  /** Counts for the current pass, or else the last one. */
  readonly recordsChecked: number;
  readonly chunksChecked: number;
  readonly bytesChecked: number;
  /** The total number of bytes to check, as counted at the start of the pass. */
  readonly bytesTotal: number;
  readonly damage: DamageInfo;
}
/** What one DataNode answered to a maintenance call. */
export type NodeScrub =
  | {
      readonly node: number;
      readonly scrub: ScrubInfo;
      readonly error?: undefined;
    }
  | {
      readonly node: number;
      readonly scrub?: undefined;
      readonly error: QuorumError;
    };
export interface NodeLoadInfo {
  /** 99th percentile of the event loop delay over the last second. */
  readonly eventLoopDelayMs: number;
  readonly inFlight: number;
  /** Fraction of one core. */
  readonly cpuFraction: number;
  readonly diskUsedBytes: number;
  /** What new content may take. The reserve of `--full-below` counts as used, and copied files at their full size. */
  readonly diskFreeBytes: number;
  readonly residentBytes: number;
  readonly records: number;
  readonly operationsPerSecond: number;
  readonly chunks: number;
  readonly chunkBytes: number;
  /** The part of `chunkBytes` that is no longer referenced and will be deleted when its retention ends. */
  readonly reclaimableBytes: number;
  /** The part of `chunkBytes` that no version references yet. */
  readonly uploadingBytes: number;
  /** Less than 5 % of the disk is free: the node takes no new content. */
  readonly full: boolean;
  /** Present if its copied files would not fit at their full size: how much must be freed before it takes new content. */
  readonly overbookedBytes?: number;
  readonly damage: DamageInfo;
  /** Undefined means that the node has not compared anything yet. */
  readonly sync: SyncInfo | undefined;
  /** Absent while no bucket has a scheme. */
  readonly coding?: CodingInfo;
  /** Absent while nothing is set aside. */
  readonly quarantine?: QuarantineInfo;
  /** The whole volume of the node's `--metadata-dir`, which other nodes may share. Absent if it has none. */
  readonly metadata?: {
    readonly usedBytes: number;
    readonly freeBytes: number;
  };
}
/** How far a DataNode is behind its fellow replicas, and its progress with moving partitions. */
export interface SyncInfo {
  /** `comparing`: still finding out what is missing. `catching_up`: fetching it. `in_sync`: nothing was missing. */
  readonly state: "comparing" | "catching_up" | "in_sync";
  /** Records known to be missing or outdated, and the total size of their files. */
  readonly behindRecords: number;
  readonly behindBytes: number;
  readonly behindChunks: number;
  /** The estimated time until it has caught up; undefined if unknown, or if nothing is missing. */
  readonly remainingMs: number | undefined;
  /** When a comparison last found nothing missing; undefined if none has since the node started. */
  readonly inSyncAt: WallDate | undefined;
  /** Partitions that it is still taking over, and how much it has fetched for them. */
  readonly joiningPartitions: number;
  readonly joinedRecords: number;
  readonly joinedBytes: number;
  /** Partitions that it no longer owns but still holds data of. */
  readonly leavingPartitions: number;
  /** Human-readable reason why a partition is stuck; undefined if none is. */
  readonly obstacle: string | undefined;
}
export interface NodeInfo {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
  readonly zone: string;
  /**
   * Shared by the DataNodes of one machine (`quorumfs-datanode --processes` or `--disks`), which never hold two
   * replicas of a file. Each reports its part of the machine's capacity and disk space, so these add up. Absent if the
   * node has no machine name.
   */
  readonly machine?: string;
  /**
   * Shared by the DataNodes that fail together: their `--machine`, or else the host of their address. The replicas of a
   * file go to different hosts if there are enough. Absent until its next join, if the cluster has not recorded it.
   */
  readonly host?: string;
  /** The path of its disk on its machine, if it was started with `--disks`. */
  readonly disk?: string;
  /** `suspect`: has missed heartbeats and may return at any moment. `down`: no longer gets requests. */
  readonly state: "up" | "suspect" | "down";
  readonly stateSince: WallDate;
  /** Why a node that holds files is down although it has not stopped, such as a disk that hangs. */
  readonly fault?: string;
  /** Set while a node that is not up runs, but waits for others to confirm that its store is no old copy. */
  readonly wait?: NodeWait;
  readonly role: NodeRole;
  readonly capacityBytes: number;
  /** How many times the node has started. */
  readonly incarnation: number;
  /** Version of its software. */
  readonly version: string;
  /** `host:port` where Prometheus finds its metrics; undefined means that it serves none. */
  readonly metricsAddress: string | undefined;
  /** Absent until its first heartbeat. */
  readonly load: NodeLoadInfo | undefined;
}
/** The kinds of operations that DataNodes count. */
export declare const operationKinds: readonly ["get", "stat", "put", "delete", "list"];
export type OperationKind = (typeof operationKinds)[number];
/** A cluster's activity in one second, or over several seconds combined. */
export interface ActivitySample {
  /** The end of the interval, by the SuperNode's wall clock. */
  readonly at: WallDate;
  /** The length of the interval: normally 1, more in results of {@link summarizeActivity}. */
  readonly seconds: number;
  /** Whether the sample predates the request. */
  readonly isHistory: boolean;
  /** Summed over all nodes. */
  readonly total: ActivityFigures;
  /** All members, sorted by id. */
  readonly nodes: readonly NodeActivity[];
  /** The busiest first, at most 100 per node. Idle buckets are omitted. */
  readonly buckets: readonly BucketActivity[];
  /** The busiest first, at most 10 of each node; an estimate. */
  readonly hotFiles: readonly HotFile[];
}
/** What one DataNode did. */
export interface NodeActivity extends ActivityFigures {
  readonly node: number;
  readonly state: NodeInfo["state"];
  /** Whether the node reported; if not, all its figures are 0. */
  readonly isHeard: boolean;
  /** Undefined if the node did not report. History samples omit `damage` and `sync`. */
  readonly load: NodeLoadInfo | undefined;
}
/** Totals over all operations, and figures for each kind. */
export interface ActivityFigures extends OperationFigures {
  readonly kinds: Readonly<Record<OperationKind, OperationFigures>>;
  /** File content, both inline and in chunks. */
  readonly bytesReadPerSecond: number;
  readonly bytesWrittenPerSecond: number;
}
/**
 * Operations that have ended, as DataNodes count them. Each attempt counts, unless the DataNode only asked for a
 * routine retry, as after write contention.
 */
export interface OperationFigures {
  /** Includes "no such file" and "condition failed" answers. */
  readonly answered: number;
  /** Failed because of a missing quorum, corruption or a node fault. */
  readonly failed: number;
  /** Rejected because of overload; clients retry automatically. */
  readonly refused: number;
  /** All completed operations, including refusals. */
  readonly operationsPerSecond: number;
  /** The rate of failed operations. */
  readonly errorsPerSecond: number;
  readonly refusalsPerSecond: number;
  /** Time from arrival at the DataNode to the answer. Undefined if no operation was answered. */
  readonly latency: LatencyFigures | undefined;
  /** Histogram of answered operations, in core's latency buckets. Trailing zeros may be omitted. */
  readonly latencyCounts: readonly number[];
}
/** Percentiles in ms, off by less than a tenth. */
export interface LatencyFigures {
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
}
/** Requests to a bucket, summed over all DataNodes. */
export interface BucketActivity {
  readonly bucket: string;
  readonly reads: number;
  /** Puts, appends and deletes. */
  readonly writes: number;
  readonly lists: number;
  readonly failed: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly listsPerSecond: number;
  readonly errorsPerSecond: number;
  /** Inline content only; chunk traffic is not counted per bucket. */
  readonly bytesReadPerSecond: number;
  readonly bytesWrittenPerSecond: number;
}
/** A frequently accessed file, with rates over roughly the last half minute. */
export interface HotFile {
  /** `bucket/path`. */
  readonly name: string;
  readonly bucket: string;
  readonly path: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
}
/**
 * Combines consecutive samples into one: sums the counts, averages the rates and recomputes the percentiles. States,
 * loads and hot files come from the last sample.
 *
 * @param samples at least one, oldest first
 */
export declare function summarizeActivity(samples: readonly ActivitySample[]): ActivitySample;
/** What a DataNode takes for the cluster's time. */
export interface TimeInfo {
  readonly state: TimeState;
  readonly at: WallDate;
  /** How far its machine's clock is ahead of the last agreed time; 0 within a second. */
  readonly machineAheadMs: number;
}
export type NodeTime =
  | {
      readonly node: number;
      readonly time: TimeInfo;
      readonly error?: undefined;
    }
  | {
      readonly node: number;
      readonly time?: undefined;
      readonly error: QuorumError;
    };
/** The environment of a cluster process, as seen from this client. */
export interface ProcessInfo {
  /** How long the answer took. */
  readonly roundTripMs: number;
  /** How far its wall clock is ahead of this client's. Accurate to half of `roundTripMs`. */
  readonly clockAheadMs: number;
  /** The Node.js version, such as `v26.10.0`; undefined if not reported. */
  readonly runtimeVersion: string | undefined;
  /** Open file descriptors and their limit; undefined if not reported. */
  readonly files:
    | {
        readonly open: number;
        readonly max: number;
      }
    | undefined;
  /** Only DataNodes report it. */
  readonly time?: TimeInfo;
  /** Set while a DataNode waits for peers to confirm that its store is no old copy: a phrase that names them. */
  readonly awaited?: string;
}
/** What one DataNode answered. */
export type NodeProcess =
  | {
      readonly node: number;
      readonly process: ProcessInfo;
      readonly error?: undefined;
    }
  | {
      readonly node: number;
      readonly process?: undefined;
      readonly error: QuorumError;
    };
/** The time in ms that one DataNode took to write and fsync each of a series of small files. */
export type NodeDisk =
  | {
      readonly node: number;
      readonly syncMs: readonly number[];
      readonly error?: undefined;
    }
  | {
      readonly node: number;
      readonly syncMs?: undefined;
      readonly error: QuorumError;
    };
/** Whether one DataNode accepts this client and votes; if not, `error` says why. */
export interface NodeHealth {
  readonly node: number;
  readonly error?: QuorumError;
  /** It answers, but its disk hangs or fails. */
  readonly fault?: string;
}
/** Whether this client reaches a quorum of every partition, in every bucket. */
export interface QuorumHealth {
  /** For erasure-coded files, it must also reach enough shards. */
  readonly canRead: boolean;
  /** A full DataNode counts, since it still deletes. */
  readonly canWrite: boolean;
  /** The DataNodes that are missing; only complete if one of the above is false. */
  readonly unhealthy: readonly NodeHealth[];
  /**
   * Present if one of the above is false, to tell this client's trouble from everybody's: of how many partitions it
   * `reaches` a quorum, and how many `have` one unless a node is known to be down or to have a disk that hangs. Both
   * count in the bucket that needs the fewest DataNodes.
   */
  readonly partitions?: Readonly<
    Record<
      "read" | "write",
      {
        readonly reaches: number;
        readonly have: number;
      }
    >
  >;
}
/** What stopping some machines now would cost. */
export interface StopVerdict {
  /** The DataNodes that were asked about; empty if the question was about any one machine. */
  readonly nodes: readonly number[];
  /** Empty if they may stop. */
  readonly risks: readonly StopRisk[];
  /** The DataNodes that count as stopped already. `silent`: up, but it did not answer this client. */
  readonly absent: readonly {
    readonly node: number;
    readonly state: "down" | "silent" | "behind";
    /** It counts as down, but runs and waits for others to confirm its store. */
    readonly isWaiting?: boolean;
  }[];
  /** By address. */
  readonly downSuperNodes: readonly string[];
}
export interface StopRisk {
  /** What endangers reads endangers writes too. Without the SuperNodes, buckets and keys cannot change. */
  readonly to: "reads" | "writes" | "superNodes";
  /** For people. It completes "stopping would take ...". */
  readonly what: string;
  /** It would remain if all nodes were up and in sync. */
  readonly isLasting: boolean;
}
/** Whether one machine reaches the port of a SuperNode or DataNode. */
export interface LinkInfo {
  /** The host of the machine that has tried; absent for this client. */
  readonly from?: string;
  /** `host:port`. */
  readonly to: string;
  readonly state: LinkState;
}
/** One kind of background work, on one DataNode or on all together. */
export interface JobInfo {
  /** Such as `chunks` or `scrub`. A later release may have others. */
  readonly name: string;
  /** `waiting`: work is left, but is not due yet or will be retried. */
  readonly state: "running" | "waiting" | "paused" | "idle";
  /** What is known to be left, in records, chunks or partitions, and in bytes. 0 if the job does not count that. */
  readonly backlogItems: number;
  readonly backlogBytes: number;
  /** Over about the last ten seconds. */
  readonly itemsPerSecond: number;
  readonly bytesPerSecond: number;
  /** At that rate; for all DataNodes, the time of the slowest. Undefined if unknown, or if nothing is left. */
  readonly remainingMs: number | undefined;
  /** The newest since the DataNode started, even if the job has succeeded since. */
  readonly lastError:
    | {
        readonly node: number;
        readonly message: string;
        readonly at: WallDate;
      }
    | undefined;
}
export interface NodeJobs {
  readonly node: number;
  /** `failed`: see `error`; there are no jobs then. */
  readonly state: "reported" | "failed";
  /** What its jobs may use together right now; undefined if there is no limit. */
  readonly limitBytesPerSecond: number | undefined;
  readonly jobs: readonly JobInfo[];
  readonly error: QuorumError | undefined;
}
export interface JobReport {
  /** For each DataNode, in bytes per second. With `auto`, the jobs take what clients leave. */
  readonly rate: number | "auto";
  /** Summed over the DataNodes that have reported. */
  readonly jobs: readonly JobInfo[];
  /** Ordered by id. */
  readonly nodes: readonly NodeJobs[];
}
/** The DataNodes' background work: repair, rebalancing, scrubbing and cleaning up. */
export interface Jobs {
  /**
   * Asks the DataNodes, except those that were declared lost. One that does not answer is listed with its error.
   *
   * @throws QuorumError `permission_denied` without the `observe` right; `invalid_argument` for an unknown node
   */
  list(options?: MaintenanceOptions): Promise<JobReport>;
  /**
   * Fixes the rate that all jobs of a DataNode share, however busy its clients are. With `auto`, the default, they take
   * what clients leave. Durable when it resolves; DataNodes that are down get it when they return.
   *
   * @param rate bytes per second, from 1 MiB to 1 TiB
   * @throws QuorumError `invalid_argument`; `permission_denied` without the `operate` right
   */
  setRate(rate: number | "auto", options?: RevisionOptions): Promise<void>;
}
/**
 * The targets to which buckets may send notifications. The cluster stores only their names; `quorumfs notify serve`
 * knows their URLs and sends the requests.
 */
export interface NotificationTargets {
  /** Sorted. */
  list(options?: OperationOptions): Promise<readonly string[]>;
  /**
   * Idempotent.
   *
   * @param name 1 to 64 letters, digits, `-` and `_`
   * @throws QuorumError `invalid_argument`, `permission_denied` without the `operate` right
   */
  add(name: string, options?: OperationOptions): Promise<void>;
  /**
   * Idempotent.
   * @throws QuorumError the same errors as `add`; `precondition_failed` while a bucket has a rule for it
   */
  remove(name: string, options?: OperationOptions): Promise<void>;
}
/** What one pass over a bucket did, or in a dry run would do. */
export interface LifecyclePass {
  readonly startedAt: WallDate;
  readonly endedAt: WallDate;
  /** Files, versions, delete markers and uploads that it looked at. */
  readonly examined: number;
  /** Files that it deleted. */
  readonly files: number;
  /** Older versions that it removed. */
  readonly versions: number;
  /** Delete markers without versions that it removed. */
  readonly markers: number;
  /** Unfinished uploads that it aborted. */
  readonly uploads: number;
  /**
   * The total size of everything counted above. A file that became an older version is included, although it still uses
   * its space.
   */
  readonly bytes: number;
  /** Due, but protected by a lock. */
  readonly locked: number;
  /** Due, but modified after the pass had examined them. */
  readonly changed: number;
  /** Due, but the removal failed, or its outcome is unknown. */
  readonly failed: number;
  /** Why the pass ended early, or else the last failure. */
  readonly error?: string;
}
export interface LifecycleStatus {
  readonly rules: readonly LifecycleRule[];
  /** The length of a day for these rules: 24 hours, unless the SuperNode has `--lifecycle-day`. */
  readonly dayMs: number;
  /** Absent until a pass has ended. Dry runs do not count. */
  readonly lastPass?: LifecyclePass;
}
/** Something that was due, and what became of it. */
export interface LifecycleAction {
  readonly kind: "file" | "version" | "marker" | "upload";
  /** `bucket/path`. */
  readonly name: string;
  /** The id of the version, the delete marker or the upload. */
  readonly id?: string;
  readonly size: number;
  /** The id of the rule. */
  readonly rule: string;
  /** `due` in a dry run. For the others, see {@link LifecyclePass}. */
  readonly outcome: "due" | "removed" | "locked" | "changed" | "failed";
  readonly error?: QuorumError;
}
export interface RunLifecycleOptions extends OperationOptions {
  /** Changes nothing, and reports what is due. */
  readonly dryRun?: boolean;
  /** Applies only this subset of the bucket's rules. A dry run accepts any rules, so they can be tested first. */
  readonly rules?: readonly LifecycleRule[];
  /** Called for everything that is due. The pass waits for it. */
  readonly onAction?: (action: LifecycleAction) => void | Promise<void>;
}
/** Rules are stored with `buckets.setSettings(name, { lifecycle })`, and the cluster applies them by itself. */
export interface Lifecycle {
  /** @throws QuorumError the same errors as `buckets.settings` */
  status(bucket: string, options?: OperationOptions): Promise<LifecycleStatus>;
  /**
   * Applies the bucket's rules now, with this client's rights, and records the result as the bucket's last pass. A rule
   * that is removed or changed meanwhile stops applying. Removals that fail are counted, and the pass goes on. So are
   * the gaps that lost records leave. `timeoutMs` is per request.
   *
   * @throws QuorumError the same errors as `list`; `unavailable` without the SuperNode, or while the cluster is not
   *   sure of the time; `permission_denied` without the `admin` right, unless it is a dry run
   */
  run(bucket: string, options?: RunLifecycleOptions): Promise<LifecyclePass>;
}
export interface Login {
  /** HOST:PORT of SuperNodes. */
  readonly endpoints: readonly string[];
  readonly clusterId: string;
  /** PEM: the authority that issues the certificates of the cluster's servers. */
  readonly authority: string;
  /** An access key or a session, or a client certificate with the rights of a key. */
  readonly key?: SigningKey | undefined;
  readonly certificate?: OwnCertificate | undefined;
  /** Set if `key` is a session of a role. */
  readonly session?: LoginSession | undefined;
  /** The default of `forwardedFor` in `connect`, for a process that is started on behalf of somebody elsewhere. */
  readonly forwardedFor?: string | undefined;
}
export interface LoginSession {
  readonly role: string;
  readonly person: string;
  readonly expiresAtMs: number;
  /** Gives the next session, as long as the provider knows the person. */
  readonly ticket?: string | undefined;
  /** A file in which Kubernetes or a CI system keeps a fresh token, which gives the next session. */
  readonly tokenFile?: string | undefined;
}
export declare function formatLogin({
  endpoints,
  clusterId,
  authority,
  key,
  certificate,
  session,
  forwardedFor,
}: Login): string;
/**
 * @param source where the text is from, for messages
 * @throws QuorumError `invalid_argument`, without secrets
 */
export declare function parseLogin(text: string, source: string): Login;
export interface JoinToken {
  /** A secret that lets DataNodes and gateways join with `--join TOKEN@HOST:PORT`. */
  readonly token: string;
  readonly expiresAt: WallDate;
}
export interface ValidityOptions extends OperationOptions {
  /** Milliseconds. */
  readonly validMs?: number;
}
/** A caller that does not use TLS. */
export interface PlaintextCallerInfo {
  /** The node that was called: a DataNode's id, or 0 for the SuperNode. */
  readonly calledNode: number;
  /** IP address. */
  readonly address: string;
  /** The caller's DataNode id, or 0 for a client. */
  readonly node: number;
  readonly lastAt: WallDate;
}
/**
 * Issues certificates for the nodes and programs of a cluster with TLS.
 *
 * @throws QuorumError `permission_denied` without the `operate` right; `precondition_failed` if the cluster has no TLS
 */
export interface Security {
  /** Valid for an hour unless `validMs` says otherwise; 7 days at most. */
  createJoinToken(options?: ValidityOptions): Promise<JoinToken>;
  /**
   * Creates a login with a client certificate that has the rights of an access key. It is valid for `validMs` (default:
   * a year), but only while the key has a working secret.
   *
   * @throws QuorumError `not_found`: there is no such key
   */
  createCertificate(keyName: string, options?: ValidityOptions): Promise<Login>;
  /** The callers that recently connected without TLS. Nodes that do not answer are left out. */
  plaintextCallers(options?: OperationOptions): Promise<readonly PlaintextCallerInfo[]>;
}
export interface SuperNodeInfo {
  /** `host:port`. */
  readonly address: string;
  readonly leader: boolean;
  /**
   * All keep a copy of the control state, but only a `voter` counts towards a majority and can lead. A `standby` is
   * promoted as soon as that makes three or more voters; a `spare` only by `add` or `replace`.
   */
  readonly role: "voter" | "standby" | "spare";
  /** As the leader sees it. */
  readonly state: "up" | "down";
}
/**
 * The SuperNodes of the cluster. A new one is started with `quorumfs-supernode --join`.
 *
 * Changes throw QuorumError `not_found` for an unknown address, `precondition_failed` if they would leave no working
 * majority, and `unknown_outcome` if the leader fails meanwhile. With TLS they need the `operate` right.
 */
export interface SuperNodes {
  list(options?: OperationOptions): Promise<readonly SuperNodeInfo[]>;
  /** The configured and discovered SuperNode addresses. Makes no request. */
  known(): readonly string[];
  /** Promotes a spare to a voter. Does nothing for a SuperNode that is not a spare. */
  add(address: string, options?: OperationOptions): Promise<void>;
  /** Removes `old` and promotes `by` to a voter, in one step. */
  replace(
    addresses: {
      readonly old: string;
      readonly by: string;
    },
    options?: OperationOptions,
  ): Promise<void>;
  /** The SuperNode exits if it is running, and its data directory cannot be used again. It may be the leader. */
  remove(address: string, options?: OperationOptions): Promise<void>;
  /**
   * Brings an old copy of the SuperNodes' store up to date from what the DataNodes know, while all keep running. It
   * leaves a current store as it is, so it is safe to repeat. `warnings` say what has to be checked or set again.
   *
   * @param options.from `host:port` of DataNodes that the SuperNode cannot find by itself
   * @param options.lost the ids of DataNodes that are gone for good; they can never join again
   * @throws QuorumError `precondition_failed` if too few DataNodes answer
   */
  reseed(
    options?: OperationOptions & {
      readonly from?: readonly string[];
      readonly lost?: readonly number[];
    },
  ): Promise<{
    readonly rebuilt: boolean;
    readonly warnings: readonly string[];
  }>;
  /**
   * Creates a token with which SuperNodes join a cluster with TLS and receive the key of its certificate authority.
   * Valid for an hour by default.
   */
  createJoinToken(options?: ValidityOptions): Promise<JoinToken>;
}
/**
 * Results of workloads, which the console keeps in the control state: the newest 100, up to 2 MiB in all. With TLS this
 * needs the `observe` right, and each access key sees only its own.
 */
export interface WorkloadReports {
  /** @param report any text of up to 256 KiB */
  save(report: string, options?: OperationOptions): Promise<void>;
  /** Newest first. */
  list(options?: OperationOptions): Promise<readonly string[]>;
}
/** The failures to survive, each kind on its own. For a kind that is left out, the cluster keeps what it survives now. */
export interface ProtectionGoal {
  readonly disks?: number | undefined;
  readonly machines?: number | undefined;
  readonly zones?: number | undefined;
  /** The default scheme, such as `10+2`, or `copies` for N copies. Default: the cluster chooses one. */
  readonly scheme?: string | undefined;
}
/** What meeting a {@link ProtectionGoal} would change. */
export interface ProtectionPlan {
  /** Of a bucket with the default scheme and quorums. */
  readonly before: Protection & {
    readonly replicas: number;
  };
  readonly after: Protection & {
    readonly replicas: number;
  };
  readonly layout: LayoutPlan;
  /** The buckets whose files are converted: those that have the default scheme, or none. */
  readonly buckets: readonly string[];
  /** Human-readable: what will still fall short of the goal. */
  readonly warnings: readonly string[];
}
export interface ClusterStatus {
  readonly clusterId: string;
  /** Version of the SuperNode's software. */
  readonly version: string;
  readonly startedAt: WallDate;
  readonly ready: boolean;
  /** A human-readable sentence: `ready`, or what is missing. */
  readonly condition: string;
  /** Present while the SuperNode's store is known to be an old copy. `superNodes.reseed()` mends that. */
  readonly outdated?: true;
  /** The buckets whose snapshot schedule has failed at its last attempt. Absent if there are none. */
  readonly failingSchedules?: readonly {
    readonly bucket: string;
    readonly problem: string;
  }[];
  /** The DataNodes that may have joined through a revoked key, until they are confirmed or removed. Absent if none. */
  readonly suspectNodes?: readonly number[];
  /** N: the number of replicas of each file. */
  readonly replicas: number;
  /** The scheme that new buckets get, such as `6+3`. Absent if they get N copies. */
  readonly defaultScheme?: string;
  /** About how many more bytes of files fit in that way until the first disk is full. Absent if that is unknown. */
  readonly roomBytes?: number;
  /** How many failures the leading SuperNode's `--survive` asks for, which an existing cluster may not meet. */
  readonly askedToSurvive?: number;
  /** `off`: anyone who can reach a port has full access. `optional`: callers without TLS have full access. */
  readonly tls: "off" | "optional" | "required";
  /** When the cluster's certificate authority ends. Absent without TLS. */
  readonly authorityExpiresAt?: Date;
  /** Number of the layout; absent while the cluster is forming. */
  readonly layout: number | undefined;
  /** The layout change in progress, if any. */
  readonly change: LayoutChange | undefined;
  readonly nodes: readonly NodeInfo[];
  readonly buckets: readonly BucketInfo[];
  /** One entry for each combination of scheme and quorums in use. Absent while no bucket has a scheme. */
  readonly protection?: readonly (Protection & {
    readonly buckets: readonly string[];
  })[];
  /** The sum over the DataNodes that are not down. Absent while no bucket has a scheme. */
  readonly coding?: CodingInfo;
  /** This client's own access key. Absent without TLS. */
  readonly key?: {
    readonly name: string;
    /** Its rules. With policies: the most that it may do, written as rules. */
    readonly allow: readonly string[];
    /** Set for a service account: the user that it belongs to. */
    readonly parent?: string;
    /** Set if the client has a session. */
    readonly session?: {
      readonly id: string;
      readonly person: string;
    };
  };
}
/**
 * The versions that lost because a DataNode voted with an old copy of its store; see docs/guides/RECOVERY.md. Every
 * call needs the `operate` right, and fails with `unavailable` while a DataNode that holds files is down.
 */
export interface Conflicts {
  /** Each kept version once, in no particular order. `timeoutMs` does not limit the listing. */
  list(options?: OperationOptions): AsyncIterable<Conflict>;
  /**
   * The content of a kept version. `timeoutMs` does not limit the transfer. An encrypted object needs `ciphertext`,
   * and then comes as its attributes in a line of JSON, followed by its stored bytes.
   *
   * @throws QuorumError `not_found` if there is no such conflict, or a part of its content is gone;
   *   `permission_denied` if it is encrypted
   */
  read(
    conflict: Pick<Conflict, "name" | "id">,
    options?: OperationOptions & Pick<GetOptions, "ciphertext">,
  ): AsyncIterable<Uint8Array>;
  /** Deletes a kept version for good. The file stays as it is. Idempotent. */
  drop(conflict: Pick<Conflict, "name" | "id">, options?: OperationOptions): Promise<void>;
}
export interface Conflict {
  /** `BUCKET/PATH`. */
  readonly name: string;
  /** Tells the kept versions of one file apart. */
  readonly id: string;
  /** The number that the version had. The file's other history may have used it too. */
  readonly version: number;
  readonly size: number;
  readonly modifiedAt: WallDate;
}
/**
 * Recovery after more DataNodes were lost than the quorums allow, or damage has hit the only copy; see
 * docs/guides/RECOVERY.md. Every call needs the `operate` right.
 */
export interface Recovery {
  /** The versions that lost because a DataNode voted with an old copy of its store. */
  readonly conflicts: Conflicts;
  /**
   * What {@link start} would do. Changes nothing.
   *
   * @param lost ids of DataNodes that are gone for good, in addition to those that are already declared lost
   * @throws QuorumError `precondition_failed` if one of them is up, if another DataNode with files is down, or if no
   * partition has lost its quorum
   */
  plan(lost?: readonly number[], options?: OperationOptions): Promise<RecoveryPlan>;
  /**
   * Permanently abandons the plan's lost nodes, along with all writes that only they have. Resolves when the surviving
   * files are served again. In versioned buckets, that includes making each file's newest surviving version current,
   * a step that `timeoutMs` does not limit.
   *
   * @returns the layout change that makes new copies
   * @throws QuorumError the same errors as {@link plan}, and `precondition_failed` if the layout has changed since
   */
  start(plan: RecoveryPlan, options?: OperationOptions): Promise<LayoutChange>;
  /** The buckets that may have lost acknowledged writes; undefined if there is no unfinished recovery. */
  status(options?: OperationOptions): Promise<RecoveryRisk | undefined>;
  /**
   * The files that are lost or may be outdated, each once. A file drops out of the report when it is written again.
   * The call scans every bucket and looks for every chunk; `timeoutMs` does not limit that. After {@link finish}, only
   * `unreadable` files are reported.
   *
   * @throws QuorumError `unavailable` if a DataNode does not answer, since the report would be wrong
   */
  report(options?: OperationOptions): AsyncIterable<FileLoss>;
  /**
   * Accepts the losses: the cluster forgets which files may be outdated, and garbage-collects the chunks whose file
   * has no record. A file whose only record was destroyed by damage is deleted, or gets its newest surviving version.
   * Idempotent.
   *
   * @param options.dropUnproven gives up the versions that are reported with `isUnproven`. By default they come back,
   * with their attributes and locks
   * @param options.onOlderVersion gets each file that is reported with `hasOlderVersion`, before it comes back
   * @throws QuorumError `precondition_failed`: an unproven file is `unreadable`, and `dropUnproven` is not set
   */
  finish(
    options?: OperationOptions & {
      readonly dropUnproven?: boolean;
      readonly onOlderVersion?: (file: FileLoss) => void | Promise<void>;
    },
  ): Promise<void>;
  /**
   * Lets a DataNode vote that waits for peers to confirm that its store is no old copy (see `ProcessInfo.awaited`). If
   * the store is an old copy, reads may then return old versions. Needs the `operate` right.
   *
   * @returns false if the node did not wait; nothing has changed then
   * @throws QuorumError `invalid_argument`: there is no such node; `unavailable`: it does not run
   */
  trustStore(node: number, options?: OperationOptions): Promise<boolean>;
  /**
   * For `quorumfs kms rewrap`: has every DataNode obey the present record of named keys, and decide the writes that a
   * failure has left undecided. A listing then finds all objects under the versions that the record has fenced.
   *
   * @throws QuorumError if a DataNode is down
   */
  settleEncryptedWrites(options?: OperationOptions): Promise<void>;
}
export interface RecoveryRisk {
  readonly lostNodes: readonly number[];
  /** How many partitions there are. */
  readonly partitions: number;
  /**
   * For each bucket, the number of partitions in which the lost nodes alone may have acknowledged writes. Files that
   * were created by such writes can be gone without a trace.
   */
  readonly buckets: readonly {
    readonly name: string;
    readonly partitions: number;
  }[];
}
export interface RecoveryPlan extends RecoveryRisk {
  /** The layout that the plan was made for. */
  readonly baseLayout: number;
  /** N after the recovery: lower than before if too few machines are left. */
  readonly replicas: number;
  /** Partitions that have lost their quorum, and continue with their surviving replicas only. */
  readonly partitionsWithoutQuorum: number;
  /** The subset with no surviving replica; these start empty. */
  readonly partitionsWithoutSurvivor: number;
}
export interface FileLoss {
  /**
   * - `unreadable`: a part of its content is gone.
   * - `missing`: its record is gone. It may also have been deleted, or never been completed.
   * - `old`: a newer version was acknowledged, and is gone.
   * - `possibly_old`: a newer version, or a delete, may have been acknowledged.
   */
  readonly kind: "unreadable" | "missing" | "old" | "possibly_old";
  /** `BUCKET/PATH`. */
  readonly name: string;
  /** Set if this is about an older version of the file; "unknown" if that version is `missing`. */
  readonly versionId?: string;
  /** Of the surviving version; absent if there is none. */
  readonly size?: number;
  readonly modifiedAt?: WallDate;
  /** For `unreadable`, the number of bytes that are gone. */
  readonly lostBytes?: number;
  /**
   * This version has survived damage intact, but is not served. {@link Recovery.finish} brings it back if it is
   * `possibly_old`. On one of several replicas, it is `unreadable`.
   */
  readonly isUnproven?: boolean;
  /** {@link Recovery.finish} makes an older version current, although the file may have been deleted. */
  readonly hasOlderVersion?: boolean;
  /**
   * Set if the names are lost too: any file from `name` to `to`, both inclusive, may be `missing`. Without `to`, the
   * range goes on to the end of the bucket.
   */
  readonly range?: {
    readonly to?: string;
  };
}
/**
 * Disk space in bytes, with all copies and shards. Content that several share counts once, under the first of `current`,
 * `versions` and `snapshots`. A copied file counts at its full size.
 */
export interface BucketParts {
  readonly current: number;
  readonly versions: number;
  readonly snapshots: number;
  /** Content that no file has named yet, and whose lease is running. */
  readonly uploads: number;
  /** Content that nothing needs any more. */
  readonly waiting: number;
}
export interface VolumeParts extends BucketParts {
  /** The stores and their journals, without the content of small files. */
  readonly records: number;
  readonly logs: number;
  readonly audit: number;
  /** Quarantined chunks and old stores. */
  readonly setAside: number;
  /** A file that holds room for a start on a full volume. */
  readonly ballast: number;
}
export interface UsedSpace<Parts> {
  /** The sum of the parts. */
  readonly usedBytes: number;
  readonly parts: Parts;
  /** When the last lease of `uploads` ends, unless it is renewed. */
  readonly uploadsExpireAt: WallDate | undefined;
  /** When the last of `waiting` is due, unless it is being read. Undefined if none of it has a time yet. */
  readonly freedAt: WallDate | undefined;
}
export interface BucketSpace extends UsedSpace<BucketParts> {
  readonly id: number;
  /** Empty if the bucket was deleted. */
  readonly name: string;
}
/** One file system. Unless it compresses or is overbooked, the used, reserved, other and free bytes add up to its total. */
export interface VolumeSpace extends UsedSpace<VolumeParts> {
  readonly host: string;
  /** The cluster's directories on it. */
  readonly paths: readonly string[];
  /** The DataNodes that use it. */
  readonly nodes: readonly number[];
  readonly totalBytes: number;
  /** The part of `usedBytes` that is still empty: it is reserved for copied files, which share their bytes for now. */
  readonly copiesBytes: number;
  /** If the copied files would not fit at their full size: how much must be freed before new content is taken. Else 0. */
  readonly overbookedBytes: number;
  /** Empty, but not for new content. */
  readonly reserveBytes: number;
  /** Used by other programs, by the file system itself, and by nodes that have not answered. */
  readonly otherBytes: number;
  readonly freeBytes: number;
  /** Those that take space here, the largest first. */
  readonly buckets: readonly BucketSpace[];
}
export interface SpaceReport {
  readonly volumes: readonly VolumeSpace[];
  /** Summed over the volumes. */
  readonly buckets: readonly BucketSpace[];
  /** A DataNode is counting its records, so `current`, `versions`, `snapshots` and `records` are right only as a sum. */
  readonly isCounting: boolean;
  /** The nodes that have not answered, such as `DataNode 2`. */
  readonly missing: readonly {
    readonly member: string;
    readonly code: ErrorCode;
    readonly message: string;
  }[];
}
/** What the DataNodes say about one file. */
export interface FileState {
  /** `bucket/path`. */
  readonly name: string;
  readonly bucket: string;
  readonly path: string;
  /** The newest version that any node holds. */
  readonly version: number;
  readonly size: number;
  /** SHA-256 of the content in hexadecimal. */
  readonly etag: string;
  /** Nodes that hold the newest version. */
  readonly holders: readonly number[];
  /** Nodes that hold an older version or a damaged record, or that lack a copy or shard of one of its chunks. */
  readonly behind: readonly number[];
  readonly modifiedAt: WallDate;
}
export interface StateSummary {
  readonly files: number;
  readonly bytes: number;
  /** Files with fewer up-to-date copies than the layout asks for. */
  readonly underReplicated: number;
  /**
   * The number and total size of older versions, which `files` and `bytes` leave out and `underReplicated` includes.
   * Absent if the query covers no versioned bucket, or has `limit` or `after`.
   */
  readonly olderVersions?: number;
  readonly olderBytes?: number;
  /** Nodes that did not answer; files that only they hold are missing from the result. */
  readonly unreachable: readonly number[];
}
/** A running state query. Iterate it once; the summary is available when the iteration ends. */
export interface StateQuery extends AsyncIterable<FileState> {
  /** Covers the matching files or, with a limit, those returned. */
  readonly summary: StateSummary | undefined;
  /** Set at the end if the limit was reached: the last file. Pass it as `after` to get the next page. */
  readonly next: string | undefined;
  /** Files found so far, for progress displays. */
  readonly filesSoFar: number;
  /** Runs the query to its end without yielding files. Use it instead of iterating, ideally with `totalsOnly`. */
  totals(): Promise<StateSummary>;
}
/** A noteworthy event in the cluster. */
export interface ClusterEvent {
  /** Increases with each event. */
  readonly id: number;
  /** By the wall clock of the node that noticed it. */
  readonly at: WallDate;
  /** One of {@link EventKind}; a newer cluster may report kinds that this version does not know. */
  readonly kind: EventKind | (string & {});
  readonly severity: EventSeverity;
  /** The DataNode concerned, if any. */
  readonly node: number | undefined;
  /** A human-readable description. It may contain file names, so escape it before use in HTML. */
  readonly message: string;
  readonly fields: Readonly<Record<string, string>>;
}
/** Events, newest first. */
export interface EventPage {
  readonly events: readonly ClusterEvent[];
  /** Older events exist. To get them, pass the last event's id as `before`. */
  readonly more: boolean;
}
/** The number under which a coordinator proposes; compared by counter, then node, then incarnation. */
export interface BallotInfo {
  readonly counter: number;
  /** The DataNode that proposes. */
  readonly node: number;
  /** How many times that DataNode has started. */
  readonly incarnation: number;
}
/**
 * What a linearizable read of the file would do now:
 *
 * - `found`: it returns `version`.
 * - `absent`: it reports that there is no such file. If `version` is set, it is the version of the delete.
 * - `unsettled`: `version` is the newest seen, but not known to be chosen. A read that finds it completes its write
 *   first.
 * - `no_quorum`: it fails, since too few replicas answer.
 */
export type ExplainVerdict = "found" | "absent" | "unsettled" | "no_quorum";
/** The voting state of one file. */
export interface Explanation {
  /** The file's name, as `bucket/path`. */
  readonly name: string;
  readonly bucket: string;
  readonly path: string;
  readonly partition: number;
  /** Number of the layout. */
  readonly layout: number;
  /** The DataNode that asked the others. */
  readonly coordinator: number;
  /** N, R, W, and how many promises a new ballot needs. */
  readonly replicas: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly promiseQuorum: number;
  readonly durability: DurabilityClass;
  /** The file is moving: every quorum is needed in both groups of replicas. */
  readonly joint: boolean;
  readonly verdict: ExplainVerdict;
  /** Undefined without a quorum, and where there never was such a file. */
  readonly version: ExplainedVersion | undefined;
  /** One for each replica, in order of preference as coordinator. */
  readonly votes: readonly ReplicaVote[];
  /** The reasoning, one sentence per step, in the order in which a read decides. */
  readonly reasons: readonly string[];
  /** What a read and a write need now, in sentences. */
  readonly readNeeds: string;
  readonly writeNeeds: string;
  /** If the version has chunks: every DataNode that should hold some. */
  readonly chunkHolders: readonly ChunkHolder[];
  /**
   * How many more DataNodes, in the worst case, can be lost before the file cannot be read; -1 if its content cannot be
   * read now. Only for files with chunks, in buckets that have had a scheme.
   */
  readonly spareNodes?: number;
}
export interface ExplainedVersion {
  readonly version: number;
  /** The ballot at which it was last accepted. */
  readonly ballot: BallotInfo;
  /** Bytes. */
  readonly size: number;
  /** SHA-256 in hexadecimal; empty for a delete. */
  readonly etag: string;
  readonly modifiedAt: WallDate;
  readonly deleted: boolean;
  /** 0 means that the content is in the record. */
  readonly chunks: number;
}
export interface ReplicaVote {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  /** The group in which the replica votes; always `current` unless the file is moving. */
  readonly group: "current" | "joining" | "both";
  /** Whether the verdict depends on this replica's answer. */
  readonly counted: boolean;
  /** Response time; 0 for the coordinator itself. */
  readonly latencyMs: number;
  /** Undefined if it did not answer; then `failure` says why. */
  readonly copy: ReplicaCopy | undefined;
  readonly failure: string | undefined;
}
/**
 * - `good`: its data matches its checksums, or it has nothing and needs nothing.
 * - `content_damaged`: it votes, but cannot deliver its content.
 * - `damaged`: it abstains until it is repaired.
 * - `forgotten`: it abstains until it sees a ballot above any that it may have promised.
 * - `arriving`: it is taking over the file's partition and does not have all of it yet.
 */
export type CopyState = "good" | "content_damaged" | "damaged" | "forgotten" | "arriving";
export interface ReplicaCopy {
  readonly state: CopyState;
  /** Undefined means that it has promised nothing above what it has accepted. */
  readonly promised: BallotInfo | undefined;
  /** Undefined means that it has nothing of the file, or abstains. */
  readonly accepted: BallotInfo | undefined;
  /** The highest ballot that it knows to be chosen, if any. This hint saves rounds, and is lost on restart. */
  readonly committed: BallotInfo | undefined;
  /** Undefined means that it has no version. */
  readonly version: number | undefined;
  readonly size: number;
  readonly etag: string;
  readonly modifiedAt: WallDate | undefined;
  readonly deleted: boolean;
  /** Without a record, it rejects ballots whose counter is at or below this. Deleted files raise the floor. */
  readonly floor: number;
  /** How many chunks of `version` this node should hold, and how many it does. */
  readonly chunksWanted: number;
  readonly chunksHeld: number;
}
export interface ChunkHolder {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  /** How many copies and shards of the file's chunks the layout assigns to this node. */
  readonly wanted: number;
  readonly held: number;
  /** The shards among them; absent if it should have none. */
  readonly shardsWanted?: number;
  readonly shardsHeld?: number;
  /** Why the node did not answer; undefined if it did. */
  readonly failure: string | undefined;
}
/** A file was created or overwritten, or got other attributes. */
export interface PutChange extends FileInfo {
  readonly type: "put";
  /** Only attributes were changed in place, as S3 tags are. The write of the content has a change of its own. */
  readonly attributesOnly?: true;
  /** Once this change and all before it are handled, a watch can resume here. */
  readonly cursor: string;
}
/** A file no longer exists. Version and time are those of the delete. */
export interface DeleteChange extends Pick<
  PutChange,
  "name" | "bucket" | "path" | "version" | "modifiedAt" | "cursor"
> {
  readonly type: "delete";
  /** The id of the delete marker, if the delete has made one. */
  readonly versionId?: string;
}
export type FileChange = PutChange | DeleteChange;
export interface ChangeBatch {
  /** Without `everyVersion`, at most one for each file, so they can be handled in parallel. May be empty. */
  readonly changes: readonly FileChange[];
  /** Once this batch and all before it are handled, a watch can resume here. */
  readonly cursor: string;
  /** Every write that was acknowledged before this batch was requested has now been reported. */
  readonly caughtUp: boolean;
}
/** Changes one by one, or in batches. Nothing happens until a loop begins; leaving the loop ends the watch. */
export interface Watch extends AsyncIterable<FileChange> {
  /** The first batch comes at once. While nothing changes, an empty one comes every two seconds. */
  batches(): AsyncIterable<ChangeBatch>;
}
export interface ChunkInfo {
  /** The chunk's byte offset in the file. */
  readonly offset: number;
  /** Bytes. */
  readonly size: number;
  readonly crc32c: number;
  /** Index into `layout.partitions()`, which names the nodes that hold it. */
  readonly partition: number;
}
/** The chunks of one version of a file. A small file that is stored inline has none. */
export interface FileChunks {
  readonly file: FileInfo;
  readonly count: number;
  /** The chunks in file order. They are computed lazily, since a file can have more than a million. */
  readonly chunks: Iterable<ChunkInfo>;
}
/** One line of a listing. */
export type ListEntry =
  | ({
      readonly kind: "file";
    } & FileInfo)
  /** Stands for all paths that begin with `path`, which ends with the delimiter. */
  | {
      readonly kind: "prefix";
      readonly name: string;
      readonly bucket: string;
      readonly path: string;
    };
/** An upload that is still in progress, or was interrupted, and has not become a file. */
export interface UnfinishedUpload {
  /** `bucket/path` of the file that it is to become. */
  readonly name: string;
  /** 32 hexadecimal digits: the `requestId` of a put, or the `uploadId` of an upload in parts. */
  readonly uploadId: string;
  /**
   * Whether it is an open S3 multipart upload. Always false if the caller's access key may not list the internal bucket
   * in which S3 gateways record such uploads.
   */
  readonly isS3: boolean;
  /** Space used on all DataNodes together. */
  readonly storedBytes: number;
  /** When it last got content or was renewed; for an S3 upload, when it began or last got a part. */
  readonly activeAt: WallDate;
  /** When it began; known only for S3 uploads. */
  readonly startedAt?: WallDate;
}
export interface UnfinishedUploads {
  /** In order of name, then of id. */
  readonly uploads: readonly UnfinishedUpload[];
  /** DataNodes that did not answer; what they hold is not counted. */
  readonly unreachable: readonly NodeFailure[];
}
export interface AbortedUpload {
  /** Summed over all DataNodes. */
  readonly freedBytes: number;
  /**
   * Bytes that stay for now, because a vote on the upload has begun, or a layout change has handed them over. They go
   * like replaced content once all DataNodes have confirmed that no vote needs them.
   */
  readonly keptBytes: number;
  /** Whether it was an open S3 multipart upload, which is now closed. */
  readonly isS3: boolean;
  /** DataNodes that did not answer; they keep their chunks until the lease ends, or until you abort again. */
  readonly unreachable: readonly NodeFailure[];
}
/** One version of a file, or a delete marker. A marker has size 0, and an empty etag. */
export interface VersionInfo extends FileInfo {
  readonly versionId: string;
  /** Whether this is the current version, which a read without `versionId` finds. */
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
  /** Grows from version to version of one file. It equals the id, except for the null version. */
  readonly sequence: number;
}
/** One line of a listing of versions. */
export type VersionEntry =
  | ({
      readonly kind: "version";
    } & VersionInfo)
  | Extract<
      ListEntry,
      {
        kind: "prefix";
      }
    >;
/** Another cluster, as this one knows it. */
export interface SiteInfo {
  /** 1 to 32 letters, digits, `-` and `_`. */
  readonly name: string;
  readonly clusterId: string;
  /** Its SuperNodes. */
  readonly endpoints: readonly string[];
  /** Whether its users and policies may be copied to this cluster. */
  readonly sharesUsers?: boolean;
}
export interface SitesStatus {
  /** This cluster's. */
  readonly clusterId: string;
  readonly sites: readonly SiteInfo[];
  readonly buckets: readonly SiteBucketStatus[];
  /** See {@link Sites.add}. */
  readonly managesSiteKeys?: boolean | undefined;
}
/** What is omitted stays as it is. */
export interface ReplicateOptions extends OperationOptions {
  /** The other site. Default: the bucket's present one, or else the only one. */
  readonly peer?: string | undefined;
  /** Also copy the bucket's settings, except for its quota and notifications. */
  readonly withSettings?: boolean | undefined;
  /** Also copy the cluster's users, groups and policies. Needs the `operate` right. */
  readonly withUsers?: boolean | undefined;
  readonly ruleId?: string | undefined;
  /** For gateways: what GetBucketReplication returns. A `ruleId` without it removes it. */
  readonly ruleDocument?: string | undefined;
  /** For gateways: the caller's name in the event. */
  readonly actsFor?: string | undefined;
}
/**
 * Replication to a second site, by the servers. `status` needs the right `observe`, `replicate` and `stop` need `admin`
 * on the bucket, and the others `operate`. All calls are safe to repeat.
 *
 * @throws QuorumError `precondition_failed` if the bucket's role does not allow the change; `invalid_argument` for an
 *   unknown site
 */
export interface Sites {
  /**
   * Registers another cluster, or replaces the one of this name. Each of the two must register the other.
   *
   * @param site.login if it has TLS: its key there. Name that `site-` and the first 16 digits of this cluster's id, and
   *   that site gives it just the rights that it needs
   */
  add(
    site: SiteInfo & {
      readonly login?: Login | undefined;
    },
    options?: OperationOptions,
  ): Promise<void>;
  /** Has the leading SuperNode try to reach a registered site. @returns what does not answer within 15 seconds */
  check(name: string, options?: OperationOptions): Promise<readonly UnreachedNode[]>;
  /** Without `force`, refused while a bucket is replicated to or from it. */
  remove(
    name: string,
    options?: OperationOptions & {
      readonly force?: boolean;
    },
  ): Promise<void>;
  status(options?: OperationOptions): Promise<SitesStatus>;
  /** The other site then creates a read-only bucket of the same name, and keeps it up to date. */
  replicate(bucket: string, options?: ReplicateOptions): Promise<void>;
  /** No change that begins after this call reaches the copy. */
  stop(bucket: string, options?: OperationOptions & Pick<ReplicateOptions, "actsFor">): Promise<void>;
  /** Makes a source read-only, so that its copy can be promoted without loss. */
  demote(bucket: string, options?: OperationOptions): Promise<void>;
  /** Makes the bucket the source. Without `force`, waits until everything has arrived from a demoted one. */
  promote(
    bucket: string,
    options?: OperationOptions & {
      readonly force?: boolean;
    },
  ): Promise<void>;
  /**
   * Makes the bucket a copy of the source at the other site. What that lacks is moved to the bucket `.site-kept`.
   * If the other site may have missed a change to the bucket's policy, ACL or public access block, only what both sites
   * allow counts here, unless `force` is set. With users, keys may get disabled: ask {@link previewFollow} first.
   */
  follow(
    bucket: string,
    options?: OperationOptions &
      Pick<ReplicateOptions, "peer"> & {
        readonly force?: boolean;
      },
  ): Promise<void>;
  /** What {@link follow} would do to access now. Changes nothing. */
  previewFollow(
    bucket: string,
    options?: OperationOptions &
      Pick<ReplicateOptions, "peer"> & {
        readonly force?: boolean;
      },
  ): Promise<FollowPreview>;
  /** At a copy: schedules snapshots of its own, over which the source has no say. `null` ends that, and deletes none. */
  schedule(bucket: string, schedule: SnapshotSchedule | null, options?: OperationOptions): Promise<void>;
  /**
   * After a promotion: undoes the other site's changes to keys, groups and policies since a snapshot that the copy took
   * itself. Keys get their secrets of that time back, unless they were revoked at this site. Keys that arrived later are
   * disabled.
   *
   * @param options.dryRun only tell what would change
   * @param options.undo bring back what a restore of this snapshot has replaced
   */
  restoreUsers(
    bucket: string,
    snapshot: string,
    options?: OperationOptions & {
      readonly dryRun?: boolean;
      readonly undo?: boolean;
    },
  ): Promise<RestoredUsers>;
  /** For the replicator of the cluster with this id. */
  userChanges(clusterId: string, options?: OperationOptions): Promise<UserChanges>;
  /** For the servers' own replicator. Fails while the leader's store may be an old copy. */
  snapshots(bucket: string, options?: OperationOptions): Promise<SourceSnapshots>;
}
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
      Pick<BucketSettingsInfo, "encryptionForm"> & {
        readonly ifRevision?: number;
      },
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
  encryptionOf(name: string):
    | {
        readonly isRequired: boolean;
        readonly obstacle: string | undefined;
      }
    | undefined;
  /**
   * Whether buckets without a default encryption count as having `aws:kms`, according to this client's cached view.
   * `leaderLacks` is set if they do, although the leading SuperNode was started without that.
   */
  autoEncryption(): {
    readonly isOn: boolean;
    readonly leaderLacks: "keys" | "flag" | undefined;
  };
  /**
   * Turns auto-encryption off. Stored files stay encrypted. Needs the right `operate`.
   * @throws QuorumError `precondition_failed` while the leading SuperNode has `--kms-auto-encryption`
   */
  endAutoEncryption(options?: OperationOptions): Promise<void>;
  /** @throws QuorumError `not_found`, `precondition_failed` if it has files, `unavailable` without enough DataNodes */
  delete(name: string, options?: OperationOptions & Pick<CreateBucketOptions, "actsFor">): Promise<void>;
}
/** The time that most of the cluster's machines agree on. It stamps versions, and decides what has expired. */
export interface Time {
  /**
   * Asks the DataNodes for the time. It may be behind by as long as the call took. `timeoutMs` defaults to 3 seconds.
   *
   * @throws QuorumError `unavailable` while the time is not agreed; `permission_denied` without the `observe` right
   */
  now(options?: OperationOptions): Promise<WallDate>;
  /**
   * Tells a cluster on one machine that its clock is right although it has leapt. Everything that is due by that clock
   * then expires, retentions included. It cannot overrule other machines. Needs the `operate` right.
   *
   * @returns each DataNode's time afterwards, or its error
   */
  accept(options?: OperationOptions): Promise<readonly NodeTime[]>;
}
/** The client of a program with users of its own, as the audit log records it. */
export interface ActedFor {
  /** The name of its access key; empty if it has none. The console leaves it out. */
  readonly key?: string;
  readonly address: string;
}
export interface ChunkCacheOptions {
  /** Created if it is missing. The content is stored unencrypted, in files that only their owner can read. */
  readonly directory: string;
  /** At least 64 MiB. Each additional process that shares the directory may exceed the limit by 10 %. */
  readonly bytesMax: number;
}
/**
 * Runs `renew` on the newest login that any process has, and keeps the result. Some providers end a login whose refresh
 * token is used twice, so only one process may do this at a time.
 */
export type LoginUpdate = (renew: (newest: Login | undefined) => Promise<Login>) => Promise<Login>;
export interface LoginRenewalOptions {
  /** Default: the login is kept only in memory. */
  readonly update?: LoginUpdate | undefined;
  readonly network?: Network | undefined;
  readonly clock: Clock;
  readonly log: Log;
}
/** A login that several connections can share. */
export declare class RenewedLogin {
  #private;
  constructor(login: Login, options: LoginRenewalOptions);
  get current(): Login;
  /**
   * Renews the session if it ends soon.
   *
   * @throws QuorumError only if it has ended already, with the reason why it cannot be renewed
   */
  ensureFresh(): Promise<void>;
  /** Waits for a renewal in progress, whose result must not be lost. Idempotent. */
  close(): Promise<void>;
}
export interface ConnectOptions {
  /** `host:port` of SuperNodes. One that answers is enough: the client learns of the others and follows the leader. */
  readonly endpoints: readonly string[];
  /** How long to look for a SuperNode. Default 5,000. */
  readonly timeoutMs?: number;
  /** Ends that search with `cancelled`. It has no effect once the client is connected. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Caches the cluster view in this file, and connects from the cache while no SuperNode answers: files can then be
   * read and written as usual. Only its owner can read it. Several processes may share it. Default: no cache.
   */
  readonly cacheFile?: string;
  /** `false` only keeps `cacheFile` up to date, for a later connection. Default: true. */
  readonly connectFromCache?: boolean;
  /**
   * Caches the content of files above 128 KiB on a local disk, for clients that are far from the cluster. Each read
   * still votes on the version, so it is never stale. Default: no cache.
   */
  readonly chunkCache?: ChunkCacheOptions | undefined;
  /**
   * An existing directory for the content of slow uploads once they hold 32 MiB of memory: up to 4 MiB each, in
   * encrypted files without names. Default: the system's temporary directory.
   */
  readonly spillDirectory?: string | undefined;
  /**
   * Credentials for a cluster with TLS, as `parseLogin` reads them from a file. Default: what `quorumfs login` has
   * stored for the endpoints, or the file that the environment variable `QUORUMFS_LOGIN` names. `false` means none.
   * The session of a single sign-on is renewed while the client is open. Pass a `RenewedLogin` to share one between
   * clients; its creator closes it.
   */
  readonly login?: Login | RenewedLogin | false;
  /**
   * For a program that uses the login of somebody who is elsewhere: that person's IP address. A condition on
   * `aws:SourceIp` must then hold for it, as well as for this machine's.
   */
  readonly forwardedFor?: string | undefined;
  /** For the console: its SuperNode's signature of the browser's address, which the audit log then records. */
  readonly addressVoucher?: string | undefined;
  /** These default to the operating system's; a simulation injects its own. */
  readonly network?: Network;
  readonly clock?: Clock;
  readonly random?: Random;
  /** Default: silent. Retries are logged as `operation.retried` (debug), outages as `cluster.lost` (warn). */
  readonly log?: Log;
  /** Receives a span for each operation. Default: no spans are sent. */
  readonly tracer?: Tracer;
  /**
   * For a program with users of its own, such as a gateway: returns the user on whose behalf the current operation
   * runs, or undefined. The audit log records it as the access key, and any address as the
   * caller's. Called as each operation begins. DataNodes trust it
   * from gateways with a certificate, and in clusters without TLS.
   */
  readonly actsFor?: () => string | ActedFor | undefined;
  /**
   * Whether a busy client may send its small puts, deletes and reads to one DataNode, which saves the cluster CPU time.
   * If several clients suddenly start to write the same file many times a second, a pinned write can, rarely, end as
   * `unknown_outcome`. Default: true.
   */
  readonly pinWrites?: boolean;
  /**
   * Whether an operation fails at once if it needs DataNodes that have been down for 10 s, or for a minute if they are
   * half of all. Otherwise it waits for them until its deadline, as does one with a `timeoutMs` above 30,000.
   * Default: true.
   */
  readonly failFast?: boolean;
  /**
   * For gateways: codes chunks here and writes their shards at once, in buckets whose store has `afterMs: 0`. DataNodes
   * accept that from gateways with a certificate, and in clusters without TLS. Whenever they do not, the client writes
   * copies. Default: false.
   */
  readonly writeShards?: boolean;
  /** Hashes large content on up to four other threads. Default: true, unless `clock` is given. */
  readonly hashOnThreads?: boolean;
  /**
   * For gateways: after the start and after each change of the cluster, reads the versions of the first 32 files before
   * it writes them. Fewer writes then end as `unknown_outcome` during a rolling upgrade. Default: false.
   */
  readonly readsFirst?: boolean;
  /**
   * Whether to encrypt and decrypt SSE-S3 and SSE-KMS files, which needs TLS and SuperNodes with named keys. Otherwise
   * such files and buckets fail with `permission_denied`, as do writes under auto-encryption. Default: true.
   */
  readonly useNamedKeys?: boolean;
  /** False is like `keepEncryption: false` in every write, as S3 has it. Default: true. */
  readonly keepEncryption?: boolean;
}
/**
 * Connects to a cluster through its SuperNode, which is needed now and for administration, but not for reads and
 * writes: they continue while it is down. Close the client when done; until then it keeps the process alive.
 *
 * Succeeds also while the cluster is forming; its operations then say so.
 *
 * @throws QuorumError `unavailable` if no SuperNode answers in time, and there is no usable `cacheFile`
 */
export declare function connect(options: ConnectOptions): Promise<QuorumFs>;
/**
 * Creates a login from an access key, or from a session with its token. No CA certificate is needed: the server is trusted only after it proves that it
 * knows the key too.
 *
 * @param endpoint `host:port` of a SuperNode
 * @throws QuorumError `unavailable`; `permission_denied` if the key is wrong or the server is in another cluster
 */
export declare function logIn(
  endpoint: string,
  key: SigningKey,
  {
    clock,
  }?: {
    readonly clock?: Clock;
  },
): Promise<Login>;
export interface SignOnOptions {
  /** `host:port` of SuperNodes. */
  readonly endpoints: readonly string[];
  /** PEM: the cluster's authority. Whoever can pose as the cluster gets the session, so it must come from a safe place. */
  readonly authority: string;
  /** Default: one without a client certificate. */
  readonly network?: Network | undefined;
}
export interface BegunLogin {
  readonly role: string;
  /** Valid for ten minutes. Keep it secret. */
  readonly ticket: string;
  /** The page that the person must open. */
  readonly url: string;
  /** For the device flow: what the person enters or confirms there, and how long to pause between calls of `finish`. */
  readonly userCode: string;
  readonly intervalMs: number;
}
/**
 * None of these calls needs a key.
 *
 * @throws QuorumError `permission_denied` if the provider or the role refuses; `unavailable` if no SuperNode answers, or
 * the provider does not
 */
export interface SignOn {
  /** The roles that people can log in with. */
  roles(): Promise<readonly string[]>;
  /** @param redirectUri where the provider sends the browser back to. Without it, the login uses the device flow */
  begin(role: string, redirectUri?: string): Promise<BegunLogin>;
  /**
   * `connect` renews the resulting login by itself, if the provider has given a refresh token.
   *
   * @param callbackQuery the query with which the browser has come back
   * @returns in the device flow, `pending` or `slow down` until the person has finished
   */
  finish(begun: Pick<BegunLogin, "role" | "ticket">, callbackQuery?: string): Promise<Login | "pending" | "slow down">;
  /** @param token from the role's issuer, such as that of a Kubernetes service account or of a CI job */
  exchange(role: string, token: string): Promise<Login>;
}
export declare function signOn({ endpoints, authority, network }: SignOnOptions): SignOn;
/**
 * The path of the login file for a SuperNode. Only this user can read it.
 *
 * @throws QuorumError `invalid_argument`: the user has no home directory
 */
export declare function loginPath(endpoint: string): string;
/** Stores a login for each of its endpoints. @returns the paths written */
export declare function storeLogin(login: Login): Promise<readonly string[]>;
/** Keeps a renewed login in the file that it came from, and in those of the cluster's other SuperNodes. */
export declare function loginUpdateAt(path: string): LoginUpdate;
/** @returns whether there was a login to remove */
export declare function removeLogin(endpoint: string): Promise<boolean>;
/**
 * Whether a watch failed because it cannot resume from its cursor, so that a full pass over the bucket is needed. Unless
 * the error's `details.wentBack` is false, the bucket may have lost files that a copy of it still has.
 */
export declare function isCursorExpired(error: unknown): boolean;
export type Json<Value> = Value extends undefined
  ? null
  : Value extends string | number | boolean
    ? Value
    : Value extends WallDate
      ? number
      : Value extends readonly (infer Item)[]
        ? readonly Json<Item>[]
        : { readonly [Key in keyof Value as JsonKey<Key, Value[Key]>]: Json<Value[Key]> };
type JsonKey<Key, Field> = [Exclude<Field, undefined>] extends [WallDate]
  ? Key extends `${string}At` | (undefined extends Field ? never : string)
    ? `${Key}Ms`
    : never
  : Key;
/** @param value objects, arrays, strings, numbers and times, like everything the SDK reports about a cluster */
export declare function toJson<Value>(value: Value): Json<Value>;
export {};
