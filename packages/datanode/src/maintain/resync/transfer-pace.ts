import { type CancelSignal, type Clock, RateLimiter, type Rates } from "@quorumfs/core";
import { BackgroundThrottle } from "../background-throttle.js";

/** Limits fetching in records and bytes per second, and slows it further while the node is busy with clients. */
export class TransferPace {
  readonly #limiter: RateLimiter;
  readonly #rates: Rates;
  readonly #throttle: BackgroundThrottle;

  constructor(options: {
    readonly clock: Clock;
    readonly rates: Rates;
    /** Whether the node is currently busy with clients. */
    readonly isBusy: () => boolean;
  }) {
    this.#limiter = new RateLimiter(options.clock);
    this.#rates = options.rates;
    this.#throttle = new BackgroundThrottle(options);
  }

  /** Resolves when a record with this much content may be fetched, or when `signal` is aborted. */
  async spend(bytes: number, signal: CancelSignal): Promise<void> {
    await this.yieldToClients(signal);
    await this.#limiter.spend(bytes, this.#rates, signal);
  }

  /** Waits while the node is busy with clients. {@link spend} includes this. */
  yieldToClients(signal: CancelSignal): Promise<void> {
    return this.#throttle.yieldToClients(signal);
  }
}
