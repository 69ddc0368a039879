import type { CancelTimer, Clock } from "@quorumfs/core";

/** An operation with a deadline. */
export interface Expiring {
  /** The deadline, on the monotonic clock. */
  readonly deadlineMs: number;
  /** Called at the deadline or up to {@link sweepMs} later, and on every sweep until its slot is released. */
  expire(): void;
}

// Deadlines are seconds away, so this resolution is enough, and thousands of operations share one timer.
const sweepMs = 50;

/** A slot in {@link Deadlines}, which its holder must release. */
export type WatchSlot = number;

/**
 * Watches all deadlines with one coarse timer, which runs only while there is something to watch.
 *
 * It uses array slots instead of a Set. Operations come and go by the thousand, and when V8 rehashes a Set, the old
 * table keeps its entries alive until the next full collection.
 */
export class Deadlines {
  readonly #clock: Clock;
  readonly #slots: (Expiring | undefined)[] = [];
  readonly #freeSlots: WatchSlot[] = [];
  #cancelSweep: CancelTimer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The slot stays in use until {@link forget} is called, even after the deadline has passed. */
  watch(expiring: Expiring): WatchSlot {
    const slot = this.#freeSlots.pop() ?? this.#slots.length;
    this.#slots[slot] = expiring;
    this.#cancelSweep ??= this.#clock.after(sweepMs, () => this.#sweep());
    return slot;
  }

  forget(slot: WatchSlot): void {
    this.#slots[slot] = undefined;
    this.#freeSlots.push(slot);
  }

  /** Expires everything now. */
  expireAll(): void {
    this.#cancelSweep?.();
    this.#cancelSweep = undefined;
    this.#expireUntil(Infinity);
  }

  #sweep(): void {
    this.#cancelSweep = undefined;
    this.#expireUntil(this.#clock.nowMs());
    if (this.#freeSlots.length < this.#slots.length) {
      this.#cancelSweep ??= this.#clock.after(sweepMs, () => this.#sweep());
    }
  }

  #expireUntil(nowMs: number): void {
    const due = this.#slots.filter((expiring) => expiring !== undefined && expiring.deadlineMs <= nowMs);
    for (const expiring of due) expiring?.expire();
  }
}
