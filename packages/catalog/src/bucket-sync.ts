/**
 * Keeps the files of one bucket up to date: takes a cursor, scans the bucket, and follows its change feed.
 *
 * The scan and the feed alternate. Both read by quorum, and each applies what it has read before the other runs, so an
 * older state never overwrites a newer one. Rows and progress share a transaction, so a crash costs no more than a
 * batch. A state query would not do for the scan, since it may show a vote that never takes effect.
 */
import { type BucketInfo, type FileInfo, isCursorExpired } from "@quorumfs/client";
import {
  BackOff,
  bucketId,
  gapError,
  type ListingGap,
  ListingGaps,
  pause,
  QuorumError,
  type Semaphore,
} from "@quorumfs/core";
import type { Query } from "./database.js";
import { FileTable, type ListedRange } from "./file-table.js";
import { retryBackOff, type SyncContext } from "./context.js";

export interface BucketSyncOptions extends SyncContext {
  readonly bucket: BucketInfo;
  readonly partitions: number;
  /** Shared by all buckets, to bound the memory that scans take. */
  readonly scans: Semaphore;
}

interface Progress {
  /** The position in the change feed; null until the bucket's first scan begins. */
  readonly cursor: string | null;
  /** The path after which the scan continues, empty at its start; null unless a scan is in progress or due. */
  readonly scanAfter: string | null;
}

const filesPerRange = 2000;
// How long the scan or the feed runs before the other gets its turn.
const turnMs = 2000;
// After this long, an outage of the cluster shows up in `progress.error`.
const outageTimeoutMs = 30_000;

export class BucketSync {
  readonly #options: BucketSyncOptions;
  readonly #files: FileTable;
  readonly #backOff: BackOff;

  constructor(options: BucketSyncOptions) {
    this.#options = options;
    this.#files = new FileTable({ bucket: bucketId(options.bucket.id), partitions: options.partitions });
    this.#backOff = new BackOff(retryBackOff, options.random);
  }

  /** Runs until the signal is aborted, and never throws. With `once`, it ends when up to date, or throws. */
  async run(): Promise<void> {
    const { bucket, config, database, signal, clock, log } = this.#options;
    while (!signal.aborted) {
      try {
        if ((await this.#runTurn()) && config.once) return;
      } catch (thrown) {
        if (config.once) throw thrown;
        if (signal.aborted) return;
        const { message: reason } = QuorumError.from(thrown);
        log.warn("catalog.bucket-failed", { bucket: bucket.name, reason });
        await database
          .query("UPDATE progress SET error = $2 WHERE bucket_id = $1", [bucket.id, reason])
          .catch(() => undefined);
        await pause(clock, this.#backOff.nextMs(), signal);
      }
    }
  }

  /** Gives the scan one turn, if a scan is due, and then the feed. @returns whether the bucket is up to date */
  async #runTurn(): Promise<boolean> {
    const { bucket, scans, signal, log } = this.#options;
    const { cursor, scanAfter } = await this.#loadProgress();
    if (cursor !== null) {
      try {
        const isScanned = scanAfter === null || (await scans.run(() => this.#scan(scanAfter), signal));
        return (await this.#follow(cursor, { isScanned })) && isScanned;
      } catch (error) {
        if (!isCursorExpired(error)) throw error;
        const { message: reason, details } = QuorumError.from(error);
        log.warn("catalog.cursor-expired", { bucket: bucket.name, reason, wentBack: details.wentBack });
      }
    }
    await this.#startFullScan();
    return false;
  }

  async #loadProgress(): Promise<Progress> {
    const { bucket, config, database, scans } = this.#options;
    // `scanned_at` is NULL until the scan that follows a new cursor has finished. Later scans are routine, and are put
    // off while another bucket is being scanned, because waiting would stall this bucket's feed too.
    const [progress] = await database.query<Progress>(
      `SELECT cursor, CASE
         WHEN scanned_at IS NULL THEN scan_after
         WHEN $3 AND scanned_at + $2 * interval '1 ms' < now() THEN coalesce(scan_after, '')
       END AS "scanAfter"
       FROM progress WHERE bucket_id = $1`,
      [bucket.id, config.rescanEveryMs, scans.taken === 0],
    );
    return progress ?? { cursor: null, scanAfter: null };
  }

  /** Takes a new cursor before the scan begins, so that the feed has every change that the scan misses. */
  async #startFullScan(): Promise<void> {
    const { bucket, fs, database, signal } = this.#options;
    await database.query(
      `INSERT INTO progress (bucket_id, cursor, scan_after) VALUES ($1, $2, '')
       ON CONFLICT (bucket_id) DO UPDATE SET cursor = $2, scan_after = '', scanned_at = NULL`,
      [bucket.id, await fs.watchCursor(bucket.name, { signal })],
    );
  }

  /** Scans for about `turnMs`. @returns whether it has reached the end of the bucket */
  async #scan(start: string): Promise<boolean> {
    const { bucket, fs, signal, clock, log } = this.#options;
    const endMs = clock.nowMs() + turnMs;
    let after = start;
    let files: FileInfo[] = [];
    const gaps = new ListingGaps();
    for await (const entry of fs.list(bucket.name, { after, pageSize: filesPerRange, onGap: gaps.add, signal })) {
      if (entry.kind === "file") files.push(entry);
      if (files.length < filesPerRange) continue;
      await this.#storeRange({ after, through: entry.path, files, gaps: gaps.all });
      if (clock.nowMs() >= endMs) return false;
      [after, files] = [entry.path, []];
    }
    await this.#storeRange({ after, through: undefined, files, gaps: gaps.all });
    log.info("catalog.scanned", { bucket: bucket.name });
    return true;
  }

  async #storeRange(range: ListedRange): Promise<void> {
    const { bucket, database } = this.#options;
    await database.transaction(async (query) => {
      await this.#files.applyRange(query, range);
      if (range.after === "") await query("UPDATE progress SET loss = NULL WHERE bucket_id = $1", [bucket.id]);
      await this.#noteLoss(query, range.gaps);
      await query("UPDATE progress SET scan_after = $2 WHERE bucket_id = $1", [bucket.id, range.through]);
      if (range.through !== undefined) return;
      await this.#files.recount(query);
      await query("UPDATE progress SET scanned_at = now() WHERE bucket_id = $1", [bucket.id]);
    });
  }

  /** The bucket does not count as caught up from now on, until a scan meets no gap. */
  async #noteLoss(query: Query, gaps: readonly ListingGap[]): Promise<void> {
    const { id, name } = this.#options.bucket;
    if (gaps.length > 0)
      await query("UPDATE progress SET loss = $2 WHERE bucket_id = $1", [id, gapError(name, gaps).message]);
  }

  /** Applies changes from the feed until a scan is due. @returns whether the feed had caught up by then */
  async #follow(since: string, { isScanned }: { readonly isScanned: boolean }): Promise<boolean> {
    const { bucket, config, fs, database, signal, clock } = this.#options;
    const gaps: ListingGap[] = [];
    const watch = fs.watch(bucket.name, {
      since,
      onGap: (gap) => gaps.push(gap),
      follow: isScanned && !config.once,
      timeoutMs: outageTimeoutMs,
      signal,
    });
    let endMs = clock.nowMs() + turnMs;
    for await (const { changes, cursor, caughtUp } of watch.batches()) {
      await database.transaction(async (query) => {
        await this.#files.applyChanges(query, changes);
        await this.#noteLoss(query, gaps.splice(0));
        await query(
          `UPDATE progress SET cursor = $2, error = loss,
             caught_up_at = CASE WHEN $3 AND scanned_at IS NOT NULL AND loss IS NULL THEN now() ELSE caught_up_at END
           WHERE bucket_id = $1`,
          [bucket.id, cursor, caughtUp],
        );
      });
      this.#backOff.reset();
      if (clock.nowMs() < endMs) continue;
      if ((await this.#loadProgress()).scanAfter !== null) return caughtUp;
      endMs = clock.nowMs() + turnMs;
    }
    return true;
  }
}
