/** Protects a DataNode's stored data: scrubs it in the background and repairs any damage. */
import type { Clock, Disk, Log, LogFields, Random, Route } from "@quorumfs/core";
import type { DamageCounts } from "@quorumfs/proto";
import type { Jobs } from "../../jobs/jobs.js";
import { type ChunkKey, chunkKeyBytes, chunkKeyOf } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ConditionWatch, DamagedKind } from "../../observe/condition-watch.js";
import type { EventOutbox } from "../../observe/event-outbox.js";
import type { DamagedFile } from "../../store/records/file-table.js";
import { recordKey } from "../../store/records/record-key.js";
import type { Worker } from "../../jobs/worker.js";
import { isWorthRetrying } from "../reconcile/reconciler.js";
import type { ChunkRepair } from "./chunk-repair.js";
import { ChunkWalk } from "./chunk-walk.js";
import { DamageLedger } from "./damage-ledger.js";
import { fileOfKey } from "./damaged-file-key.js";
import { lostFilesWorker } from "./lost-files.js";
import { maintenanceRoutes } from "./maintenance-routes.js";
import { PromiseWalk } from "./promise-walk.js";
import { RecordWalk } from "./record-walk.js";
import { type RepairOutcome, RepairQueue } from "./repair-queue.js";
import { Scrub, type ScrubReport } from "./scrub.js";

/** Gets a record, or its content, back from the other replicas. */
export interface RecordRepairer {
  /** Returns `repaired` only if the record was read back from the disk intact. */
  repair(file: DamagedFile): Promise<RepairOutcome>;
}

export interface DataIntegrityOptions {
  readonly disk: Disk;
  readonly chunks: Pick<
    ChunkStore,
    "entries" | "verify" | "usage" | "onDamage" | "lostChunks" | "reportLost" | "onLost"
  >;
  readonly chunkRepair: Pick<ChunkRepair, "repair">;
  readonly recordRepair: RecordRepairer;
  /** Reports returning nodes, which may have a good copy, and supplies bucket names. */
  readonly cluster: Pick<ClusterStore, "onInstalled" | "view">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly scrubPeriodMs: number;
  readonly jobs: Jobs;
  /** Notified of damage and repairs. */
  readonly conditions: Pick<ConditionWatch, "found" | "repaired">;
  readonly events: Pick<EventOutbox, "notice">;
  /** Called when a scrub pass completes. */
  readonly onScrubbed: () => void;
}

// Concurrent repairs. A record costs one voting round. A chunk costs 4 MiB of network traffic and two disk passes, so
// two run at once to overlap their waits.
const recordRepairsAtOnce = 4;
const chunkRepairsAtOnce = 2;

export class DataIntegrity {
  readonly routes: readonly Route[];
  readonly #options: DataIntegrityOptions;
  readonly #log: Log;
  readonly #ledger: DamageLedger;
  readonly #scrub: Scrub;
  readonly #recordRepairs: RepairQueue<DamagedFile>;
  readonly #chunkRepairs: RepairQueue<ChunkKey>;
  readonly #lostFiles: Worker;
  readonly #unsubscribe: () => void;

  constructor(options: DataIntegrityOptions) {
    const { disk, chunks, chunkRepair, recordRepair, clock, random, log } = options;
    this.#options = options;
    this.#log = log;
    const ledger = (this.#ledger = new DamageLedger({ disk, log }));
    this.#recordRepairs = new RepairQueue<DamagedFile>({
      kind: "record",
      ledger,
      clock,
      random,
      log,
      concurrency: recordRepairsAtOnce,
      encode: ({ bucket, path }) => recordKey(bucket, path).bytes,
      decode: fileOfKey,
      describe: ({ bucket, path }) => ({ bucket, path }),
      onRepaired: (file) => this.#reportRepaired("record", this.#nameOf(file)),
      repair: (file) => recordRepair.repair(file),
    });
    this.#chunkRepairs = new RepairQueue<ChunkKey>({
      kind: "chunk",
      ledger,
      clock,
      random,
      log,
      concurrency: chunkRepairsAtOnce,
      encode: chunkKeyBytes,
      decode: chunkKeyOf,
      describe: describeChunk,
      onRepaired: (key) => this.#reportRepaired("chunk", this.#nameOfChunk(key)),
      repair: (key, signal) => chunkRepair.repair(key, signal),
    });
    // No log line here: the store has already logged the damage.
    chunks.onDamage((key) => {
      if (this.#chunkRepairs.add(key)) options.conditions.found("chunk", this.#nameOfChunk(key));
    });
    this.#lostFiles = lostFilesWorker({ ...options, isCongested: () => this.#chunkRepairs.isCongested });
    const onDamage = (file: DamagedFile) => this.onRecordDamage(file);
    this.#scrub = new Scrub({
      walks: [new RecordWalk({ disk, clock, onDamage }), new PromiseWalk({ disk, onDamage }), new ChunkWalk(chunks)],
      disk,
      clock,
      log,
      periodMs: options.scrubPeriodMs,
      jobs: options.jobs,
      isCongested: () => this.#recordRepairs.isCongested || this.#chunkRepairs.isCongested,
      onStarted: (bytes, by) => {
        if (by === undefined) options.events.notice("scrub.started", `checking ${bytes} bytes`, { bytes });
        else options.events.notice("scrub.started", `checking ${bytes} bytes; started by ${by}`, { bytes, by });
      },
      onCompleted: ({ records, chunks: chunksRead, bytes, elapsedMs }) => {
        const message = `checked ${records} records and ${chunksRead} chunks in ${Math.round(elapsedMs / 1000)} s`;
        options.events.notice("scrub.completed", message, {
          records,
          chunks: chunksRead,
          bytes,
          elapsed_ms: elapsedMs,
        });
        options.onScrubbed();
      },
    });
    this.#unsubscribe = options.cluster.onInstalled((view, before) => {
      if (isWorthRetrying(view, before)) this.#retryRepairs();
    });
    this.routes = maintenanceRoutes({ scrub: this.#scrub, damage: () => ledger.counts });
  }

  /** The damage found since the store was created. */
  get damage(): DamageCounts {
    return this.#ledger.counts;
  }

  /** Items waiting for repair. */
  get pendingRepairs(): { readonly records: number; readonly chunks: number } {
    return { records: this.#recordRepairs.size, chunks: this.#chunkRepairs.size };
  }

  get scrub(): ScrubReport {
    return this.#scrub.report;
  }

  /** Called when a read, a vote or a listing finds a damaged record. */
  onRecordDamage({ bucket, path }: DamagedFile): void {
    if (!this.#recordRepairs.add({ bucket, path })) return;
    this.#log.error("record.damaged", { bucket, path });
    this.#options.conditions.found("record", this.#nameOf({ bucket, path }));
  }

  /** Resumes the previous process's repairs and scrub. */
  start(): void {
    this.#recordRepairs.resume();
    this.#chunkRepairs.resume();
    this.#scrub.resume();
    this.#lostFiles.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    await Promise.all([
      this.#scrub.close(),
      this.#lostFiles.close(),
      this.#recordRepairs.close(),
      this.#chunkRepairs.close(),
    ]);
  }

  #reportRepaired(kind: DamagedKind, itemName: string): void {
    this.#options.conditions.repaired(kind, itemName);
  }

  /** The name shown to users. */
  #nameOf({ bucket, path }: Pick<DamagedFile, "bucket" | "path">): string {
    return `${this.#options.cluster.view.buckets.get(bucket)?.name ?? `#${bucket}`}/${path}`;
  }

  #nameOfChunk({ owner, index }: ChunkKey): string {
    return `chunk ${index} of ${this.#nameOf(owner)}`;
  }

  #retryRepairs(): void {
    this.#recordRepairs.retryNow();
    this.#chunkRepairs.retryNow();
  }
}

function describeChunk({ owner, upload, index }: ChunkKey): LogFields {
  return { bucket: owner.bucket, path: owner.path, upload: Buffer.from(upload).toString("hex"), index };
}
