/**
 * The keys that identify a chunk and its rows:
 *
 *     owner    bucket (u32, high byte first), path in UTF-8, a NUL
 *     upload   the owner, 16 bytes of upload id
 *     chunk    the upload, index (u32, high byte first)
 *     shard    the chunk, the scheme's data and parity shards, the shard's number (u8 each)
 *
 * No path has a NUL, so all rows of a file are contiguous, and within it those of an upload, in order of index. The
 * store treats a shard like a chunk with a longer key, so the two share their lease, their retirement and the scrub.
 */
import { Buffer } from "node:buffer";
import { type BucketId, bucketId, bucketOfTwin, isTwinBucketId, parseEntryPath, type ShardId } from "@quorumfs/core";

/** The file that a chunk belongs to. */
export interface FileOwner {
  readonly bucket: BucketId;
  readonly path: string;
}

export interface ChunkKey {
  readonly owner: FileOwner;
  /** The 16-byte upload id. */
  readonly upload: Uint8Array;
  readonly index: number;
  /** Undefined for a copy of the whole chunk. */
  readonly shard?: ShardId | undefined;
}

export const uploadIdBytes = 16;
const bucketBytes = 4;
const indexBytes = 4;
const nulBytes = 1;
const shardIdBytes = 3;

export function ownerKeyBytes({ bucket, path }: FileOwner): Buffer {
  const bytes = Buffer.allocUnsafe(bucketBytes + Buffer.byteLength(path) + nulBytes);
  bytes.writeUInt32BE(bucket, 0);
  bytes.write(path, bucketBytes, "utf8");
  bytes[bytes.length - 1] = 0;
  return bytes;
}

export function uploadKeyBytes(owner: FileOwner, upload: Uint8Array): Buffer {
  return Buffer.concat([ownerKeyBytes(owner), upload]);
}

export function chunkKeyBytes({ owner, upload, index, shard }: ChunkKey): Buffer {
  const bytes = indexedKeyBytes(uploadKeyBytes(owner, upload), index);
  return shard ? Buffer.concat([bytes, Buffer.of(shard.data, shard.parity, shard.number)]) : bytes;
}

/** Builds a chunk key from an upload key that is already encoded. */
export function indexedKeyBytes(uploadKey: Uint8Array, index: number): Buffer {
  const bytes = Buffer.allocUnsafe(uploadKey.length + indexBytes);
  bytes.set(uploadKey, 0);
  bytes.writeUInt32BE(index, uploadKey.length);
  return bytes;
}

/** The inverse of {@link chunkKeyBytes}; shares no memory with `bytes`. @returns undefined if it is invalid */
export function chunkKeyOf(bytes: Uint8Array): ChunkKey | undefined {
  const key = Buffer.from(bytes);
  const uploadKey = uploadPartOf(key);
  const upload = uploadKeyOf(uploadKey);
  if (!upload) return undefined;
  const chunk = { ...upload, index: key.readUInt32BE(uploadKey.length) };
  if (!isShardKey(key)) return chunk;
  const [data = 0, parity = 0, number = 0] = key.subarray(-shardIdBytes);
  return { ...chunk, shard: { data, parity, number } };
}

export function isShardKey(chunkKey: Uint8Array): boolean {
  const ownerEnd = chunkKey.indexOf(0, bucketBytes) + nulBytes;
  return chunkKey.length === ownerEnd + uploadIdBytes + indexBytes + shardIdBytes;
}

/** The number of data and parity shards in the scheme of a shard. */
export function schemeWidthOf(shardKey: Buffer): number {
  const at = shardKey.length - shardIdBytes;
  return shardKey.readUInt8(at) + shardKey.readUInt8(at + 1);
}

/** The bucket of any of these keys. */
export function bucketPartOf(key: Buffer): BucketId {
  return bucketId(key.readUInt32BE(0));
}

/** @returns undefined if the key is invalid */
export function uploadKeyOf(key: Buffer): Pick<ChunkKey, "owner" | "upload"> | undefined {
  const ownerEnd = key.length - uploadIdBytes;
  const owner = ownerKeyOf(key.subarray(0, Math.max(0, ownerEnd)));
  return owner && { owner, upload: new Uint8Array(key.subarray(ownerEnd)) };
}

/** @returns undefined if the key is invalid */
export function ownerKeyOf(key: Buffer): FileOwner | undefined {
  const pathEnd = key.length - nulBytes;
  if (pathEnd <= bucketBytes || key[pathEnd] !== 0) return undefined;
  const bucket = key.readUInt32BE(0);
  if (bucket === 0) return undefined;
  return { bucket: bucketId(bucket), path: key.toString("utf8", bucketBytes, pathEnd) };
}

/** The upload prefix of a chunk key. */
export function uploadPartOf(chunkKey: Buffer): Buffer {
  return chunkKey.subarray(0, Math.max(0, chunkKey.length - indexBytes - (isShardKey(chunkKey) ? shardIdBytes : 0)));
}

/** The key of the chunk that a copy or shard belongs to. */
export function indexedPartOf(pieceKey: Buffer): Buffer {
  return isShardKey(pieceKey) ? pieceKey.subarray(0, -shardIdBytes) : pieceKey;
}

/** The owner prefix of an upload key. */
export function ownerPartOf(uploadKey: Buffer): Buffer {
  return uploadKey.subarray(0, uploadKey.length - uploadIdBytes);
}

/** The owner of the chunks that a record names. Those of an older version belong to its file. */
export function ownerOfRecord(bucket: BucketId, path: string): FileOwner {
  return isTwinBucketId(bucket) ? { bucket: bucketOfTwin(bucket), path: parseEntryPath(path).path } : { bucket, path };
}

/** An upload id as used in messages, logs and lookups: 32 hexadecimal digits. */
export function uploadName(upload: Uint8Array): string {
  return upload.toHex();
}
