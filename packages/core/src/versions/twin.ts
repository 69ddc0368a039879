/** A bucket's hidden twin holds the older versions of its files, and what is preserved for its snapshots. */
import { type BucketId, bucketId } from "../ids.js";

const twinOffset = 2 ** 30;

export function hasTwin(bucket: { readonly versioning?: unknown; readonly snapshots?: unknown }): boolean {
  return Boolean(bucket.versioning) || bucket.snapshots !== undefined;
}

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
