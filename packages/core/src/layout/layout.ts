import { assert } from "../assert.js";
import { type NodeId, partitionId } from "../ids.js";
import { type Electorate, electorate, type VoterGroup } from "../quorum/electorate.js";
import { type QuorumSettings, quorumsFor } from "../quorum/quorum.js";
import { partitionCount } from "./partition.js";
import { withHostsApart } from "./host.js";
import { type PlacementNode, placePartition } from "./placement.js";
import { planLayout, type Targets } from "./plan.js";
import type { Recovery } from "./recovery.js";

/** The DataNodes that hold one partition. */
export interface PartitionAssignment {
  /** In order of preference as coordinator. */
  readonly nodes: readonly NodeId[];
  /** The nodes that take over, while the partition moves; empty otherwise. */
  readonly joining: readonly NodeId[];
  /** Number of the layout that changed this partition last. */
  readonly layout: number;
  /**
   * Set if `nodes` are the survivors of a group that lost its quorum. Any one of them may hold the only vote for a
   * value.
   */
  readonly survivors?: boolean | undefined;
}

/** The numbered assignment of all partitions; a higher number supersedes a lower one. */
export interface Layout {
  readonly number: number;
  /** The replica count, N. While it is being changed, some groups still have another size. */
  readonly replicas: number;
  /** The number of the last layout that was part of a change of N, if any. */
  readonly resizedAt?: number | undefined;
  readonly recovery?: Recovery | undefined;
  readonly partitions: readonly PartitionAssignment[];
}

/** The first layout of a cluster: placed by hash, then balanced. `nodes` must be on at least `replicas` machines. */
export function firstLayout(
  nodes: readonly PlacementNode[],
  replicas: number,
  partitions: number = partitionCount,
): Layout {
  assert(nodes.length >= replicas, "a layout needs as many nodes as replicas");
  const separatedNodes = withHostsApart(nodes, replicas);
  const hashed = Array.from({ length: partitions }, (_, index) =>
    placePartition({ partition: partitionId(index), nodes: separatedNodes, replicas }),
  );
  const balanced = planLayout({ current: hashed, nodes, replicas });
  return { number: 1, replicas, partitions: balanced.map((list) => ({ nodes: list, joining: [], layout: 1 })) };
}

/** How many partitions each node holds, and for how many it is the first replica. */
export function holdings(targets: Targets): ReadonlyMap<NodeId, { readonly held: number; readonly first: number }> {
  const counts = new Map<NodeId, { held: number; first: number }>();
  for (const nodes of targets) {
    for (const [rank, node] of nodes.entries()) {
      const { held, first } = counts.get(node) ?? { held: 0, first: 0 };
      counts.set(node, { held: held + 1, first: rank === 0 ? first + 1 : first });
    }
  }
  return counts;
}

/**
 * The voters of a partition. Callers should cache it per assignment.
 *
 * @param quorums those that the bucket was created with; `replicas` defaults to the number of the partition's nodes
 */
export function votersOf(
  assignment: PartitionAssignment,
  quorums: Omit<QuorumSettings, "replicas"> & Partial<QuorumSettings>,
): Electorate {
  const { nodes, joining } = assignment;
  // The bucket's original quorums, from which those of a group of another size are derived.
  const first = { replicas: nodes.length, ...quorums };
  const groups = [holderGroup(assignment, first)];
  if (joining.length > 0) groups.push(voterGroup(joining, first));
  return electorate(groups);
}

/**
 * The group that holds a partition, without the nodes that are joining it.
 *
 * @param first the quorums that the bucket was created with
 */
export function holderGroup<Node extends number>(
  { nodes, survivors }: Pick<PartitionAssignment, "survivors"> & { readonly nodes: readonly Node[] },
  first: QuorumSettings,
): VoterGroup<Node> {
  return survivors ? { members: nodes, read: nodes.length, write: nodes.length } : voterGroup(nodes, first);
}

export function voterGroup<Node extends number>(members: readonly Node[], first: QuorumSettings): VoterGroup<Node> {
  const { read, write } = quorumsFor(first, members.length);
  return { members, read, write };
}
