import { bisect } from "@quorumfs/core";
import { type Plot, plotsOf, Series } from "@quorumfs/workload-generator";
import type { ClientSample } from "./messages.js";

export interface Window {
  readonly fromMs: number;
  readonly toMs: number;
}

/** What clients experienced during some time windows, for files that need only a majority. */
export interface ClientImpact {
  readonly answered: number;
  readonly failed: number;
  /** The duration of the slowest operation, whether it was answered or not. */
  readonly slowestMs: number;
  /** The longest period in which no client got an answer. Here, answers for files with W = N count too. */
  readonly silentMs: number;
}

export interface Failures {
  readonly count: number;
  /** How many of them were on files with W = N, which need all replicas. */
  readonly needsAll: number;
  readonly example: string;
}

/** The results and timings of all clients' operations. */
export class Samples {
  readonly #samples: ClientSample[] = [];

  add(sample: ClientSample): void {
    this.#samples.push(sample);
  }

  get all(): readonly ClientSample[] {
    return this.#samples;
  }

  /** How many operations of each kind were answered through an API. */
  answered(api: ClientSample["api"]): Readonly<Record<string, number>> {
    const byKind: Record<string, number> = {};
    for (const sample of this.#samples) {
      if (sample.api === api && !sample.failure) byKind[sample.kind] = (byKind[sample.kind] ?? 0) + 1;
    }
    return byKind;
  }

  /** Keyed by error code. `needsAll` counts the failures on files with W = N. */
  get failures(): ReadonlyMap<string, Failures> {
    const byCode = new Map<string, Failures>();
    for (const { failure, needsAll } of this.#samples) {
      if (!failure) continue;
      const previous = byCode.get(failure.code) ?? { count: 0, needsAll: 0, example: failure.message };
      const { count, example } = previous;
      // Prefer an example from an operation that needed only a majority, which is more informative.
      const bestExample = previous.needsAll === count && !needsAll ? failure.message : example;
      byCode.set(failure.code, {
        count: count + 1,
        needsAll: previous.needsAll + (needsAll ? 1 : 0),
        example: bestExample,
      });
    }
    return byCode;
  }

  /** Summarises the operations that overlap any of these windows. */
  impactDuring(windows: readonly Window[]): ClientImpact {
    let [answered, failed, slowestMs] = [0, 0, 0];
    for (const { startedAt, endedAt, failure, needsAll } of this.#samples) {
      if (needsAll || !windows.some(({ fromMs, toMs }) => startedAt < toMs && endedAt > fromMs)) continue;
      if (failure) failed += 1;
      else answered += 1;
      slowestMs = Math.max(slowestMs, endedAt - startedAt);
    }
    return { answered, failed, slowestMs, silentMs: this.#longestSilence(windows) };
  }

  #longestSilence(windows: readonly Window[]): number {
    const answerTimes = this.#samples.filter(({ failure }) => !failure).map(({ endedAt }) => endedAt);
    answerTimes.sort((a, b) => a - b);
    let longest = 0;
    for (const { fromMs, toMs } of windows) {
      let lastAnswerMs = fromMs;
      for (const answeredAtMs of timesBetween(answerTimes, fromMs, toMs)) {
        longest = Math.max(longest, answeredAtMs - lastAnswerMs);
        lastAnswerMs = answeredAtMs;
      }
      longest = Math.max(longest, toMs - lastAnswerMs);
    }
    return longest;
  }

  /** Throughput and latency over time, from `startedAt` on. */
  plots(startedAt: number, endedAt: number): readonly Plot[] {
    const series = new Series();
    for (const sample of this.#samples) {
      const atMs = sample.endedAt - startedAt;
      if (sample.failure) series.recordError(atMs);
      else series.record(atMs, sample.group, sample.endedAt - sample.startedAt);
    }
    return plotsOf(series.points(endedAt - startedAt), []);
  }
}

function timesBetween(sorted: readonly number[], fromMs: number, toMs: number): readonly number[] {
  const first = firstAtLeast(sorted, fromMs);
  return sorted.slice(first, firstAtLeast(sorted, toMs));
}

function firstAtLeast(sorted: readonly number[], bound: number): number {
  return bisect(sorted.length, (at) => (sorted[at] ?? Infinity) < bound);
}
