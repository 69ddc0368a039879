/** Live counters of a run. They are plain, increasing numbers, so they can be sent between processes and added up. */
import { addLatencies, latencyBucketOf, latencyBuckets } from "@quorumfs/core";
import { type OperationKind, operationKinds } from "../plan/mix.js";
import type { Sample } from "./measurements.js";

export interface LiveKind {
  readonly kind: OperationKind;
  /** Includes negative answers: no such file, condition not met. */
  answered: number;
  failed: number;
  /**
   * Counts of answered operations in core's latency buckets, measured from the intended start if the run has a rate.
   */
  readonly latencies: number[];
  /** The total latency of the answered operations. */
  seconds: number;
}

/** Covers the measured operations, not the preparation. */
export interface LiveSnapshot {
  /** Only kinds that have occurred. */
  readonly kinds: readonly LiveKind[];
  /** Content bytes sent and received. */
  readonly bytes: number;
  readonly inFlight: number;
}

export class LiveCounts {
  readonly #kinds = new Map<OperationKind, LiveKind>();
  #bytes = 0;
  #inFlight = 0;

  get snapshot(): LiveSnapshot {
    return { kinds: [...this.#kinds.values()], bytes: this.#bytes, inFlight: this.#inFlight };
  }

  recordStart(): void {
    this.#inFlight += 1;
  }

  recordEnd({ kind, startedAt, endedAt, intendedAt = startedAt, ending, bytes }: Sample): void {
    this.#inFlight -= 1;
    const counts = this.#countsOf(kind);
    if (ending !== "ok" && ending !== "missed") {
      counts.failed += 1;
      return;
    }
    counts.answered += 1;
    counts.seconds += (endedAt - intendedAt) / 1000;
    this.#bytes += bytes;
    const bucket = latencyBucketOf(endedAt - intendedAt);
    counts.latencies[bucket] = (counts.latencies[bucket] ?? 0) + 1;
  }

  #countsOf(kind: OperationKind): LiveKind {
    return this.#kinds.getOrInsertComputed(kind, () => emptyCounts(kind));
  }
}

/** Adds up the snapshots of several processes. */
export function addSnapshots(parts: readonly LiveSnapshot[]): LiveSnapshot {
  const kinds = operationKinds.flatMap((kind) => {
    const countsOfKind = parts.flatMap((part) => part.kinds.filter((counts) => counts.kind === kind));
    if (countsOfKind.length === 0) return [];
    const sum = emptyCounts(kind);
    for (const { answered, failed, latencies, seconds } of countsOfKind) {
      sum.answered += answered;
      sum.failed += failed;
      sum.seconds += seconds;
      addLatencies(sum.latencies, latencies);
    }
    return [sum];
  });
  return {
    kinds,
    bytes: parts.reduce((sum, { bytes }) => sum + bytes, 0),
    inFlight: parts.reduce((sum, { inFlight }) => sum + inFlight, 0),
  };
}

function emptyCounts(kind: OperationKind): LiveKind {
  return { kind, answered: 0, failed: 0, latencies: new Array<number>(latencyBuckets).fill(0), seconds: 0 };
}
