/**
 * All lookups in the partition table. No other code reads the table, so only this file knows its representation and how
 * many replicas a bucket has.
 *
 * Every operation and every vote calls these functions, so they read the table in place and avoid allocations. While
 * the cluster is forming there is no table, and no node holds anything.
 */
import { partitionOfChunk } from "../content/chunk-partition.js";
import type { BucketId, NodeId, PartitionId } from "../ids.js";
import type { Layout, PartitionAssignment } from "../layout/layout.js";
import { partitionOf } from "../layout/partition.js";
import type { Targets } from "../layout/plan.js";

/** A layout, or the message that carries one. */
export interface PartitionTable<Assignment = PartitionAssignment> {
  readonly partitions: readonly Assignment[];
}

type Maybe<Table> = Table | undefined;

/** The partition of a file. */
export function filePartition(table: Maybe<PartitionTable<unknown>>, bucket: BucketId, path: string): PartitionId {
  return partitionOf(bucket, path, table?.partitions.length);
}

/** The partition of a chunk. @param upload the 16-byte upload id */
export function chunkPartition(table: Maybe<PartitionTable<unknown>>, upload: Uint8Array, index: number): PartitionId {
  return partitionOfChunk(upload, index, table?.partitions.length);
}

/** How many partitions there are; undefined while the cluster is forming. */
export function partitionCountOf(table: Maybe<PartitionTable<unknown>>): number | undefined {
  return table?.partitions.length;
}

/** All assignments, indexed by partition. */
export function assignmentsOf<Assignment>(table: Maybe<PartitionTable<Assignment>>): readonly Assignment[] {
  return table?.partitions ?? [];
}

/** The nodes that hold a partition. Undefined if there is no such partition, or no table yet. */
export function assignmentAt<Assignment>(
  table: Maybe<PartitionTable<Assignment>>,
  partition: number,
): Assignment | undefined {
  return table?.partitions[partition];
}

/** The nodes that hold a file, the preferred coordinator first; none while the cluster is forming. */
export function replicasOf<Node extends number>(
  table: Maybe<PartitionTable<{ readonly nodes: readonly Node[] }>>,
  bucket: BucketId,
  path: string,
): readonly Node[] {
  return assignmentAt(table, filePartition(table, bucket, path))?.nodes ?? [];
}

/** The nodes that hold a chunk. */
export function chunkAssignmentOf<Assignment>(
  table: Maybe<PartitionTable<Assignment>>,
  upload: Uint8Array,
  index: number,
): Assignment | undefined {
  return assignmentAt(table, chunkPartition(table, upload, index));
}

/** The number of the layout that changed a partition last; 0 while the cluster is forming. */
export function layoutNumberAt(layout: Maybe<Layout>, partition: number): number {
  return layout?.partitions[partition]?.layout ?? 0;
}

/** A node's role in a partition. `joins`: it is taking the partition over. */
export function roleAt(layout: Maybe<Layout>, partition: number, node: NodeId | undefined): "holds" | "joins" | "none" {
  const assignment = layout?.partitions[partition];
  if (!assignment || node === undefined) return "none";
  if (assignment.nodes.includes(node)) return "holds";
  return assignment.joining.includes(node) ? "joins" : "none";
}

/** Whether a node votes on a partition: it holds it, or takes it over. */
export function holds(layout: Maybe<Layout>, node: NodeId | undefined, partition: number): boolean {
  return roleAt(layout, partition, node) !== "none";
}

interface Groups<Node extends number> {
  readonly nodes: readonly Node[];
  /** While the partition moves: the whole new group, including the nodes that stay. Empty otherwise. */
  readonly joining: readonly Node[];
}

/** Whether a partition is moving to other nodes. */
export function isMoving({ joining }: Groups<number>): boolean {
  return joining.length > 0;
}

/** Where a partition is, or will be once its move has finished. */
export function destinationOf<Node extends number>({ nodes, joining }: Groups<Node>): readonly Node[] {
  return joining.length > 0 ? joining : nodes;
}

/** The result of {@link destinationOf} for each partition. */
export function destinations(layout: Layout): Targets {
  return layout.partitions.map(destinationOf);
}

/** The nodes that hold a partition or are taking it over, without duplicates. */
export function membersOf<Node extends number>({ nodes, joining }: Groups<Node>): readonly Node[] {
  return joining.length > 0 ? [...new Set([...nodes, ...joining])] : nodes;
}

/** The nodes that hold any partition or are taking one over. */
export function holdersOf(layout: Maybe<Layout>): ReadonlySet<NodeId> {
  const holders = new Set<NodeId>();
  for (const { nodes, joining } of assignmentsOf(layout)) {
    for (const node of nodes) holders.add(node);
    for (const node of joining) holders.add(node);
  }
  return holders;
}
