/**
 * A node runs only as many chunk reads and writes at once as keep its disk busy. A caller behind a slow link would hold
 * one of those slots for minutes while the disk is idle. So its call gives the slot back, and counts against a memory
 * budget for slow calls instead. While that is used up, it keeps the slot: under overload every call looks slow, and
 * admitting more of them would not help.
 */
import type { Clock } from "@quorumfs/core";
import { withinMemoryLimit } from "@quorumfs/platform";

export const slowAfterMs = 500;
export const slowBytesMax = withinMemoryLimit(256 * 1024 * 1024);

interface Call {
  /** The most memory that it holds while it waits for its caller. */
  readonly bytes: number;
  readonly isWaitingForCaller: () => boolean;
  readonly releaseSlot: () => void;
}

export class SlowCalls {
  readonly #clock: Clock;
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Watches a call that has just got its slot. @returns an idempotent function to call at its end */
  watch({ bytes, isWaitingForCaller, releaseSlot }: Call): () => void {
    let countedBytes = 0;
    const check = (): void => {
      if (!isWaitingForCaller() || this.#bytes + bytes > slowBytesMax) {
        cancelTimer = this.#clock.after(slowAfterMs, check);
        return;
      }
      countedBytes = bytes;
      this.#bytes += bytes;
      releaseSlot();
    };
    let cancelTimer = this.#clock.after(slowAfterMs, check);
    return () => {
      cancelTimer();
      this.#bytes -= countedBytes;
      countedBytes = 0;
    };
  }
}
