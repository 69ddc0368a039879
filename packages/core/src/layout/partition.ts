import { eachUtf8Byte } from "../file/utf8.js";
import type { BucketId, PartitionId } from "../ids.js";
import { mix32 } from "./hash.js";

/** Enough partitions for fifty nodes to share evenly, and few enough for the table to fit into one message. */
export const partitionCount = 1024;

const fnvOffset = 0x811c9dc5;
const fnvPrime = 0x01000193;

/**
 * The partition of a file: a mixed FNV-1a hash of the bucket's id and the path's UTF-8. Part of the storage format: it
 * never changes for a given number of partitions.
 */
export function partitionOf(bucket: BucketId, path: string, partitions: number = partitionCount): PartitionId {
  let hash = mix32(bucket) ^ fnvOffset;
  let index = 0;
  for (; index < path.length; index += 1) {
    const unit = path.charCodeAt(index);
    // ASCII needs no encoding; anything else takes the slow path below.
    if (unit >= 0x80) break;
    hash = Math.imul(hash ^ unit, fnvPrime);
  }
  if (index < path.length) {
    eachUtf8Byte(path.slice(index), (byte) => {
      hash = Math.imul(hash ^ byte, fnvPrime);
    });
  }
  return (mix32(hash) % partitions) as PartitionId;
}

/** {@link partitionOf} for a path that is already UTF-8: `bytes` from `start` to `end`, or to their end. */
export function partitionOfUtf8(
  bucket: BucketId,
  bytes: Uint8Array,
  options: { readonly start: number; readonly end?: number; readonly partitions: number },
): PartitionId {
  let hash = mix32(bucket) ^ fnvOffset;
  for (let index = options.start, end = options.end ?? bytes.length; index < end; index += 1) {
    hash = Math.imul(hash ^ (bytes[index] ?? 0), fnvPrime);
  }
  return (mix32(hash) % options.partitions) as PartitionId;
}
