/**
 * Reads many records in key order, without content. It works in steps, so that it holds neither the event loop nor a
 * cursor for long and votes can continue. Results are returned only once they are durable.
 */
import { Buffer } from "node:buffer";
import {
  type Ballot,
  type BucketId,
  type Clock,
  commonPrefixOf,
  gapText,
  gapWithin,
  invalidArgument,
  isTwinBucketId,
  ListingGaps,
  type ListQuery,
  QuorumError,
  type Table,
  zeroBallot,
} from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { classifyRow } from "../../damage/classify.js";
import { type LostRanges, pathsOf } from "../../damage/lost-ranges.js";
import {
  type RangeRequest,
  rangeLimitMax,
  type ScannedEntry,
  type StoredPage,
  type SurveyedRecord,
  type SurveyRequest,
} from "./messages.js";
import { RangeRows } from "./range-rows.js";
import {
  rangeAfterKey,
  rangeAfterPath,
  rangeAfterPrefix,
  type FileId,
  fileOfKey,
  rawKey,
  type KeyRange,
  pathOfKey,
  prefixRange,
  wholeRange,
} from "./record-key.js";
import type { StoredRecord } from "./record.js";
import { rowsOfStep, stepsOf } from "../scan-steps.js";

/** Records read before yielding to the event loop: about two milliseconds of work. */
const stepRecordsMax = 512;

/** A page ends at about this size, half of the message limit. */
const pageBytesMax = 2 * 1024 * 1024;

/** Approximate size of an entry in a message, excluding its path and attributes. */
const entryBytes = 112;

export interface RangeReaderOptions {
  readonly records: Table;
  readonly lost?: Pick<LostRanges, "all" | "overlapping">;
  readonly clock: Clock;
  /** Highest ballot known to be chosen for a file. */
  readonly committedOf: (bucket: BucketId, path: string) => Ballot | undefined;
  readonly onDamage: (key: Buffer) => void;
  /** Resolves when everything that was written before is durable. */
  readonly settled: () => Promise<void>;
  /** The highest floor on the disk; undefined if any floor is damaged. */
  readonly highestFloor: () => number | undefined;
}

/** Rows of a common prefix to step over before seeking past it. A seek costs about as much as this many steps. */
const skippedRowsMax = 8;

/** A page being read. */
interface PageDraft {
  readonly bucket: BucketId;
  readonly rollUp: Pick<ListQuery, "prefix" | "delimiter">;
  readonly withMarkers: boolean;
  /** Whether a gap between two rows may hide lost records. */
  readonly checksGaps: boolean;
  /** Collects those that do. Without it, the first one fails the page. */
  readonly gaps: ListingGaps | undefined;
  readonly limit: number;
  readonly rows: RangeRows;
  /** Approximate size of the rows in a message. */
  bytes: number;
  /** Rows since the last common prefix. */
  rowsSinceSkip: number;
}

export class RangeReader {
  readonly #options: RangeReaderOptions;

  constructor(options: RangeReaderOptions) {
    this.#options = options;
  }

  /** @throws QuorumError `invalid_argument`: a limit out of bounds; `corrupt`: the page would pass over lost records */
  async page(request: RangeRequest): Promise<StoredPage> {
    const { bucket, prefix, after, delimiter = "", withMarkers = false, limit } = request;
    if (!Number.isInteger(limit) || limit < 1 || limit > rangeLimitMax) {
      throw invalidArgument(`limit must be from 1 to ${rangeLimitMax}, got ${limit}`);
    }
    const rows = new RangeRows({ bucket, committedOf: (path) => this.#committedOf(bucket, path) });
    const checksGaps = (this.#options.lost?.all.length ?? 0) > 0 && request.skipsLost !== true;
    const draft: PageDraft = {
      bucket,
      rollUp: { prefix, delimiter },
      withMarkers,
      checksGaps,
      gaps: checksGaps && request.takesGaps ? new ListingGaps() : undefined,
      limit,
      rows,
      bytes: 0,
      rowsSinceSkip: 0,
    };
    let range: KeyRange | undefined = prefixRange(bucket, prefix);
    if (after !== "") range = rangeAfterPath(range, bucket, after);
    for (;;) {
      const stopAtCount = rows.count + stepRecordsMax;
      while (range && rows.count < stopAtCount && !isFull(draft)) {
        const { records } = this.#options;
        const { prefetcher } = records;
        const fetchedRows = prefetcher ? rowsOfStep(records, rowsToFetch(draft)) : Infinity;
        const stepRows = Math.min(stopAtCount - rows.count, fetchedRows);
        const fetching = prefetcher?.range(range, stepRows);
        if (fetching) await fetching;
        range = this.#readStep(range, draft, {
          stopAtCount: rows.count + stepRows,
          isFetched: prefetcher !== undefined,
        });
      }
      if (!range || isFull(draft)) break;
      await this.#endOfTurn();
    }
    await this.#options.settled();
    // Read the floor last, so that it covers everything erased before the scan reached it.
    const floor = this.#options.highestFloor() ?? Number.MAX_SAFE_INTEGER;
    const gaps = draft.gaps?.condensed() ?? [];
    return {
      rows,
      get entries() {
        return rows.entries();
      },
      truncated: range !== undefined,
      lastPath: range ? rows.lastPath : "",
      floor,
      // A lost record may have had any ballot, so this page must not confirm another replica's as the newest.
      ...(gaps.length > 0 && { gaps, floor: Number.MAX_SAFE_INTEGER }),
    };
  }

  async *scan(): AsyncGenerator<readonly ScannedEntry[]> {
    for await (const batch of this.#walk(wholeRange, (key, value) => this.#toScannedEntry(key, value)))
      if (batch.length > 0) yield batch;
  }

  /** Yields one batch per step; a batch is empty if the filter rejected all of its records. */
  survey({ bucket, after, filter, onUnreadable }: SurveyRequest): AsyncGenerator<readonly SurveyedRecord[]> {
    const scope = bucket === undefined ? wholeRange : prefixRange(bucket, "");
    const range = after ? rangeAfterPath(scope, after.bucket, after.path) : scope;
    return this.#walk(range, (key, value) => {
      const file = fileOfKey(key);
      const isWanted = file !== undefined && filter({ bucket: file.bucket, path: file.path, key });
      if (file && !isWanted && !onUnreadable) return undefined;
      const record = this.#open(key, value);
      if (!record) onUnreadable?.();
      return isWanted ? this.#toSummary(file, record) : undefined;
    });
  }

  /** Yields the result of `pick` for the rows of each step. */
  async *#walk<T>(
    fullRange: KeyRange,
    pick: (key: Buffer, value: Buffer) => T | undefined,
  ): AsyncGenerator<readonly T[]> {
    const { records, clock } = this.#options;
    for await (const batch of stepsOf(records, fullRange, { clock, rowsMax: stepRecordsMax }, pick))
      yield batch.length > 0 ? await this.#whenDurable(batch) : batch;
  }

  /**
   * Adds rows with one cursor, until there are `stopAtCount` of them. After the first listed file of a common prefix, all
   * others that share it are skipped.
   *
   * @returns what is left of the range; undefined at its end
   */
  #readStep(
    range: KeyRange,
    draft: PageDraft,
    { stopAtCount, isFetched }: { readonly stopAtCount: number; readonly isFetched: boolean },
  ): KeyRange | undefined {
    const { bucket, rollUp, withMarkers, rows } = draft;
    let rangeAfterSkip: KeyRange | undefined;
    let skippedRows = 0;
    let gapStart = range.start;
    for (const row of this.#options.records.range({ ...range, reuseBuffer: true })) {
      const key = asBuffer(row.key);
      if (rangeAfterSkip && Buffer.compare(key, rangeAfterSkip.start) < 0) {
        skippedRows += 1;
        if (skippedRows === skippedRowsMax) return rangeAfterSkip;
        continue;
      }
      if (draft.checksGaps) this.#checkGap(draft, gapStart, key);
      const record = this.#open(key, asBuffer(row.value));
      const mayRollUp =
        rollUp.delimiter !== "" && record && (!record.isTombstone || (withMarkers && record.isVersioned));
      const commonPrefix = mayRollUp ? commonPrefixOf(pathOfKey(key), rollUp) : undefined;
      rangeAfterSkip = commonPrefix === undefined ? undefined : rangeAfterPrefix(range, bucket, commonPrefix);
      skippedRows = 0;
      if (draft.checksGaps) gapStart = (rangeAfterSkip ?? rangeAfterKey(range, key)).start;
      rows.add(key, record, rangeAfterSkip !== undefined);
      draft.bytes += key.length + entryBytes + (record?.attributesMessageBytes ?? 0);
      draft.rowsSinceSkip = rangeAfterSkip ? 0 : draft.rowsSinceSkip + 1;
      // Skipping would pass the rows that were fetched, and any read may show that the table needs fetching.
      const mustFetch = isFetched ? rangeAfterSkip !== undefined : this.#options.records.prefetcher !== undefined;
      if (rows.count === stopAtCount || isFull(draft) || mustFetch) return rangeAfterSkip ?? rangeAfterKey(range, key);
    }
    if (draft.checksGaps) this.#checkGap(draft, gapStart, range.end);
    return undefined;
  }

  #checkGap({ bucket, rollUp, gaps }: PageDraft, start: Buffer, end: Buffer | undefined): void {
    const { lost } = this.#options;
    for (let range = lost?.overlapping(start, end); range; range = range.end && lost?.overlapping(range.end, end)) {
      // The caller may have no right to learn the names outside its prefix.
      const whole = { ...pathsOf(range, bucket), olderVersions: isTwinBucketId(bucket) };
      const prefix = rollUp.prefix.replace(/\0$/, "");
      const gap = gapWithin(whole, prefix) ?? { ...whole, from: prefix, to: undefined };
      if (!gaps) {
        const message = `damage has destroyed records, so the listing could lack ${gapText(gap)}; see quorumfs recover report`;
        throw new QuorumError({ code: "corrupt", message });
      }
      gaps.add(gap);
    }
  }

  #toScannedEntry(key: Buffer, value: Buffer): ScannedEntry | undefined {
    const [file, record] = [fileOfKey(key), this.#open(key, value)];
    if (!file) return undefined;
    const { bucket, path } = file;
    if (!record) return { bucket, entry: { kind: "corrupt", path } };
    const committed = this.#committedOf(bucket, path);
    return {
      bucket,
      entry: { kind: "record", path, accepted: record.accepted, value: record.listedValue(), committed },
    };
  }

  #toSummary({ bucket, path }: FileId, record: StoredRecord | undefined): SurveyedRecord {
    if (!record) return { kind: "corrupt", bucket, path };
    const { accepted, isTombstone, size, modifiedAtMs } = record;
    const committed = this.#committedOf(bucket, path);
    return { kind: "record", bucket, path, accepted, committed, isTombstone, size, modifiedAtMs };
  }

  /** @returns undefined if the record is damaged, which is reported */
  #open(key: Buffer, value: Buffer): StoredRecord | undefined {
    const row = classifyRow(rawKey(key), value);
    if (row.kind === "intact") return row.record;
    this.#options.onDamage(Buffer.from(key));
    return undefined;
  }

  #committedOf(bucket: BucketId, path: string): Ballot {
    return this.#options.committedOf(bucket, path) ?? zeroBallot;
  }

  async #whenDurable<T>(result: T): Promise<T> {
    await this.#options.settled();
    return result;
  }

  async #endOfTurn(): Promise<void> {
    await new Promise<void>((resolve) => this.#options.clock.endOfTurn(resolve));
  }
}

/** With a delimiter, any row may begin a common prefix whose other rows are not needed, so the count grows slowly. */
function rowsToFetch({ rollUp, rows, limit, rowsSinceSkip }: PageDraft): number {
  return Math.min(limit - rows.count, rollUp.delimiter === "" ? Infinity : 1 + 2 * rowsSinceSkip);
}

function isFull({ rows, limit, bytes }: PageDraft): boolean {
  return rows.count >= limit || bytes >= pageBytesMax;
}
