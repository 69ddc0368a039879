import type { ActivitySample, NodeActivity } from "@quorumfs/client";
import { latencyPercentile } from "@quorumfs/core";
import type { LiveSample, NodeSample, OperationKind, SampledLoad, Traffic } from "../api/index.js";
import { operationKinds } from "../api/values.js";

type Figures = ActivitySample["total"]["kinds"]["get"];

/** How many of the busiest buckets are sent. */
const bucketsShown = 20;
const hotFilesShown = 10;

export function liveSample({ at, total, nodes, buckets, hotFiles }: ActivitySample): LiveSample {
  const kinds: { [kind in OperationKind]?: Traffic } = {};
  for (const kind of operationKinds) {
    if (total.kinds[kind].operationsPerSecond > 0) kinds[kind] = traffic(total.kinds[kind]);
  }
  return {
    atMs: at.getTime(),
    total: traffic(total),
    kinds,
    bytesReadPerSecond: Math.round(total.bytesReadPerSecond),
    bytesWrittenPerSecond: Math.round(total.bytesWrittenPerSecond),
    nodes: nodes.map(nodeSample),
    buckets: buckets.slice(0, bucketsShown).map((bucket) => ({
      bucket: bucket.bucket,
      readsPerSecond: roundFigure(bucket.readsPerSecond),
      writesPerSecond: roundFigure(bucket.writesPerSecond),
      listsPerSecond: roundFigure(bucket.listsPerSecond),
      errorsPerSecond: roundFigure(bucket.errorsPerSecond),
    })),
    hotFiles: hotFiles.slice(0, hotFilesShown).map(({ bucket, path, readsPerSecond, writesPerSecond }) => ({
      bucket,
      path,
      readsPerSecond: roundFigure(readsPerSecond),
      writesPerSecond: roundFigure(writesPerSecond),
    })),
  };
}

function nodeSample(activity: NodeActivity): NodeSample {
  const { node, state, isHeard, load } = activity;
  return { node, state, traffic: isHeard ? traffic(activity) : null, load: load ? sampledLoad(load) : null };
}

function traffic(figures: Figures): Traffic {
  const { operationsPerSecond, errorsPerSecond, refusalsPerSecond, latencyCounts } = figures;
  const percentileMs = (share: number): number | null => {
    const ms = latencyPercentile(latencyCounts, share);
    return ms === undefined ? null : roundFigure(ms);
  };
  return {
    answeredPerSecond: roundFigure(Math.max(0, operationsPerSecond - errorsPerSecond - refusalsPerSecond)),
    errorsPerSecond: roundFigure(errorsPerSecond),
    refusedPerSecond: roundFigure(refusalsPerSecond),
    p50Ms: percentileMs(0.5),
    p95Ms: percentileMs(0.95),
    p99Ms: percentileMs(0.99),
  };
}

export function sampledLoad(load: NonNullable<NodeActivity["load"]>): SampledLoad {
  return {
    eventLoopDelayMs: roundFigure(load.eventLoopDelayMs),
    inFlight: load.inFlight,
    cpuFraction: roundFigure(load.cpuFraction),
    residentBytes: load.residentBytes,
    diskUsedBytes: load.diskUsedBytes,
    diskFreeBytes: load.diskFreeBytes,
    records: load.records,
    chunkBytes: load.chunkBytes,
  };
}

/** Four significant digits are more than a chart shows, and take a third of the space of a full double. */
function roundFigure(value: number): number {
  return Math.abs(value) >= 1000 ? Math.round(value) : Number(value.toPrecision(4));
}
