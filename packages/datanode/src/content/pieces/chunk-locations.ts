import { chunkAssignmentOf, chunkPartition, type Electorate, type NodeId, QuorumError } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";

/** Identifies a chunk. These fields alone determine its placement. */
export interface ChunkName {
  /** The 16-byte upload id. */
  readonly upload: Uint8Array;
  readonly index: number;
}

/** A chunk's replicas and quorum sizes. @throws QuorumError `unavailable` without a layout */
export function chunkVoters(view: ClusterView, bucket: BucketView, { upload, index }: ChunkName): Electorate {
  const placement = view.placementOf(bucket, chunkPartition(view.layout, upload, index));
  if (placement) return placement.voters;
  throw new QuorumError({ code: "unavailable", message: view.forming ?? "this DataNode has no layout yet" });
}

/** Chunk placement under the newest layout. */
export class ChunkLocations {
  readonly #store: Pick<ClusterStore, "view">;
  readonly #isLocal: (node: NodeId) => boolean;

  constructor(options: { readonly store: Pick<ClusterStore, "view">; readonly isLocal: (node: NodeId) => boolean }) {
    this.#store = options.store;
    this.#isLocal = options.isLocal;
  }

  /** The chunk's replicas: this node first, then nodes that are up, then the rest, and joining nodes last. */
  nearestFirst({ upload, index }: ChunkName): readonly NodeId[] {
    const assignment = chunkAssignmentOf(this.#store.view.layout, upload, index);
    if (!assignment) return [];
    const { nodes, joining } = assignment;
    return [...this.#nearest(nodes), ...this.#nearest(joining.filter((node) => !nodes.includes(node)))];
  }

  /** All other nodes, in the same order. A chunk that arrived while its partition moved may be on a former replica. */
  elsewhere(chunk: ChunkName): readonly NodeId[] {
    const replicas = this.nearestFirst(chunk);
    return this.#nearest([...this.#store.view.nodes.keys()].filter((node) => !replicas.includes(node)));
  }

  #nearest(members: readonly NodeId[]): readonly NodeId[] {
    const { nodes } = this.#store.view;
    const rank = (node: NodeId) => (this.#isLocal(node) ? 0 : nodes.get(node)?.state === "up" ? 1 : 2);
    return [...members].sort((a, b) => rank(a) - rank(b));
  }
}
