/**
 * Moves chunks one step toward their target placement (PROTOCOL.md, "Erasure coding"), and schedules each one's next
 * check.
 *
 * - A "piece" is a full copy of a chunk or one of its shards. It is "surplus" if it is not in the final placement.
 * - The "driver" is the one holder that computes a chunk's missing pieces and reports its state.
 * - A KEEP notice tells a holder that a version references the chunk.
 * - `spare` is how many more pieces a chunk can lose: undefined if it has lost none, and -1 if it is unreadable.
 * - `isWaiting`: the chunk should become shards, but stays as copies for now. `isYoung`: it is not old enough yet.
 * - A `tally` is what one chunk adds to the byte counts in this node's coding status.
 * - `withBlocks` also asks the holders for block checksums, which are needed to read the chunk.
 */
import { type Clock, includesPiece, type NodeId } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Tally, Task } from "./backlog.js";
import type { PieceDelivery } from "./piece-delivery.js";
import type { Finding, HeldChunk, Survey } from "./survey.js";

// Most obstacles clear quickly. A returning node or a new layout triggers a scan without waiting for this back-off.
const retryFirstMs = 500;
const retryLongestMs = 30_000;

/**
 * Enough time for the other replicas to get their copies and the KEEP notice, so that all pick the same node to encode.
 */
const arrivalDelayMs = 500;

export interface ChunkReviewOptions {
  readonly self: Pick<LocalNode, "id">;
  readonly store: Pick<ClusterStore, "view">;
  readonly chunks: Pick<ChunkStore, "pieces">;
  readonly survey: Survey;
  readonly delivery: Pick<PieceDelivery, "deliver">;
  readonly clock: Clock;
}

export class ChunkReview {
  readonly #options: ChunkReviewOptions;

  constructor(options: ChunkReviewOptions) {
    this.#options = options;
  }

  /** Checks chunks for a scan, without changing anything. @returns tasks for the chunks that need work */
  async assess(tasks: readonly Task[], signal: AbortSignal): Promise<readonly Task[]> {
    const { survey, clock } = this.#options;
    const findings = await survey.queryHolders(await survey.inspectLocal(tasks), { withBlocks: false, signal });
    return findings.flatMap((finding) => {
      const task = this.#taskFor(finding);
      // A `spare` of -1 means that the chunk is unreadable; `advance` then checks whether its file still needs it.
      const canAct = finding.step.send.length > 0 || finding.step.mayDrop || finding.step.spare === -1;
      return task ? [canAct ? { ...task, dueAtMs: clock.nowMs() } : task] : [];
    });
  }

  /**
   * Checks chunks that were just stored or first referenced, without asking other nodes.
   *
   * @returns tasks for the chunks that need work
   */
  async admit(tasks: readonly Task[]): Promise<readonly Task[]> {
    const { survey, clock } = this.#options;
    return (await survey.inspectLocal(tasks)).flatMap(({ task, targets, content, surplusPieces, untilCodableMs }) => {
      if (surplusPieces.length === 0) return [];
      const isYoung =
        untilCodableMs > 0 && targets.shards !== undefined && surplusPieces.every(({ key }) => !key.shard);
      // Every replica has a task for this chunk, so each reports only its share of the bytes.
      const share = content.size / targets.replicas;
      const tally = isYoung
        ? { waitingBytes: share }
        : { convertingBytes: share, leavingBytes: bytesOf(surplusPieces) };
      return [
        { ...task, dueAtMs: clock.nowMs() + Math.max(arrivalDelayMs, isYoung ? untilCodableMs : 0), isYoung, tally },
      ];
    });
  }

  /**
   * Sends missing pieces and drops surplus ones where possible.
   *
   * @returns tasks for the chunks that must be checked again
   */
  async advance(tasks: readonly Task[], signal: AbortSignal): Promise<readonly Task[]> {
    const { store, survey, delivery } = this.#options;
    const inspect = async (subset: readonly Task[], withBlocks: boolean) =>
      survey.queryHolders(await survey.inspectLocal(subset), { withBlocks, signal });
    const initialFindings = await inspect(tasks, true);
    // A chunk with too few pieces may just belong to a deleted file whose KEEP notice this node missed.
    const actionable = initialFindings.filter(({ step }) => step.send.length > 0 || step.spare === -1);
    const failures = await delivery.deliver(actionable, signal);
    const findingsAfterDelivery = await inspect(
      actionable.map((finding) => ({ ...finding.task, obstacle: failures.get(finding) })),
      false,
    );
    const findings = [...initialFindings.filter((finding) => !actionable.includes(finding)), ...findingsAfterDelivery];
    await this.#dropSurplus(findings);
    await survey.requestReview(findingsAfterDelivery, holdersOfSurplus, signal);
    await survey.requestReview(findings, lateDriver, signal);
    return findings.flatMap((finding) => {
      // The chunk is finished once its surplus is dropped, but a drop does nothing if the cluster has changed since.
      if (finding.step.mayDrop && store.view.revision === finding.view.revision) return [];
      return this.#taskFor(finding, findingsAfterDelivery.includes(finding) ? finding.task.obstacle : undefined) ?? [];
    });
  }

  async #dropSurplus(findings: readonly Finding[]): Promise<void> {
    const { chunks, store } = this.#options;
    await Promise.all(
      findings.map(async ({ step, surplusPieces, view }) => {
        if (!step.mayDrop || surplusPieces.length === 0) return;
        const keys = surplusPieces.map(({ key }) => key);
        await chunks.pieces.drop(keys, () => store.view.revision === view.revision);
      }),
    );
  }

  /** The task for the chunk's next check; undefined if this node has nothing to do or to report. */
  #taskFor(finding: Finding, failure?: string): Task | undefined {
    const { self, clock } = this.#options;
    const { task, step, surplusPieces, untilCodableMs } = finding;
    const isDriver = step.driver === self.id;
    if (surplusPieces.length === 0 && !(isDriver && (step.missing.length > 0 || step.isWaiting))) return undefined;
    const isYoung = step.isWaiting && untilCodableMs > 0 && step.missing.length === 0;
    const attempts = isYoung ? 0 : (task.attempts ?? 0) + 1;
    const waitMs = isYoung ? untilCodableMs : Math.min(retryLongestMs, retryFirstMs * 2 ** (attempts - 1));
    const obstacle = failure ?? finding.obstacle;
    const tally = tallyOf(finding, self.id);
    return { ...task, dueAtMs: clock.nowMs() + waitMs, spare: step.spare, attempts, isYoung, obstacle, tally };
  }
}

function tallyOf({ step, content, surplusPieces, reported }: Finding, self: NodeId): Tally {
  const { size } = content;
  const isDriver = step.driver === self;
  const degraded = isDriver && step.spare !== undefined ? { spare: step.spare, bytes: size } : undefined;
  if (step.isWaiting) {
    // The chunk stays as copies for now, and each holder reports its share of the bytes.
    const copies = reported.filter(({ shard }) => !shard);
    const hasCopy = copies.some(({ node }) => node === self);
    return { degraded, waitingBytes: hasCopy ? size / copies.length : 0 };
  }
  const isConverting = isDriver && !degraded && step.missing.length > 0;
  return { degraded, convertingBytes: isConverting ? size : 0, leavingBytes: bytesOf(surplusPieces) };
}

/** The nodes with surplus pieces, which they can drop once the target is complete. */
function holdersOfSurplus({ step, reported }: Finding): readonly NodeId[] {
  return step.mayDrop ? reported.filter((piece) => !includesPiece(step.target, piece)).map(({ node }) => node) : [];
}

/** The node that should encode the chunk but has not: it may consider the chunk too young, or not know of it. */
function lateDriver({ task, step }: Finding): readonly NodeId[] {
  const isLate = (task.attempts ?? 0) > 0 && step.missing.length > 0 && !step.isWaiting;
  return isLate && step.driver !== undefined ? [step.driver] : [];
}

function bytesOf(pieces: HeldChunk["surplusPieces"]): number {
  return pieces.reduce((sum, { content }) => sum + (content?.size ?? 0), 0);
}
