/**
 * Decides how the SuperNode replaces DataNodes that stay down. Pure. A node that has been down for long enough is
 * planned out of the layout, if enough others are up. A node that is down, and at whose address an empty DataNode has
 * joined, is replaced by that one at once. Neither counts as lost: if it comes back it is still a member, and its
 * promises still hold. Only a disk that was swapped for another is declared lost, once it is dead and holds nothing.
 */
import {
  byMachine,
  destinations,
  holdersOf,
  hostsOf,
  type Layout,
  nameNodes,
  type NodeId,
  type Targets,
} from "@quorumfs/core";
import { placementNodes, unitOf } from "../cluster/machines.js";
import type { Member } from "../cluster/member.js";
import type { Health } from "../membership/membership.js";
import type { Change } from "./change.js";

export interface ReplacementView {
  readonly layout: Layout;
  readonly targets: Targets | undefined;
  readonly change: Change | undefined;
  readonly members: readonly Member[];
  readonly healthOf: (id: NodeId) => Health;
  /** The nodes that have been down for longer than `--dead-after`. */
  readonly dead: readonly NodeId[];
  /** Whether an operator has stopped the replacement of this node. */
  readonly isReplacementSuspended: (id: NodeId) => boolean;
  /** The value of `--dead-after` in words, such as `15 minutes`. */
  readonly deadAfter: string;
}

export type Replacement =
  | { readonly kind: "none" }
  /** A replacement is due, but too few nodes are up to hold all replicas. */
  | { readonly kind: "too-few"; readonly reason: string }
  /** The nodes are back, so no more partitions should move away from them. */
  | { readonly kind: "stop"; readonly reason: string }
  | {
      readonly kind: "replan";
      readonly reason: string;
      readonly without: readonly NodeId[];
      readonly replacements: ReadonlyMap<NodeId, NodeId>;
      /** If undefined, the plan starts from the current layout. */
      readonly from: Targets | undefined;
      readonly automatic: boolean;
    }
  /** The successors of swapped disks get their share. */
  | {
      readonly kind: "swapped";
      readonly reason: string;
      readonly without: readonly NodeId[];
      readonly replacements: ReadonlyMap<NodeId, NodeId>;
      /** The replaced nodes that leave the cluster now. */
      readonly lost: readonly NodeId[];
    };

export function replacementDue(view: ReplacementView): Replacement {
  const { layout, change, members, healthOf } = view;
  const isMoving = change?.state === "moving";
  const from = isMoving ? view.targets : undefined;
  const targetNodes = new Set((from ?? destinations(layout)).flat());
  const stillDown = change?.without.filter((id) => healthOf(id) === "down") ?? [];
  const returned = change?.without.filter((id) => healthOf(id) === "up") ?? [];

  // `displacedBy` is the node that has joined at this one's address with another store; 0 if there is none.
  const displaced = members.filter(
    ({ id, displacedBy }) =>
      displacedBy !== 0 && targetNodes.has(id) && healthOf(id) === "down" && !view.isReplacementSuspended(id),
  );
  const replacements = new Map(displaced.flatMap((member) => successorOf(view, member, from ?? destinations(layout))));
  const dead = view.dead.filter((id) => targetNodes.has(id) && !replacements.has(id));
  const nodesToReplace = [...dead, ...replacements.keys()];
  if (nodesToReplace.length > 0) {
    // A successor has the address of the node that it replaces, so only `dead` nodes need the check for separate hosts.
    const shortageReason = shortage(view, dead.length > 0 ? targetNodes : new Set());
    if (shortageReason !== undefined)
      return {
        kind: "too-few",
        reason: `${nameNodes(members, ...nodesToReplace)} cannot be replaced: ${shortageReason}`,
      };
    const reasons = [
      ...(dead.length > 0
        ? [`${nameNodes(members, ...dead)} ${dead.length === 1 ? "has" : "have"} been down for ${view.deadAfter}`]
        : []),
      ...[...replacements].map(
        ([old, successor]) =>
          `${nameNodes(members, successor)} replaces ${nameNodes(members, old)}, whose store was lost`,
      ),
    ];
    return {
      kind: "replan",
      reason: [...(isMoving ? [change.reason] : []), ...reasons].join("; "),
      without: [...stillDown, ...nodesToReplace],
      replacements,
      from,
      automatic: isMoving ? change.automatic : true,
    };
  }
  const swapped = swapDue(view, targetNodes, stillDown);
  if (swapped) return swapped;
  if (!isMoving || !change.automatic || returned.length === 0) return { kind: "none" };
  const reason = `${change.reason}; ${nameNodes(members, ...returned)} ${returned.length === 1 ? "is" : "are"} back`;
  const areAllBack = stillDown.length === 0;
  return areAllBack
    ? { kind: "stop", reason }
    : { kind: "replan", reason, without: stillDown, replacements: new Map(), from: undefined, automatic: true };
}

/**
 * Handles swapped disks: nodes of `--disks` whose path and address now belong to another store. The new disk takes part
 * in a running rebuild, because the other disks may lack room. The replaced node is declared lost only after all its
 * partitions have been rebuilt, so that no vote is lost with it.
 */
function swapDue(
  view: ReplacementView,
  targetNodes: ReadonlySet<NodeId>,
  stillDown: readonly NodeId[],
): Replacement | undefined {
  const { layout, change, members, healthOf, dead } = view;
  const isRebuilding = change?.state === "moving" && change.automatic;
  const displaced = members.filter(
    ({ disk, displacedBy, role }) => disk !== undefined && displacedBy !== 0 && role !== "lost",
  );
  const swaps = displaced.flatMap(({ id, machine, disk }): [NodeId, NodeId][] => {
    const successor = members.find(
      (other) =>
        other.machine === machine && other.disk === disk && other.role === "active" && healthOf(other.id) === "up",
    );
    if (!successor) return [];
    const isDue = change
      ? isRebuilding && stillDown.includes(id) && !targetNodes.has(successor.id)
      : dead.includes(id) && !holdersOf(layout).has(id);
    return isDue ? [[id, successor.id]] : [];
  });
  if (swaps.length === 0) return undefined;
  const reasons = swaps.map(
    ([old, successor]) =>
      `the disk of ${nameNodes(members, old)} was swapped for that of ${nameNodes(members, successor)}`,
  );
  const lost = change ? [] : swaps.map(([old]) => old);
  return { kind: "swapped", reason: reasons.join("; "), without: stillDown, replacements: new Map(swaps), lost };
}

/**
 * Why the nodes that are up cannot hold all replicas; undefined if they can. If the `holders` keep replicas on separate
 * hosts now, the replacement must too: only an operator may put two replicas on one host.
 */
function shortage({ layout, members, healthOf }: ReplacementView, holders: ReadonlySet<NodeId>): string | undefined {
  const { replicas } = layout;
  const live = members.filter(({ id, role }) => role === "active" && healthOf(id) === "up");
  const usesSeparateHosts = hostsOf(members.filter(({ id }) => holders.has(id))).length >= replicas;
  const placed = placementNodes(live, { members, current: destinations(layout), replicas });
  const count = Math.min(byMachine(placed).length, usesSeparateHosts ? hostsOf(live).length : Infinity);
  if (count >= replicas) return undefined;
  const unit = count < live.length ? "machines" : unitOf(placed.length > 0 ? placed : members);
  return `each file needs ${replicas} ${unit}, and only ${count} are up`;
}

/**
 * The node that has joined at the address of `old`, and can take over all its partitions. It has an empty store, or it
 * is the earlier one that `old` was replacing, as after a boot without the volume.
 */
function successorOf(view: ReplacementView, old: Member, targets: Targets): readonly [NodeId, NodeId][] {
  const { layout, members, healthOf } = view;
  const successor = members.find(({ id }) => id === old.displacedBy);
  if (!successor || successor.role !== "active" || healthOf(successor.id) !== "up") return [];
  const isBack = successor.id < old.id && !targets.some((ids) => ids.includes(old.id) && ids.includes(successor.id));
  return isBack || !holdersOf(layout).has(successor.id) ? [[old.id, successor.id]] : [];
}
