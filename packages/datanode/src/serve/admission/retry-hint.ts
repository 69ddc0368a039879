// The first retry delay. At full load, most operations in flight finish within this time.
const firstMs = 25;
// With a longer delay, a node would sit idle after an overload while its clients still wait.
const longestMs = 1000;
const windowMs = 100;
const growth = 1.5;
const decay = 0.8;

/**
 * The retry delay suggested to refused clients. It grows until no more requests are refused than served, however many
 * clients there are. Refusing is cheap, so it then takes only a small share of the node's time.
 */
export class RetryHint {
  #hintMs = firstMs;
  #windowEndsAtMs = 0;
  #refused = 0;
  #served = 0;

  get ms(): number {
    return Math.round(this.#hintMs);
  }

  recordServed(): void {
    this.#served += 1;
  }

  recordRefused(nowMs: number): void {
    if (nowMs >= this.#windowEndsAtMs) this.#adapt(nowMs);
    this.#refused += 1;
  }

  #adapt(nowMs: number): void {
    // Count the windows that passed without any refusal.
    const quietWindows = this.#windowEndsAtMs === 0 ? 0 : Math.floor((nowMs - this.#windowEndsAtMs) / windowMs);
    this.#hintMs *= decay ** Math.min(quietWindows, 32);
    if (quietWindows === 0 && this.#refused > this.#served) this.#hintMs *= growth;
    else if (this.#refused * 2 < this.#served) this.#hintMs *= decay;
    this.#hintMs = Math.min(longestMs, Math.max(firstMs, this.#hintMs));
    this.#refused = 0;
    this.#served = 0;
    this.#windowEndsAtMs = nowMs + windowMs;
  }
}
