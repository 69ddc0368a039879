import { type Clock, RateLimiter } from "@quorumfs/core";

// Limits while the node is busy with clients. A record costs about 0.4 ms of CPU time across both nodes, so this is a
// fifth of a core.
const ratesWhenBusy = { recordsPerSecond: 500, bytesPerSecond: 16 * 1024 * 1024 };

/** Paces partition moves: full speed while the node is idle, and a fixed rate while it is busy. */
export class MovePace {
  readonly #limiter: RateLimiter;
  readonly #isBusy: () => boolean;

  constructor(options: { readonly clock: Clock; readonly isBusy: () => boolean }) {
    this.#limiter = new RateLimiter(options.clock);
    this.#isBusy = options.isBusy;
  }

  /** Resolves when one more record or chunk, of this size, may be moved, or when `signal` is aborted. */
  async spend(bytes: number, signal: AbortSignal): Promise<void> {
    if (this.#isBusy()) await this.#limiter.spend(bytes, ratesWhenBusy, signal);
  }
}
