import { bisect, type Disk, QuorumError, type Table, type TableRange, type TableWrite } from "@quorumfs/core";

interface Row {
  readonly key: Buffer;
  readonly value: Buffer;
}

class MemoryTable implements Table {
  readonly name: string;
  /** Sorted by key. Never changed in place, so that a scan sees a snapshot. */
  rows: readonly Row[] = [];
  /** How many rows scans have read. */
  scannedRows = 0;
  /** Called for each of them. */
  onScanned: (() => void) | undefined;

  constructor(name: string) {
    this.name = name;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const row = this.rows[this.#from(key)];
    return row && Buffer.compare(row.key, key) === 0 ? Buffer.from(row.value) : undefined;
  }

  *range({ start, end, reverse, reuseBuffer }: TableRange): Generator<Row> {
    const within = this.rows.slice(this.#from(start), end ? this.#from(end) : undefined);
    for (const { key, value } of reverse === true ? within.reverse() : within) {
      const copy = Buffer.from(value);
      this.scannedRows += 1;
      this.onScanned?.();
      yield { key, value: copy };
      if (reuseBuffer === true) copy.fill(0xdb);
    }
  }

  count(): number {
    return this.rows.length;
  }

  put(key: Uint8Array, value: Uint8Array | undefined): void {
    const at = this.#from(key);
    const row = this.rows[at];
    const behind = row && Buffer.compare(row.key, key) === 0 ? at + 1 : at;
    const placed = value ? [{ key: Buffer.from(key), value: Buffer.from(value) }] : [];
    this.rows = this.rows.toSpliced(at, behind - at, ...placed);
  }

  /** Index of the first row whose key is not below this one. */
  #from(key: Uint8Array): number {
    return bisect(this.rows.length, (at) => Buffer.compare(this.rows[at]?.key ?? key, key) < 0);
  }
}

interface Commit {
  readonly writes: readonly TableWrite[];
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * The disk of all unit tests. A test can decide when commits become durable. As the port allows, a commit can be read
 * before it is durable; {@link crash} discards it.
 */
export class MemoryDisk implements Disk {
  readonly #tables = new Map<string, MemoryTable>();
  readonly #durable = new Map<string, readonly Row[]>();
  readonly #held: Commit[] = [];
  #holding = false;
  #failure: Error | undefined;
  commits = 0;

  /** Starts empty, or with a copy of what is durable on `earlier`. */
  constructor(earlier?: MemoryDisk) {
    if (!earlier) return;
    this.commits = earlier.commits;
    for (const [name, rows] of earlier.#durable) {
      this.table(name).rows = rows;
      this.#durable.set(name, rows);
    }
  }

  table(name: string): MemoryTable {
    return this.#tables.getOrInsertComputed(name, () => new MemoryTable(name));
  }

  commit(writes: readonly TableWrite[]): Promise<void> {
    if (writes.some(({ key }) => key.length < 1 || key.length > 1978)) {
      throw new RangeError("a key is 1 to 1978 bytes long");
    }
    if (this.#failure) return Promise.reject(this.#failure);
    this.commits += 1;
    for (const { table, key, value } of writes) this.table(table.name).put(key, value);
    return new Promise((resolve, reject) => {
      this.#held.push({ writes, resolve, reject });
      if (!this.#holding) this.release();
    });
  }

  /** From now on commits wait. */
  hold(): void {
    this.#holding = true;
  }

  get heldCommits(): number {
    return this.#held.length;
  }

  /** Makes the oldest held commits durable, all of them by default. */
  release(count = this.#held.length): void {
    for (const { writes, resolve } of this.#held.splice(0, count)) {
      for (const { table, key, value } of writes) {
        const shadow = new MemoryTable(table.name);
        shadow.rows = this.#durable.get(table.name) ?? [];
        shadow.put(key, value);
        this.#durable.set(table.name, shadow.rows);
      }
      resolve();
    }
    this.#holding = false;
  }

  /** Fails all pending and future commits. */
  fail(reason = "the disk refused a write"): void {
    this.#failure = new QuorumError({ code: "unavailable", message: reason });
    for (const { reject } of this.#held.splice(0)) reject(this.#failure);
  }

  /** The disk after a power loss, with only the durable commits. */
  crash(): MemoryDisk {
    return new MemoryDisk(this);
  }

  space(): { freeBytes: number; totalBytes: number } {
    return { freeBytes: 2 ** 39, totalBytes: 2 ** 40 };
  }

  close(): Promise<void> {
    this.#failure ??= new QuorumError({ code: "unavailable", message: "the store is closed" });
    return Promise.resolve();
  }
}
