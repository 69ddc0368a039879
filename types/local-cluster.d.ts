/// <reference types="node" />
import {
  CancelSignal,
  Clock,
  ConnectOptions,
  ContentFiles,
  Disk,
  JobStatus,
  Log,
  Network,
  PortProbe,
  QuorumError,
  QuorumFs,
  Random,
  Tracer,
} from "./shared.js";
import { Buffer as Buffer$1 } from "node:buffer";
interface Exit {
  readonly code: number | null;
  readonly signal: string | null;
  /** The last line that the process printed. */
  readonly lastLine: string | undefined;
}
/** For example `code 2: the reason`. */
export declare function describeExit(exit: Exit): string;
/** What this process runs on. */
interface ProcessFacts {
  /** The Node.js version: `v26.10.0`. */
  readonly runtimeVersion: string;
  /** Open file descriptors and their limit; 0 if the system does not report them. */
  readonly filesOpen: number;
  readonly filesMax: number;
}
/** This process's load since the previous sample. */
interface ProcessSample {
  /** 99th percentile of the event loop delay. */
  readonly eventLoopDelayMs: number;
  /** Processor time, as a fraction of one core. */
  readonly cpuFraction: number;
  readonly residentBytes: number;
}
interface ProcessProbe {
  sample(): ProcessSample;
  close(): void;
}
type Part = "records" | "logs" | "audit" | "uploads" | "setAside" | "ballast";
/** See `MeasuredVolume` in maintenance.proto. */
interface VolumeMeasurement {
  readonly id: string;
  readonly host: string;
  readonly paths: string[];
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly entries: {
    readonly inode: string;
    readonly part: Part;
    readonly bytes: number;
  }[];
}
interface AdmissionLimits {
  /** Hard limit on operations that are running or queued, however fast they are. */
  readonly operationsMax: number;
  /** Limit on the total content bytes that these operations hold. */
  readonly contentBytesMax: number;
}
/** The settings of a DataNode. */
interface DataNodeConfig {
  readonly host: string;
  /** 0 picks any free port. */
  readonly port: number;
  /** host:port at which others reach this node. If empty, the address that it listens on is used. */
  readonly advertise: string;
  /** host:port of the SuperNode. */
  readonly supernode: string;
  /** The id to request at the first start; 0 lets the SuperNode choose. */
  readonly nodeId: number;
  /** Asks the cluster again to accept a store that it has permanently refused. */
  readonly forgiveStore: boolean;
  /** Lets a new node without encryption join a cluster whose DataNodes all encrypt. */
  readonly allowsPlaintext?: boolean;
  /**
   * How long the node waits after a start for all witnesses of its store, before one may do. May be infinite. If
   * undefined, only the nodes of a single machine stop waiting.
   */
  readonly witnessWaitMs: number | undefined;
  /** This node's failure zone. Replicas are spread over as many zones as possible. */
  readonly zone: string;
  /**
   * Nodes with the same machine name never hold the same file. If undefined, nodes that advertise the same host count
   * as one machine.
   */
  readonly machine: string | undefined;
  /**
   * Whether `machine` was generated to group the processes of one service. If so, nodes with the same advertised host
   * still count as one machine.
   */
  readonly isMachineGenerated?: boolean;
  /** How many nodes were started together with this one, itself included. */
  readonly processes: number;
  /** How many of those nodes share this node's volume and `capacityBytes`. Default: all of them. */
  readonly processesOnVolume?: number | undefined;
  /** This node's entry in `--disks`, for display. */
  readonly diskPath?: string | undefined;
  /** This node's share of the files, relative to the others'; 0 means the size of the volume. */
  readonly capacityBytes: number;
  /** A replica that has not answered a vote within this time counts as failed for that vote. */
  readonly voteTimeoutMs: number;
  /** How long the audit log keeps its entries. */
  readonly auditKeepMs: number;
  /** When the audit log exceeds this size, its oldest entries are deleted early. */
  readonly auditBytesMax: number;
  /** Interval between the starts of two scrubs; 0 scrubs only on request. */
  readonly scrubPeriodMs: number;
  /** How long an upload that no version references is kept after its last chunk or renewal. */
  readonly uploadLeaseMs: number;
  /** How long a chunk that is no longer referenced stays readable after its last read. */
  readonly retireAfterMs: number;
  /** How long the cluster must have been in sync before a quarantined chunk that no file needs is deleted. */
  readonly quarantineMs: number;
  /** Fraction of the volume. With less free space than this, new content goes to other nodes. */
  readonly fullBelow: number;
  /** Whether a copy of a chunk that this node has shares its file. If not, the start separates those that do. */
  readonly linksCopies: boolean;
  /** Rate, in files per second, at which expired uploads are checked, and all files with chunks after a scrub. */
  readonly ownersPerSecond: number;
  /** The maximum number of records per second that this node fetches when it catches up with other replicas. */
  readonly catchUpRecordsPerSecond: number;
  /** The same limit for content bytes. */
  readonly catchUpBytesPerSecond: number;
  /** How often replicas are compared when nothing else triggers it. */
  readonly compareEveryMs: number;
  /** Minimum age of a tombstone before it is collected. */
  readonly tombstoneGraceMs: number;
  readonly limits: AdmissionLimits;
}
/** Non-cumulative counts per bucket. The last bucket counts the observations above all bounds. */
interface HistogramCounts {
  readonly counts: ArrayLike<number>;
  readonly sum: number;
}
/** A histogram whose update is a binary search and two additions; prom-client's takes 670 ns. */
declare class Histogram implements HistogramCounts {
  #private;
  /** @param bounds the highest value of each bucket, ascending; one extra bucket counts all larger values */
  constructor(bounds: readonly number[]);
  get counts(): ArrayLike<number>;
  get sum(): number;
  get count(): number;
  /** @param value in the metric's base unit; NaN is ignored */
  observe(value: number): void;
  /** Adds what another histogram with the same bounds has counted. */
  add({ counts, sum }: HistogramCounts): void;
}
type Labels<Name extends string = string> = Readonly<Record<Name, string>>;
/** The arguments that select a series: none if the metric has no labels, otherwise a value for each label. */
type LabelArguments<Name extends string> = [Name] extends [never] ? [] : [Labels<Name>];
/** One metric with all of its series. */
declare class Family<Name extends string, Child> {
  #private;
  /** @param options `known`: the labels of series that exist from the start */
  constructor(
    {
      labels,
      known,
    }: {
      readonly labels?: readonly Name[];
      readonly known?: readonly Labels<Name>[];
    },
    make: () => Child,
  );
  /** The series with these labels, created on first use. Keep the result: a lookup costs more than an update. */
  of(...[labels]: LabelArguments<Name>): Child;
  entries(): Iterable<{
    readonly labels: Labels;
    readonly child: Child;
  }>;
}
interface Sample {
  readonly labels: Labels;
  readonly value: number;
}
interface HistogramSample extends HistogramCounts {
  readonly labels: Labels;
}
type MetricType = "counter" | "gauge" | "histogram";
/** Describes a metric, for documentation and dashboards. */
interface MetricDescription {
  readonly name: string;
  readonly type: MetricType;
  readonly help: string;
  readonly labels: readonly string[];
}
interface MetricOptions<Name extends string> {
  /** `quorumfs_<process>_<what>_<unit>`, in base units (seconds, bytes). Counters end in `_total`. */
  readonly name: string;
  /** A one-sentence description. */
  readonly help: string;
  /** Names of labels, each with a bounded set of values. */
  readonly labels?: readonly Name[];
}
interface CountedOptions<Name extends string> extends MetricOptions<Name> {
  /**
   * Series that exist from the start, at 0. Prometheus' `increase()` ignores a series' initial value, so it would miss
   * an event that creates its series.
   */
  readonly known?: readonly Labels<Name>[];
}
interface ReadOptions<Name extends string> extends MetricOptions<Name> {
  /** Use `counter` for a monotonic value that is counted elsewhere. Default `gauge`. */
  readonly type?: "gauge" | "counter";
  /** Called at each scrape. Returns undefined if the value is currently unknown. */
  readonly read: () => number | undefined | Iterable<Sample>;
}
interface HistogramOptions<Name extends string> extends CountedOptions<Name> {
  /** The highest value of each bucket, ascending. One extra bucket counts all larger values. */
  readonly bounds: readonly number[];
}
interface ReadHistogramOptions<Name extends string> extends HistogramOptions<Name> {
  /** Called at each scrape. `counts` is not cumulative, and has one more element than `bounds`. */
  readonly read: () => Iterable<HistogramSample>;
}
type CounterFamily<Name extends string = never> = Family<Name, Counter>;
type HistogramFamily<Name extends string = never> = Family<Name, Histogram>;
/**
 * The metrics of one process: declared once, updated by plain additions, rendered on request. Nothing is global, so
 * several instances can share a thread, as in the simulator.
 */
declare class Metrics {
  #private;
  /** @param options `log` gets a warning when a metric cannot be read; the other metrics are still served */
  constructor(options?: { readonly log?: Log });
  counter<Name extends string = never>(options: CountedOptions<Name>): CounterFamily<Name>;
  histogram<Name extends string = never>(options: ReadHistogramOptions<Name>): void;
  histogram<Name extends string = never>(options: HistogramOptions<Name>): HistogramFamily<Name>;
  /** Declares a metric whose value is kept elsewhere and read at each scrape. */
  gauge<Name extends string = never>(options: ReadOptions<Name>): void;
  /** In Prometheus' text format. Concurrent callers share one rendering. */
  text(): Promise<string>;
  /** The declared metrics, in the order of declaration. */
  list(): readonly MetricDescription[];
}
/** A monotonic counter. An update is one addition and takes a few nanoseconds; prom-client's takes 170 ns. */
declare class Counter {
  #private;
  get value(): number;
  add(count?: number): void;
}
interface DataKey {
  /** The key's number, which starts at 1 and grows with each rotation. */
  readonly number: number;
  readonly bytes: Uint8Array;
}
declare class DataKeys {
  /** The data keys, oldest first. There are several while data under older keys is being re-encrypted. */
  readonly all: readonly DataKey[];
  /** The key for all new writes. */
  readonly current: DataKey;
  constructor(all: readonly DataKey[]);
  /** @returns undefined if there is no such key (any more) */
  derive(number: number, purpose: string, salt: Uint8Array): Buffer$1 | undefined;
}
/** The result of re-encrypting one batch of rows or files with the current data key. */
interface RewriteStep {
  /** Bytes written. */
  readonly bytes: number;
  /** The fraction of the store checked so far, 0 to 1. */
  readonly share: number;
}
/** A store whose older data can be encrypted while it is used. */
interface Rewritable {
  /**
   * Re-encrypts a batch of data that is unencrypted or uses an old key. Calls must not overlap.
   *
   * @param sharersOf for content files: the places that may share the bytes of this one, and then go on sharing them
   * @returns undefined if nothing is left to do
   * @throws QuorumError
   */
  rewriteSome(sharersOf?: (place: string) => readonly string[]): Promise<RewriteStep | undefined>;
}
interface KeyRingOptions {
  /** The directory of the keys, and of the node's stores. */
  readonly dataDirectory: string;
  /** A further directory with stores of the node. */
  readonly storesDirectory?: string | undefined;
  /** Whether any store is encrypted. If so, the data keys must exist. */
  readonly isEncrypted: boolean;
  /** The operator's key, 32 bytes. */
  readonly key: Uint8Array;
  /** The previous operator key, in case the data keys are still wrapped with it. */
  readonly oldKey?: Uint8Array | undefined;
  readonly log: Log;
}
/** The data keys of a node, in its data directory. */
declare class KeyRing {
  #private;
  private constructor();
  /**
   * Reads the data keys, or creates the first one. If the operator key has changed, rewraps them and adds a new data
   * key, so that the old key and an old copy of the file cannot decrypt new data.
   *
   * @throws QuorumError `permission_denied`: wrong key; `corrupt`; `unavailable`
   */
  static open(options: KeyRingOptions): KeyRing;
  get keys(): DataKeys;
  /** Whether everything is encrypted with the current data key. */
  get isComplete(): boolean;
  /**
   * Records that everything is encrypted with the current data key, and drops the older keys, unless a store that was
   * set aside may need them.
   */
  complete(): void;
  /**
   * Unencrypted stores that were moved to `set-aside-N` before encryption was enabled. The operator should delete them.
   */
  plainStores(): readonly string[];
  /** Idempotent. */
  close(): void;
}
/** Measures how long a disk takes to make something durable. */
interface DiskProbe {
  /**
   * Writes, syncs and removes 4 KiB files one at a time.
   *
   * @returns the milliseconds for each file; fewer entries than requested if time ran out
   * @throws QuorumError `resource_exhausted` (also if another measurement is running), `internal`
   */
  measure(files: number): Promise<readonly number[]>;
}
/** The stores that have been set aside in a data directory. */
interface SetAsideStores {
  usage(): Promise<{
    readonly stores: number;
    readonly bytes: number;
  }>;
  /** Deletes all of them. */
  remove(): Promise<void>;
}
/** Shows that a volume still completes writes. */
interface VolumeProbe {
  readonly directory: string;
  /** Equal for the probes of one file system. */
  readonly device: bigint;
  /** Whether a write is under way, or hangs. */
  readonly isWriting: boolean;
  /** Overwrites one page durably. Hangs if the disk does, and rejects if it fails, but not if it is only full. */
  write(): Promise<void>;
  /** Does not wait for a write, which may hang. Idempotent. */
  close(): void;
}
/** `repair` restores lost redundancy. `upkeep` is everything else, and gives way to it. */
type Priority = "repair" | "upkeep";
interface ThrottleOptions {
  readonly clock: Clock;
  /** Whether clients are queueing up. Default: never. */
  readonly isBusy?: () => boolean;
  /** Whether they have done so lately, for work that can adapt only every few seconds. Default: `isBusy`. */
  readonly wasBusy?: () => boolean;
  /** The operator's rate in bytes per second; 0, the default, leaves it to the throttle. */
  readonly fixedRate?: () => number;
}
declare class Throttle {
  #private;
  readonly isBusy: () => boolean;
  readonly wasBusy: () => boolean;
  constructor({ clock, isBusy, wasBusy, fixedRate }: ThrottleOptions);
  /** Whether the operator has set the limit. */
  get isFixed(): boolean;
  /** The current limit for all jobs together; Infinity if there is none. */
  get bytesPerSecond(): number;
  /** Resolves when one item of this size may be handled, or when `signal` is aborted. */
  spend(priority: Priority, bytes: number, signal: CancelSignal): Promise<void>;
  /** For work that moves no bytes: waits while the node is busy, but no longer than leaves the work its share. */
  rest(workedMs: number, signal: CancelSignal): Promise<void>;
}
interface WorkerOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** The worker's name in the log. */
  readonly name: string;
  /** The longest delay before a retry. Default: 5 s. */
  readonly retryLongestMs?: number;
  /** The delay from the start to the first pass; with Infinity, that waits for a wake-up. Default: none. */
  readonly firstAfterMs?: number;
  readonly onFailure: (reason: string) => void;
  /** Runs one pass. @returns whether all work is done; if not, the pass is retried after a delay */
  readonly work: (signal: AbortSignal) => Promise<boolean>;
}
/** Runs passes one at a time, whenever there may be work. */
declare class Worker {
  #private;
  /** Of the last pass. */
  state: "running" | "done" | "unfinished";
  constructor(options: WorkerOptions);
  /** Idempotent. */
  start(delayMs?: number): void;
  /** Wakes the worker after a delay, or earlier if another call has asked for that. */
  wakeWithin(delayMs: number, timers?: Pick<Clock, "after">): void;
  /** Runs a pass now, or after the current one. */
  wake(): void;
  /** Idempotent. */
  close(): Promise<void>;
}
/** An amount of work. A job that does not know one of the two leaves it out. */
interface Work {
  readonly items?: number;
  readonly bytes?: number;
}
interface Backlog extends Work {
  /** Stopped by the operator. */
  readonly isPaused?: boolean;
  /** For a backlog that is counted in other units than the rate; 0 if unknown. */
  readonly remainingMs?: number;
  /** What blocks the work right now; empty if nothing does. */
  readonly obstacle?: string;
}
/** A job's own upper limits, which apply besides the throttle's. */
interface JobLimit {
  readonly itemsPerSecond?: number;
  readonly bytesPerSecond?: number;
}
interface JobOptions {
  readonly name: string;
  readonly priority: Priority;
  readonly throttle: Throttle;
  readonly clock: Clock;
  readonly log: Log;
}
/** One kind of background work on a node: runs its passes, paces them, and keeps what the operator is shown of them. */
declare class Job {
  #private;
  /** Upkeep drops to a fifth of these while the node is busy. */
  limit: () => JobLimit;
  readonly workers: Worker[];
  constructor(options: JobOptions);
  get status(): JobStatus;
  /** A worker for this job, which starts and closes with the node's jobs. Its name defaults to the job's. */
  worker(
    options: Pick<WorkerOptions, "work" | "retryLongestMs" | "firstAfterMs"> & {
      name?: string;
    },
  ): Worker;
  /** Adds a source of the backlog. It must be cheap to read. */
  watch(backlog: () => Backlog): void;
  /** Tells the operator what keeps this job from finishing. An empty reason is ignored. */
  fail(reason: string): void;
  /** Counts one step of work, and resolves when the next may start, or when `signal` is aborted. Calls may overlap. */
  spend(bytes: number, signal: CancelSignal, items?: number): Promise<void>;
  /** Counts work that {@link spend} has not counted. */
  count({ items, bytes }: Work): void;
  /** Call it regularly in a scan. Waits while the node is busy, up to four times as long as the work took. */
  yieldToClients(signal: CancelSignal): Promise<void>;
}
/** All kinds of background work, in the order in which the operator sees them. */
declare const priorities: {
  readonly "catch-up": "repair";
  readonly chunks: "repair";
  readonly takeover: "repair";
  readonly damage: "repair";
  readonly digests: "repair";
  readonly leaving: "upkeep";
  readonly coding: "upkeep";
  readonly "owner-checks": "upkeep";
  readonly tombstones: "upkeep";
  readonly "deleted-buckets": "upkeep";
  readonly inventory: "upkeep";
  readonly "deleted-chunks": "upkeep";
  readonly "change-logs": "upkeep";
  readonly quarantine: "upkeep";
  readonly "spare-records": "upkeep";
  readonly scrub: "upkeep";
  readonly encryption: "upkeep";
};
type JobName = keyof typeof priorities;
/** A node's background jobs, and the one throttle that they share. */
declare class Jobs {
  #private;
  readonly throttle: Throttle;
  constructor(
    options: ThrottleOptions & {
      readonly log: Log;
    },
  );
  get status(): readonly JobStatus[];
  get(name: JobName): Job;
  /** Starts the workers that have not been started yet. */
  start(): void;
  /** Waits for the running passes to end. Waking a worker has no effect afterwards. Idempotent. */
  close(): Promise<void>;
}
/** Measures commit latency, the size of commit groups, and reads. */
declare class StoreMeter {
  readonly seconds: Histogram;
  readonly writes: Histogram;
  bytes: number;
  /** Reads of the tables that may have gone to the disk. */
  readonly reads: {
    prefetched: number;
    blocking: number;
  };
  /** How much of each kind is encrypted with the current key, 0 to 1; undefined if the node does not encrypt. */
  encrypted:
    | {
        readonly records: number;
        readonly chunks: number;
      }
    | undefined;
  /** Records a group of commits that has become durable. */
  committed(group: { readonly writes: number; readonly bytes: number; readonly elapsedMs: number }): void;
}
interface ReencryptionOptions {
  readonly records: Rewritable;
  readonly chunks: Rewritable;
  readonly spare?: Rewritable | undefined;
  readonly keyRing: Pick<KeyRing, "isComplete" | "complete" | "plainStores">;
  readonly meter: StoreMeter;
  /** Knows which chunk files are missing. They need their old key if their volume returns. */
  readonly node: {
    readonly lostChunks: number;
    readonly isTakingInventory?: boolean;
    sharersOf?(place: string): readonly string[];
    /** Resolves once the links have been compared with the files. */
    readonly linksChecked?: Promise<void>;
    readonly room?: {
      readonly isReserveInUse: boolean;
    };
  };
  readonly jobs: Jobs;
  readonly clock: Clock;
  readonly log: Log;
}
type EventFields = Readonly<Record<string, string | number>>;
/** The kinds of events that DataNodes emit. */
declare const nodeEventKinds: readonly [
  "node.full",
  "node.has-room",
  "node.disk-failed",
  "node.forked",
  "file.conflict",
  "node.set-aside",
  "node.restored",
  "node.chunks-lost",
  "store.rebuilt",
  "records.lost",
  "loss.accepted",
  "records.restored",
  "quarantine.filled",
  "quarantine.emptied",
  "clock.wrong",
  "clock.corrected",
  "expiry.paused",
  "expiry.resumed",
  "repair.started",
  "repair.completed",
  "damage.found",
  "damage.repaired",
  "scrub.started",
  "scrub.completed",
  "overload.refusing",
  "overload.over",
];
type NodeEventKind = (typeof nodeEventKinds)[number];
/** An event that happened before the node started, and so could not be reported yet. */
interface EarlierEvent {
  readonly kind: NodeEventKind;
  readonly message: string;
  readonly fields?: EventFields;
}
/** The place of the spare. Its methods throw QuorumError. */
interface SpareDirectory {
  exists(): boolean;
  /** Opens or creates the spare. The caller closes it. */
  open(onDamage: () => void): Disk & Rewritable;
  remove(): void;
  /** Moves the closed spare into the quarantine. */
  setAside(): void;
}
/** The port through which the audit log reads and writes its files. */
interface AuditFiles {
  /** False while the last room on the volume must be left to the store. Cheap. Absent: there is always room. */
  readonly hasRoom?: () => boolean;
  /** Lists the files, sorted by name. */
  list(): Promise<
    readonly {
      readonly name: string;
      readonly bytes: number;
    }[]
  >;
  /** Returns fewer bytes at the end of the file, and none if the file does not exist. */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /** Resolves when the bytes are durable. Offset 0 creates the file. A failed write can be retried. */
  write(name: string, offset: number, bytes: Uint8Array): Promise<void>;
  truncate(name: string, bytes: number): Promise<void>;
  remove(name: string): Promise<void>;
  /** Undefined if entries are stored unencrypted. */
  readonly cipher: AuditCipher | undefined;
}
/** Encrypts entries, which contain user and file names. */
interface AuditCipher {
  /** It goes with a log that is handed over. */
  readonly key: Uint8Array;
  encrypt(text: Uint8Array): string;
  /** @returns undefined if it was encrypted with another key */
  decrypt(text: string): string | undefined;
}
/** Diagnostics of the machine that a DataNode runs on. */
interface Checkup {
  readonly processFacts: () => ProcessFacts;
  readonly diskProbe: DiskProbe;
  readonly probePort?: PortProbe;
}
interface NodeVolumes {
  readonly volumes: VolumeMeasurement[];
  /** The ids of the volumes with the chunks, and with the store. */
  readonly chunkVolume: string;
  readonly recordVolume: string;
}
/** Samples the resource usage of this process. */
interface Probe {
  sample(): {
    /** 99th percentile since the previous sample. */
    readonly eventLoopDelayMs: number;
    /** Fraction of one core. */
    readonly cpuFraction: number;
    readonly residentBytes: number;
  };
}
/** The volumes of the record store and of the chunks, which may be the same. */
interface VolumeProbes {
  readonly records: Pick<VolumeProbe, "directory" | "device" | "write">;
  readonly chunks: Pick<VolumeProbe, "directory" | "device" | "write">;
}
/** The settings and dependencies of a DataNode. */
interface DataNodeOptions {
  readonly config: DataNodeConfig;
  readonly network: Network;
  /** The id in the certificate that `network` presents; undefined if the node uses plaintext. */
  readonly certificateId?: string | undefined;
  /** Serves all callers without TLS, whatever the cluster requires. Default: false. */
  readonly insecure?: boolean;
  /** Whether `disk` and `content` encrypt, which the node reports to the cluster. Default: false. */
  readonly encrypts?: boolean;
  /** The stores whose data is to be encrypted with the current key; undefined without a key. */
  readonly encryption?: Pick<ReencryptionOptions, "records" | "chunks" | "keyRing" | "meter"> | undefined;
  /** The caller closes it; closing the node does not. */
  readonly disk: Disk;
  /** An id without spaces that changes when the files of `disk` are copied. Without it, copies look like originals. */
  readonly storeOrigin?: string;
  /** Chunk files, on any volume. The caller closes them, like `disk`. */
  readonly content: ContentFiles;
  /** If set, capacity and free space are those of `content`, and `disk` is reported apart. Default: false. */
  readonly hasMetadataDirectory?: boolean;
  /** Of the volume with the chunks. Without it, the node counts as the only one there, but for its `processes`. */
  readonly volumeId?: string;
  /** The caller closes them. Without them, the node does not notice a disk that hangs. */
  readonly volumes?: VolumeProbes;
  /** The stores that earlier runs have set aside. Without it, they do not count as part of the quarantine. */
  readonly setAsideStores?: SetAsideStores;
  /** Where the node keeps spare records while it holds the only copy of files. Without it, it keeps none. */
  readonly spareDirectory?: SpareDirectory;
  /** Audit log files. Without them the node refuses operations that a bucket requires to be audited. */
  readonly auditFiles?: AuditFiles;
  /** The cluster's certificate authority, in PEM. Without it, the audit log has the console's address for its users. */
  readonly authority?: () => string | undefined;
  readonly clock: Clock;
  readonly random: Random;
  /** Samples this process's CPU use, memory and event loop delay. */
  readonly probe: Probe;
  /** Without it the node reports no machine diagnostics. */
  readonly checkup?: Checkup;
  /** Without it the node does not report what takes its space. */
  readonly measureVolumes?: () => Promise<NodeVolumes>;
  readonly log: Log;
  /** Where spans go; default: nowhere. */
  readonly tracer?: Tracer;
  /** Software version, shown in node lists. */
  readonly version: string;
  /** Where the node's metrics are declared; they are read as long as it runs. Default: nowhere. */
  readonly metrics?: Metrics;
  /** Receives commit statistics from `disk`, for the metrics. */
  readonly storeMeter?: StoreMeter;
  /** False turns off operation counting, in order to measure its overhead. */
  readonly countsOperations?: boolean;
  /** host:port of this process's HTTP metrics; empty (the default) if it serves none. */
  readonly metricsAddress?: string;
  /** Events from before this start that must be reported. */
  readonly earlierEvents?: readonly EarlierEvent[];
  /** Ends the wait for the SuperNode at the very first start. */
  readonly signal?: CancelSignal;
  /**
   * Called at most once, when the node cannot continue because a disk write failed or the cluster refuses it. The node
   * acknowledges nothing more: close it, and exit if it has its own process. If `details.storeFault` is set, start it
   * again to learn whether the store may be set aside.
   */
  readonly onFatal: (error: QuorumError) => void;
  /** Called at most once, when the node has left its cluster as requested. Its data is no longer needed. Close it. */
  readonly onLeft?: () => void;
}
/** A SuperNode's settings. */
interface SuperNodeConfig {
  readonly host: string;
  /** 0 takes any free port. */
  readonly port: number;
  /**
   * host:port under which others reach this SuperNode when there are several. If empty, the address that it listens on
   * is used.
   */
  readonly advertise?: string;
  /** host:port of SuperNodes whose cluster this one joins if its store is empty. */
  readonly join?: readonly string[];
  /** Joins without a vote, until an operator gives it one. */
  readonly spare?: boolean;
  /** With `reseedFrom`, after a majority of several SuperNodes was lost: the generation of the new group. */
  readonly generation?: number;
  /**
   * N, the number of DataNodes that hold each file, for a new cluster; later only a layout change alters it. 0 means
   * the stored value, or 3 for a new cluster.
   */
  readonly replicas: number;
  /**
   * How many machines, or disks of a single one, a new cluster survives losing. It gets the default scheme for that,
   * and the N unless `replicas` is given. Default: 0, which means N copies.
   */
  readonly survives?: number;
  /** Whether nobody has asked for `survives`, so that neither N nor an existing cluster need meet it. */
  readonly isSurvivesImplied?: boolean;
  /** The number of partitions; fixed at creation. Fewer are cheaper, but spread the files less evenly. */
  readonly partitions: number;
  /** How many DataNodes must have joined before files are spread over them; 0 means as many as there are replicas. */
  readonly initialNodes: number;
  /** Whether a new cluster has the bucket `files`. Default: true. */
  readonly hasFirstBucket?: boolean;
  /** New buckets treat policies and leading slashes as MinIO does. Default: false. */
  readonly hasMinioRules?: boolean;
  /** A DataNode that is silent for this long is suspect. */
  readonly suspectAfterMs: number;
  /** A DataNode that is silent for this long is down. */
  readonly downAfterMs: number;
  /** A DataNode that is down for this long is removed from the layout, if enough others are up. 0 turns this off. */
  readonly deadAfterMs: number;
  /** A DataNode may join at a new address once the old one has been silent for this long. Default: 30 s; 0 in `startCluster`. */
  readonly movedAfterMs?: number;
  /**
   * host:port of DataNodes to rebuild the store from, if it is behind their view of the cluster. If empty, the store is
   * never rebuilt.
   */
  readonly reseedFrom: readonly string[];
  /** With `reseedFrom`: the numbers of DataNodes that are gone for good, and are declared lost. */
  readonly reseedLost?: readonly number[];
  /** How often watchers are sent the nodes' load. */
  readonly loadsEveryMs: number;
  /** How long deleting a bucket waits for the DataNodes to learn of it. */
  readonly deletionTimeoutMs: number;
  /** The length of a day in lifecycle rules. Only tests shorten it. */
  readonly lifecycleDayMs: number;
}
/** A running console. */
interface Console extends AsyncDisposable {
  /** `http://127.0.0.1:7080`. */
  readonly url: string;
  /** `host:port`, with the real port. */
  readonly address: string;
  /** Ends all connections, and any running workload. Idempotent. */
  close(): Promise<void>;
}
/** The first SuperNode, or a further one: `supernode-2`, `supernode-3`, and so on. */
type SuperNodeParty = "supernode" | `supernode-${number}`;
/** A member of a local cluster: DataNode 1 to N by its number, a SuperNode, the S3 gateway, or all clients together. */
type Party = number | SuperNodeParty | "gateway" | "client";
/** @param index counts from 0 */
export declare function superNodeParty(index: number): SuperNodeParty;
export declare function partyName(party: Party): string;
/** Which messages a fault applies to. An omitted side matches every party. */
interface Direction {
  readonly from?: Party | readonly Party[];
  readonly to?: Party | readonly Party[];
}
/** How many messages to drop: a fraction of all (0 to 1), or the next `count`. */
type DropOptions = Direction &
  (
    | {
        readonly fraction: number;
      }
    | {
        readonly count: number;
      }
  );
interface DelayOptions extends Direction {
  readonly delayMs: number;
  /** Maximum extra delay, chosen at random per message. Order within a stream is still preserved. */
  readonly jitterMs?: number;
}
/** A handle to an injected fault. */
interface Fault {
  /** How many messages the fault has affected so far. */
  readonly hits: number;
  /** Removes the fault. Idempotent; `heal()` removes all faults. */
  end(): void;
}
/** What happens to one message. */
type Verdict =
  | {
      readonly kind: "pass";
    }
  /** Only this message is lost. */
  | {
      readonly kind: "lose";
    }
  /** The link is down: nothing arrives until the fault ends, and the connection breaks. */
  | {
      readonly kind: "cut";
    }
  | {
      readonly kind: "delay";
      readonly delayMs: number;
    };
declare class FaultTable {
  #private;
  constructor(random: Random);
  /** Blocks all traffic from `from` to `to`. */
  cut(direction: Direction): Fault;
  drop(options: DropOptions): Fault;
  delay(options: DelayOptions): Fault;
  /** Removes every fault. */
  heal(): void;
  /** Decides what happens to a message. If several rules match, the most severe verdict wins. */
  judge(from: Party, to: Party): Verdict;
  isCut(from: Party, to: Party): boolean;
  /** Calls `listener` after every change. Returns a function that unsubscribes. */
  watch(listener: () => void): () => void;
}
/** The dependencies that all members share. */
interface MemberDeps {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly faults: FaultTable;
  readonly parties: Map<string, Party>;
}
/** The dependencies that a member's service starts with. */
interface ServicePorts {
  readonly network: Network;
  readonly disk: Disk;
  /** Opens the content files at the path that the binary uses. Call it once; the member closes them. */
  readonly openContent: () => ContentFiles;
  readonly clock: Clock;
  readonly random: Random;
  readonly probe: ProcessProbe;
  readonly log: Log;
  /** Aborted to cancel the start. */
  readonly signal: AbortSignal;
  /** What has happened to a DataNode's store before this start. */
  readonly earlierEvents: NonNullable<DataNodeOptions["earlierEvents"]>;
  /** Called when the service hits a fatal error. */
  readonly onFatal: (error: QuorumError) => void;
  /** Called when the node has left the cluster. */
  readonly onLeft: () => void;
}
interface MemberOptions {
  readonly party: Party;
  /** `host:port`, the same at every start. */
  readonly address: string;
  readonly directory: string;
  /** The store's folder in `directory`. The binary uses the same one, so either can open the other's data. */
  readonly store: "control" | "records";
  readonly deps: MemberDeps;
  readonly start: (ports: ServicePorts) => Promise<Service>;
}
/** A running SuperNode or DataNode. */
interface Service {
  /** DataNodes only: the id in the cluster. */
  readonly nodeId?: number;
  /** SuperNodes only. */
  readonly isLeader?: boolean;
  close(): Promise<void>;
}
declare class Member {
  #private;
  readonly party: Party;
  readonly address: string;
  readonly directory: string;
  constructor(options: MemberOptions);
  get running(): boolean;
  /** The node's id in the cluster; undefined while it is stopped. */
  get nodeId(): number | undefined;
  get isLeader(): boolean;
  /** Why the member stopped on its own. */
  get failure(): QuorumError | undefined;
  /** Does nothing if the member is already running. */
  start(): Promise<void>;
  /** Stops gracefully: finishes pending work, then closes the connections and the disk. */
  stop(): Promise<void>;
  /**
   * Simulates kill -9: from this call on, the member sends no message and none of its timers fires. Writes already
   * handed to the operating system may reach the disk. Resolves when its port and disk are released.
   */
  kill(): Promise<void>;
}
/** What an S3 client needs, under the names of the AWS SDK's configuration. */
interface ClusterS3 {
  /** `http://127.0.0.1:PORT`. */
  readonly endpoint: string;
  readonly region: string;
  readonly credentials: {
    readonly accessKeyId: string;
    readonly secretAccessKey: string;
  };
  readonly forcePathStyle: true;
}
/** One of the cluster's DataNodes. */
interface LocalNode {
  /** The number that `kill`, `restart` and other methods take. Nodes are numbered from 1, in order of creation. */
  readonly id: number;
  /**
   * The node's id in the cluster and the SDK. Equals `id` unless the node rejoined with an empty or outdated disk and
   * got a new one. Undefined while the node is stopped.
   */
  readonly nodeId: number | undefined;
  /** `host:port`, the same after a restart. */
  readonly address: string;
  readonly dataDir: string;
  readonly running: boolean;
  /** Why the node stopped on its own: a disk write failed, or the cluster rejected it. */
  readonly failure: QuorumError | undefined;
}
/** One of the cluster's SuperNodes. */
interface LocalSuperNode {
  /** The name to pass to `kill`, `restart` and `partition`. */
  readonly id: SuperNodeParty;
  /** `host:port`, the same after a restart. */
  readonly address: string;
  readonly dataDir: string;
  readonly running: boolean;
  /**
   * Whether this SuperNode believes that it leads. A partitioned leader takes a moment to notice that it no longer
   * does.
   */
  readonly leader: boolean;
}
interface PartitionOptions {
  /** Only messages from the first group to the second are lost. Default: both ways. */
  readonly oneWay?: boolean;
}
interface AddNodeOptions {
  /** Default: the next one of the cluster's `zones`. */
  readonly zone?: string;
  /** Determines the node's share of the files. Default: the size of the volume, as for the other nodes. */
  readonly capacityBytes?: number;
}
/** A copy of a node's disk; see `snapshotDisk`. */
interface DiskSnapshot {
  readonly directory: string;
}
/** The contents of a replacement disk: empty, or an earlier snapshot, as after a restore from backup. */
type ReplacedDisk =
  | "empty"
  | {
      readonly snapshot: DiskSnapshot;
    };
interface ClusterParts {
  readonly deps: MemberDeps;
  readonly superNodes: readonly Member[];
  readonly dataNodes: readonly Member[];
  /** Creates another DataNode with this number, on its own port. */
  readonly makeNode: (id: number, options: AddNodeOptions) => Promise<Member>;
  readonly startConsole: (options?: ClusterConsoleOptions) => Promise<Console>;
  readonly dataDir: string;
  readonly seed: number;
  readonly removeData: () => Promise<void>;
}
/** A cluster in this process. Close it, or let `await using` do so. */
declare class LocalCluster implements AsyncDisposable {
  #private;
  /** Use `startCluster`. */
  constructor(parts: ClusterParts);
  get nodes(): readonly LocalNode[];
  get superNodes(): readonly LocalSuperNode[];
  /** Waits until there is exactly one leader and returns it: `await cluster.kill(await cluster.leader())`. */
  leader(): Promise<SuperNodeParty>;
  /** `host:port` of the SuperNodes, for `connect({ endpoints })` and for the command line. */
  get endpoints(): readonly string[];
  /** `http://127.0.0.1:PORT`, if the cluster was started with a console. */
  get consoleUrl(): string | undefined;
  /** Starts the console, as `startCluster({ console: true })` does, and returns its URL. */
  openConsole(options?: ClusterConsoleOptions): Promise<string>;
  /**
   * The S3 endpoint, and a key with all rights, as the AWS SDK takes them: `new S3Client(cluster.s3)`.
   *
   * @throws QuorumError `invalid_argument` if the cluster was started without `s3: true`
   */
  get s3(): ClusterS3;
  /** Starts the S3 gateway, as `startCluster({ s3: true })` does. Faults that name "client" apply to it. */
  openS3(): Promise<ClusterS3>;
  get dataDir(): string;
  /** The seed for random faults. Pass it to `startCluster` to reproduce them. */
  get seed(): number;
  /** Opens a client that is closed with the cluster. Faults that name "client" apply to it. */
  client(options?: Omit<ConnectOptions, "endpoints" | "network">): Promise<QuorumFs>;
  /** Simulates kill -9: the member stops at once, without flushing or answering. Resolves when it has stopped. */
  kill(member: number | SuperNodeParty): Promise<void>;
  /** Stops a member gracefully. */
  stop(member: number | SuperNodeParty): Promise<void>;
  /** Starts a member with its previous address and data. A running member is stopped first. */
  restart(member: number | SuperNodeParty): Promise<void>;
  /**
   * Starts another DataNode, and resolves when the SuperNode sees it up. Its share of the data moves to it afterwards.
   *
   * @throws QuorumError if it fails to start; it then remains a stopped member, and `restart` tries again
   */
  addNode(options?: AddNodeOptions): Promise<LocalNode>;
  /** Stops a DataNode, copies its disk and starts it again. The copy is removed with the cluster's data. */
  snapshotDisk(id: number): Promise<DiskSnapshot>;
  /**
   * Kills a DataNode, gives it an empty disk or an earlier snapshot, and starts it. This simulates a lost disk or a
   * restore from backup. The node does not vote under its old id; it joins under a new one.
   */
  replaceDisk(id: number, disk: ReplacedDisk): Promise<void>;
  /**
   * Cuts the network between two groups until `heal()`: messages are lost, open connections break and new ones fail. A
   * number names a DataNode, "supernode", "supernode-2" and so on name a SuperNode, and "client" names all clients.
   */
  partition(groupA: readonly Party[], groupB: readonly Party[], options?: PartitionOptions): Fault;
  /** Drops individual messages (requests, responses, stream frames) while connections stay up. */
  dropMessages(options: DropOptions): Fault;
  /** Delays messages. Order within a stream is preserved. */
  delayMessages(options: DelayOptions): Fault;
  /** Removes all network faults. Does not restart killed members. */
  heal(): void;
  /**
   * Polls a condition every 20 ms until it holds. A condition that throws counts as false.
   *
   * @throws QuorumError `unavailable` after `timeoutMs` (default 10,000), with `what` in its message
   */
  waitUntil(what: string, condition: () => boolean | Promise<boolean>, timeoutMs?: number): Promise<void>;
  /** How many DataNodes report holding the newest version of a file; 0 if none has the file. */
  replicaCount(name: string): Promise<number>;
  /** Resolves when there is a layout and the SuperNode sees every running DataNode as up. */
  ready(timeoutMs?: number): Promise<void>;
  /** Stops everything, closes all clients, removes temporary data. Idempotent. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
interface StartClusterOptions {
  /** Number of DataNodes, 1 to 50; default 3. */
  readonly nodes?: number;
  /** SuperNodes: 1, 3 or 5; default 1. */
  readonly superNodes?: number;
  /** The replication factor N; default 3, or `nodes` if that is less. */
  readonly replicas?: number;
  /** A data directory that is kept. Default: a temporary directory that `close()` removes. */
  readonly dataDir?: string;
  /** Default: silent. */
  readonly log?: Log;
  /** Receives the DataNodes' spans; clients take their own tracer. Default: no tracing. */
  readonly tracer?: Tracer;
  /** Seeds the random faults, such as `dropMessages({ fraction })`. Default: a random seed; see `cluster.seed`. */
  readonly seed?: number;
  /** DataNodes that stay stopped until `restart`. A new cluster does not finish forming until then. */
  readonly initiallyStopped?: readonly number[];
  /** Overrides for the DataNode configuration, such as shorter leases. */
  readonly dataNode?: Omit<Partial<DataNodeConfig>, "host" | "port" | "advertise" | "nodeId" | "supernode">;
  /** Overrides for the SuperNode configuration, such as faster failure detection. */
  readonly superNode?: Omit<Partial<SuperNodeConfig>, "host" | "port" | "replicas" | "initialNodes">;
  /** DataNodes are assigned to these zones round-robin. Default: a single zone. */
  readonly zones?: readonly string[];
  /** Serves the console on a free port, even while the SuperNode is down; see `cluster.consoleUrl`. Default: off. */
  readonly console?: boolean | ClusterConsoleOptions;
  /** Serves S3 over plain HTTP on a free port; see `cluster.s3`. Default: off. */
  readonly s3?: boolean;
  /** Timeout for the whole start; default 20,000. */
  readonly timeoutMs?: number;
}
interface ClusterConsoleOptions {
  /** The access token that the console requires. Default: none. */
  readonly token?: string;
  /** The directory of the built web page. */
  readonly pageDirectory?: string;
}
/**
 * Starts a SuperNode and DataNodes in this process, on free loopback ports, and resolves when writes are accepted.
 * It runs the real code (the services, gRPC, LMDB with fsync), but in one process, and with a network that
 * can be told to misbehave. Made for tests:
 *
 * ```ts
 * await using cluster = await startCluster({ nodes: 3 });
 * const client = await cluster.client();
 * await cluster.kill(2);
 * await client.put("files/state.json", "{}"); // two of three votes are a quorum
 * ```
 *
 * @throws QuorumError `invalid_argument`; `unavailable` if it is not ready in time
 */
export declare function startCluster(options?: StartClusterOptions): Promise<LocalCluster>;
/** Finds `count` consecutive free ports and returns the first. */
export declare function freePorts(options: { host: string; count: number; random: Random }): Promise<number>;
interface TemporaryDirectory {
  readonly path: string;
  /** Removes the directory and its contents. Idempotent. */
  remove(): Promise<void>;
  /** Keeps the directory after this process exits. */
  keep(): void;
}
/**
 * Creates a private directory that is removed, at the latest, when this process exits.
 *
 * @param parent created if missing, and never removed; default: the system's temporary directory
 *
 * @throws QuorumError `unavailable`
 */
export declare function temporaryDirectory(prefix: string, parent?: string): Promise<TemporaryDirectory>;
/** Copies a directory to `to`, replacing anything already there. */
export declare function copyDirectory(from: string, to: string): Promise<void>;
export declare function removeDirectory(path: string): Promise<void>;
/**
 * Polls `condition` until it holds. A condition that throws counts as false.
 *
 * @param what describes the condition in the error: "the file is on three nodes again"
 *
 * @throws QuorumError `unavailable` after `timeoutMs`, with the last error from `condition` as its cause
 */
export declare function waitUntil(options: {
  readonly what: string;
  readonly condition: () => boolean | Promise<boolean>;
  readonly timeoutMs: number;
  readonly clock: Clock;
}): Promise<void>;
/** The script of one of our binaries, whether installed or in a clone. */
export declare function binaryScript(component: "supernode" | "datanode" | "s3" | "client"): string;
interface ProcessMemberOptions {
  readonly party: Party;
  readonly address: string;
  readonly directory: string;
  readonly logFile: string;
  /** The binary's script. */
  readonly script: string;
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>> | undefined;
  readonly clock: Clock;
  /** Called when the process exits without being asked to. `wasReady` is false if it was still starting. */
  readonly onUnexpectedExit: (member: ProcessMember, exit: Exit, wasReady: boolean) => void;
}
/** A cluster member that runs as a child process. Each restart creates a new process. */
export declare class ProcessMember {
  #private;
  readonly party: Party;
  /** `host:port`. */
  readonly address: string;
  readonly directory: string;
  readonly logFile: string;
  constructor(options: ProcessMemberOptions);
  /** The command line for starting it by hand. */
  get command(): string;
  get running(): boolean;
  /** Undefined while the member is not running. */
  get pid(): number | undefined;
  /** Set for a SuperNode that serves the console. */
  get consoleUrl(): string | undefined;
  /** Resolves when the process is ready, or rejects with the reason it failed to start. */
  start(environment?: Readonly<Record<string, string>>): Promise<void>;
  get paused(): boolean;
  /** Sends SIGSTOP. The process freezes, but its connections stay open and the kernel still accepts data for it. */
  pause(): void;
  /** Sends SIGCONT. The process continues where it was paused. */
  resume(): void;
  /** Stops the process gracefully, or kills it after the grace period. Resolves when it has exited. */
  stop(): Promise<void>;
  /** Sends SIGKILL. The process is not restarted automatically. */
  kill(): Promise<void>;
}
export type {
  AddNodeOptions,
  ClusterConsoleOptions,
  ClusterS3,
  DelayOptions,
  Direction,
  DiskSnapshot,
  DropOptions,
  Exit,
  Fault,
  LocalCluster,
  LocalNode,
  LocalSuperNode,
  PartitionOptions,
  Party,
  ReplacedDisk,
  StartClusterOptions,
  SuperNodeParty,
  TemporaryDirectory,
};
