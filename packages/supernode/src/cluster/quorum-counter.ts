import { assignmentsOf, type Layout, type NodeId } from "@quorumfs/core";

interface Group {
  readonly size: number;
  readonly present: number;
  /** Set for the survivors of a group that lost its quorum: every quorum among them needs all of them. */
  readonly needsAll: boolean;
}

/**
 * Returns a function that counts the partitions in which a group has fewer nodes present than it needs. That function
 * is cheap enough to call for each of 10,000 buckets, because partitions in the same situation are counted
 * together.
 */
export function quorumCounter(
  layout: Layout | undefined,
  isAvailable: (node: NodeId) => boolean,
): (neededOf: (groupSize: number) => number) => number {
  const situations = new Map<string, { groups: readonly Group[]; partitions: number }>();
  for (const { nodes, joining, survivors } of assignmentsOf(layout)) {
    const groups = (joining.length > 0 ? [nodes, joining] : [nodes]).map((members) => ({
      size: members.length,
      present: members.filter(isAvailable).length,
      needsAll: survivors === true && members === nodes,
    }));
    const key = JSON.stringify(groups);
    situations.set(key, { groups, partitions: (situations.get(key)?.partitions ?? 0) + 1 });
  }
  return (quorumSizeOf) =>
    [...situations.values()]
      .filter(({ groups }) =>
        groups.some(({ size, present, needsAll }) => present < (needsAll ? size : quorumSizeOf(size))),
      )
      .reduce((sum, { partitions }) => sum + partitions, 0);
}
