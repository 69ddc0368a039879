/**
 * How many buckets a cluster may have. The cluster view lists them all, and must fit into a message of 4 MiB, as must
 * the status, which names a bucket again for each of its schemes. A bucket takes at most 220 bytes there, and each of
 * its storage classes 110.
 */
import { bucketsMax, isInternalBucket, mayInCluster, type Principal, QuorumError, refused } from "@quorumfs/core";
import type { BucketStore } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";

const classesMax = 8000;
/** Kept for operators and for the cluster's own buckets, since any user with `s3:CreateBucket` could take all. */
const bucketsReserved = 100;

/** @throws QuorumError `resource_exhausted` */
export function requireRoomForBucket({ buckets }: ClusterState, name: string, creator: Principal | undefined): void {
  if (buckets.length >= bucketsMax) {
    throw new QuorumError({ code: "resource_exhausted", message: `a cluster can have at most ${bucketsMax} buckets` });
  }
  if (buckets.length >= bucketsMax - bucketsReserved && !isInternalBucket(name) && !mayInCluster(creator, "operate")) {
    const message = `the last ${bucketsReserved} of the cluster's ${bucketsMax} buckets are kept for operators, who can use quorumfs bucket create`;
    throw new QuorumError({ code: "resource_exhausted", message });
  }
}

/** @param stores of all buckets. @throws QuorumError `precondition_failed` */
export function requireRoomForClasses(stores: readonly (BucketStore | undefined)[]): void {
  if (stores.reduce((sum, store) => sum + (store?.classes.length ?? 0), 0) <= classesMax) return;
  throw refused(`the buckets of a cluster can have at most ${classesMax} storage classes between them`);
}
