/** Works off the chunks that this node owes a review (`owed-chunks.ts`): least protected first, in batches. */
import { shardGroups } from "@quorumfs/core";
import type { CodingStatus, DegradedChunks } from "@quorumfs/proto";
import type { Worker } from "../../jobs/worker.js";
import { findChunksMax } from "../../content/pieces/piece-peers.js";
import { type ChunkDebt, type Debt, type Lane, lanes } from "../../store/chunks/debts/owed-chunks.js";
import { groupOf } from "../../store/chunks/kept-digests.js";
import { ChunkReview, type ChunkReviewOptions, quickAttemptsMax } from "./chunk-review.js";
import { lostRetryMs } from "./file-duties.js";
import { PieceDelivery } from "./piece-delivery.js";
import { PieceFetch, type PieceFetchOptions } from "./piece-fetch.js";

/** Enough for a write to reach its last replica, and for its KEEP to reach all, so that they pick the same driver. */
const arrivalMs = 500;

/** A long queue of stuck chunks is retried at 50 a second, unless something suggests that the obstacle is gone. */
const stuckMsMin = 4000;
const stuckMsPerChunk = 20;

/** How often waiting chunks are checked for being due. */
const tickMs = 250;

/** A batch of work takes about a second, so more urgent chunks never wait long. */
const workChunksMax = 64;

export type ChunkDebtsOptions = PieceFetchOptions & Pick<ChunkReviewOptions, "conflicts" | "hasRecordsToCheck">;

interface Batch {
  readonly tasks: readonly ChunkDebt[];
  readonly isRanked: boolean;
}

type Concern = "owed" | "foreign" | "coding";

export class ChunkDebts {
  readonly fetch: PieceFetch;
  /** The last reason why a chunk was left unfinished. */
  readonly obstacles: Record<Concern, string> = { owed: "", foreign: "", coding: "" };
  readonly #options: ChunkDebtsOptions;
  readonly #delivery: PieceDelivery;
  readonly #review: ChunkReview;
  readonly #worker: Worker;
  /** Stuck and lost chunks that were last tried before this time are due. The first pass sets it. */
  #retryBeforeMs = Infinity;

  constructor(options: ChunkDebtsOptions) {
    const { chunks, jobs } = options;
    const { owed } = chunks;
    this.#options = options;
    this.fetch = new PieceFetch(options);
    this.#delivery = new PieceDelivery(options);
    const onObstacle = ({ isMissing, isListed, isDamaged, isForeign }: Debt, reason: string) => {
      const concern = isMissing || isListed || isDamaged ? "owed" : isForeign ? "foreign" : "coding";
      this.obstacles[concern] = reason;
      jobs.get(({ owed: "chunks", foreign: "leaving", coding: "coding" } as const)[concern]).fail(reason);
    };
    this.#review = new ChunkReview({ ...options, fetch: this.fetch, delivery: this.#delivery, onObstacle });
    this.#worker = jobs.get("chunks").worker({ work: (signal) => this.#pass(signal) });
    owed.onOwed(({ isDamaged }) => (isDamaged ? this.#worker.wake() : this.#worker.wakeWithin(arrivalMs)));
    jobs
      .get("chunks")
      .watch(() => ({ items: owed.count("owed") + owed.count("listed") + owed.count("degradedChunks") }));
    jobs.get("leaving").watch(() => ({ items: owed.count("foreign") }));
    jobs.get("coding").watch(() => ({ bytes: owed.count("convertingBytes") }));
  }

  get codingStatus(): Omit<CodingStatus, "scanning"> {
    const { chunks, jobs, clock } = this.#options;
    const { owed } = chunks;
    const oldestSecond = [...owed.groups("conversions").keys()].reduce((a, b) => Math.min(a, b), Infinity);
    return {
      ...chunks.pieces.usage(),
      waitingBytes: owed.count("waitingBytes"),
      convertingBytes: owed.count("convertingBytes"),
      leavingBytes: owed.count("leavingBytes"),
      backlogMs: Math.max(1, Math.ceil(clock.wallMs() - oldestSecond * 1000)),
      degraded: this.#degraded(),
      doneBytes: this.#delivery.doneBytes,
      bytesPerSecond: jobs.get("coding").status.bytesPerSecond + jobs.get("chunks").status.bytesPerSecond,
      obstacle: this.obstacles.coding,
    };
  }

  retryNow(): void {
    this.#retryBeforeMs = this.#options.clock.wallMs();
    this.#worker.wake();
  }

  async #pass(signal: AbortSignal): Promise<boolean> {
    const { owed } = this.#options.chunks;
    for (let batch = await this.#next(); batch && !signal.aborted; batch = await this.#next(batch)) {
      const { tasks, isRanked } = batch;
      const outcomes = await (isRanked ? this.#review.advance(tasks, signal) : this.#review.rank(tasks, signal));
      if (signal.aborted) break;
      await owed.settle(outcomes);
      // A success shows that an obstacle is gone. One retry of the others is enough, not one for each batch.
      const wasStuck = ({ debt, atMs }: ChunkDebt) =>
        (debt.attempts ?? 0) > quickAttemptsMax && (debt.isMissing || debt.isListed) && atMs >= this.#retryBeforeMs;
      if (tasks.some((task) => wasStuck(task) && isRanked && !outcomes.get(task))) this.retryNow();
      if (!isRanked) await this.#options.jobs.get("chunks").yieldToClients(signal);
    }
    const { obstacles } = this;
    if (owed.count("owed") + owed.count("listed") === 0) obstacles.owed = "";
    if (owed.count("foreign") === 0) obstacles.foreign = "";
    if (owed.count("retrying") === 0) obstacles.coding = "";
    if (owed.count("all") > 0) this.#worker.wakeWithin(tickMs);
    return true;
  }

  /** The chunks of the first lane that has some that are due. */
  async #next(last?: Batch): Promise<Batch | undefined> {
    const { chunks, clock } = this.#options;
    const { owed } = chunks;
    const nowMs = clock.wallMs();
    const retryBeforeMs = (this.#retryBeforeMs = Math.min(nowMs, this.#retryBeforeMs));
    const dueBeforeMs: Partial<Record<Lane, number>> = {
      new: nowMs - arrivalMs + 1,
      stuck: Math.max(retryBeforeMs, nowMs - Math.max(stuckMsMin, owed.count("stuck") * stuckMsPerChunk)),
      young: chunks.isLowOnSpace ? Infinity : nowMs,
      lost: Math.max(retryBeforeMs, nowMs - lostRetryMs),
    };
    // Under constant writes, a new chunk is always due. So a lane that was just emptied waits for a batch of work.
    const emptied = last && !last.isRanked && last.tasks.length < findChunksMax ? last.tasks[0] : undefined;
    for (const lane of lanes) {
      const untilMs = dueBeforeMs[lane];
      const isRanked = untilMs === undefined;
      if (emptied && !isRanked && lanes.indexOf(lane) <= lanes.indexOf(emptied.lane)) continue;
      let tasks = await owed.first(lane, isRanked ? workChunksMax : findChunksMax, { untilMs });
      // A time in the future shows that the clock was set back.
      if (tasks.length === 0 && !isRanked && lane !== "young")
        tasks = await owed.first(lane, findChunksMax, { fromMs: clock.wallMs() + arrivalMs });
      if (tasks.length > 0) return { tasks, isRanked };
    }
    return undefined;
  }

  /** Shards on a node that is down are no debt, so the first of their holders that is not reports whole partitions. */
  #degraded(): DegradedChunks[] {
    const { self, store, chunks } = this.#options;
    const { owed, digests, pieces } = chunks;
    const { shards, shardBytes } = pieces.usage();
    const groups = new Map<number, DegradedChunks>();
    const add = (spare: number, count: number, bytes: number) => {
      const before = groups.get(spare) ?? { chunks: 0, bytes: 0 };
      if (count > 0)
        groups.set(spare, { spare, chunks: before.chunks + count, bytes: before.bytes + Math.round(bytes) });
    };
    for (const [spare, count] of owed.groups("degradedChunks"))
      add(spare, count, owed.groups("degradedBytes").get(spare) ?? 0);
    for (const table of store.view.shardTables) {
      const { scheme } = table;
      for (const [partition, holders] of shardGroups(table).entries()) {
        const left = holders.filter((node) => store.view.nodes.get(node)?.state !== "down");
        if (!scheme || left.length === holders.length || left[0] !== self.id) continue;
        const count = digests.countOf(groupOf(scheme, partition)) / holders.filter((node) => node === self.id).length;
        add(Math.max(-1, left.length - scheme.data), Math.ceil(count), (count * scheme.data * shardBytes) / shards);
      }
    }
    return [...groups.values()].sort((a, b) => a.spare - b.spare);
  }
}
