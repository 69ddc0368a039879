import type { Clock } from "../ports/clock.js";
import type { CancelSignal } from "../ports/network.js";
import { pause } from "./pause.js";

/** Shorter waits are accumulated: timers are no more precise than this, and each costs a wake-up. */
const waitMinMs = 10;

/** A longer wait is taken in parts, so that a new rate also applies to those who are waiting. */
const waitPartMs = 1000;

/** Limits work to a rate that may change. Idle time earns no credit, so there are no bursts. */
export class RateLimiter {
  readonly #clock: Clock;
  readonly #perSecond: () => number;
  #spent = 0;
  /** How much of what was spent the rate has covered by `#coveredAtMs`. */
  #covered = 0;
  #coveredAtMs = 0;

  /** @param perSecond above 0; with Infinity, nothing waits */
  constructor(clock: Clock, perSecond: () => number) {
    this.#clock = clock;
    this.#perSecond = perSecond;
  }

  /** Waits until the rate has covered `units` and everything spent before them, or until `signal` is aborted. */
  async spend(units: number, signal: CancelSignal): Promise<void> {
    this.#waitMsFor(this.#spent);
    const total = (this.#spent += units);
    for (let waitMs = this.#waitMsFor(total); waitMs >= waitMinMs && !signal.aborted; waitMs = this.#waitMsFor(total)) {
      await pause(this.#clock, Math.min(waitMs, Math.max(waitPartMs, waitMs / 8)), signal);
    }
  }

  #waitMsFor(total: number): number {
    const nowMs = this.#clock.nowMs();
    const perMs = this.#perSecond() / 1000;
    const earned = perMs === Infinity ? Infinity : (nowMs - this.#coveredAtMs) * perMs;
    this.#covered = Math.min(this.#spent, this.#covered + earned);
    this.#coveredAtMs = nowMs;
    return (total - this.#covered) / perMs;
  }
}
