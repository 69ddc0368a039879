// A read from memory takes a few microseconds for each page. Below this, a trip to the thread pool would gain little.
const slowMs = 0.15;
const slowMsPerPage = 0.01;
/** One slow read may only have waited for a CPU core. Two within this many reads rarely both have. */
const readsBetweenMax = 64;
// Blocking reads are tried again after this multiple of the last wait, so those tries take 0.5 % of the time.
const pauseFactor = 200;
const pauseMaxMs = 30_000;

/**
 * Tells from the duration of blocking reads whether a file is _cold_: not all in the system's page cache. Node.js cannot
 * ask whether a page is in memory. Nor does a read in the thread pool show it, since that also waits for the event loop.
 */
export class CacheMisses {
  readonly #nowMs: () => number;
  readonly #waitedForCoreMs: () => number;
  #waitedAtSlowReadMs = 0;
  #fastReads = Infinity;
  #coldUntilMs: number | undefined;

  /** @param waitedForCoreMs for how long in all this thread has been ready to run without a core; 0 if unknown */
  constructor(nowMs: () => number, waitedForCoreMs = () => 0) {
    this.#waitedForCoreMs = waitedForCoreMs;
    this.#nowMs = nowMs;
  }

  get isCold(): boolean {
    if (this.#coldUntilMs !== undefined && this.#nowMs() >= this.#coldUntilMs) this.#coldUntilMs = undefined;
    return this.#coldUntilMs !== undefined;
  }

  /** Records a blocking read. @returns whether it was slow */
  record(tookMs: number, pages: number): boolean {
    const excessMs = tookMs - slowMs - pages * slowMsPerPage;
    if (excessMs <= 0) {
      // While the file is cold, reads are fast because their pages were fetched.
      if (!this.isCold) this.#fastReads += 1;
      return false;
    }
    const waitedBeforeMs = this.#waitedAtSlowReadMs;
    this.#waitedAtSlowReadMs = this.#waitedForCoreMs();
    const mayHaveLackedCore = this.#waitedAtSlowReadMs - waitedBeforeMs >= excessMs;
    if (this.#fastReads < readsBetweenMax && !mayHaveLackedCore && !this.isCold)
      this.#coldUntilMs = this.#nowMs() + Math.min(pauseMaxMs, tookMs * pauseFactor);
    this.#fastReads = 0;
    return true;
  }
}
