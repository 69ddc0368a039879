/**
 * Counts finished client operations: number, outcome, latency and bytes. The counters only grow; readers take
 * differences to get a period. This is on the hot path, so it costs only additions, one logarithm and one map lookup.
 */
import { type ErrorCode, latencyBucketOf, latencyBuckets } from "@quorumfs/core";

export const operationKinds = ["get", "stat", "put", "delete", "list"] as const;
export type MeteredKind = (typeof operationKinds)[number];

/**
 * `answered` includes "not found" and failed conditions. `failed`: no quorum, a timeout, damage or a node fault.
 * `refused`: rejected because of overload.
 */
export const operationOutcomes = ["answered", "failed", "refused"] as const;
export type OperationOutcome = (typeof operationOutcomes)[number];

/** A finished client operation. */
export interface EndedOperation {
  readonly kind: MeteredKind;
  /** The bucket name; empty if the bucket is unknown. */
  readonly bucket: string;
  readonly outcome: OperationOutcome;
  readonly ms: number;
  /** Bytes of inline content. */
  readonly bytesRead: number;
  readonly bytesWritten: number;
}

/** The counters of one kind of operation, since startup. */
export interface KindCounts {
  readonly answered: number;
  readonly failed: number;
  readonly refused: number;
  /** Latency histogram of answered operations, using core's buckets. */
  readonly latencies: readonly number[];
  /** Total duration of answered operations. */
  readonly seconds: number;
}

/** One bucket's counters, since the start or since the bucket was first seen. */
export interface BucketCounts {
  readonly bucket: string;
  readonly bytesRead: number;
  readonly bytesWritten: number;
  count(kind: MeteredKind, outcome: OperationOutcome): number;
}

/** Each bucket adds several series to every monitoring system that scrapes this node. */
export const bucketsMeteredMax = 100;

/** Label for the buckets beyond the limit and for unknown names. It is not a valid bucket name. */
export const otherBuckets = "_other";

export class OperationMeter {
  readonly #kinds: Readonly<Record<MeteredKind, KindMeter>> = {
    get: new KindMeter(),
    stat: new KindMeter(),
    put: new KindMeter(),
    delete: new KindMeter(),
    list: new KindMeter(),
  };

  readonly #buckets = new Map<string, BucketMeter>();
  readonly #others = new BucketMeter(otherBuckets);

  ended(operation: EndedOperation): void {
    const { kind, bucket, outcome, ms, bytesRead, bytesWritten } = operation;
    this.#kinds[kind].ended(outcome, ms);
    const meter = this.#buckets.get(bucket) ?? this.#meterFor(bucket);
    meter.ended(kind, outcome);
    meter.bytesRead += bytesRead;
    meter.bytesWritten += bytesWritten;
  }

  /** Returns a live view, always the same object. */
  kind(kind: MeteredKind): KindCounts {
    return this.#kinds[kind];
  }

  /** Live views of the buckets that have counts. */
  *buckets(): Generator<BucketCounts> {
    yield* this.#buckets.values();
    if (this.#others.total > 0) yield this.#others;
  }

  /** Forgets deleted buckets to make room for new ones. */
  retain(isBucket: (name: string) => boolean): void {
    for (const name of this.#buckets.keys()) if (!isBucket(name)) this.#buckets.delete(name);
  }

  #meterFor(bucket: string): BucketMeter {
    if (bucket === "" || this.#buckets.size >= bucketsMeteredMax) return this.#others;
    const meter = new BucketMeter(bucket);
    this.#buckets.set(bucket, meter);
    return meter;
  }
}

/** The outcome for an error code; undefined if the caller cancelled the operation. */
export function outcomeOf(code: ErrorCode): OperationOutcome | undefined {
  switch (code) {
    case "not_found":
    case "precondition_failed":
    case "invalid_argument":
    case "permission_denied":
      return "answered";
    case "resource_exhausted":
      return "refused";
    case "unavailable":
    case "quorum_unavailable":
    case "corrupt":
    case "unknown_outcome":
    case "internal":
    case "unimplemented":
      return "failed";
    case "cancelled":
      return undefined;
  }
}

class KindMeter implements KindCounts {
  answered = 0;
  failed = 0;
  refused = 0;
  seconds = 0;
  readonly latencies: number[] = new Array<number>(latencyBuckets).fill(0);

  ended(outcome: OperationOutcome, ms: number): void {
    this[outcome] += 1;
    if (outcome !== "answered") return;
    this.seconds += ms / 1000;
    const bucket = latencyBucketOf(ms);
    this.latencies[bucket] = (this.latencies[bucket] ?? 0) + 1;
  }
}

class BucketMeter implements BucketCounts {
  readonly bucket: string;
  bytesRead = 0;
  bytesWritten = 0;
  total = 0;
  readonly #counts: Readonly<Record<MeteredKind, Record<OperationOutcome, number>>> = {
    get: noCounts(),
    stat: noCounts(),
    put: noCounts(),
    delete: noCounts(),
    list: noCounts(),
  };

  constructor(bucket: string) {
    this.bucket = bucket;
  }

  ended(kind: MeteredKind, outcome: OperationOutcome): void {
    this.total += 1;
    this.#counts[kind][outcome] += 1;
  }

  count(kind: MeteredKind, outcome: OperationOutcome): number {
    return this.#counts[kind][outcome];
  }
}

function noCounts(): Record<OperationOutcome, number> {
  return { answered: 0, failed: 0, refused: 0 };
}
