import { type Clock, clockToleranceMs, type ContentFiles, type Log, routineOf } from "@quorumfs/core";
import type { Job } from "../../../jobs/job.js";
import { Jobs } from "../../../jobs/jobs.js";
import type { Worker } from "../../../jobs/worker.js";
import { GenerationCache } from "../../records/generation-cache.js";
import type { ChunkIndex } from "../chunk-index.js";
import { ownerPartOf, uploadPartOf } from "../chunk-key.js";
import type { ChunkReader } from "../chunk-reader.js";
import { openLeaseRow, openRetiredKey, retiredKey } from "../chunk-rows.js";
import type { IndexChange } from "../index-change.js";
import type { ReceiptIssuer } from "./receipt-issuer.js";
import { keyAfter, type KeyRange, pageOf, wholeTable } from "../row-range.js";

const tickMs = 1000;

/** Chunks deleted per tick: 1 GiB a second, which leaves disk bandwidth for reads and writes. */
const deletedPerTick = 256;

/** Entries scanned per tick. */
const scannedPerTick = 4096;

/** How many retired uploads have their last use remembered. For the others, the delay counts from retirement. */
const usesMax = 65_536;

const ticksPerLeaseScan = 30;

export interface ReaperOptions {
  readonly index: ChunkIndex;
  readonly receipts: ReceiptIssuer;
  readonly files: ContentFiles;
  readonly reader: ChunkReader;
  readonly clock: Clock;
  readonly log: Log;
  /** Undefined for a store without a node. */
  readonly jobs?: Jobs | undefined;
  /** How long a retired chunk stays readable. */
  readonly retireAfterMs: number;
  /** Whether the retired chunks of a file must stay for now. */
  readonly isPinned?: ((ownerKey: Buffer) => boolean) | undefined;
}

interface DueChunk {
  readonly entry: Buffer;
  readonly retiredAtMs: number;
  readonly chunkKey: Buffer;
}

/**
 * Deletes chunks that were retired long enough ago and are no longer being read. It works at a bounded rate, and
 * deletes the rows before the files.
 */
export class Reaper {
  readonly #options: ReaperOptions;
  /** When a retired upload was last read or renewed. */
  readonly #lastUses = new GenerationCache<string, { readonly atMs: number }>({ entriesMax: usesMax });
  /** Where the next scan starts. It skips entries that are due but still in use. */
  #nextScanRange: KeyRange = wholeTable;
  #ticks = 0;
  #lapsedBytes = 0;
  readonly #job: Job;
  readonly #worker: Worker;

  constructor(options: ReaperOptions) {
    this.#options = options;
    this.#job = (options.jobs ?? new Jobs(options)).get("deleted-chunks");
    this.#job.watch(() => ({ items: options.index.tables.retired.count() }));
    this.#worker = this.#job.worker({ name: "chunk-reaping", work: () => this.#tick() });
  }

  start(): void {
    this.#worker.start(tickMs);
  }

  /** Bytes of uploads with expired leases; updated periodically. */
  get lapsedBytes(): number {
    return this.#lapsedBytes;
  }

  /** Records that a retired chunk of this upload was read or renewed. */
  recordUse(uploadKey: Buffer): void {
    this.#lastUses.set(uploadKey.toString("latin1"), { atMs: this.#options.clock.nowMs() });
  }

  /** Stops after the current tick. Idempotent. */
  close(): Promise<void> {
    return this.#worker.close();
  }

  /** Bypasses the throttle, because a full disk needs its space back most when the node is busy. */
  async #tick(): Promise<boolean> {
    const { index, receipts, clock } = this.#options;
    receipts.forgetOld();
    await index.persistNewUploads(receipts);
    await this.#redateFutureEntries();
    await this.#reap();
    if (this.#ticks % ticksPerLeaseScan === 0) await this.#countLapsedBytes();
    this.#ticks += 1;
    const hasWork = index.newUploads.size > 0 || index.tables.retired.count() > 0;
    this.#worker.wakeWithin(tickMs, hasWork ? clock : routineOf(clock));
    return true;
  }

  async #reap(): Promise<void> {
    const dueChunks = this.#findDueChunks();
    if (dueChunks.length === 0) return;
    const { index, reader, files, log } = this.#options;
    const places = await index.change((change) => dropRows(change, dueChunks));
    for (const place of places) reader.forget(place);
    // If the process crashes here, the files are removed after the next start.
    await files.remove(places);
    this.#job.count({ items: places.length });
    log.debug("chunk.reaped", { chunks: places.length });
  }

  /** Chunks that were retired while the clock was ahead would otherwise keep their space for as long. */
  async #redateFutureEntries(): Promise<void> {
    const { index, clock } = this.#options;
    const nowMs = Math.floor(clock.wallMs());
    const future = { start: retiredKey(nowMs + clockToleranceMs, new Uint8Array(0)) };
    const page = pageOf(index.tables.retired, future, deletedPerTick);
    if (page.length === 0) return;
    await index.change((change) => {
      for (const { key: entry } of page) {
        const { retiredAtMs, chunkKey } = openRetiredKey(entry);
        const row = change.chunk(chunkKey);
        change.dropRetiredEntry(entry);
        if (typeof row !== "object" || row.retiredAtMs !== retiredAtMs) continue;
        change.revive(chunkKey, row);
        change.retire(chunkKey, row, nowMs);
      }
    });
  }

  #findDueChunks(): readonly DueChunk[] {
    const { index, clock, retireAfterMs } = this.#options;
    const cutoffMs = clock.wallMs() - retireAfterMs;
    const dueChunks: DueChunk[] = [];
    const page = pageOf(index.tables.retired, this.#nextScanRange, scannedPerTick);
    // Start over once nothing more is due.
    this.#nextScanRange = wholeTable;
    for (const [position, { key: entry }] of page.entries()) {
      const { retiredAtMs, chunkKey } = openRetiredKey(entry);
      if (retiredAtMs > cutoffMs) break;
      if (!this.#isInUse(chunkKey)) dueChunks.push({ entry, retiredAtMs, chunkKey });
      if (dueChunks.length < deletedPerTick && position < scannedPerTick - 1) continue;
      this.#nextScanRange = { start: keyAfter(entry) };
      break;
    }
    return dueChunks;
  }

  #isInUse(chunkKey: Buffer): boolean {
    const { clock, retireAfterMs, isPinned } = this.#options;
    if (isPinned?.(ownerPartOf(uploadPartOf(chunkKey)))) return true;
    const use = this.#lastUses.get(uploadPartOf(chunkKey).toString("latin1"));
    return use !== undefined && clock.nowMs() - use.atMs < retireAfterMs;
  }

  async #countLapsedBytes(): Promise<void> {
    const { index, clock } = this.#options;
    const nowMs = clock.wallMs();
    let bytes = 0;
    for await (const { key, value } of index.scan(index.tables.leases, wholeTable)) {
      const lease = openLeaseRow(key, value);
      if (lease && lease.untilMs <= nowMs) bytes += lease.bytes;
    }
    this.#lapsedBytes = bytes;
  }
}

/** @returns the places of the files that can be deleted */
function dropRows(change: IndexChange, dueChunks: readonly DueChunk[]): readonly string[] {
  const places: string[] = [];
  const uploads = new Map<string, Buffer>();
  for (const { entry, retiredAtMs, chunkKey } of dueChunks) {
    const row = change.chunk(chunkKey);
    if (row === undefined || row === "damaged" || row.retiredAtMs !== retiredAtMs) {
      // The chunk was revived, or its row is unreadable and it will be repaired or retired again.
      change.dropRetiredEntry(entry);
      continue;
    }
    change.dropRetired(chunkKey, row);
    places.push(row.place);
    const uploadKey = uploadPartOf(chunkKey);
    uploads.set(uploadKey.toString("latin1"), uploadKey);
  }
  for (const uploadKey of uploads.values()) change.dropUploadIfEmpty(uploadKey);
  return places;
}
