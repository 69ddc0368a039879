/**
 * Deletes the data of partitions that this node no longer holds. Records are deleted at once, since nothing reads them;
 * the reconciler hands over the chunks. A partition that the node rejoins is cleared of records first.
 */
import { assignmentAt, type Log, type PartitionId } from "@quorumfs/core";
import type { LocalNode } from "../../cluster/local-node.js";
import type { LocalPartitions, PartitionVersion } from "../../cluster/local-partitions.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import type { ChunkUpkeep } from "../reconcile/chunk-upkeep.js";
import { keepMovedConflicts, type MovedConflictsOptions } from "./moved-conflicts.js";

/** How often to look whether the chunks are gone. */
const pollMs = 250;

export interface PartitionCleanupOptions extends MovedConflictsOptions {
  readonly self: LocalNode;
  readonly localPartitions: LocalPartitions;
  readonly log: Log;
  readonly jobs: Jobs;
  readonly chunkUpkeep: Pick<ChunkUpkeep, "hasHandedOver">;
}

export class PartitionCleanup {
  readonly #options: PartitionCleanupOptions;
  readonly #worker: Worker;
  /** Partitions whose records are gone, and whose chunks may not be. */
  readonly #clearedOfRecords = new Set<PartitionId>();

  constructor(options: PartitionCleanupOptions) {
    const { store } = options;
    this.#options = options;
    this.#worker = options.jobs.get("leaving").worker({ work: (signal) => this.#pass(signal) });
    store.onInstalled(() => this.#worker.wake());
  }

  /** Number of partitions that have moved away but may still have data here. */
  get pendingCount(): number {
    return this.#options.localPartitions.dropping.filter((partition) => this.#joiningLayoutOf(partition) === undefined)
      .length;
  }

  /** Whether records that are about to go may yet show a conflict, whose chunks must stay. */
  get hasRecordsToCheck(): boolean {
    return this.#options.localPartitions.dropping.some((partition) => !this.#clearedOfRecords.has(partition));
  }

  /** @returns whether nothing is left to do */
  async #pass(signal: AbortSignal): Promise<boolean> {
    const { localPartitions, chunkUpkeep, log } = this.#options;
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
    const finished = [...departed].filter((partition) => chunkUpkeep.hasHandedOver(partition));
    await localPartitions.forget(finished);
    if (finished.length > 0)
      log.info("leaving.dropped", { partitions: finished.length, left: departed.size - finished.length });
    if (finished.length < departed.size) this.#worker.wakeWithin(pollMs);
    return true;
  }

  async #dropRecords(dropping: readonly PartitionId[], signal: AbortSignal): Promise<void> {
    const { replica, jobs } = this.#options;
    const uncleared = new Set(dropping.filter((partition) => !this.#clearedOfRecords.has(partition)));
    if (uncleared.size === 0) return;
    await keepMovedConflicts(this.#options, uncleared, signal);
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
