/** The cluster's activity, which the event stream sends once a second. */

export type OperationKind = "get" | "stat" | "put" | "delete" | "list";

/** The cluster's activity in one second. */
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
  /** The buckets with traffic in this second, the busiest first. Not kept in the history. */
  readonly buckets?: readonly BucketTraffic[];
  /** An estimate of the 10 busiest files, the busiest first. Not kept in the history. */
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

export type NodeState = "up" | "suspect" | "waiting" | "down";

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
  readonly records: number;
  readonly chunkBytes: number;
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
