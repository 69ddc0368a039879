import {
  type Activity,
  type ActivitySample as WireSample,
  type NodeSample,
  OperationKind as WireKind,
} from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { addBuckets, addFigures, addHotFiles, addOperations, kindsFrom, latencyOf } from "./activity-totals.js";
import { type NodeInfo, type NodeLoadInfo, toLoadInfo, toNodeState } from "./node.js";

/** What clients ask of DataNodes. */
export const operationKinds = ["get", "stat", "put", "delete", "list"] as const;
export type OperationKind = (typeof operationKinds)[number];

/** What a cluster did in one second, or in a longer span of time made of such. */
export interface ActivitySample {
  /** The end of that time, by the SuperNode's wall clock. */
  readonly at: WallDate;
  /** How long it was: 1 as a rule, more in what {@link summarizeActivity} made. */
  readonly seconds: number;
  /** One of those that came first, from before anybody asked. */
  readonly isHistory: boolean;
  /** Of all nodes. Rates are the sums of theirs. */
  readonly total: ActivityFigures;
  /** All members, by id. */
  readonly nodes: readonly NodeActivity[];
  /** The busiest first; at most 100 of each node, those without any activity left out. */
  readonly buckets: readonly BucketActivity[];
  /** The busiest first, at most 10 of each node; an estimate. */
  readonly hotFiles: readonly HotFile[];
}

/** What one DataNode did. */
export interface NodeActivity extends ActivityFigures {
  readonly node: number;
  readonly state: NodeInfo["state"];
  /** Whether it said what it did; if not, all of its figures are 0. */
  readonly isHeard: boolean;
  /** Undefined: it was not heard. In history without `damage` and `sync`. */
  readonly load: NodeLoadInfo | undefined;
}

/** Operations of all kinds together, and of each. */
export interface ActivityFigures extends OperationFigures {
  readonly kinds: Readonly<Record<OperationKind, OperationFigures>>;
  /** Of contents, in records and in chunks. */
  readonly bytesReadPerSecond: number;
  readonly bytesWrittenPerSecond: number;
}

/** Operations that have ended, as DataNodes count them. Each attempt counts, unless it only led to a routine retry. */
export interface OperationFigures {
  /** Also with "there is no such file" and "the condition does not hold". */
  readonly answered: number;
  /** For want of a quorum, by damage, or for a fault of the node. */
  readonly failed: number;
  /** Turned away for too much load; clients try again by themselves. */
  readonly refused: number;
  /** All that ended, refusals too. */
  readonly operationsPerSecond: number;
  /** Failed ones. */
  readonly errorsPerSecond: number;
  readonly refusalsPerSecond: number;
  /** Of those answered, from their coming in at the DataNode to the answer; undefined: there were none. */
  readonly latency: LatencyFigures | undefined;
  /** Of those answered, by core's latency buckets; those missing at the end are 0. */
  readonly latencyCounts: readonly number[];
}

/** Percentiles in ms, off by less than a tenth. */
export interface LatencyFigures {
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
}

/** What was asked of a bucket, on all DataNodes together. */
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
  /** Of contents in records; chunks are not told apart by bucket. */
  readonly bytesReadPerSecond: number;
  readonly bytesWrittenPerSecond: number;
}

/** A file that much is asked of, with rates over the last half minute or so. */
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

/** A node that does not say how long it counted has counted for a second. */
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
