/**
 * Takes over the partitions that this node is joining: copies records, then chunks, until it has all that the joint
 * layout requires. Failures are retried for as long as the layout is current.
 */
import { assignmentsOf, type Clock, layoutNumberAt, type Log, type PartitionId } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { ChunkTakeover } from "./chunk-takeover.js";
import type { LocalPartitions, PartitionVersion } from "../../cluster/local-partitions.js";
import type { PassResult, RecordTakeover } from "./record-takeover.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";

/**
 * Partitions whose chunks are fetched together. Each batch costs one scan on the sources, and is one step of progress.
 */
const partitionsPerChunkBatch = 128;

export interface TakeoverOptions {
  readonly self: Pick<LocalNode, "member">;
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly localPartitions: LocalPartitions;
  readonly records: Pick<RecordTakeover, "run">;
  readonly chunks: Pick<ChunkTakeover, "run">;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  /**
   * Called when partitions are fully copied. At that point this node does not know which versions reference their
   * chunks.
   */
  readonly onSynced: () => void;
}

export class Takeover {
  readonly #options: TakeoverOptions;
  readonly #worker: Worker;
  readonly #unsubscribes: readonly (() => void)[];
  /** By partition, the joint layout for which the records have been copied. */
  readonly #recordsDone = new Map<PartitionId, number>();
  #obstacle = "";
  /** Start time and progress of the current takeover. */
  #progress: { readonly sinceMs: number; done: number } | undefined;

  constructor(options: TakeoverOptions) {
    const { store, localPartitions } = options;
    this.#options = options;
    this.#worker = options.jobs.get("takeover").worker({ work: (signal) => this.#pass(signal) });
    this.#unsubscribes = [
      store.onInstalled((view, before) => {
        // The obstacle may be gone, for example because a node is back.
        if (view.revision !== before.revision) this.#worker.wake();
      }),
      localPartitions.onChange(() => this.#worker.wake()),
    ];
  }

  start(): void {
    this.#worker.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    for (const unsubscribe of this.#unsubscribes) unsubscribe();
    await this.#worker.close();
  }

  /** The joint partitions that are fully copied. */
  synced(): readonly PartitionVersion[] {
    return this.#joiningPartitions().filter((version) => this.#options.localPartitions.isSynced(version));
  }

  /** Number of joint partitions that are not fully copied. */
  get pendingCount(): number {
    return this.#joiningPartitions().filter((version) => !this.#options.localPartitions.isSynced(version)).length;
  }

  /** Estimated time to finish copying; 0 if unknown or idle. */
  get remainingMs(): number {
    const { pendingCount } = this;
    if (!this.#progress || this.#progress.done === 0 || pendingCount === 0) return 0;
    const elapsedMs = this.#options.clock.nowMs() - this.#progress.sinceMs;
    return Math.round((elapsedMs / this.#progress.done) * pendingCount);
  }

  /** Explains to the user what blocks a partition; empty if nothing does. */
  get obstacle(): string {
    return this.#obstacle;
  }

  #joiningPartitions(): readonly PartitionVersion[] {
    const { self, store } = this.#options;
    const node = self.member?.nodeId;
    if (node === undefined) return [];
    const partitions: PartitionVersion[] = [];
    for (const [index, { joining, layout }] of assignmentsOf(store.view.layout).entries()) {
      if (joining.includes(node)) partitions.push({ partition: index as PartitionId, layout });
    }
    return partitions;
  }

  /** @returns whether nothing is left to do */
  async #pass(signal: AbortSignal): Promise<boolean> {
    const { localPartitions, clock } = this.#options;
    const pending = this.#joiningPartitions().filter((version) => !localPartitions.isSynced(version));
    this.#pruneRecordsDone(pending);
    if (pending.length === 0) {
      this.#progress = undefined;
      this.#obstacle = "";
      return true;
    }
    this.#progress ??= { sinceMs: clock.nowMs(), done: 0 };
    // A partition is not held until it has been cleared of old data, which wakes the worker again.
    const heldPartitions = pending.filter(({ partition }) => localPartitions.holds(partition));
    const blocked = new Map<PartitionId, string>();
    await this.#takeRecords(heldPartitions, blocked, signal);
    await this.#takeChunks(heldPartitions, blocked, signal);
    this.#reportObstacle(blocked);
    return blocked.size === 0;
  }

  async #takeRecords(
    heldPartitions: readonly PartitionVersion[],
    blocked: Map<PartitionId, string>,
    signal: AbortSignal,
  ): Promise<void> {
    const pending = heldPartitions.filter(({ partition, layout }) => this.#recordsDone.get(partition) !== layout);
    if (pending.length === 0 || signal.aborted) return;
    const { log, records, clock } = this.#options;
    const startMs = clock.nowMs();
    const result = await records.run(pending, signal);
    for (const { partition, layout } of result.done) this.#recordsDone.set(partition, layout);
    for (const [partition, reason] of result.blocked) blocked.set(partition, reason);
    const elapsedMs = Math.round(clock.nowMs() - startMs);
    log.info("takeover.records", { partitions: pending.length, done: result.done.length, elapsedMs });
  }

  async #takeChunks(
    heldPartitions: readonly PartitionVersion[],
    blocked: Map<PartitionId, string>,
    signal: AbortSignal,
  ): Promise<void> {
    const { chunks, localPartitions, log, onSynced, store } = this.#options;
    const readyForChunks = heldPartitions.filter(
      ({ partition, layout }) => this.#recordsDone.get(partition) === layout,
    );
    for (let from = 0; from < readyForChunks.length && !signal.aborted; from += partitionsPerChunkBatch) {
      const isCurrent = ({ partition, layout }: PartitionVersion): boolean =>
        layoutNumberAt(store.view.layout, partition) === layout;
      const batch = readyForChunks.slice(from, from + partitionsPerChunkBatch).filter(isCurrent);
      if (batch.length === 0) continue;
      const result: PassResult = await chunks.run(batch, signal);
      for (const [partition, reason] of result.blocked) blocked.set(partition, reason);
      const done = result.done.filter(isCurrent);
      if (done.length === 0) continue;
      await localPartitions.markSynced(done);
      if (this.#progress) this.#progress.done += done.length;
      log.info("takeover.synced", { partitions: done.length });
      onSynced();
    }
  }

  #pruneRecordsDone(pending: readonly PartitionVersion[]): void {
    const pendingIds = new Set(pending.map(({ partition }) => partition));
    for (const partition of this.#recordsDone.keys())
      if (!pendingIds.has(partition)) this.#recordsDone.delete(partition);
  }

  #reportObstacle(blocked: ReadonlyMap<PartitionId, string>): void {
    const [firstBlocked] = blocked;
    const suffix = blocked.size > 1 ? ` (one of ${blocked.size} blocked partitions)` : "";
    const obstacle = firstBlocked ? `partition ${firstBlocked[0]}: ${firstBlocked[1]}${suffix}` : "";
    if (obstacle !== "" && obstacle !== this.#obstacle) this.#options.log.warn("takeover.waits", { obstacle });
    this.#obstacle = obstacle;
  }
}
