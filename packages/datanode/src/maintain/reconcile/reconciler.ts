/**
 * The life of a chunk on this node. A "piece" is a copy of the chunk, or one of its shards.
 *
 * 1. A client stores a piece here. No file uses it yet, so only the lease of its upload holds it.
 * 2. A vote chooses a version that names the chunk. The coordinator's notice (a KEEP) makes the piece "kept".
 * 3. Something may then need doing: a piece has not arrived or is damaged, its partition has moved, or its copies are
 *    to become shards. Code that notices this only records a task with its cause, on disk (`owed-chunks.ts`).
 * 4. This file runs the tasks. It asks the chunk's holders what they have (`survey.ts`), and queues the chunk by how
 *    many more pieces it can lose. In its turn, it asks again. Then it fetches what belongs here, sends what others
 *    lack, and only then drops what has proved to be safe elsewhere. Of all holders, one computes the missing shards
 *    and reports the chunk: its "driver".
 * 5. What is left undone stays owed, also across a restart, and is tried again.
 * 6. The KEEP of a newer version no longer names the chunk. The piece is "retired": readers may finish, and then
 *    `reaper.ts` deletes it.
 *
 * PROTOCOL.md, "Keeping chunks in place", says why this loses nothing.
 */
import { groupBy, includesPiece, type NodeId, QuorumError } from "@quorumfs/core";
import { mayHaveShards } from "../../content/pieces/chunk-targets.js";
import { findChunksMax } from "../../content/pieces/piece-peers.js";
import type { Worker } from "../../jobs/worker.js";
import {
  type Cause,
  type ChunkTask,
  type TaskState,
  type Filing,
  hasCause,
  waitingLanes,
  workLanes,
} from "../../store/chunks/tasks/owed-chunks.js";
import type { Conflicts } from "../../store/records/conflicts.js";
import { lostRetryMs } from "./file-tasks.js";
import { byFile } from "./grouping.js";
import { PieceDelivery, type PieceDeliveryOptions } from "./piece-delivery.js";
import { type FetchResult, PieceFetch, type PieceFetchOptions } from "./piece-fetch.js";
import { type Finding, survey } from "./survey.js";

/** Enough for a write to reach its last replica, and for its KEEP to reach all, so that they pick the same driver. */
const arrivalMs = 500;

/** A long queue of stuck chunks is retried at 50 a second, unless something suggests that the obstacle is gone. */
const stuckMsMin = 4000;
const stuckMsPerChunk = 20;

/** How often waiting chunks are checked for being due. */
const tickMs = 250;

/** A batch of work takes about a second, so more urgent chunks never wait long. */
const workChunksMax = 64;

/** Most obstacles clear within a second or two. After this many reviews, a chunk is stuck. */
const quickAttemptsMax = 3;

export interface ReconcilerOptions extends PieceFetchOptions, PieceDeliveryOptions {
  readonly conflicts: Conflicts;
  /** Whether the records of a partition that has moved away may yet show a conflict. */
  readonly hasRecordsToCheck: () => boolean;
}

/** Where each task goes next; undefined if it has ended. */
type Outcomes = Map<ChunkTask, Filing | undefined>;

interface Batch {
  readonly tasks: readonly ChunkTask[];
  readonly isRanked: boolean;
}

const jobOfConcern = { owed: "chunks", foreign: "leaving", coding: "coding" } as const;

export class Reconciler {
  readonly fetch: PieceFetch;
  readonly delivery: PieceDelivery;
  /** The last reason why a chunk was left unfinished. */
  readonly obstacles = { owed: "", foreign: "", coding: "" };
  readonly #options: ReconcilerOptions;
  readonly #worker: Worker;
  /** Stuck and lost chunks that were last tried before this time are due. The first pass sets it. */
  #retryBeforeMs = Infinity;
  /** Whether a retry was asked for since the running batch began, perhaps with an older view. */
  #isBatchOutdated = false;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    this.fetch = new PieceFetch(options);
    this.delivery = new PieceDelivery(options);
    this.#worker = options.jobs.get("chunks").worker({ work: (signal) => this.#pass(signal) });
    options.chunks.owed.onOwed((cause) =>
      cause === "damaged" ? this.#worker.wake() : this.#worker.wakeWithin(arrivalMs),
    );
  }

  retryNow(): void {
    this.#retryBeforeMs = this.#options.clock.wallMs();
    this.#isBatchOutdated = true;
    this.#worker.wake();
  }

  /** Runs tasks until none is due. */
  async #pass(signal: AbortSignal): Promise<boolean> {
    const { owed } = this.#options.chunks;
    for await (const { tasks, isRanked } of this.#batches()) {
      if (signal.aborted) break;
      this.#isBatchOutdated = false;
      const outcomes = await (isRanked ? this.advance(tasks, signal) : this.#rank(tasks, signal));
      if (signal.aborted) break;
      await owed.settle(outcomes);
      if (this.#isBatchOutdated && [...outcomes.values()].some((filing) => filing?.lane === "lost")) this.retryNow();
      // A success shows that an obstacle is gone. One retry of the others is enough, not one for each batch.
      const wasStuck = ({ state, atMs }: ChunkTask) =>
        (state.attempts ?? 0) > quickAttemptsMax && hasCause(state, "missing", "listed") && atMs >= this.#retryBeforeMs;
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

  /** Goes round the lanes. Constant writes keep a few chunks in the first ones, which must not starve the others. */
  async *#batches(): AsyncGenerator<Batch> {
    const { owed } = this.#options.chunks;
    for (;;) {
      const urgent = await owed.first("no-spare", workChunksMax);
      if (urgent.length === workChunksMax) {
        yield { tasks: urgent, isRanked: true };
        continue;
      }
      let rankedMax = 0;
      for (const lane of waitingLanes) {
        const tasks = await this.#dueIn(lane);
        if (tasks.length > 0) yield { tasks, isRanked: false };
        rankedMax = Math.max(rankedMax, tasks.length);
      }
      // Until all are ranked, only the work is done that no other can outrank.
      const served = rankedMax < findChunksMax ? workLanes : workLanes.slice(0, 1);
      const tasks: ChunkTask[] = [];
      for (const lane of served) tasks.push(...(await owed.first(lane, workChunksMax)));
      if (tasks.length > 0) yield { tasks: tasks.slice(0, workChunksMax), isRanked: true };
      else if (rankedMax === 0) return;
    }
  }

  async #dueIn(lane: (typeof waitingLanes)[number]): Promise<readonly ChunkTask[]> {
    const { chunks, clock } = this.#options;
    const { owed } = chunks;
    const nowMs = clock.wallMs();
    const retryBeforeMs = (this.#retryBeforeMs = Math.min(nowMs, this.#retryBeforeMs));
    const untilMs = {
      new: nowMs - arrivalMs + 1,
      stuck: Math.max(retryBeforeMs, nowMs - Math.max(stuckMsMin, owed.count("stuck") * stuckMsPerChunk)),
      young: chunks.room.isLowOnSpace ? Infinity : nowMs,
      lost: Math.max(retryBeforeMs, nowMs - lostRetryMs),
    }[lane];
    const tasks = await owed.first(lane, findChunksMax, { untilMs });
    if (tasks.length > 0 || lane === "young") return tasks;
    // A time in the future shows that the clock was set back.
    return owed.first(lane, findChunksMax, { fromMs: clock.wallMs() + arrivalMs });
  }

  /** Moves no data: only finds out which chunks need work from this node, and how urgently. */
  async #rank(tasks: readonly ChunkTask[], signal: AbortSignal): Promise<Outcomes> {
    const findings = await survey(this.#options, tasks, { withBlocks: false, signal });
    const idle = findings.filter((finding) => !hasWork(finding));
    await this.#request(idle, lateDriver, signal);
    const filingOf = (finding: Finding): Filing | undefined => {
      if (!hasWork(finding)) return this.#remainder(finding);
      const { spare = -1 } = finding.step;
      // An unreadable chunk comes last, because there is nothing to rebuild it from.
      const lane = spare < 0 ? "protected" : ((["no-spare", "one-spare"] as const)[spare] ?? "more-spare");
      const { atMs, lane: before } = finding.task;
      // Still lost until the work shows otherwise, so that a retry does not take the node out of sync.
      return { lane, atMs, state: this.#stateOf(finding, before === "lost" && finding.isLost) };
    };
    return new Map(findings.map((finding) => [finding.task, filingOf(finding)]));
  }

  /** Fetches, repairs and sends missing pieces, and drops those that are confirmed elsewhere. */
  async advance(tasks: readonly ChunkTask[], signal: AbortSignal): Promise<Outcomes> {
    const before = await survey(this.#options, tasks, { withBlocks: true, signal });
    const { results, handedOver } = await this.#transfer(before, signal);

    // Only the holders' answers show whether a repair or a delivery has completed a chunk.
    const changed = before.filter((finding) => isDamaged(finding) || needsDelivery(finding) || needsSends(finding));
    const changedTasks = changed.map(({ task }) => task);
    const after = await survey(this.#options, changedTasks, { withBlocks: false, signal });
    const isFetched = ({ task, foreign }: Finding) => results.get(task) === "done" && !foreign;
    const findings = [...before.filter((finding) => !changed.includes(finding) && !isFetched(finding)), ...after];

    const outcomes: Outcomes = new Map(tasks.map((task) => [task, undefined]));
    const settle = async (finding: Finding) => {
      const { task, view, local } = finding;
      const isFinished = await this.#drop(finding, handedOver.get(task) === view.revision);
      const causes = new Set(task.state.causes);
      if (!results.has(task) && local.every(({ content }) => content)) causes.delete("damaged");
      const rest = { ...finding, task: { ...task, state: { ...task.state, causes } } };
      if (!isFinished || isDamaged(rest)) outcomes.set(task, this.#remainder(rest, results.get(task)));
    };
    await Promise.all(findings.map(settle));
    await Promise.all([this.#request(after, holdersOfSurplus, signal), this.#request(findings, lateDriver, signal)]);
    return outcomes;
  }

  /** @returns the fetches' results and all failures; and the revision under which each copy was handed over */
  async #transfer(findings: readonly Finding[], signal: AbortSignal) {
    const { fetch, delivery } = this;
    const results = new Map<ChunkTask, FetchResult>();
    const attempt = (tried: readonly Finding[], work: Promise<void>) =>
      work.catch((thrown: unknown) => {
        for (const { task } of tried) results.set(task, { failure: QuorumError.from(thrown).message });
      });
    const filesOf = (isWanted: (finding: Finding) => boolean) =>
      byFile(findings.filter(isWanted), ({ task }) => task.chunk.owner);
    const handedOver = new Map<ChunkTask, number>();
    const handOver = async (finding: Finding, receivers: readonly NodeId[]) => {
      const locations = receivers.map((node) => ({ node }));
      if (receivers.length > 0) await delivery.send(finding, locations, "leaving", signal);
      handedOver.set(finding.task, finding.view.revision);
    };
    await Promise.all([
      ...findings.filter(isDamaged).map((finding) => attempt([finding], fetch.mend(finding, signal))),
      ...filesOf(needsFetch).map(async ({ owner, items }) => {
        const fetched = await fetch.fetch(owner, items, signal);
        for (const [at, { task }] of items.entries()) if (fetched[at]) results.set(task, fetched[at]);
      }),
      ...filesOf(needsDelivery).map(({ owner, items }) => attempt(items, delivery.deliver(owner, items, signal))),
      ...findings
        .filter(needsSends)
        .map((open) => attempt([open], delivery.send(open, open.openSends ?? [], "chunks", signal))),
      ...findings.map((finding) => finding.receivers && attempt([finding], handOver(finding, finding.receivers))),
    ]);
    return { results, handedOver };
  }

  /** @returns whether nothing is left here that belongs elsewhere */
  async #drop({ task, view, local, step, surplus, foreign }: Finding, isHandedOver: boolean): Promise<boolean> {
    const { chunks, store, conflicts, hasRecordsToCheck } = this.#options;
    const isComplete = step.mayDrop && surplus.length > 0;
    const pieces = isComplete ? surplus : local.filter((piece) => isHandedOver && piece === foreign);
    if (pieces.length === 0 || (foreign && hasRecordsToCheck())) return false;
    // The new replicas know of no conflict, and delete what only that names.
    const keys = pieces.filter((piece) => piece !== foreign || !conflicts.has(task.chunk.owner)).map(({ key }) => key);
    const isCurrent = () => store.view.revision === view.revision;
    await chunks.pieces.drop(keys, isCurrent);
    return isCurrent() && (isComplete || local.length === 1);
  }

  /** When to look at the chunk again; undefined if this node has nothing left to do or to report. */
  #remainder(finding: Finding, result?: FetchResult): Filing | undefined {
    const { self, clock, jobs } = this.#options;
    const { view, step, surplus, foreign, untilCodableMs } = finding;
    // A holder that is down finds out what it lacks when it returns.
    const isShort = step.spare === -1 || step.missing.some(({ node }) => view.nodes.get(node)?.state !== "down");
    const drives = finding.isCoder && step.driver === self.id && (isShort || step.isWaiting);
    const lacks = isDamaged(finding) || needsFetch(finding);
    if (!lacks && !foreign && !drives && !needsSends(finding) && surplus.length === 0) return undefined;
    const isLost = result === "lost" || (isDamaged(finding) && finding.isLost);
    const state = this.#stateOf(finding, isLost);
    const atMs = clock.wallMs();
    if (isLost) return { lane: "lost", atMs, state };
    if (finding.isCoder && !lacks && !foreign && step.isWaiting && untilCodableMs > 0 && step.missing.length === 0)
      return {
        lane: "young",
        atMs: atMs + untilCodableMs,
        state: { ...state, attempts: 0, sinceMs: atMs + untilCodableMs },
      };
    const reason = typeof result === "object" ? result.failure : finding.obstacle;
    if (reason !== undefined) {
      const concern = hasCause(state, "missing", "listed", "damaged") ? "owed" : foreign ? "foreign" : "coding";
      this.obstacles[concern] = reason;
      jobs.get(jobOfConcern[concern]).fail(reason);
    }
    const attempts = (state.attempts ?? 0) + 1;
    return { lane: attempts > quickAttemptsMax ? "stuck" : "new", atMs, state: { ...state, attempts } };
  }

  #stateOf(finding: Finding, isLost: boolean): TaskState {
    const { task, step, content, surplus, reported, isCoder } = finding;
    const { causes: before, attempts, sinceMs, stamp } = task.state;
    const size = isCoder ? (content?.size ?? 0) : 0;
    const isDriver = isCoder && step.driver === this.#options.self.id;
    const lacks = needsFetch(finding);
    const copies = reported.filter(({ shard }) => !shard);
    const hasCopy = copies.some(({ node }) => node === this.#options.self.id);
    const causes = new Set<Cause>();
    if (lacks && before.has("listed")) causes.add("listed");
    if (lacks && (before.has("missing") || !before.has("listed"))) causes.add("missing");
    if (isDamaged(finding)) causes.add("damaged");
    if (finding.foreign) causes.add("foreign");
    if (isLost) causes.add("lost");
    if (needsSends(finding)) causes.add("swept");
    if (before.has("requested")) causes.add("requested");
    return {
      causes,
      attempts,
      sinceMs,
      stamp,
      degraded: isDriver && step.spare !== undefined ? { spare: step.spare, bytes: size } : undefined,
      // While the chunk stays as copies, each of their holders reports its share.
      waitingBytes: step.isWaiting && hasCopy ? Math.round(size / copies.length) : 0,
      convertingBytes: !step.isWaiting && isDriver && step.spare === undefined && step.missing.length > 0 ? size : 0,
      leavingBytes: step.isWaiting ? 0 : surplus.reduce((sum, piece) => sum + (piece.content?.size ?? 0), 0),
    };
  }

  /** Asks other nodes to review these chunks. Never throws. */
  async #request(findings: readonly Finding[], nodesOf: (finding: Finding) => readonly NodeId[], signal: AbortSignal) {
    const { self, pieces } = this.#options;
    const isCoded = ({ view, task }: Finding) => mayHaveShards(view, task.chunk);
    const calls = groupBy(findings.filter(isCoded), (finding) => nodesOf(finding).filter((node) => node !== self.id));
    const chunkOf = ({ task }: Finding) => task.chunk;
    const options = { review: true, signal };
    await Promise.allSettled([...calls].map(([node, asked]) => pieces.find(node, asked.map(chunkOf), options)));
  }
}

function isDamaged({ task, local }: Finding): boolean {
  return task.state.causes.has("damaged") || local.some(({ content }) => !content);
}

/** Also true of an owed piece that is here, but has missed its KEEP. */
function needsFetch(finding: Finding): boolean {
  const { task, lack, local } = finding;
  const isUnkept = local.length > 0 && local.every(({ isKept }) => !isKept);
  return !isDamaged(finding) && (lack !== undefined || (task.state.causes.has("missing") && isUnkept));
}

/** A chunk with too few pieces may just belong to a deleted file whose KEEP this node has missed. */
function needsDelivery({ isCoder, step }: Finding): boolean {
  return isCoder && (step.send.length > 0 || step.spare === -1);
}

function needsSends({ openSends = [] }: Finding): boolean {
  return openSends.length > 0;
}

function hasWork(finding: Finding): boolean {
  const mayDrop = finding.receivers !== undefined || (finding.step.mayDrop && finding.surplus.length > 0);
  return mayDrop || isDamaged(finding) || needsFetch(finding) || needsDelivery(finding) || needsSends(finding);
}

/** The nodes with surplus pieces, which they can drop once the target is complete. */
function holdersOfSurplus({ isCoder, step, reported }: Finding): readonly NodeId[] {
  const surplus = isCoder && step.mayDrop ? reported.filter((piece) => !includesPiece(step.target, piece)) : [];
  return surplus.map(({ node }) => node);
}

/** The node that should complete the chunk but has not: it may consider the chunk too young, or not know of it. */
function lateDriver({ task, step, isLost }: Finding): readonly NodeId[] {
  const isLate = ((task.state.attempts ?? 0) > 0 || isLost) && step.missing.length > 0 && !step.isWaiting;
  return isLate && step.driver !== undefined ? [step.driver] : [];
}
