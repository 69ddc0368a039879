/** Each versioned bucket has a hidden twin bucket, which holds the older versions of its files. */
import { type BucketId, bucketId } from "../ids.js";

const twinOffset = 2 ** 30;

export function twinBucketId(bucket: number): BucketId {
  return bucketId(bucket + twinOffset);
}

export function isTwinBucketId(bucket: number): boolean {
  return bucket > twinOffset;
}

/** The bucket to which a twin belongs. */
export function bucketOfTwin(twin: number): BucketId {
  return bucketId(twin - twinOffset);
}
