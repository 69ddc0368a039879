/** The SuperNode's metrics of erasure coding. They add up what the DataNodes report in their heartbeats. */
import { tablesInUse } from "@quorumfs/core";
import type { CodingStatus } from "@quorumfs/proto";
import type { Metrics } from "@quorumfs/service/metrics";
import type { ClusterState } from "./cluster/cluster-state.js";

export type CodingReadings = Pick<ClusterState, "members" | "loadOf" | "buckets" | "shardTables">;

/** The labels for -1, 0, 1, and 2 or more spare shards. */
const spareLabels = ["unreadable", "0", "1", "more"];

export function declareCoding(metrics: Pick<Metrics, "gauge">, state: CodingReadings): void {
  const reports = () => state.members.flatMap(({ id }) => state.loadOf(id)?.coding ?? []);
  const sum = (valueOf: (report: CodingStatus) => number) =>
    reports().reduce((total, report) => total + valueOf(report), 0);
  const degraded = (unit: "chunks" | "bytes") => {
    const all = reports().flatMap((report) => report.degraded);
    return spareLabels.map((label, index) => {
      const groups = all.filter(({ spare }) => Math.min(spare + 1, spareLabels.length - 1) === index);
      return { labels: { spare: label }, value: groups.reduce((total, group) => total + group[unit], 0) };
    });
  };
  metrics.gauge({
    name: "quorumfs_supernode_shard_bytes",
    help: "Bytes of the shards on the DataNodes that are up.",
    read: () => sum(({ shardBytes }) => shardBytes),
  });
  metrics.gauge({
    name: "quorumfs_supernode_coding_backlog_bytes",
    help: "Bytes that are not yet stored as their bucket asks, by state: waiting (too new, or a node is down), converting, or leaving a node.",
    labels: ["state"],
    read: () => [
      { labels: { state: "waiting" }, value: sum(({ waitingBytes }) => waitingBytes) },
      { labels: { state: "converting" }, value: sum(({ convertingBytes }) => convertingBytes) },
      { labels: { state: "leaving" }, value: sum(({ leavingBytes }) => leavingBytes) },
    ],
  });
  metrics.gauge({
    name: "quorumfs_supernode_degraded_chunks",
    help: "Chunks of buckets with a scheme that have lost shards, by how many more they can lose: 0, 1, more, or unreadable.",
    labels: ["spare"],
    read: () => degraded("chunks"),
  });
  metrics.gauge({
    name: "quorumfs_supernode_degraded_bytes",
    help: "The size of the degraded chunks.",
    labels: ["spare"],
    read: () => degraded("bytes"),
  });
  metrics.gauge({
    name: "quorumfs_supernode_schemes_crowded",
    help: "Schemes in use for which the cluster has too few machines, so that their shards would not survive the loss of one.",
    read: () => tablesInUse(state).filter(({ crowded }) => crowded).length,
  });
}
