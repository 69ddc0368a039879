import type { Outage, PlacedCluster } from "@quorumfs/core";
import { keyOf } from "@quorumfs/core";
import {
  type GetLayoutResponse,
  type LayoutChange as WireChange,
  LayoutChangeState as WireState,
  type LayoutPlan as WirePlan,
  type NodeChange as WireNodeChange,
  NodeRole as WireRole,
} from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";

/**
 * A DataNode's role.
 * - `active`: holds its share of the files, or gets it with the next layout change.
 * - `draining`: hands over its share and stays a member.
 * - `leaving`: hands over its share and leaves the cluster.
 * - `lost`: declared gone by the operator; a node that returns with its id does not vote.
 */
export type NodeRole = "active" | "draining" | "leaving" | "lost";

/** A role change for one DataNode. */
export interface NodeChange {
  readonly node: number;
  readonly role: NodeRole;
  /** With `leaving` and `lost`: this DataNode takes over what the other one held, and nothing else moves. */
  readonly replacedBy?: number;
}

/** Which DataNodes hold how much, and the change that is under way. */
export interface LayoutInfo {
  /** Undefined while the cluster is forming. */
  readonly number: number | undefined;
  /** Sorted by node. */
  readonly shares: readonly NodeShare[];
  /**
   * Largest difference of a node's partitions from its ideal share, as a fraction of that share; 0 is perfectly even.
   * Nodes that are draining or leaving have no share, and do not count.
   */
  readonly unevenness: number;
  /** Undefined if no change is in progress. */
  readonly change: LayoutChange | undefined;
}

/** The part of all partitions (1,024) that one DataNode holds; each partition is held by N of them. */
export interface NodeShare {
  readonly node: number;
  /** Partitions that it holds or is taking over. */
  readonly partitions: number;
  /** Of these, the ones for which it is the preferred coordinator. */
  readonly preferred: number;
  /** The number of partitions that it should hold, given its weight. */
  readonly idealPartitions: number;
}

/** The DataNodes that vote on one partition. */
export interface PartitionInfo {
  /** Ids, in order of preference as coordinator. */
  readonly nodes: readonly number[];
  /** The nodes that will hold it after the move; empty if it is not moving. */
  readonly joining: readonly number[];
}

/** All that decides which failures the cluster survives. It has only the buckets that the caller may see. */
export interface Placement extends PlacedCluster, Required<Outage> {}

/** What a change would move. */
export interface LayoutPlan {
  /** The layout that the plan starts from. Pass it to `apply` to make sure that exactly this plan is applied. */
  readonly baseLayout: number;
  /** Empty means that no partition has to move. */
  readonly moves: readonly PartitionMove[];
  /** Sorted by node. */
  readonly transfers: readonly NodeTransfer[];
  /** As in {@link LayoutInfo}. */
  readonly unevennessBefore: number;
  readonly unevennessAfter: number;
  /** Based on the rate of earlier moves, or on a conservative guess. */
  readonly estimatedMs: number;
  /** Human-readable risks and blockers. */
  readonly warnings: readonly string[];
  /** N after the change. */
  readonly replicas?: number | undefined;
  /**
   * Slots of the shard tables that get another DataNode; `transfers` includes their bytes. Undefined if no scheme is in
   * use.
   */
  readonly shardMoves?: number | undefined;
}

export interface PartitionMove {
  readonly partition: number;
  readonly from: readonly number[];
  readonly to: readonly number[];
}

/** What a plan means for one DataNode; bytes are estimated from what the nodes hold now. */
export interface NodeTransfer {
  readonly node: number;
  readonly partitionsBefore: number;
  readonly partitionsAfter: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}

/**
 * `moving`: in progress. `stopping`: ends after the current moves. `stopped`: ended early; the rest did not move.
 * `superseded`: replaced by another change.
 */
export type LayoutChangeState = "moving" | "stopping" | "stopped" | "done" | "superseded";

/** A change of the layout, which goes on by itself until it is done or stopped. */
export interface LayoutChange {
  /** Sequence number of the change within this cluster. */
  readonly id: number;
  readonly state: LayoutChangeState;
  /** A short description, such as `node 4 joins`. */
  readonly reason: string;
  readonly startedAt: WallDate;
  /** Undefined while the change is in progress. */
  readonly endedAt: WallDate | undefined;
  /** The layout that the change started from; `lastLayout` is the newest that it has produced. */
  readonly firstLayout: number;
  readonly lastLayout: number;
  /** The number of partitions to move; `movesDone` have moved, and `moving` are in transit. */
  readonly movesTotal: number;
  readonly movesDone: number;
  readonly moving: number;
  /** Estimated total of all moves. */
  readonly bytesTotal: number;
  /** Undefined means not known. */
  readonly remainingMs: number | undefined;
  /** Human-readable reasons why it is blocked. */
  readonly obstacles: readonly string[];
}

/** Whether a change has reached a final state. */
export function hasEnded({ state }: LayoutChange): boolean {
  return state !== "moving" && state !== "stopping";
}

const rolesToWire: Readonly<Record<NodeRole, WireRole>> = {
  active: WireRole.NODE_ROLE_ACTIVE,
  draining: WireRole.NODE_ROLE_DRAINING,
  leaving: WireRole.NODE_ROLE_LEAVING,
  lost: WireRole.NODE_ROLE_LOST,
};

export function fromNodeChange({ node, role, replacedBy = 0 }: NodeChange): WireNodeChange {
  return { node, role: rolesToWire[role], replacedBy };
}

export function toRole(role: WireRole): NodeRole {
  return keyOf(rolesToWire, role) ?? "active";
}

export function toLayoutInfo({ number, shares, change }: GetLayoutResponse): LayoutInfo {
  return {
    number: number === 0 ? undefined : number,
    shares: shares.toSorted((a, b) => a.node - b.node),
    unevenness: unevennessOf(shares),
    change: change && toLayoutChange(change),
  };
}

function unevennessOf(shares: readonly NodeShare[]): number {
  const nodesWithShare = shares.filter(({ idealPartitions }) => idealPartitions > 0);
  const differences = nodesWithShare.map(
    ({ partitions, idealPartitions }) => Math.abs(partitions - idealPartitions) / idealPartitions,
  );
  return Math.max(0, ...differences);
}

export function toLayoutPlan(plan: WirePlan): LayoutPlan {
  return {
    ...plan,
    moves: plan.moves.toSorted((a, b) => a.partition - b.partition),
    transfers: plan.transfers.toSorted((a, b) => a.node - b.node),
  };
}

export function toLayoutChange(change: WireChange): LayoutChange {
  return {
    id: change.id,
    state: states[change.state] ?? "moving",
    reason: change.reason,
    startedAt: wallDate(change.startedAtMs),
    endedAt: change.endedAtMs === 0 ? undefined : wallDate(change.endedAtMs),
    firstLayout: change.firstLayout,
    lastLayout: change.lastLayout,
    movesTotal: change.movesTotal,
    movesDone: change.movesDone,
    moving: change.moving,
    bytesTotal: change.bytesTotal,
    remainingMs: change.remainingMs === 0 ? undefined : change.remainingMs,
    obstacles: change.obstacles,
  };
}

const states: Partial<Record<WireState, LayoutChangeState>> = {
  [WireState.LAYOUT_CHANGE_STATE_STOPPING]: "stopping",
  [WireState.LAYOUT_CHANGE_STATE_STOPPED]: "stopped",
  [WireState.LAYOUT_CHANGE_STATE_DONE]: "done",
  [WireState.LAYOUT_CHANGE_STATE_SUPERSEDED]: "superseded",
};
