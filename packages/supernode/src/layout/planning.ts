/** Plans a layout change: where each partition goes, how much moves, and what could go wrong. Pure. */
import {
  assignmentsOf,
  byMachine,
  type Computation,
  destinations,
  holdings,
  hostsOf,
  idealShares,
  invalidArgument,
  machineOf,
  membersOf,
  type NodeId,
  nodesText,
  type PlacementNode,
  planningLayout,
  QuorumError,
  refused,
  type Targets,
  unevenness,
} from "@quorumfs/core";
import type { LayoutPlan, NodeShare, NodeTransfer, PartitionMove } from "@quorumfs/proto";
import { placementNodes, unitOf } from "../cluster/machines.js";
import type { Member } from "../cluster/member.js";
import { sameSet } from "./next-step.js";
import type { Plan, PlanRequest, PlanView, RoleChange } from "./plan.js";
import { replanTables, slotMoves } from "./shard-tables.js";
import { warningsOf } from "./warnings.js";

/** The disk space that a record takes apart from its content. */
const recordBytes = 1024;

/**
 * Takes about a second if a large cluster grows by half. A leader that was silent for so long would be replaced.
 *
 * @throws QuorumError `invalid_argument`, `not_found`, `precondition_failed`
 */
export function* makePlan(view: PlanView, request: PlanRequest): Computation<Plan> {
  const { layout, tables: currentTables = [] } = view;
  const { replicas = layout.replicas } = request;
  const members = view.members.map((member) => withRole(member, request.changes));
  const current = destinations(layout);
  const replacements = new Map(request.replacements);
  for (const { node, replacedBy } of request.changes) if (replacedBy !== undefined) replacements.set(node, replacedBy);
  // `held` counts running moves as completed; `heldNow` counts both their old and their new nodes.
  const held = holdings(current);
  const heldNow = holdings(assignmentsOf(layout).map(membersOf));
  checkChanges(view, request.changes);
  const isHolder = ({ id }: Member): boolean => heldNow.has(id);
  const isDown = ({ id }: Member): boolean => view.healthOf(id) === "down";
  const activeMembers = members.filter((member) => member.role === "active" && !request.without.includes(member.id));
  const eligible = activeMembers.filter((member) => isHolder(member) || !isDown(member));
  const successors = new Set(replacements.values());
  const holders = eligible.filter((member) => isHolder(member) || successors.has(member.id));
  const hostsWanted = Math.min(replicas, hostsOf(eligible).length);
  const context = { members, current, replicas };
  const areHoldersEnough =
    byMachine(placementNodes(holders, context)).length >= replicas && hostsOf(holders).length >= hostsWanted;
  const chosen = request.holdersOnly && areHoldersEnough ? holders : eligible;
  const nodes = placementNodes(chosen, context);
  if (byMachine(nodes).length < replicas) throw tooFewNodesError(nodes, replicas);
  // These nodes get no new partitions unless too few others are left.
  const noMore = chosen.filter((member) => isDown(member) || view.loadOf(member.id)?.full === true);
  const planOptions = {
    replicas,
    nodes,
    noMore: new Set(noMore.map(({ id }) => id)),
    replacements,
    rebalance: request.rebalance,
  };
  const targets = yield* planningLayout({ ...planOptions, current: request.from ?? current });
  const tables = yield* replanTables(currentTables, { ...planOptions, partitions: current.length });
  const shardMoves = slotMoves(currentTables, tables);
  const moves = movesBetween(current, targets);
  const partitionBytes = bytesPerPartition(view);
  const transfers = transfersOf(moves, { current, targets, partitionBytes });
  const before = unevennessOf(
    held,
    placementNodes(
      members.filter((member) => held.has(member.id)),
      { ...context, replicas: layout.replicas },
    ),
    layout.replicas,
  );
  const plan = {
    base: layout,
    replicas,
    targets,
    members: members.filter(({ id, role }) => view.members.some((was) => was.id === id && was.role !== role)),
    moves,
    reorders: targets.some((list, index) => list.some((node, rank) => node !== current[index]?.[rank])),
    tables,
    shardMoves: shardMoves.length,
    transfers: withShards(transfers, shardMoves, bytesPerSlot(view)),
    bytesTotal: transfers.reduce((sum, { bytesIn }) => sum + bytesIn, 0),
    unevenness: { before, after: unevennessOf(holdings(targets), nodes, replicas) },
  };
  yield;
  return { ...plan, warnings: warningsOf(view, plan, chosen) };
}

export function planToWire(plan: Plan, estimatedMs: number): LayoutPlan {
  return {
    baseLayout: plan.base.number,
    moves: [...plan.moves],
    transfers: [...plan.transfers],
    unevennessBefore: plan.unevenness.before,
    unevennessAfter: plan.unevenness.after,
    estimatedMs: Math.round(estimatedMs),
    warnings: [...plan.warnings],
    replicas: plan.replicas,
    ...(plan.tables.length > 0 && { shardMoves: plan.shardMoves }),
  };
}

/** How many partitions each member holds, and how many it should. */
export function sharesOf({ layout, members }: Pick<PlanView, "layout" | "members">): readonly NodeShare[] {
  const counts = holdings(destinations(layout));
  const activeHolders = placementNodes(
    members.filter(({ id, role }) => role === "active" && counts.has(id)),
    { members, current: destinations(layout), replicas: layout.replicas },
  );
  const { replicas } = layout;
  const partitions = assignmentsOf(layout).length;
  const ideal =
    byMachine(activeHolders).length >= replicas
      ? idealShares(activeHolders, { replicas, partitions })
      : new Map<NodeId, number>();
  return members.map(({ id }) => ({
    node: id,
    partitions: counts.get(id)?.held ?? 0,
    preferred: counts.get(id)?.first ?? 0,
    idealPartitions: ideal.get(id) ?? 0,
  }));
}

/** Estimated bytes of one replica of one partition, from the DataNodes' reported loads. */
export function bytesPerPartition({ layout, loadOf }: Pick<PlanView, "layout" | "loadOf">): number {
  let bytes = 0;
  let replicaCount = 0;
  for (const [node, { held }] of holdings(assignmentsOf(layout).map(({ nodes }) => nodes))) {
    const load = loadOf(node);
    if (!load) continue;
    bytes += load.chunkBytes - (load.coding?.shardBytes ?? 0) + load.records * recordBytes;
    replicaCount += held;
  }
  return replicaCount === 0 ? 0 : Math.round(bytes / replicaCount);
}

/** Estimated bytes of one slot of a shard table. Loads do not tell schemes apart, so this is the mean of all. */
function bytesPerSlot({ members, tables = [], loadOf }: PlanView): number {
  const reports = new Map<number, number>();
  for (const { id } of members) if (loadOf(id)) reports.set(id, loadOf(id)?.coding?.shardBytes ?? 0);
  const slots = tables.flatMap(({ nodes }) => nodes).filter((node) => reports.has(node)).length;
  return slots === 0 ? 0 : Math.round([...reports.values()].reduce((sum, bytes) => sum + bytes, 0) / slots);
}

function withRole(member: Member, changes: readonly RoleChange[]): Member {
  const change = changes.find(({ node }) => node === member.id);
  return change ? { ...member, role: change.role } : member;
}

function checkChanges({ layout, members, healthOf }: PlanView, changes: readonly RoleChange[]): void {
  const membersById = new Map(members.map((member) => [member.id, member]));
  const placed = placementNodes(members, { members, current: destinations(layout), replicas: layout.replicas });
  const machines = new Map<number, string>(placed.map((node) => [node.id, machineOf(node)]));
  if (new Set(changes.map(({ node }) => node)).size < changes.length) throw invalidArgument("name each DataNode once");
  for (const { node, role, replacedBy } of changes) {
    const member = membersById.get(node);
    if (!member) throw notFound(node);
    if (role === "lost" && healthOf(node) === "up") {
      throw refused(`${nodesText([member])} is up, so it cannot be declared lost; remove it without --lost`);
    }
    if (member.role === "lost" && role !== "lost") {
      throw refused(`${nodesText([member])} was declared lost and cannot come back`);
    }
    if (replacedBy === undefined) continue;
    if (role !== "leaving" && role !== "lost")
      throw invalidArgument("only a DataNode that leaves or is lost can be replaced");
    const successor = membersById.get(replacedBy);
    if (!successor) throw notFound(replacedBy);
    const isLeaving = changes.some((change) => change.node === replacedBy && change.role !== "active");
    if (successor.role !== "active" || isLeaving || replacedBy === node) {
      throw refused(`${nodesText([successor])} is not active, so it cannot take over from ${nodesText([member])}`);
    }
    // The nodes of one machine have no partition in common, so one node can take over from several of them.
    if (
      changes.some((change) => change.replacedBy === replacedBy && machines.get(change.node) !== machines.get(node))
    ) {
      throw invalidArgument(`${nodesText([successor])} cannot replace more than one DataNode`);
    }
    // Compare destinations: a partition that the successor is already taking over from this node is no conflict.
    const isInTheWay = (id: NodeId): boolean => id !== node && machines.get(id) === machines.get(replacedBy);
    const conflicts = destinations(layout).filter((nodes) => nodes.includes(node) && nodes.some(isInTheWay));
    if (conflicts.length > 0) {
      const holder =
        machines.get(replacedBy) !== successor.machine ? nodesText([successor]) : `machine ${successor.machine}`;
      throw refused(
        `${holder} already holds ${conflicts.length} of the partitions of ${nodesText([member])}, and cannot hold ` +
          "them twice; choose a DataNode that holds no files yet, or remove the node without a replacement",
      );
    }
  }
}

function movesBetween(before: Targets, after: Targets): readonly PartitionMove[] {
  return after.flatMap((to, partition) => {
    const from = before[partition] ?? [];
    return sameSet(from, to) ? [] : [{ partition, from: [...from], to: [...to] }];
  });
}

function transfersOf(
  moves: readonly PartitionMove[],
  options: { readonly current: Targets; readonly targets: Targets; readonly partitionBytes: number },
): readonly NodeTransfer[] {
  const [before, after] = [holdings(options.current), holdings(options.targets)];
  const gained = new Map<number, number>();
  const lost = new Map<number, number>();
  const add = (counts: Map<number, number>, node: number): void => void counts.set(node, (counts.get(node) ?? 0) + 1);
  for (const { from, to } of moves) {
    for (const node of to) if (!from.includes(node)) add(gained, node);
    for (const node of from) if (!to.includes(node)) add(lost, node);
  }
  const nodes = [...new Set([...before.keys(), ...after.keys()])].sort((a, b) => a - b);
  return nodes.map((node) => ({
    node,
    partitionsBefore: before.get(node)?.held ?? 0,
    partitionsAfter: after.get(node)?.held ?? 0,
    bytesIn: (gained.get(node) ?? 0) * options.partitionBytes,
    bytesOut: (lost.get(node) ?? 0) * options.partitionBytes,
  }));
}

function withShards(
  transfers: readonly NodeTransfer[],
  moves: readonly { readonly from: number; readonly to: number }[],
  slotBytes: number,
): readonly NodeTransfer[] {
  return transfers.map((transfer) => ({
    ...transfer,
    bytesIn: transfer.bytesIn + moves.filter(({ to }) => to === transfer.node).length * slotBytes,
    bytesOut: transfer.bytesOut + moves.filter(({ from }) => from === transfer.node).length * slotBytes,
  }));
}

function unevennessOf(
  counts: ReadonlyMap<NodeId, { readonly held: number }>,
  nodes: readonly PlacementNode[],
  replicas: number,
): number {
  if (byMachine(nodes).length < replicas) return 0;
  const held = new Map([...counts].map(([id, count]) => [id, count.held]));
  const replicaCount = [...held.values()].reduce((sum, count) => sum + count, 0);
  return unevenness(held, idealShares(nodes, { replicas, partitions: replicaCount / replicas }));
}

function tooFewNodesError(remaining: readonly PlacementNode[], replicas: number): QuorumError {
  const names = [...new Set(remaining.map(machineOf))];
  const nameList = names.length === 0 ? "none" : names.join(", ");
  const unit = unitOf(remaining);
  return refused(
    `every file needs ${replicas} ${unit}, and only ${names.length} would be left (${nameList}); add ${unit} first`,
  );
}

function notFound(node: number): QuorumError {
  return new QuorumError({ code: "not_found", message: `there is no DataNode ${node}` });
}
