import { type Clock, RateLimiter } from "@quorumfs/core";
import { BackgroundThrottle } from "../background-throttle.js";

/** Limits reading in bytes per second, and to a fifth of that while the node is busy with clients. */
export class BytePace {
  readonly #clock: Clock;
  readonly #limiter: RateLimiter;
  readonly #throttle: BackgroundThrottle;

  constructor(options: { readonly clock: Clock; readonly isBusy: () => boolean }) {
    this.#clock = options.clock;
    this.#limiter = new RateLimiter(options.clock);
    this.#throttle = new BackgroundThrottle(options);
  }

  /** Resolves when reading may continue after `bytes`, or when `signal` is aborted. */
  async spend(bytes: number, bytesPerSecond: number, signal: AbortSignal): Promise<void> {
    await this.#limiter.spend(bytes, { recordsPerSecond: Infinity, bytesPerSecond }, signal);
    // Yield to the event loop even if no wait is due.
    await new Promise<void>((resolve) => this.#clock.endOfTurn(resolve));
    await this.#throttle.yieldAfter((bytes / bytesPerSecond) * 1000, signal);
  }
}
