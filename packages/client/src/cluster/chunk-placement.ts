import { hasEnough, type NodeGroup } from "@quorumfs/core";

/** Where a chunk belongs: normally one group of nodes. While its partition moves there are two, and both need it. */
export interface ChunkPlacement {
  readonly groups: readonly NodeGroup[];
  /** The nodes of all groups, without duplicates. */
  readonly nodes: readonly number[];
}

/** Whether enough nodes in every group have the chunk. */
export function hasQuorum({ groups }: ChunkPlacement, hasCopy: (node: number) => boolean): boolean {
  return groups.length > 0 && groups.every((group) => group.needed > 0 && hasEnough(group, hasCopy));
}

/** Whether a copy on this node would help a group reach its quorum. */
export function wouldHelpQuorum({ groups }: ChunkPlacement, node: number, hasCopy: (node: number) => boolean): boolean {
  return !hasCopy(node) && groups.some((group) => group.nodes.includes(node) && !hasEnough(group, hasCopy));
}

/** The required and actual number of copies in the group that is furthest from its quorum. */
export function weakestGroup(
  { groups }: ChunkPlacement,
  hasCopy: (node: number) => boolean,
): { readonly needed: number; readonly got: number } {
  let worst: NodeGroup = { nodes: [], needed: 0 };
  for (const group of groups)
    if (worst.needed === 0 || missingCopies(group, hasCopy) > missingCopies(worst, hasCopy)) worst = group;
  return { needed: worst.needed, got: worst.nodes.filter(hasCopy).length };
}

/** Whether the refusing nodes make a quorum impossible. */
export function isQuorumImpossible({ groups }: ChunkPlacement, refuses: (node: number) => boolean): boolean {
  return groups.some((group) => !hasEnough(group, (node) => !refuses(node)));
}

function missingCopies({ nodes, needed }: NodeGroup, hasCopy: (node: number) => boolean): number {
  return needed - nodes.filter(hasCopy).length;
}
