/**
 * Protects a DataNode's stored data: scrubs it in the background, and notes all damage in the ledger. A damaged chunk
 * becomes a task of the reconciler. A damaged record is repaired here, and retried until a good copy is available.
 */
import { describePrincipal, noop, QuorumError, type Route, Semaphore, unaryRoute } from "@quorumfs/core";
import { type DamageCounts, MaintenanceServiceService, ScrubState, type ScrubStatus } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import { bucketLabel } from "../../cluster/buckets.js";
import type { Worker } from "../../jobs/worker.js";
import type { ConditionWatch } from "../../observe/condition-watch.js";
import { logFieldsOf } from "../../store/chunks/chunk-damage.js";
import { type ChunkKey, chunkKeyBytes, chunkKeyOf } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { describeKey } from "../../store/records/record-key.js";
import type { RecordRepair } from "../../damage/record-repair.js";
import { isWorthRetrying } from "../reconcile/chunk-upkeep.js";
import { type DamageEnd, DamageLedger } from "../../damage/damage-ledger.js";
import { Scrub, type ScrubOptions, type ScrubReport } from "./scrub.js";
import { chunkWalk, promiseWalk, recordWalk } from "./walks.js";

export interface DataIntegrityOptions extends Omit<ScrubOptions, "walks" | "periodMs"> {
  readonly chunks: ChunkStore;
  readonly scrubPeriodMs: number;
  readonly recordRepair: Pick<RecordRepair, "repair">;
  /** Reports returning nodes, which may have a good copy, and supplies bucket names. */
  readonly store: Pick<ClusterStore, "onInstalled" | "view">;
  /** Notified of damage and repairs. */
  readonly conditions: Pick<ConditionWatch, "found" | "repaired">;
}

/** A record costs one voting round. */
const recordRepairsAtOnce = 4;

/** A retry reads all damaged records, or all rows of the chunk index. */
const retryLongestMs = 60_000;

const lostFilesPerCommit = 256;

export class DataIntegrity {
  /** MaintenanceService: StartScrub, PauseScrub, GetScrub. All are safe to repeat. */
  readonly routes: readonly Route[];
  readonly scrub: Scrub;
  readonly ledger: DamageLedger;
  readonly #options: DataIntegrityOptions;
  readonly #recordRepairs: Worker;
  #hasResumed = false;

  constructor(options: DataIntegrityOptions) {
    const { chunks, store, events } = options;
    this.#options = options;
    const ledger = (this.ledger = new DamageLedger(options));
    const job = options.jobs.get("damage");
    job.watch(() => ({ items: ledger.pendingCounts.record }));
    this.#recordRepairs = job.worker({ retryLongestMs, work: (signal) => this.#repairRecords(signal) });
    const lostFiles = job.worker({ name: "lost-files", retryLongestMs, work: (signal) => this.#oweLost(signal) });
    const onLost = (count: number) => {
      events.notice("node.chunks-lost", `chunk files are missing from the disk: ${count}`, { chunks: count });
      lostFiles.wake();
    };
    if (chunks.lostChunks > 0) onLost(chunks.lostChunks);
    chunks.onLost(onLost);
    // No log line here: the store has already logged the damage. A failed commit stops the node anyway.
    chunks.onDamage((key) => {
      if (!ledger.record("chunk", chunkKeyBytes(key), "damaged")?.catch(noop)) return;
      chunks.owed.owe([key], "damaged").catch(noop);
      options.conditions.found("chunk", `chunk ${key.index} of ${this.#nameOf(key.owner)}`);
    });
    const rows = { ...options, onDamage: (key: Buffer) => this.onRecordDamage(key) };
    const walks = [recordWalk(rows), promiseWalk(rows), chunkWalk(chunks)];
    const scrub = (this.scrub = new Scrub({ ...options, walks, periodMs: options.scrubPeriodMs }));
    store.onInstalled((view, before) => {
      if (isWorthRetrying(view, before)) this.#recordRepairs.wake();
    });
    const answer = (report: ScrubReport) => ({ status: statusOf(report, ledger.report) });
    this.routes = [
      unaryRoute(MaintenanceServiceService.startScrub, async (request, { principal }) =>
        answer(await scrub.start(request, describePrincipal(principal))),
      ),
      unaryRoute(MaintenanceServiceService.pauseScrub, async () => answer(await scrub.pause())),
      unaryRoute(MaintenanceServiceService.getScrub, async () => answer(scrub.report)),
    ];
  }

  /** Called when a read, a vote or a listing finds a damaged record. */
  onRecordDamage(key: Buffer): void {
    const recorded = this.ledger.record("record", key, "damaged");
    if (!recorded) return;
    recorded.then(() => this.#recordRepairs.wake(), noop);
    this.#options.log.error("record.damaged", describeKey(key));
    this.#options.conditions.found("record", this.#nameOf(describeKey(key)));
  }

  /** Tries all damaged records again, without waiting for the next retry. */
  async repairRecords(): Promise<void> {
    await this.#repairRecords(new AbortController().signal);
  }

  damagedPiecesOf(chunk: ChunkKey): readonly ChunkKey[] {
    return [...this.ledger.pending("chunk", chunkKeyBytes(chunk))].flat().flatMap((key) => chunkKeyOf(key) ?? []);
  }

  async onChunkMended(key: ChunkKey, end: DamageEnd): Promise<void> {
    await this.ledger.record("chunk", chunkKeyBytes(key), end);
    this.#options.log.info(end === "gone" ? "chunk.repair-dropped" : "chunk.repaired", logFieldsOf(key));
    if (end === "repaired")
      this.#options.conditions.repaired("chunk", `chunk ${key.index} of ${this.#nameOf(key.owner)}`);
  }

  /** @returns whether all are repaired */
  async #repairRecords(signal: AbortSignal): Promise<boolean> {
    const { recordRepair, conditions, jobs, log } = this.#options;
    const slots = new Semaphore({ unitsMax: recordRepairsAtOnce });
    const repair = async (key: Buffer, file = describeKey(key)) => {
      try {
        if (signal.aborted) return;
        const outcome = await recordRepair.repair(key);
        if (outcome === "failed") return;
        await this.ledger.record("record", key, outcome);
        log.info(outcome === "gone" ? "record.repair-dropped" : "record.repaired", file);
        if (outcome === "repaired") conditions.repaired("record", this.#nameOf(file));
        await jobs.get("damage").spend(0, signal);
      } catch (thrown) {
        const { message: reason } = QuorumError.from(thrown);
        log.debug("record.repair-failed", { ...file, reason });
        jobs.get("damage").fail(reason);
      }
    };
    for (const page of this.ledger.pending("record"))
      await Promise.all(page.map((key) => slots.run(() => repair(key))));
    return this.ledger.pendingCounts.record === 0;
  }

  /** Owes the chunks whose files are missing, and at the start those whose damage an earlier run has only noted. */
  async #oweLost(signal: AbortSignal): Promise<boolean> {
    const { chunks } = this.#options;
    for (const page of this.#hasResumed ? [] : this.ledger.pending("chunk")) {
      if (signal.aborted) return false;
      await chunks.owed.owe(
        page.flatMap((key) => chunkKeyOf(key) ?? []),
        "damaged",
      );
    }
    this.#hasResumed = true;
    let count = 0;
    for await (const _ of chunks.reportLost()) {
      if (signal.aborted) return false;
      // Waits for the tasks so far, which were queued earlier.
      if ((count += 1) % lostFilesPerCommit === 0) await chunks.owed.settle(new Map());
    }
    return chunks.lostChunks === 0;
  }

  /** The name shown to users. */
  #nameOf({ bucket, path }: ReturnType<typeof describeKey>): string {
    return `${bucketLabel(this.#options.store.view, bucket)}/${path}`;
  }
}

const states: Readonly<Record<ScrubReport["state"], ScrubState>> = {
  running: ScrubState.SCRUB_STATE_RUNNING,
  paused: ScrubState.SCRUB_STATE_PAUSED,
  idle: ScrubState.SCRUB_STATE_IDLE,
};

function statusOf({ state, progress, bytesPerSecond }: ScrubReport, damage: DamageCounts): ScrubStatus {
  return {
    state: states[state],
    passStartedAtMs: progress.startedAtMs,
    passEndedAtMs: progress.endedAtMs,
    bytesPerSecond,
    recordsChecked: progress.records,
    chunksChecked: progress.chunks,
    bytesChecked: progress.bytes,
    bytesTotal: progress.bytesTotal,
    damage,
  };
}
