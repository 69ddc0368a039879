import type { Clock } from "@quorumfs/core";

/** Over a shorter time, the rate would reflect only the first few records. */
const rateWindowMsMin = 500;

/** Tracks how many records this node still has to fetch, and estimates how long that will take. */
export class ResyncProgress {
  readonly #clock: Clock;
  #records = 0;
  #bytes = 0;
  #startedAtMs = 0;
  #initialRecords = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get records(): number {
    return this.#records;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Estimated from the rate since {@link begin}; 0 if unknown or idle. */
  get remainingMs(): number {
    const elapsedMs = this.#clock.nowMs() - this.#startedAtMs;
    const done = this.#initialRecords - this.#records;
    if (this.#records === 0 || done <= 0 || elapsedMs < rateWindowMsMin) return 0;
    return Math.ceil((elapsedMs / done) * this.#records);
  }

  begin(missing: { readonly count: number; readonly bytes: number }): void {
    this.#records = this.#initialRecords = missing.count;
    this.#bytes = missing.bytes;
    this.#startedAtMs = this.#clock.nowMs();
  }

  recordDone(size: number): void {
    this.#records = Math.max(0, this.#records - 1);
    this.#bytes = Math.max(0, this.#bytes - size);
  }

  end(): void {
    this.begin({ count: 0, bytes: 0 });
  }
}
