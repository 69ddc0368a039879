import type { Buffer } from "node:buffer";
import {
  assert,
  type Ballot,
  compareBallots,
  type Content,
  type Disk,
  GenerationCache,
  highestUnder,
  type Register,
  sameBallot,
  type Table,
  type TableWrite,
  zeroBallot,
} from "@quorumfs/core";
import { asBuffer, withinMemoryLimit } from "@quorumfs/platform";
import { classifyRow, type Evidence } from "../../damage/classify.js";
import { LostRanges } from "../../damage/lost-ranges.js";
import { replacedUnproven, unprovenTable } from "../../damage/unproven-records.js";
import { allFetched } from "../all-fetched.js";
import type { RowEntry } from "../chunks/row-range.js";
import type { Ceiling } from "./ceiling.js";
import type { FileState } from "./file-state.js";
import { encodePromise, openPromise } from "./promise-row.js";
import { noRecordListener, type RecordChanges } from "./record-changes.js";
import { type RecordKey, recordKey } from "./record-key.js";
import { encodeRecord, openRecord, type StoredRecord, type ValuedRegister } from "./record.js";
import { RecordedValue } from "./recorded-value.js";
import { TombstoneIndex } from "./tombstone-index.js";

/**
 * Large enough that an ACCEPT finds the state from its PREPARE, and that a busy directory is read from memory. Small
 * compared with the rest of the process (about 45 MiB with contents of 1 KiB).
 */
const cachedFilesMax = withinMemoryLimit(24_576);

/** Larger records are not cached. */
const cachedBytesMax = 4096;

/** This replica's files: a cache of recently used ones, backed by the disk. */
export class FileTable {
  /** What was accepted; see `record.ts`. */
  readonly records: Table;
  /** Contents that do not fit into their records. */
  readonly contents: Table;
  /** Promises above those in the records; see `promise-row.ts`. */
  readonly promises: Table;
  readonly lost: LostRanges;
  /** Enough for a vote, which checks content only when it needs it. */
  readonly #evidence: Evidence;
  /** An upper bound on the rows in `promises`, including pending ones. While it is 0, lookups are skipped. */
  #promiseCount: number;
  /** Files with unfinished batches are pinned, because the disk does not reflect their current state. */
  readonly #cache = new GenerationCache<string, FileState>({
    entriesMax: cachedFilesMax,
    isPinned: (file) => file.unsynced > 0,
  });
  readonly #disk: Disk;
  /** Only a mend or a rebuild adds any, before the store is opened. */
  readonly #hasUnproven: boolean;
  readonly #tombstones: TombstoneIndex;
  readonly #ceiling: Ceiling;
  readonly #onDamage: (key: Buffer) => void;
  readonly #changes: RecordChanges;

  constructor(options: {
    readonly disk: Disk;
    readonly ceiling: Ceiling;
    readonly onDamage: (key: Buffer) => void;
    readonly changes?: RecordChanges | undefined;
  }) {
    this.records = options.disk.table("records");
    this.contents = options.disk.table("contents");
    this.promises = options.disk.table("promises");
    this.lost = new LostRanges(options.disk);
    this.#evidence = { lost: this.lost };
    this.#promiseCount = this.promises.count();
    this.#disk = options.disk;
    this.#hasUnproven = options.disk.table(unprovenTable).count() > 0;
    this.#tombstones = new TombstoneIndex(options.disk);
    this.#ceiling = options.ceiling;
    this.#onDamage = options.onDamage;
    this.#changes = options.changes ?? noRecordListener;
  }

  /** The cached state of a file. */
  find(name: string): FileState | undefined {
    return this.#cache.get(name);
  }

  /** Brings the rows into memory that a vote on the file will read. Changes no state; see `Prefetcher`. */
  prefetch(
    { name, bucket, path }: Pick<FileState, "name" | "bucket" | "path">,
    { withContent }: { readonly withContent: boolean },
  ): Promise<void> | undefined {
    const key = recordKey(bucket, path);
    const fetchFrom = (table: Table): Promise<void> | undefined => table.prefetcher?.keys([key.bytes]);
    const cached = this.find(name);
    const fetchingRecord = cached ? undefined : fetchFrom(this.records);
    if (!withContent)
      return allFetched([fetchingRecord, this.#promiseCount > 0 ? fetchFrom(this.promises) : undefined]);
    const fetchContent = (): Promise<void> | undefined => {
      const row = cached ? undefined : this.records.get(key.bytes);
      const record = row ? openRecord(key, asBuffer(row)) : cached?.record;
      return record?.contentInTable ? fetchFrom(this.contents) : undefined;
    };
    return fetchingRecord?.then(fetchContent) ?? fetchContent();
  }

  /**
   * Loads a file that {@link find} did not have. It is cached only if there is room, or if it is overwritten, damaged,
   * or passed to {@link keep}. If every read evicted an entry, most entries would be gone before their next use, and
   * the cache would cost more than relying on the disk's cache.
   */
  load(file: Pick<FileState, "name" | "bucket" | "path" | "partition">): FileState {
    const key = recordKey(file.bucket, file.path);
    const row = classifyRow(key, this.records.get(key.bytes), this.#evidence);
    const state: FileState = {
      name: file.name,
      bucket: file.bucket,
      path: file.path,
      partition: file.partition,
      key,
      record: "record" in row ? row.record : undefined,
      promise: "unread",
      forgotten: undefined,
      unsyncedContent: undefined,
      unsyncedFloor: undefined,
      unsynced: 0,
      lastBatch: undefined,
    };
    switch (row.kind) {
      case "intact":
      case "content lost":
        if (!isLarge(state)) this.#cache.offer(state.name, state);
        break;
      case "forgotten":
      case "misplaced":
      case "stray":
        this.#markForgotten(state);
        break;
      case "in lost range":
        state.forgotten = { ceiling: this.#ceiling.counter, hasNoRow: true };
        break;
      case "absent":
    }
    return state;
  }

  /**
   * The file's newest register, without content. Undefined if there is none, or it was lost to damage.
   *
   * @param options.withPromise if false, the promise row is not read, and `promised` may be too low
   */
  registerOf(file: FileState, options: { readonly withPromise: boolean }): Register | undefined {
    if (options.withPromise && file.promise === "unread") this.#readPromise(file);
    if (file.forgotten) return undefined;
    const promised = typeof file.promise === "string" ? undefined : file.promise;
    if (!file.record) return promised && { promised, accepted: zeroBallot, value: undefined };
    return promised ? { ...file.record.register, promised } : file.record.register;
  }

  /**
   * Like {@link registerOf}, but never with a value: a caller that is about to replace the value need not decode it.
   */
  ballotsOf(file: FileState): Register | undefined {
    if (file.promise === "unread") this.#readPromise(file);
    if (file.forgotten) return undefined;
    const promised = typeof file.promise === "string" ? file.record?.promised : file.promise;
    return promised && { promised, accepted: file.record?.accepted ?? zeroBallot, value: undefined };
  }

  /** The verified content of the file's value. @returns undefined if it is damaged or lost */
  contentOf(file: FileState): Content | undefined {
    const { record, key } = file;
    assert(record !== undefined, "only a record that exists can have content");
    const bytes = record.contentInTable
      ? (file.unsyncedContent ?? this.contents.get(key.bytes))
      : record.contentInRecord;
    const content = bytes && record.checkedContent(key, bytes);
    if (!content) this.#onDamage(file.key.bytes);
    return content;
  }

  /** Whether the file has a live value whose content is damaged. */
  lacksContent(file: FileState): boolean {
    return file.record?.isTombstone === false && this.contentOf(file) === undefined;
  }

  /** Stores a file's new register, derived from {@link registerOf}. @returns the writes to commit */
  store(file: FileState, register: Register): readonly TableWrite[] {
    const ceilingWrites = this.#ceiling.cover(register.promised.counter);
    if (file.forgotten && !hasValue(register)) {
      // The file stays lost until its vote. If this promise is forgotten meanwhile, the ceiling covers it.
      file.forgotten = { ...file.forgotten, promised: register.promised };
      return ceilingWrites;
    }
    const writes =
      hasValue(register) && !isPromiseOnlyChange(file, register)
        ? this.#storeRecord(file, register)
        : this.#storePromise(file, register.promised);
    return ceilingWrites.length === 0 ? writes : [...writes, ...ceilingWrites];
  }

  /** Drops what was accepted and promised. @returns the writes to commit */
  erase(file: FileState): readonly TableWrite[] {
    const { key, record } = file;
    file.record = undefined;
    file.unsyncedContent = undefined;
    const writes: TableWrite[] = [{ table: this.records, key: key.bytes, value: undefined }];
    if (record?.contentInTable === true) writes.push({ table: this.contents, key: key.bytes, value: undefined });
    this.#dropPromise(file, writes);
    this.#tombstones.update(key.bytes, record, undefined, writes);
    if (record) this.#changes.changed(file, record);
    return writes;
  }

  /** Moves a row back to its `owner`, unless the owner has a newer one. @returns the writes to commit */
  moveToOwner(owner: FileState, table: Table, row: RowEntry): readonly TableWrite[] {
    // Called only to load `owner.promise`.
    this.registerOf(owner, { withPromise: true });
    const writes: TableWrite[] = [{ table, key: row.key, value: undefined }];
    if (table === this.records) this.#moveRecordToOwner(owner, row.value, writes);
    else this.#movePromiseToOwner(owner, row.value, writes);
    return writes;
  }

  /** Evicts a file from the cache. It must have no writes in progress. */
  drop(file: FileState): void {
    assert(file.unsynced === 0, "a file with unfinished writes cannot be evicted");
    this.#cache.delete(file.name);
  }

  /**
   * Treats a readable record as lost, because its content is lost on all replicas and its value can never be voted for
   * again.
   */
  abandon(file: FileState): void {
    file.record = undefined;
    file.forgotten = { ceiling: this.#ceiling.counter };
    this.keep(file);
  }

  /** Drops a row of `records` whose cached state no longer matters. @returns the writes to commit */
  dropRecord(key: Buffer, record?: StoredRecord): readonly TableWrite[] {
    const writes: TableWrite[] = [{ table: this.records, key, value: undefined }];
    this.#tombstones.update(key, record, undefined, writes);
    // An unreadable record may have had its content in the contents table.
    if (record?.contentInTable !== false) writes.push({ table: this.contents, key, value: undefined });
    return writes;
  }

  /** Like {@link dropRecord}, for a row of `promises`. */
  dropPromiseOf(key: Buffer): readonly TableWrite[] {
    this.#promiseCount -= 1;
    return [{ table: this.promises, key, value: undefined }];
  }

  /** Evicts the files of these partitions from the cache. None may have writes in progress. */
  forget(partitions: ReadonlySet<number>): void {
    this.#cache.deleteWhere((file) => {
      if (!partitions.has(file.partition)) return false;
      assert(file.unsynced === 0, "a file with unfinished writes cannot be evicted");
      return true;
    });
  }

  /** Call once the removal of the lost ranges is durable, with floors of at least `floor`. */
  onLostRangesRemoved(floor: number): void {
    this.lost.clear();
    this.#cache.deleteWhere(
      ({ forgotten, unsynced }) =>
        forgotten?.hasNoRow === true && unsynced === 0 && (forgotten.promised?.counter ?? 0) <= floor,
    );
  }

  /** Call once the removal of stray records is durable. A lookup may have found any of them by its checksum. */
  onStraysRemoved(): void {
    this.#cache.deleteWhere(({ record, unsynced }) => record !== undefined && unsynced === 0);
    this.#changes.invalidated();
  }

  /** Caches a file even if that evicts others, unless its record is too large. */
  keep(file: FileState): void {
    if (!isLarge(file)) this.#cache.set(file.name, file);
  }

  /** Pins a file that is being written in the cache, until {@link onSynced}. */
  pin(file: FileState): void {
    this.#cache.set(file.name, file);
  }

  /** Called when all of the file's writes are durable. */
  onSynced(file: FileState): void {
    file.lastBatch = undefined;
    file.unsyncedContent = undefined;
    if (isLarge(file) || isUnlikelyToBeReused(file)) this.#cache.delete(file.name);
  }

  #moveRecordToOwner(owner: FileState, value: Buffer, writes: TableWrite[]): void {
    const record = openRecord(owner.key, value);
    assert(record !== undefined, "a misplaced record passes under its owner's key");
    // A lookup may already have found the misplaced row by its checksum, although it is not under its owner's key yet.
    const hasNewer = owner.record !== undefined && !owner.record.bytes.equals(value);
    if (hasNewer || owner.forgotten) return;
    owner.record = record;
    this.#changes.invalidated();
    writes.push({ table: this.records, key: owner.key.bytes, value });
    this.#tombstones.update(owner.key.bytes, undefined, record, writes);
    if (typeof owner.promise !== "string" && compareBallots(owner.promise, record.promised) <= 0) {
      this.#dropPromise(owner, writes);
    }
  }

  #movePromiseToOwner(owner: FileState, value: Buffer, writes: TableWrite[]): void {
    // `#promiseCount` is not lowered for the deleted row: a lookup may have found this row for its owner, and a high
    // count only costs lookups.
    const promised = openPromise(owner.key, value);
    const register = this.registerOf(owner, { withPromise: true });
    assert(promised !== undefined, "a misplaced promise passes under its owner's key");
    if (owner.forgotten) return;
    const isAlreadyLoaded = typeof owner.promise !== "string" && sameBallot(owner.promise, promised);
    if (!isAlreadyLoaded && register && compareBallots(register.promised, promised) >= 0) return;
    writes.push(...this.#storePromise(owner, promised));
  }

  #storePromise(file: FileState, promised: Ballot): readonly TableWrite[] {
    if (file.promise === "none") this.#promiseCount += 1;
    file.promise = promised;
    return [{ table: this.promises, key: file.key.bytes, value: encodePromise(file.key, promised) }];
  }

  #storeRecord(file: FileState, register: ValuedRegister): readonly TableWrite[] {
    const { key, record: before } = file;
    const { record, tableContent } = recordOf(key, register);
    const writes: TableWrite[] = [{ table: this.records, key: key.bytes, value: record.bytes }];
    // A forgotten record may have had its content in the contents table.
    if (tableContent || before?.contentInTable === true || file.forgotten) {
      writes.push({ table: this.contents, key: key.bytes, value: tableContent });
    }
    if (this.#hasUnproven) writes.push(...replacedUnproven(this.#disk, key.bytes, record));
    if (file.forgotten && !file.forgotten.hasNoRow) this.#changes.invalidated();
    file.record = record;
    file.forgotten = undefined;
    file.unsyncedContent = tableContent;
    this.#dropPromise(file, writes);
    this.#tombstones.update(key.bytes, before, record, writes);
    this.#changes.changed(file, before);
    return writes;
  }

  #dropPromise(file: FileState, writes: TableWrite[]): void {
    assert(file.promise !== "unread", "the promise must be read before a vote");
    if (file.promise === "none") return;
    file.promise = "none";
    this.#promiseCount -= 1;
    writes.push({ table: this.promises, key: file.key.bytes, value: undefined });
  }

  #readPromise(file: FileState): void {
    const row = this.#promiseCount > 0 ? this.promises.get(file.key.bytes) : undefined;
    const promised = row && openPromise(file.key, asBuffer(row));
    file.promise = promised ?? "none";
    if (row && !promised) this.#onDamagedPromise(file);
  }

  /** Assumes the highest possible value for an unreadable promise. */
  #onDamagedPromise(file: FileState): void {
    const ceiling = this.#ceiling.counter;
    file.promise = highestUnder(ceiling ?? Number.MAX_SAFE_INTEGER);
    if (file.forgotten) return;
    if (ceiling === undefined) this.#markForgotten(file);
    else this.#reportDamage(file);
  }

  #markForgotten(file: FileState): void {
    file.record = undefined;
    this.#changes.invalidated();
    file.forgotten = { ceiling: this.#ceiling.counter };
    this.#reportDamage(file);
  }

  #reportDamage(file: FileState): void {
    // Cache the file, so that the damage is reported once and not on every vote.
    this.keep(file);
    this.#onDamage(file.key.bytes);
  }
}

function recordOf(key: RecordKey, register: ValuedRegister): ReturnType<typeof encodeRecord> {
  const { promised, accepted, value } = register;
  const record = value instanceof RecordedValue ? value.record : undefined;
  const isAlreadyEncoded = record && sameBallot(record.promised, promised) && sameBallot(record.accepted, accepted);
  return isAlreadyEncoded ? { record, tableContent: undefined } : encodeRecord(key, register);
}

function isLarge(file: FileState): boolean {
  return file.record !== undefined && file.record.bytes.length > cachedBytesMax;
}

/**
 * Most files are written only once, and most deleted files stay deleted. Caching them would evict files in use, and
 * keep the garbage collector busy. A ring with one request means that the file was written once.
 */
function isUnlikelyToBeReused({ record, promise }: FileState): boolean {
  return record !== undefined && (record.ringSize === 1 || record.isTombstone) && promise === "none";
}

function hasValue(register: Register): register is ValuedRegister {
  return register.value !== undefined;
}

/** Whether only the promise changed. The stored value has no content, so it is compared by identity. */
function isPromiseOnlyChange(file: FileState, register: ValuedRegister): boolean {
  const { record } = file;
  return (
    record !== undefined && sameBallot(register.accepted, record.accepted) && register.value === record.register.value
  );
}
