import {
  type HistogramSample,
  latencySecondsBounds,
  latencySecondsCounts,
  type Metrics,
  type Sample,
} from "@quorumfs/service/metrics";
import type { AuditLog } from "./audit/audit-log.js";
import type { ChunkTraffic } from "./chunk-traffic.js";
import type { EventOutbox } from "./event-outbox.js";
import { operationKinds, type OperationMeter, operationOutcomes } from "./operation-meter.js";
import { readings } from "./readings.js";

export interface OperationSources {
  readonly meter: OperationMeter;
  readonly chunkTraffic: ChunkTraffic;
}

export interface EventSources {
  readonly events: EventOutbox;
  /** Undefined if the node has no audit log. */
  readonly audit: Pick<AuditLog, "counts"> | undefined;
}

/** Declares the metrics of client operations. */
export function operationMetrics(metrics: Metrics, sources: () => OperationSources | undefined): void {
  const { one, many } = readings(sources);
  metrics.gauge({
    name: "quorumfs_datanode_operations_total",
    type: "counter",
    help: "Finished client operations, by outcome: answered (including 'not found'), failed, or refused because of overload.",
    labels: ["kind", "bucket", "outcome"],
    read: one(({ meter }) => operationSamples(meter)),
  });
  metrics.histogram({
    name: "quorumfs_datanode_operation_seconds",
    help: "Time from the arrival of an operation to its answer.",
    labels: ["kind"],
    bounds: latencySecondsBounds,
    read: many(({ meter }) =>
      operationKinds.map((kind): HistogramSample => {
        const { latencies, seconds } = meter.kind(kind);
        return { labels: { kind }, counts: latencySecondsCounts(latencies), sum: seconds };
      }),
    ),
  });
  metrics.gauge({
    name: "quorumfs_datanode_content_bytes_total",
    type: "counter",
    help: "Bytes of small files that clients wrote and read through this node; large files are transferred as chunks.",
    labels: ["bucket", "direction"],
    read: one(({ meter }) =>
      [...meter.buckets()].flatMap(({ bucket, bytesRead, bytesWritten }) => [
        { labels: { bucket, direction: "read" }, value: bytesRead },
        { labels: { bucket, direction: "written" }, value: bytesWritten },
      ]),
    ),
  });
  metrics.gauge({
    name: "quorumfs_datanode_chunks_moved_total",
    type: "counter",
    help: "Chunks of large files read from and written to this node, by clients and by other DataNodes.",
    labels: ["by", "direction"],
    read: one(({ chunkTraffic }) => trafficSamples(chunkTraffic, "chunks")),
  });
  metrics.gauge({
    name: "quorumfs_datanode_chunk_bytes_moved_total",
    type: "counter",
    help: "Bytes of chunks read from and written to this node, by clients and by other DataNodes.",
    labels: ["by", "direction"],
    read: one(({ chunkTraffic }) => trafficSamples(chunkTraffic, "bytes")),
  });
}

function trafficSamples(traffic: ChunkTraffic, unit: "chunks" | "bytes"): readonly Sample[] {
  return (["clients", "nodes"] as const).flatMap((by) => [
    { labels: { by, direction: "read" }, value: traffic[by][`${unit}Read`] },
    { labels: { by, direction: "written" }, value: traffic[by][`${unit}Written`] },
  ]);
}

function operationSamples(meter: OperationMeter): readonly Sample[] {
  const samples: Sample[] = [];
  for (const counts of meter.buckets()) {
    for (const kind of operationKinds) {
      const byOutcome = operationOutcomes.map((outcome) => ({ outcome, value: counts.count(kind, outcome) }));
      if (byOutcome.every(({ value }) => value === 0)) continue;
      // Include outcomes with a zero count, so that the first failure already shows as a rate.
      for (const { outcome, value } of byOutcome) {
        samples.push({ labels: { kind, bucket: counts.bucket, outcome }, value });
      }
    }
  }
  return samples;
}

/** Declares the metrics of events and of the audit log. */
export function eventMetrics(metrics: Metrics, sources: () => EventSources | undefined): void {
  const { one } = readings(sources);
  metrics.gauge({
    name: "quorumfs_datanode_events_total",
    type: "counter",
    help: "Events that this node has reported to the SuperNode, by kind.",
    labels: ["kind"],
    read: one(({ events }) => Array.from(events.counts, ([kind, value]) => ({ labels: { kind }, value }))),
  });
  metrics.gauge({
    name: "quorumfs_datanode_events_undelivered",
    help: "Events that the SuperNode has not acknowledged yet.",
    read: one(({ events }) => events.undelivered),
  });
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
