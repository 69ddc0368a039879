import { Buffer } from "node:buffer";
import {
  type Clock,
  clockToleranceMs,
  type ContentFiles,
  GenerationCache,
  invalidArgument,
  type Log,
  routineOf,
} from "@quorumfs/core";
import type { Job } from "../../../jobs/job.js";
import { Jobs } from "../../../jobs/jobs.js";
import type { Worker } from "../../../jobs/worker.js";
import type { ChunkIndex } from "../chunk-index.js";
import { ownerPartOf, uploadIdBytes, uploadPartOf } from "../chunk-key.js";
import type { ChunkReader } from "../chunk-reader.js";
import { openLeaseRow, openRetiredKey, retiredKey } from "../chunk-rows.js";
import type { Amount, DiskSpace } from "../disk-space.js";
import type { IndexChange } from "../index-change.js";
import type { ReceiptIssuer } from "./receipt-issuer.js";
import { keyAfter, type KeyRange, pageOf, wholeTable } from "../row-range.js";

const tickMs = 1000;

/** Chunks deleted in one commit. The next batch follows at once. */
const deletedPerBatch = 256;
const scannedPerBatch = 4096;

/**
 * A chunk gives way only this many ticks after its retirement and its last use. Readers announce themselves every
 * second, and receipts are valid for three. Ticks, unlike clocks, do not run on while the node is paused or down.
 */
const graceTicks = 5;

/** Without a sign for this long, a reader has probably finished, so its space is worth waiting for. */
const readerSilenceMs = 2000;

/** How soon a writer that waits for space gets the next batch. */
const hurryMs = 20;

const announcedUploadsMax = 32_768;

/** How many retired uploads have their last use remembered. For the others, the delay counts from retirement. */
const usesMax = 65_536;

const ticksPerLeaseScan = 30;

export interface ReaperOptions {
  readonly index: ChunkIndex;
  readonly receipts: ReceiptIssuer;
  readonly files: ContentFiles;
  readonly reader: ChunkReader;
  readonly diskSpace: Pick<DiskSpace, "shortfall" | "resample">;
  readonly clock: Clock;
  readonly log: Log;
  /** Undefined for a store without a node. */
  readonly jobs?: Jobs | undefined;
  /** How long a retired chunk stays readable while there is room. */
  readonly retireAfterMs: number;
  /** Whether the retired chunks of a file must stay for now. */
  readonly isPinned?: ((ownerKey: Buffer) => boolean) | undefined;
}

interface DueChunk {
  readonly entry: Buffer;
  readonly retiredAtMs: number;
  readonly chunkKey: Buffer;
  readonly bytes: number;
}

const nothing: Amount = { bytes: 0, inodes: 0 };

/**
 * Deletes chunks that were retired long enough ago and are no longer being read. When the volume runs out, the oldest
 * give way early (PROTOCOL.md, "A full disk"). It deletes the rows before the files.
 */
export class Reaper {
  readonly #options: ReaperOptions;
  /** When a retired upload was last read or renewed. */
  readonly #lastUses = new GenerationCache<string, { readonly atMs: number }>({ entriesMax: usesMax });
  /** When a reader last announced an upload, by its id. */
  readonly #announced = new GenerationCache<string, { readonly atMs: number }>({ entriesMax: 4 * announcedUploadsMax });
  /** The present tick and the {@link graceTicks} before it, oldest first. */
  readonly #recentTicks: { readonly nowMs: number; readonly wallMs: number }[] = [];
  /** What readers and pins kept from giving way in the last complete scan, and in the present one. */
  #held = nothing;
  #heldSoFar = nothing;
  /** The batch in progress, whose rows go before its space is free. */
  #deleting = nothing;
  /** Where the next scan starts. It skips entries that are due but still in use. */
  #nextScanRange: KeyRange = wholeTable;
  /** As of the last batch, since counting is too slow for every write. */
  #retiredChunks = 0;
  #ticks = 0;
  #lapsedBytes = 0;
  readonly #job: Job;
  readonly #worker: Worker;

  constructor(options: ReaperOptions) {
    this.#options = options;
    this.#job = (options.jobs ?? new Jobs(options)).get("deleted-chunks");
    this.#job.watch(() => ({ items: options.index.tables.retired.count() }));
    this.#worker = this.#job.worker({ name: "chunk-reaping", work: () => this.#work() });
  }

  start(): void {
    this.#retiredChunks = this.#options.index.tables.retired.count();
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

  /** See `ChunkStore.announceReads`. */
  announceReads(uploads: readonly Uint8Array[]): void {
    if (uploads.length > announcedUploadsMax)
      throw invalidArgument(`announce at most ${announcedUploadsMax} uploads at once`);
    const use = { atMs: this.#options.clock.nowMs() };
    for (const upload of uploads) this.#announced.set(Buffer.from(upload).toString("latin1"), use);
  }

  /** When a client last announced this upload; undefined if none has since the start. */
  announcedAtMs(upload: Uint8Array): number | undefined {
    return this.#announced.get(Buffer.from(upload).toString("latin1"))?.atMs;
  }

  /** What can give way within seconds, as far as is known. */
  get freeable(): Amount {
    const { index } = this.#options;
    return {
      bytes: Math.max(0, index.totals.retiredBytes - this.#held.bytes) + this.#deleting.bytes,
      inodes: Math.max(0, this.#retiredChunks - this.#held.inodes) + this.#deleting.inodes,
    };
  }

  /** Called while a writer waits for space. */
  hurry(): void {
    this.#worker.wakeWithin(hurryMs);
  }

  /** Stops after the current batch. Idempotent. */
  close(): Promise<void> {
    return this.#worker.close();
  }

  /** Bypasses the throttle, because a full disk needs its space back most when the node is busy. */
  async #work(): Promise<boolean> {
    const { index, clock } = this.#options;
    const untilTickMs = () => (this.#recentTicks.at(-1)?.nowMs ?? -Infinity) + tickMs - clock.nowMs();
    // A timer may fire a moment early.
    if (untilTickMs() < hurryMs) await this.#tick();
    const dueChunks = this.#findDueChunks();
    if (dueChunks.length > 0) await this.#delete(dueChunks);
    this.#retiredChunks = index.tables.retired.count();
    if (dueChunks.length === deletedPerBatch) this.#worker.wake();
    else if (index.newUploads.size === 0 && this.#retiredChunks === 0)
      this.#worker.wakeWithin(tickMs, routineOf(clock));
    else this.#worker.wakeWithin(Math.max(0, Math.ceil(untilTickMs())));
    return true;
  }

  async #tick(): Promise<void> {
    const { index, receipts, clock } = this.#options;
    if (this.#recentTicks.length > graceTicks) this.#recentTicks.shift();
    this.#recentTicks.push({ nowMs: clock.nowMs(), wallMs: clock.wallMs() });
    receipts.forgetOld();
    await index.persistNewUploads(receipts);
    await this.#redateFutureEntries();
    if (this.#ticks % ticksPerLeaseScan === 0) await this.#countLapsedBytes();
    this.#ticks += 1;
  }

  async #delete(dueChunks: readonly DueChunk[]): Promise<void> {
    const { index, reader, files, diskSpace, log } = this.#options;
    this.#deleting = { bytes: dueChunks.reduce((sum, { bytes }) => sum + bytes, 0), inodes: dueChunks.length };
    try {
      const places = await index.change((change) => dropRows(change, dueChunks));
      for (const place of places) reader.forget(place);
      // If the process crashes here, the files are removed after the next start.
      await files.remove(places);
      this.#job.count({ items: places.length });
      log.debug("chunk.reaped", { chunks: places.length });
    } finally {
      this.#deleting = nothing;
      diskSpace.resample();
    }
  }

  /** Chunks that were retired while the clock was ahead would otherwise keep their space for as long. */
  async #redateFutureEntries(): Promise<void> {
    const { index, clock } = this.#options;
    const nowMs = Math.floor(clock.wallMs());
    const future = { start: retiredKey(nowMs + clockToleranceMs, new Uint8Array(0)) };
    const page = pageOf(index.tables.retired, future, deletedPerBatch);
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
    const { index, diskSpace } = this.#options;
    const dueChunks: DueChunk[] = [];
    const page = pageOf(index.tables.retired, this.#nextScanRange, scannedPerBatch);
    let { bytes: missingBytes, inodes: missingInodes } = page.length > 0 ? diskSpace.shortfall : nothing;
    for (const [position, { key: entry }] of page.entries()) {
      const { retiredAtMs, chunkKey } = openRetiredKey(entry);
      const fate = this.#fateOf(chunkKey, retiredAtMs, missingBytes > 0 || missingInodes > 0);
      if (fate === "young") break;
      const row = fate === "waiting" ? undefined : index.chunk(chunkKey);
      const bytes = typeof row === "object" ? row.size : 0;
      if (fate === "held")
        this.#heldSoFar = { bytes: this.#heldSoFar.bytes + bytes, inodes: this.#heldSoFar.inodes + 1 };
      if (fate === "due") {
        dueChunks.push({ entry, retiredAtMs, chunkKey, bytes });
        missingBytes -= bytes;
        missingInodes -= 1;
      }
      if (dueChunks.length < deletedPerBatch && position < scannedPerBatch - 1) continue;
      this.#nextScanRange = { start: keyAfter(entry) };
      return dueChunks;
    }
    // Start over once nothing more is due.
    this.#nextScanRange = wholeTable;
    this.#held = this.#heldSoFar;
    this.#heldSoFar = nothing;
    return dueChunks;
  }

  /** `young`: no later chunk is due either. `held`: it cannot give way. `waiting`: it could, now or soon. */
  #fateOf(chunkKey: Buffer, retiredAtMs: number, needsSpace: boolean): "young" | "held" | "waiting" | "due" {
    const { clock, retireAfterMs, isPinned } = this.#options;
    const graceStart = this.#recentTicks.at(-1 - graceTicks);
    const isOld = retiredAtMs <= clock.wallMs() - retireAfterMs;
    // Compare with all recent ticks, since the clock may have been set back.
    const givesWay = needsSpace && graceStart && this.#recentTicks.every(({ wallMs }) => retiredAtMs < wallMs);
    if (!isOld && !givesWay) return "young";
    const uploadKey = uploadPartOf(chunkKey);
    if (isPinned?.(ownerPartOf(uploadKey))) return "held";
    const name = uploadKey.toString("latin1");
    const usedAtMs = this.#lastUses.get(name)?.atMs ?? -Infinity;
    if (isOld && clock.nowMs() - usedAtMs >= retireAfterMs) return "due";
    const readAtMs = Math.max(usedAtMs, this.#announced.get(name.slice(-uploadIdBytes))?.atMs ?? -Infinity);
    if (givesWay && readAtMs < graceStart.nowMs) return "due";
    return clock.nowMs() - readAtMs < readerSilenceMs ? "held" : "waiting";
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
