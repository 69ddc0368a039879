import { type NodeId, type PartitionAssignment, type QuorumSettings, quorumsFor } from "@quorumfs/core";
import type { Coverage } from "./coverage.js";
import type { EventQueue } from "./event-queue.js";

/** The rules by which the SuperNode completes a move. A mutation test disables one. */
export interface SuperNodeRules {
  /** How many nodes of the old group must have adopted the joint layout before the move completes. */
  readonly fence: "N - min(R, W) + 1" | "R" | "none";
  /** N, R and W in that formula are those of the old group, even if the new one is smaller. */
  readonly fencesOldSize: boolean;
  /** Every node of the new group must have finished its takeover. */
  readonly waitsForAll: boolean;
  /** A takeover counts only for the joint layout in which it happened. */
  readonly checksTakeoverLayout: boolean;
}

export const superNodeRules: SuperNodeRules = {
  fence: "N - min(R, W) + 1",
  fencesOldSize: true,
  waitsForAll: true,
  checksTakeoverLayout: true,
};

/** A DataNode's report to the SuperNode. */
export interface NodeReport {
  readonly node: NodeId;
  /** The number of the layout that the node has adopted. */
  readonly follows: number;
  /** The joint layout for which the node has finished its takeover. */
  readonly synced: number | undefined;
}

export interface SimulatedSuperNodeOptions {
  readonly first: PartitionAssignment;
  readonly quorum: QuorumSettings;
  readonly rules: SuperNodeRules;
  readonly queue: EventQueue;
  readonly coverage: Coverage;
  readonly tickMs: number;
  /** The DataNodes that can hold the file. The `others` only coordinate. */
  readonly nodes: readonly NodeId[];
  readonly others: readonly NodeId[];
  /** Sends the layout to a node, which replies with its report. Either message may be lost. */
  readonly sendLayout: (node: NodeId) => void;
  readonly onPublished: (assignment: PartitionAssignment) => void;
}

/** Moves the one partition between groups. Published layouts are durable; received reports are lost in a crash. */
export class SimulatedSuperNode {
  readonly #options: SimulatedSuperNodeOptions;
  #published: PartitionAssignment;
  readonly #lostNodes = new Set<NodeId>();
  #reports = new Map<NodeId, NodeReport>();
  #isResendScheduled = false;
  #downUntilMs = 0;

  constructor(options: SimulatedSuperNodeOptions) {
    this.#options = options;
    this.#published = options.first;
  }

  get published(): PartitionAssignment {
    return this.#published;
  }

  get isMoving(): boolean {
    return this.#published.joining.length > 0;
  }

  get isDown(): boolean {
    return this.#options.queue.nowMs < this.#downUntilMs;
  }

  /** Moves the partition to these nodes, replacing any move in progress. */
  move(to: readonly NodeId[]): void {
    if (!this.isDown) this.#beginMove(to);
  }

  #beginMove(to: readonly NodeId[]): void {
    const joining = this.#withLostNodesReplaced(to);
    const { nodes } = this.#published;
    if (!joining) return;
    if (sameMembers(joining, nodes)) {
      this.#cancelMove();
      return;
    }
    this.#options.coverage.count(this.isMoving ? "layout: move replaced by another" : "layout: move");
    this.#publish({ nodes, joining, layout: this.#published.layout + 1 });
  }

  /** Cancels a move. Every joint quorum was also a quorum of the old group, so no takeover or fencing is needed. */
  #cancelMove(): void {
    if (!this.isMoving) return;
    this.#options.coverage.count("layout: move cancelled");
    const { nodes, layout } = this.#published;
    this.#publish({ nodes, joining: [], layout: layout + 1 });
  }

  /** The operator declares a node permanently lost, and another one takes its place. */
  replaceLost(node: NodeId): void {
    this.#options.coverage.count("layout: member lost for good");
    this.#lostNodes.add(node);
    const { nodes, joining } = this.#published;
    const target = this.isMoving ? joining : nodes;
    if (target.includes(node)) this.#beginMove(target);
  }

  #withLostNodesReplaced(to: readonly NodeId[]): readonly NodeId[] | undefined {
    const spareNodes = this.#options.nodes.filter((node) => !this.#lostNodes.has(node) && !to.includes(node));
    const replacedGroup = to.map((node) => (this.#lostNodes.has(node) ? spareNodes.shift() : node));
    return replacedGroup.every((node) => node !== undefined) ? replacedGroup : undefined;
  }

  #publish(assignment: PartitionAssignment): void {
    this.#published = assignment;
    this.#options.onPublished(assignment);
    this.#broadcastLayout();
    this.#scheduleResend();
  }

  get #allNodes(): readonly NodeId[] {
    const { nodes, others } = this.#options;
    return [...nodes, ...others];
  }

  #broadcastLayout(): void {
    for (const node of this.#allNodes) this.#options.sendLayout(node);
  }

  /** Resends the layout until all nodes follow it. */
  #scheduleResend(): void {
    if (this.#isResendScheduled) return;
    this.#isResendScheduled = true;
    this.#options.queue.after(this.#options.tickMs, () => {
      this.#isResendScheduled = false;
      if (!this.isMoving && this.#allNodes.every((node) => this.#isUpToDate(node))) return;
      if (!this.isDown) this.#broadcastLayout();
      this.#scheduleResend();
    });
  }

  #isUpToDate(node: NodeId): boolean {
    return this.#lostNodes.has(node) || (this.#reports.get(node)?.follows ?? 0) >= this.#published.layout;
  }

  /** Crashes, losing all reports. */
  crash(forMs: number): void {
    this.#options.coverage.count("SuperNode crash");
    this.#downUntilMs = this.#options.queue.nowMs + forMs;
    this.#reports = new Map();
  }

  onReport(report: NodeReport): void {
    if (this.isDown) return;
    const previousReport = this.#reports.get(report.node);
    // Reports may be reordered. Both numbers only grow, so keep the maximum.
    const follows = Math.max(report.follows, previousReport?.follows ?? 0);
    const synced = Math.max(report.synced ?? 0, previousReport?.synced ?? 0);
    this.#reports.set(report.node, { node: report.node, follows, synced });
    if (this.isMoving && this.#isTakenOver && this.#isFenced) this.#finishMove();
  }

  #finishMove(): void {
    this.#options.coverage.count("layout: moved");
    const { joining, layout } = this.#published;
    this.#publish({ nodes: joining, joining: [], layout: layout + 1 });
  }

  get #isTakenOver(): boolean {
    const { rules, quorum } = this.#options;
    const { joining, layout } = this.#published;
    const syncedNodes = joining.filter((node) => {
      const synced = this.#reports.get(node)?.synced ?? 0;
      return rules.checksTakeoverLayout ? synced === layout : synced > 0;
    });
    return syncedNodes.length >= (rules.waitsForAll ? joining.length : quorum.write);
  }

  get #isFenced(): boolean {
    const { nodes, layout } = this.#published;
    const follows = (node: NodeId) => (this.#reports.get(node)?.follows ?? 0) >= layout;
    return nodes.filter((node) => this.#lostNodes.has(node) || follows(node)).length >= this.#fencedNodesNeeded;
  }

  get #fencedNodesNeeded(): number {
    const { nodes, joining } = this.#published;
    const size = this.#options.rules.fencesOldSize ? nodes.length : Math.min(nodes.length, joining.length);
    const { replicas, read, write } = quorumsFor(this.#options.quorum, size);
    switch (this.#options.rules.fence) {
      case "N - min(R, W) + 1":
        return replicas - Math.min(read, write) + 1;
      case "R":
        return read;
      case "none":
        return 0;
    }
  }
}

function sameMembers(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}
