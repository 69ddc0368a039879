/**
 * A vote that only this node has cast can still be chosen, days later, and would then appear in a snapshot that has
 * already been read without it (PROTOCOL.md, "Snapshots"). So the nodes that take part in a snapshot settle such votes
 * before it counts. A node that was absent withholds them until it has done the same.
 *
 * To the register, a withheld vote is a lost message. Nothing here can therefore lose a write.
 */
import {
  type Ballot,
  blockOf,
  type BucketId,
  type Clock,
  compareBallots,
  electorate,
  hasQuorum,
  isZeroBallot,
  type NodeId,
  type ReplicaReply,
  type ReplicaState,
  sameBallot,
} from "@quorumfs/core";
import type { ClusterStore } from "../cluster/cluster-store.js";
import type { LocalNode } from "../cluster/local-node.js";
import { nameOf } from "../store/records/file-name.js";
import type { Coordinator } from "./coordinator/coordinator.js";
import { noRequestId } from "./coordinator/operations.js";
import type { VoteLinks } from "./coordinator/vote-links.js";
import type { LocalReplica } from "./replica/local-replica.js";

interface UndecidedVotesOptions {
  readonly self: LocalNode;
  readonly store: Pick<ClusterStore, "view">;
  readonly replica: Pick<LocalReplica, "acceptedOf" | "registerHint">;
  readonly links: Pick<VoteLinks, "ask">;
  readonly coordinator: Pick<Coordinator, "settle">;
  readonly clock: Clock;
}

interface File {
  readonly bucket: BucketId;
  readonly path: string;
}

// The same timeout as a client's.
const settleTimeoutMs = 10_000;
/** Files that are settled because a vote was withheld. The SuperNode has the others settled. */
const settlingMax = 64;
/** A round asks this node too. Without peers it fails at once, and would start the next one without end. */
const retryAfterMs = 200;

export class UndecidedVotes {
  readonly #options: UndecidedVotesOptions;
  readonly #settling = new Set<string>();

  constructor(options: UndecidedVotesOptions) {
    this.#options = options;
  }

  /** Whether a node is not lost, and has settled its votes for every snapshot of the bucket. */
  isTrusted(bucket: BucketId, node: NodeId): boolean {
    return this.#options.store.view.nodes.get(node)?.isLost === false && this.#missedEpoch(bucket, node) === undefined;
  }

  /** Whether this node's vote may be from before a snapshot that it has missed. */
  isInDoubt({ bucket, path }: File): boolean {
    const { self, replica } = this.#options;
    const missedEpoch = this.#missedEpoch(bucket, self.id);
    if (missedEpoch === undefined) return false;
    const value = replica.registerHint(bucket, path)?.value;
    return value !== undefined && (blockOf(value).epoch ?? 0) <= missedEpoch;
  }

  /** Whether a vote that is in doubt may be shown. If not, settles it in the background. Never throws. */
  async mayShow(file: File): Promise<boolean> {
    const holders = electorate(this.#placementOf(file)?.voters.groups.slice(0, 1) ?? []);
    // The vote may be all that is left of an acknowledged write, which counts for more than a snapshot.
    if (!hasQuorum(holders, "promise", (node) => this.isTrusted(file.bucket, node))) return true;
    if (await this.#isHarmless(file)) return true;
    const name = nameOf(file.bucket, file.path);
    if (this.#settling.size < settlingMax && !this.#settling.has(name)) {
      this.#settling.add(name);
      const end = () => void this.#settling.delete(name);
      void this.#identityRound(file).then(end, () => this.#options.clock.after(retryAfterMs, end));
    }
    return false;
  }

  /** Resolves once this node's present vote cannot surprise a reader. @throws QuorumError the errors of a write */
  async settle(file: File): Promise<void> {
    if (!(await this.#isHarmless(file))) await this.#identityRound(file);
  }

  /**
   * A vote is harmless if every read meets it or a higher one. That of an absent node is also harmless if a trusted
   * node has it too, since it then adds nothing.
   */
  async #isHarmless(file: File): Promise<boolean> {
    const { self, store, replica, links } = this.#options;
    const { bucket, path } = file;
    const own = replica.acceptedOf(bucket, path);
    const placement = this.#placementOf(file);
    if (!own || isZeroBallot(own) || !placement) return true;
    const isAbsent = !this.isTrusted(bucket, self.id);
    const isAsHigh = (ballot: Ballot | undefined) => ballot !== undefined && compareBallots(ballot, own) >= 0;
    const states = new Map<NodeId, ReplicaState | undefined>();
    const proves = (state: ReplicaState): boolean =>
      (isAbsent && (sameBallot(state.accepted, own) || isAsHigh(state.committed))) ||
      hasQuorum(placement.voters, "write", (node) => isAsHigh(states.get(node)?.accepted));

    const target = { bucket, path, layout: placement.layout, epoch: store.view.buckets.get(bucket)?.snapshots?.epoch };
    const vote = { target, request: { kind: "read", withContent: false }, requestId: noRequestId } as const;
    const nodes = placement.voters.members.filter((node) => this.isTrusted(bucket, node));
    if (nodes.length === 0) return false;
    return await new Promise((resolve) => {
      const count = (node: NodeId, reply: ReplicaReply | undefined): void => {
        const state = reply?.kind === "state" ? reply : undefined;
        states.set(node, state);
        if (state && proves(state)) resolve(true);
        else if (states.size === nodes.length) resolve(false);
      };
      for (const node of nodes) links.ask(node, vote, (reply) => count(node, reply));
    });
  }

  /** Its ballot is above this node's vote. Where the others have no value, only a tombstone can outvote that. */
  #identityRound({ bucket: id, path }: File): Promise<void> {
    const { store, coordinator, clock } = this.#options;
    const bucket = store.view.buckets.get(id);
    if (!bucket) return Promise.resolve();
    const request = { bucket, path, orTombstone: true, deadlineMs: clock.nowMs() + settleTimeoutMs };
    return new Promise(
      (resolve, reject) => void coordinator.settle(request, (error) => (error ? reject(error) : resolve())),
    );
  }

  #placementOf({ bucket: id, path }: File) {
    const { view } = this.#options.store;
    const bucket = view.buckets.get(id);
    return bucket && view.placement(bucket, path);
  }

  #missedEpoch(bucket: BucketId, node: NodeId): number | undefined {
    const snapshots = this.#options.store.view.buckets.get(bucket)?.snapshots;
    const missed = snapshots?.list.filter(({ absent }) => absent.includes(node));
    return missed?.length ? Math.max(...missed.map(({ epoch }) => epoch)) : undefined;
  }
}
