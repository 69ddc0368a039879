import { type CancelTimer, type Clock, ongoingGraceMs } from "@quorumfs/core";
import type { WaitingRequest } from "./target.js";

/**
 * The operations that wait for one DataNode, oldest first. A Set is avoided because its discarded hash tables would
 * keep finished operations and their content alive until a full garbage collection. Answers come roughly in order, so a
 * search ends near the front.
 */
export class WaitingList implements Iterable<WaitingRequest> {
  readonly #operations: WaitingRequest[] = [];

  get size(): number {
    return this.#operations.length;
  }

  add(request: WaitingRequest): void {
    this.#operations.push(request);
  }

  /** @returns whether it was there */
  delete(request: WaitingRequest): boolean {
    const index = this.#operations.indexOf(request);
    if (index === 0) this.#operations.shift();
    else if (index > 0) this.#operations.splice(index, 1);
    return index >= 0;
  }

  [Symbol.iterator](): Iterator<WaitingRequest> {
    return this.#operations.values();
  }
}

// The check interval while operations are waiting.
const pollEveryMs = 10;
// A process that is short of CPU checks less often, by up to this much.
const pollDelayMsMax = 200;

export interface LateRequestDetectorOptions {
  readonly clock: Clock;
  readonly kind: WaitingRequest["kind"];
  /** In arrival order. */
  readonly waiting: Iterable<WaitingRequest>;
  /** A call that waits longer than this is late. */
  readonly lateMs: () => number;
  /** Called for each late operation, repeatedly while it waits. */
  readonly onLate: (request: WaitingRequest) => void;
}

/** Detects late operations of one kind. Uses a single timer, which runs only while some are waiting. */
export class LateRequestDetector {
  readonly #options: LateRequestDetectorOptions;
  #cancelTimer: CancelTimer | undefined;

  constructor(options: LateRequestDetectorOptions) {
    this.#options = options;
  }

  /** An operation has started waiting. */
  recordSent(request: WaitingRequest): void {
    const { kind, lateMs } = this.#options;
    if (request.kind === kind && !this.#cancelTimer) this.#checkAfter(lateMs());
  }

  close(): void {
    this.#cancelTimer?.();
  }

  #checkAfter(delayMs: number): void {
    const { clock, kind, waiting, lateMs, onLate } = this.#options;
    this.#cancelTimer = clock.after(delayMs, () => {
      this.#cancelTimer = undefined;
      const graceMs = ongoingGraceMs(clock);
      const lateSinceMs = clock.nowMs() - lateMs() - graceMs;
      let anyWaiting = false;
      // Iterate over a copy: the callbacks may remove and add entries.
      for (const request of [...waiting]) {
        if (request.kind !== kind) continue;
        anyWaiting = true;
        if (request.sentAtMs > lateSinceMs) break;
        onLate(request);
      }
      if (anyWaiting && !this.#cancelTimer) this.#checkAfter(pollEveryMs + Math.min(graceMs, pollDelayMsMax));
    });
  }
}
