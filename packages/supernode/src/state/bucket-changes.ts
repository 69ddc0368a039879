import { type CancelSignal, type NodeId, twinBucketId } from "@quorumfs/core";
import { ReplicaServiceService } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { DataNodes } from "./data-nodes.js";

export interface ChangedBuckets {
  /** The nodes that were asked. */
  readonly nodes: ReadonlySet<number>;
  /** Whether the bucket's files or their older versions may have changed. */
  readonly has: (bucket: number) => boolean;
}

/** Finds out which buckets have changed, with one small call to each DataNode. */
export class BucketChanges {
  readonly #state: ClusterState;
  readonly #dataNodes: DataNodes;
  #cursors = new Map<NodeId, string | undefined>();
  #layoutNumber: number | undefined;

  constructor(options: { readonly state: ClusterState; readonly dataNodes: DataNodes }) {
    this.#state = options.state;
    this.#dataNodes = options.dataNodes;
  }

  /**
   * The changes since the previous call. All buckets count as changed if a node cannot say, or if other replicas count
   * now, because the layout has changed or a node has gone down or come up.
   */
  async next(signal: CancelSignal): Promise<ChangedBuckets> {
    const dataNodes = this.#dataNodes;
    const { voters } = dataNodes;
    const layoutNumber = this.#state.layout?.number;
    const answers = await Promise.all(
      voters.map((node) => {
        const request = { cursor: this.#cursors.get(node) ?? "" };
        return dataNodes.ask(node, ReplicaServiceService.listChangedBuckets, request, signal);
      }),
    );
    const isSameCluster = layoutNumber === this.#layoutNumber && voters.length === this.#cursors.size;
    const isKnown = isSameCluster && answers.every((answer) => answer?.all === false);
    this.#cursors = new Map(voters.map((node, index) => [node, answers[index]?.cursor]));
    this.#layoutNumber = layoutNumber;
    const ids = new Set(answers.flatMap((answer) => answer?.buckets ?? []));
    return { nodes: new Set(voters), has: (bucket) => !isKnown || ids.has(bucket) || ids.has(twinBucketId(bucket)) };
  }
}
