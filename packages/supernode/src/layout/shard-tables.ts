/**
 * Keeps the shard tables in step with the buckets and the layout. Pure.
 *
 * Each erasure-coding scheme has one table, which assigns a node to each slot: one shard number of one partition.
 */
import {
  assignmentsOf,
  type Computation,
  destinations,
  type Layout,
  type NodeId,
  type PlanOptions,
  planningShardTable,
  planShardTable,
  sameScheme,
  type Scheme,
  type Targets,
} from "@quorumfs/core";
import type { ShardTable, ShardTables } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { placementNodes } from "../cluster/machines.js";
import type { Member } from "../cluster/member.js";

/** The nodes that should hold shards, and how freely slots may move between them. */
export type TableOptions = Omit<PlanOptions, "current"> & { readonly partitions: number };

export function planTable(scheme: Scheme, current: ShardTable | undefined, options: TableOptions): ShardTable {
  const { nodes, crowded } = planShardTable({ ...options, scheme, current: current?.nodes });
  return { scheme, nodes: [...nodes], crowded };
}

export function* replanTables(tables: readonly ShardTable[], options: TableOptions): Computation<ShardTable[]> {
  const planned: ShardTable[] = [];
  for (const { scheme, nodes: current } of tables) {
    if (!scheme) continue;
    const { nodes, crowded } = yield* planningShardTable({ ...options, scheme, current });
    planned.push({ scheme, nodes: [...nodes], crowded });
  }
  return planned;
}

/** Adds tables, or replaces those of the same schemes. */
export function withTables(current: ShardTables | undefined, tables: readonly ShardTable[]): ShardTables {
  const others = current?.tables.filter((old) => !tables.some(({ scheme }) => sameScheme(scheme, old.scheme))) ?? [];
  return { tables: [...others, ...tables] };
}

/** The target nodes of each partition. */
export function targetsOf({ change, targets }: ClusterState, layout: Layout): readonly (readonly NodeId[])[] {
  return (change?.state === "moving" ? targets : undefined) ?? destinations(layout);
}

/**
 * The options for planning a table outside a layout change. It uses the nodes that are active and hold files, or are
 * about to.
 */
export function currentTableOptions(state: ClusterState, layout: Layout): TableOptions {
  return tableOptionsFor(state, layout, { targets: targetsOf(state, layout), replicas: layout.replicas });
}

/** The same for the time when the layout has become this. */
export function tableOptionsFor(
  state: ClusterState,
  layout: Layout,
  { targets, replicas }: { readonly targets: Targets; readonly replicas: number },
): TableOptions {
  const holders = new Set(targets.flat());
  const members = state.members.filter(({ id, role }) => role === "active" && holders.has(id));
  const isDownOrFull = ({ id }: Member) => state.healthOf(id) === "down" || state.loadOf(id)?.full === true;
  return {
    nodes: placementNodes(members, { members: state.members, current: destinations(layout), replicas }),
    replicas,
    partitions: assignmentsOf(layout).length,
    // These nodes get no new slots unless too few others are left.
    noMore: new Set(members.filter(isDownOrFull).map(({ id }) => id)),
  };
}

/** The slots that move to another node. Both lists must have the same schemes in the same order. */
export function slotMoves(
  before: readonly ShardTable[],
  after: readonly ShardTable[],
): readonly { readonly from: number; readonly to: number }[] {
  return after.flatMap(({ nodes }, table) =>
    nodes.flatMap((to, slot) => {
      const from = before[table]?.nodes[slot] ?? to;
      return from === to ? [] : [{ from, to }];
    }),
  );
}
