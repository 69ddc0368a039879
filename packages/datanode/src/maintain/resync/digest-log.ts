/**
 * Persists the digests, so that a restart loads them instead of reading all records.
 *
 * Digest changes are committed together with their records, so the two match after any crash. They are logged in short
 * rows, 12 bytes per record. When the log is long, the changed partitions' digests are written in full as a checkpoint,
 * and the log starts over. Writing a sub-range's digest with each record would be simpler, but would add an LMDB key to
 * every write.
 *
 *     0          state    the run that keeps them, and the era: a number that grows whenever they are written whole
 *     1, number  whole    digests of a partition's sub-ranges, as of the era's beginning; none: there are no records
 *     2, number  changes  the era, then what has changed since
 *
 * The digests are valid only in the run directly after the one that stored them: an older release does not update them,
 * and would silently leave them stale.
 */
import { Buffer } from "node:buffer";
import { type DigestChange, type Disk, DigestTable, partitionCount, type Table, type TableWrite } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";

const keyKinds = { state: 0, whole: 1, changes: 2 } as const;
const eraBytes = 8;
const changeBytes = 12;

/** A later run always has higher eras, so rows of different eras are never confused. */
const erasPerRun = 2 ** 20;

/** Each commit rewrites the whole last row, which averages about 200 bytes. */
const changesPerRow = 32;

/** Allows 64 changes per partition. A checkpoint writes at most 2 MiB, or 32 bytes per change. */
const rowsMaxDefault = 2048;

export interface DigestLogOptions {
  readonly disk: Disk;
  /** The incarnation of this run. */
  readonly run: number;
  /** Rows of changes between two checkpoints. */
  readonly rowsMax?: number;
}

export class DigestLog {
  /** The disk to write records through: it adds the changes of the digests to the same commits. */
  readonly disk: Disk;
  readonly #options: DigestLogOptions;
  readonly #table: SealedTable;
  readonly #records: Table;
  /** The digests being persisted; undefined if those on disk are invalid. */
  #digests: DigestTable | undefined;
  /**
   * Digest changes whose record writes have not been submitted to the disk yet, keyed by the identity of the write's
   * key.
   */
  #pending = new Map<Uint8Array, DigestChange>();
  /** 1 for each partition that has changed in this era. */
  readonly #stale = new Uint8Array(partitionCount);
  /** Partitions with a row. */
  readonly #stored = new Set<number>();
  #isCheckpointDue = false;
  /** Whether the state row still names the previous run. */
  #isStateDue = false;
  #era = 0;
  #row = 0;
  readonly #changes = Buffer.alloc(eraBytes + changesPerRow * changeBytes);
  #end = eraBytes;

  constructor(options: DigestLogOptions) {
    const { disk } = options;
    this.#options = options;
    this.#table = new SealedTable(disk.table("digests"));
    this.#records = disk.table("records");
    this.disk = {
      table: (name) => disk.table(name),
      commit: (writes) => this.#commit(writes),
      get commits() {
        return disk.commits;
      },
      space: () => disk.space(),
      close: () => disk.close(),
    };
  }

  /** Loads the previous run's digests. Call this first. @returns undefined if they must be recomputed */
  resume(): DigestTable | undefined {
    this.#digests = this.#read();
    this.#isStateDue = this.#digests !== undefined;
    return this.#digests;
  }

  /** Writes this run's state row, unless a record commit already has. */
  settle(): void {
    if (this.#isStateDue) this.#send(this.#commit([]));
  }

  /**
   * Persists these digests, which must match the records, from now on.
   *
   * @returns the number of partitions whose previous digests were wrong
   */
  keep(digests: DigestTable): number {
    const before = this.#digests;
    this.#digests = digests;
    let wrong = 0;
    for (let partition = 0; partition < digests.partitions; partition += 1) {
      if (before && sameBytes(before.subRangesOf(partition), digests.subRangesOf(partition))) continue;
      this.#stale[partition] = 1;
      this.#isCheckpointDue = true;
      if (before) wrong += 1;
    }
    // If changes are pending, the upcoming commit writes the checkpoint instead.
    if (this.#isCheckpointDue && this.#pending.size === 0) this.#send(this.#commit([]));
    return wrong;
  }

  /** Marks the stored digests as outdated, so that the next start recomputes them. */
  forget(): void {
    if (!this.#digests) return;
    this.#digests = undefined;
    this.#isCheckpointDue = false;
    this.#isStateDue = false;
    this.#send(this.#options.disk.commit([this.#table.write(keyOf(keyKinds.state, 0), undefined)]));
  }

  /** @param key the record's key; must be the same object that its write uses */
  changed(key: Uint8Array, change: DigestChange): void {
    const before = this.#pending.get(key);
    const { low, high } = change;
    this.#pending.set(key, before ? { ...change, low: before.low ^ low, high: before.high ^ high } : change);
  }

  #commit(writes: readonly TableWrite[]): Promise<void> {
    const added: TableWrite[] = [];
    if (this.#pending.size > 0) this.#logChanges(writes, added);
    // Wait until no changes are pending: in mid-turn, the digests are ahead of the writes submitted to the disk.
    if (this.#isCheckpointDue && this.#pending.size === 0) this.#writeCheckpoint(added);
    if (this.#isStateDue) added.push(this.#stateWrite());
    return this.#options.disk.commit(added.length === 0 ? writes : [...writes, ...added]);
  }

  #logChanges(writes: readonly TableWrite[], added: TableWrite[]): void {
    let isRowDirty = false;
    for (const { table, key } of writes) {
      const change = table === this.#records ? this.#pending.get(key) : undefined;
      if (!change) continue;
      this.#pending.delete(key);
      if (!this.#digests) continue;
      this.#append(change);
      isRowDirty = true;
      if (this.#end < this.#changes.length) continue;
      added.push(this.#changesWrite());
      this.#beginRow(this.#row + 1);
      isRowDirty = false;
    }
    if (isRowDirty) added.push(this.#changesWrite());
    // Replace the Map: once in V8's old generation, it keeps deleted entries alive until the next full collection.
    if (this.#pending.size === 0) this.#pending = new Map();
    if (this.#row >= (this.#options.rowsMax ?? rowsMaxDefault)) this.#isCheckpointDue = true;
  }

  #append({ partition, subRange, low, high }: DigestChange): void {
    this.#stale[partition] = 1;
    this.#changes.writeUInt16LE(partition, this.#end);
    this.#changes.writeUInt16LE(subRange, this.#end + 2);
    this.#changes.writeInt32LE(low | 0, this.#end + 4);
    this.#changes.writeInt32LE(high | 0, this.#end + 8);
    this.#end += changeBytes;
  }

  #changesWrite(): TableWrite {
    this.#changes.writeDoubleLE(this.#era, 0);
    return this.#table.write(keyOf(keyKinds.changes, this.#row), this.#changes.subarray(0, this.#end));
  }

  #beginRow(row: number): void {
    this.#row = row;
    this.#end = eraBytes;
  }

  #writeCheckpoint(added: TableWrite[]): void {
    const digests = this.#digests;
    this.#isCheckpointDue = false;
    if (!digests) return;
    for (const [partition, isStale] of this.#stale.entries()) {
      if (!isStale) continue;
      const isEmpty = digests.digestOf(partition).every((byte) => byte === 0);
      if (isEmpty && !this.#stored.has(partition)) continue;
      added.push(this.#table.write(keyOf(keyKinds.whole, partition), digests.subRangesOf(partition)));
      this.#stored.add(partition);
    }
    this.#stale.fill(0);
    this.#era = Math.max(this.#era + 1, this.#options.run * erasPerRun);
    this.#beginRow(0);
    this.#isStateDue = true;
  }

  #stateWrite(): TableWrite {
    this.#isStateDue = false;
    const state = Buffer.alloc(eraBytes + 4);
    state.writeDoubleLE(this.#era, 0);
    state.writeUInt32LE(this.#options.run, eraBytes);
    return this.#table.write(keyOf(keyKinds.state, 0), state);
  }

  #read(): DigestTable | undefined {
    const rows = this.#rows();
    const [first] = rows;
    for (const { kind, number } of rows) if (kind === keyKinds.whole) this.#stored.add(number);
    if (first?.kind !== keyKinds.state) return undefined;
    if (first.value.readUInt32LE(eraBytes) !== this.#options.run - 1) return undefined;
    this.#era = first.value.readDoubleLE(0);
    const digests = new DigestTable(partitionCount);
    for (const { kind, number, value } of rows) {
      if (kind === keyKinds.whole) for (const change of wholeIn(number, value)) digests.apply(change);
      if (kind !== keyKinds.changes || value.readDoubleLE(0) !== this.#era) continue;
      for (const change of changesIn(value)) {
        digests.apply(change);
        this.#stale[change.partition] = 1;
      }
      // Start a new row instead of continuing a partial one.
      this.#beginRow(Math.max(this.#row, number + 1));
    }
    return digests;
  }

  #rows(): readonly { readonly kind: number; readonly number: number; readonly value: Buffer }[] {
    try {
      return this.#table.entries().map(({ key, value }) => {
        const bytes = Buffer.from(key);
        return { kind: bytes.readUInt8(0), number: bytes.readUInt16BE(1), value: Buffer.from(value) };
      });
    } catch {
      // The table is damaged, but the digests can be recomputed from the records.
      return [];
    }
  }

  /** The disk's failure listener reports a failed commit. */
  #send(commit: Promise<void>): void {
    commit.catch(() => undefined);
  }
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

function keyOf(kind: number, number: number): Buffer {
  const key = Buffer.allocUnsafe(3);
  key.writeUInt8(kind, 0);
  key.writeUInt16BE(number, 1);
  return key;
}

function* wholeIn(partition: number, row: Buffer): Generator<DigestChange> {
  for (let subRange = 0; subRange * 8 < row.length; subRange += 1) {
    const [low, high] = [row.readInt32LE(subRange * 8), row.readInt32LE(subRange * 8 + 4)];
    if (low !== 0 || high !== 0) yield { partition, subRange, low, high };
  }
}

function* changesIn(row: Buffer): Generator<DigestChange> {
  for (let at = eraBytes; at < row.length; at += changeBytes) {
    const [partition, subRange] = [row.readUInt16LE(at), row.readUInt16LE(at + 2)];
    yield { partition, subRange, low: row.readInt32LE(at + 4), high: row.readInt32LE(at + 8) };
  }
}
