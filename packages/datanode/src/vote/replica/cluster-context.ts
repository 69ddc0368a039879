import { bucketOfTwin, type Clock, isTwinBucketId } from "@quorumfs/core";
import type { LocalPartitions } from "../../cluster/local-partitions.js";
import type { ReplicaContext } from "./replica-context.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";

// A new layout reaches all connected nodes within milliseconds. A coordinator gives up on a vote after a second.
const newerLayoutWaitMs = 500;

/** The cluster as this node's replica sees it: always the newest view. */
export function replicaContext(options: {
  readonly self: LocalNode;
  readonly store: ClusterStore;
  readonly localPartitions: Pick<LocalPartitions, "holds" | "holdsAll">;
  readonly clock: Clock;
  /** Asks the SuperNode for a newer view; never throws. */
  readonly refresh: () => Promise<void>;
}): ReplicaContext {
  const { self, store, localPartitions, clock, refresh } = options;
  return {
    get clusterId() {
      return self.member?.clusterId;
    },
    get self() {
      return self.member?.nodeId;
    },
    layout: () => store.view.layout,
    bucket: (id) => {
      const bucket = store.view.buckets.get(id);
      // Usually a new bucket that the coordinator learned of first.
      if (!bucket) void refresh();
      return bucket;
    },
    isDeleted: (id) => {
      const bucket = isTwinBucketId(id) ? bucketOfTwin(id) : id;
      return !store.view.buckets.has(bucket) && store.view.isDeleted(bucket);
    },
    isMember: (node) => store.view.hasNode(node),
    wasMember: (node) => store.view.hasHadNode(node),
    holds: (partition) => localPartitions.holds(partition),
    get holdsAll() {
      return localPartitions.holdsAll;
    },
    newerLayout: (hasArrived) => {
      if (hasArrived()) return Promise.resolve(true);
      return new Promise((resolve) => {
        const stopWaiting = (): void => {
          cancel();
          unsubscribe();
          resolve(hasArrived());
        };
        const cancel = clock.after(newerLayoutWaitMs, stopWaiting);
        const unsubscribe = store.onInstalled(() => {
          if (hasArrived()) stopWaiting();
        });
        void refresh();
      });
    },
  };
}
