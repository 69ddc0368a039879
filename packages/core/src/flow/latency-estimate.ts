/**
 * Estimates a peer's latency: a smoothed mean and deviation, as in TCP (RFC 6298), and the 95th percentile. Old
 * measurements decay, so that a peer that was slow once gets another chance.
 */

const deviationGain = 1 / 4;
// A slow answer raises the estimate by 19 % and a quick one lowers it by 1 %, which balances at the 95th percentile.
const p95Step = 0.2;
// Measurements younger than this are not decayed, since the effect is not worth an exponentiation.
const freshMs = 100;

export interface LatencyEstimateOptions {
  /** Weight of a new measurement in the mean. */
  readonly meanGain: number;
  /** The 95th percentile while nothing has been measured. */
  readonly p95FirstMs: number;
  /** A measurement loses half its weight in this time. */
  readonly forgetHalfMs: number;
}

export class LatencyEstimate {
  readonly #meanGain: number;
  readonly #forgetHalfMs: number;
  #meanMs = 0;
  #deviationMs = 0;
  #p95Ms: number;
  #hasNoSamples = true;
  #measuredAtMs = -Infinity;

  constructor({ meanGain, p95FirstMs, forgetHalfMs }: LatencyEstimateOptions) {
    this.#meanGain = meanGain;
    this.#p95Ms = p95FirstMs;
    this.#forgetHalfMs = forgetHalfMs;
  }

  measured(elapsedMs: number, nowMs: number): void {
    if (this.#hasNoSamples) {
      this.#hasNoSamples = false;
      this.#meanMs = elapsedMs;
      this.#deviationMs = elapsedMs / 2;
    } else {
      this.#deviationMs += deviationGain * (Math.abs(elapsedMs - this.#meanMs) - this.#deviationMs);
      this.#meanMs += this.#meanGain * (elapsedMs - this.#meanMs);
    }
    // Updates the 95th percentile, which moves in the same way for answered and unanswered requests.
    this.missed(elapsedMs);
    this.#measuredAtMs = nowMs;
  }

  /** Records a request that was still unanswered after `elapsedMs`. Its true latency is unknown. */
  missed(elapsedMs: number): void {
    const step = p95Step * Math.max(1, this.#p95Ms);
    this.#p95Ms += elapsedMs > this.#p95Ms ? step * 0.95 : -step * 0.05;
  }

  /** The mean, decaying to 0 with age; for ranking peers. */
  expectedMs(nowMs: number): number {
    const ageMs = nowMs - this.#measuredAtMs;
    return ageMs < freshMs ? this.#meanMs : this.#meanMs * 2 ** (-ageMs / this.#forgetHalfMs);
  }

  get p95Ms(): number {
    return this.#p95Ms;
  }

  /** The outlier threshold: an answer that takes longer than this is unlikely to come at all. */
  get outlierMs(): number {
    return this.#meanMs + 8 * this.#deviationMs;
  }
}
