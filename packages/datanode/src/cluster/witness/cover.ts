/** Which peers can know of votes that this node has forgotten. Pure. */
import { assignmentsOf, isDisplaced, isSingleMachine, type NodeId } from "@quorumfs/core";
import type { ClusterView } from "../cluster-view.js";

/** The other nodes that vote on a partition of `self`. */
export function fellowVoters(view: ClusterView, self: NodeId): ReadonlySet<NodeId> {
  return new Set(groupsOf(view, self).flatMap((group) => group.filter((node) => canAnswer(view, node, self))));
}

/** The silent peers with which `self` can have formed a write quorum that includes no peer that has answered. */
export function missingWitnesses(
  view: ClusterView,
  self: NodeId,
  hasAnswered: (node: NodeId) => boolean,
): readonly NodeId[] {
  const missing = groupsOf(view, self).flatMap((group) => {
    // A bucket that this store has forgotten may have the smallest write quorum, which is a majority.
    const write = Math.min(Math.floor(group.length / 2) + 1, ...view.quorumsAt(group.length).map((all) => all.write));
    const silent = group.filter((node) => node !== self && !hasAnswered(node));
    return silent.length + 1 >= write ? silent.filter((node) => canAnswer(view, node, self)) : [];
  });
  return [...new Set(missing)].sort((a, b) => a - b);
}

/** Whether all DataNodes are on one machine, so that no witness could outlast a restore. */
export function isOnOneMachine(view: ClusterView): boolean {
  return view.nodes.size === 1 || isSingleMachine({ nodes: [...view.nodes.values()] });
}

/** The replica sets that include `self`. */
export function groupsOf(view: ClusterView, self: NodeId): readonly (readonly NodeId[])[] {
  const groups = [...new Set(assignmentsOf(view.layout))].flatMap(({ nodes, joining }) => [nodes, joining]);
  return groups.filter((group) => group.includes(self));
}

function canAnswer(view: ClusterView, node: NodeId, self: NodeId): boolean {
  const peer = view.nodes.get(node);
  return node !== self && peer !== undefined && !peer.isLost && !isDisplaced(peer);
}
