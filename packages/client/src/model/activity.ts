import {
  type Activity,
  type ActivitySample as WireSample,
  type NodeSample,
  OperationKind as WireKind,
} from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { addBuckets, addFigures, addHotFiles, addOperations, kindsFrom, latencyOf } from "./activity-totals.js";
import { type NodeInfo, type NodeLoadInfo, toLoadInfo, toNodeState } from "./node.js";

/** The kinds of operations that DataNodes count. */
export const operationKinds = ["get", "stat", "put", "delete", "list"] as const;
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

const wireKinds: Readonly<Record<OperationKind, WireKind>> = {
  get: WireKind.OPERATION_KIND_GET,
  stat: WireKind.OPERATION_KIND_STAT,
  put: WireKind.OPERATION_KIND_PUT,
  delete: WireKind.OPERATION_KIND_DELETE,
  list: WireKind.OPERATION_KIND_LIST,
};

export function toActivitySample(sample: WireSample, isHistory: boolean): ActivitySample {
  const nodes = sample.nodes.map(toNodeActivity).sort((a, b) => a.node - b.node);
  return {
    at: wallDate(sample.atMs),
    seconds: 1,
    isHistory,
    total: addFigures(nodes.map((figures) => ({ figures, weight: 1 }))),
    nodes,
    buckets: addBuckets(sample.nodes.map(({ activity }) => ({ buckets: bucketsOf(activity), weight: 1 }))),
    hotFiles: addHotFiles(sample.nodes.flatMap(({ activity }) => activity?.hotFiles ?? [])),
  };
}

function toNodeActivity({ node, state, load, activity }: NodeSample): NodeActivity {
  return {
    node,
    state: toNodeState(state),
    isHeard: activity !== undefined,
    load: load && toLoadInfo(load),
    ...figuresOf(activity),
  };
}

function figuresOf(activity: Activity | undefined): ActivityFigures {
  const seconds = secondsOf(activity);
  const kinds = kindsFrom((kind) => operationsOf(activity, wireKinds[kind]));
  const { chunkBytesRead = 0, chunkBytesWritten = 0, buckets = [] } = activity ?? {};
  return {
    ...addOperations(Object.values(kinds).map((figures) => ({ figures, weight: 1 }))),
    kinds,
    bytesReadPerSecond: buckets.reduce((sum, { bytesRead }) => sum + bytesRead, chunkBytesRead) / seconds,
    bytesWrittenPerSecond: buckets.reduce((sum, { bytesWritten }) => sum + bytesWritten, chunkBytesWritten) / seconds,
  };
}

function operationsOf(activity: Activity | undefined, kind: WireKind): OperationFigures {
  const seconds = secondsOf(activity);
  const {
    answered = 0,
    failed = 0,
    refused = 0,
    latencyCounts = [],
  } = activity?.operations.find((each) => each.kind === kind) ?? {};
  return {
    answered,
    failed,
    refused,
    operationsPerSecond: (answered + failed + refused) / seconds,
    errorsPerSecond: failed / seconds,
    refusalsPerSecond: refused / seconds,
    latency: latencyOf(latencyCounts),
    latencyCounts,
  };
}

/** The interval defaults to one second if the node does not report it. */
function secondsOf(activity: Activity | undefined): number {
  return (activity?.spanMs || 1000) / 1000;
}

function bucketsOf(activity: Activity | undefined): readonly BucketActivity[] {
  const seconds = secondsOf(activity);
  return (activity?.buckets ?? []).map(({ bucket, reads, writes, lists, failed, bytesRead, bytesWritten }) => ({
    bucket,
    reads,
    writes,
    lists,
    failed,
    readsPerSecond: reads / seconds,
    writesPerSecond: writes / seconds,
    listsPerSecond: lists / seconds,
    errorsPerSecond: failed / seconds,
    bytesReadPerSecond: bytesRead / seconds,
    bytesWrittenPerSecond: bytesWritten / seconds,
  }));
}
