/**
 * Moves chunks one step toward their placement, and says what is still owed afterwards (PROTOCOL.md, "Keeping chunks in
 * place" and "Erasure coding"). The "driver" is the one holder that computes a chunk's missing pieces and reports it.
 */
import { includesPiece, type NodeId, QuorumError } from "@quorumfs/core";
import type { ChunkDebt, Debt, Filing } from "../../store/chunks/debts/owed-chunks.js";
import type { Parts } from "../parts.js";
import { byFile, groupBy } from "./grouping.js";
import type { PieceDelivery } from "./piece-delivery.js";
import type { FetchResult, PieceFetch } from "./piece-fetch.js";
import { type Finding, survey, type SurveyOptions } from "./survey.js";

/** Most obstacles clear within a second or two. After this many reviews, a chunk is stuck. */
export const quickAttemptsMax = 3;

export interface ChunkReviewOptions extends SurveyOptions, Parts<"conflicts"> {
  readonly fetch: Pick<PieceFetch, "fetch" | "mend">;
  readonly delivery: Pick<PieceDelivery, "deliver" | "send">;
  /** Whether the records of a partition that has moved away may yet show a conflict. */
  readonly hasRecordsToCheck: () => boolean;
  /** Called with the reason when a review leaves a chunk unfinished. */
  readonly onObstacle: (debt: Debt, reason: string) => void;
}

/** Where each debt goes next; undefined if it has ended. */
type Outcomes = Map<ChunkDebt, Filing | undefined>;

export class ChunkReview {
  readonly #options: ChunkReviewOptions;

  constructor(options: ChunkReviewOptions) {
    this.#options = options;
  }

  /** Moves no data: only finds out which chunks need work from this node, and how urgently. */
  async rank(tasks: readonly ChunkDebt[], signal: AbortSignal): Promise<Outcomes> {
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
      return { lane, atMs, debt: { ...this.#debtOf(finding), isLost: before === "lost" && finding.isLost } };
    };
    return new Map(findings.map((finding) => [finding.task, filingOf(finding)]));
  }

  /** Fetches, repairs and sends missing pieces, and drops those that are confirmed elsewhere. */
  async advance(tasks: readonly ChunkDebt[], signal: AbortSignal): Promise<Outcomes> {
    const { fetch, delivery } = this.#options;
    const before = await survey(this.#options, tasks, { withBlocks: true, signal });
    const results = new Map<ChunkDebt, FetchResult>();
    const attempt = (findings: readonly Finding[], work: Promise<void>) =>
      work.catch((thrown: unknown) => {
        for (const { task } of findings) results.set(task, { failure: QuorumError.from(thrown).message });
      });
    const filesOf = (isWanted: (finding: Finding) => boolean) =>
      byFile(before.filter(isWanted), ({ task }) => task.chunk.owner);
    const handedOver = new Map<ChunkDebt, number>();
    const handOver = async (finding: Finding, receivers: readonly NodeId[]) => {
      if (receivers.length > 0)
        await delivery.send(
          finding,
          receivers.map((node) => ({ node })),
          "leaving",
          signal,
        );
      handedOver.set(finding.task, finding.view.revision);
    };
    await Promise.all([
      ...before.filter(isDamaged).map((finding) => attempt([finding], fetch.mend(finding, signal))),
      ...filesOf(needsFetch).map(async ({ owner, items }) => {
        const fetched = await fetch.fetch(owner, items, signal);
        for (const [at, { task }] of items.entries()) if (fetched[at]) results.set(task, fetched[at]);
      }),
      ...filesOf(needsDelivery).map(({ owner, items }) => attempt(items, delivery.deliver(owner, items, signal))),
      ...before
        .filter(needsSends)
        .map((open) => attempt([open], delivery.send(open, open.openSends ?? [], "chunks", signal))),
      ...before.map((finding) => finding.receivers && attempt([finding], handOver(finding, finding.receivers))),
    ]);

    const isFetched = ({ task, foreign }: Finding) => results.get(task) === "done" && !foreign;
    const changed = before.filter((finding) => isDamaged(finding) || needsDelivery(finding) || needsSends(finding));
    const after = await survey(
      this.#options,
      changed.map(({ task }) => task),
      { withBlocks: false, signal },
    );
    const findings = [...before.filter((finding) => !changed.includes(finding) && !isFetched(finding)), ...after];
    const outcomes: Outcomes = new Map(tasks.map((task) => [task, undefined]));
    const settle = async (finding: Finding) => {
      const result = results.get(finding.task);
      const isFinished = await this.#drop(finding, handedOver.get(finding.task) === finding.view.revision);
      const isMended = isDamaged(finding) && result === undefined && finding.local.every(({ content }) => content);
      const task = isMended ? { ...finding.task, debt: { ...finding.task.debt, isDamaged: false } } : finding.task;
      if (!isFinished || isDamaged({ ...finding, task }))
        outcomes.set(finding.task, this.#remainder({ ...finding, task }, result));
    };
    await Promise.all(findings.map(settle));
    await Promise.all([this.#request(after, holdersOfSurplus, signal), this.#request(findings, lateDriver, signal)]);
    return outcomes;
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
    const { self, clock, onObstacle } = this.#options;
    const { view, step, surplus, foreign, untilCodableMs } = finding;
    // A holder that is down finds out what it lacks when it returns.
    const isShort = step.spare === -1 || step.missing.some(({ node }) => view.nodes.get(node)?.state !== "down");
    const drives = finding.isCoder && step.driver === self.id && (isShort || step.isWaiting);
    const lacks = isDamaged(finding) || needsFetch(finding);
    if (!lacks && !foreign && !drives && !needsSends(finding) && surplus.length === 0) return undefined;
    const debt = this.#debtOf(finding);
    const atMs = clock.wallMs();
    if (result === "lost" || (isDamaged(finding) && finding.isLost))
      return { lane: "lost", atMs, debt: { ...debt, isLost: true } };
    if (finding.isCoder && !lacks && !foreign && step.isWaiting && untilCodableMs > 0 && step.missing.length === 0)
      return {
        lane: "young",
        atMs: atMs + untilCodableMs,
        debt: { ...debt, attempts: 0, sinceMs: atMs + untilCodableMs },
      };
    const reason = typeof result === "object" ? result.failure : finding.obstacle;
    if (reason !== undefined) onObstacle(debt, reason);
    const attempts = (debt.attempts ?? 0) + 1;
    return { lane: attempts > quickAttemptsMax ? "stuck" : "new", atMs, debt: { ...debt, attempts } };
  }

  #debtOf(finding: Finding): Debt {
    const { task, step, content, surplus, reported, isCoder } = finding;
    const { isListed, isMissing, isRequested, attempts, sinceMs, stamp } = task.debt;
    const size = isCoder ? (content?.size ?? 0) : 0;
    const isDriver = isCoder && step.driver === this.#options.self.id;
    const lacks = needsFetch(finding);
    const copies = reported.filter(({ shard }) => !shard);
    const hasCopy = copies.some(({ node }) => node === this.#options.self.id);
    return {
      isListed: lacks && isListed,
      isMissing: lacks && (isMissing === true || !isListed),
      isDamaged: isDamaged(finding),
      isForeign: finding.foreign !== undefined,
      isSwept: needsSends(finding),
      isRequested,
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
    const { self, large } = this.#options;
    const isCoded = ({ view, task }: Finding) => view.buckets.get(task.chunk.owner.bucket)?.store !== undefined;
    const calls = groupBy(findings.filter(isCoded), (finding) => nodesOf(finding).filter((node) => node !== self.id));
    await Promise.allSettled(
      [...calls].map(([node, asked]) =>
        large.pieces.find(
          node,
          asked.map(({ task }) => task.chunk),
          { review: true, signal },
        ),
      ),
    );
  }
}

function isDamaged({ task, local }: Pick<Finding, "task" | "local">): boolean {
  return task.debt.isDamaged === true || local.some(({ content }) => !content);
}

/** Also true of an owed piece that is here, but has missed its KEEP. */
function needsFetch(finding: Finding): boolean {
  const { task, lack, local } = finding;
  const isUnkept = local.length > 0 && local.every(({ isKept }) => !isKept);
  return !isDamaged(finding) && (lack !== undefined || (task.debt.isMissing === true && isUnkept));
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
  const isLate = ((task.debt.attempts ?? 0) > 0 || isLost) && step.missing.length > 0 && !step.isWaiting;
  return isLate && step.driver !== undefined ? [step.driver] : [];
}
