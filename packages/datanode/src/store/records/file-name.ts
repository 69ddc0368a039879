import type { BucketId } from "@quorumfs/core";

let lastResult = { bucket: 0, path: "", name: "0/" };

/**
 * A file's key in the in-memory maps. One vote does several lookups, and gets the same string each time, so that V8
 * flattens and hashes it only once.
 */
export function nameOf(bucket: BucketId, path: string): string {
  if (path !== lastResult.path || bucket !== lastResult.bucket)
    lastResult = { bucket, path, name: `${bucket}/${path}` };
  return lastResult.name;
}
