import { backOffMs, type Random } from "@quorumfs/core";

// Bounds on the wait for stragglers. Timers are inexact below the minimum. Above the maximum, waiting costs more than
// the round that it may save.
const patienceMinMs = 5;
const patienceMaxMs = 50;
// The shortest hedge delay. With less, timer jitter would cause needless requests.
const hedgeMinMs = 5;
// The longest that a paused or dead node can delay a read, until it is known to be slow.
const hedgeMaxMs = 100;
// The first back-off. A round takes a few milliseconds, and two colliding coordinators separate after one or two
// doublings.
const backOffFirstMs = 3;
const backOffMaxMs = 200;
// On overloaded machines or a slow network, an attempt takes longer than that, and the winner needs as long to finish.
const backOffAttempts = 3;
const slowBackOffMaxMs = 5000;
// Weight of a new sample in the running mean.
const smoothing = 0.2;

/** How long operations wait for stragglers and between attempts, based on recent peer latency. */
export class Pauses {
  readonly #random: Random;
  #meanMs = 1;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Records the round trip of one of the faster peers; slow peers are not waited for, so they do not count. */
  observe(roundTripMs: number): void {
    this.#meanMs += (roundTripMs - this.#meanMs) * smoothing;
  }

  /** How long to wait for stragglers: usually enough for a live node to answer. */
  get patienceMs(): number {
    return Math.min(patienceMaxMs, Math.max(patienceMinMs, this.#meanMs * 3));
  }

  /** The time after which a vote counts as late: longer than most rounds take. */
  get lateMs(): number {
    return Math.min(hedgeMaxMs, Math.max(hedgeMinMs, this.#meanMs * 4));
  }

  /**
   * The delay before asking another replica: the time within which nearly all answers arrive.
   *
   * @param p95Ms the 95th percentile of the fastest candidate's latency
   */
  hedgeMs(p95Ms: number): number {
    return Math.min(hedgeMaxMs, Math.max(hedgeMinMs, p95Ms));
  }

  /**
   * @param attempt the number of the attempt, starting at 1
   * @param lostMs how long the attempt took, if another coordinator has overtaken it
   */
  backOffMs(attempt: number, lostMs = 0): number {
    const firstMs = 2 * Math.max(backOffFirstMs, this.#meanMs);
    const usualMs = backOffMs(attempt, { firstMs, longestMs: backOffMaxMs });
    const slowMs = Math.min(slowBackOffMaxMs, lostMs * Math.min(attempt, backOffAttempts));
    return 1 + this.#random.fraction() * Math.max(usualMs, slowMs);
  }
}
