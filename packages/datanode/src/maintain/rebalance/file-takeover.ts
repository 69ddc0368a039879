/**
 * Carries out core's `takeoverOf` decision for one file: copies the value to this node's replica, or runs a transfer
 * round.
 */
import {
  backOffMs,
  type Ballot,
  type Clock,
  compareBallots,
  hasContent,
  type HeldState,
  isZeroBallot,
  type NodeId,
  pause,
  QuorumError,
  reasonOf,
  type ReplicaReply,
  sameBallot,
  type Takeover,
  type Value,
} from "@quorumfs/core";
import type { BucketView } from "../../cluster/cluster-view.js";
import { contentBytesOf, contentMatches } from "../../store/records/content-match.js";
import type { ReplicaTarget } from "../../store/records/messages.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import { noRequestId } from "../../vote/coordinator/operations.js";
import type { VoteLinks } from "../../vote/coordinator/vote-links.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";

/** The same timeout as a client's. A round that takes longer is retried in the next pass. */
const roundTimeoutMs = 10_000;

/** The nodes of the new group may preempt each other's rounds, so a round is tried several times. */
const roundsMax = 5;

/** How long to wait for a writer's vote after a lost round. */
const voteWait = { firstMs: 100, longestMs: 1600 };

/** A file to take over. */
export interface FileToTake {
  readonly bucket: BucketView;
  readonly path: string;
  /** Layout number of its partition. */
  readonly layout: number;
  readonly takeover: Extract<Takeover, { kind: "chosen" | "unsettled" }>;
  /** The ballot that this node's replica has accepted; undefined if it has accepted none. */
  readonly localBallot: Ballot | undefined;
  /** Whether this node is also in the old group. */
  readonly isInOldGroup: boolean;
  /** Ends the pauses between rounds. */
  readonly signal: AbortSignal;
}

/** The bytes that were moved. `held`: nothing had to be, because this node already had the file, or there is none. */
export type TakeoverResult = number | "held";

export interface FileTakeoverOptions {
  readonly links: VoteLinks;
  readonly replica: LocalReplica;
  readonly coordinator: Coordinator;
  readonly clock: Clock;
}

export class FileTakeover {
  readonly #options: FileTakeoverOptions;

  constructor(options: FileTakeoverOptions) {
    this.#options = options;
  }

  /** Asks these nodes for their current state of a file. Nodes that do not answer are left out. */
  async ask(
    { bucket, path, layout }: Pick<FileToTake, "bucket" | "path" | "layout">,
    nodes: readonly NodeId[],
  ): Promise<ReadonlyMap<NodeId, HeldState>> {
    const target = { bucket: bucket.id, path, layout, epoch: bucket.snapshots?.epoch };
    const answers = new Map<NodeId, HeldState>();
    await Promise.all(
      nodes.map(async (node) => {
        const reply = await this.#read(node, target, { withContent: false });
        if (reply?.kind === "corrupt") answers.set(node, { kind: "corrupt" });
        if (reply?.kind !== "state") return;
        const { accepted, committed } = reply;
        answers.set(node, isZeroBallot(accepted) ? { kind: "none" } : { kind: "record", accepted, committed });
      }),
    );
    return answers;
  }

  /**
   * Resolves when this node has done its part to give the new group the file.
   *
   * @throws QuorumError `unavailable`, `quorum_unavailable`: that is not possible right now
   */
  async take(file: FileToTake): Promise<TakeoverResult> {
    const { bucket, path, layout, takeover, localBallot, isInOldGroup } = file;
    if (takeover.kind === "unsettled") return this.#transfer(file);
    const comparison = localBallot ? compareBallots(localBallot, takeover.ballot) : -1;
    // A node outside the old group started empty, so there a newer value is enough too. It is an earlier copy of a
    // chosen value, or came from a vote in this layout, whose promises from the old group covered all lower ballots.
    if (comparison === 0 || (comparison > 0 && !isInOldGroup)) return "held";
    const value = await this.#fetch(file, takeover);
    if (!value) return this.#transfer(file);
    // The local replica accepts the value as if it had taken part in the original vote. It makes no promise.
    const target = { bucket: bucket.id, path, layout, epoch: bucket.snapshots?.epoch, isMove: !isInOldGroup };
    const request = { kind: "accept", ballot: takeover.ballot, value } as const;
    const reply = await new Promise<ReplicaReply>((resolve) => this.#options.replica.handle(target, request, resolve));
    if (reply.kind === "ok") return contentBytesOf(value);
    if (reply.kind === "nack" || reply.kind === "corrupt") return this.#transfer(file);
    throw new QuorumError({ code: "unavailable", message: reply.kind === "refused" ? reply.reason : reasonOf(reply) });
  }

  /** Fetches the value and content at the chosen ballot. @returns undefined if no node still has that ballot */
  async #fetch(
    { bucket, path, layout }: FileToTake,
    { ballot, holders }: Extract<Takeover, { kind: "chosen" }>,
  ): Promise<Value | undefined> {
    const target = { bucket: bucket.id, path, layout, epoch: bucket.snapshots?.epoch };
    for (const node of holders) {
      if (this.#options.links.isLocal(node)) continue;
      const reply = await this.#read(node, target, { withContent: true });
      if (reply?.kind !== "state" || !sameBallot(reply.accepted, ballot) || !contentMatches(reply)) continue;
      if (reply.value && hasContent(reply.value)) return reply.value;
    }
    return undefined;
  }

  #read(
    node: NodeId,
    target: ReplicaTarget,
    { withContent }: { readonly withContent: boolean },
  ): Promise<ReplicaReply | undefined> {
    const request = { kind: "read", withContent } as const;
    return new Promise((resolve) => {
      this.#options.links.ask(node, { target, request, requestId: noRequestId }, (reply) => resolve(reply));
    });
  }

  /** Has the new group vote for the file's current value at a new ballot. Used where a plain copy is not possible. */
  async #transfer(file: FileToTake): Promise<TakeoverResult> {
    const { replica, clock } = this.#options;
    for (let round = 1; ; round += 1) {
      const watch = replica.watchVotes({ bucket: file.bucket.id, path: file.path, layout: file.layout });
      try {
        return await this.#transferOnce(file);
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        // A slow node loses every round against a constant writer. A vote for that writer is just as good, but needs
        // time to arrive: the promise of a new round would make this replica refuse it.
        const isBusy = error.details.retryAfterMs !== undefined && !error.details.nodes?.length;
        if (isBusy && !watch.hasVoted) await pause(clock, backOffMs(round, voteWait), file.signal);
        if (watch.hasVoted) return await replica.settled().then(() => "held" as const);
        if (round >= roundsMax || !error.retryable) throw error;
      } finally {
        watch.end();
      }
    }
  }

  #transferOnce({ bucket, path, layout }: FileToTake): Promise<TakeoverResult> {
    const { coordinator, clock } = this.#options;
    const deadlineMs = clock.nowMs() + roundTimeoutMs;
    return new Promise((resolve, reject) => {
      coordinator.settle({ bucket, path, deadlineMs, via: "transfer" }, (error, settled) => {
        if (!settled) return reject(QuorumError.from(error));
        if (settled.placement.layout !== layout) return reject(layoutChangedError(settled.placement.layout));
        resolve(settled.value ? contentBytesOf(settled.value) : 0);
      });
    });
  }
}

function layoutChangedError(layout: number): QuorumError {
  return new QuorumError({ code: "precondition_failed", message: `the partition is now at layout ${layout}` });
}
