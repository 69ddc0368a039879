import { type Clock, type NodeId, nodeId } from "@quorumfs/core";
import type { PutRequest } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";

/** A writer that has been quiet for this long is unlikely to collide with the next write. */
const recentMs = 2000;

export interface OtherWritersOptions {
  readonly store: Pick<ClusterStore, "view">;
  readonly replica: Pick<LocalReplica, "cachedState">;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
}

/**
 * Whether another client seems to be writing the file through another coordinator. Two coordinators of one file overtake
 * each other's ballots, so a wrong guess costs time, but never safety.
 */
export function hasOtherWriter({ store, replica, isLocal, clock }: OtherWritersOptions, put: PutRequest): boolean {
  const bucket = store.view.bucketNamed(put.bucket);
  const file = bucket && replica.cachedState(bucket.id, put.path);
  if (!file) return false;
  const { record, promise } = file;
  const isBeingPrepared = typeof promise === "object" && !isLocal(nodeId(promise.node));
  if (isBeingPrepared) return true;
  // A version that the client knows may be its own, from before the pin.
  if (!record || record.versionCounter <= (put.mutation?.seenVersion ?? 0)) return false;
  return !isLocal(nodeId(record.version.node)) && clock.wallMs() - record.modifiedAtMs < recentMs;
}
