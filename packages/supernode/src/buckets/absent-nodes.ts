/**
 * Decides whether a bucket can be deleted without some DataNodes (PROTOCOL.md, "Deleting a bucket"). Its tombstone
 * makes them destroy what they have of it when they return, so the others must prove that it is nothing of worth. Pure.
 */
import {
  assignmentsOf,
  firstQuorumsOf,
  hasEnough,
  holdersFor,
  isRecovering,
  type Layout,
  type NodeId,
} from "@quorumfs/core";
import { type Bucket, Durability } from "@quorumfs/proto";

export interface DeletionFacts {
  readonly bucket: Bucket;
  readonly layout: Layout | undefined;
  readonly replicas: number;
  /** Whether one more tombstone would push another out of the view. */
  readonly areTombstonesFull: boolean;
  /** Members that are not lost, and have not confirmed the deletion or not answered the scan. */
  readonly absent: readonly NodeId[];
  readonly lost: readonly NodeId[];
}

/** Why the deletion has to wait, and for whom. */
export interface DeletionObstacle {
  readonly nodes: readonly NodeId[];
  readonly reason: string;
}

/** @returns undefined if the nodes that are present suffice */
export function obstacleToDeletion(facts: DeletionFacts): DeletionObstacle | undefined {
  const { bucket, layout, absent, lost } = facts;
  const needing = (nodes: readonly NodeId[], reason: string) => (nodes.length > 0 ? { nodes, reason } : undefined);
  if (facts.areTombstonesFull) return needing(absent, "the cluster cannot remember one more deletion for later");
  if (isRecovering(layout)) return needing(absent, "every DataNode is needed until the recovery is finished");
  const groups = assignmentsOf(layout);
  const absentIn = (some: typeof groups) => absent.filter((node) => some.some(({ nodes }) => nodes.includes(node)));
  if (bucket.durability === Durability.DURABILITY_MEMORY)
    return needing(absentIn(groups), "with durability memory, the other replicas may have forgotten a file");
  const quorums = [firstQuorumsOf(bucket, facts.replicas)];
  const isPresent = (node: NodeId): boolean => !absent.includes(node) && !lost.includes(node);
  const lacking = groups.filter((group) => !hasEnough(holdersFor("write", group, quorums), isPresent));
  return needing(absentIn(lacking), "some of its partitions have no quorum");
}
