/**
 * Decides how the SuperNode replaces DataNodes that stay down. Pure. A node that has been down for long enough is
 * planned out of the layout, if enough others are up. A node that is down, and at whose address an empty DataNode has
 * joined, is replaced by that one at once. Neither counts as lost: if it comes back it is still a member, and its
 * promises still hold. Only a disk that was swapped for another is declared lost, once it is dead and holds nothing.
 */
import { byMachine, destinations, holdersOf, hostsOf, type Layout, type NodeId, type Targets } from "@quorumfs/core";
import { unitOf } from "../cluster/machines.js";
import type { Member } from "../cluster/member.js";
import type { Health } from "../membership/membership.js";
import type { Change } from "./change.js";
import { dataNodes } from "./reason.js";

export interface ReplacementView {
  readonly layout: Layout;
  readonly targets: Targets | undefined;
  readonly change: Change | undefined;
  readonly members: readonly Member[];
  readonly healthOf: (id: NodeId) => Health;
  /** The nodes that have been down for longer than `--dead-after`. */
  readonly dead: readonly NodeId[];
  /** Whether an operator has stopped the replacement of this node. */
  readonly isLeftAlone: (id: NodeId) => boolean;
  /** The value of `--dead-after` in words, such as `15 minutes`. */
  readonly deadAfter: string;
}

export type Replacement =
  | { readonly kind: "none" }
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
      /** The old nodes that leave the cluster now. */
      readonly lost: readonly NodeId[];
    };

export function replacementDue(view: ReplacementView): Replacement {
  const { layout, change, members, healthOf } = view;
  const isMoving = change?.state === "moving";
  const from = isMoving ? view.targets : undefined;
  const wanted = new Set((from ?? destinations(layout)).flat());
  const away = change?.without.filter((id) => healthOf(id) === "down") ?? [];
  const back = change?.without.filter((id) => healthOf(id) === "up") ?? [];

  const displaced = members.filter(
    ({ id, displacedBy }) => displacedBy !== 0 && wanted.has(id) && healthOf(id) === "down" && !view.isLeftAlone(id),
  );
  const replacements = new Map(displaced.flatMap((member) => successorOf(view, member)));
  const dead = view.dead.filter((id) => wanted.has(id) && !replacements.has(id));
  const gone = [...dead, ...replacements.keys()];
  if (gone.length > 0) {
    const lack = shortage(view, dead.length > 0 ? wanted : new Set());
    if (lack !== undefined) return { kind: "too-few", reason: `${dataNodes(gone)} cannot be replaced: ${lack}` };
    const reasons = [
      ...(dead.length > 0
        ? [`${dataNodes(dead)} ${dead.length === 1 ? "has" : "have"} been down for ${view.deadAfter}`]
        : []),
      ...[...replacements].map(([old, fresh]) => `DataNode ${fresh} replaces DataNode ${old}, whose store was lost`),
    ];
    return {
      kind: "replan",
      reason: [...(isMoving ? [change.reason] : []), ...reasons].join("; "),
      without: [...away, ...gone],
      replacements,
      from,
      automatic: isMoving ? change.automatic : true,
    };
  }
  const swapped = swapDue(view, wanted, away);
  if (swapped) return swapped;
  if (!isMoving || !change.automatic || back.length === 0) return { kind: "none" };
  const reason = `${change.reason}; ${dataNodes(back)} ${back.length === 1 ? "is" : "are"} back`;
  const isOver = away.length === 0;
  return isOver
    ? { kind: "stop", reason }
    : { kind: "replan", reason, without: away, replacements: new Map(), from: undefined, automatic: true };
}

/**
 * Handles swapped disks: nodes of `--disks` whose path and address now belong to another store. The new disk takes part
 * in a running rebuild, because the other disks may lack room. The old node is declared lost only after all its
 * partitions have been rebuilt, so that no vote is lost with it.
 */
function swapDue(view: ReplacementView, wanted: ReadonlySet<NodeId>, away: readonly NodeId[]): Replacement | undefined {
  const { layout, change, members, healthOf, dead } = view;
  const isRebuilding = change?.state === "moving" && change.automatic;
  const displaced = members.filter(
    ({ disk, displacedBy, role }) => disk !== undefined && displacedBy !== 0 && role !== "lost",
  );
  const swaps = displaced.flatMap(({ id, machine, disk }): [NodeId, NodeId][] => {
    const fresh = members.find(
      (other) =>
        other.machine === machine && other.disk === disk && other.role === "active" && healthOf(other.id) === "up",
    );
    if (!fresh) return [];
    const isDue = change
      ? isRebuilding && away.includes(id) && !wanted.has(fresh.id)
      : dead.includes(id) && !holdersOf(layout).has(id);
    return isDue ? [[id, fresh.id]] : [];
  });
  if (swaps.length === 0) return undefined;
  const reasons = swaps.map(([old, fresh]) => `the disk of DataNode ${old} was swapped for that of DataNode ${fresh}`);
  const lost = change ? [] : swaps.map(([old]) => old);
  return { kind: "swapped", reason: reasons.join("; "), without: away, replacements: new Map(swaps), lost };
}

/**
 * Why the nodes that are up cannot hold all replicas; undefined if they can. If the `holders` keep replicas on separate
 * hosts now, the replacement must too: only an operator may put two replicas on one host.
 */
function shortage({ layout, members, healthOf }: ReplacementView, holders: ReadonlySet<NodeId>): string | undefined {
  const { replicas } = layout;
  const live = members.filter(({ id, role }) => role === "active" && healthOf(id) === "up");
  const isApart = hostsOf(members.filter(({ id }) => holders.has(id))).length >= replicas;
  const count = Math.min(byMachine(live).length, isApart ? hostsOf(live).length : Infinity);
  if (count >= replicas) return undefined;
  const unit = count < live.length ? "machines" : unitOf(members);
  return `each file needs ${replicas} ${unit}, and only ${count} are up`;
}

/** The node that has joined with an empty store at the address of `old`, and can take over all its partitions. */
function successorOf({ layout, members, healthOf }: ReplacementView, old: Member): readonly [NodeId, NodeId][] {
  const fresh = members.find(({ id }) => id === old.displacedBy);
  if (!fresh || fresh.role !== "active" || healthOf(fresh.id) !== "up") return [];
  return holdersOf(layout).has(fresh.id) ? [] : [[old.id, fresh.id]];
}
