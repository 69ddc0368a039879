// A disk whose average write takes longer than this would noticeably delay reads and heartbeats.
const meanMaxMs = 2;
// Weight of a new write in the moving average: one 64 ms stall exceeds the limit, as do ten writes to a hard disk.
const gain = 1 / 32;
// Writes faster than this get more weight. They show that the disk is fast, so any slow writes must have waited for a
// CPU core. The thread pool would only make that worse.
const quickMs = 1;
const quickGain = 1 / 4;
// A blocking write is tried again after this multiple of the last stall, so stalls take 1 % of the time.
const pauseFactor = 100;
const pauseMaxMs = 600_000;

/**
 * Decides whether a short call to the disk, such as a write of the journal, runs on the main thread or in the thread pool.
 *
 * The pool costs two thread switches, which take twice the CPU time of the call itself. A fast disk is done before the
 * main thread could do anything useful, and whatever arrives meanwhile joins the next group.
 */
export class BlockingCalls {
  #meanMs = 0;
  #pausedUntilMs = -Infinity;

  isAllowed(nowMs: number): boolean {
    return nowMs >= this.#pausedUntilMs;
  }

  /** Records how long a call blocked the main thread. */
  record({ fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number }): void {
    const tookMs = untilMs - fromMs;
    this.#meanMs += (tookMs - this.#meanMs) * (tookMs < quickMs ? quickGain : gain);
    if (this.#meanMs <= meanMaxMs) return;
    // The length of a single stall that would raise the average this far.
    const blockedMs = this.#meanMs / gain;
    this.#pausedUntilMs = untilMs + Math.min(pauseMaxMs, blockedMs * pauseFactor);
    this.#meanMs = 0;
  }
}
