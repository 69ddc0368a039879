/**
 * Which failures a bucket survives, so that all its files can still be read and written. Pure.
 *
 * A large file needs enough of its shards, but also a quorum of its record, which remains N copies. The weaker of the
 * two decides. The answer is for the worst choice of failures, and for a cluster in which nothing is missing yet.
 */
import {
  type PlacedCluster,
  type QuorumSettings,
  schemeName,
  shardGroups,
  survivalOf,
  type Targets,
  widthOf,
} from "@quorumfs/core";
import type { Protection, ShardTable } from "@quorumfs/proto";
import type { Member } from "../cluster/member.js";

export interface Placement {
  readonly members: readonly Member[];
  /** The replicas of each partition. */
  readonly targets: Targets;
}

type Groups = readonly (readonly number[])[];

/** @param table undefined for N copies */
export function protectionOf(placement: Placement, quorums: QuorumSettings, table: ShardTable | undefined): Protection {
  const { members, targets } = placement;
  const { records, shards = records } = survivalOf(placedBucket(placement, quorums, table ? [table] : []));
  if (!table?.scheme) {
    const usableBytes = usableBytesOf(members, targets, 1);
    return { scheme: "default", cost: quorums.replicas, usableBytes, content: records, records, crowded: false };
  }
  const { scheme, crowded } = table;
  return {
    scheme: schemeName(scheme),
    cost: widthOf(scheme) / scheme.data,
    usableBytes: usableBytesOf(members, shardGroups(table), scheme.data),
    content: shards,
    records,
    crowded,
  };
}

/** A cluster in which nothing moves, with one bucket that uses all these tables. */
export function placedBucket(
  { members, targets }: Placement,
  { replicas, read, write }: QuorumSettings,
  tables: readonly ShardTable[],
): PlacedCluster {
  const store = { afterMs: 0, classes: tables.map(({ scheme }) => ({ name: "", scheme })) };
  return {
    replicas,
    nodes: members,
    layout: { partitions: targets.map((nodes) => ({ nodes, joining: [] })) },
    buckets: [{ name: "", readQuorum: read, writeQuorum: write, store }],
    shardTables: { tables },
  };
}

/**
 * The total size of the files at which the first node is full.
 * @param data the number of data shards per chunk
 */
function usableBytesOf(members: readonly Member[], groups: Groups, data: number): number {
  const piecesByNode = new Map<number, number>();
  for (const node of groups.flat()) piecesByNode.set(node, (piecesByNode.get(node) ?? 0) + 1);
  const pieceBytes = members.flatMap(({ id, capacityBytes }) => {
    const pieces = piecesByNode.get(id);
    return pieces === undefined ? [] : [capacityBytes / pieces];
  });
  return pieceBytes.length === 0 ? 0 : Math.floor(Math.min(...pieceBytes) * data * groups.length);
}
