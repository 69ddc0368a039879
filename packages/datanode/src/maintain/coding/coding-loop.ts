/**
 * Schedules a DataNode's share of erasure coding. A chunk is queued when a version first references it, when another
 * holder asks, and by a full scan after each relevant change of the cluster.
 */
import { type CancelTimer, type Clock, holdersOf, type Log } from "@quorumfs/core";
import type { CodingStatus } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { Jobs } from "../../jobs/jobs.js";
import { findChunksMax } from "../../serve/coding/piece-peers.js";
import type { LargeContent } from "../../serve/large-files/large-content.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Worker } from "../../jobs/worker.js";
import { Backlog, type Task } from "./backlog.js";
import { ChunkReview } from "./chunk-review.js";
import { PieceDelivery } from "./piece-delivery.js";
import { Survey } from "./survey.js";

/**
 * The chunks of a batch share their queries to peers. A batch takes about half a second, so urgent chunks never wait
 * long.
 */
const batchChunks = 32;

/** How often waiting chunks are checked for being due. */
const tickMs = 250;

/** With more changed chunks than this waiting to be checked, a full scan is cheaper. */
const changedChunksMax = 32_768;

const stuckScanPauseMs = 60_000;

/** The period over which the rate is averaged. */
const rateWindowMs = 10_000;

export interface CodingLoopOptions {
  readonly self: Pick<LocalNode, "id">;
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly chunks: ChunkStore;
  readonly large: LargeContent;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
}

export class CodingLoop {
  readonly #options: CodingLoopOptions;
  readonly #backlog = new Backlog();
  readonly #review: ChunkReview;
  readonly #worker: Worker;
  readonly #unsubscribe: () => void;
  readonly #changedChunks: ChunkKey[] = [];
  #isAdmitting = false;
  /** Empty while no bucket uses erasure coding. */
  #viewFingerprint = "";
  #isScanDue = false;
  #isScanning = false;
  #lastScan = { endedAtMs: -Infinity, elapsedMs: 0 };
  #hasProgressedSinceScan = false;
  #cancelTick: CancelTimer | undefined;
  #doneBytes = 0;
  #rateSamples: { readonly atMs: number; readonly doneBytes: number }[] = [];

  constructor(options: CodingLoopOptions) {
    const { store, chunks, large } = options;
    this.#options = options;
    const survey = new Survey({ ...options, pieces: large.pieces });
    const delivery = new PieceDelivery({ ...options, onDelivered: (bytes) => (this.#doneBytes += bytes) });
    this.#review = new ChunkReview({ ...options, survey, delivery });
    this.#worker = options.jobs.get("coding").worker({ work: (signal) => this.#work(signal) });
    this.#unsubscribe = store.onInstalled((view) => this.#onViewChange(view));
    this.#onViewChange(store.view);
    chunks.pieces.onChange((chunk) => {
      if (this.#changedChunks.length >= changedChunksMax) return this.rescan();
      this.#changedChunks.push(chunk);
      this.#worker.wake();
    });
  }

  start(): void {
    this.#worker.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    await this.#worker.close();
    this.#cancelTick?.();
  }

  /** Schedules a scan of all chunks. */
  rescan(): void {
    this.#isScanDue = this.#viewFingerprint !== "";
    this.#worker.wake();
  }

  /** Called when another holder of these chunks thinks that this node has work to do on them. */
  requestReview(chunks: readonly ChunkKey[]): void {
    const nowMs = this.#options.clock.nowMs();
    for (const chunk of chunks) {
      this.#backlog.put({ ...this.#backlog.get(chunk), chunk, dueAtMs: nowMs, isRequested: true }, nowMs);
    }
    this.#worker.wake();
  }

  /** Whether this node has left the layout, but may still have copies or shards to hand over. */
  get hasPiecesToHandOver(): boolean {
    const { self, store } = this.#options;
    if (this.#viewFingerprint === "" || holdersOf(store.view.layout).has(self.id)) return false;
    return this.#isDiscoveringWork || this.#backlog.totals().leavingBytes > 0;
  }

  /** Undefined while no bucket uses erasure coding. */
  status(): CodingStatus | undefined {
    if (this.#viewFingerprint === "") return undefined;
    const progress = { doneBytes: this.#doneBytes, bytesPerSecond: this.#bytesPerSecond() };
    return {
      ...this.#backlog.totals(),
      ...this.#options.chunks.pieces.usage(),
      ...progress,
      scanning: this.#isDiscoveringWork,
    };
  }

  get #isDiscoveringWork(): boolean {
    return this.#isScanDue || this.#isScanning || this.#isAdmitting || this.#changedChunks.length > 0;
  }

  /** Spaces scans apart, so that the work they find gets done even while a node is flapping. */
  #shouldScan(nowMs: number): boolean {
    const { endedAtMs, elapsedMs } = this.#lastScan;
    if (this.#isScanDue) return nowMs >= endedAtMs + elapsedMs;
    // If the backlog is stuck, for example because a node is down, another scan would only find the same chunks.
    const pauseMs = this.#hasProgressedSinceScan ? 4 * elapsedMs : Math.max(stuckScanPauseMs, 20 * elapsedMs);
    return nowMs >= endedAtMs + pauseMs && this.#backlog.needsScan(nowMs, this.#options.chunks.isLowOnSpace);
  }

  #onViewChange(view: ClusterView): void {
    const fingerprint = fingerprintOf(view);
    if (fingerprint === this.#viewFingerprint) return;
    this.#viewFingerprint = fingerprint;
    this.rescan();
  }

  async #work(signal: AbortSignal): Promise<boolean> {
    const { chunks, clock } = this.#options;
    const backlog = this.#backlog;
    this.#cancelTick?.();
    for (let promotedAtMs = -Infinity; !signal.aborted;) {
      const nowMs = clock.nowMs();
      if (this.#shouldScan(nowMs)) await this.#scan(signal);
      await this.#admitChanged();
      if (nowMs - promotedAtMs >= tickMs) backlog.promote((promotedAtMs = nowMs), chunks.isLowOnSpace);
      const tasks = backlog.take(batchChunks);
      if (tasks.length === 0) break;
      await this.#advance(tasks, signal);
      // Yield to clients, unless this is a repair or the disk is filling up.
      if (tasks[0]?.spare === undefined && !chunks.isLowOnSpace)
        await this.#options.jobs.get("coding").yieldToClients(signal);
    }
    if (this.#isScanDue || !backlog.isEmpty) this.#cancelTick = clock.after(tickMs, () => this.#worker.wake());
    // Tells the worker not to retry: if work is left, the timer above wakes it.
    return true;
  }

  async #advance(tasks: readonly Task[], signal: AbortSignal): Promise<void> {
    let unfinishedTasks = tasks;
    try {
      unfinishedTasks = await this.#review.advance(tasks, signal);
      this.#hasProgressedSinceScan ||= unfinishedTasks.length < tasks.length;
    } finally {
      this.#backlog.release();
      // Do not overwrite a newer task that was queued meanwhile.
      this.#putAll(unfinishedTasks.filter(({ chunk }) => !this.#backlog.get(chunk)));
    }
  }

  /** Queues the changed chunks that need work, judging by this node's pieces alone. */
  async #admitChanged(): Promise<void> {
    const dueAtMs = this.#options.clock.nowMs();
    this.#isAdmitting = true;
    try {
      while (this.#changedChunks.length > 0) {
        const tasks = this.#changedChunks.splice(0, findChunksMax).map((chunk) => ({ chunk, dueAtMs }));
        const newTasks = await this.#review.admit(tasks);
        for (const { chunk } of tasks) {
          // An existing task knows more than this local check does. Keep it, but make it due, in case the chunk is
          // gone.
          const existingTask = this.#backlog.get(chunk);
          if (existingTask) this.#putAll([{ ...existingTask, dueAtMs }]);
        }
        this.#putAll(newTasks.filter(({ chunk }) => !this.#backlog.get(chunk)));
      }
    } finally {
      this.#isAdmitting = false;
    }
  }

  async #scan(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    const startedAtMs = clock.nowMs();
    this.#isScanDue = false;
    this.#isScanning = true;
    this.#backlog.forgetOverflow();
    let chunks = 0;
    try {
      for await (const batch of this.#allChunks(signal)) {
        const tasks = batch.map((chunk) => ({
          chunk,
          dueAtMs: 0,
          isRequested: this.#backlog.get(chunk)?.isRequested ?? false,
        }));
        const neededTasks = await this.#review.assess(tasks, signal);
        for (const chunk of batch) this.#backlog.remove(chunk);
        this.#putAll(neededTasks);
        chunks += batch.length;
        await this.#options.jobs.get("coding").yieldToClients(signal);
      }
    } catch (thrown) {
      this.#isScanDue = true;
      throw thrown;
    } finally {
      this.#isScanning = false;
    }
    const elapsedMs = clock.nowMs() - startedAtMs;
    this.#lastScan = { endedAtMs: clock.nowMs(), elapsedMs };
    this.#hasProgressedSinceScan = false;
    log.debug("coding.scanned", { chunks, elapsedMs: Math.round(elapsedMs) });
  }

  async *#allChunks(signal: AbortSignal): AsyncGenerator<readonly ChunkKey[]> {
    const { store, chunks } = this.#options;
    let batch: ChunkKey[] = [];
    for (const bucket of store.view.buckets.values()) {
      for await (const chunk of bucket.store ? chunks.pieces.chunksOf(bucket.id) : []) {
        if (signal.aborted) return;
        if (batch.push(chunk) < findChunksMax) continue;
        yield batch;
        batch = [];
      }
    }
    if (batch.length > 0) yield batch;
  }

  #putAll(tasks: readonly Task[]): void {
    const nowMs = this.#options.clock.nowMs();
    for (const task of tasks) this.#backlog.put(task, nowMs);
  }

  #bytesPerSecond(): number {
    const sample = { atMs: this.#options.clock.nowMs(), doneBytes: this.#doneBytes };
    // Keep one idle sample, so that a run that has just begun is not averaged with the pause before it.
    const recentSamples = this.#rateSamples.filter(({ atMs }) => atMs > sample.atMs - rateWindowMs);
    this.#rateSamples = [
      ...recentSamples.filter(({ doneBytes }, at) => doneBytes !== recentSamples[at + 1]?.doneBytes),
      sample,
    ];
    const [first = sample] = this.#rateSamples;
    return sample.atMs > first.atMs ? ((sample.doneBytes - first.doneBytes) * 1000) / (sample.atMs - first.atMs) : 0;
  }
}

/**
 * A fingerprint of everything in a view that affects where pieces belong or which are reachable. Empty while no bucket
 * uses erasure coding.
 */
function fingerprintOf({ buckets, shardTables, layoutNumber, nodes }: ClusterView): string {
  const stores = [...buckets.values()].flatMap(({ id, store }) => (store ? [{ id, store }] : []));
  if (stores.length === 0) return "";
  const runningNodes = [...nodes.values()].map(({ id, state, incarnation }) =>
    state === "down" ? "" : [id, incarnation],
  );
  return JSON.stringify([stores, shardTables, layoutNumber, runningNodes]);
}
