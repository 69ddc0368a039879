/** Counts a thread's requests. Those of further threads are added to the main thread's, from which the metrics are read. */
import { exponentialBounds, Histogram, type HistogramCounts } from "@quorumfs/service/metrics";
import { operationNames } from "./operations/operations.js";
import type { S3ErrorCode } from "./s3-error.js";

/** A small read takes half a millisecond, and a part over a slow link takes minutes. */
export const secondsBounds = exponentialBounds({ from: 0.0005, factor: 2, count: 20 });
/** Indexed by the first digit of the status. At 0 is `gone`: the client left before the response ended. */
const outcomes = ["gone", "1xx", "2xx", "3xx", "4xx", "5xx"] as const;
type Outcome = (typeof outcomes)[number];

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
  readonly counts: Readonly<Partial<Record<Outcome, number>>>;
  /** For each upper bound in seconds, how many requests had their first byte by then. */
  readonly firstBytes: readonly (readonly [bound: string, count: number])[];
}

interface OperationCounts<Durations> {
  readonly outcomes: Map<Outcome, number>;
  readonly seconds: Durations;
  readonly firstByteSeconds: Durations;
}

/** Plain data, for another thread. */
export interface CountedRequests {
  readonly operations: ReadonlyMap<string, OperationCounts<HistogramCounts>>;
  readonly errors: ReadonlyMap<S3ErrorCode, number>;
}

export class RequestCounts implements GatewayInstruments {
  readonly inProgress: InProgress = { requests: 0, bodiesReceived: 0, bodiesSent: 0 };
  readonly operations = new Map<string, OperationCounts<Histogram>>();
  readonly errors = new Map<S3ErrorCode, number>();
  readonly #knownOperations = new Set<string>(operationNames);

  recordRequest({ operation, status, code, firstByteSeconds, seconds }: RequestFigures): void {
    const counts = this.#countsOf(this.#knownOperations.has(operation) ? operation : "none");
    increase(counts.outcomes, outcomes[status === undefined ? 0 : Math.floor(status / 100)] ?? "5xx", 1);
    counts.seconds.observe(seconds);
    if (firstByteSeconds !== undefined) counts.firstByteSeconds.observe(firstByteSeconds);
    if (code !== undefined) increase(this.errors, code, 1);
  }

  totals(): readonly OperationTotals[] {
    return Array.from(this.operations, ([operation, counts]) => {
      let sum = 0;
      const firstBytes = [...secondsBounds, "+Inf"].map(
        (bound, index) => [String(bound), (sum += counts.firstByteSeconds.counts[index] ?? 0)] as const,
      );
      const byOutcome = Object.fromEntries(outcomes.map((name) => [name, counts.outcomes.get(name) ?? 0]));
      return { operation, counts: byOutcome, firstBytes };
    });
  }

  /** Returns what has been counted, and begins anew. */
  take(): CountedRequests {
    const plain = ({ counts, sum }: Histogram) => ({ counts, sum });
    const taken = { operations: new Map<string, OperationCounts<HistogramCounts>>(), errors: new Map(this.errors) };
    for (const [name, one] of this.operations) {
      taken.operations.set(name, {
        ...one,
        seconds: plain(one.seconds),
        firstByteSeconds: plain(one.firstByteSeconds),
      });
    }
    this.operations.clear();
    this.errors.clear();
    return taken;
  }

  add({ operations, errors }: CountedRequests): void {
    for (const [code, count] of errors) increase(this.errors, code, count);
    for (const [name, added] of operations) {
      const own = this.#countsOf(name);
      for (const [outcome, count] of added.outcomes) increase(own.outcomes, outcome, count);
      own.seconds.add(added.seconds);
      own.firstByteSeconds.add(added.firstByteSeconds);
    }
  }

  #countsOf(operation: string): OperationCounts<Histogram> {
    let counts = this.operations.get(operation);
    if (!counts) {
      counts = {
        outcomes: new Map(),
        seconds: new Histogram(secondsBounds),
        firstByteSeconds: new Histogram(secondsBounds),
      };
      this.operations.set(operation, counts);
    }
    return counts;
  }
}

function increase<Key>(counts: Map<Key, number>, key: Key, by: number): void {
  counts.set(key, (counts.get(key) ?? 0) + by);
}
