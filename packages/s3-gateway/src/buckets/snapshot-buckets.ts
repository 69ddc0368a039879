/** A snapshot appears as the read-only bucket `BUCKET--NAME`. The SDK reads it under that name. */
import type { BucketInfo } from "@quorumfs/client";

/** No bucket has its id, so it has neither settings nor open uploads. */
export function snapshotBucketInfo(name: string, original: BucketInfo): BucketInfo {
  const { versioning: _versioning, objectLock: _objectLock, ...rest } = original;
  return { ...rest, name, id: -1, settingsRevision: 0 };
}
