/** Changes a bucket's list of snapshots, and asks the DataNodes to act on it (PROTOCOL.md, "Snapshots"). */
import { createHash } from "node:crypto";
import {
  assignmentsOf,
  type Clock,
  type Electorate,
  firstQuorumsOf,
  hasQuorum,
  type NodeId,
  QuorumError,
  type Semaphore,
  votersOf,
} from "@quorumfs/core";
import { type Bucket, BucketSnapshots, type Snapshot, SnapshotServiceService } from "@quorumfs/proto";
import { requireChangeable } from "../buckets/buckets.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { requireConfirmed } from "../cluster/confirmation.js";
import type { RequestLog } from "../cluster/request-log.js";
import type { DataNodes } from "../state/data-nodes.js";
import type { BucketCommits } from "./bucket-commits.js";

export interface SnapshotListOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly commits: BucketCommits;
  readonly requests: RequestLog;
  readonly dataNodes: Pick<DataNodes, "call">;
  readonly stopping: AbortSignal;
  readonly clock: Clock;
}

/** Less than the DataNodes pause for. */
const followTimeoutMs = 1500;
/** How long the others may take once a quorum has answered. Writes wait meanwhile. */
const stragglersMs = 100;

export class SnapshotList {
  readonly #options: SnapshotListOptions;
  readonly #bucket: Bucket;

  constructor(options: SnapshotListOptions, bucket: Bucket) {
    this.#options = options;
    this.#bucket = bucket;
  }

  get current(): BucketSnapshots {
    const bucket = this.#options.state.bucket(this.#bucket.name);
    return (bucket?.id === this.#bucket.id && bucket.snapshots) || BucketSnapshots.create();
  }

  /** What a DataNode must have heard of before it acts. */
  get position(): { readonly bucket: number; readonly revision: number } {
    return { bucket: this.#bucket.id, revision: this.current.revision };
  }

  /** Every DataNode that votes on a partition. */
  get voters(): readonly NodeId[] {
    return [...new Set(this.#electorates().flatMap(({ members }) => members))];
  }

  /** An old copy of the store has forgotten snapshots, so only a confirmed leader changes them. */
  async change(edit: (before: BucketSnapshots) => BucketSnapshots, requestId?: Uint8Array): Promise<BucketSnapshots> {
    const { state, commits } = this.#options;
    const { id, name } = this.#bucket;
    const prepare = () => {
      requireConfirmed(state);
      const bucket = requireChangeable(state, name);
      if (bucket.id !== id) throw new QuorumError({ code: "not_found", message: `bucket ${name} was deleted` });
      const before = this.current;
      // After a reseed, this is above the revision of a DataNode that was not asked.
      const snapshots = { ...edit(before), revision: Math.max(before.revision, state.revision) + 1 };
      return { ...bucket, snapshots };
    };
    return (await commits.add({ name, requestId, prepare })).snapshots;
  }

  /** @returns a test for whether some nodes can decide on every file, so that the others cannot */
  quorumTest(): (nodes: readonly NodeId[]) => boolean {
    const electorates = this.#electorates();
    return (nodes) => {
      const has = (node: NodeId) => nodes.includes(node);
      return electorates.every((voters) => hasQuorum(voters, "promise", has) && hasQuorum(voters, "write", has));
    };
  }

  /**
   * Waits until these nodes have stored the present list.
   *
   * @param options.pausedEpoch counts only nodes that have accepted no vote in this epoch
   * @param options.isEnough after that, the rest get only a moment
   * @returns those that have
   */
  followedBy(
    nodes: readonly NodeId[],
    options: { readonly pausedEpoch?: number; readonly isEnough?: (nodes: readonly NodeId[]) => boolean },
  ): Promise<readonly NodeId[]> {
    const { dataNodes, clock, stopping: signal } = this.#options;
    const { pausedEpoch, isEnough } = options;
    return new Promise((resolve) => {
      const followers: NodeId[] = [];
      let cancelTimer: (() => void) | undefined;
      const calls = nodes.map(async (node) => {
        const call = { timeoutMs: followTimeoutMs, signal };
        const answer = await dataNodes.call(node, SnapshotServiceService.followSnapshots, this.position, call);
        if (pausedEpoch === undefined || answer.pausedEpoch === pausedEpoch) followers.push(node);
        if (isEnough?.(followers)) cancelTimer ??= clock.after(stragglersMs, () => resolve([...followers]));
      });
      void Promise.allSettled(calls).then(() => {
        cancelTimer?.();
        resolve(followers);
      });
    });
  }

  /** @throws QuorumError `unavailable` */
  async settleVotesOf(node: NodeId, { layout, timeoutMs }: { layout: number; timeoutMs: number }): Promise<void> {
    const { state, dataNodes, stopping: signal } = this.#options;
    try {
      await dataNodes.call(
        node,
        SnapshotServiceService.settleVotes,
        { ...this.position, layout },
        { timeoutMs, signal },
      );
    } catch (cause) {
      const message = `${state.nameOf(node)} could not settle its votes: ${QuorumError.from(cause).message}`;
      throw new QuorumError({ code: "unavailable", message, cause });
    }
  }

  #electorates(): readonly Electorate[] {
    const { layout, replicas } = this.#options.state;
    const quorums = firstQuorumsOf(this.#options.state.bucket(this.#bucket.name) ?? this.#bucket, replicas);
    const distinct = new Map(
      assignmentsOf(layout).map((one) => [`${one.nodes.join()} ${one.joining.join()} ${one.survivors}`, one]),
    );
    return [...distinct.values()].map((assignment) => votersOf(assignment, quorums));
  }
}

export function withChanged(snapshots: BucketSnapshots, epoch: number, fields: Partial<Snapshot>): BucketSnapshots {
  return { ...snapshots, list: snapshots.list.map((one) => (one.epoch === epoch ? { ...one, ...fields } : one)) };
}

/** Begins a new epoch, so that a reader who meets a head without these snapshots learns that they are gone. */
export function without(snapshots: BucketSnapshots, isGone: (snapshot: Snapshot) => boolean): BucketSnapshots {
  const list = snapshots.list.filter((snapshot) => !isGone(snapshot));
  const epoch = snapshots.epoch + 1;
  return { ...snapshots, list, epoch, closed: false, releasingSince: epoch };
}

/** A snapshot that is being taken needs one layout from start to end. */
export function isTakingSnapshot({ snapshots }: Bucket): boolean {
  return snapshots?.list.at(-1)?.ready === false;
}

/** Whether a snapshot will never count, unless it is being taken right now. */
export function isUnfinished({ ready, arrivesAs }: Snapshot, { site }: Bucket): boolean {
  return !ready || (arrivesAs !== undefined && site?.role !== "copy");
}

export function snapshotIdOf({ id, epoch, createdAtMs }: Snapshot, clusterId: string): number {
  return id ?? createHash("sha256").update(`${clusterId} ${epoch} ${createdAtMs}`).digest().readUIntBE(0, 6);
}
