/**
 * The API between the console's page and its server: JSON under `/api/`, and one stream of server-sent events.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/about` | | {@link About}, also to the unauthorised |
 * | `POST /api/login` | {@link LoginRequest} or {@link KeyLoginRequest} | 204 and a cookie, or 403 |
 * | `POST /api/logout` | | 204, and the cookie is gone |
 * | `GET /api/stream` | | events of {@link StreamEvents} |
 * | `GET /api/cluster` | | {@link ClusterView} |
 * | `GET /api/layout` | | {@link LayoutView} |
 * | `POST /api/layout/plan` | {@link LayoutRequest} | {@link PlanView} |
 * | `POST /api/layout/change` | {@link LayoutRequest} | 204; 412 if the layout is no longer `baseLayout` |
 * | `DELETE /api/layout/change` | | 204, and the change is stopping |
 * | `POST /api/join` | | {@link JoinView} |
 * | `POST /api/doctor` | `{ "disks": true }` also measures the disks | {@link DoctorReport} |
 * | `GET /api/buckets` | | {@link BucketList} |
 * | `POST /api/buckets` | {@link CreateBucketRequest} | 201 {@link BucketView} |
 * | `DELETE /api/buckets?bucket` | | 204 |
 * | `GET /api/files?bucket&prefix&after&limit&delimiter` | | {@link FilePage} |
 * | `GET /api/files/stat?bucket&path` | | {@link FileStat} |
 * | `GET /api/files/explain?bucket&path` | | {@link Explanation} |
 * | `GET /api/files/content?bucket&path` | | the bytes, as an attachment; `Range` works |
 * | `PUT /api/files/content?bucket&path` | the bytes | 200 or 201 {@link StoredFile}; `If-None-Match: *`, `If-Match: "VERSION"` |
 * | `DELETE /api/files/content?bucket&path` | | {@link DeletedFile}; `If-Match: "VERSION"` |
 * | `POST /api/files/delete` | {@link DeleteRequest} | {@link DeleteReport} |
 * | `POST /api/files/archive` | {@link ArchiveRequest} | 201 {@link ArchiveTicket} |
 * | `GET /api/files/archive?id` | | a ZIP file, as an attachment |
 * | `GET /api/events?before&kinds&severity&node&limit` | | {@link EventPage} |
 * | `GET /api/workload` | | {@link WorkloadView} |
 * | `POST /api/workload` | {@link WorkloadRequest} | 202 {@link WorkloadRun}; 409 while one runs |
 * | `DELETE /api/workload` | | 202 {@link WorkloadRun}, which is stopping; 404 if none runs |
 *
 * Every error response has an {@link ApiError} as its body. Requests that change something (POST, PUT, DELETE) carry
 * the header `X-QuorumFS-Console: 1`, which forms and other sites cannot send. JSON bodies have the type
 * `application/json`. If a token is set, every request but the first two needs `Authorization: Bearer TOKEN` or a login
 * cookie. Clusters with TLS require an access key instead: log in to get a cookie. The cluster then authorizes each
 * request, and a forbidden one gets 403 `permission_denied`.
 *
 * Times are wall-clock ms since 1970, sizes are in bytes, and rates are per second. Unknown values are null. Strings
 * (paths, messages, addresses, zones) may contain any character, so never render them as HTML.
 */

/** The error codes, the same closed set as in the SDK. */
export type ApiErrorCode =
  | "invalid_argument"
  | "not_found"
  | "precondition_failed"
  | "unavailable"
  | "resource_exhausted"
  | "quorum_unavailable"
  | "corrupt"
  | "permission_denied"
  | "unknown_outcome"
  | "cancelled"
  | "internal";

/**
 * How a request failed. Statuses: 400 `invalid_argument`, 401 not logged in (`permission_denied`), 403
 * `permission_denied`, 404 `not_found`, 405, 412 `precondition_failed`, 413 and 415 `invalid_argument`, 409 a workload
 * is already running (`precondition_failed`), 429 `resource_exhausted`, 499 `cancelled`, 500 `internal` and `corrupt`,
 * 503 `unavailable` and `quorum_unavailable`, 504 `unknown_outcome`.
 */
export interface ApiError {
  readonly code: ApiErrorCode;
  /** A sentence that says what to do. */
  readonly message: string;
  readonly details: {
    /** With `quorum_unavailable`: how many answers were needed, and how many there were. */
    readonly needed?: number;
    readonly got?: number;
    /** The DataNodes that failed, and why. */
    readonly nodes?: readonly { readonly node: number; readonly reason: string }[];
    readonly retryAfterMs?: number;
    /** With `precondition_failed` of a file: the version found; 0 if there is none. */
    readonly currentVersion?: number;
    /** The operation's id in the logs. */
    readonly requestId?: string;
  };
}

export interface About {
  /** The SuperNode's version; null for unauthorised requests. */
  readonly version: string | null;
  /** Null for unauthorised requests, and while the cluster is unreachable. */
  readonly clusterId: string | null;
  /** The server requires a token. */
  readonly tokenNeeded: boolean;
  /** The server requires an access key. */
  readonly keyNeeded?: boolean;
  /** This request has valid credentials, or needs none. */
  readonly authorised: boolean;
}

export interface LoginRequest {
  readonly token: string;
}

/** In clusters with TLS. */
export interface KeyLoginRequest {
  readonly accessKey: string;
  readonly secretKey: string;
}

/** Parts that can be hidden from an access key. All of them need the `observe` right. */
export type HiddenPart = "activity" | "events" | "layout";

/**
 * The stream's event names, and the JSON type of each one's `data`. On connecting, `nodes`, `layout`, `workload`,
 * `hidden`, `events` (the newest, if any) and `history` arrive at once, in any order. Each is sent again when it
 * changes, and `sample` every second. Browsers reconnect automatically and then get everything again. A tab that stops
 * reading is disconnected; a hidden tab closes its stream.
 */
export interface StreamEvents {
  /** The last 15 minutes, in pieces. */
  history: History;
  /** The second that has just ended. */
  sample: LiveSample;
  /** New ones, newest first; at most 200. */
  events: EventPage;
  nodes: ClusterView;
  layout: LayoutView;
  workload: WorkloadView;
  /** Parts that the stream omits because the access key may not see them. */
  hidden: readonly HiddenPart[];
}

/** A piece of history. A piece with `from: 0` starts a new history. */
export interface History {
  /** The index of the first of these samples in the whole history. */
  readonly from: number;
  /** In order of time, without `buckets` and `hotFiles`. */
  readonly samples: readonly LiveSample[];
  /** More pieces follow. */
  readonly more: boolean;
}

export type OperationKind = "get" | "stat" | "put" | "delete" | "list";

/** One second of the cluster. */
export interface LiveSample {
  /** The end of the second. Seconds without data are omitted, so check for gaps before drawing a line. */
  readonly atMs: number;
  /** The sum over all nodes. */
  readonly total: Traffic;
  /** By kind; kinds without operations are left out. */
  readonly kinds: { readonly [kind in OperationKind]?: Traffic };
  /** File content that clients read and wrote. */
  readonly bytesReadPerSecond: number;
  readonly bytesWrittenPerSecond: number;
  /** All members, in order of id. */
  readonly nodes: readonly NodeSample[];
  /** Those with traffic in this second, the busiest first. Left out of history. */
  readonly buckets?: readonly BucketTraffic[];
  /** The busiest first, at most 10; an estimate. Left out of history. */
  readonly hotFiles?: readonly HotFile[];
}

/** Operations that ended in a second. Latencies cover the answered ones, in ms; null if there were none. */
export interface Traffic {
  /** Includes "not found" and "condition not met". */
  readonly answeredPerSecond: number;
  /** Failed because of a missing quorum, a timeout, damaged data or a node fault. */
  readonly errorsPerSecond: number;
  /** Rejected because of overload. */
  readonly refusedPerSecond: number;
  readonly p50Ms: number | null;
  readonly p95Ms: number | null;
  readonly p99Ms: number | null;
}

export type NodeState = "up" | "suspect" | "down";

/** What one DataNode did in a second, as coordinator. */
export interface NodeSample {
  readonly node: number;
  readonly state: NodeState;
  /** Null if the node did not report in this second. */
  readonly traffic: Traffic | null;
  readonly load: SampledLoad | null;
}

export interface SampledLoad {
  /** 99th percentile of the event loop's delay. */
  readonly eventLoopDelayMs: number;
  readonly inFlight: number;
  /** A fraction of one core. */
  readonly cpuFraction: number;
  readonly residentBytes: number;
  readonly diskUsedBytes: number;
  readonly diskFreeBytes: number;
}

export interface BucketTraffic {
  readonly bucket: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly listsPerSecond: number;
  readonly errorsPerSecond: number;
}

export interface HotFile {
  readonly bucket: string;
  readonly path: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
}

/** The cluster and its nodes, as they are now. */
export interface ClusterView {
  readonly atMs: number;
  /** False if the console cannot reach the SuperNode; the other fields then hold the last known state. */
  readonly connected: boolean;
  readonly clusterId: string | null;
  readonly version: string | null;
  readonly startedAtMs: number | null;
  /** Every file of every bucket can be read and written. */
  readonly ready: boolean;
  /** N. */
  readonly replicas: number;
  /** Number of the layout; null while the cluster is forming. */
  readonly layout: number | null;
  /** Health messages, worst first; at least one. */
  readonly conditions: readonly Condition[];
  /** By id. */
  readonly nodes: readonly NodeView[];
  /** A summary for the cluster's users. It is an error only if the cluster as a whole is failing. */
  readonly headline: Condition;
  /** The same nodes, with those of one machine combined. */
  readonly machines: readonly MachineView[];
  /** The buckets in which some files cannot be read or written now. */
  readonly outages: readonly BucketOutage[];
}

export interface BucketOutage {
  readonly bucket: string;
  /** Fractions of its files, from 0 to 1. */
  readonly unreadable: number;
  readonly unwritable: number;
  /** Follows the bucket's name: `can be read but not written`. */
  readonly text: string;
}

/** One DataNode, or all that share a machine, with their summed figures, worst state and lowest id. */
export interface MachineView extends NodeView {
  /** `Node 3`, or `Machine rack-7`. */
  readonly name: string;
  readonly members: readonly number[];
  /** Partitions that it holds or is taking over. */
  readonly partitions: number;
  readonly isSlow: boolean;
  /** Its state in one sentence. */
  readonly summary: Condition;
  /** Null until it has been observed for long enough. */
  readonly forecast: DiskForecast | null;
}

export interface DiskForecast {
  /** The time until it stops accepting content; null if its disk is not filling up. */
  readonly fullInMs: number | null;
  /** How far back the growth was measured. */
  readonly observedMs: number;
}

/** Without nodes: gives new DataNodes their share, and evens out the others. */
export interface LayoutRequest {
  readonly nodes?: readonly number[];
  readonly role?: NodeRole;
  /** From the plan; required to apply it. */
  readonly baseLayout?: number;
}

/** What `quorumfs layout plan` prints. */
export interface PlanView {
  readonly baseLayout: number;
  readonly summary: readonly string[];
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | number)[])[];
  readonly warnings: readonly string[];
}

/** What a new DataNode needs in order to join. */
export interface JoinView {
  /** `host:port` of the SuperNodes, as the console reaches them. */
  readonly endpoints: readonly string[];
  /** Secret, and valid for an hour; null in a cluster without TLS. */
  readonly token: string | null;
}

/** What `quorumfs doctor` prints. */
export interface DoctorReport {
  readonly summary: string;
  readonly findings: readonly DoctorFinding[];
}

export interface DoctorFinding {
  readonly check: string;
  readonly level: "ok" | "warning" | "error";
  readonly node?: number;
  readonly message: string;
  readonly advice?: string;
}

export type ConditionLevel = "good" | "info" | "warning" | "error";

/** A health message of one sentence. */
export interface Condition {
  readonly level: ConditionLevel;
  readonly text: string;
  /** The DataNode that it is about. */
  readonly node?: number;
}

/**
 * `draining`: hands over its files and stays a member. `leaving`: hands them over and leaves. `lost`: never votes
 * again.
 */
export type NodeRole = "active" | "draining" | "leaving" | "lost";

export interface NodeView {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
  readonly zone: string;
  readonly state: NodeState;
  readonly stateSinceMs: number;
  readonly role: NodeRole;
  readonly version: string;
  /** How many times it has started. */
  readonly incarnation: number;
  /** Null until its first heartbeat. */
  readonly load: NodeLoad | null;
  /** Null: not known. */
  readonly sync: NodeSync | null;
}

export interface NodeLoad extends SampledLoad {
  readonly operationsPerSecond: number;
  /** The size of its volume. */
  readonly capacityBytes: number;
  /** Too little space is free, so it accepts no new content. */
  readonly full: boolean;
  /** The number of file records and of chunks that it holds. */
  readonly records: number;
  readonly chunks: number;
  readonly chunkBytes: number;
  /** Records and chunks that were found damaged so far and are not known to be repaired. */
  readonly damaged: number;
}

/** How far a DataNode is behind the other replicas of what it holds. */
export interface NodeSync {
  readonly state: "comparing" | "catching_up" | "in_sync";
  readonly behindRecords: number;
  readonly behindBytes: number;
  readonly behindChunks: number;
  readonly remainingMs: number | null;
  /** The partitions that it is still taking over, and those that it is handing over. */
  readonly joiningPartitions: number;
  readonly leavingPartitions: number;
  /** What blocks its progress, for people. */
  readonly obstacle: string | null;
}

/** Which DataNodes hold which partitions of the files. */
export interface LayoutView {
  /** Null while the cluster is forming. */
  readonly number: number | null;
  /** N. */
  readonly replicas: number;
  /** Indexed by partition number, usually 0 to 1023. */
  readonly partitions: readonly PartitionView[];
  /** By node. */
  readonly shares: readonly NodeShareView[];
  /** The latest change, in progress or ended; null if there has been none. */
  readonly change: LayoutChangeView | null;
}

export interface PartitionView {
  /** Ids, the preferred coordinator first. */
  readonly nodes: readonly number[];
  /** While the partition moves, all nodes that will hold it; otherwise empty. */
  readonly joining: readonly number[];
}

export interface NodeShareView {
  readonly node: number;
  readonly partitions: number;
  /** How many of these it is the preferred coordinator for. */
  readonly preferred: number;
  /** Its fair share, by weight. */
  readonly idealPartitions: number;
}

export type LayoutChangeState = "moving" | "stopping" | "stopped" | "done" | "superseded";

export interface LayoutChangeView {
  readonly id: number;
  readonly state: LayoutChangeState;
  /** `node 4 joins`. */
  readonly reason: string;
  readonly startedAtMs: number;
  readonly endedAtMs: number | null;
  /** Counted in partitions. */
  readonly movesTotal: number;
  readonly movesDone: number;
  readonly moving: number;
  readonly bytesTotal: number;
  readonly remainingMs: number | null;
  /** What blocks the change, in sentences. */
  readonly obstacles: readonly string[];
}

export type Durability = "fsync" | "memory";

export interface BucketList {
  /** N. */
  readonly replicas: number;
  /** By name. */
  readonly buckets: readonly BucketView[];
  /** Every valid R and W for a new bucket, with its meaning, for the form. */
  readonly choices: readonly QuorumChoice[];
}

export interface BucketView {
  readonly name: string;
  readonly id: number;
  /** N, R and W. */
  readonly replicas: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly durability: Durability;
  readonly createdAtMs: number;
  /** The failures that these quorums tolerate, and their cost. */
  readonly meaning: QuorumMeaning;
}

/** Quorums default to majorities. The name has 3 to 63 characters: a-z, 0-9 and, except at the ends, `-`. */
export interface CreateBucketRequest {
  readonly name: string;
  readonly readQuorum?: number;
  readonly writeQuorum?: number;
  /** Default `fsync`. */
  readonly durability?: Durability;
}

export interface QuorumChoice {
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly durability: Durability;
  /** Whether this is the default. */
  readonly isDefault: boolean;
  readonly meaning: QuorumMeaning;
}

/** What a choice of R, W and durability means, in words. */
export interface QuorumMeaning {
  /** How many of a file's N DataNodes can be down while it stays readable, and writable. */
  readonly readsTolerate: number;
  readonly writesTolerate: number;
  /** One line: `Reads and writes go on with one of three DataNodes down`. */
  readonly summary: string;
  /** Sentences: what it tolerates, what it costs, what to beware of. */
  readonly tolerates: string;
  readonly costs: string;
  /** Null if there is nothing to warn about. */
  readonly warning: string | null;
}

export interface FilePage {
  readonly bucket: string;
  readonly prefix: string;
  /** In byte order of path. A directory entry replaces everything below it. */
  readonly entries: readonly FileEntry[];
  /** For `after` of the next page; null: this is the last. */
  readonly nextAfter: string | null;
}

export type FileEntry =
  | ({ readonly kind: "file" } & FileView)
  /** Its path ends with `/`. */
  | { readonly kind: "directory"; readonly path: string };

export interface FileView {
  /** Within the bucket. */
  readonly path: string;
  readonly version: number;
  readonly size: number;
  /** SHA-256 of the content, in 64 hexadecimal digits. An etag that starts with 16 zeros is of a multipart upload. */
  readonly etag: string;
  readonly modifiedAtMs: number;
}

/** The replicas that voted for an answer. */
export interface VoteView {
  /** Ids of the DataNodes that had this version when the answer was given. */
  readonly acknowledged: readonly number[];
  /** Ids of the DataNodes that are supposed to hold the file. */
  readonly replicas: readonly number[];
  readonly durability: Durability;
}

export interface FileStat {
  readonly bucket: string;
  readonly file: FileView;
  readonly attributes: Readonly<Record<string, string>>;
  readonly vote: VoteView;
}

export interface StoredFile {
  readonly bucket: string;
  readonly file: FileView;
  readonly vote: VoteView;
}

export interface DeletedFile {
  /** The version of the deletion itself. */
  readonly version: number;
  readonly vote: VoteView;
}

export interface DeleteRequest {
  readonly bucket: string;
  /** At most 1,000. Each is deleted only if it still has this version. */
  readonly files: readonly Pick<FileView, "path" | "version">[];
}

export interface DeleteReport {
  /** Including files that were already gone. */
  readonly deleted: number;
  readonly failures: readonly { readonly path: string; readonly code: ApiErrorCode; readonly message: string }[];
}

export interface ArchiveRequest {
  readonly bucket: string;
  /** The folder that holds the selection. All names, including those in the archive, are relative to it. */
  readonly prefix: string;
  /** Those that end with a slash are folders. */
  readonly names: readonly string[];
}

export interface ArchiveTicket {
  /** Valid for one download with the same login. */
  readonly id: string;
}

/** The vote on one file, now. */
export interface Explanation {
  readonly bucket: string;
  readonly path: string;
  readonly partition: number;
  readonly layout: number;
  /** The DataNode that asked the others. */
  readonly coordinator: number;
  /** N, R, W, and how many promises a contended write needs. */
  readonly replicas: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly promiseQuorum: number;
  readonly durability: Durability;
  readonly votes: readonly ReplicaVoteView[];
  readonly verdict: Verdict;
  /** The reasoning, one sentence per step, in order. */
  readonly reasons: readonly string[];
  /** What a linearizable read would answer; null for absent files and without a verdict. */
  readonly version: ExplainedVersionView | null;
  /** What a read and a write would have to do now. */
  readonly readNeeds: string;
  readonly writeNeeds: string;
  /** The file is moving: votes need their quorum in both groups. */
  readonly joint: boolean;
  /** If the version has chunks, every DataNode that should hold some. */
  readonly chunkHolders: readonly ChunkHolderView[];
}

export interface ChunkHolderView {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  readonly wanted: number;
  readonly held: number;
  /** Why it did not answer. */
  readonly failure: string | null;
}

/**
 * `found`: a read quorum agrees on a version that is known to be chosen. `absent`: a read quorum has no such file, or
 * only its tombstone. `unsettled`: the newest version seen is not known to be chosen, and a read would complete that
 * write first. `no_quorum`: too few replicas answered.
 */
export type Verdict = "found" | "absent" | "unsettled" | "no_quorum";

export interface BallotView {
  readonly counter: number;
  readonly node: number;
  readonly incarnation: number;
}

export interface ExplainedVersionView {
  readonly version: number;
  readonly ballot: BallotView | null;
  readonly size: number;
  readonly etag: string;
  readonly modifiedAtMs: number;
  readonly deleted: boolean;
  /** 0: the content is in the record. */
  readonly chunks: number;
}

export interface ReplicaVoteView {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  /** Null if it did not answer; `failure` then says why. */
  readonly copy: ReplicaCopyView | null;
  readonly failure: string | null;
  /** How long its answer took; 0 for the coordinator itself. */
  readonly latencyMs: number;
  /** Whether it belongs to the current group, to the future group, or to both. */
  readonly current: boolean;
  readonly joining: boolean;
  /** Whether the verdict is based on this vote. */
  readonly counted: boolean;
}

/**
 * `good`: its checksum matches, or it has no record and needs none. `content_damaged`: it votes, but cannot deliver its
 * content. `damaged`: it abstains until it is repaired. `forgotten`: it has lost its record of this file, and abstains.
 * `arriving`: it is still taking over the partition.
 */
export type CopyState = "good" | "content_damaged" | "damaged" | "forgotten" | "arriving";

export interface ReplicaCopyView {
  readonly state: CopyState;
  readonly promised: BallotView | null;
  readonly accepted: BallotView | null;
  /** Null if it does not know of any chosen ballot. */
  readonly committed: BallotView | null;
  /** 0: it has no record. */
  readonly version: number;
  readonly size: number;
  readonly etag: string;
  readonly modifiedAtMs: number | null;
  readonly deleted: boolean;
  /** How many of the version's chunks this node should hold, and how many it does. */
  readonly chunksWanted: number;
  readonly chunksHeld: number;
}

export type Severity = "info" | "warning" | "error";

/** Newest first. */
export interface EventPage {
  readonly events: readonly EventView[];
  /** Older events exist; pass the last event's id as `before` to get them. */
  readonly more: boolean;
}

/** Something that happened to the cluster. */
export interface EventView {
  /** Increases with each event. */
  readonly id: number;
  readonly atMs: number;
  /** Dotted: `node.joined`. */
  readonly kind: string;
  readonly severity: Severity;
  /** Null if the event is not about one node. */
  readonly node: number | null;
  /** A sentence. */
  readonly message: string;
  readonly fields: Readonly<Record<string, string>>;
}

export type WorkloadMode = "read-heavy" | "write-heavy" | "balanced" | "state-query";
export type Distribution = "uniform" | "zipfian" | "hotspot";

/** A run of the workload generator. It ends after `operations` or `durationSeconds`, whichever comes first. */
export interface WorkloadRequest {
  readonly mode: WorkloadMode;
  /** 1 to 100,000,000; default 10,000, unless a duration is given. */
  readonly operations?: number;
  /** 1 to 86,400. */
  readonly durationSeconds?: number;
  /** Operations to start per second; default: as fast as they are answered. */
  readonly ratePerSecond?: number;
  /** Concurrent operations, 1 to 4,096; default 64. */
  readonly concurrency?: number;
  /** How many files, 1 to 1,000,000; default 1,000. Written before the run, deleted after it. */
  readonly files?: number;
  /** A file size or a range: `1KiB`, `4KiB..64KiB`. Default `1KiB`. */
  readonly size?: string;
  /** How operations are spread over the files. Default `uniform`. */
  readonly distribution?: Distribution;
  /** Default `files`. */
  readonly bucket?: string;
  /** Checks the history for linearizability; not with `state-query`. */
  readonly verify?: boolean;
}

export interface WorkloadView {
  /** The active run, if any. There is at most one. */
  readonly current: WorkloadRun | null;
  /** Earlier runs, newest first, at most 10. */
  readonly finished: readonly WorkloadRun[];
}

/** `preparing`: writing its files. `checking`: finished, and now checking its history and deleting its files. */
export type WorkloadState =
  | "starting"
  | "preparing"
  | "running"
  | "checking"
  | "stopping"
  | "done"
  | "stopped"
  | "failed";

export interface WorkloadRun {
  /** 1, 2, ... */
  readonly id: number;
  readonly state: WorkloadState;
  readonly request: WorkloadRequest;
  readonly startedAtMs: number;
  readonly endedAtMs: number | null;
  readonly progress: WorkloadProgress;
  /** Null until there is a result. Stopped runs can have one too. */
  readonly result: WorkloadResult | null;
  /** Why it failed, or why its files are still there. */
  readonly error: string | null;
}

export interface WorkloadProgress {
  /** Files written while preparing; afterwards, operations completed. */
  readonly done: number;
  /** Null if the run is limited only by time. */
  readonly total: number | null;
  readonly failed: number;
  readonly perSecond: number;
  /** Progress of the current phase, from 0 to 1; null if unknown. */
  readonly fraction: number | null;
}

export interface WorkloadResult {
  readonly elapsedMs: number;
  /** False if the run was stopped early. */
  readonly complete: boolean;
  readonly bytesPerSecond: number;
  /** `reads` and `writes`, if there were any, and `all`. */
  readonly groups: readonly WorkloadGroup[];
  /** How many failed, by code. */
  readonly errors: Readonly<Record<string, number>>;
  /** Null if verification was not requested. */
  readonly linearizable: boolean | null;
}

export interface WorkloadGroup {
  readonly name: string;
  readonly operationsPerSecond: number;
  readonly count: number;
  readonly failed: number;
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}
