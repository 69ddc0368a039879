import type { Metrics } from "@quorumfs/service/metrics";
import { readings } from "../../observe/readings.js";
import type { Timekeeper } from "./timekeeper.js";

export interface TimeSources {
  readonly time: Timekeeper;
}

export function timeMetrics(metrics: Metrics, sources: () => TimeSources | undefined): void {
  const { one } = readings(sources);
  metrics.gauge({
    name: "quorumfs_datanode_clock_ahead_seconds",
    help: "How far this machine's clock is ahead of the cluster's time; negative if it is behind, 0 within a second.",
    read: one(({ time }) => time.machineAheadMs / 1000),
  });
  metrics.gauge({
    name: "quorumfs_datanode_expiry_paused",
    help: "1 while this node lets nothing expire because it is not sure of the time, otherwise 0.",
    read: one(({ time }) => (time.isExpiryPaused ? 1 : 0)),
  });
}
