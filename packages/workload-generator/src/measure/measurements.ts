import type { ErrorCode } from "@quorumfs/core";
import { decodeFromCompressedBase64, encodeIntoCompressedBase64, type Histogram } from "hdr-histogram-js";
import { isWrite, type OperationKind } from "../plan/mix.js";
import { latencyHistogram, recordLatency } from "./latency.js";
import { commonPauses, type Pause, Pauses } from "./pauses.js";
import { type EncodedSeries, Series } from "./series.js";

/**
 * How an operation ended. `missed` is a negative answer (no such file, condition not met), which counts as a success.
 */
export type Ending = "ok" | "missed" | { readonly code: ErrorCode; readonly message: string };

/** Failures with one code. */
export interface Failures {
  readonly count: number;
  /** The message of the first one. */
  readonly example: string;
}

export interface Sample {
  readonly kind: OperationKind;
  readonly startedAt: number;
  readonly endedAt: number;
  /** When it should have started; set if the run has a rate. */
  readonly intendedAt?: number;
  readonly ending: Ending;
  /** Content bytes sent or received. */
  readonly bytes: number;
}

export interface KindMeasurements {
  readonly latency: Histogram;
  /** From the intended start, if the run has a rate. */
  readonly corrected: Histogram;
  missed: number;
  failed: number;
}

export interface EncodedMeasurements {
  readonly kinds: readonly (readonly [
    OperationKind,
    { latency: string; corrected: string; missed: number; failed: number },
  ])[];
  readonly errors: readonly (readonly [ErrorCode, Failures])[];
  readonly bytes: number;
  readonly series: EncodedSeries;
  readonly pauses: readonly Pause[];
  readonly endedMs: number;
}

/** What a run measured. Latencies are of operations that were answered; those that failed are counted by code. */
export class Measurements {
  readonly kinds = new Map<OperationKind, KindMeasurements>();
  readonly errors = new Map<ErrorCode, Failures>();
  series = new Series();
  bytes = 0;
  answered = 0;
  failed = 0;
  /** When the last operation ended, relative to the start of the run. */
  endedMs = 0;
  readonly #startedAt: number;
  readonly #ownPauses = new Pauses();
  #mergedPauses: readonly Pause[] | undefined;

  /** @param startedAt when the run began, on the clock of the samples */
  constructor(startedAt: number) {
    this.#startedAt = startedAt;
  }

  record(sample: Sample): void {
    const { kind, startedAt, endedAt, intendedAt, ending } = sample;
    const atMs = endedAt - this.#startedAt;
    this.endedMs = Math.max(this.endedMs, atMs);
    const kindMeasurements = this.#measurementsOf(kind);
    if (ending !== "ok" && ending !== "missed") {
      kindMeasurements.failed += 1;
      this.failed += 1;
      this.#addFailures(ending.code, { count: 1, example: ending.message });
      this.series.recordError(atMs);
      return;
    }
    if (ending === "missed") kindMeasurements.missed += 1;
    this.answered += 1;
    this.bytes += sample.bytes;
    recordLatency(kindMeasurements.latency, endedAt - startedAt);
    if (intendedAt !== undefined) recordLatency(kindMeasurements.corrected, endedAt - intendedAt);
    this.series.record(atMs, isWrite(kind) ? "writes" : "reads", endedAt - startedAt);
    this.#ownPauses.recordSuccess(atMs);
  }

  #addFailures(code: ErrorCode, { count, example }: Failures): void {
    const previous = this.errors.get(code);
    this.errors.set(code, { count: count + (previous?.count ?? 0), example: previous?.example ?? example });
  }

  #measurementsOf(kind: OperationKind): KindMeasurements {
    return this.kinds.getOrInsertComputed(kind, () => ({
      latency: latencyHistogram(),
      corrected: latencyHistogram(),
      missed: 0,
      failed: 0,
    }));
  }

  /** Sorted by time; complete once the run has ended. */
  get pauses(): readonly Pause[] {
    return this.#mergedPauses ?? this.#ownPauses.until(this.endedMs);
  }

  encode(): EncodedMeasurements {
    const kinds = [...this.kinds].map(([kind, { latency, corrected, missed, failed }]) => {
      const encoded = {
        latency: encodeIntoCompressedBase64(latency),
        corrected: encodeIntoCompressedBase64(corrected),
        missed,
        failed,
      };
      return [kind, encoded] as const;
    });
    const { bytes, series, endedMs } = this;
    // A finished process counts as paused from then on, so that it does not hide the pauses of the others.
    const pauses = this.#ownPauses.until(Infinity);
    return { kinds, errors: [...this.errors], bytes, series: series.encode(), pauses, endedMs };
  }

  /** Merges the measurements of several processes that started together. */
  static merge(parts: readonly EncodedMeasurements[]): Measurements {
    const sum = new Measurements(0);
    for (const part of parts) {
      for (const [kind, { latency, corrected, missed, failed }] of part.kinds) {
        const kindMeasurements = sum.#measurementsOf(kind);
        kindMeasurements.latency.add(decodeFromCompressedBase64(latency));
        kindMeasurements.corrected.add(decodeFromCompressedBase64(corrected));
        kindMeasurements.missed += missed;
        kindMeasurements.failed += failed;
        sum.failed += failed;
      }
      for (const [code, failures] of part.errors) sum.#addFailures(code, failures);
      sum.bytes += part.bytes;
      sum.series.add(Series.decode(part.series));
      sum.endedMs = Math.max(sum.endedMs, part.endedMs);
    }
    for (const { latency } of sum.kinds.values()) sum.answered += latency.totalCount;
    sum.#mergedPauses = commonPauses([[{ fromMs: 0, toMs: sum.endedMs }], ...parts.map(({ pauses }) => pauses)]);
    return sum;
  }
}
