import { completeQuorum, firstLayout, type Layout, QuorumError } from "@quorumfs/core";
import { type Bucket, Durability } from "@quorumfs/proto";
import type { ClusterState } from "./cluster-state.js";
import { completeMachines, unitOf, placementNode } from "./machines.js";
import type { Member } from "./member.js";

/** The bucket that a cluster has from the start, unless `--first-bucket` is off. */
export const defaultBucketName = "files";

/**
 * The members that can take part in the first layout. A node that joined and went down again is left out, since its
 * partitions would start with a missing replica.
 */
export function presentMembers(state: ClusterState): readonly Member[] {
  return state.members.filter((member) => state.healthOf(member.id) !== "down");
}

/** Why the cluster cannot serve yet; undefined once it has a layout. */
export function formingMessage(state: ClusterState, initialNodes: number): string | undefined {
  if (state.layout) return undefined;
  const needed = Math.max(state.replicas, initialNodes);
  const joined = completeMachines(presentMembers(state)).length;
  const forming = `the cluster is still forming: ${joined} of ${needed} ${unitOf(state.members)} have joined`;
  const { advice } = state.foreignNodes;
  return advice === undefined ? forming : `${forming}; ${advice}`;
}

/** @throws QuorumError `unavailable` while the cluster is forming */
export function requireLayout(state: ClusterState, initialNodes: number): Layout {
  if (state.layout) return state.layout;
  throw new QuorumError({ code: "unavailable", message: formingMessage(state, initialNodes) ?? "" });
}

/**
 * The first layout, once enough machines have joined with all their processes; undefined until then, and if there is a
 * layout already.
 */
export function layoutIfDue(
  state: ClusterState,
  { initialNodes, partitions }: { readonly initialNodes: number; readonly partitions: number },
): Layout | undefined {
  if (state.layout) return undefined;
  const present = completeMachines(presentMembers(state));
  if (present.length < Math.max(state.replicas, initialNodes)) return undefined;
  return firstLayout(present.flat().map(placementNode), state.replicas, partitions);
}

export function defaultBucket(options: { id: number; replicas: number; wallMs: number }): Bucket {
  const { read, write } = completeQuorum({ replicas: options.replicas });
  return {
    id: options.id,
    name: defaultBucketName,
    readQuorum: read,
    writeQuorum: write,
    durability: Durability.DURABILITY_FSYNC,
    createdAtMs: options.wallMs,
    deleting: false,
  };
}
