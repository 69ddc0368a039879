import { byMachine, completeQuorum, firstLayout, type Layout, QuorumError } from "@quorumfs/core";
import { type Bucket, Durability } from "@quorumfs/proto";
import type { ClusterState } from "./cluster-state.js";
import { completeMachines, placementNodes, unitOf } from "./machines.js";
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
  const present = presentMembers(state);
  const countsDisks = initialNodes === 1 && present.some(({ disk }) => disk !== undefined);
  const [joined, unit] = countsDisks
    ? [present.length, "disks"]
    : [completeMachines(present).length, unitOf(state.members)];
  const forming = `the cluster is still forming: ${joined} of ${needed} ${unit} have joined`;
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
  const nodes = placementNodes(present.flat(), { members: state.members, current: [], replicas: state.replicas });
  // The first of several machines must not begin on its own disks, so only `--initial-nodes 1` allows that.
  const machinesMin = initialNodes === 1 ? 1 : Math.max(state.replicas, initialNodes);
  if (present.length < machinesMin || byMachine(nodes).length < state.replicas) return undefined;
  return firstLayout(nodes, state.replicas, partitions);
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
