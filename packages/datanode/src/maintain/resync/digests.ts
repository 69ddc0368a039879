/**
 * Digests of this node's records, for comparison with other replicas. Each write updates them in memory in under a
 * microsecond, and on disk (`digest-log.ts`) for the next start. If none are stored, a background scan of all records
 * (the "count") rebuilds them. Otherwise the count runs a little later anyway, because it also detects records that the
 * disk silently lost.
 *
 * The count scans records in key order while writes continue. A write behind its position updates the counted digests.
 * A write ahead of it is left to the count, which reads from memory any files that are not durable yet. The new digests
 * therefore always match the records up to the position.
 *
 * The same count computes the bucket totals (`bucket-totals.ts`), which are not persisted.
 *
 * Damaged records are excluded. Their ballot is unknown and cannot be subtracted, so damage triggers a recount. Until
 * then a sub-range may falsely appear to differ, which only costs a pull.
 */
import { Buffer } from "node:buffer";
import {
  type BucketId,
  type CancelTimer,
  type Clock,
  type DigestChange,
  DigestTable,
  type Disk,
  type FileHash,
  fileHashOf,
  type Log,
  partitionCount,
  partitionOf,
  recordHashHigh,
  recordHashLow,
  sameBallot,
  subRangeOf,
  type Table,
} from "@quorumfs/core";
import { asBuffer } from "../../store/records/as-buffer.js";
import type { FileState } from "../../store/records/file-state.js";
import type { RecordChanges } from "../../store/records/record-changes.js";
import {
  behindKey,
  bucketOfKey,
  keySeed,
  type KeyRange,
  pathOfKey,
  wholeRange,
} from "../../store/records/record-key.js";
import { openRecord, type StoredRecord } from "../../store/records/record.js";
import type { WindowRequest } from "../../store/records/window.js";
import { BackgroundThrottle } from "../background-throttle.js";
import { BucketTotals } from "./bucket-totals.js";
import { DigestLog } from "./digest-log.js";
import { RecentRecords } from "./recent-records.js";

/** Records scanned before yielding to the event loop: about a millisecond of work. */
const stepRecordsDefault = 512;

// Delay before a recount. Damage comes in bursts, and counting a million records takes seconds of CPU time.
const recountAfterMs = 60_000;

/** With stored digests the count is not urgent, so it waits until startup is over. */
const countAfterStartMs = 5000;

export interface DigestsOptions {
  readonly disk: Disk;
  /** The incarnation of this run. */
  readonly run: number;
  readonly clock: Clock;
  readonly log: Log;
  /** Whether the node is currently busy with clients. */
  readonly isBusy: () => boolean;
  /** How many partitions the layout has; undefined if there is no layout yet, and so no records either. */
  readonly partitions: () => number | undefined;
  /** Records counted per step. */
  readonly stepRecords?: number;
  /** See `DigestLogOptions`. */
  readonly rowsMax?: number;
}

/** A count in progress. */
interface Count {
  readonly digests: DigestTable;
  readonly totals: BucketTotals;
  /** The last key counted; undefined before the first. */
  position: Buffer | "end" | undefined;
}

export class Digests implements RecordChanges {
  /** Recently changed records, for replicas that have missed them. */
  readonly recent: RecentRecords;
  readonly #options: DigestsOptions;
  readonly #digestLog: DigestLog;
  readonly #records: Table;
  readonly #stop = new AbortController();
  readonly #listeners = new Set<() => void>();
  #digests: DigestTable | undefined;
  #totals: BucketTotals | undefined;
  #count: Count | undefined;
  #isUnsettled = false;
  #unsyncedFiles: (() => ReadonlySet<FileState>) | undefined;
  #counting: Promise<void> | undefined;
  #cancelRecount: CancelTimer | undefined;

  constructor(options: DigestsOptions) {
    this.#options = options;
    this.#records = options.disk.table("records");
    this.recent = new RecentRecords(this.#records);
    this.#digestLog = new DigestLog(options);
    this.#digests = this.#digestLog.resume();
  }

  /** The disk to write records through, so that each commit also updates the stored digests. */
  get disk(): Disk {
    return this.#digestLog.disk;
  }

  /** Whether the digests are known. */
  get isReady(): boolean {
    return this.#digests !== undefined;
  }

  /** Calls `listener` whenever a count completes. Returns an unsubscribe function. */
  onCounted(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Digest of a partition, 8 bytes. @returns undefined until the digests are known */
  digestOf(partition: number): Uint8Array | undefined {
    return this.#digests?.digestOf(partition);
  }

  /** Digests of a partition's sub-ranges, 8 bytes each. @returns undefined until the digests are known */
  subRangesOf(partition: number): Uint8Array | undefined {
    return this.#digests?.subRangesOf(partition);
  }

  /** Tallies for a state query on a whole bucket. @returns undefined if a scan is needed */
  talliesOf(request: WindowRequest): Buffer | undefined {
    return this.#isUnsettled ? undefined : this.#totals?.talliesOf(request);
  }

  /**
   * Counts all records: immediately if the digests are unknown, otherwise shortly after startup.
   *
   * @param unsyncedFiles returns the files whose newest state may not be on disk yet
   */
  start(unsyncedFiles: () => ReadonlySet<FileState>): void {
    this.#unsyncedFiles = unsyncedFiles;
    this.#digestLog.settle();
    if (this.isReady) this.#countLater(countAfterStartMs);
    else this.#begin();
  }

  changed(file: FileState, recordBefore: StoredRecord | undefined): void {
    const { bucket, partition, key, record } = file;
    const [before, after] = [recordBefore?.accepted, record?.accepted];
    if (before && after && sameBallot(before, after)) return;
    const hash = fileHashOf(key.bytes);
    const change: DigestChange = {
      partition,
      subRange: subRangeOf(hash),
      low: (before ? recordHashLow(hash, before) : 0) ^ (after ? recordHashLow(hash, after) : 0),
      high: (before ? recordHashHigh(hash, before) : 0) ^ (after ? recordHashHigh(hash, after) : 0),
    };
    const counted = this.#count && isUpTo(this.#count.position, key.bytes) ? this.#count : undefined;
    const place = { bucket, partition, hash };
    this.#digests?.apply(change);
    this.#totals?.count(place, recordBefore, -1);
    this.#totals?.count(place, record, 1);
    counted?.digests.apply(change);
    counted?.totals.count(place, recordBefore, -1);
    counted?.totals.count(place, record, 1);
    this.#digestLog.changed(key.bytes, change);
    this.recent.changed(file, change);
  }

  unsettled(): void {
    this.#isUnsettled = true;
    this.#digestLog.forget();
    this.#recountLater();
  }

  emptied(partitions: ReadonlySet<number>): void {
    for (const partition of partitions) {
      for (const table of [this.#digests, this.#totals, this.#count?.digests, this.#count?.totals]) {
        table?.clear(partition);
      }
    }
    // Use two commits, so that the old digests are invalidated whatever else this turn writes.
    this.#digestLog.forget();
    if (this.#digests && !this.#isUnsettled) this.#digestLog.keep(this.#digests);
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    this.#cancelRecount?.();
    await this.#counting;
  }

  #begin(): void {
    if (this.#counting || this.#stop.signal.aborted) return;
    const { log } = this.#options;
    this.#counting = this.#countAll()
      .catch((error: unknown) => {
        log.error("digests.count-failed", { error });
        this.#isUnsettled = true;
      })
      .finally(() => {
        this.#counting = undefined;
        this.#count = undefined;
        if (this.#isUnsettled) this.#recountLater();
      });
  }

  #recountLater(): void {
    this.#countLater(recountAfterMs);
  }

  #countLater(delayMs: number): void {
    if (this.#cancelRecount || this.#counting || !this.#unsyncedFiles || this.#stop.signal.aborted) return;
    this.#cancelRecount = this.#options.clock.after(delayMs, () => {
      this.#cancelRecount = undefined;
      this.#begin();
    });
  }

  async #countAll(): Promise<void> {
    const { clock, log, isBusy } = this.#options;
    const throttle = new BackgroundThrottle({ clock, isBusy });
    const startedAtMs = clock.nowMs();
    this.#isUnsettled = false;
    const count: Count = {
      digests: new DigestTable(partitionCount),
      totals: new BucketTotals(partitionCount),
      position: undefined,
    };
    this.#count = count;
    let records = 0;
    while (count.position !== "end") {
      records += this.#step(count);
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      await throttle.yieldToClients(this.#stop.signal);
      if (this.#stop.signal.aborted) return;
    }
    this.#count = undefined;
    this.#digests = count.digests;
    this.#totals = count.totals;
    const corrected = this.#isUnsettled ? 0 : this.#digestLog.keep(count.digests);
    log.debug("digests.counted", { records, corrected, elapsedMs: Math.round(clock.nowMs() - startedAtMs) });
    for (const listener of this.#listeners) listener();
  }

  /** Synchronous, so that no write can occur between reading the disk and reading the pending writes. */
  #step(count: Count): number {
    const { position: after } = count;
    const { partitions, stepRecords = stepRecordsDefault } = this.#options;
    const layoutPartitions = partitions();
    const unsynced = this.#unsyncedFiles?.() ?? new Set();
    const names = new Set([...unsynced].map(({ key }) => key.bytes.toString("latin1")));
    let scanned = 0;
    let last: Buffer | undefined;
    for (const { key, value } of this.#records.range(rangeBehind(after))) {
      const keyBuffer = asBuffer(key);
      if (!names.has(keyBuffer.toString("latin1")))
        countRow(count, { key: keyBuffer, value: asBuffer(value) }, layoutPartitions);
      scanned += 1;
      if (scanned === stepRecords) {
        last = Buffer.from(key);
        break;
      }
    }
    const position = last ?? "end";
    for (const { key, bucket, partition, record } of unsynced) {
      if (!record || isUpTo(after, key.bytes) || !isUpTo(position, key.bytes)) continue;
      add(count, { bucket, partition, hash: fileHashOf(key.bytes) }, record);
    }
    count.position = position;
    return scanned;
  }
}

function add(
  { digests, totals }: Count,
  file: { readonly bucket: BucketId; readonly partition: number; readonly hash: FileHash },
  record: StoredRecord,
): void {
  digests.toggle(file.partition, file.hash, record.accepted);
  totals.count(file, record, 1);
}

function countRow(
  count: Count,
  { key, value }: { readonly key: Buffer; readonly value: Buffer },
  partitions: number | undefined,
): void {
  const record = openRecord({ seed: keySeed(key) }, value);
  if (!record) return;
  const bucket = bucketOfKey(key);
  const partition = partitionOf(bucket, pathOfKey(key), partitions);
  add(count, { bucket, partition, hash: fileHashOf(key) }, record);
}

function rangeBehind(position: Count["position"]): KeyRange {
  return position === undefined || position === "end" ? wholeRange : behindKey(wholeRange, position);
}

/** Whether the count has reached this key. */
function isUpTo(position: Count["position"], key: Buffer): boolean {
  if (position === undefined) return false;
  return position === "end" || position.compare(key) >= 0;
}
