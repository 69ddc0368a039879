/** A group of replicas. A chunk is *safe* once it is durable on `needed` nodes of each of its groups. */
export interface ChunkGroup {
  readonly nodes: readonly number[];
  readonly needed: number;
}

/** Where a chunk belongs: normally one group of nodes. While its partition moves there are two, and both need it. */
export interface ChunkPlaces {
  readonly groups: readonly ChunkGroup[];
  /** The nodes of all groups, without duplicates. */
  readonly nodes: readonly number[];
}

/** Whether enough nodes in every group have the chunk. */
export function isSafe({ groups }: ChunkPlaces, has: (node: number) => boolean): boolean {
  return groups.length > 0 && groups.every((group) => group.needed > 0 && lackOf(group, has) <= 0);
}

/** Whether a copy on this node would help a group reach its quorum. */
export function isWanted({ groups }: ChunkPlaces, node: number, has: (node: number) => boolean): boolean {
  return !has(node) && groups.some((group) => group.nodes.includes(node) && lackOf(group, has) > 0);
}

/** The required and actual number of copies in the group that is furthest from its quorum. */
export function worstOf(
  { groups }: ChunkPlaces,
  has: (node: number) => boolean,
): { readonly needed: number; readonly got: number } {
  let worst: ChunkGroup = { nodes: [], needed: 0 };
  for (const group of groups) if (worst.needed === 0 || lackOf(group, has) > lackOf(worst, has)) worst = group;
  return { needed: worst.needed, got: worst.nodes.filter(has).length };
}

/** Whether the refusing nodes make a quorum impossible. */
export function isPrevented({ groups }: ChunkPlaces, refuses: (node: number) => boolean): boolean {
  return groups.some(({ nodes, needed }) => nodes.filter((node) => !refuses(node)).length < needed);
}

function lackOf({ nodes, needed }: ChunkGroup, has: (node: number) => boolean): number {
  return needed - nodes.filter(has).length;
}
