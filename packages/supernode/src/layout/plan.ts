/** A planned layout change, and what it is made from. */
import type { Layout, NodeId, QuorumSettings, Targets } from "@quorumfs/core";
import type { Load, NodeTransfer, PartitionMove, ShardTable } from "@quorumfs/proto";
import type { Member, Role } from "../cluster/member.js";
import type { Health } from "../membership/membership.js";

/** The inputs of a plan. */
export interface PlanView {
  /** Whether any bucket is audited. Default: false. */
  readonly isAudited?: boolean;
  readonly layout: Layout;
  readonly members: readonly Member[];
  /** The shard tables in use. Default: none. */
  readonly tables?: readonly ShardTable[];
  /** The quorums of each bucket in a group of this size. */
  readonly quorumsAt: (replicas: number) => readonly (QuorumSettings & { readonly name: string })[];
  readonly healthOf: (id: NodeId) => Health;
  readonly loadOf: (id: NodeId) => Load | undefined;
}

/** A new role for one DataNode. */
export interface RoleChange {
  readonly node: NodeId;
  readonly role: Role;
  /** The node that takes over this node's partitions. If undefined, any nodes may. */
  readonly replacedBy: NodeId | undefined;
}

export interface PlanRequest {
  readonly changes: readonly RoleChange[];
  /** The new N. Default: that of the layout. */
  readonly replicas?: number | undefined;
  /** DataNodes that get no partitions because they are down. */
  readonly without: readonly NodeId[];
  /** The successor of each replaced node, in addition to those in `changes`. */
  readonly replacements: ReadonlyMap<NodeId, NodeId>;
  /**
   * The previous target to plan from. If undefined, the plan starts from the current layout with its moves completed.
   */
  readonly from: Targets | undefined;
  /** If false, only the replicas of departing nodes are reassigned. */
  readonly rebalance: boolean;
  /** Nodes that hold nothing yet get nothing, unless there are too few others. */
  readonly holdersOnly: boolean;
}

export interface Plan {
  readonly base: Layout;
  /** N after the change. */
  readonly replicas: number;
  readonly targets: Targets;
  /** The members whose role changes, with their new role. */
  readonly members: readonly Member[];
  /** Partitions that get another set of DataNodes. */
  readonly moves: readonly PartitionMove[];
  /** Whether the order of any partition's nodes changes. */
  readonly reorders: boolean;
  /** The shard tables in use, after the change. */
  readonly tables: readonly ShardTable[];
  /** How many slots of these tables move to another DataNode. A slot is one shard number of one partition. */
  readonly shardMoves: number;
  /** The transfers of both partitions and shards. */
  readonly transfers: readonly NodeTransfer[];
  /** Counts partitions only, because a change does not wait for shards to move. */
  readonly bytesTotal: number;
  /** The largest relative deviation of any node from its ideal share of the partitions. */
  readonly unevenness: { readonly before: number; readonly after: number };
  readonly warnings: readonly string[];
}
