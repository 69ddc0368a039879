/**
 * The one rule for "can this be done with those nodes away". Everything that has to work is a group that needs some of
 * its nodes. The sizes come from the vote's own quorums, so a forecast cannot differ from what a request then meets.
 */
import { holderGroup } from "../layout/layout.js";
import { quorumSize, type VoterGroup } from "../quorum/electorate.js";
import type { QuorumSettings } from "../quorum/quorum.js";

/** It works while `needed` of its `nodes` are there. */
export interface NodeGroup<Node = number> {
  readonly nodes: readonly Node[];
  readonly needed: number;
}

/** The nodes of one partition, as in `PartitionAssignment`. */
export interface Replicas<Node extends number = number> {
  readonly nodes: readonly Node[];
  readonly joining: readonly Node[];
  readonly survivors?: boolean | undefined;
}

const neededFor = {
  read: (group) => quorumSize(group, "read"),
  /** A write first collects promises, and then votes. */
  write: (group) => Math.max(quorumSize(group, "promise"), quorumSize(group, "write")),
  /** The copies of a new chunk. */
  store: (group) => quorumSize(group, "write"),
  /** Other nodes can take the partition over, and every acknowledged write comes along. */
  "hand over": (group) => quorumSize(group, "promise"),
} satisfies Record<string, (group: VoterGroup<number>) => number>;

export type Task = keyof typeof neededFor;

/**
 * What a task needs of the nodes that hold a partition, without those that are joining it.
 *
 * @param buckets the quorums that they were created with. The strictest counts
 */
export function holdersFor<Node extends number>(
  task: Task,
  partition: Omit<Replicas<Node>, "joining">,
  buckets: readonly QuorumSettings[],
): NodeGroup<Node> {
  const { nodes } = partition;
  const leastStrict = { replicas: nodes.length, read: 1, write: 1 };
  const groups = [leastStrict, ...buckets].map((first) => holderGroup(partition, first));
  return { nodes, needed: Math.max(...groups.map(neededFor[task])) };
}

/** One group, or two while the partition moves. A task needs both. */
export function groupsFor<Node extends number>(
  task: Task,
  partition: Replicas<Node>,
  buckets: readonly QuorumSettings[],
): readonly NodeGroup<Node>[] {
  const holders = holdersFor(task, partition, buckets);
  return partition.joining.length === 0
    ? [holders]
    : [holders, holdersFor(task, { nodes: partition.joining }, buckets)];
}

export function hasEnough<Node>({ nodes, needed }: NodeGroup<Node>, isPresent: (node: Node) => boolean): boolean {
  return nodes.filter(isPresent).length >= needed;
}

/** Whether the nodes that are present can do a task in a partition. */
function isAble<Node extends number>(
  task: Task,
  where: { readonly partition: Replicas<Node>; readonly buckets: readonly QuorumSettings[] },
  isPresent: (node: Node) => boolean,
): boolean {
  return groupsFor(task, where.partition, where.buckets).every((group) => hasEnough(group, isPresent));
}

/** In how many of these partitions the nodes that are present can do a task. */
export function countAble<Node extends number>(
  task: Task,
  where: { readonly partitions: readonly Replicas<Node>[]; readonly buckets: readonly QuorumSettings[] },
  isPresent: (node: Node) => boolean,
): number {
  const { partitions, buckets } = where;
  return partitions.filter((partition) => isAble(task, { partition, buckets }, isPresent)).length;
}
