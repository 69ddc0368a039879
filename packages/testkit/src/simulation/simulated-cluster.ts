import { type NodeId, nodeId, noop, type PartitionAssignment } from "@quorumfs/core";
import type { Coverage } from "./coverage.js";
import type { EventQueue } from "./event-queue.js";
import { FollowedLayout, type LayoutRules, layoutRules } from "./followed-layout.js";
import { type Network, superNodeIndex } from "./network.js";
import type { HistoryPlan } from "./plan.js";
import { Prng } from "./prng.js";
import { type Protocol, protocol } from "./protocol.js";
import { type CoordinatorRules, SimulatedCoordinator, type Trace, coordinatorRules } from "./simulated-coordinator.js";
import { type ReplicaRules, SimulatedReplica, replicaRules } from "./simulated-replica.js";
import { SimulatedSuperNode, type SuperNodeRules, superNodeRules } from "./simulated-super-node.js";
import { SimulatedTakeover, type TakeoverRules, takeoverRules } from "./simulated-takeover.js";
import { VoteLedger } from "./vote-ledger.js";

/** The parts of the simulation that a mutation test can replace. */
export interface ClusterRules {
  readonly protocol?: Protocol;
  readonly replicaRules?: ReplicaRules;
  readonly coordinatorRules?: CoordinatorRules;
  readonly layoutRules?: LayoutRules;
  readonly takeoverRules?: TakeoverRules;
  readonly superNodeRules?: SuperNodeRules;
}

export interface SimulatedClusterOptions {
  readonly plan: HistoryPlan;
  readonly rules: ClusterRules;
  readonly queue: EventQueue;
  readonly network: Network;
  readonly coverage: Coverage;
  readonly trace: Trace | undefined;
}

// The heartbeat interval, in virtual time.
const tickMs = 12;

/**
 * The DataNodes, which hold one file and coordinate operations on it, and the SuperNode, which moves it between them.
 *
 * There are `plan.coordinators` DataNodes. The first `plan.nodes` of them have a replica and can hold the file; any
 * others only coordinate. A node's `index` is its id minus one.
 */
export class SimulatedCluster {
  readonly replicas: readonly SimulatedReplica[];
  readonly coordinators: readonly SimulatedCoordinator[];
  readonly superNode: SimulatedSuperNode;
  readonly #options: SimulatedClusterOptions;
  readonly #followedLayouts: readonly FollowedLayout[];
  readonly #takeovers: readonly SimulatedTakeover[];
  /** The indices of the nodes that are permanently lost. */
  readonly #lostNodes = new Set<number>();

  constructor(options: SimulatedClusterOptions) {
    this.#options = options;
    const { plan } = options;
    const ids = (count: number) => Array.from({ length: count }, (_, index) => nodeId(index + 1));
    const first: PartitionAssignment = { nodes: ids(plan.quorum.replicas), joining: [], layout: 1 };
    const ledger = new VoteLedger(plan.quorum, first);
    const allNodes = ids(plan.coordinators);
    this.superNode = this.#makeSuperNode(first, allNodes, ledger);
    this.#followedLayouts = allNodes.map((_, index) => this.#makeFollowedLayout(first, index));
    this.replicas = ids(plan.nodes).map((node, index) =>
      this.#makeReplica(node, this.#followedLayoutOf(index), ledger),
    );
    this.coordinators = allNodes.map((node, index) => this.#makeCoordinator(node, index, ledger));
    this.#takeovers = this.replicas.map((replica, index) => this.#makeTakeover(replica, index));
  }

  #makeSuperNode(first: PartitionAssignment, allNodes: readonly NodeId[], ledger: VoteLedger): SimulatedSuperNode {
    const { plan, rules, queue, coverage, trace } = this.#options;
    return new SimulatedSuperNode({
      first,
      quorum: plan.quorum,
      rules: rules.superNodeRules ?? superNodeRules,
      queue,
      coverage,
      tickMs,
      nodes: allNodes.slice(0, plan.nodes),
      others: allNodes.slice(plan.nodes),
      sendLayout: (node) => this.#sendLayout(node - 1),
      onPublished: (assignment) => {
        const { layout, nodes, joining } = assignment;
        trace?.(
          () =>
            `SuperNode publishes L${layout} ${nodes.join(",")}${joining.length > 0 ? ` -> ${joining.join(",")}` : ""}`,
        );
        ledger.onPublished(assignment);
      },
    });
  }

  #makeFollowedLayout(first: PartitionAssignment, index: number): FollowedLayout {
    const { plan, rules, queue, network } = this.#options;
    return new FollowedLayout({
      first,
      rules: rules.layoutRules ?? layoutRules,
      queue,
      prng: new Prng(plan.seed * 41 + index),
      syncMs: plan.syncMs,
      requestLayout: () => {
        const deliver = () => {
          if (!this.superNode.isDown) this.#sendLayout(index);
        };
        network.send({ from: index, to: superNodeIndex, deliver, onLost: noop });
      },
    });
  }

  #makeReplica(node: NodeId, followedLayout: FollowedLayout, ledger: VoteLedger): SimulatedReplica {
    const { plan, rules, queue, coverage } = this.#options;
    return new SimulatedReplica({
      node,
      answer: (rules.protocol ?? protocol).answer,
      rules: rules.replicaRules ?? replicaRules,
      queue,
      prng: new Prng(plan.seed * 31 + node),
      syncMs: plan.syncMs,
      ledger,
      followedLayout,
      coverage,
    });
  }

  #makeCoordinator(node: NodeId, index: number, ledger: VoteLedger): SimulatedCoordinator {
    const { plan, rules, queue, network, coverage, trace } = this.#options;
    return new SimulatedCoordinator({
      index,
      node,
      protocol: rules.protocol ?? protocol,
      rules: rules.coordinatorRules ?? coordinatorRules,
      followedLayout: this.#followedLayoutOf(index),
      ledger,
      replicas: this.replicas,
      network,
      queue,
      prng: new Prng(plan.seed * 37 + index),
      plan,
      coverage,
      trace,
    });
  }

  #makeTakeover(replica: SimulatedReplica, index: number): SimulatedTakeover {
    const { plan, rules, queue, network, coverage, trace } = this.#options;
    const coordinator = this.coordinators[index];
    if (!coordinator) throw new RangeError("every node coordinates");
    return new SimulatedTakeover({
      protocol: rules.protocol ?? protocol,
      rules: rules.takeoverRules ?? takeoverRules,
      quorum: plan.quorum,
      coordinator,
      replica,
      followedLayout: this.#followedLayoutOf(index),
      replicas: this.replicas,
      network,
      queue,
      coverage,
      trace,
    });
  }

  #followedLayoutOf(index: number): FollowedLayout {
    const followedLayout = this.#followedLayouts[index];
    if (!followedLayout) throw new RangeError("every node follows layouts");
    return followedLayout;
  }

  /**
   * Sends the newest layout to a node. The node reports which layout it `follows`, and the joint layout, if any, under
   * which it has finished taking over the file (`synced`).
   */
  #sendLayout(index: number): void {
    const { network } = this.#options;
    const { published } = this.superNode;
    const deliver = () => {
      const replica = this.replicas[index];
      const followedLayout = this.#followedLayoutOf(index);
      if (this.#lostNodes.has(index) || replica?.isUp === false) return;
      followedLayout.offer(published);
      const synced = this.#takeovers[index]?.synced;
      const report = { node: nodeId(index + 1), follows: followedLayout.view.layout, synced };
      network.send({ from: index, to: superNodeIndex, deliver: () => this.superNode.onReport(report), onLost: noop });
    };
    network.send({ from: superNodeIndex, to: index, deliver, onLost: noop });
  }

  /** Whether this node believes that the file is being moved. */
  isMoving(index: number): boolean {
    return this.#followedLayoutOf(index).view.joining.length > 0;
  }

  get isIdle(): boolean {
    return this.coordinators.every((coordinator) => coordinator.isIdle);
  }

  isLost(index: number): boolean {
    return this.#lostNodes.has(index);
  }

  /** Whether any node is permanently lost. */
  get hasLost(): boolean {
    return this.#lostNodes.size > 0;
  }

  /** @returns whether the replica was up */
  crashReplica(index: number): boolean {
    const replica = this.replicas[index];
    if (!replica?.isUp) return false;
    replica.crash();
    this.#takeovers[index]?.forget();
    return true;
  }

  restartReplica(index: number): void {
    if (this.#lostNodes.has(index)) return;
    this.replicas[index]?.restart();
    this.#takeovers[index]?.begin();
  }

  /** @returns whether the coordinator was up */
  crashCoordinator(index: number): boolean {
    const coordinator = this.coordinators[index];
    if (!coordinator?.isUp) return false;
    coordinator.crash();
    this.#takeovers[index]?.forget();
    return true;
  }

  restartCoordinator(index: number): void {
    if (this.#lostNodes.has(index)) return;
    this.coordinators[index]?.restart();
    this.#takeovers[index]?.begin();
  }

  /** Stops a node permanently, and declares it lost to the SuperNode. */
  lose(index: number): void {
    this.crashReplica(index);
    this.crashCoordinator(index);
    this.#lostNodes.add(index);
    this.superNode.replaceLost(nodeId(index + 1));
  }

  /** Makes the replica at `index` fetch the vote of the one at `other`, if that is newer than its own. */
  catchUp(index: number, other: number): void {
    this.#takeovers[index]?.catchUp(nodeId(other + 1));
  }

  /** Restarts or resumes every node that is not permanently lost. */
  heal(): void {
    for (const index of this.replicas.keys()) this.restartReplica(index);
    for (const [index, coordinator] of this.coordinators.entries()) {
      this.restartCoordinator(index);
      coordinator.resume();
    }
  }
}
