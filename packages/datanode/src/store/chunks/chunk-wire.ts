/** Converts ChunkService messages for the store. Results are validated, and share no memory with the input. */
import {
  bucketId,
  checkPath,
  checkPrefix,
  checkScheme,
  type ChunkRange,
  invalidArgument,
  type ShardId,
  widthOf,
} from "@quorumfs/core";
import type { ChunkOwner, ChunkRange as RangeMessage } from "@quorumfs/proto";
import { type ChunkKey, type FileOwner, uploadIdBytes } from "./chunk-key.js";

/** @throws QuorumError `invalid_argument` */
export function ownerFromWire(owner: ChunkOwner | undefined): FileOwner {
  if (!owner || owner.bucket < 1) throw invalidArgument("the owner of the chunk is missing");
  return { bucket: bucketId(owner.bucket), path: checkPath(owner.path) };
}

/** A bucket and a path prefix. @throws QuorumError `invalid_argument` */
export function prefixFromWire(prefix: ChunkOwner | undefined): FileOwner {
  if (!prefix || prefix.bucket < 1) throw invalidArgument("the bucket is missing");
  return { bucket: bucketId(prefix.bucket), path: checkPrefix(prefix.path) };
}

/** @throws QuorumError `invalid_argument` */
export function chunkKeyFromWire(message: {
  readonly owner: ChunkOwner | undefined;
  readonly upload: Uint8Array;
  readonly index: number;
  readonly shard?: ShardId | undefined;
}): ChunkKey {
  const { owner, upload, index, shard } = message;
  const key = { owner: ownerFromWire(owner), upload: uploadFromWire(upload), index };
  if (!shard) return key;
  if (shard.number >= widthOf(checkScheme(shard))) throw invalidArgument("the scheme has no shard with this number");
  return { ...key, shard };
}

/** @throws QuorumError `invalid_argument` */
export function rangesFromWire(ranges: readonly RangeMessage[]): readonly ChunkRange[] {
  return ranges.map(({ upload, first, count }) => ({ upload: uploadFromWire(upload), first, count }));
}

/** Splits ids that follow each other. @throws QuorumError `invalid_argument` */
export function uploadsFromWire(ids: Uint8Array): readonly Uint8Array[] {
  const uploads: Uint8Array[] = [];
  for (let at = 0; at < ids.length; at += uploadIdBytes)
    uploads.push(uploadFromWire(ids.subarray(at, at + uploadIdBytes)));
  return uploads;
}

/** @throws QuorumError `invalid_argument` */
export function uploadFromWire(upload: Uint8Array): Uint8Array {
  if (upload.length !== uploadIdBytes) throw invalidArgument(`an upload id must have ${uploadIdBytes} bytes`);
  return new Uint8Array(upload);
}
