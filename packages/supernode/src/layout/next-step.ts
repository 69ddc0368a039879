/**
 * Computes the next step of a layout change. Pure. Each partition moves under joint quorums (PROTOCOL.md, "Layout
 * change"). Partitions move in batches, so that most of the cluster runs normally.
 *
 * - A move *begins*: the target set joins, and all votes need both sets.
 * - It *ends* when all nodes of the new set, including those that stay, have taken the partition over, and so many of
 *   the old set know of the move that the rest cannot form a read, write or promise quorum.
 * - It is *called off* if failures have cost the new set a quorum that the old set still has, or if it waits for a node
 *   that is down and is no longer wanted. Every vote since it began had a quorum in the old set too, so that set simply
 *   goes on alone. The move stays owed, and begins again once all nodes of its target are up.
 *
 * Moves that end are published together with those that begin next, under one layout number.
 */
import {
  assignmentAt,
  assignmentsOf,
  destinationOf,
  hasEnough,
  hasQuorum,
  holdersFor,
  type Layout,
  type NodeId,
  type PartitionAssignment,
  type QuorumSettings,
  quorumsFor,
  type Targets,
  votersOf,
} from "@quorumfs/core";
import type { Role } from "../cluster/member.js";
import type { Health } from "../membership/membership.js";

/**
 * How many partitions move at a time. A DataNode finds a batch's records by scanning all that it has, so a batch must
 * be worth a scan: with a quarter of all partitions, a whole change scans a node four times. Larger batches would make
 * more writes wait for two quorums, and a stop take longer. There is no limit in bytes, which would make the number of
 * scans grow with the store.
 */
export const batchPartitionsMax = 256;

/** The fraction of a DataNode's free space that a batch may fill, leaving room for uploads. */
const freeSpaceFraction = 0.8;

/**
 * How long finished moves wait for others to be published with them, since each layout goes to every node and client.
 */
const gatherMs = 2000;

const quorumKinds = ["read", "write", "promise"] as const;

/** The inputs of a step. */
export interface StepView {
  readonly layout: Layout;
  readonly targets: Targets;
  /** If set, no new move begins, and those that wait for a node that is down are called off. */
  readonly stopping: boolean;
  readonly healthOf: (id: NodeId) => Health;
  readonly roleOf: (id: NodeId) => Role | undefined;
  /** For the obstacles, such as `DataNode 2 on n3`. */
  readonly nameOf: (id: NodeId) => string;
  /** Whether the node has taken over the partition, for the move that began in this layout. */
  readonly hasSynced: (id: NodeId, partition: number, layout: number) => boolean;
  /** Whether the node follows this layout, or a later one. */
  readonly hasLearned: (id: NodeId, layout: number) => boolean;
  /** Free space; undefined if the node has not reported it. */
  readonly freeBytes: (id: NodeId) => number | undefined;
  /** The estimated size of one replica of one partition. */
  readonly partitionBytes: number;
  /** The quorums that the buckets were created with. */
  readonly quorums: readonly QuorumSettings[];
  /** The time since the last layout was published. */
  readonly sincePublishedMs: number;
}

export interface Step {
  /** Undefined if there is nothing to publish now. */
  readonly layout: Layout | undefined;
  readonly begun: number;
  readonly ended: number;
  readonly calledOff: number;
  /** The number of partitions that were not at their target before this step. */
  readonly remaining: number;
  /** The number of partitions under joint quorums after this step. */
  readonly moving: number;
  /** Human-readable reasons why the change is held up. */
  readonly obstacles: readonly string[];
}

export function nextStep(view: StepView): Step {
  const obstacles = new Obstacles();
  const { layout, targets } = view;
  const joint: number[] = [];
  const ready: number[] = [];
  const calledOff: number[] = [];
  const waiting: number[] = [];
  const reordered: number[] = [];
  for (const [partition, assignment] of assignmentsOf(layout).entries()) {
    const target = targets[partition] ?? destinationOf(assignment);
    if (assignment.joining.length > 0) {
      joint.push(partition);
      const state = stateOfMove(view, partition, assignment, obstacles);
      const isUnwanted = view.stopping || waitsForDroppedNode(view, assignment, target);
      if (costsQuorum(view, assignment) || (state === "blocked" && isUnwanted)) calledOff.push(partition);
      else if (state === "complete") ready.push(partition);
    } else if (mustMove(assignment, target)) {
      waiting.push(partition);
    } else if (assignment.nodes.some((node, rank) => node !== target[rank])) {
      reordered.push(partition);
    }
  }
  const waitsForMoreMoves =
    ready.length * 2 < joint.length && view.sincePublishedMs < gatherMs && calledOff.length === 0;
  const ended = waitsForMoreMoves ? [] : ready;
  const stillMoving = joint.length - ended.length - calledOff.length;
  // New moves wait until half a batch is free, so that they are worth a scan.
  const mayBegin = !view.stopping && stillMoving * 2 <= batchPartitionsMax;
  const begun = mayBegin ? choosePartitions(view, waiting, batchPartitionsMax - stillMoving, obstacles) : [];
  const toReorder = view.stopping ? [] : reordered;
  const changeCount = ended.length + calledOff.length + begun.length + toReorder.length;
  return {
    layout: changeCount === 0 ? undefined : layoutAfter(view, { ended, calledOff, begun, reordered: toReorder }),
    begun: begun.length,
    ended: ended.length,
    calledOff: calledOff.length,
    remaining: waiting.length + joint.length,
    moving: stillMoving + begun.length,
    obstacles: obstacles.texts,
  };
}

/** Counts the partitions that are not at their target yet. */
export function remainingIn(layout: Layout, targets: Targets): number {
  const isDue = (assignment: PartitionAssignment, partition: number): boolean =>
    assignment.joining.length > 0 || mustMove(assignment, targets[partition] ?? assignment.nodes);
  return assignmentsOf(layout).filter(isDue).length;
}

/**
 * After a recovery, a partition must move even if its nodes stay the same, because ordinary quorums are safe only after
 * a takeover.
 */
function mustMove({ nodes, survivors }: PartitionAssignment, target: readonly NodeId[]): boolean {
  return survivors === true || !sameSet(nodes, target);
}

export function sameSet(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}

/**
 * How many of the old set must know of a move before it ends: enough to intersect every read and write quorum, and at
 * least a majority, so that every promise quorum knows of every completed move.
 */
function fencedNodesNeeded({ quorums: firstQuorums }: StepView, { length: replicas }: readonly NodeId[]): number {
  const quorums = firstQuorums.map((settings) => quorumsFor(settings, replicas));
  const majority = Math.floor(replicas / 2) + 1;
  return Math.max(majority, ...quorums.map(({ read, write }) => replicas - Math.min(read, write) + 1));
}

/** `blocked`: the move cannot end until a node returns. */
function stateOfMove(
  view: StepView,
  partition: number,
  assignment: PartitionAssignment,
  obstacles: Obstacles,
): "complete" | "copying" | "blocked" {
  const behind = assignment.joining.filter((node) => !view.hasSynced(node, partition, assignment.layout));
  // The end makes the old nodes drop their copies, which must not be traded for those of a node that has fallen silent.
  const silent = assignment.joining.filter((node) => !assignment.nodes.includes(node) && !isUp(view, node));
  const absent = [...new Set([...behind, ...silent])].filter((node) => !isAvailable(view, node));
  for (const node of absent) obstacles.add(partition, targetUnavailableText(view, node));
  // A node is fenced once it knows of the move, or is declared lost: it no longer votes under the old layout.
  const isFenced = (node: NodeId): boolean => view.roleOf(node) === "lost" || view.hasLearned(node, assignment.layout);
  const unaware = assignment.nodes.filter((node) => !isFenced(node));
  const needed = fencedNodesNeeded(view, assignment.nodes);
  // A node that is up will learn the layout in a moment.
  const missing = unaware.filter((node) => !isAvailable(view, node));
  const lacksOldNodes = assignment.nodes.length - missing.length < needed;
  if (lacksOldNodes) for (const node of missing) obstacles.add(partition, sourceUnavailableText(view, node));
  if (absent.length > 0 || lacksOldNodes) return "blocked";
  const isTakenOver = behind.length === 0 && silent.length === 0;
  return isTakenOver && assignment.nodes.length - unaware.length >= needed ? "complete" : "copying";
}

/** Whether a move waits for a node that is down and no longer in the target. */
function waitsForDroppedNode(view: StepView, assignment: PartitionAssignment, target: readonly NodeId[]): boolean {
  return assignment.joining.some((node) => !isAvailable(view, node) && !target.includes(node));
}

/**
 * Whether some bucket lacks a quorum only because the partition moves. A failure that costs none leaves the move alone,
 * since calling it off discards what has been copied.
 */
function costsQuorum(view: StepView, assignment: PartitionAssignment): boolean {
  const votes = (node: NodeId): boolean => isAvailable(view, node);
  if (assignment.joining.every(votes)) return false;
  return view.quorums.some((quorums) => {
    const alone = votersOf({ ...assignment, joining: [] }, quorums);
    const joint = votersOf(assignment, quorums);
    return quorumKinds.some((kind) => hasQuorum(alone, kind, votes) && !hasQuorum(joint, kind, votes));
  });
}

/** Picks the next partitions to move, starting with those that have the fewest live replicas. */
function choosePartitions(
  view: StepView,
  waiting: readonly number[],
  max: number,
  obstacles: Obstacles,
): readonly number[] {
  const reservedBytes = new Map<NodeId, number>();
  const liveReplicasOf = (partition: number): number => {
    const nodes = assignmentAt(view.layout, partition)?.nodes ?? [];
    return nodes.filter((node) => isAvailable(view, node)).length;
  };
  const copyable = waiting.filter((partition) => canBeCopied(view, partition, obstacles));
  const ordered = copyable.map((partition) => ({ partition, alive: liveReplicasOf(partition) }));
  ordered.sort((a, b) => a.alive - b.alive || a.partition - b.partition);
  const chosen: number[] = [];
  for (const { partition } of ordered) {
    if (chosen.length >= max) break;
    const { nodes = [] } = assignmentAt(view.layout, partition) ?? {};
    const newcomers = (view.targets[partition] ?? []).filter((node) => !nodes.includes(node));
    const full = newcomers.filter((node) => !hasRoom(view, reservedBytes, node));
    for (const node of full) obstacles.add(partition, `waiting for space on ${view.nameOf(node)}`);
    if (full.length > 0) continue;
    for (const node of newcomers) reservedBytes.set(node, (reservedBytes.get(node) ?? 0) + view.partitionBytes);
    chosen.push(partition);
  }
  return chosen;
}

function hasRoom(view: StepView, reservedBytes: ReadonlyMap<NodeId, number>, node: NodeId): boolean {
  const freeBytes = view.freeBytes(node);
  return (
    freeBytes === undefined || (reservedBytes.get(node) ?? 0) + view.partitionBytes <= freeBytes * freeSpaceFraction
  );
}

/**
 * Whether enough sources and all targets are up. A move that cannot end would only reduce its partition's availability.
 */
function canBeCopied(view: StepView, partition: number, obstacles: Obstacles): boolean {
  const { nodes = [], survivors } = assignmentAt(view.layout, partition) ?? {};
  const absent = (view.targets[partition] ?? []).filter((node) => !isAvailable(view, node));
  for (const node of absent) obstacles.add(partition, targetUnavailableText(view, node));
  const downNodes = nodes.filter((node) => !isAvailable(view, node) && view.roleOf(node) !== "lost");
  const isReadable = hasEnough(holdersFor("read", { nodes, survivors }, view.quorums), (node) =>
    isAvailable(view, node),
  );
  const hasEnoughOldNodes = nodes.length - downNodes.length >= fencedNodesNeeded(view, nodes) && isReadable;
  if (!hasEnoughOldNodes) for (const node of downNodes) obstacles.add(partition, sourceUnavailableText(view, node));
  if (!hasEnoughOldNodes && downNodes.length === 0)
    obstacles.add(partition, "too few replicas are left to copy the files from; see quorumfs recover");
  return absent.length === 0 && hasEnoughOldNodes;
}

function isAvailable(view: StepView, node: NodeId): boolean {
  const role = view.roleOf(node);
  return role !== undefined && role !== "lost" && view.healthOf(node) !== "down";
}

function isUp(view: StepView, node: NodeId): boolean {
  return isAvailable(view, node) && view.healthOf(node) === "up";
}

function targetUnavailableText(view: StepView, node: NodeId): string {
  const how = view.roleOf(node) === "lost" ? "lost" : "down";
  return `waiting for ${view.nameOf(node)}, which is ${how} but should get a replica`;
}

function sourceUnavailableText(view: StepView, node: NodeId): string {
  const how = view.healthOf(node) === "down" ? "is down" : "has not answered";
  return `waiting for ${view.nameOf(node)}, which ${how}: too few replicas are left without it; start it, or run quorumfs doctor`;
}

function layoutAfter(
  { layout, targets }: StepView,
  steps: Readonly<Record<"ended" | "calledOff" | "begun" | "reordered", readonly number[]>>,
): Layout {
  const number = layout.number + 1;
  const partitions = [...assignmentsOf(layout)];
  const change = (
    list: readonly number[],
    to: (from: PartitionAssignment, target: readonly NodeId[]) => PartitionAssignment,
  ) => {
    for (const partition of list) {
      const from = partitions[partition];
      if (from) partitions[partition] = to(from, targets[partition] ?? destinationOf(from));
    }
  };
  change(steps.ended, ({ joining }, target) => ({
    nodes: sameSet(joining, target) ? target : joining,
    joining: [],
    layout: number,
  }));
  change(steps.calledOff, (from) => ({ ...from, joining: [], layout: number }));
  change(steps.begun, (from, target) => ({ ...from, joining: target, layout: number }));
  // The order only says which node to ask first. No vote depends on it, so the partition keeps its layout number.
  change(steps.reordered, (from, target) => ({ ...from, nodes: target }));
  // N is being changed while any old or new set has another size.
  const isResizing = assignmentsOf(layout).some(
    ({ nodes, joining }) => nodes.length !== layout.replicas || (joining.length || layout.replicas) !== layout.replicas,
  );
  return { ...layout, number, partitions, ...(isResizing && { resizedAt: number }) };
}

/** Groups obstacles by reason, since one line per partition would be unreadable. */
class Obstacles {
  readonly #partitions = new Map<string, number[]>();

  add(partition: number, why: string): void {
    this.#partitions.getOrInsert(why, []).push(partition);
  }

  get texts(): readonly string[] {
    return [...this.#partitions].map(([why, [first, ...others]]) => {
      return `${why} (${others.length === 0 ? `partition ${first}` : `${others.length + 1} partitions`})`;
    });
  }
}
