/**
 * Counts, rates and latency histograms add up across nodes. Percentiles do not, so they are recomputed from the merged
 * histogram. Over time, counts add up and rates are averaged.
 */
import { addLatencies, assert, latencyPercentile } from "@quorumfs/core";
import type {
  ActivityFigures,
  ActivitySample,
  BucketActivity,
  HotFile,
  LatencyFigures,
  OperationFigures,
  OperationKind,
} from "./activity.js";

/**
 * Combines consecutive samples into one: sums the counts, averages the rates and recomputes the percentiles. States,
 * loads and hot files come from the last sample.
 *
 * @param samples at least one, oldest first
 */
export function summarizeActivity(samples: readonly ActivitySample[]): ActivitySample {
  const last = samples.at(-1);
  assert(last !== undefined, "summarizing activity needs at least one sample");
  const seconds = samples.reduce((sum, sample) => sum + sample.seconds, 0);
  const weighted = samples.map((sample) => ({ sample, weight: sample.seconds / seconds }));
  return {
    at: last.at,
    seconds,
    isHistory: last.isHistory,
    total: addFigures(weighted.map(({ sample, weight }) => ({ figures: sample.total, weight }))),
    nodes: last.nodes.map((node) => {
      const parts = weighted.flatMap(({ sample, weight }) =>
        sample.nodes.filter((other) => other.node === node.node).map((figures) => ({ figures, weight })),
      );
      return { ...node, ...addFigures(parts) };
    }),
    buckets: addBuckets(weighted.map(({ sample, weight }) => ({ buckets: sample.buckets, weight }))),
    hotFiles: last.hotFiles,
  };
}

interface Weighted<Figures> {
  readonly figures: Figures;
  /** The fraction of the total time that these rates cover. */
  readonly weight: number;
}

export function addFigures(parts: readonly Weighted<ActivityFigures>[]): ActivityFigures {
  return {
    ...addOperations(parts),
    kinds: kindsFrom((kind) =>
      addOperations(parts.map(({ figures, weight }) => ({ figures: figures.kinds[kind], weight }))),
    ),
    bytesReadPerSecond: rate(parts, ({ bytesReadPerSecond }) => bytesReadPerSecond),
    bytesWrittenPerSecond: rate(parts, ({ bytesWrittenPerSecond }) => bytesWrittenPerSecond),
  };
}

export function addOperations(parts: readonly Weighted<OperationFigures>[]): OperationFigures {
  const latencyCounts: number[] = [];
  for (const { figures } of parts) addLatencies(latencyCounts, figures.latencyCounts);
  return {
    answered: total(parts, ({ answered }) => answered),
    failed: total(parts, ({ failed }) => failed),
    refused: total(parts, ({ refused }) => refused),
    operationsPerSecond: rate(parts, ({ operationsPerSecond }) => operationsPerSecond),
    errorsPerSecond: rate(parts, ({ errorsPerSecond }) => errorsPerSecond),
    refusalsPerSecond: rate(parts, ({ refusalsPerSecond }) => refusalsPerSecond),
    latency: latencyOf(latencyCounts),
    latencyCounts,
  };
}

export function latencyOf(counts: readonly number[]): LatencyFigures | undefined {
  const p50Ms = latencyPercentile(counts, 0.5);
  const p90Ms = latencyPercentile(counts, 0.9);
  const p99Ms = latencyPercentile(counts, 0.99);
  const p999Ms = latencyPercentile(counts, 0.999);
  if (p50Ms === undefined || p90Ms === undefined || p99Ms === undefined || p999Ms === undefined) return undefined;
  return { p50Ms, p90Ms, p99Ms, p999Ms };
}

export function addBuckets(
  sources: readonly { readonly buckets: readonly BucketActivity[]; readonly weight: number }[],
): readonly BucketActivity[] {
  const weighted = sources.flatMap(({ buckets, weight }) => buckets.map((figures) => ({ figures, weight })));
  return [...Map.groupBy(weighted, ({ figures }) => figures.bucket)]
    .map(([bucket, parts]) => ({
      bucket,
      reads: total(parts, ({ reads }) => reads),
      writes: total(parts, ({ writes }) => writes),
      lists: total(parts, ({ lists }) => lists),
      failed: total(parts, ({ failed }) => failed),
      readsPerSecond: rate(parts, ({ readsPerSecond }) => readsPerSecond),
      writesPerSecond: rate(parts, ({ writesPerSecond }) => writesPerSecond),
      listsPerSecond: rate(parts, ({ listsPerSecond }) => listsPerSecond),
      errorsPerSecond: rate(parts, ({ errorsPerSecond }) => errorsPerSecond),
      bytesReadPerSecond: rate(parts, ({ bytesReadPerSecond }) => bytesReadPerSecond),
      bytesWrittenPerSecond: rate(parts, ({ bytesWrittenPerSecond }) => bytesWrittenPerSecond),
    }))
    .sort((a, b) => bucketRate(b) - bucketRate(a) || (a.bucket < b.bucket ? -1 : 1));
}

function bucketRate({ readsPerSecond, writesPerSecond, listsPerSecond }: BucketActivity): number {
  return readsPerSecond + writesPerSecond + listsPerSecond;
}

/** Merges the entries for each file, since several nodes may coordinate the same one. */
export function addHotFiles(
  files: readonly { bucket: string; path: string; readsPerSecond: number; writesPerSecond: number }[],
): readonly HotFile[] {
  const byName = new Map<string, HotFile>();
  for (const { bucket, path, readsPerSecond, writesPerSecond } of files) {
    const name = `${bucket}/${path}`;
    const { readsPerSecond: reads = 0, writesPerSecond: writes = 0 } = byName.get(name) ?? {};
    byName.set(name, {
      name,
      bucket,
      path,
      readsPerSecond: reads + readsPerSecond,
      writesPerSecond: writes + writesPerSecond,
    });
  }
  return [...byName.values()].sort((a, b) => fileRate(b) - fileRate(a) || (a.name < b.name ? -1 : 1));
}

function fileRate({ readsPerSecond, writesPerSecond }: HotFile): number {
  return readsPerSecond + writesPerSecond;
}

export function kindsFrom(figures: (kind: OperationKind) => OperationFigures): ActivityFigures["kinds"] {
  return {
    get: figures("get"),
    stat: figures("stat"),
    put: figures("put"),
    delete: figures("delete"),
    list: figures("list"),
  };
}

function total<Figures>(parts: readonly Weighted<Figures>[], read: (figures: Figures) => number): number {
  return parts.reduce((sum, { figures }) => sum + read(figures), 0);
}

function rate<Figures>(parts: readonly Weighted<Figures>[], read: (figures: Figures) => number): number {
  return parts.reduce((sum, { figures, weight }) => sum + weight * read(figures), 0);
}
