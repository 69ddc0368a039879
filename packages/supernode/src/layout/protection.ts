/**
 * Which failures a bucket survives, so that all its files can still be read and written. Pure.
 *
 * A large file needs enough of its shards, but also a quorum of its record, which remains N copies. The weaker of the
 * two decides. The answer is for the worst choice of failures, and for a cluster in which nothing is missing yet.
 */
import { hostOf, type QuorumSettings, schemeName, shardGroups, type Targets, widthOf } from "@quorumfs/core";
import type { Failures, Protection, ShardTable } from "@quorumfs/proto";
import type { Member } from "../cluster/member.js";

export interface Placement {
  readonly members: readonly Member[];
  /** The replicas of each partition. */
  readonly targets: Targets;
}

type Groups = readonly (readonly number[])[];

/** @param table undefined for N copies */
export function protectionOf(
  { members, targets }: Placement,
  { replicas, read, write }: QuorumSettings,
  table: ShardTable | undefined,
): Protection {
  const records = survivedBy(members, targets, replicas - Math.max(read, write));
  if (!table?.scheme) {
    const usableBytes = usableBytesOf(members, targets, 1);
    return { scheme: "default", cost: replicas, usableBytes, content: records, records, crowded: false };
  }
  const { scheme, crowded } = table;
  return {
    scheme: schemeName(scheme),
    cost: widthOf(scheme) / scheme.data,
    usableBytes: usableBytesOf(members, shardGroups(table), scheme.data),
    content: shardsSurvive(members, table),
    records,
    crowded,
  };
}

export function shardsSurvive(members: readonly Member[], table: ShardTable): Failures {
  return survivedBy(members, shardGroups(table), table.scheme?.parity ?? 0);
}

/** @param spare how many members each group can lose */
function survivedBy(members: readonly Member[], groups: Groups, spare: number): Failures {
  const failuresSurvived = (domainOf: (member: Member) => string): number => {
    const domains = new Map<number, string>(members.map((member) => [member.id, domainOf(member)]));
    return groups.reduce((least, group) => Math.min(least, domainsWithin(spare, group, domains)), spare);
  };
  return {
    disks: failuresSurvived(diskOf),
    machines: failuresSurvived(hostOf),
    zones: failuresSurvived(({ zone }) => zone),
  };
}

/** How many failure domains may fail, assuming that those with the most members of the group fail first. */
function domainsWithin(spare: number, group: readonly number[], domains: ReadonlyMap<number, string>): number {
  const sizes = new Map<string | undefined, number>();
  for (const node of group) sizes.set(domains.get(node), (sizes.get(domains.get(node)) ?? 0) + 1);
  let lost = 0;
  return [...sizes.values()].sort((a, b) => b - a).filter((size) => (lost += size) <= spare).length;
}

/** The DataNodes of `--processes` share one volume. */
function diskOf({ id, machine, disk, processes = 1 }: Member): string {
  return machine !== undefined && disk === undefined && processes > 1 ? machine : String(id);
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
