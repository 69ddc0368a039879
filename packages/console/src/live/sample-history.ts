import type { LiveSample } from "../api/index.js";

/** As much history as the SuperNode keeps. */
export const historySeconds = 900;

/** More than the jitter between two samples of the same second. */
const clockSlackMs = 2_000;

/** The last 15 minutes, kept as JSON text because every tab gets the same. Samples are numbered from 0. */
export class SampleHistory {
  readonly #texts: string[] = [];
  #first = 0;
  #newestMs = -Infinity;

  /** Numbers of the oldest sample, and of the one after the newest. */
  get first(): number {
    return this.#first;
  }

  get end(): number {
    return this.#first + this.#texts.length;
  }

  /**
   * @returns whether the sample is new; one that is not newer than the newest was already sent on an earlier connection
   */
  add(sample: LiveSample): boolean {
    if (sample.atMs <= this.#newestMs) return false;
    this.#newestMs = sample.atMs;
    const { buckets: _buckets, hotFiles: _hotFiles, ...kept } = sample;
    this.#texts.push(JSON.stringify(kept));
    if (this.#texts.length > historySeconds) {
      this.#texts.shift();
      this.#first += 1;
    }
    return true;
  }

  /** Whether the sample is too old to be a repeat, which means that the SuperNode's wall clock was set back. */
  isAfterClockReset(sample: LiveSample): boolean {
    return sample.atMs < this.#newestMs - clockSlackMs;
  }

  /** Clears the history. The numbering continues. */
  clear(): void {
    this.#first = this.end;
    this.#texts.length = 0;
    this.#newestMs = -Infinity;
  }

  /**
   * The samples from number `from` on, as many as fit in `charactersMax` of JSON, but at least one if any exist.
   *
   * @returns their JSON, and the number of the next sample
   */
  readFragment(from: number, charactersMax: number): { readonly json: string; readonly to: number } {
    const texts: string[] = [];
    let characters = 0;
    for (const text of this.#texts.slice(from - this.#first)) {
      characters += text.length;
      if (texts.length > 0 && characters > charactersMax) break;
      texts.push(text);
    }
    return { json: `[${texts.join(",")}]`, to: from + texts.length };
  }
}
