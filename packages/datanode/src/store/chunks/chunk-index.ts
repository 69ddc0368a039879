/**
 * The rows of the chunk store, and the only way to change them. Changes run one at a time, each seeing the writes of
 * earlier ones, and changes that arrive together share a commit. So no change sees another one half done, and a
 * thousand chunks that finish at once cost one fsync.
 */
import type { Buffer } from "node:buffer";
import { type BucketId, type Clock, type Disk, noop, QuorumError, type Table, type TableWrite } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { allFetched } from "../all-fetched.js";
import { type BucketChunks, diskBytesOf, isEmpty, noCounters, withPiece } from "./bucket-chunks.js";
import { bucketPartOf, isShardKey, ownerPartOf, uploadPartOf } from "./chunk-key.js";
import { type ChunkRow, type LeaseRow, openChunkRow, openLeaseRow, retiredKey } from "./chunk-rows.js";
import { ChunkSummary, type ChunkTotals, noTotals, type SummaryRuns } from "./chunk-summary.js";
import { IndexChange, type IndexChangeOptions } from "./index-change.js";
import { KeptDigests, pieceOfEntry } from "./kept-digests.js";
import { type KeyRange, prefixRange, type RowEntry, wholeTable } from "./row-range.js";
import { beginStep, copyRow, stepsOf } from "../scan-steps.js";

/**
 * Limit on queued changes. Writes, KEEP notices and queries together never have this many in progress, so only a stuck
 * disk reaches it.
 */
const waitingMax = 65_536;

/** Maximum changes per commit. Their rows are a few hundred bytes each, and running them takes a few milliseconds. */
const changesPerCommitMax = 512;

/** Rows scanned per event loop turn: a millisecond or two. */
const rowsPerTurn = 1024;
/** Rows whose lookups in other tables are fetched together. Each may take a seek, which clients queue behind. */
const lookupsPerStep = 32;

export interface ChunkTables {
  readonly chunks: Table;
  readonly places: Table;
  readonly retired: Table;
  readonly leases: Table;
  readonly kept: Table;
  readonly owners: Table;
  readonly quarantine: Table;
  readonly digests: Table;
  readonly tasks: Table;
  readonly summary: Table;
  readonly links: Table;
}

interface WaitingChange {
  /** Applies the change. @returns a function that answers the caller, to be called once the commit is durable */
  readonly run: (change: IndexChange) => () => void;
  readonly reject: (error: QuorumError) => void;
}

export interface ChunkIndexOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly runs: SummaryRuns;
  /** Whether the next start must compare all files again, because what this one has found is not dealt with yet. */
  readonly owesInventory: () => boolean;
  /** Whether the bucket may have shards. */
  readonly hasStore: (bucket: BucketId) => boolean;
  readonly partitionOf: (upload: Uint8Array, index: number) => number;
  /** Called when a chunk arrives for an upload that is already kept. The newest version may no longer reference it. */
  readonly onLateChunk: (key: Buffer) => void;
  readonly onAdded: IndexChangeOptions["onAdded"];
  readonly onDropped: IndexChangeOptions["onDropped"];
  readonly onFileLeft: IndexChangeOptions["onFileLeft"];
  /** Called once if a commit fails; the index then accepts no further changes. */
  readonly onFailure: (error: QuorumError) => void;
}

export class ChunkIndex {
  readonly tables: ChunkTables;
  /** Covers durable rows only. */
  readonly digests: KeptDigests;
  /** Covers durable rows only. */
  readonly totals: ChunkTotals = noTotals();
  /** Covers durable rows only, and has only the buckets with chunks. */
  readonly buckets: BucketChunks = new Map();
  /**
   * Uploads that are abortable although their row does not say so yet, by key in Latin-1. Most uploads are voted on
   * within milliseconds, and protecting one that is still in this set needs no commit. The others are persisted about
   * once a second. A crash forgets the set, which errs on the safe side: those uploads stay until their lease ends.
   *
   * An upload is abortable while an abort may delete its chunks here. It is protected, and so no longer abortable, once
   * another DataNode relies on these copies.
   */
  readonly newUploads = new Set<string>();
  /** False if the start has to count `totals.sharedBytes`. */
  hasLoadedSharedBytes = false;
  readonly #options: ChunkIndexOptions;
  readonly #changeOptions: IndexChangeOptions;
  readonly #summary: ChunkSummary;
  /** The totals and digests may have counted a row that is unreadable now. */
  #hasMetDamage = false;
  /** If this run began without valid totals, the first rebuild of the digests is expected to correct them. */
  #areDigestsStale: boolean;
  #isSummaryDue = false;
  #committingChange: IndexChange | undefined;
  readonly #waitingChanges: WaitingChange[] = [];
  #isRunning = false;
  #failure: QuorumError | undefined;
  readonly #idleListeners: (() => void)[] = [];

  constructor(options: ChunkIndexOptions) {
    const { disk, clock, leaseMs, hasStore, onLateChunk } = options;
    this.#options = options;
    this.tables = {
      chunks: disk.table("chunks"),
      places: disk.table("chunk-places"),
      retired: disk.table("chunk-retired"),
      leases: disk.table("chunk-leases"),
      kept: disk.table("chunk-kept"),
      owners: disk.table("chunk-owners"),
      quarantine: disk.table("chunk-quarantine"),
      digests: disk.table("chunk-digests"),
      tasks: disk.table("chunk-debts"),
      summary: disk.table("chunk-summary"),
      links: disk.table("chunk-links"),
    };
    this.digests = new KeptDigests(this.tables.digests, options.partitionOf);
    this.#summary = new ChunkSummary({
      table: this.tables.summary,
      digests: this.digests,
      buckets: this.buckets,
      runs: options.runs,
    });
    this.#areDigestsStale = options.runs.summarizedSince === options.runs.incarnation;
    const newLeaseEndMs = () => clock.wallMs() + leaseMs;
    const keptTimestampOf = (uploadKey: Buffer) => (hasStore(bucketPartOf(uploadKey)) ? clock.wallMs() : undefined);
    this.#changeOptions = {
      tables: this.tables,
      digests: this.digests,
      buckets: this.buckets,
      newUploads: this.newUploads,
      // The reaper must persist it within a second.
      onNewUpload: () => clock.pace?.use(),
      newLeaseEndMs,
      keptTimestampOf,
      onLateChunk,
      onAdded: options.onAdded,
      onDropped: options.onDropped,
      onFileLeft: options.onFileLeft,
      onDamagedRow: () => this.noteDamagedRow(),
    };
  }

  get hasSummary(): boolean {
    return this.#summary.totals?.chunks === this.tables.chunks.count();
  }

  /** Loads the totals and the digests, before the first change. @returns false if they have to be counted */
  loadSummary(): boolean {
    if (!this.hasSummary || !this.#summary.load()) return false;
    Object.assign(this.totals, this.#summary.totals);
    this.hasLoadedSharedBytes = this.#summary.hasSharedBytes;
    return true;
  }

  /** Stores the summary now, instead of with the next change. */
  saveSummary(): Promise<void> {
    return this.change(() => void (this.#isSummaryDue = true));
  }

  /** Makes the next start count all rows, and compare all files. */
  noteDamagedRow(): void {
    if (this.#hasMetDamage) return;
    this.#hasMetDamage = true;
    // A failed commit is reported through `onFailure`.
    this.saveSummary().catch(noop);
  }

  /**
   * Computes the totals and the digests, before the first change. Also restores lost entries of the table of retired
   * chunks.
   *
   * @param onPlace receives the place of each chunk's file
   */
  async count(onPlace: (place: string) => void): Promise<void> {
    const { totals, tables } = this;
    const unlisted: { readonly key: Buffer; readonly atMs: number }[] = [];
    for await (const { key, value } of this.scan(tables.chunks, wholeTable)) {
      const row = openChunkRow(key, value);
      if (row) onPlace(row.place);
      totals.chunks += 1;
      totals.bytes += row?.size ?? 0;
      if (isShardKey(key)) {
        totals.shards += 1;
        totals.shardBytes += row?.size ?? 0;
      }
      if (!row) continue;
      totals.diskBytes += diskBytesOf(key, row);
      const bucket = bucketPartOf(key);
      this.buckets.set(bucket, withPiece(this.buckets.get(bucket) ?? noCounters, key, row, 1));
      if (row.retiredAtMs === 0) continue;
      totals.retiredBytes += row.size;
      if (!tables.retired.get(retiredKey(row.retiredAtMs, key))) unlisted.push({ key, atMs: row.retiredAtMs });
    }
    for await (const { key, value } of this.scan(tables.leases, wholeTable)) {
      totals.leasedBytes += openLeaseRow(key, value)?.bytes ?? 0;
    }
    for await (const { key } of this.scan(tables.digests, wholeTable)) this.digests.toggle({ entry: key, change: 1 });
    for (const { key, atMs } of unlisted) await this.change((change) => change.addRetiredEntry(key, atMs));
  }

  /** Makes the digests and the list of retired chunks agree with the rows of the chunks. Other changes go on meanwhile. */
  async rebuildDigests(signal: { readonly aborted: boolean }): Promise<void> {
    const step = { clock: this.#options.clock, rowsMax: rowsPerTurn };
    for (const table of [this.tables.digests, this.tables.chunks]) {
      const isDigests = table === this.tables.digests;
      for await (const page of stepsOf(table, wholeTable, step, copyRow)) {
        while (page.length > 0) {
          if (signal.aborted) return;
          const rowsMax = table.prefetcher ? lookupsPerStep : rowsPerTurn;
          if (table.prefetcher)
            await this.#prefetchEntriesOf(
              page.slice(0, rowsMax).map(({ key }) => (isDigests ? pieceOfEntry(key) : key)),
            );
          await this.change((change) => {
            const toggledBefore = change.toggledEntries.length;
            const isOver = beginStep({ ...step, rowsMax });
            for (let row = page.shift(); row; row = isOver() ? undefined : page.shift()) {
              if (isDigests) change.updateDigests(pieceOfEntry(row.key), row.key);
              else change.restoreEntries(row.key);
            }
            if (change.toggledEntries.length > toggledBefore && !this.#areDigestsStale) this.noteDamagedRow();
          });
        }
      }
    }
    this.#areDigestsStale = false;
  }

  async #prefetchEntriesOf(pieceKeys: readonly Buffer[]): Promise<void> {
    const { chunks, kept, digests } = this.tables;
    const validKeys = pieceKeys.filter((key) => this.digests.entryOf(key));
    await chunks.prefetcher?.keys(validKeys);
    await kept.prefetcher?.keys(validKeys.map(uploadPartOf));
    await digests.prefetcher?.keys(validKeys.flatMap((key) => this.digests.entryOf(key) ?? []));
  }

  /** Fetches the rows that adding and keeping this chunk read; see `Prefetcher`. */
  prefetchForWrite(key: Buffer): Promise<void> | undefined {
    const { chunks, leases, kept, owners, digests } = this.tables;
    if (!chunks.prefetcher) return undefined;
    const entry = this.digests.entryOf(key);
    return allFetched([
      chunks.prefetcher?.keys([key]),
      entry && digests.prefetcher?.keys([entry]),
      leases.prefetcher?.keys([uploadPartOf(key)]),
      kept.prefetcher?.keys([uploadPartOf(key)]),
      owners.prefetcher?.keys([ownerPartOf(key)]),
    ]);
  }

  /** Fetches the first rows of a file's chunks and uploads; see `Prefetcher`. */
  prefetchOwner(ownerKey: Buffer): Promise<void> | undefined {
    const { chunks, leases, kept, owners } = this.tables;
    return allFetched(
      [chunks, leases, kept, owners].map((table) => table.prefetcher?.range(prefixRange(ownerKey), rowsPerTurn)),
    );
  }

  /** The row of a chunk, which may not be durable yet. */
  chunk(key: Uint8Array): ChunkRow | "damaged" | undefined {
    const bytes = this.tables.chunks.get(key);
    return bytes && (openChunkRow(key, asBuffer(bytes)) ?? "damaged");
  }

  /** The lease row of an upload; undefined if it is missing or damaged. */
  lease(uploadKey: Uint8Array): LeaseRow | undefined {
    const bytes = this.tables.leases.get(uploadKey);
    return bytes && openLeaseRow(uploadKey, bytes);
  }

  /**
   * Whether reading this key shows what a restart would find. Rows can be visible while their commit is in progress.
   */
  isDurable(table: Table, key: Uint8Array): boolean {
    return !this.#failure && this.#committingChange?.hasWritten(table, key) !== true;
  }

  /** Moves {@link newUploads} into their lease rows, except for those with a receipt, which a restart would forget. */
  async persistNewUploads(receipts: { isOpen(uploadName: string): boolean }): Promise<void> {
    if (this.newUploads.size === 0 || this.#failure) return;
    await this.change((change) =>
      change.persistNewUploads([...this.newUploads].filter((name) => !receipts.isOpen(name))),
    );
  }

  /**
   * Makes a change. `decide` reads and writes synchronously, and must not throw after it has written.
   *
   * @returns the result of `decide`, once its writes are durable
   * @throws what `decide` threw; QuorumError `unavailable`: the disk failed; `resource_exhausted`: too many changes are
   * waiting
   */
  change<Result>(decide: (change: IndexChange) => Result): Promise<Result> {
    if (this.#failure) return Promise.reject(this.#failure);
    if (this.#waitingChanges.length >= waitingMax) return Promise.reject(overloaded());
    return new Promise<Result>((resolve, reject) => {
      const run = (change: IndexChange): (() => void) => {
        try {
          const result = decide(change);
          return () => resolve(result);
        } catch (error) {
          const rejection = error instanceof Error ? error : QuorumError.from(error);
          return () => reject(rejection);
        }
      };
      this.#waitingChanges.push({ run, reject });
      if (this.#isRunning) return;
      this.#isRunning = true;
      // Wait for the end of the turn, since changes often come in bursts.
      this.#options.clock.endOfTurn(() => void this.#run());
    });
  }

  /** Resolves when no change is in progress. */
  settled(): Promise<void> {
    return this.#isRunning ? new Promise((resolve) => this.#idleListeners.push(resolve)) : Promise.resolve();
  }

  /** Copies of the entries of a range, so that the caller may change the index meanwhile. Yields to the event loop. */
  async *scan(table: Table, range: KeyRange, rowsMax = rowsPerTurn): AsyncGenerator<RowEntry, void, undefined> {
    for await (const page of stepsOf(table, range, { clock: this.#options.clock, rowsMax }, copyRow)) yield* page;
  }

  async #run(): Promise<void> {
    while (this.#waitingChanges.length > 0 && !this.#failure) {
      const batch = this.#waitingChanges.splice(0, changesPerCommitMax);
      const change = (this.#committingChange = new IndexChange(this.#changeOptions));
      const completions = batch.map(({ run }) => run(change));
      try {
        const writes = this.#withSummary(change);
        if (writes.length > 0) await this.#options.disk.commit(writes);
      } catch (cause) {
        const failure = this.#fail(cause);
        for (const { reject } of batch) reject(failure);
        break;
      }
      this.#committingChange = undefined;
      change.addTo(this.totals);
      for (const [bucket, counters] of change.buckets) {
        if (isEmpty(counters)) this.buckets.delete(bucket);
        else this.buckets.set(bucket, counters);
      }
      for (const entry of change.toggledEntries) this.digests.toggle(entry);
      for (const effect of change.effects) effect();
      for (const complete of completions) complete();
    }
    this.#isRunning = false;
    for (const resolve of this.#idleListeners.splice(0)) resolve();
  }

  #withSummary(change: IndexChange): readonly TableWrite[] {
    const { writes } = change;
    if (writes.length === 0 && !this.#isSummaryDue) return writes;
    this.#isSummaryDue = false;
    const totals = { ...this.totals };
    change.addTo(totals);
    const isSound = !this.#hasMetDamage && !this.#options.owesInventory();
    return [...writes, ...this.#summary.writesFor(isSound ? totals : undefined, change)];
  }

  #fail(cause: unknown): QuorumError {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const failure = new QuorumError({
      code: "unavailable",
      message: `this node could not write to its disk (${reason}); it accepts no writes until it is restarted`,
      cause,
    });
    this.#failure = failure;
    for (const { reject } of this.#waitingChanges.splice(0)) reject(failure);
    this.#options.onFailure(failure);
    return failure;
  }
}

function overloaded(): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: "too many changes are waiting for this node's disk; try again shortly",
    details: { retryAfterMs: 100, mayHaveRun: false },
  });
}
