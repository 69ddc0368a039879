import type { BucketId } from "@quorumfs/core";

let last = { bucket: 0, path: "", name: "0/" };

/**
 * A file's key in the in-memory maps. One vote does several lookups, and gets the same string each time, so that V8
 * flattens and hashes it only once.
 */
export function nameOf(bucket: BucketId, path: string): string {
  if (path !== last.path || bucket !== last.bucket) last = { bucket, path, name: `${bucket}/${path}` };
  return last.name;
}
