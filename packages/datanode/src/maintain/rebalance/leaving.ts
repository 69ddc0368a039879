/**
 * Deletes the data of partitions that this node no longer holds. Records are deleted at once, since nothing reads them;
 * chunks are deleted once their new replicas have them. A partition that the node rejoins is cleared of records first.
 */
import { assignmentAt, type Clock, type Log, type PartitionId } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ChunkDeparture } from "./chunk-departure.js";
import type { LocalPartitions, PartitionVersion } from "../../cluster/local-partitions.js";
import type { Worker } from "../../jobs/worker.js";

export interface PartitionCleanupOptions {
  readonly self: Pick<LocalNode, "member">;
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly localPartitions: LocalPartitions;
  readonly replica: Pick<LocalReplica, "partitions">;
  readonly chunks: Pick<ChunkDeparture, "run">;
  /** Saves what must outlast the records of these partitions. */
  readonly keepConflicts: (partitions: ReadonlySet<PartitionId>, signal: AbortSignal) => Promise<void>;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
}

export class PartitionCleanup {
  readonly #options: PartitionCleanupOptions;
  readonly #worker: Worker;
  readonly #unsubscribe: () => void;
  /** Partitions whose records are gone, and whose chunks may not be. */
  readonly #clearedOfRecords = new Set<PartitionId>();
  /** Partitions that received chunks after this node had dropped them. */
  readonly #withForeignData = new Set<PartitionId>();
  #obstacle = "";

  constructor(options: PartitionCleanupOptions) {
    const { store } = options;
    this.#options = options;
    this.#worker = options.jobs.get("leaving").worker({ work: (signal) => this.#pass(signal) });
    this.#unsubscribe = store.onInstalled(() => this.#worker.wake());
  }

  start(): void {
    this.#worker.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    await this.#worker.close();
  }

  /** Reports data of a partition that this node does not hold. */
  onForeignData(partition: PartitionId): void {
    this.#withForeignData.add(partition);
    this.#worker.wake();
  }

  /** Number of partitions that have moved away but may still have data here. */
  get pendingCount(): number {
    return this.#options.localPartitions.dropping.filter((partition) => this.#joiningLayoutOf(partition) === undefined)
      .length;
  }

  /** Explains to the user why a chunk cannot be dropped; empty if nothing is blocked. */
  get obstacle(): string {
    return this.#obstacle;
  }

  /** @returns whether nothing is left to do */
  async #pass(signal: AbortSignal): Promise<boolean> {
    const { localPartitions, log } = this.#options;
    const dropping = localPartitions.dropping;
    for (const partition of this.#clearedOfRecords)
      if (!dropping.includes(partition)) this.#clearedOfRecords.delete(partition);
    await this.#dropRecords(dropping, signal);
    if (signal.aborted) return false;
    const rejoined: PartitionVersion[] = [];
    const departed = new Set<PartitionId>();
    for (const partition of dropping) {
      const layout = this.#joiningLayoutOf(partition);
      if (layout === undefined) departed.add(partition);
      else rejoined.push({ partition, layout });
    }
    // Their old records are gone, so this node may hold these partitions again.
    await localPartitions.begin(rejoined);
    // They get records again now, which have to go if the node loses them once more.
    for (const { partition } of rejoined) this.#clearedOfRecords.delete(partition);
    for (const partition of this.#withForeignData) {
      if (localPartitions.holds(partition)) this.#withForeignData.delete(partition);
      else departed.add(partition);
    }
    if (departed.size === 0) {
      this.#obstacle = "";
      return true;
    }
    const blocked = await this.#options.chunks.run(departed, signal);
    if (signal.aborted) return false;
    const finished = [...departed].filter((partition) => !blocked.has(partition));
    await localPartitions.forget(finished);
    for (const partition of finished) this.#withForeignData.delete(partition);
    const [firstBlocked] = blocked;
    this.#obstacle = firstBlocked
      ? `partition ${firstBlocked[0]}: cannot hand over its chunks: ${firstBlocked[1]}`
      : "";
    log.info("leaving.dropped", { partitions: departed.size - blocked.size, left: blocked.size });
    return blocked.size === 0;
  }

  async #dropRecords(dropping: readonly PartitionId[], signal: AbortSignal): Promise<void> {
    const { replica, jobs } = this.#options;
    const uncleared = new Set(dropping.filter((partition) => !this.#clearedOfRecords.has(partition)));
    if (uncleared.size === 0) return;
    await this.#options.keepConflicts(uncleared, signal);
    await replica.partitions.drop(uncleared, { signal, pause: () => jobs.get("leaving").yieldToClients(signal) });
    if (!signal.aborted) for (const partition of uncleared) this.#clearedOfRecords.add(partition);
  }

  /**
   * The number of the layout in which this node joins the partition, or is assigned it by a recovery; otherwise
   * undefined.
   */
  #joiningLayoutOf(partition: PartitionId): number | undefined {
    const { self, store } = this.#options;
    const node = self.member?.nodeId;
    const assignment = assignmentAt(store.view.layout, partition);
    if (node === undefined || !assignment) return undefined;
    const { nodes, joining, survivors, layout } = assignment;
    return joining.includes(node) || (survivors && nodes.includes(node)) ? layout : undefined;
  }
}
