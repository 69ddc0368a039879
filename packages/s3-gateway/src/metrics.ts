/** All of the gateway's metrics are declared here. */
import type { Metrics } from "@quorumfs/service/metrics";
import type { Verdict } from "./health.js";
import { type InProgress, RequestCounts, secondsBounds } from "./request-counts.js";
import type { S3ErrorCode } from "./s3-error.js";

/** Values maintained elsewhere and read at each scrape. */
export interface GatewayReadings {
  readonly connections: number;
  readonly connectionsRefused: number;
  readonly bytesReceived: number;
  readonly bytesSent: number;
  /**
   * How long the access keys have been unconfirmed: 0 while the SuperNode confirms them, undefined if they have another
   * source.
   */
  readonly keysUnconfirmedMs: number | undefined;
  readonly health: Verdict | undefined;
  /** Set if the gateway may have further threads. */
  readonly threads?: { readonly count: number; readonly inProgress: readonly InProgress[] } | undefined;
}

/** Codes used in alerts. Their series must exist in advance, or the first increase would go unnoticed. */
const alertCodes: readonly S3ErrorCode[] = ["InternalError", "ServiceUnavailable", "SlowDown"];

/** On all threads together. */
export function totalInProgress(
  kind: keyof InProgress,
  own: InProgress,
  readings: Pick<GatewayReadings, "threads"> | undefined,
): number {
  return (readings?.threads?.inProgress ?? []).reduce((sum, other) => sum + other[kind], own[kind]);
}

/** @param readings undefined while the gateway starts */
export function gatewayMetrics(metrics: Metrics, readings: () => GatewayReadings | undefined): RequestCounts {
  const counted = new RequestCounts();
  const durations = (kind: "seconds" | "firstByteSeconds") => () =>
    Array.from(counted.operations, ([operation, { [kind]: one }]) => ({
      labels: { operation },
      counts: one.counts,
      sum: one.sum,
    }));
  for (const code of alertCodes) counted.errors.set(code, 0);
  metrics.gauge({
    type: "counter",
    name: "quorumfs_s3_requests_total",
    help: "Requests answered, by operation and status: 2xx, 3xx, 4xx, 5xx, or gone if the client left before the end.",
    labels: ["operation", "status"],
    read: () =>
      [...counted.operations].flatMap(([operation, { outcomes }]) =>
        Array.from(outcomes, ([status, value]) => ({ labels: { operation, status }, value })),
      ),
  });
  metrics.gauge({
    type: "counter",
    name: "quorumfs_s3_errors_total",
    help: "Requests answered with an error, by the code that S3 has for it; SlowDown: refused because of overload.",
    labels: ["code"],
    read: () => Array.from(counted.errors, ([code, value]) => ({ labels: { code }, value })),
  });
  metrics.histogram({
    name: "quorumfs_s3_request_seconds",
    help: "Time from the head of a request to the end of its answer; depends on the client's connection.",
    labels: ["operation"],
    bounds: secondsBounds,
    read: durations("seconds"),
  });
  metrics.histogram({
    name: "quorumfs_s3_first_byte_seconds",
    help: "Time from the head of a request to the first byte of its answer; of an upload, this includes its body.",
    labels: ["operation"],
    bounds: secondsBounds,
    read: durations("firstByteSeconds"),
  });
  const inProgress = (kind: keyof InProgress) => totalInProgress(kind, counted.inProgress, readings());
  metrics.gauge({
    name: "quorumfs_s3_requests_in_progress",
    help: "Requests being served.",
    read: () => inProgress("requests"),
  });
  metrics.gauge({
    name: "quorumfs_s3_bodies_in_progress",
    help: "Requests being served that upload (received) or download (sent) content.",
    labels: ["direction"],
    read: () => [
      { labels: { direction: "received" }, value: inProgress("bodiesReceived") },
      { labels: { direction: "sent" }, value: inProgress("bodiesSent") },
    ],
  });
  declareReadings(metrics, readings);
  return counted;
}

function declareReadings(metrics: Metrics, readings: () => GatewayReadings | undefined): void {
  metrics.gauge({
    name: "quorumfs_s3_received_bytes_total",
    type: "counter",
    help: "Bytes received from clients, including headers.",
    read: () => readings()?.bytesReceived,
  });
  metrics.gauge({
    name: "quorumfs_s3_sent_bytes_total",
    type: "counter",
    help: "Bytes sent to clients, including headers.",
    read: () => readings()?.bytesSent,
  });
  metrics.gauge({
    name: "quorumfs_s3_connections",
    help: "Open connections of clients.",
    read: () => readings()?.connections,
  });
  metrics.gauge({
    name: "quorumfs_s3_connections_refused_total",
    type: "counter",
    help: "Connections closed at once because too many were open.",
    read: () => readings()?.connectionsRefused,
  });
  metrics.gauge({
    name: "quorumfs_s3_threads",
    help: "Threads that take the connections of clients.",
    read: () => readings()?.threads?.count ?? 1,
  });
  metrics.gauge({
    name: "quorumfs_s3_can_serve",
    help: "1 while the gateway's health checks find that it can serve these requests: reads, or writes.",
    labels: ["requests"],
    read: () => {
      const health = readings()?.health;
      if (!health) return undefined;
      return (["reads", "writes"] as const).map((requests) => ({
        labels: { requests },
        value: health[requests] ? 0 : 1,
      }));
    },
  });
  const keysUnconfirmedMs = (): number | undefined => readings()?.keysUnconfirmedMs;
  metrics.gauge({
    name: "quorumfs_s3_follows_supernode",
    help: "Whether the gateway gets changes to access keys from the SuperNode (1) or works with those that it knows (0).",
    read: () => {
      const ageMs = keysUnconfirmedMs();
      return ageMs === undefined ? undefined : Number(ageMs === 0);
    },
  });
  metrics.gauge({
    name: "quorumfs_s3_access_keys_age_seconds",
    help: "Time since the SuperNode last confirmed the access keys, or since the start; 0 while the gateway follows it.",
    read: () => {
      const ageMs = keysUnconfirmedMs();
      return ageMs === undefined ? undefined : ageMs / 1000;
    },
  });
}
