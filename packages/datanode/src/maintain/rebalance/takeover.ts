/**
 * Takes over the partitions that this node is joining: copies records, then chunks, until it has all that the joint
 * layout requires. Failures are retried for as long as the layout is current.
 */
import { assignmentsOf, layoutNumberAt, type Log, type PartitionId } from "@quorumfs/core";
import type { LocalPartitions, PartitionVersion } from "../../cluster/local-partitions.js";
import type { Worker } from "../../jobs/worker.js";
import { type ChunkTakeoverOptions, listChunks } from "./chunk-takeover.js";
import { RecordTakeover, type RecordTakeoverOptions } from "./record-takeover.js";

/** How often to look whether the owed chunks have arrived. */
const pollMs = 250;

export interface TakeoverOptions extends Omit<RecordTakeoverOptions, "self" | "onFileCopied">, ChunkTakeoverOptions {
  readonly localPartitions: LocalPartitions;
  readonly log: Log;
  /** Called when partitions are fully copied. */
  readonly onSynced: () => void;
}

export class Takeover {
  /** The records fetched for joint partitions so far, and their bytes. */
  readonly joined = { records: 0, bytes: 0 };
  /** Explains to the user what blocks a partition; empty if nothing does. */
  obstacle = "";
  readonly #options: TakeoverOptions;
  readonly #worker: Worker;
  /** By partition, the joint layout for which the records have been copied. */
  readonly #recordsDone = new Map<PartitionId, number>();
  /** The same for the chunks that have been listed, and are owed until they are here. */
  readonly #chunksListed = new Map<PartitionId, number>();

  constructor(options: TakeoverOptions) {
    const { store, localPartitions } = options;
    this.#options = options;
    this.#worker = options.jobs.get("takeover").worker({ work: (signal) => this.#pass(signal) });
    options.jobs.get("takeover").watch(() => ({ ...this.backlog, obstacle: this.obstacle }));
    store.onInstalled((view, before) => {
      // The obstacle may be gone, for example because a node is back.
      if (view.revision !== before.revision) this.#worker.wake();
    });
    localPartitions.onChange(() => this.#worker.wake());
  }

  /** The joint partitions that are fully copied. */
  synced(): readonly PartitionVersion[] {
    return this.#joiningPartitions().filter((version) => this.#options.localPartitions.isSynced(version));
  }

  /** The number of joint partitions that are not fully copied, and an estimate of their time; 0 if unknown. */
  get backlog(): { readonly items: number; readonly remainingMs: number } {
    const items = this.#joiningPartitions().length - this.synced().length;
    return { items, remainingMs: items > 0 ? this.#options.jobs.get("chunks").status.remainingMs : 0 };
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
    const { localPartitions, chunks, store, clock, log, onSynced } = this.#options;
    const pending = this.#joiningPartitions().filter((version) => !localPartitions.isSynced(version));
    // A partition is not held until it has been cleared of old data, which wakes the worker again.
    let ready = pending.filter(({ partition }) => localPartitions.holds(partition));
    const blocked = new Map<PartitionId, string>();
    const steps = [
      ["records", this.#recordsDone, (due: PartitionVersion[]) => this.#copyRecords(due, signal)],
      ["chunks", this.#chunksListed, (due: PartitionVersion[]) => listChunks(this.#options, due, signal)],
    ] as const;
    for (const [name, done, run] of steps) {
      const isDone = ({ partition, layout }: PartitionVersion) => done.get(partition) === layout;
      const due = ready.filter((version) => !isDone(version));
      if (due.length > 0 && !signal.aborted) {
        const startMs = clock.nowMs();
        const result = await run(due);
        for (const { partition, layout } of result.done) done.set(partition, layout);
        for (const [partition, reason] of result.blocked) blocked.set(partition, reason);
        const elapsedMs = Math.round(clock.nowMs() - startMs);
        log.info(`takeover.${name}`, { partitions: due.length, done: result.done.length, elapsedMs });
      }
      ready = ready.filter(isDone);
    }
    const synced = ready.filter(
      ({ partition, layout }) =>
        layoutNumberAt(store.view.layout, partition) === layout && !chunks.owed.groups("listed").has(partition),
    );
    if (synced.length > 0) {
      await localPartitions.markSynced(synced);
      log.info("takeover.synced", { partitions: synced.length });
      onSynced();
    }
    // A blocked partition has the worker's back-off, since its retry starts another scan.
    if (synced.length < ready.length && blocked.size === 0) this.#worker.wakeWithin(pollMs);
    this.#reportObstacle(blocked);
    return blocked.size === 0;
  }

  #copyRecords(partitions: readonly PartitionVersion[], signal: AbortSignal) {
    const onFileCopied = (bytes: number): void => {
      this.joined.records += 1;
      this.joined.bytes += bytes;
    };
    return new RecordTakeover({ ...this.#options, self: this.#options.self.id, onFileCopied }).run(partitions, signal);
  }

  #reportObstacle(blocked: ReadonlyMap<PartitionId, string>): void {
    const [firstBlocked] = blocked;
    const suffix = blocked.size > 1 ? ` (one of ${blocked.size} blocked partitions)` : "";
    const obstacle = firstBlocked ? `partition ${firstBlocked[0]}: ${firstBlocked[1]}${suffix}` : "";
    if (obstacle !== "" && obstacle !== this.obstacle) this.#options.log.warn("takeover.waits", { obstacle });
    this.obstacle = obstacle;
  }
}
