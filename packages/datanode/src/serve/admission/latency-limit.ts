export interface LatencyLimitOptions {
  /** If even the fastest operation takes longer than this, there is a standing queue. */
  readonly targetMs: number;
  readonly initial: number;
  readonly min: number;
  readonly max: number;
}

// Spans several event loop turns at full load, yet is short enough to react to overload before deadlines expire.
const windowMs = 50;
// One slow window is ignored: a GC pause or a lost time slice delays only one, but an overload delays the next one too.
const slowWindowsMin = 2;
// One step lowers the limit to no less than this fraction, because operations that are already admitted drain only
// gradually.
const cutFactorMin = 0.7;
// While the limit is reached and latency is low, it grows by this factor plus `growthMin`.
const growth = 1.05;
const growthMin = 4;
// Weight of a new sample in the moving average of unloaded latency.
const unloadedGain = 0.05;
// A disk or network that misses the target even for a single operation is slow, not overloaded. So the target
// is at least this multiple of the unloaded latency, which counts up to `unloadedMaxMs`.
const unloadedFactor = 3;
const unloadedMaxMs = 100;

/**
 * An adaptive concurrency limit that keeps queueing delay low. Queues form at whichever resource is scarce (thread,
 * disk or peers), and all of them show up in operation latency.
 *
 * The idea comes from CoDel (Nichols, Jacobson 2012): a transient queue is harmless, but a standing one is not. A queue
 * is standing if even the fastest operation in a window missed the target, so one hot file or slow replica has no
 * effect while other operations are fast. The limit then falls in proportion, and grows slowly while it is reached and
 * latency is low. Gradient algorithms based on mean latency were rejected: a mean mixes both kinds of queue.
 */
export class LatencyLimit {
  readonly #options: LatencyLimitOptions;
  #limit: number;
  #unloadedMs = 0;
  #windowEndsAtMs = 0;
  #fastestMs = Infinity;
  #slowWindows = 0;
  /** Peak concurrency in this window. */
  #peak = 0;

  constructor(options: LatencyLimitOptions) {
    this.#options = options;
    this.#limit = options.initial;
  }

  get limit(): number {
    return Math.floor(this.#limit);
  }

  /** Records an admission request. `inFlight` includes the new operation. */
  recordArrival(inFlight: number, nowMs: number): void {
    if (inFlight > this.#peak) this.#peak = inFlight;
    if (nowMs >= this.#windowEndsAtMs) this.#adapt(nowMs);
  }

  /** Records a finished operation. `isUnloaded`: the node was nearly idle both when it arrived and when it ended. */
  recordCompletion(operation: { readonly tookMs: number; readonly isUnloaded: boolean; readonly nowMs: number }): void {
    const { tookMs, isUnloaded, nowMs } = operation;
    if (tookMs < this.#fastestMs) this.#fastestMs = tookMs;
    if (isUnloaded) this.#unloadedMs += (tookMs - this.#unloadedMs) * unloadedGain;
    if (nowMs >= this.#windowEndsAtMs) this.#adapt(nowMs);
  }

  #adapt(nowMs: number): void {
    const { min, max, initial } = this.#options;
    const targetMs = this.#targetMs;
    if (this.#fastestMs === Infinity) {
      // No operation finished in this window, so there is nothing to judge by.
    } else if (this.#fastestMs > targetMs) {
      this.#slowWindows += 1;
      if (this.#slowWindows >= slowWindowsMin) {
        const cutFactor = Math.max(cutFactorMin, targetMs / this.#fastestMs);
        this.#limit = Math.max(min, Math.min(this.#limit, this.#peak) * cutFactor);
      }
    } else {
      this.#slowWindows = 0;
      // The limit recovers to its starting value even while it is not reached. Otherwise the next burst would be
      // refused because of a past overload.
      const growsUpTo = this.#peak >= this.limit ? max : initial;
      if (this.#limit < growsUpTo) this.#limit = Math.min(growsUpTo, this.#limit * growth + growthMin);
    }
    this.#fastestMs = Infinity;
    this.#peak = 0;
    this.#windowEndsAtMs = nowMs + windowMs;
  }

  get #targetMs(): number {
    return Math.max(this.#options.targetMs, Math.min(this.#unloadedMs, unloadedMaxMs) * unloadedFactor);
  }
}
