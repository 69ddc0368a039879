import type { CancelTimer, Clock } from "@quorumfs/core";

export interface ProgressWatchOptions {
  readonly clock: Clock;
  readonly limitMs: number;
  /** Called when the timeout expires; returning true restarts it. */
  readonly hasProgressed?: () => boolean;
  readonly onStall: () => void;
}

/** Detects when a peer that we are waiting for stops making progress. */
export class ProgressWatch {
  readonly #options: ProgressWatchOptions;
  /** When the wait began; undefined while we are not waiting for the peer. */
  #sinceMs: number | undefined;
  #timer: CancelTimer | undefined;
  #ended = false;

  constructor(options: ProgressWatchOptions) {
    this.#options = options;
  }

  get isWaiting(): boolean {
    return this.#sinceMs !== undefined;
  }

  /** Starts waiting for the peer, and resets the timeout. */
  wait(): void {
    this.#sinceMs = this.#options.clock.nowMs();
    if (!this.#timer && !this.#ended) this.#checkAfter(this.#options.limitMs);
  }

  /** Stops waiting. The timer keeps running: the next wait comes soon, and restarting it each time costs more. */
  stopWaiting(): void {
    this.#sinceMs = undefined;
  }

  end(): void {
    this.#ended = true;
    this.#timer?.();
  }

  #checkAfter(delayMs: number): void {
    const { clock, limitMs, hasProgressed, onStall } = this.#options;
    this.#timer = clock.after(delayMs, () => {
      const waitedMs = this.#sinceMs === undefined ? 0 : clock.nowMs() - this.#sinceMs;
      if (waitedMs < limitMs) return this.#checkAfter(limitMs - waitedMs);
      if (hasProgressed?.()) {
        this.#timer = undefined;
        return this.wait();
      }
      this.end();
      onStall();
    });
  }
}
