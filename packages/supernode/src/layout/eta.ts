/** Estimates how long a change takes: from the measured rate if there is one, otherwise conservatively. Pure. */
import type { NodeTransfer } from "@quorumfs/proto";
import { type Change } from "./change.js";
import { batchPartitionsMax } from "./next-step.js";

/** A low guess at how fast a DataNode receives data while it serves clients, until a rate has been measured. */
const guessedBytesPerSecond = 25 * 2 ** 20;

/** The fixed cost of a batch: publish, scan all records, report, publish. */
const batchMs = 3000;

/** A change smaller than this is dominated by its fixed costs, and says little about the rate. */
const sampleBytesMin = 64 * 2 ** 20;

/** The estimate before anything has moved. */
export function estimateMs(
  plan: { readonly moves: { readonly length: number }; readonly transfers: readonly NodeTransfer[] },
  pastChanges: readonly Change[],
): number {
  const batches = Math.ceil(plan.moves.length / batchPartitionsMax);
  const bytes = plan.transfers.reduce((sum, { bytesIn }) => sum + bytesIn, 0);
  const largestTransferBytes = Math.max(0, ...plan.transfers.map(({ bytesIn }) => bytesIn));
  const sample = pastChanges.findLast(({ state, bytesTotal }) => state === "done" && bytesTotal >= sampleBytesMin);
  const copyMs = sample
    ? (bytes / sample.bytesTotal) * (sample.endedAtMs - sample.startedAtMs)
    : (largestTransferBytes / guessedBytesPerSecond) * 1000;
  return batches * batchMs + copyMs;
}

/** Estimates the remaining time of a running change from its progress since it was first observed. */
export class Eta {
  #baseline: { readonly change: number; readonly nowMs: number; readonly remaining: number } | undefined;

  /** @returns milliseconds left; undefined while nothing has moved yet */
  remainingMs(progress: {
    readonly change: number;
    readonly nowMs: number;
    readonly remaining: number;
  }): number | undefined {
    const { change, nowMs, remaining } = progress;
    if (this.#baseline?.change !== change || remaining > this.#baseline.remaining) this.#baseline = progress;
    const done = this.#baseline.remaining - remaining;
    if (done <= 0) return undefined;
    return ((nowMs - this.#baseline.nowMs) / done) * remaining;
  }
}
