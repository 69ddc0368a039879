import type { CodingStatus, DegradedChunks } from "@quorumfs/proto";
import { type ChunkKey, chunkKeyBytes } from "../../store/chunks/chunk-key.js";

/** Each queue holds tasks for 128 GiB of chunks, in about 15 MiB of memory. A later scan finds the rest again. */
const queuedMax = 32_768;

/** Queue priority: degraded chunks are ranked by how many more pieces they can lose, and all others get this rank. */
const lastRank = 3;

/** One chunk's contribution to this node's coding status. */
export interface Tally {
  /** Bytes that stay as copies for now. */
  readonly waitingBytes?: number;
  /** Bytes that are fully protected, and are being coded, converted or moved. */
  readonly convertingBytes?: number;
  /** Bytes that this node will drop once other nodes have confirmed their pieces. */
  readonly leavingBytes?: number;
  readonly degraded?: { readonly spare: number; readonly bytes: number } | undefined;
}

/** A chunk that must be checked again. */
export interface Task {
  readonly chunk: ChunkKey;
  /** When the task is due, by the monotonic clock. */
  readonly dueAtMs: number;
  /** How many more pieces the chunk can lose, if it has lost any; -1 if it is unreadable already. */
  readonly spare?: number | undefined;
  /** The number of consecutive checks that left the chunk unfinished. */
  readonly attempts?: number;
  /**
   * Another holder has asked for the chunk to be coded now, because it considers the chunk old enough or needs the
   * space.
   */
  readonly isRequested?: boolean;
  /** The chunk is only waiting to become old enough for coding. */
  readonly isYoung?: boolean;
  /** Why the last check could not finish the chunk; shown to the user. */
  readonly obstacle?: string | undefined;
  readonly tally?: Tally;
}

type Totals = Pick<CodingStatus, "waitingBytes" | "convertingBytes" | "leavingBytes" | "degraded" | "obstacle">;

/** A bounded priority queue of the chunks that this node still has to check, least protected first. */
export class Backlog {
  readonly #readyQueues = Array.from({ length: lastRank + 1 }, () => new Map<string, Task>());
  readonly #delayedQueue = new Map<string, Task>();
  /** Tasks in progress: taken from the queue, and neither finished nor requeued. */
  #activeTasks: readonly Task[] = [];
  #overflowTotals = new TotalsBuilder();
  /** The best rank and the earliest time among the tasks that did not fit. */
  #overflowSummary: { readonly rank: number; readonly dueAtMs: number } | undefined;

  /** Whether no task is waiting, including those that overflowed the queue. */
  get isEmpty(): boolean {
    return !this.#overflowSummary && this.#queues.every(({ size }) => size === 0);
  }

  /** Replaces any task for the same chunk. */
  put(task: Task, nowMs: number): void {
    const mapKey = mapKeyOf(task.chunk);
    for (const queue of this.#queues) queue.delete(mapKey);
    const queue = task.dueAtMs > nowMs ? this.#delayedQueue : this.#readyQueues[rankOf(task)];
    if (queue && queue.size < queuedMax) queue.set(mapKey, task);
    else {
      this.#overflowTotals.add(task);
      const { rank = lastRank, dueAtMs = Infinity } = this.#overflowSummary ?? {};
      this.#overflowSummary = { rank: Math.min(rank, rankOf(task)), dueAtMs: Math.min(dueAtMs, task.dueAtMs) };
    }
  }

  get(chunk: ChunkKey): Task | undefined {
    const mapKey = mapKeyOf(chunk);
    return this.#queues.find((queue) => queue.has(mapKey))?.get(mapKey);
  }

  remove(chunk: ChunkKey): void {
    const mapKey = mapKeyOf(chunk);
    for (const queue of this.#queues) queue.delete(mapKey);
  }

  /** Marks due tasks as ready. If space is scarce, it also marks those that are only waiting to become old enough. */
  promote(nowMs: number, isLowOnSpace: boolean): void {
    for (const task of this.#delayedQueue.values()) {
      if (task.dueAtMs <= nowMs || (isLowOnSpace && task.isYoung)) this.put({ ...task, dueAtMs: nowMs }, nowMs);
    }
  }

  /** Removes the most urgent tasks that are ready. They count in the totals until the next call. */
  take(count: number): readonly Task[] {
    const queue = this.#readyQueues.find(({ size }) => size > 0);
    const tasks: Task[] = [];
    for (const [mapKey, task] of queue ?? []) {
      queue?.delete(mapKey);
      if (tasks.push(task) === count) break;
    }
    return (this.#activeTasks = tasks);
  }

  /** Call when the tasks from {@link take} have finished or been requeued. */
  release(): void {
    this.#activeTasks = [];
  }

  /** Whether overflowed tasks are due and more urgent than any queued one, so that a scan must find them again. */
  needsScan(nowMs: number, isLowOnSpace: boolean): boolean {
    if (!this.#overflowSummary || (this.#overflowSummary.dueAtMs > nowMs && !isLowOnSpace)) return false;
    return this.#readyQueues.slice(0, this.#overflowSummary.rank + 1).every(({ size }) => size === 0);
  }

  /** Call when a scan begins, since it will find the overflowed tasks again. */
  forgetOverflow(): void {
    this.#overflowTotals = new TotalsBuilder();
    this.#overflowSummary = undefined;
  }

  totals(): Totals {
    const sum = this.#overflowTotals.copy();
    for (const queue of [this.#activeTasks, ...this.#queues]) for (const task of queue.values()) sum.add(task);
    return sum.totals;
  }

  get #queues(): readonly Map<string, Task>[] {
    return [...this.#readyQueues, this.#delayedQueue];
  }
}

class TotalsBuilder {
  totals: Totals = { waitingBytes: 0, convertingBytes: 0, leavingBytes: 0, degraded: [], obstacle: "" };

  add({ tally = {}, obstacle }: Task): void {
    const { totals } = this;
    totals.waitingBytes += Math.round(tally.waitingBytes ?? 0);
    totals.convertingBytes += Math.round(tally.convertingBytes ?? 0);
    totals.leavingBytes += tally.leavingBytes ?? 0;
    totals.obstacle ||= obstacle ?? "";
    if (!tally.degraded) return;
    const group = this.#groupOf(tally.degraded.spare);
    group.chunks += 1;
    group.bytes += tally.degraded.bytes;
  }

  copy(): TotalsBuilder {
    const copy = new TotalsBuilder();
    copy.totals = { ...this.totals, degraded: this.totals.degraded.map((group) => ({ ...group })) };
    return copy;
  }

  #groupOf(spare: number): DegradedChunks {
    const { degraded } = this.totals;
    const existingGroup = degraded.find((group) => group.spare === spare);
    if (existingGroup) return existingGroup;
    const group = { spare, chunks: 0, bytes: 0 };
    degraded.push(group);
    degraded.sort((a, b) => a.spare - b.spare);
    return group;
  }
}

/** An unreadable chunk gets the last rank, because there is nothing to rebuild it from. */
function rankOf({ spare }: Task): number {
  return spare === undefined || spare < 0 ? lastRank : Math.min(spare, lastRank - 1);
}

function mapKeyOf(chunk: ChunkKey): string {
  return chunkKeyBytes(chunk).toString("latin1");
}
