/**
 * Remembers recent erasures by file name. A partition's floor does not show which file was erased, so with the floor
 * alone, every retried create in that partition would have an unknown outcome. The names are kept in memory; an erasure
 * that is too old, or from before startup, counts for all files of its partition.
 */

// Two generations of names, some 10 MB.
const generationMax = 32_768;

interface Erasure {
  readonly partition: number;
  readonly counter: number;
}

export interface ErasedFile {
  readonly name: string;
  readonly partition: number;
}

export class Erasures {
  #young = new Map<string, Erasure>();
  #old = new Map<string, Erasure>();
  /** By partition, the highest counter among the erasures that are not remembered by name. */
  readonly #unnamedCounters = new Map<number, number>();

  /** Records the erasure of a file whose versions were all at or below `counter`. */
  note({ name, partition }: ErasedFile, counter: number): void {
    const previousCounter = this.#young.get(name)?.counter ?? 0;
    this.#young.set(name, { partition, counter: Math.max(previousCounter, counter) });
    if (this.#young.size < generationMax) return;
    for (const evicted of this.#old.values()) this.noteAny(evicted.partition, evicted.counter);
    this.#old = this.#young;
    this.#young = new Map();
  }

  /** Records that any file of the partition may have been erased, up to `counter`. */
  noteAny(partition: number, counter: number): void {
    if (counter > (this.#unnamedCounters.get(partition) ?? 0)) this.#unnamedCounters.set(partition, counter);
  }

  /** An upper bound on the counters of the file's erased versions. */
  highestOf({ name, partition }: ErasedFile): number {
    return Math.max(
      this.#unnamedCounters.get(partition) ?? 0,
      this.#young.get(name)?.counter ?? 0,
      this.#old.get(name)?.counter ?? 0,
    );
  }

  /** Forgets partitions that this node has dropped. */
  forget(partitions: ReadonlySet<number>): void {
    for (const partition of partitions) this.#unnamedCounters.delete(partition);
    for (const generation of [this.#young, this.#old]) {
      for (const [name, { partition }] of generation) if (partitions.has(partition)) generation.delete(name);
    }
  }
}
