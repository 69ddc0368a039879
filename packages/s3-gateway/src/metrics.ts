/** All of the gateway's metrics are declared here. */
import { type Counter, exponentialBounds, type Histogram, type Metrics } from "@quorumfs/service/metrics";
import type { Verdict } from "./health.js";
import { operationNames } from "./operations/operations.js";
import type { S3ErrorCode } from "./s3-error.js";

export interface RequestFigures {
  /** The S3 operation name; `none` if the request was refused before it was known. */
  readonly operation: string;
  /** The HTTP status; undefined if the client disconnected before the response ended. */
  readonly status: number | undefined;
  /** The error code, if the request failed. */
  readonly code: S3ErrorCode | undefined;
  /** Time from the request head to the first response byte; undefined if nothing was sent. */
  readonly firstByteSeconds: number | undefined;
  readonly seconds: number;
}

/** Counts of requests in progress, maintained by the request handler. */
export interface InProgress {
  requests: number;
  /** Requests that are uploading content. */
  bodiesReceived: number;
  /** Requests that are downloading an object. */
  bodiesSent: number;
}

export interface GatewayInstruments {
  readonly inProgress: InProgress;
  recordRequest(request: RequestFigures): void;
  /** What has been recorded so far, for each operation. */
  totals(): readonly OperationTotals[];
}

export interface OperationTotals {
  readonly operation: string;
  readonly counts: Readonly<Partial<Record<(typeof outcomes)[number], number>>>;
  /** For each upper bound in seconds, how many requests had their first byte by then. */
  readonly firstBytes: readonly (readonly [bound: string, count: number])[];
}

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
}

/** A small read takes half a millisecond, and a part over a slow link takes minutes. */
const secondsBounds = exponentialBounds({ from: 0.0005, factor: 2, count: 20 });
const noOperation = "none";
/** Indexed by the first digit of the status. At 0 is `gone`: the client left before the response ended. */
const outcomes = ["gone", "1xx", "2xx", "3xx", "4xx", "5xx"] as const;
/** Codes used in alerts. Their series must exist in advance, or the first increase would go unnoticed. */
const alertCodes: readonly S3ErrorCode[] = ["InternalError", "ServiceUnavailable", "SlowDown"];

/** One operation's series, looked up once so that counting adds no noticeable cost to a request. */
interface OperationSeries {
  readonly outcomes: (Counter | undefined)[];
  readonly seconds: Histogram;
  readonly firstByteSeconds: Histogram;
}

/** @param readings undefined while the gateway starts */
export function gatewayMetrics(metrics: Metrics, readings: () => GatewayReadings | undefined): GatewayInstruments {
  const requests = metrics.counter({
    name: "quorumfs_s3_requests_total",
    help: "Requests answered, by operation and status: 2xx, 3xx, 4xx, 5xx, or gone if the client left before the end.",
    labels: ["operation", "status"],
  });
  const errors = metrics.counter({
    name: "quorumfs_s3_errors_total",
    help: "Requests answered with an error, by the code that S3 has for it; SlowDown: refused because of overload.",
    labels: ["code"],
    known: alertCodes.map((code) => ({ code })),
  });
  const seconds = metrics.histogram({
    name: "quorumfs_s3_request_seconds",
    help: "Time from the head of a request to the end of its answer; depends on the client's connection.",
    labels: ["operation"],
    bounds: secondsBounds,
  });
  const firstByteSeconds = metrics.histogram({
    name: "quorumfs_s3_first_byte_seconds",
    help: "Time from the head of a request to the first byte of its answer; of an upload, this includes its body.",
    labels: ["operation"],
    bounds: secondsBounds,
  });
  const inProgress: InProgress = { requests: 0, bodiesReceived: 0, bodiesSent: 0 };
  metrics.gauge({
    name: "quorumfs_s3_requests_in_progress",
    help: "Requests being served.",
    read: () => inProgress.requests,
  });
  metrics.gauge({
    name: "quorumfs_s3_bodies_in_progress",
    help: "Requests being served that upload (received) or download (sent) content.",
    labels: ["direction"],
    read: () => [
      { labels: { direction: "received" }, value: inProgress.bodiesReceived },
      { labels: { direction: "sent" }, value: inProgress.bodiesSent },
    ],
  });
  declareReadings(metrics, readings);
  const knownOperations = new Set([...operationNames, noOperation]);
  const seriesOf = new Map<string, OperationSeries>();
  const errorsOf = new Map<S3ErrorCode, Counter>();
  return {
    inProgress,
    totals: () => Array.from(seriesOf, ([operation, series]) => totalsOf(operation, series)),
    recordRequest({ operation: name, status, code, firstByteSeconds: firstByte, seconds: totalSeconds }) {
      const operation = knownOperations.has(name) ? name : noOperation;
      let series = seriesOf.get(operation);
      if (!series) {
        const labels = { operation };
        series = { outcomes: [], seconds: seconds.of(labels), firstByteSeconds: firstByteSeconds.of(labels) };
        seriesOf.set(operation, series);
      }
      const outcome = status === undefined ? 0 : Math.floor(status / 100);
      (series.outcomes[outcome] ??= requests.of({ operation, status: outcomes[outcome] ?? "5xx" })).add();
      series.seconds.observe(totalSeconds);
      if (firstByte !== undefined) series.firstByteSeconds.observe(firstByte);
      if (code === undefined) return;
      let counter = errorsOf.get(code);
      if (!counter) errorsOf.set(code, (counter = errors.of({ code })));
      counter.add();
    },
  };
}

function totalsOf(operation: string, series: OperationSeries): OperationTotals {
  const counts = Object.fromEntries(outcomes.map((name, index) => [name, series.outcomes[index]?.value ?? 0]));
  let sum = 0;
  const firstBytes = [...secondsBounds, "+Inf"].map(
    (bound, index) => [String(bound), (sum += series.firstByteSeconds.counts[index] ?? 0)] as const,
  );
  return { operation, counts, firstBytes };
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
