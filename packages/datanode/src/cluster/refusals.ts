/**
 * Handles a SuperNode's refusal of this node: decides whether the node must stop, and whether its store may be set
 * aside. A SuperNode that has lost its state or belongs to another cluster must not cause data loss or an outage.
 */
import {
  assignmentsOf,
  distinctQuorums,
  firstQuorumsOf,
  groupsFor,
  groupsLackingShards,
  hasEnough,
  isSingleMachine,
  tablesInUse,
  type BackOff,
  type Clock,
  type Disk,
  type Log,
  noop,
  pause,
  QuorumError,
} from "@quorumfs/core";
import { type Cluster, NodeRole, NodeState } from "@quorumfs/proto";
import type { ClusterStore } from "./cluster-store.js";
import { givenUpError, wasGivenUp } from "./given-up.js";
import { type FinalFault, forgiveStore, isFinalFault, rememberFault } from "./identity.js";
import { forgivenError, stoppedError } from "./join-errors.js";
import type { LocalNode } from "./local-node.js";
import type { SuperNode } from "./super-node.js";

const keptReason =
  "the other DataNodes do not have all its files yet; start them or, if this is the only copy or all were restored, " +
  "start this node once with --forgive-store";

export interface RefusalsOptions {
  readonly superNode: Pick<SuperNode, "cluster">;
  readonly store: Pick<ClusterStore, "view" | "cluster">;
  readonly self: LocalNode;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  /** Makes it known that this store went back, before it is set aside. @throws QuorumError to be called again */
  readonly reportRollback: () => Promise<void>;
  /** The peers that have said that their stores went back too. */
  readonly peersGoneBack: ReadonlySet<number>;
  /** `--forgive-store` */
  readonly mayForgive: boolean;
  /** How long an old store on a single machine waits for the DataNodes that could replace it. */
  readonly witnessWaitMs: number;
  /** Delay between requests to the SuperNode. */
  readonly backOff: BackOff;
  /**
   * Called once if the cluster permanently refuses this node. With `details.storeFault`, only the store is refused, and
   * the node may join with a new one.
   */
  readonly onRefused: (error: QuorumError) => void;
  /** Called once, instead of `onRefused`, when this node has handed over its data and left as requested. */
  readonly onLeft: () => void;
}

export class Refusals {
  readonly #options: RefusalsOptions;
  /** Whether the cluster has accepted this node at least once since it started. */
  #wasAccepted = false;

  constructor(options: RefusalsOptions) {
    this.#options = options;
  }

  /** Records that the cluster has accepted this node. */
  markAccepted(): void {
    this.#wasAccepted = true;
  }

  /** Stops this node if the refusal is legitimate. @returns whether it did */
  async stopIfLegitimate(error: QuorumError, signal: AbortSignal): Promise<boolean> {
    const { disk, log, onRefused, onLeft } = this.#options;
    const { storeFault } = error.details;
    if (storeFault === "number_taken") {
      // Ids are never reused, so the SuperNode must have lost its record of which node owns this id. Keep running.
      log.error("membership.forgetful-super-node", { reason: error.message });
      return false;
    }
    if (isFinalFault(storeFault)) {
      const isLeaving = this.#wasAskedToLeave();
      // Ignore a failed write: a disk failure stops this node anyway.
      await rememberFault(disk, storeFault).catch(noop);
      if (storeFault === "retired" && isLeaving) onLeft();
      else onRefused(error);
      return true;
    }
    if (await this.#hasSuperNodeSwitchedCluster(signal)) return false;
    onRefused(error);
    return true;
  }

  #wasAskedToLeave(): boolean {
    const { store, self } = this.#options;
    const { nodes = [], formerNodes = [] } = store.cluster ?? {};
    const ownEntry = nodes.find(({ id }) => id === self.member?.nodeId);
    // The SuperNode publishes a node's departure before it tells the node, so the view may already list it as a former
    // node.
    return ownEntry ? ownEntry.role === NodeRole.NODE_ROLE_LEAVING : formerNodes.includes(self.id);
  }

  /** Like {@link awaitDispensable}, but first records the refusal, so that it also applies to later runs. */
  async recordAndAwaitDispensable(error: QuorumError, fault: FinalFault, signal: AbortSignal): Promise<QuorumError> {
    // Record the refusal. Otherwise a later attempt might be accepted, because every start makes the store look newer.
    await rememberFault(this.#options.disk, fault);
    return this.awaitDispensable(error, signal);
  }

  /**
   * Waits until discarding this store is certain to lose nothing: a SuperNode of its own cluster, at least as up to
   * date as this node, must show that all data is available elsewhere. That is not the case if all nodes were restored
   * from backups. An old store is then forgiven, if the operator has asked for that or the cluster is one machine.
   *
   * @returns the refusal or {@link forgivenError}, for the caller to throw
   */
  async awaitDispensable(refusal: QuorumError, signal: AbortSignal): Promise<QuorumError> {
    const { superNode, self, store, clock, log, backOff, reportRollback } = this.#options;
    const { member } = self;
    if (!member) return refusal;
    log.error("membership.store-refused", { reason: refusal.message, fault: refusal.details.storeFault });
    let wasLogged = false;
    const wentBack = refusal.details.storeFault === "rolled_back";
    let isReported = false;
    const sinceMs = clock.nowMs();
    while (!signal.aborted) {
      try {
        const wasReported = isReported;
        if (wentBack && !wasReported) await reportRollback();
        isReported = true;
        const cluster = await superNode.cluster(signal);
        const { revision, layoutNumber } = store.view;
        const isOurs = cluster.clusterId === member.clusterId;
        const isOlder = cluster.revision < revision || (cluster.layout?.number ?? 0) < layoutNumber;
        if (isOurs && wasGivenUp(cluster.layout, member.nodeId)) return givenUpError();
        if (isOurs && !isOlder && isDispensable(cluster, member.nodeId)) {
          // A peer may have missed the first report, and the SuperNode forgets it in a reseed.
          if (wentBack && wasReported) await reportRollback();
          return refusal;
        }
        const seen = cluster.nodes.find(({ id }) => id === member.nodeId)?.incarnation ?? 0;
        if (isOurs && wentBack && this.#forgives(cluster, clock.nowMs() - sinceMs)) {
          await forgiveStore(this.#options.disk, Math.max(seen, self.incarnation));
          return forgivenError(refusal);
        }
        if (!wasLogged) log.error("membership.store-kept", { reason: keptReason });
        wasLogged = true;
      } catch (thrown) {
        log.warn("membership.super-node-away", { reason: QuorumError.from(thrown).message });
      }
      await pause(clock, backOff.nextMs(), signal);
    }
    return stoppedError();
  }

  /** Whether to go on with an old store that the cluster cannot do without (PROTOCOL.md, "A single machine"). */
  #forgives(cluster: Cluster, waitedMs: number): boolean {
    const { store, self, peersGoneBack, mayForgive, witnessWaitMs } = this.#options;
    if (mayForgive) return true;
    // Either view may be from before the cluster grew.
    if (!isSingleMachine(cluster) || !isSingleMachine(store.cluster ?? cluster)) return false;
    const nodes = cluster.nodes.map((node) => ({
      ...node,
      state: peersGoneBack.has(node.id) ? NodeState.NODE_STATE_DOWN : NodeState.NODE_STATE_UP,
      load: undefined,
    }));
    const isWorthWaiting = isDispensable({ ...cluster, nodes }, self.id);
    return !isWorthWaiting || waitedMs >= witnessWaitMs;
  }

  /**
   * Whether the SuperNode has switched clusters since it accepted this node, because it lost its store or another one
   * took its address. Its refusal is then ignored: a control plane failure must not stop the cluster. Also true if
   * the SuperNode cannot be asked.
   */
  async #hasSuperNodeSwitchedCluster(signal: AbortSignal): Promise<boolean> {
    const { superNode, self, log } = this.#options;
    if (!this.#wasAccepted) return false;
    try {
      const { clusterId } = await superNode.cluster(signal);
      if (clusterId === self.member?.clusterId) return false;
      log.error("membership.foreign-super-node", { theirs: clusterId, ours: self.member?.clusterId });
      return true;
    } catch {
      return true;
    }
  }
}

/**
 * Whether the cluster stays available and complete without a DataNode. In each of the node's partitions (in both groups
 * during a move), the other nodes that are up must form a read quorum for every bucket.
 *
 * This suffices because R others answer, so every read finds the newest acknowledged version. Of the W nodes that
 * acknowledged a chunk, at least W - 1 are others. At most N - 1 - R others are down, which is at most W - 2 since R +
 * W > N, so a live node has the chunk.
 *
 * The others that are up must also hold enough shards of each scheme. Shards may not have reached their assigned nodes
 * yet, so the others must also have checked their chunks and found none unreadable.
 *
 * @param cluster the SuperNode's current description
 */
export function isDispensable(cluster: Cluster, node: number): boolean {
  const { layout, buckets, nodes } = cluster;
  if (!layout) return true;
  const upNodes = new Set(nodes.filter(({ state }) => state === NodeState.NODE_STATE_UP).map(({ id }) => id));
  const isOtherUp = (id: number): boolean => id !== node && upNodes.has(id);
  const unreadableGroups = tablesInUse(cluster).flatMap((table) => groupsLackingShards(table, isOtherUp));
  if (unreadableGroups.some((group) => group.includes(node))) return false;
  // A chunk with `spare` below 0 cannot be read.
  const codingReports = nodes.flatMap(({ id, load }) => (isOtherUp(id) ? (load?.coding ?? []) : []));
  if (codingReports.some(({ scanning, degraded }) => scanning || degraded.some(({ spare }) => spare < 0))) return false;
  const quorums = distinctQuorums(buckets.map((bucket) => firstQuorumsOf(bucket, cluster.replicas)));
  return assignmentsOf(layout)
    .flatMap((partition) => groupsFor("hand over", partition, quorums))
    .every((group) => !group.nodes.includes(node) || hasEnough(group, isOtherUp));
}
