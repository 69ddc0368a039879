/** Deletes entries of the change log that are too old, and the logs of feeds that no longer exist. */
import { Buffer } from "node:buffer";
import { type Clock, type Disk, expiryTimeMs, type TableWrite } from "@quorumfs/core";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import type { ChangeLog } from "./change-log.js";
import { changeRange, decodeChange, encodeChange, type FeedId, feedOfKey, positionsPerMs } from "./change-row.js";

export interface ChangeLogTrimmerOptions {
  readonly changeLog: ChangeLog;
  /** Returns undefined if the feed was turned off, or its bucket was deleted. */
  readonly keepMsOf: (feed: FeedId) => number | undefined;
  /** Limit for all logs together; beyond it, the oldest entries are trimmed early. */
  readonly entriesMax?: number;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly jobs: Jobs;
}

// About 2 GiB with paths of 50 bytes.
const entriesMaxDefault = 20_000_000;
const trimEveryMs = 5000;
const rowsPerCommit = 1000;
/** Replaces the last entry of a log that is trimmed completely. Its empty path identifies it as a marker. */
const markerRow = { previous: 0, path: "", version: 0, deleted: false, modifiedAtMs: 0 } as const;

export class ChangeLogTrimmer {
  readonly #options: ChangeLogTrimmerOptions;
  readonly #worker: Worker;
  #isClosed = false;

  constructor(options: ChangeLogTrimmerOptions) {
    this.#options = options;
    const work = async () => {
      await this.trim();
      this.#worker.wakeWithin(trimEveryMs);
      return true;
    };
    this.#worker = options.jobs.get("change-logs").worker({ firstAfterMs: Infinity, work });
  }

  start(): void {
    this.#worker.start();
    this.#worker.wakeWithin(trimEveryMs);
  }

  /** Idempotent. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#worker.close();
  }

  /** One pass over all logs. */
  async trim(): Promise<void> {
    const { changeLog, keepMsOf, clock, entriesMax = entriesMaxDefault } = this.#options;
    for (const { feed } of this.#logs()) {
      const keepMs = keepMsOf(feed);
      const beforePosition = keepMs === undefined ? Infinity : (expiryTimeMs(clock) - keepMs) * positionsPerMs;
      while (await this.#trimBatch(feed, { beforePosition, rowsMax: rowsPerCommit }));
    }
    while (changeLog.table.count() > entriesMax) {
      const [oldest] = this.#logs().sort((a, b) => a.firstPosition - b.firstPosition);
      const rowsMax = Math.min(rowsPerCommit, changeLog.table.count() - entriesMax);
      if (!oldest || !(await this.#trimBatch(oldest.feed, { beforePosition: Infinity, rowsMax }))) return;
    }
  }

  /** The stored logs, each with the position of its oldest entry. */
  #logs(): { readonly feed: FeedId; readonly firstPosition: number }[] {
    const logs = [];
    for (let start: Uint8Array = Buffer.alloc(1); ;) {
      let feed: FeedId | undefined;
      for (const { key, value } of this.#options.changeLog.table.range({ start })) {
        const row = decodeChange(key, value);
        feed = feedOfKey(key);
        // A log that begins with a marker (empty path) sorts last, and one that begins with a damaged row first.
        logs.push({ feed, firstPosition: row?.path === "" ? Number.MAX_SAFE_INTEGER : (row?.position ?? 0) });
        break;
      }
      if (!feed) return logs;
      start = changeRange(feed).end;
    }
  }

  /** Deletes up to `rowsMax` of a log's oldest entries in one commit. @returns false if there was nothing to do */
  async #trimBatch(
    feed: FeedId,
    limits: { readonly beforePosition: number; readonly rowsMax: number },
  ): Promise<boolean> {
    const { changeLog, keepMsOf, disk } = this.#options;
    const { table } = changeLog;
    const fetching = table.prefetcher?.range(changeRange(feed), limits.rowsMax + 1);
    if (fetching) await fetching;
    const isFeedOn = keepMsOf(feed) !== undefined;
    const rows = [];
    for (const { key, value } of table.range(changeRange(feed))) {
      const row = decodeChange(key, value);
      const isDue = !row || row.path === "" || row.position < limits.beforePosition;
      rows.push({ key: Buffer.from(key), isDue, isMarker: row?.path === "", isDamaged: !row });
      if (!isDue || rows.length > limits.rowsMax) break;
    }
    // Every row but the last is due. The last is not due, or exceeds `rowsMax`, or is the end of the log.
    const lastRow = rows.pop();
    const writes: TableWrite[] = rows.map(({ key }) => ({ table, key, value: undefined }));
    if (lastRow?.isDue && rows.length < limits.rowsMax) {
      // Keep the last row of an active log as a marker, which tells readers whether they have missed anything.
      if (!isFeedOn) writes.push({ table, key: lastRow.key, value: undefined });
      else if (!lastRow.isMarker && !lastRow.isDamaged)
        writes.push({ table, key: lastRow.key, value: encodeChange(lastRow.key, markerRow) });
    }
    if (writes.length === 0 || this.#isClosed) return false;
    await disk.commit(writes);
    this.#options.jobs.get("change-logs").count({ items: writes.length });
    return true;
  }
}
