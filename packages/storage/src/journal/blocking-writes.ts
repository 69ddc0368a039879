// A disk that needs longer than this on average would hold up reads and heartbeats noticeably.
const meanMaxMs = 2;
// Weight of a new write in the mean: one stall of 64 ms is enough, or ten writes to a hard disk.
const gain = 1 / 32;
// On busy cores, a write also waits for its turn at a core, which the pool would only make worse. Writes that are quick in
// between tell that apart from a slow disk, so each of them counts for several.
const quickMs = 1;
const quickGain = 1 / 4;
// A slow disk gets another chance after this many times the time that it has blocked, so it blocks 1 % of the time.
const pauseFactor = 100;
const pauseMaxMs = 600_000;

/**
 * Decides whether the journal is written on the main thread or in the thread pool.
 *
 * The pool costs two thread switches, which take twice the CPU time of the write itself. A fast disk is done before the
 * main thread could do anything useful, and whatever arrives meanwhile joins the next group.
 */
export class BlockingWrites {
  #meanMs = 0;
  #pausedUntilMs = -Infinity;

  isAllowed(nowMs: number): boolean {
    return nowMs >= this.#pausedUntilMs;
  }

  /** A write has blocked the main thread for this time. */
  record({ fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number }): void {
    const tookMs = untilMs - fromMs;
    this.#meanMs += (tookMs - this.#meanMs) * (tookMs < quickMs ? quickGain : gain);
    if (this.#meanMs <= meanMaxMs) return;
    const blockedMs = this.#meanMs / gain;
    this.#pausedUntilMs = untilMs + Math.min(pauseMaxMs, blockedMs * pauseFactor);
    this.#meanMs = 0;
  }
}
