import { type CancelSignal, type Clock, pause, RateLimiter } from "@quorumfs/core";

/** After less work than this, checking the client load is not worthwhile. */
const workMsMin = 10;
const pollEveryMs = 10;

/** Clients take priority, but background work still gets a fifth of the time on a node that is never idle. */
const slowdownMax = 4;

/** Slows background work while the node is busy with clients, without starving it. */
export class BackgroundThrottle {
  readonly #clock: Clock;
  readonly #isBusy: () => boolean;
  readonly #limiter: RateLimiter;
  #workedSinceMs: number;
  /** The work since the last check of the client load, measured as the time that its bytes take at the allowed rate. */
  #pacedWorkMs = 0;

  constructor(options: { readonly clock: Clock; readonly isBusy: () => boolean }) {
    this.#clock = options.clock;
    this.#isBusy = options.isBusy;
    this.#limiter = new RateLimiter(options.clock);
    this.#workedSinceMs = options.clock.nowMs();
  }

  /** Call this regularly during work. Waits while the node is busy, up to four times as long as the work took. */
  async yieldToClients(signal: CancelSignal): Promise<void> {
    const workedMs = this.#clock.nowMs() - this.#workedSinceMs;
    if (workedMs < workMsMin) return;
    await this.#waitWhileBusy(workedMs, signal);
    this.#workedSinceMs = this.#clock.nowMs();
  }

  /**
   * Limits work to a rate of bytes, and to a fifth of that while the node is busy. Call it after each step, instead of
   * {@link yieldToClients}. Resolves when the next step may start, or when `signal` is aborted.
   */
  async spendBytes(bytes: number, bytesPerSecond: number, signal: CancelSignal): Promise<void> {
    await this.#limiter.spend(bytes, { recordsPerSecond: Infinity, bytesPerSecond }, signal);
    // Yield to the event loop even if no wait is due.
    await new Promise<void>((resolve) => this.#clock.endOfTurn(resolve));
    this.#pacedWorkMs += (bytes / bytesPerSecond) * 1000;
    if (this.#pacedWorkMs < workMsMin) return;
    await this.#waitWhileBusy(this.#pacedWorkMs, signal);
    this.#pacedWorkMs = 0;
  }

  async #waitWhileBusy(workedMs: number, signal: CancelSignal): Promise<void> {
    const untilMs = this.#clock.nowMs() + workedMs * slowdownMax;
    while (this.#isBusy() && this.#clock.nowMs() < untilMs && !signal.aborted) {
      await pause(this.#clock, pollEveryMs, signal);
    }
  }
}
