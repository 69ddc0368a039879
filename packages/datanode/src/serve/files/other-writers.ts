import { type NodeId, nodeId } from "@quorumfs/core";
import type { PutRequest } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";

export interface OtherWritersOptions {
  readonly store: Pick<ClusterStore, "view">;
  readonly replica: Pick<LocalReplica, "cachedState">;
  readonly isLocal: (node: NodeId) => boolean;
}

/**
 * Whether other clients seem to write the file too: it is in use, and either has a version that this client has not seen, or
 * another node is preparing one. The vote stays correct if this guess is wrong.
 */
export function hasOtherWriter({ store, replica, isLocal }: OtherWritersOptions, put: PutRequest): boolean {
  const bucket = store.view.bucketNamed(put.bucket);
  const file = bucket && replica.cachedState(bucket.id, put.path);
  if (!file) return false;
  const { record, promise } = file;
  if (typeof promise === "object" && !isLocal(nodeId(promise.node))) return true;
  return record !== undefined && record.versionCounter > (put.mutation?.seenVersion ?? 0);
}
