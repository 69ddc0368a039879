/**
 * Computes the layout with which a cluster continues after losing more DataNodes than its quorums allow (PROTOCOL.md,
 * "Recovery"). Pure.
 *
 * A partition that has lost its quorum is assigned to its surviving nodes, and each of its quorums must include all of
 * them. That makes it a working register again, whatever state each survivor was left in, so an ordinary layout change
 * can do the rest.
 */
import {
  assignmentsOf,
  byMachine,
  computeAtOnce,
  destinations,
  type GroupLoss,
  hasEnough,
  holdersFor,
  holdersOf,
  type Layout,
  membersOf,
  nameNodes,
  type NodeId,
  nodesText,
  type NodeWait,
  type PartitionAssignment,
  QuorumError,
  type QuorumSettings,
  refused,
  waitAdvice,
  waitText,
} from "@quorumfs/core";
import { placementNodes } from "../cluster/machines.js";
import type { Plan, PlanView } from "../layout/plan.js";
import { makePlan } from "../layout/planning.js";

/**
 * How far a recovery raises all counters. Nobody knows how high the lost ones were, but a file that is written 10,000
 * times a second needs three years to get this far. It leaves room for 9,000 recoveries below 2^53.
 */
const counterStride = 10 ** 12;

export interface RecoveryView extends PlanView {
  /** The quorums that the buckets were created with. */
  readonly quorums: readonly QuorumSettings[];
  readonly hasLearned: (id: NodeId, layout: number) => boolean;
  readonly waitOf: (id: NodeId) => NodeWait | undefined;
  /** The advice of `status` for the case that these nodes never come back. */
  readonly lastResortWithout: (gone: readonly NodeId[]) => string;
}

export interface RecoveryPlan {
  readonly lost: readonly NodeId[];
  /** The losses of this recovery only. */
  readonly losses: readonly GroupLoss[];
  /** The number of partitions that have lost all their nodes. */
  readonly withoutSurvivor: number;
  /** The change that makes new copies. Its base is the layout that begins the recovery. */
  readonly change: Plan;
}

/**
 * @param newlyLost lost nodes, in addition to the members that are already declared lost
 * @throws QuorumError `not_found`, `precondition_failed`
 */
export function planRecovery(view: RecoveryView, newlyLost: readonly NodeId[]): RecoveryPlan {
  const { layout, members } = view;
  const alreadyLost = members.filter(({ role }) => role === "lost").map(({ id }) => id);
  const lost = [...new Set([...alreadyLost, ...newlyLost])].sort((a, b) => a - b);
  checkNodes(view, lost);
  const candidates = members.filter(
    ({ id, role }) => role === "active" && !lost.includes(id) && view.healthOf(id) === "up",
  );
  if (candidates.length === 0)
    throw refused("no active DataNode is left; start a new one, or activate one that is drained");

  const number = layout.number + 1;
  const losses = new Map<string, GroupLoss & { readonly partitions: number[] }>();
  let withoutSurvivor = 0;
  // Every partition gets the new layout number, so that votes are refused unless their coordinator knows the new
  // counter base.
  const partitions = assignmentsOf(layout).map((assignment, partition): PartitionAssignment => {
    // An ordinary layout change can do the rest.
    if (hasEnough(holdersFor("hand over", assignment, view.quorums), (node) => !lost.includes(node)))
      return { ...assignment, layout: number };
    const loss = lossOf(assignment, lost);
    const key = `${loss.lost} of ${loss.replicas}`;
    if (!losses.has(key)) losses.set(key, { ...loss, partitions: [] });
    losses.get(key)?.partitions.push(partition);
    // A joining node may have copied what only the lost nodes had.
    const nodes = membersOf(assignment).filter((node) => !lost.includes(node));
    if (nodes.length === 0) withoutSurvivor += 1;
    // A partition without survivors starts empty on a single node; the candidates take turns.
    const replacement = candidates.filter((_, index) => index === partition % candidates.length).map(({ id }) => id);
    return { nodes: nodes.length > 0 ? nodes : replacement, joining: [], layout: number, survivors: true };
  });
  if (losses.size === 0) {
    const advice = newlyLost.length > 0 ? `; instead: ${view.lastResortWithout(newlyLost)}` : "";
    throw refused(`every partition still has a quorum, so no recovery is needed${advice}`);
  }

  const before = layout.recovery;
  const placed = placementNodes(candidates, { members, current: destinations(layout), replicas: layout.replicas });
  // `resizedAt` is set even if N stays the same, because a group of survivors may have another size.
  const base: Layout = {
    ...layout,
    number,
    replicas: Math.min(layout.replicas, byMachine(placed).length),
    resizedAt: number,
    recovery: {
      layout: number,
      counterBase: (before?.counterBase ?? 0) + counterStride,
      lostNodes: [...new Set([...(before?.lostNodes ?? []), ...lost])],
      losses: [...(before?.losses ?? []), ...losses.values()],
    },
    partitions,
  };
  const changes = lost.map((node) => ({ node, role: "lost" as const, replacedBy: undefined }));
  const request = {
    changes,
    without: [],
    replacements: new Map(),
    from: undefined,
    rebalance: true,
    holdersOnly: false,
  };
  return {
    lost,
    losses: [...losses.values()],
    withoutSurvivor,
    change: computeAtOnce(makePlan({ ...view, layout: base }, request)),
  };
}

function lossOf({ nodes, survivors }: PartitionAssignment, lost: readonly NodeId[]): Omit<GroupLoss, "partitions"> {
  const replicas = nodes.length;
  // Each survivor of an earlier loss may have had the only vote for a value.
  return { replicas, lost: survivors ? replicas : nodes.filter((node) => lost.includes(node)).length };
}

/**
 * Each node that holds anything must be either lost or running: one that is merely down may have the newest versions.
 */
function checkNodes(view: RecoveryView, lost: readonly NodeId[]): void {
  const { layout, members, healthOf, hasLearned, waitOf } = view;
  for (const node of lost) {
    if (!members.some(({ id }) => id === node)) {
      throw new QuorumError({ code: "not_found", message: `there is no DataNode ${node}` });
    }
    if (healthOf(node) === "up") throw refused(`${nameNodes(members, node)} is up, so it cannot be declared lost`);
  }
  const isReady = (node: NodeId): boolean => healthOf(node) === "up" && hasLearned(node, layout.number);
  const holders = holdersOf(layout);
  const silent = members.filter(({ id }) => holders.has(id) && !lost.includes(id) && !isReady(id));
  if (silent.length === 0) return;
  for (const member of silent) {
    const wait = waitOf(member.id);
    if (wait) throw refused(`${nodesText([member])} runs, but ${waitText(wait)}; ${waitAdvice(member.id, wait)}`);
  }
  const [does, it] = silent.length === 1 ? ["does", "it"] : ["do", "them"];
  throw refused(`${nodesText(silent)} ${does} not answer; start ${it}, or name ${it} as lost`);
}
