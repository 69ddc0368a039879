/**
 * Persists the digests and the bucket totals, so that a restart loads them instead of reading all records.
 *
 * Digest changes are committed together with their records, so the two match after any crash. They are logged in short
 * rows, 45 bytes per record. When the log is long, the changed partitions' digests are written in full as a checkpoint,
 * and the log starts over. Writing a sub-range's digest with each record would be simpler, but would add an LMDB key to
 * every write.
 *
 *     key           row         value
 *     0             state       the epoch, which grows with every checkpoint; 0; the run; whether totals are stored;
 *                               during a rebuild, the last key that is covered
 *     1, partition  checkpoint  the digests of its sub-ranges at the start of the epoch; no row means no records
 *     2, number     changes     the epoch, then changes that were made since its checkpoint
 *     3, bucket     totals      the totals of its partitions at the start of the epoch; no row means no files
 */
import { Buffer } from "node:buffer";
import {
  type BucketId,
  bucketId,
  type DigestChange,
  type Disk,
  DigestTable,
  partitionCount,
  type Table,
  type TableWrite,
} from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";
import {
  BucketTotals,
  sharedKeyOf,
  storedTallyBytes,
  sumOf,
  type Tally,
  tallyAt,
  type TallyKey,
  totalsIdsOf,
  writeTally,
} from "./bucket-totals.js";

const keyKinds = { state: 0, checkpoint: 1, changes: 2, totals: 3 } as const;
const epochBytes = 8;
const stateOffsets = { run: 12, hasTotals: 16, end: 17 } as const;
const changeOffsets = { subRange: 2, low: 4, high: 8, bucket: 12, isPreserved: 16, tally: 17 } as const;
const changeBytes = changeOffsets.tally + storedTallyBytes;

/** A later run always has higher epochs, so rows of different epochs are never confused. */
const epochsPerRun = 2 ** 20;

/** Each commit rewrites the whole last row, which averages about 400 bytes. */
const changesPerRow = 16;

/** Allows 64 changes per partition. A checkpoint writes at most 2 MiB, or 32 bytes per change. */
const rowsMaxDefault = 4096;

/**
 * A checkpoint is one commit, so larger totals are counted after each start instead. Enough for 256 buckets with files
 * in all of 1,024 partitions, or 10,000 buckets in 26.
 */
const totalsBytesMax = 8 * 2 ** 20;

export interface RecordChange extends DigestChange, TallyKey {
  readonly tally: Tally;
  /** Logged as a change of its own, at {@link sharedKeyOf}. */
  readonly shared?: Tally | undefined;
}

export interface RecordSummary {
  readonly digests: DigestTable;
  /** Undefined if they have to be counted. */
  readonly totals: BucketTotals | undefined;
}

/** A rebuild in progress. */
export interface Rebuild extends RecordSummary {
  readonly totals: BucketTotals;
  /** The last key scanned; undefined before the first. */
  position: Buffer | "end" | undefined;
}

export interface DigestLogOptions {
  readonly disk: Disk;
  /** The incarnation of this run. */
  readonly run: number;
  /** See `Identity.summarizedSince`. Default: the previous incarnation. */
  readonly summarizedSince?: number;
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
  #totals: BucketTotals | undefined;
  #areTotalsStored = false;
  /** Set if they belong to a rebuild. */
  #rebuild: Rebuild | undefined;
  /** Its position at the last checkpoint. Changes beyond that are not logged. Undefined if all records are covered. */
  #coveredUpTo: Buffer | undefined;
  /** The buckets that have changed in this epoch, and those that have a row of totals. */
  readonly #dirtyBuckets = new Set<BucketId>();
  readonly #storedBuckets = new Set<BucketId>();
  /**
   * Digest changes whose record writes have not been submitted to the disk yet, keyed by the identity of the write's
   * key.
   */
  #pendingChanges = new Map<Uint8Array, RecordChange>();
  /** 1 for each partition that has changed in this epoch. */
  readonly #isDirty = new Uint8Array(partitionCount);
  /** Partitions that have a checkpoint row. */
  readonly #checkpointedPartitions = new Set<number>();
  #isCheckpointDue = false;
  /** Whether the state row must be rewritten, because it still names the previous run or epoch. */
  #isStateDue = false;
  #epoch = 0;
  #rowNumber = 0;
  readonly #rowBuffer = Buffer.alloc(epochBytes + changesPerRow * changeBytes);
  #rowLength = epochBytes;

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
  resume(): RecordSummary | Rebuild | undefined {
    const summary = this.#read();
    this.#digests = summary?.digests;
    this.#totals = summary?.totals;
    this.#isStateDue = summary !== undefined;
    return summary;
  }

  /** Writes this run's state row, unless a record commit already has. */
  flushState(): void {
    if (this.#isStateDue) this.#ignoreFailure(this.#commit([]));
  }

  /**
   * Persists these digests, which must match the records, from now on.
   *
   * @returns the number of partitions whose previous digests were wrong
   */
  persist({ digests, totals }: RecordSummary): number {
    const previous = this.#rebuild ? undefined : this.#digests;
    this.#rebuild = undefined;
    const previousTotals = previous && this.#areTotalsStored ? this.#totals : undefined;
    this.#digests = digests;
    this.#totals = totals;
    for (const bucket of [...this.#storedBuckets, ...(totals?.buckets ?? []), ...(previousTotals?.buckets ?? [])]) {
      if (totals && previousTotals?.encode(bucket).equals(totals.encode(bucket))) continue;
      this.#dirtyBuckets.add(bucket);
      this.#isCheckpointDue = true;
    }
    let wrongCount = 0;
    for (let partition = 0; partition < digests.partitions; partition += 1) {
      if (previous && Buffer.compare(previous.subRangesOf(partition), digests.subRangesOf(partition)) === 0) continue;
      this.#isDirty[partition] = 1;
      this.#isCheckpointDue = true;
      if (previous) wrongCount += 1;
    }
    // If changes are pending, the upcoming commit writes the checkpoint instead.
    if (this.#isCheckpointDue && this.#pendingChanges.size === 0) this.#ignoreFailure(this.#commit([]));
    return wrongCount;
  }

  /** Stores a rebuild that has begun, unless complete digests are stored. */
  saveProgress(rebuild: Rebuild): void {
    if (this.#digests && !this.#rebuild) return;
    ({ digests: this.#digests, totals: this.#totals } = this.#rebuild = rebuild);
    this.#isCheckpointDue = true;
    if (this.#pendingChanges.size === 0) this.#ignoreFailure(this.#commit([]));
  }

  /** Marks the stored digests as outdated, so that the next start recomputes them. */
  invalidate(): void {
    if (!this.#digests) return;
    this.#digests = undefined;
    this.#rebuild = undefined;
    this.#isCheckpointDue = false;
    this.#isStateDue = false;
    this.#ignoreFailure(this.#options.disk.commit([this.#table.write(keyOf(keyKinds.state, 0), undefined)]));
  }

  /** @param key the record's key; must be the same object that its write uses */
  changed(key: Uint8Array, change: RecordChange): void {
    const previous = this.#pendingChanges.get(key);
    this.#pendingChanges.set(key, previous ? joined(previous, change) : change);
  }

  #commit(writes: readonly TableWrite[]): Promise<void> {
    const extraWrites: TableWrite[] = [];
    if (this.#pendingChanges.size > 0) this.#logChanges(writes, extraWrites);
    // Wait until no changes are pending: in mid-turn, the digests are ahead of the writes submitted to the disk.
    if (this.#isCheckpointDue && this.#pendingChanges.size === 0) this.#writeCheckpoint(extraWrites);
    if (this.#isStateDue) extraWrites.push(this.#stateWrite());
    return this.#options.disk.commit(extraWrites.length === 0 ? writes : [...writes, ...extraWrites]);
  }

  #logChanges(writes: readonly TableWrite[], extraWrites: TableWrite[]): void {
    let isRowDirty = false;
    for (const { table, key } of writes) {
      const change = table === this.#records ? this.#pendingChanges.get(key) : undefined;
      if (!change) continue;
      this.#pendingChanges.delete(key);
      if (!this.#digests || (this.#coveredUpTo && this.#coveredUpTo.compare(key) < 0)) continue;
      for (const part of loggedPartsOf(change)) {
        this.#append(part);
        isRowDirty = true;
        if (this.#rowLength < this.#rowBuffer.length) continue;
        extraWrites.push(this.#changesWrite());
        this.#beginRow(this.#rowNumber + 1);
        isRowDirty = false;
      }
    }
    if (isRowDirty) extraWrites.push(this.#changesWrite());
    // Replace the Map: once in V8's old generation, it keeps deleted entries alive until the next full collection.
    if (this.#pendingChanges.size === 0) this.#pendingChanges = new Map();
    if (this.#rowNumber >= (this.#options.rowsMax ?? rowsMaxDefault)) this.#isCheckpointDue = true;
  }

  #markDirty(change: RecordChange): void {
    this.#isDirty[change.partition] = 1;
    for (const id of totalsIdsOf(change)) this.#dirtyBuckets.add(id);
  }

  #append(change: RecordChange): void {
    const { partition, subRange, low, high, bucket, isPreserved, tally } = change;
    this.#markDirty(change);
    this.#rowBuffer.writeUInt16LE(partition, this.#rowLength);
    this.#rowBuffer.writeUInt16LE(subRange, this.#rowLength + changeOffsets.subRange);
    this.#rowBuffer.writeInt32LE(low | 0, this.#rowLength + changeOffsets.low);
    this.#rowBuffer.writeInt32LE(high | 0, this.#rowLength + changeOffsets.high);
    this.#rowBuffer.writeUInt32LE(bucket, this.#rowLength + changeOffsets.bucket);
    this.#rowBuffer.writeUInt8(Number(isPreserved), this.#rowLength + changeOffsets.isPreserved);
    this.#rowLength = writeTally(this.#rowBuffer, this.#rowLength + changeOffsets.tally, tally);
  }

  #changesWrite(): TableWrite {
    this.#rowBuffer.writeDoubleLE(this.#epoch, 0);
    return this.#table.write(keyOf(keyKinds.changes, this.#rowNumber), this.#rowBuffer.subarray(0, this.#rowLength));
  }

  #beginRow(row: number): void {
    this.#rowNumber = row;
    this.#rowLength = epochBytes;
  }

  #writeCheckpoint(extraWrites: TableWrite[]): void {
    const digests = this.#digests;
    this.#isCheckpointDue = false;
    if (!digests) return;
    const position = this.#rebuild?.position;
    this.#coveredUpTo = position === "end" ? undefined : position;
    // The scan changes digests and totals without marking them.
    if (this.#rebuild) this.#isDirty.fill(1);
    for (const [partition, isDirty] of this.#isDirty.entries()) {
      if (!isDirty) continue;
      const isEmpty = digests.digestOf(partition).every((byte) => byte === 0);
      if (isEmpty && !this.#checkpointedPartitions.has(partition)) continue;
      extraWrites.push(this.#table.write(keyOf(keyKinds.checkpoint, partition), digests.subRangesOf(partition)));
      this.#checkpointedPartitions.add(partition);
    }
    this.#isDirty.fill(0);
    this.#writeTotals(extraWrites);
    this.#epoch = Math.max(this.#epoch + 1, this.#options.run * epochsPerRun);
    this.#beginRow(0);
    this.#isStateDue = true;
  }

  #writeTotals(extraWrites: TableWrite[]): void {
    const totals = this.#totals && this.#totals.storedBytes <= totalsBytesMax ? this.#totals : undefined;
    const isContinued = totals && this.#areTotalsStored && !this.#rebuild;
    const buckets = isContinued ? this.#dirtyBuckets : new Set([...this.#storedBuckets, ...(totals?.buckets ?? [])]);
    for (const bucket of buckets) {
      const row = totals?.encode(bucket);
      const key = Buffer.alloc(5, keyKinds.totals);
      key.writeUInt32BE(bucket, 1);
      if (row && row.length > 0) {
        extraWrites.push(this.#table.write(key, row));
        this.#storedBuckets.add(bucket);
      } else if (this.#storedBuckets.delete(bucket)) extraWrites.push(this.#table.write(key, undefined));
    }
    this.#dirtyBuckets.clear();
    this.#areTotalsStored = totals !== undefined;
  }

  #stateWrite(): TableWrite {
    this.#isStateDue = false;
    const state = Buffer.alloc(stateOffsets.end + (this.#coveredUpTo?.length ?? 0));
    this.#coveredUpTo?.copy(state, stateOffsets.end);
    state.writeDoubleLE(this.#epoch, 0);
    state.writeUInt32LE(this.#options.run, stateOffsets.run);
    state.writeUInt8(Number(this.#areTotalsStored), stateOffsets.hasTotals);
    return this.#table.write(keyOf(keyKinds.state, 0), state);
  }

  #read(): RecordSummary | Rebuild | undefined {
    const rows = this.#rows();
    const [first] = rows;
    for (const { kind, number } of rows) {
      if (kind === keyKinds.checkpoint) this.#checkpointedPartitions.add(number);
      if (kind === keyKinds.totals) this.#storedBuckets.add(bucketId(number));
    }
    if (first?.kind !== keyKinds.state || first.value.length < stateOffsets.end) return undefined;
    const { run, summarizedSince = run - 1 } = this.#options;
    const storedRun = first.value.readUInt32LE(stateOffsets.run);
    if (storedRun < summarizedSince || storedRun >= run) return undefined;
    this.#epoch = first.value.readDoubleLE(0);
    const digests = new DigestTable(partitionCount);
    this.#areTotalsStored = first.value[stateOffsets.hasTotals] === 1;
    const totals = this.#areTotalsStored ? new BucketTotals() : undefined;
    for (const { kind, number, value } of rows) if (kind === keyKinds.totals) totals?.load(bucketId(number), value);
    for (const { kind, number, value } of rows) {
      if (kind === keyKinds.checkpoint) for (const change of checkpointChangesIn(number, value)) digests.apply(change);
      if (kind !== keyKinds.changes || value.readDoubleLE(0) !== this.#epoch) continue;
      for (const change of changesIn(value)) {
        digests.apply(change);
        totals?.add(change, change.tally);
        this.#markDirty(change);
      }
      // Start a new row instead of continuing a partial one.
      this.#beginRow(Math.max(this.#rowNumber, number + 1));
    }
    if (first.value.length === stateOffsets.end) return { digests, totals };
    this.#coveredUpTo = first.value.subarray(stateOffsets.end);
    return (this.#rebuild = totals && { digests, totals, position: this.#coveredUpTo });
  }

  #rows(): readonly { readonly kind: number; readonly number: number; readonly value: Buffer }[] {
    try {
      return this.#table.entries().map(({ key, value }) => {
        const bytes = Buffer.from(key);
        return { kind: bytes.readUInt8(0), number: bytes.readUIntBE(1, bytes.length - 1), value: Buffer.from(value) };
      });
    } catch {
      // The table is damaged, but the digests can be recomputed from the records.
      return [];
    }
  }

  /** The disk's failure listener reports a failed commit. */
  #ignoreFailure(commit: Promise<void>): void {
    commit.catch(() => undefined);
  }
}

function loggedPartsOf(change: RecordChange): readonly RecordChange[] {
  const { subRange, shared } = change;
  return shared ? [change, { ...sharedKeyOf(change), subRange, low: 0, high: 0, tally: shared }] : [change];
}

function joined(first: RecordChange, second: RecordChange): RecordChange {
  return {
    ...second,
    low: first.low ^ second.low,
    high: first.high ^ second.high,
    tally: sumOf(first.tally, second.tally),
    shared: first.shared && second.shared ? sumOf(first.shared, second.shared) : (first.shared ?? second.shared),
  };
}

function keyOf(kind: number, number: number): Buffer {
  const key = Buffer.allocUnsafe(3);
  key.writeUInt8(kind, 0);
  key.writeUInt16BE(number, 1);
  return key;
}

function* checkpointChangesIn(partition: number, row: Buffer): Generator<DigestChange> {
  for (let subRange = 0; subRange * 8 < row.length; subRange += 1) {
    const [low, high] = [row.readInt32LE(subRange * 8), row.readInt32LE(subRange * 8 + 4)];
    if (low !== 0 || high !== 0) yield { partition, subRange, low, high };
  }
}

function* changesIn(row: Buffer): Generator<RecordChange> {
  for (let offset = epochBytes; offset < row.length; offset += changeBytes) {
    yield {
      partition: row.readUInt16LE(offset),
      subRange: row.readUInt16LE(offset + changeOffsets.subRange),
      low: row.readInt32LE(offset + changeOffsets.low),
      high: row.readInt32LE(offset + changeOffsets.high),
      bucket: bucketId(row.readUInt32LE(offset + changeOffsets.bucket)),
      isPreserved: row[offset + changeOffsets.isPreserved] === 1,
      tally: tallyAt(row, offset + changeOffsets.tally),
    };
  }
}
