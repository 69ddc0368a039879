import type { Metrics } from "@quorumfs/service/metrics";
import { readings } from "../readings.js";
import type { AuditLog } from "./audit-log.js";

export interface AuditSources {
  /** Undefined if the node has no audit log. */
  readonly audit: Pick<AuditLog, "counts"> | undefined;
}

/** Declares the metrics of the audit log. */
export function auditMetrics(metrics: Metrics, sources: () => AuditSources | undefined): void {
  const { one } = readings(sources);
  metrics.gauge({
    name: "quorumfs_datanode_audit_entries_total",
    type: "counter",
    help: "Entries that this node has added to its audit log.",
    read: one(({ audit }) => audit?.counts.entries ?? 0),
  });
  metrics.gauge({
    name: "quorumfs_datanode_audit_bytes_total",
    type: "counter",
    help: "Bytes that this node has written to its audit log.",
    read: one(({ audit }) => audit?.counts.bytes ?? 0),
  });
  metrics.gauge({
    name: "quorumfs_datanode_audit_failures_total",
    type: "counter",
    help: "Failed attempts to write the audit log; until one succeeds, the node refuses operations in audited buckets.",
    read: one(({ audit }) => audit?.counts.failures ?? 0),
  });
}
