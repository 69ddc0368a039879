import type { LatencySummary } from "../measure/latency.js";
import type { Report } from "./report.js";

const latencyColumns = ["mean", "min", "p50", "p90", "p95", "p99", "p999", "max"] as const;

/**
 * The results as CSV: one line per group (reads, writes, all) and per kind of operation, with latencies in
 * milliseconds.
 */
export function reportAsCsv(...reports: readonly Report[]): string {
  // `missed` counts negative answers. The `corrected` latencies count from the intended start, and need --rate.
  const header = [
    "group",
    "operations",
    "missed",
    "failed",
    "operations_per_s",
    ...latencyColumns.map((name) => `${name}_ms`),
    ...latencyColumns.map((name) => `corrected_${name}_ms`),
    ...["mode", "bucket", "n", "r", "w"],
  ];
  const lines = reports.flatMap(({ groups, kinds, config, quorums }) =>
    [...groups, ...kinds].map((group) => [
      group.name,
      group.latency.count,
      group.missed,
      group.failed,
      group.operationsPerSecond.toFixed(1),
      ...latencyCells(group.latency),
      ...latencyCells(group.corrected),
      ...[config.mode, config.bucket, quorums?.replicas, quorums?.read, quorums?.write],
    ]),
  );
  return [header, ...lines].map((line) => `${line.join(",")}\n`).join("");
}

function latencyCells(latency: LatencySummary | undefined): readonly (number | string)[] {
  if (!latency) return latencyColumns.map(() => "");
  const { meanMs, minMs, p50Ms, p90Ms, p95Ms, p99Ms, p999Ms, maxMs } = latency;
  return [meanMs, minMs, p50Ms, p90Ms, p95Ms, p99Ms, p999Ms, maxMs];
}
