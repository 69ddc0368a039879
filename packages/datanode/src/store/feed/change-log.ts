/** The versions that this node has voted for, in order, for each bucket whose change feed is on. */
import {
  type BucketId,
  bucketId,
  type Clock,
  type Disk,
  sameBallot,
  sameBytes,
  withoutBlock,
  type Table,
  type TableWrite,
  revisionOf,
} from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import type { ChangeLogEntry, ReadChangeLogResponse } from "@quorumfs/proto";
import type { FileState } from "../records/file-state.js";
import { recordKey } from "../records/record-key.js";
import { openRecord, type StoredRecord } from "../records/record.js";
import {
  changeKey,
  changeRange,
  type ChangeRow,
  decodeChange,
  encodeChange,
  type FeedId,
  positionsPerMs,
} from "./change-row.js";

export interface ChangeLogOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Undefined while the bucket's feed is off. */
  readonly feedOf: (bucket: BucketId) => FeedId | undefined;
}

export interface LogRange {
  readonly prefix: string;
  readonly withHistory?: boolean | undefined;
  /** The page starts after this position. */
  readonly after: number;
  /** The last position to include. It must be a {@link ChangeLog.head} that is durable by now. */
  readonly head: number;
}

type LogPage<Entry> = Pick<ReadChangeLogResponse, "through" | "gap" | "more"> & { readonly entries: Entry[] };

/** The end of a bucket's log, where entries are appended. */
interface Tail {
  readonly epoch: number;
  head: number;
  readonly listeners: Set<() => void>;
}

// With the longest paths, a page has 1 MiB.
const pageEntriesMax = 1000;
// Rows outside the prefix count too, so that reading a page delays votes by a few milliseconds at most.
const pageRowsMax = 4000;
const recordsPerFetch = 128;

export class ChangeLog {
  readonly table: Table;
  readonly #records: Table;
  readonly #options: ChangeLogOptions;
  /** The tail of each bucket's log, by bucket id. */
  readonly #tails = new Map<number, Tail>();

  constructor(options: ChangeLogOptions) {
    this.#options = options;
    this.table = options.disk.table("changes");
    this.#records = options.disk.table("records");
  }

  /**
   * Logs a vote if it gave the file another version, or changed its history.
   *
   * @returns a write that must go into the vote's own commit
   */
  append(
    file: Pick<FileState, "bucket" | "path" | "record">,
    previousRecord: StoredRecord | undefined,
  ): TableWrite | undefined {
    const { record, path } = file;
    if (!record || record === previousRecord) return undefined;
    const feed = this.#options.feedOf(file.bucket);
    if (!feed) return undefined;
    const historyOnly =
      previousRecord !== undefined &&
      (sameBallot(previousRecord.version, record.version) || isSameDelete(previousRecord, record));
    if (historyOnly && revisionOf(previousRecord) === revisionOf(record)) return undefined;

    const tail = this.#tailOf(feed);
    const previous = tail.head;
    tail.head = Math.max(previous + 1, Math.trunc(this.#options.clock.wallMs()) * positionsPerMs);
    for (const listener of tail.listeners) listener();
    const key = changeKey(feed, tail.head);
    const { isTombstone: deleted, modifiedAtMs } = record;
    const version = historyOnly ? revisionOf(record) : record.versionCounter;
    const attributesOnly = previousRecord !== undefined && differsOnlyInAttributes(previousRecord, record);
    const row = { previous, path, version, deleted, attributesOnly, historyOnly, modifiedAtMs };
    return { table: this.table, key, value: encodeChange(key, row) };
  }

  /** Position of the newest entry, which may not be durable yet; 0 if there has never been one. */
  head(feed: FeedId): number {
    return this.#tailOf(feed).head;
  }

  /** Calls `listener` for each new entry. Returns a function that unsubscribes. */
  onAppend(feed: FeedId, listener: () => void): () => void {
    const { listeners } = this.#tailOf(feed);
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  async page(feed: FeedId, range: LogRange): Promise<LogPage<ChangeLogEntry>> {
    await this.table.prefetcher?.range(changeRange(feed, range.after + 1), pageRowsMax);
    const page = this.#rowsOfPage(feed, range);
    const entries: ChangeLogEntry[] = [];
    // The records of a reader that has fallen behind are all over the disk. Any lookup may show that.
    let fetchedRows = 0;
    for (const [index, row] of page.entries.entries()) {
      const { prefetcher } = this.#records;
      if (prefetcher && index >= fetchedRows) {
        fetchedRows = index + recordsPerFetch;
        const rows = page.entries.slice(index, fetchedRows);
        await prefetcher.keys(rows.map(({ path }) => recordKey(bucketId(feed.bucket), path).bytes));
      }
      entries.push({ ...row, held: this.#isCurrentVersion(feed, row) });
    }
    return { ...page, entries };
  }

  #rowsOfPage(feed: FeedId, { prefix, after, head, withHistory }: LogRange): LogPage<ChangeRow> {
    const entries: ChangeRow[] = [];
    let [through, rowsScanned, gap] = [after, 0, false];
    for (const { key, value } of this.table.range(changeRange(feed, after + 1))) {
      const row = decodeChange(key, value);
      if (!row) continue;
      if (row.position > head) break;
      if (entries.length === pageEntriesMax || rowsScanned === pageRowsMax)
        return { entries, through, gap, more: true };
      rowsScanned += 1;
      // The reader has missed entries if the chain of predecessors is broken, or at the marker that trimming leaves.
      gap ||= row.previous !== through || row.path === "";
      through = row.position;
      if (row.path !== "" && row.path.startsWith(prefix) && (withHistory || !row.historyOnly)) entries.push(row);
    }
    return { entries, through: head, gap: gap || through !== head, more: false };
  }

  /** Whether the log ends before this position, or skips it. A position that was trimmed is not unknown. */
  isUnknown(feed: FeedId, position: number): boolean {
    for (const { key, value } of this.table.range(changeRange(feed, position + 1))) {
      const row = decodeChange(key, value);
      return row !== undefined && row.path !== "" && row.previous < position;
    }
    return this.head(feed) < position;
  }

  #isCurrentVersion(feed: FeedId, { path, version, historyOnly }: ChangeRow): boolean {
    const key = recordKey(bucketId(feed.bucket), path);
    const bytes = this.#records.get(key.bytes);
    const record = bytes && openRecord(key, asBuffer(bytes));
    return record !== undefined && (historyOnly ? revisionOf(record) : record.versionCounter) === version;
  }

  #tailOf(feed: FeedId): Tail {
    let tail = this.#tails.get(feed.bucket);
    if (tail?.epoch !== feed.epoch) {
      tail = { epoch: feed.epoch, head: this.#storedHead(feed), listeners: new Set() };
      this.#tails.set(feed.bucket, tail);
    }
    return tail;
  }

  /** Damaged entries at the end count as one more position, so that readers see a gap there. */
  #storedHead(feed: FeedId): number {
    let damagedPositions = 0;
    for (const { key, value } of this.table.range({ ...changeRange(feed), reverse: true })) {
      const row = decodeChange(key, value);
      if (row) return row.position + damagedPositions;
      damagedPositions = 1;
    }
    return damagedPositions;
  }
}

/** The attributes must differ: a put that is proposed again at a higher ballot has the same content and time, too. */
function differsOnlyInAttributes(a: StoredRecord, b: StoredRecord): boolean {
  if (a.modifiedAtMs !== b.modifiedAtMs || b.isTombstone || !sameBytes(a.etag, b.etag)) return false;
  const [before, after] = [withoutBlock(a.attributes), withoutBlock(b.attributes)];
  return before.size !== after.size || [...before].some(([name, value]) => after.get(name) !== value);
}

/** A tombstone gets a new version when the last snapshot of its file goes. */
function isSameDelete(before: StoredRecord, after: StoredRecord): boolean {
  if (!before.isTombstone || !after.isTombstone || before.modifiedAtMs !== after.modifiedAtMs) return false;
  return revisionOf(before) > before.versionCounter;
}
