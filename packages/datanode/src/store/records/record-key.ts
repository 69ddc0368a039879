import { Buffer, isUtf8 } from "node:buffer";
import { assert, type BucketId, bucketId } from "@quorumfs/core";
import { keyAfter, prefixRange as rowsWithPrefix } from "../chunks/row-range.js";

/**
 * The key of a file's record: the bucket id, big-endian, then the path in UTF-8. Keys therefore sort by bucket, then by
 * the bytes of the path.
 */
export interface RecordKey {
  readonly bytes: Buffer;
  /** A hash of `bytes` that seeds the record's checksums, so a record under the wrong key reads as damaged. */
  readonly seed: number;
}

export interface FileId {
  readonly bucket: BucketId;
  readonly path: string;
}

/** Length of the bucket id at the start of a key. */
export const bucketBytes = 4;
const fnvOffset = 0x811c9dc5;
const fnvPrime = 0x01000193;

export function recordKey(bucket: BucketId, path: string): RecordKey {
  return rawKey(keyBytes(bucket, path));
}

/** A key as it is stored, which may be damaged. */
export function rawKey(bytes: Buffer): RecordKey {
  return { bytes, seed: keySeed(bytes) };
}

/** FNV-1a, which unlike a second CRC needs no native call. Part of the storage format. */
export function keySeed(key: Uint8Array): number {
  let hash = fnvOffset;
  for (let index = 0; index < key.length; index += 1) hash = Math.imul(hash ^ (key[index] ?? 0), fnvPrime);
  return hash >>> 0;
}

/** The file that has exactly this key. Undefined if none can have it, as after damage. */
export function fileOfKey(key: Buffer): FileId | undefined {
  if (key.length <= bucketBytes || key.readUInt32BE(0) === 0) return undefined;
  const path = pathOfKey(key);
  return path.includes("\ufffd") && !isUtf8(key.subarray(bucketBytes)) ? undefined : { bucket: bucketOfKey(key), path };
}

/** What any key reads as, for logs and reports. It may not lead back to the key. */
export function describeKey(key: Buffer): { readonly bucket: number; readonly path: string } {
  return { bucket: key.length < bucketBytes ? 0 : key.readUInt32BE(0), path: pathOfKey(key) };
}

/** Only for the key of an intact row; otherwise see {@link fileOfKey}. */
export function bucketOfKey(key: Buffer): BucketId {
  return bucketId(key.readUInt32BE(0));
}

export function pathOfKey(key: Buffer): string {
  return key.toString("utf8", bucketBytes);
}

/** A range of the record table, from `start` (inclusive) to the optional `end` (exclusive). */
export interface KeyRange {
  readonly start: Buffer;
  readonly end?: Buffer;
}

export const wholeRange: KeyRange = { start: Buffer.alloc(bucketBytes) };

/** The keys of a bucket whose paths begin with `prefix`. */
export function prefixRange(bucket: BucketId, prefix: string): KeyRange {
  return rowsWithPrefix(keyBytes(bucket, prefix));
}

/** The part of `range` after a path; all of it if the path precedes the range. */
export function rangeAfterPath(range: KeyRange, bucket: BucketId, path: string): KeyRange {
  return rangeAfterKey(range, keyBytes(bucket, path));
}

/** The part of `range` after all paths that begin with `prefix`, which must not be empty. */
export function rangeAfterPrefix(range: KeyRange, bucket: BucketId, prefix: string): KeyRange {
  const { end } = prefixRange(bucket, prefix);
  assert(end !== undefined, "UTF-8 has no byte 0xff, so there is a key after every prefix");
  return { ...range, start: end };
}

/** The part of `range` up to and including a path. */
export function rangeUpToPath(range: KeyRange, bucket: BucketId, path: string): KeyRange {
  const end = keyAfter(keyBytes(bucket, path));
  return range.end && Buffer.compare(range.end, end) <= 0 ? range : { ...range, end };
}

export function rangeAfterKey(range: KeyRange, key: Buffer): KeyRange {
  const next = keyAfter(key);
  return Buffer.compare(next, range.start) > 0 ? { ...range, start: next } : range;
}

function keyBytes(bucket: BucketId, path: string): Buffer {
  const bytes = Buffer.allocUnsafe(bucketBytes + Buffer.byteLength(path));
  bytes.writeUInt32BE(bucket, 0);
  bytes.write(path, bucketBytes, "utf8");
  return bytes;
}
