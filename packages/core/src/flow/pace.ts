/**
 * Lets routine work follow need. Most of what an unused server does is to report, and to check, that nothing has
 * happened. While a process rests, such work shares one slow tick, and its first use brings the usual intervals back.
 * Timers on which a promise depends, such as the expiry of a key, stay on the clock.
 */
import type { CancelTimer, Clock } from "../ports/clock.js";

/** Below the five seconds for which a DataNode believes who is in sync, and the ten that a client waits for news. */
export const restTickMs = 4000;

/** Longer than the pauses in a series of requests. */
export const restAfterMs = 10_000;

/** Overdue work lets the request that has ended a rest go first. */
const overdueAfterMs = 50;

type Timers = Pick<Clock, "nowMs" | "after">;

interface Deferred {
  readonly dueMs: number;
  readonly action: () => void;
  cancel?: CancelTimer;
}

export class Pace {
  /** Whether anybody depends on the usual intervals is for the process's role to say. */
  mayRest: () => boolean = () => false;
  readonly #clock: Timers;
  readonly #deferred = new Set<Deferred>();
  #cancelTick: CancelTimer | undefined;
  #usedAtMs: number;

  constructor(clock: Timers) {
    this.#clock = clock;
    this.#usedAtMs = clock.nowMs();
  }

  /** True also if the process may not rest. */
  get isUnused(): boolean {
    return this.#clock.nowMs() - this.#usedAtMs >= restAfterMs;
  }

  get isResting(): boolean {
    return this.isUnused && this.mayRest();
  }

  /** Ends a rest, and puts off the next. Work that is overdue runs within moments. */
  use(): void {
    this.#usedAtMs = this.#clock.nowMs();
    if (!this.#cancelTick) return;
    this.#cancelTick();
    this.#cancelTick = undefined;
    for (const one of this.#deferred) {
      one.cancel = this.#clock.after(Math.max(overdueAfterMs, one.dueMs - this.#usedAtMs), one.action);
    }
    this.#deferred.clear();
  }

  /** Like `Clock.after`. During a rest, `action` runs at the next tick instead, within {@link restTickMs}. */
  after(delayMs: number, action: () => void): CancelTimer {
    if (delayMs > restTickMs || !this.isResting) return this.#clock.after(delayMs, action);
    const one: Deferred = { dueMs: this.#clock.nowMs() + delayMs, action };
    this.#deferred.add(one);
    this.#cancelTick ??= this.#clock.after(restTickMs, () => this.#tick());
    return () => {
      this.#deferred.delete(one);
      one.cancel?.();
    };
  }

  #tick(): void {
    this.#cancelTick = undefined;
    for (const one of Array.from(this.#deferred)) if (this.#deferred.delete(one)) one.action();
  }
}

/** The timers for routine work: those of the clock's pace, if it has one. */
export function routineOf(clock: Pick<Clock, "after" | "pace">): Pick<Clock, "after"> {
  return clock.pace ?? clock;
}

/** A timer may fire this much too early, and must not then be set for the same moment again. */
const earlyMsMax = 2;

/**
 * The delay until the next round of periodic work. Waking a process costs more than most such work, so where the clock
 * asks for it, rounds fall on the multiples of their interval, and thus together. The first may come early.
 */
export function alignedMs(clock: Pick<Clock, "nowMs" | "alignsTimers">, intervalMs: number): number {
  return clock.alignsTimers ? intervalMs + earlyMsMax - ((clock.nowMs() + earlyMsMax) % intervalMs) : intervalMs;
}
