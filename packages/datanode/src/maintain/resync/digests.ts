/**
 * Digests of this node's records, for comparison with other replicas. Each write updates them in memory in under a
 * microsecond, and on disk (`digest-log.ts`) for the next start. If none are stored, a background scan of all records
 * rebuilds them. The rebuild also detects records that the disk silently lost, so it runs after each scrub too, and
 * after each start of a small store.
 *
 * A rebuild scans records in key order while writes continue. A write behind its position updates the new digests. A
 * write ahead of it is left to the scan, which reads from memory any files that are not durable yet. The new digests
 * therefore always match the records up to the position. While there are no valid stored digests, they are stored with it,
 * so that a restart continues the scan.
 *
 * The bucket totals (`bucket-totals.ts`) are updated, stored and rebuilt with the digests.
 *
 * Damaged records are excluded. Their ballot is unknown and cannot be subtracted, so damage triggers a rebuild. Until
 * then a sub-range may falsely appear to differ, which only costs a pull.
 */
import type { Buffer } from "node:buffer";
import {
  type BucketId,
  type Clock,
  DigestTable,
  type Disk,
  fileHashOf,
  type Log,
  noop,
  partitionCount,
  partitionOf,
  recordHashHigh,
  recordHashLow,
  sameBallot,
  subRangeOf,
  type Table,
} from "@quorumfs/core";
import type { BucketCount } from "@quorumfs/proto";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import { fetchStep, readStep } from "../../store/scan-steps.js";
import type { FileState } from "../../store/records/file-state.js";
import type { RecordChanges } from "../../store/records/record-changes.js";
import {
  rangeAfterKey,
  bucketOfKey,
  keySeed,
  type KeyRange,
  pathOfKey,
  wholeRange,
} from "../../store/records/record-key.js";
import { openRecord, type StoredRecord } from "../../store/records/record.js";
import { isCollectable } from "../../store/records/tombstone-index.js";
import type { WindowRequest } from "../../store/records/window.js";
import {
  type BucketFileBytes,
  BucketTotals,
  isPreservedKey,
  sharedKeyOf,
  sharedTallyOf,
  tallyOf,
} from "./bucket-totals.js";
import { DigestLog, type Rebuild, type RecordChange } from "./digest-log.js";
import { RecentRecords } from "./recent-records.js";

/** Records scanned before yielding to the event loop: about a millisecond of work. */
const stepRecordsDefault = 512;

// Delay between damage and a rebuild. Damage comes in bursts, and scanning a million records takes seconds of CPU time.
const rebuildAfterDamageMs = 60_000;

/** With stored digests the rebuild is not urgent, so it waits until startup is over. */
const rebuildAfterStartMs = 5000;

/** After a crash, at most this much of a rebuild is repeated. Saving it writes 2 MiB or more. */
const saveEveryMs = 60_000;

/** Up to this many records, a rebuild takes a tenth of a second. */
const smallStoreRecordsMax = 32_768;

export interface DigestsOptions {
  readonly disk: Disk;
  /** The incarnation of this run. */
  readonly run: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  /** How many partitions the layout has; undefined if there is no layout yet, and so no records either. */
  readonly partitions: () => number | undefined;
  /** Called with the time of the delete when a tombstone is stored that can be collected. */
  readonly onTombstone?: (modifiedAtMs: number) => void;
  /** Records scanned per step. */
  readonly stepRecords?: number;
  /** See `DigestLogOptions`. */
  readonly summarizedSince?: number;
  readonly rowsMax?: number;
}

export class Digests implements RecordChanges {
  /** Recently changed records, for replicas that have missed them. */
  readonly recent: RecentRecords;
  /** Called whenever a rebuild completes. */
  onRebuilt: () => void = noop;
  readonly #options: DigestsOptions;
  readonly #digestLog: DigestLog;
  readonly #records: Table;
  readonly #worker: Worker;
  #digests: DigestTable | undefined;
  #totals: BucketTotals | undefined;
  #rebuild: Rebuild | undefined;
  #needsRebuild = false;
  #unsyncedFiles: (() => ReadonlySet<FileState>) | undefined;

  constructor(options: DigestsOptions) {
    this.#options = options;
    this.#records = options.disk.table("records");
    this.recent = new RecentRecords(this.#records);
    this.#digestLog = new DigestLog(options);
    const stored = this.#digestLog.resume();
    if (stored && "position" in stored) this.#rebuild = stored;
    else ({ digests: this.#digests, totals: this.#totals } = stored ?? {});
    this.#worker = options.jobs.get("digests").worker({ firstAfterMs: Infinity, work: (signal) => this.#pass(signal) });
  }

  /** The disk to write records through, so that each commit also updates the stored digests. */
  get disk(): Disk {
    return this.#digestLog.disk;
  }

  /** Whether the digests are known. */
  get isReady(): boolean {
    return this.#digests !== undefined;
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
    return this.#needsRebuild ? undefined : this.#totals?.talliesOf(request);
  }

  /** See `CountBucketsRequest`. @returns undefined if a scan is needed */
  countsOf(buckets: readonly BucketId[], weights: readonly number[]): BucketCount[] | undefined {
    return this.#needsRebuild ? undefined : this.#totals?.countsOf(buckets, weights);
  }

  /** Whether the totals are unknown, or include damaged records. */
  get isCounting(): boolean {
    return this.#needsRebuild || !this.#totals;
  }

  /** @returns undefined until the totals are known */
  fileBytesOf(bucket: BucketId): BucketFileBytes | undefined {
    return this.#totals?.fileBytesOf(bucket);
  }

  /**
   * Rebuilds the digests from all records: immediately if they are unknown, and shortly after startup if that is cheap.
   *
   * @param unsyncedFiles returns the files whose newest state may not be on disk yet
   */
  start(unsyncedFiles: () => ReadonlySet<FileState>): void {
    this.#unsyncedFiles = unsyncedFiles;
    this.#digestLog.flushState();
    this.#worker.start();
    if (!this.isReady) this.#worker.wake();
    else if (!this.#totals || this.#records.count() <= smallStoreRecordsMax) this.recount();
  }

  /** Rebuilds the digests soon. The present ones stay in use until then. */
  recount(): void {
    this.#scheduleRebuild(rebuildAfterStartMs);
  }

  changed(file: FileState, recordBefore: StoredRecord | undefined): void {
    const { bucket, partition, key, record } = file;
    if (isCollectable(record)) this.#options.onTombstone?.(record.modifiedAtMs);
    const [before, after] = [recordBefore?.accepted, record?.accepted];
    if (before && after && sameBallot(before, after)) return;
    const hash = fileHashOf(key.bytes);
    const change: RecordChange = {
      bucket,
      isPreserved: isPreservedKey(bucket, key.bytes),
      tally: tallyOf(hash, recordBefore, record),
      shared: sharedTallyOf(recordBefore, record),
      partition,
      subRange: subRangeOf(hash),
      low: (before ? recordHashLow(hash, before) : 0) ^ (after ? recordHashLow(hash, after) : 0),
      high: (before ? recordHashHigh(hash, before) : 0) ^ (after ? recordHashHigh(hash, after) : 0),
    };
    const affectedRebuild = this.#rebuild && hasReached(this.#rebuild.position, key.bytes) ? this.#rebuild : undefined;
    this.#digests?.apply(change);
    this.#totals?.add(change, change.tally);
    affectedRebuild?.digests.apply(change);
    affectedRebuild?.totals.add(change, change.tally);
    if (change.shared) {
      for (const totals of [this.#totals, affectedRebuild?.totals]) totals?.add(sharedKeyOf(change), change.shared);
    }
    this.#digestLog.changed(key.bytes, change);
    this.recent.changed(file, change);
  }

  invalidated(): void {
    this.#needsRebuild = true;
    this.#digestLog.invalidate();
    this.#scheduleRebuild(rebuildAfterDamageMs);
  }

  emptied(partitions: ReadonlySet<number>): void {
    this.recent.forgetEffects();
    for (const partition of partitions) {
      for (const table of [this.#digests, this.#totals, this.#rebuild?.digests, this.#rebuild?.totals]) {
        table?.clear(partition);
      }
    }
    // Use two commits, so that the old digests are invalidated whatever else this turn writes.
    this.#digestLog.invalidate();
    if (this.#digests && !this.#needsRebuild) this.#digestLog.persist({ digests: this.#digests, totals: this.#totals });
  }

  #scheduleRebuild(delayMs: number): void {
    if (this.#unsyncedFiles && !this.#rebuild) this.#worker.wakeWithin(delayMs);
  }

  async #pass(signal: AbortSignal): Promise<boolean> {
    await this.#rebuildAll(signal).catch((error: unknown) => {
      this.#options.log.error("digests.count-failed", { error });
      this.#needsRebuild = true;
      this.#digestLog.invalidate();
    });
    // The last votes must still update a rebuild that the next run continues.
    if (!signal.aborted) this.#rebuild = undefined;
    if (this.#needsRebuild) this.#scheduleRebuild(rebuildAfterDamageMs);
    return true;
  }

  async #rebuildAll(signal: AbortSignal): Promise<void> {
    const { clock, log, jobs } = this.#options;
    const startedAtMs = clock.nowMs();
    // Damage that was found since the start may lie in what the previous run has scanned.
    if (this.#needsRebuild) this.#rebuild = undefined;
    this.#needsRebuild = false;
    const rebuild = (this.#rebuild ??= {
      digests: new DigestTable(partitionCount),
      totals: new BucketTotals(),
      position: undefined,
    });
    let records = 0;
    for (let savedAtMs = startedAtMs; rebuild.position !== "end";) {
      const fetching = fetchStep(this.#records, remainingRange(rebuild.position), stepRecordsDefault);
      if (fetching) await fetching;
      const items = this.#step(rebuild);
      records += items;
      jobs.get("digests").count({ items });
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      await jobs.get("digests").yieldToClients(signal);
      if (!this.#needsRebuild && (signal.aborted || clock.nowMs() - savedAtMs >= saveEveryMs)) {
        this.#digestLog.saveProgress(rebuild);
        savedAtMs = clock.nowMs();
      }
      if (signal.aborted) return;
    }
    this.#rebuild = undefined;
    this.#digests = rebuild.digests;
    this.recent.forgetEffects();
    this.#totals = rebuild.totals;
    // If damage was found during the scan, these digests may be wrong, so they are used but not stored.
    const corrected = this.#needsRebuild ? 0 : this.#digestLog.persist(rebuild);
    log.debug("digests.counted", { records, corrected, elapsedMs: Math.round(clock.nowMs() - startedAtMs) });
    this.onRebuilt();
  }

  /** Synchronous, so that no write can occur between reading the disk and reading the pending writes. */
  #step(rebuild: Rebuild): number {
    const { position: after } = rebuild;
    const { partitions, clock, stepRecords: rowsMax = stepRecordsDefault } = this.#options;
    const layoutPartitions = partitions();
    const unsynced = this.#unsyncedFiles?.() ?? new Set();
    const unsyncedKeys = new Set([...unsynced].map(({ key }) => key.bytes.toString("latin1")));
    let scanned = 0;
    const { lastKey } = readStep(this.#records, remainingRange(after), { clock, rowsMax }, (key, value) => {
      if (!unsyncedKeys.has(key.toString("latin1"))) addRow(rebuild, { key, value }, layoutPartitions);
      scanned += 1;
    });
    const position = lastKey ?? "end";
    for (const { key, bucket, partition, record } of unsynced) {
      if (!record || hasReached(after, key.bytes) || !hasReached(position, key.bytes)) continue;
      addRecord(rebuild, { bucket, partition, key: key.bytes }, record);
    }
    rebuild.position = position;
    return scanned;
  }
}

function addRecord(
  { digests, totals }: Rebuild,
  { bucket, partition, key }: { readonly bucket: BucketId; readonly partition: number; readonly key: Buffer },
  record: StoredRecord,
): void {
  const hash = fileHashOf(key);
  digests.toggle(partition, hash, record.accepted);
  totals.add({ bucket, partition, isPreserved: isPreservedKey(bucket, key) }, tallyOf(hash, undefined, record));
  const shared = sharedTallyOf(undefined, record);
  if (shared) totals.add(sharedKeyOf({ bucket, partition }), shared);
}

function addRow(
  rebuild: Rebuild,
  { key, value }: { readonly key: Buffer; readonly value: Buffer },
  partitions: number | undefined,
): void {
  const record = openRecord({ seed: keySeed(key) }, value);
  if (!record) return;
  const bucket = bucketOfKey(key);
  const partition = partitionOf(bucket, pathOfKey(key), partitions);
  addRecord(rebuild, { bucket, partition, key }, record);
}

function remainingRange(position: Rebuild["position"]): KeyRange {
  return position === undefined || position === "end" ? wholeRange : rangeAfterKey(wholeRange, position);
}

/** Whether the scan has reached this key. */
function hasReached(position: Rebuild["position"], key: Buffer): boolean {
  if (position === undefined) return false;
  return position === "end" || position.compare(key) >= 0;
}
