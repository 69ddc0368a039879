import { LatencyEstimate } from "@quorumfs/core";

// Shorter stalls are normal (garbage collection, a slow fsync, a busy machine), but a hung node should delay an
// operation by less than a second.
const timeoutMinMs = 700;
const timeoutMaxMs = 10_000;

/** How long a node takes to answer, and so how long to wait for it. */
export class Latency extends LatencyEstimate {
  readonly #timeoutMinMs: number;

  constructor(minMs: number = timeoutMinMs) {
    super({ meanGain: 1 / 8, p95FirstMs: 50, forgetHalfMs: 5_000 });
    this.#timeoutMinMs = minMs;
  }

  /** After this time an answer is no longer expected. */
  get timeoutMs(): number {
    return Math.min(timeoutMaxMs, Math.max(this.#timeoutMinMs, this.outlierMs));
  }
}
