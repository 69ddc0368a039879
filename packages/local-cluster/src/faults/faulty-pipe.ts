import type { Clock } from "@quorumfs/core";
import type { Verdict } from "./fault-table.js";

/** A stream with more delayed messages than this counts as broken. A real connection's buffer is limited too. */
const delayedMax = 65_536;

export interface FaultyPipeOptions {
  readonly clock: Clock;
  readonly judge: () => Verdict;
  /** Called once, when a message is blocked. No later message gets through either. */
  readonly onStall: () => void;
}

/** One direction of one call. Preserves the order of the messages that it delivers. */
export class FaultyPipe {
  readonly #options: FaultyPipeOptions;
  readonly #delayed: (() => void)[] = [];
  #lastDueMs = 0;
  #stalled = false;
  #closed = false;

  constructor(options: FaultyPipeOptions) {
    this.#options = options;
  }

  get stalled(): boolean {
    return this.#stalled;
  }

  /**
   * @param options.essential marks the stream's end or its only request. Such a message can be delayed or cut off, but
   * is never dropped.
   */
  send(deliver: () => void, options: { readonly essential?: boolean } = {}): void {
    if (this.#stalled || this.#closed) return;
    const verdict = this.#options.judge();
    switch (verdict.kind) {
      case "pass":
        this.#deliverAfter(0, deliver);
        break;
      case "lose":
        if (options.essential) this.#deliverAfter(0, deliver);
        break;
      case "delay":
        this.#deliverAfter(verdict.delayMs, deliver);
        break;
      case "cut":
        this.#stall();
        break;
    }
  }

  /** Discards messages that are still in flight. */
  close(): void {
    this.#closed = true;
    this.#delayed.length = 0;
  }

  #deliverAfter(delayMs: number, deliver: () => void): void {
    if (delayMs === 0 && this.#delayed.length === 0) {
      deliver();
      return;
    }
    if (this.#delayed.length >= delayedMax) {
      this.#stall();
      return;
    }
    const { clock } = this.#options;
    const nowMs = clock.nowMs();
    this.#lastDueMs = Math.max(this.#lastDueMs, nowMs + delayMs);
    this.#delayed.push(deliver);
    // Every timer delivers the oldest message, so the order is kept even if timers fire out of order.
    clock.after(this.#lastDueMs - nowMs, () => this.#delayed.shift()?.());
  }

  #stall(): void {
    this.#stalled = true;
    this.#delayed.length = 0;
    this.#options.onStall();
  }
}
