import type { Clock } from "../ports/clock.js";
import type { CancelSignal } from "../ports/network.js";
import { pause } from "./pause.js";

/** Shorter waits are accumulated: timers are no more precise than this, and each costs a wake-up. */
const waitMinMs = 10;

export interface Rates {
  /** With `Infinity`, only the bytes are limited. */
  readonly recordsPerSecond: number;
  readonly bytesPerSecond: number;
}

/** Limits work to a rate of records and of bytes per second. Idle time earns no credit, so there are no bursts. */
export class RateLimiter {
  readonly #clock: Clock;
  /** When the work done so far would have finished, had it run at exactly the allowed rates. */
  #caughtUpAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Accounts for one record of `bytes`, and waits as long as the rates require, or until `signal` is aborted. */
  async spend(bytes: number, { recordsPerSecond, bytesPerSecond }: Rates, signal: CancelSignal): Promise<void> {
    const nowMs = this.#clock.nowMs();
    const costMs = 1000 * Math.max(1 / recordsPerSecond, bytes / bytesPerSecond);
    this.#caughtUpAtMs = Math.max(this.#caughtUpAtMs, nowMs) + costMs;
    if (this.#caughtUpAtMs - nowMs >= waitMinMs) await pause(this.#clock, this.#caughtUpAtMs - nowMs, signal);
  }
}
