/**
 * Deletes the data of partitions that this node no longer holds. Records are deleted at once, since nothing reads them;
 * chunks are deleted once their new replicas have them. A partition that the node rejoins is cleared of records first.
 */
import { assignmentAt, type Clock, type Log, type PartitionId } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import { BackgroundThrottle } from "../background-throttle.js";
import type { ChunkDeparture } from "./chunk-departure.js";
import type { LocalPartitions, PartitionVersion } from "../../cluster/local-partitions.js";
import { Worker } from "./worker.js";

export interface LeavingOptions {
  readonly self: Pick<LocalNode, "member">;
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly localPartitions: LocalPartitions;
  readonly replica: Pick<LocalReplica, "partitions">;
  readonly chunks: Pick<ChunkDeparture, "run">;
  readonly clock: Clock;
  readonly log: Log;
  /** Whether the node is currently busy with clients. */
  readonly isBusy: () => boolean;
}

export class Leaving {
  readonly #options: LeavingOptions;
  readonly #worker: Worker;
  readonly #unsubscribe: () => void;
  /** Partitions whose records are gone, and whose chunks may not be. */
  readonly #cleared = new Set<PartitionId>();
  /** Partitions that received chunks after this node had dropped them. */
  readonly #strayed = new Set<PartitionId>();
  #obstacle = "";

  constructor(options: LeavingOptions) {
    const { store, clock, log } = options;
    this.#options = options;
    this.#worker = new Worker({ clock, log, name: "leaving", work: (signal) => this.#pass(signal) });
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
  strayed(partition: PartitionId): void {
    this.#strayed.add(partition);
    this.#worker.wake();
  }

  /** Number of partitions that have moved away but may still have data here. */
  get left(): number {
    return this.#options.localPartitions.dropping.filter((partition) => this.#joinedIn(partition) === undefined).length;
  }

  /** Explains to the user why a chunk cannot be dropped; empty if nothing is blocked. */
  get obstacle(): string {
    return this.#obstacle;
  }

  /** @returns whether nothing is left to do */
  async #pass(signal: AbortSignal): Promise<boolean> {
    const { localPartitions, log } = this.#options;
    const dropping = localPartitions.dropping;
    for (const partition of this.#cleared) if (!dropping.includes(partition)) this.#cleared.delete(partition);
    await this.#clear(dropping, signal);
    if (signal.aborted) return false;
    const again: PartitionVersion[] = [];
    const gone = new Set<PartitionId>();
    for (const partition of dropping) {
      const layout = this.#joinedIn(partition);
      if (layout === undefined) gone.add(partition);
      else again.push({ partition, layout });
    }
    await localPartitions.begin(again);
    for (const partition of this.#strayed) {
      if (localPartitions.holds(partition)) this.#strayed.delete(partition);
      else gone.add(partition);
    }
    if (gone.size === 0) {
      this.#obstacle = "";
      return true;
    }
    const left = await this.#options.chunks.run(gone, signal);
    if (signal.aborted) return false;
    const done = [...gone].filter((partition) => !left.has(partition));
    await localPartitions.forget(done);
    for (const partition of done) this.#strayed.delete(partition);
    const [first] = left;
    this.#obstacle = first ? `partition ${first[0]}: cannot hand over its chunks: ${first[1]}` : "";
    log.info("leaving.dropped", { partitions: gone.size - left.size, left: left.size });
    return left.size === 0;
  }

  async #clear(dropping: readonly PartitionId[], signal: AbortSignal): Promise<void> {
    const { replica, clock, isBusy } = this.#options;
    const due = new Set(dropping.filter((partition) => !this.#cleared.has(partition)));
    if (due.size === 0) return;
    const throttle = new BackgroundThrottle({ clock, isBusy });
    await replica.partitions.drop(due, { signal, pause: () => throttle.yieldToClients(signal) });
    if (!signal.aborted) for (const partition of due) this.#cleared.add(partition);
  }

  /**
   * The number of the layout in which this node joins the partition, or is assigned it by a recovery; otherwise
   * undefined.
   */
  #joinedIn(partition: PartitionId): number | undefined {
    const { self, store } = this.#options;
    const node = self.member?.nodeId;
    const assignment = assignmentAt(store.view.layout, partition);
    if (node === undefined || !assignment) return undefined;
    const { nodes, joining, survivors, layout } = assignment;
    return joining.includes(node) || (survivors && nodes.includes(node)) ? layout : undefined;
  }
}
