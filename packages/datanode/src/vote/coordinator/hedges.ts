import type { CancelTimer, Clock } from "@quorumfs/core";

/** A delayed action that may turn out to be unnecessary. */
export interface Hedge {
  /** Called after the delay. Does nothing if no longer needed. */
  hedge(): void;
}

interface Entry {
  readonly hedge: Hedge;
  readonly dueMs: number;
}

// Delays are rounded up to one of these, so a wait is at least as long as requested and less than twice that.
const delaysMs = [5, 10, 20, 40, 80, 160];

/**
 * Timer queues for thousands of short waits a second, which rarely trigger any work. Waits of similar length share one
 * timer and are never cancelled. Within a queue, all delays are equal, so the oldest is due first.
 */
export class Hedges {
  readonly #queues: readonly DelayQueue[];

  constructor(clock: Clock) {
    this.#queues = delaysMs.map((delayMs) => new DelayQueue(clock, delayMs));
  }

  /** @param delayMs 160 at most */
  add(hedge: Hedge, delayMs: number): void {
    const queue = this.#queues.find((candidate) => candidate.delayMs >= delayMs) ?? this.#queues.at(-1);
    queue?.add(hedge);
  }

  close(): void {
    for (const queue of this.#queues) queue.close();
  }
}

class DelayQueue {
  readonly delayMs: number;
  readonly #clock: Clock;
  #queue: Entry[] = [];
  #head = 0;
  #cancelTimer: CancelTimer | undefined;

  constructor(clock: Clock, delayMs: number) {
    this.#clock = clock;
    this.delayMs = delayMs;
  }

  add(hedge: Hedge): void {
    this.#queue.push({ hedge, dueMs: this.#clock.nowMs() + this.delayMs });
    this.#cancelTimer ??= this.#clock.after(this.delayMs, () => this.#fire());
  }

  close(): void {
    this.#cancelTimer?.();
    this.#queue = [];
    this.#head = 0;
  }

  #fire(): void {
    this.#cancelTimer = undefined;
    const nowMs = this.#clock.nowMs();
    for (let entry = this.#queue[this.#head]; entry; entry = this.#queue[this.#head]) {
      if (entry.dueMs > nowMs) {
        this.#cancelTimer ??= this.#clock.after(entry.dueMs - nowMs, () => this.#fire());
        break;
      }
      this.#head += 1;
      entry.hedge.hedge();
    }
    this.#queue = this.#queue.slice(this.#head);
    this.#head = 0;
  }
}

/**
 * The COMMIT hint for a chosen value, sent only if a replica still has not voted shortly after the quorum was reached.
 * Once all have voted, any read quorum sees enough equal votes as proof, and the hint would only add two messages per
 * write.
 */
export class LateHint implements Hedge {
  #missingVotes: number;
  #sendHint: (() => void) | undefined;

  /** @param missingVotes number of outstanding votes */
  constructor(missingVotes: number, sendHint: () => void) {
    this.#missingVotes = missingVotes;
    this.#sendHint = sendHint;
  }

  onVote(): void {
    this.#missingVotes -= 1;
    if (this.#missingVotes === 0) this.#sendHint = undefined;
  }

  hedge(): void {
    this.#sendHint?.();
    this.#sendHint = undefined;
  }
}
