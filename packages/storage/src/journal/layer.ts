import type { TableRange } from "@quorumfs/core";
import { asBuffer, BufferPool } from "@quorumfs/platform";
import { type FramedValue, type FramedWrite, framedWrites, writeCountOf } from "./frame.js";

/** Indexing this many writes takes about two milliseconds of the event loop. */
const unindexedWritesMax = 4096;

/** Every new chunk causes a scan, and merging all entries for each would make a layer ever slower as it grows. */
const recentEntriesMax = 128;

/** The largest size that the buffer pool keeps. */
const slabBytes = 1024 * 1024;

/** Separate from the network code's pool, so that a buffer released too early there cannot corrupt the tables. */
const slabs = new BufferPool((bytes) => Buffer.allocUnsafeSlow(bytes).buffer);

export interface LayerEntry {
  readonly key: string;
  /** Undefined if the key has been removed. */
  readonly value: FramedValue | undefined;
  /** Whether the key exists in the older layers or the table. Cached on the first lookup. */
  existsBelow?: boolean;
}

/**
 * Holds in memory the newest write of each key that is in the journal but not in the tables yet.
 *
 * Frames are indexed only on a read, or when many have accumulated. The index drops out of the CPU's caches between two
 * commits, so one large update costs much less than many small ones.
 *
 * Frames live long enough to reach V8's old generation, where dead ones would pile up until a full collection. So they
 * are cut from pooled slabs, which later layers reuse.
 */
export class Layer {
  readonly #indexed = new Map<string, SortedEntries>();
  #unindexed: Buffer[] = [];
  #unindexedWrites = 0;
  /** Set while the layer is being applied in batches, during which the tables below it change. */
  isCheckpointing = false;
  readonly #slabs: Buffer[] = [];
  /** The unused end of the last slab. */
  #freeSpace: Buffer = Buffer.alloc(0);
  #isReleased = false;

  /** Uninitialized memory for a frame, valid until {@link release}. */
  allocate(bytes: number): Buffer {
    if (bytes > this.#freeSpace.length) {
      this.#freeSpace = slabs.take(Math.max(bytes, slabBytes));
      this.#slabs.push(this.#freeSpace);
    }
    const frame = this.#freeSpace.subarray(0, bytes);
    this.#freeSpace = this.#freeSpace.subarray(bytes);
    return frame;
  }

  /** Gives up the memory of the frames. The keys stay readable, but the values do not. */
  release(): void {
    this.#isReleased = true;
    for (const slab of this.#slabs) slabs.giveBack(slab);
  }

  get isReleased(): boolean {
    return this.#isReleased;
  }

  add(writes: Iterable<FramedWrite>): void {
    this.#indexFrames();
    this.#index(writes);
  }

  /** @param frame must be intact and must not be modified afterwards */
  addFrame(frame: Buffer): void {
    this.#unindexed.push(frame);
    this.#unindexedWrites += writeCountOf(frame);
    if (this.#unindexedWrites >= unindexedWritesMax) this.#indexFrames();
  }

  get isEmpty(): boolean {
    return this.#indexed.size === 0 && this.#unindexedWrites === 0;
  }

  get tables(): Iterable<string> {
    return this.#tables.keys();
  }

  find(table: string, key: string): LayerEntry | undefined {
    return this.#tables.get(table)?.get(key);
  }

  /** A table's entries, sorted by key. */
  entries(table: string): readonly LayerEntry[] {
    return this.#tables.get(table)?.runs(0).older ?? [];
  }

  /**
   * Yields entries in the direction of the range. Lazy, because a scan with many seeks reads only a few entries after
   * each.
   */
  *within(table: string, { start, end, reverse = false }: TableRange): Generator<LayerEntry, undefined> {
    const entries = this.#tables.get(table);
    if (!entries) return;
    const bounds = { start: latin1(start), end: end && latin1(end), reverse };
    const { older, recent } = entries.runs();
    const [nextOlder, nextRecent] = [cursor(older, bounds), cursor(recent, bounds)];
    let other = nextRecent();
    for (let entry = nextOlder(); entry; entry = nextOlder()) {
      for (; other && other.key < entry.key !== reverse; other = nextRecent()) yield other;
      yield entry;
    }
    for (; other; other = nextRecent()) yield other;
  }

  get #tables(): ReadonlyMap<string, SortedEntries> {
    this.#indexFrames();
    return this.#indexed;
  }

  #indexFrames(): void {
    if (this.#unindexed.length === 0) return;
    for (const frame of this.#unindexed) this.#index(framedWrites(frame));
    this.#unindexed = [];
    this.#unindexedWrites = 0;
  }

  #index(writes: Iterable<FramedWrite>): void {
    for (const { table, key, value } of writes) {
      const entries = this.#indexed.getOrInsertComputed(table, () => new SortedEntries());
      entries.set(key, value);
    }
  }
}

interface MutableEntry extends LayerEntry {
  value: FramedValue | undefined;
}

/** Sorts lazily, and only the entries added since the last sort, so that scans between writes stay cheap. */
class SortedEntries {
  readonly #byKey = new Map<string, MutableEntry>();
  #older: readonly MutableEntry[] = [];
  #recent: readonly MutableEntry[] = [];
  #unsorted: MutableEntry[] = [];

  get(key: string): LayerEntry | undefined {
    return this.#byKey.get(key);
  }

  set(key: string, value: FramedValue | undefined): void {
    const existing = this.#byKey.get(key);
    if (existing) {
      existing.value = value;
      return;
    }
    const entry: MutableEntry = { key, value };
    this.#byKey.set(key, entry);
    this.#unsorted.push(entry);
  }

  /** All entries, in two sorted lists that never change. */
  runs(recentMax = recentEntriesMax): {
    readonly older: readonly LayerEntry[];
    readonly recent: readonly LayerEntry[];
  } {
    if (this.#unsorted.length > 0) {
      this.#recent = mergeSorted(
        this.#recent,
        this.#unsorted.sort((a, b) => (a.key < b.key ? -1 : 1)),
      );
      this.#unsorted = [];
    }
    if (this.#recent.length > recentMax) {
      this.#older = mergeSorted(this.#older, this.#recent);
      this.#recent = [];
    }
    return { older: this.#older, recent: this.#recent };
  }
}

/** @returns a function that gives the next entry within the bounds */
function cursor(
  entries: readonly LayerEntry[],
  { start, end, reverse }: { readonly start: string; readonly end: string | undefined; readonly reverse: boolean },
): () => LayerEntry | undefined {
  let from = lowerBound(entries, start);
  let to = end === undefined ? entries.length : lowerBound(entries, end);
  return () => (from < to ? entries[reverse ? (to -= 1) : (from += 1) - 1] : undefined);
}

function mergeSorted(a: readonly MutableEntry[], b: readonly MutableEntry[]): MutableEntry[] {
  const merged: MutableEntry[] = [];
  let index = 0;
  for (const entry of a) {
    for (let next = b[index]; next && next.key < entry.key; next = b[index]) {
      merged.push(next);
      index += 1;
    }
    merged.push(entry);
  }
  for (const entry of b.slice(index)) merged.push(entry);
  return merged;
}

/** Converts bytes to a Latin-1 string, which sorts in byte order and can be a Map key. */
export function latin1(bytes: Uint8Array): string {
  return asBuffer(bytes).toString("latin1");
}

/** Index of the first entry whose key is not below `key`. */
function lowerBound(entries: readonly LayerEntry[], key: string): number {
  let low = 0;
  let high = entries.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((entries[middle]?.key ?? "") < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
