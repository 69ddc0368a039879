import type { CancelTimer, Clock } from "@quorumfs/core";
import type { Waiting } from "./target.js";

/**
 * The operations that wait for one DataNode, oldest first. A Set is avoided because its discarded hash tables would
 * keep finished operations and their content alive until a full garbage collection. Answers come roughly in order, so a
 * search ends near the front.
 */
export class WaitingList implements Iterable<Waiting> {
  readonly #operations: Waiting[] = [];

  get size(): number {
    return this.#operations.length;
  }

  add(waiting: Waiting): void {
    this.#operations.push(waiting);
  }

  /** @returns whether it was there */
  delete(waiting: Waiting): boolean {
    const index = this.#operations.indexOf(waiting);
    if (index === 0) this.#operations.shift();
    else if (index > 0) this.#operations.splice(index, 1);
    return index >= 0;
  }

  [Symbol.iterator](): Iterator<Waiting> {
    return this.#operations.values();
  }
}

// The check interval while operations are waiting.
const pollEveryMs = 10;

export interface LateWatchOptions {
  readonly clock: Clock;
  readonly kind: Waiting["kind"];
  /** In arrival order. */
  readonly waiting: Iterable<Waiting>;
  /** A call that waits longer than this is late. */
  readonly lateMs: () => number;
  /** Called for each late operation, repeatedly while it waits. */
  readonly onLate: (waiting: Waiting) => void;
}

/** Detects late operations of one kind. Uses a single timer, which runs only while some are waiting. */
export class LateWatch {
  readonly #options: LateWatchOptions;
  #cancelTimer: CancelTimer | undefined;

  constructor(options: LateWatchOptions) {
    this.#options = options;
  }

  /** An operation has started waiting. */
  began(waiting: Waiting): void {
    const { kind, lateMs } = this.#options;
    if (waiting.kind === kind && !this.#cancelTimer) this.#checkAfter(lateMs());
  }

  close(): void {
    this.#cancelTimer?.();
  }

  #checkAfter(delayMs: number): void {
    const { clock, kind, waiting, lateMs, onLate } = this.#options;
    this.#cancelTimer = clock.after(delayMs, () => {
      this.#cancelTimer = undefined;
      const lateSinceMs = clock.nowMs() - lateMs();
      let anyWaiting = false;
      // Iterate over a copy: the callbacks may remove and add entries.
      for (const each of [...waiting]) {
        if (each.kind !== kind) continue;
        anyWaiting = true;
        if (each.askedAtMs > lateSinceMs) break;
        onLate(each);
      }
      if (anyWaiting && !this.#cancelTimer) this.#checkAfter(pollEveryMs);
    });
  }
}
