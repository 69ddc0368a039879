/**
 * Tracks the most accessed files in little memory, using the space-saving sketch (Metwally, Agrawal, El Abbadi 2005)
 * with exponential decay. A file without a counter takes over the smallest one and inherits its count. Only accesses
 * beyond that count as its own, so files that are accessed once never look hot.
 */

/** Any file with more than 1/countersMax of the operations has a counter. */
const countersMax = 64;

/** Time constant of the decay: long enough to be smooth, short enough to see a file cool down. */
const decayMs = 10_000;

/** Counters that decay below this are removed. */
const countMin = 0.01;

/** A busy node counts only one operation in this many, and weights it accordingly. Random sampling avoids aliasing. */
const sampleEvery = 32;

/** With fewer samples than this, a file may look hot by chance. */
const samplesMin = 4;

/** Sampling starts only after this many operations in a decay step, so a quiet node counts exactly. */
const exactCountMax = 250;

export interface HotFile {
  readonly bucket: string;
  readonly path: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
}

interface Counter {
  readonly key: string;
  bucket: string;
  path: string;
  /** The total count, including what was inherited. */
  count: number;
  reads: number;
  writes: number;
}

export class HotFiles {
  readonly #counters = new Map<string, Counter>();
  /** The same counters as an array. Every new file scans them, and iterating a map is several times slower. */
  #list: Counter[] = [];
  #accessesSinceDecay = 0;
  /** Whether operations were sampled before the last decay step. */
  #isSampled = false;
  /** Generator state. Any non-zero seed works; a fixed one keeps runs repeatable. */
  #randomState = 0x9e3779b9;

  /** Counts a read or a write of a file. */
  touched(bucket: string, path: string, access: "read" | "write"): void {
    this.#accessesSinceDecay += 1;
    if (this.#accessesSinceDecay <= exactCountMax) this.#count(bucket, path, access, 1);
    else if (this.#nextRandom() % sampleEvery === 0) this.#count(bucket, path, access, sampleEvery);
  }

  /** Decays the counts by the elapsed time. */
  fade(elapsedMs: number): void {
    this.#isSampled = this.#accessesSinceDecay > exactCountMax;
    this.#accessesSinceDecay = 0;
    if (this.#counters.size === 0) return;
    const decayFactor = Math.exp(-elapsedMs / decayMs);
    for (const counter of this.#list) {
      counter.count *= decayFactor;
      counter.reads *= decayFactor;
      counter.writes *= decayFactor;
      if (counter.count < countMin) this.#counters.delete(counter.key);
    }
    if (this.#counters.size < this.#list.length) this.#list = [...this.#counters.values()];
  }

  /** Returns up to `limit` files, busiest first. */
  hottest(limit: number): readonly HotFile[] {
    const accessesMin = this.#isSampled ? samplesMin * sampleEvery : 0;
    return this.#list
      .filter(({ reads, writes }) => reads + writes >= accessesMin)
      .sort((a, b) => b.reads + b.writes - (a.reads + a.writes))
      .slice(0, limit)
      .map(({ bucket, path, reads, writes }) => {
        // At a constant rate, the count converges to rate times `decayMs`.
        return { bucket, path, readsPerSecond: (reads * 1000) / decayMs, writesPerSecond: (writes * 1000) / decayMs };
      });
  }

  #count(bucket: string, path: string, access: "read" | "write", weight: number): void {
    // The key is unambiguous, because bucket names cannot contain a slash.
    const key = `${bucket}/${path}`;
    const counter = this.#counters.get(key) ?? this.#counterFor(key, bucket, path);
    counter.count += weight;
    if (access === "read") counter.reads += weight;
    else counter.writes += weight;
  }

  #counterFor(key: string, bucket: string, path: string): Counter {
    const smallest = this.#counters.size >= countersMax ? this.#smallest() : undefined;
    if (smallest) {
      this.#counters.delete(smallest.key);
      this.#list.splice(this.#list.indexOf(smallest), 1);
    }
    const counter = { key, bucket, path, count: smallest?.count ?? 0, reads: 0, writes: 0 };
    this.#counters.set(key, counter);
    this.#list.push(counter);
    return counter;
  }

  #smallest(): Counter | undefined {
    let smallest = this.#list[0];
    for (const counter of this.#list) if (counter.count < (smallest?.count ?? 0)) smallest = counter;
    return smallest;
  }

  /** Marsaglia's xorshift: under a nanosecond, far cheaper than any better generator. */
  #nextRandom(): number {
    this.#randomState ^= this.#randomState << 13;
    this.#randomState ^= this.#randomState >>> 17;
    this.#randomState ^= this.#randomState << 5;
    return this.#randomState >>> 0;
  }
}
