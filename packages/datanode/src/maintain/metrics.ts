import { SyncState } from "@quorumfs/proto";
import type { Metrics } from "@quorumfs/service/metrics";
import { readings } from "../observe/readings.js";
import type { Maintenance } from "./maintain.js";
import { fetchOutcomes } from "./resync/record-catch-up.js";

export interface MaintenanceSources {
  readonly maintain: Maintenance;
}

/** Declares the metrics of damage and scrubs, of collected tombstones, and of how far this node is behind others. */
export function maintenanceMetrics(metrics: Metrics, sources: () => MaintenanceSources | undefined): void {
  const { one } = readings(() => sources()?.maintain);
  metrics.gauge({
    name: "quorumfs_datanode_damage_found_total",
    type: "counter",
    help: "Records and chunks on this node found not to match their checksum, since its store was created.",
    labels: ["what"],
    read: one(({ damage }) => byWhat({ record: damage.recordsDamaged, chunk: damage.chunksDamaged })),
  });
  metrics.gauge({
    name: "quorumfs_datanode_damage_repaired_total",
    type: "counter",
    help: "Damaged records and chunks that were replaced from other replicas, since the store was created.",
    labels: ["what"],
    read: one(({ damage }) => byWhat({ record: damage.recordsRepaired, chunk: damage.chunksRepaired })),
  });
  metrics.gauge({
    name: "quorumfs_datanode_quarantined",
    help: "Chunk files that the records do not account for, and stores that were set aside.",
    labels: ["what"],
    read: one(({ quarantine: { usage } }) => byWhat({ chunk: usage?.chunks ?? 0, store: usage?.stores ?? 0 })),
  });
  metrics.gauge({
    name: "quorumfs_datanode_quarantined_bytes",
    help: "Bytes of the chunk files and stores in quarantine.",
    read: one(({ quarantine }) => quarantine.usage?.bytes ?? 0),
  });
  metrics.gauge({
    name: "quorumfs_datanode_repairs_waiting",
    help: "Damaged records and chunks that have not been repaired yet.",
    labels: ["what"],
    read: one(({ integrity }) => byWhat(integrity.ledger.pendingCounts)),
  });
  metrics.gauge({
    name: "quorumfs_datanode_scrub_state",
    help: "1 for the current state of the scrub: running, paused, or idle.",
    labels: ["state"],
    read: one(({ integrity: { scrub } }) =>
      (["running", "paused", "idle"] as const).map((state) => ({
        labels: { state },
        value: scrub.report.state === state ? 1 : 0,
      })),
    ),
  });
  metrics.gauge({
    name: "quorumfs_datanode_scrub_read_bytes",
    help: "Bytes that the current scrub, or the last one, has checked.",
    read: one(({ integrity: { scrub } }) => scrub.report.progress.bytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_scrub_pass_bytes",
    help: "Bytes that this scrub had to check when it started.",
    read: one(({ integrity: { scrub } }) => scrub.report.progress.bytesTotal),
  });
  metrics.gauge({
    name: "quorumfs_datanode_scrub_completed_timestamp_seconds",
    help: "Unix time at which the last complete scrub ended; absent if there was none.",
    read: one(({ integrity: { scrub } }) => secondsOf(scrub.report.progress.endedAtMs)),
  });
  metrics.gauge({
    name: "quorumfs_datanode_tombstones_collected_total",
    type: "counter",
    help: "Tombstones of deleted files that this node removed from all replicas.",
    read: one(({ tombstones }) => tombstones.counts.collected),
  });
  metrics.gauge({
    name: "quorumfs_datanode_in_sync",
    help: "1 if this node was missing nothing when it was last compared with the other replicas that are up.",
    read: one(({ syncStatus }) => (syncStatus.state === SyncState.SYNC_STATE_IN_SYNC ? 1 : 0)),
  });
  metrics.gauge({
    name: "quorumfs_datanode_in_sync_timestamp_seconds",
    help: "Unix time at which this node was last found to be in sync; absent if not yet since it started.",
    read: one(({ syncStatus }) => secondsOf(syncStatus.inSyncAtMs)),
  });
  metrics.gauge({
    name: "quorumfs_datanode_behind_records",
    help: "Records that are missing or outdated on this node.",
    read: one(({ syncStatus }) => syncStatus.behindRecords),
  });
  metrics.gauge({
    name: "quorumfs_datanode_behind_bytes",
    help: "Size of the files of those records.",
    read: one(({ syncStatus }) => syncStatus.behindBytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_behind_chunks",
    help: "Chunks that are missing on this node.",
    read: one(({ syncStatus }) => syncStatus.behindChunks),
  });
  metrics.gauge({
    name: "quorumfs_datanode_catch_up_records_total",
    type: "counter",
    help: "Records that this node had to fetch to catch up, by outcome: held, unneeded, left out because the disk is full, or failed.",
    labels: ["outcome"],
    read: one(({ records: { totals } }) =>
      fetchOutcomes.map((outcome) => ({ labels: { outcome }, value: totals[outcome] })),
    ),
  });
  metrics.gauge({
    name: "quorumfs_datanode_joining_partitions",
    help: "Partitions that this node is taking over and does not have completely yet.",
    read: one(({ syncStatus }) => syncStatus.joiningPartitions),
  });
  metrics.gauge({
    name: "quorumfs_datanode_leaving_partitions",
    help: "Partitions that this node has handed over but not deleted completely yet.",
    read: one(({ syncStatus }) => syncStatus.leavingPartitions),
  });
  metrics.gauge({
    name: "quorumfs_datanode_joined_records_total",
    type: "counter",
    help: "Records fetched to take over partitions.",
    read: one(({ syncStatus }) => syncStatus.joinedRecords),
  });
  metrics.gauge({
    name: "quorumfs_datanode_joined_bytes_total",
    type: "counter",
    help: "Bytes of file content fetched to take over partitions.",
    read: one(({ syncStatus }) => syncStatus.joinedBytes),
  });
}

/** A time of 0 means never. */
function secondsOf(wallMs: number): number | undefined {
  return wallMs === 0 ? undefined : wallMs / 1000;
}

function byWhat(values: Readonly<Record<string, number>>) {
  return Object.entries(values).map(([what, value]) => ({ labels: { what }, value }));
}
