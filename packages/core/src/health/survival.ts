/**
 * What stops working if some machines stop, by where the copies really are. Counts of copies and zones cannot tell: five
 * copies in three zones survive any zone, and three copies that were placed before the zones were named may not.
 *
 * Everything that has to survive is a group that needs some of its members: the replicas of a partition (two groups
 * while it moves), the holders of a partition's shards, and the SuperNodes. Copies of chunks need no rule of their own:
 * W of the partition's replicas have them, so every read quorum has one.
 */
import type { BucketStore, ShardTable } from "../coding/bucket-store.js";
import { sameScheme, type Scheme, schemeName } from "../coding/scheme.js";
import { groupsLackingShards, schemesOf, shardGroups, tablesInUse } from "../coding/schemes-in-use.js";
import { groupBy } from "../group-by.js";
import { hostIn } from "../layout/dead-host.js";
import { hostOf, type OnHost } from "../layout/host.js";
import { assignmentsOf, type PartitionTable } from "../placement/placement.js";
import { completeQuorum, firstQuorumsOf } from "../quorum/quorum.js";
import { countText } from "../units/count.js";
import { countAble, groupsFor, type NodeGroup, type Replicas } from "./availability.js";

export interface PlacedNode extends OnHost {
  readonly id: number;
  readonly zone: string;
  readonly disk?: string | undefined;
  /** How many DataNodes share its volume. */
  readonly processes?: number | undefined;
  readonly load?: { readonly coding?: { readonly degraded: readonly Degraded[] } | undefined } | undefined;
}

interface Degraded {
  /** How many more shards or copies these chunks can lose; -1 if they cannot be read. */
  readonly spare: number;
  readonly chunks: number;
}

/** Where everything is. The published `Cluster` message fits, but it also lists SuperNodes that have no vote. */
export interface PlacedCluster {
  readonly replicas: number;
  readonly layout?: PartitionTable<Replicas> | undefined;
  readonly nodes: readonly PlacedNode[];
  /** Without any, a bucket with majorities is assumed. */
  readonly buckets: readonly (Parameters<typeof firstQuorumsOf>[0] & {
    readonly name: string;
    readonly store?: BucketStore | undefined;
  })[];
  readonly shardTables?: { readonly tables: readonly ShardTable[] } | undefined;
  /** The voters. */
  readonly superNodes?: { readonly addresses: readonly string[] } | undefined;
}

/** What is down already. */
export interface Outage {
  readonly down?: readonly number[];
  /** By address. By default, those at whose address all DataNodes are down. */
  readonly downSuperNodes?: readonly string[];
}

export type Loss =
  /** The files of `partitions` cannot be both read and written; those of `unreadable` of them cannot even be read. */
  | {
      readonly kind: "quorum";
      readonly buckets: readonly string[];
      readonly partitions: number;
      readonly unreadable: number;
    }
  /** The coded chunks of `partitions` cannot be read. */
  | {
      readonly kind: "shards";
      readonly buckets: readonly string[];
      readonly partitions: number;
      readonly scheme: Scheme;
    }
  /** Chunks that have not got all their shards back yet, and that may need those of the stopping nodes. */
  | { readonly kind: "degraded"; readonly chunks: number }
  /** Files stay available, but buckets, keys and the layout cannot change. */
  | { readonly kind: "superNodes"; readonly left: number; readonly needed: number };

/**
 * Everything that lacks its quorum once the DataNodes `stopping` have stopped too; empty if nothing does. A SuperNode
 * stops with the last DataNode at its address.
 */
export function lossesIf(cluster: PlacedCluster, outage: Outage & { readonly stopping?: readonly number[] }): Loss[] {
  const { down = [], stopping = [] } = outage;
  const gone = new Set([...down, ...stopping]);
  const isUp = (id: number): boolean => !gone.has(id);
  const losses: Loss[] = [];

  for (const { quorums, buckets } of bucketsByQuorums(cluster)) {
    const all = assignmentsOf(cluster.layout);
    const lacking = (task: "read" | "write"): number =>
      all.length - countAble(task, { partitions: all, buckets: [quorums] }, isUp);
    const partitions = lacking("write");
    if (partitions > 0) losses.push({ kind: "quorum", buckets, partitions, unreadable: lacking("read") });
  }

  const stopsNow = new Set(stopping.filter((id) => !down.includes(id)));
  let shardsTakenMax = 0;
  for (const table of tablesInUse(cluster)) {
    const { scheme } = table;
    if (!scheme) continue;
    for (const group of shardGroups(table))
      shardsTakenMax = Math.max(shardsTakenMax, group.filter((id) => stopsNow.has(id)).length);
    const partitions = groupsLackingShards(table, isUp).length;
    if (partitions > 0) losses.push({ kind: "shards", buckets: bucketsWith(cluster, scheme), partitions, scheme });
  }
  const atRisk = degradedChunks(cluster, down).filter(({ spare }) => spare < shardsTakenMax);
  if (atRisk.length > 0 && !losses.some(({ kind }) => kind === "shards")) {
    losses.push({ kind: "degraded", chunks: atRisk.reduce((sum, { chunks }) => sum + chunks, 0) });
  }

  const { up, needed } = superNodeGroup(cluster, outage);
  const stops = (beside: readonly PlacedNode[]): boolean =>
    beside.some(({ id }) => stopping.includes(id)) && beside.every(({ id }) => gone.has(id));
  const left = up.filter((address) => !stops(nodesBeside(cluster, address))).length;
  if (left < needed) losses.push({ kind: "superNodes", left, needed });
  return losses;
}

/** Completes "that would take ...", such as `the quorum of 12 partitions`. */
export function lossText(loss: Loss): string {
  switch (loss.kind) {
    case "quorum":
      return `the ${loss.unreadable === 0 ? "write quorum" : "quorum"} of ${countText(loss.partitions, "partition")}`;
    case "shards":
      return `too many shards of ${schemeName(loss.scheme)} in ${countText(loss.partitions, "partition")}`;
    case "degraded":
      return `shards that ${countText(loss.chunks, "chunk")} under repair may need`;
    case "superNodes":
      return "the majority of the SuperNodes";
  }
}

/** The zones whose loss would cost something even if all other nodes were up, by name. None if there is only one. */
export function vitalZones(cluster: PlacedCluster): { readonly zone: string; readonly losses: readonly Loss[] }[] {
  const zones = Map.groupBy(cluster.nodes, ({ zone }) => zone);
  if (zones.size < 2) return [];
  return [...zones]
    .map(([zone, nodes]) => ({
      zone,
      losses: lossesIf(cluster, { stopping: nodes.map(({ id }) => id) }).filter(({ kind }) => kind !== "degraded"),
    }))
    .filter(({ losses }) => losses.length > 0)
    .sort((a, b) => a.zone.localeCompare(b.zone));
}

/** How many of each may fail, whichever they are. The three are alternatives. */
export interface Tolerance {
  readonly disks: number;
  readonly machines: number;
  readonly zones: number;
}

export interface Survival {
  /** With every file still readable and writable: the lesser of `records` and `shards`. */
  readonly files: Tolerance;
  readonly records: Tolerance;
  /** Undefined if no bucket is coded. */
  readonly shards: Tolerance | undefined;
  /** Undefined if the cluster lists none. */
  readonly superNodes: Tolerance | undefined;
}

/** How many more failures leave {@link lossesIf} empty. All 0 for what has lost its quorum already. */
export function survivalOf(cluster: PlacedCluster, outage: Outage = {}): Survival {
  const down = new Set(outage.down);
  const withoutDown = ({ nodes, needed }: NodeGroup) => ({ nodes: nodes.filter((id) => !down.has(id)), needed });
  const nodesById = new Map(cluster.nodes.map((node) => [node.id, [node]]));
  const nodeAt = (id: number) => nodesById.get(id) ?? [];

  const voting = bucketsByQuorums(cluster).flatMap(({ quorums }) =>
    assignmentsOf(cluster.layout).flatMap((partition) => groupsFor("write", partition, [quorums])),
  );
  const records = toleranceOf(voting.map(withoutDown), nodeAt);

  const spareMax = Math.min(...degradedChunks(cluster, [...down]).map(({ spare }) => spare));
  const holding = tablesInUse(cluster).flatMap((table) =>
    shardGroups(table).map((group) => {
      const { nodes, needed } = withoutDown({ nodes: group, needed: table.scheme?.data ?? group.length });
      return { nodes, needed: Math.max(needed, nodes.length - spareMax) };
    }),
  );
  const shards = holding.length > 0 ? toleranceOf(holding, nodeAt) : undefined;

  const { up, needed } = superNodeGroup(cluster, outage);
  const superNodes =
    needed > 0 ? toleranceOf([{ nodes: up, needed }], (address) => nodesBeside(cluster, address)) : undefined;
  const files = byUnit((unit) => Math.min(records[unit], (shards ?? records)[unit]));
  return { files, records, shards, superNodes };
}

/** The DataNodes at a SuperNode's address. Nothing else tells which machine and zone it is in. */
export function nodesBeside<Node extends OnHost>(cluster: { readonly nodes: readonly Node[] }, superNode: string) {
  return cluster.nodes.filter(({ address }) => hostIn(address) === hostIn(superNode));
}

/** Thousands of buckets share a few settings. */
export function bucketsByQuorums({ buckets, replicas }: PlacedCluster) {
  if (buckets.length === 0) return [{ quorums: completeQuorum({ replicas }), buckets: [] }];
  const groups = groupBy(buckets, (bucket) => {
    const first = firstQuorumsOf(bucket, replicas);
    return [`${first.replicas} ${first.read} ${first.write}`];
  });
  return [...groups.values()].map((same) => ({
    quorums: firstQuorumsOf(same[0], replicas),
    buckets: same.map(({ name }) => name),
  }));
}

function bucketsWith({ buckets }: PlacedCluster, scheme: Scheme): readonly string[] {
  return buckets
    .filter(({ store }) => schemesOf([store]).some((one) => sameScheme(one, scheme)))
    .map(({ name }) => name);
}

/** A table shows where shards belong, not that they are there. Chunks that are unreadable have nothing left to lose. */
function degradedChunks({ nodes }: PlacedCluster, down: readonly number[]): readonly Degraded[] {
  const reports = nodes.flatMap(({ id, load }) => (down.includes(id) ? [] : (load?.coding?.degraded ?? [])));
  return reports.filter(({ spare }) => spare >= 0);
}

function superNodeGroup(cluster: PlacedCluster, { down = [], downSuperNodes }: Outage) {
  const addresses = cluster.superNodes?.addresses ?? [];
  const isDown = (address: string): boolean => {
    if (downSuperNodes) return downSuperNodes.includes(address);
    const beside = nodesBeside(cluster, address);
    return beside.length > 0 && beside.every(({ id }) => down.includes(id));
  };
  const needed = addresses.length === 0 ? 0 : Math.floor(addresses.length / 2) + 1;
  return { up: addresses.filter((address) => !isDown(address)), needed };
}

const domainOf: Readonly<Record<keyof Tolerance, (node: PlacedNode) => string>> = {
  disks: ({ id, machine, disk, processes = 1 }) =>
    machine !== undefined && disk === undefined && processes > 1 ? machine : String(id),
  machines: hostOf,
  zones: ({ zone }) => zone,
};

function byUnit(countOf: (unit: keyof Tolerance) => number): Tolerance {
  return { disks: countOf("disks"), machines: countOf("machines"), zones: countOf("zones") };
}

/** @param nodesAt a member shares the failure domain of these nodes if they have one in common, or else has its own */
function toleranceOf<Member>(
  groups: readonly NodeGroup<Member>[],
  nodesAt: (member: Member) => readonly PlacedNode[],
): Tolerance {
  const everyMember = new Set(groups.flatMap(({ nodes }) => nodes));
  return byUnit((unit) => {
    const domains = new Map<Member, unknown>();
    for (const member of everyMember) {
      const [domain, ...others] = new Set(nodesAt(member).map(domainOf[unit]));
      domains.set(member, domain !== undefined && others.length === 0 ? domain : Symbol());
    }
    let least = groups.length === 0 ? 0 : Infinity;
    for (const { nodes: members, needed } of groups) {
      // In the worst case, the domains with the most members of the group fail first.
      const sizes = [...Map.groupBy(members, (member) => domains.get(member)).values()].map(({ length }) => length);
      let left = members.length;
      least = Math.min(least, sizes.sort((a, b) => b - a).filter((size) => (left -= size) >= needed).length);
    }
    return least;
  });
}
