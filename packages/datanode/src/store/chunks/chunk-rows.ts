/**
 * The rows of the chunk store. Part of the storage format; numbers are little-endian. Each row begins with a CRC-32 of
 * what follows, started from a hash of its key, so that a row under the wrong key counts as damaged.
 *
 *     chunks          chunk   → u32 CRC, u32 size, u32 CRC-32C of the bytes, f64 retired at (wall ms; 0: live), place
 *                     shard   → the same, and before the place: u32 size of the whole chunk, u32 CRC-32C per block
 *     chunk-places    place   → the chunk's key (no CRC: it is compared with the chunk's row)
 *     chunk-retired   time (48 bits, high byte first), chunk → nothing: the chunks that are retired, oldest first
 *     chunk-leases    upload  → u32 CRC, f64 leased until (wall ms), f64 bytes of its chunks that are not retired,
 *                               and one more byte while the upload can be aborted (see `ChunkIndex.newUploads`),
 *                               and two more if the lease is short; or else the u48 id of an abort that has to wait
 *     chunk-kept      upload  → u32 CRC; in a bucket that may have shards, also f64 kept since (wall ms)
 *     chunk-owners    owner   → u32 CRC, ballot of the newest chosen version that this node knows
 *
 * `kept-digests.ts`, `chunk-summary.ts`, `shared-chunks.ts` and `tasks/` describe the other tables.
 *
 * An upload has a row in `chunk-leases` until a version references it, and in `chunk-kept` from then on. Few uploads
 * are leased at any time, so that table is quick to scan.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import type { Ballot } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { ballotAt, ballotBytes, writeBallot } from "../records/ballot-codec.js";
import { keySeed } from "../records/record-key.js";
import type { ChunkContent } from "./chunk.js";
import { blocksIn } from "./chunk-file.js";
import { isShardKey } from "./chunk-key.js";

/** The metadata of a stored chunk. */
export interface ChunkRow extends ChunkContent {
  /** When the chunk was retired, by the wall clock; 0 if it is not retired. */
  readonly retiredAtMs: number;
  /** Where the chunk's file is, as `ContentFiles` names it. */
  readonly place: string;
}

export interface LeaseRow {
  /** When the lease ends, by the wall clock. */
  readonly untilMs: number;
  /** Total size of the upload's chunks that are not retired. */
  readonly bytes: number;
  readonly abortable?: true;
  readonly abortId?: number;
  readonly isShort?: true | undefined;
}

export const abortIdBytes = 6;

const checksumBytes = 4;
const chunkOffsets = { size: 4, checksum: 8, retiredAt: 12, place: 20 } as const;
const leaseOffsets = { until: 4, bytes: 12, end: 20 } as const;
/** The number of bytes after `end` is the sum of these. */
const leaseFlags = { abortable: 1, isShort: 2 } as const;
const keptOffsets = { since: 4, end: 12 } as const;
const timeBytes = 6;
/** The largest 48-bit value. */
const timeMax = 2 ** 48 - 1;

export function encodeChunkRow(key: Uint8Array, row: ChunkRow): Buffer {
  const digest = row.whole ? [row.whole.size, ...row.whole.blocks] : [];
  const placeAt = chunkOffsets.place + digest.length * checksumBytes;
  const bytes = Buffer.allocUnsafe(placeAt + row.place.length);
  bytes.writeUInt32LE(row.size, chunkOffsets.size);
  bytes.writeUInt32LE(row.checksum, chunkOffsets.checksum);
  bytes.writeDoubleLE(row.retiredAtMs, chunkOffsets.retiredAt);
  for (const [at, word] of digest.entries()) bytes.writeUInt32LE(word, chunkOffsets.place + at * checksumBytes);
  bytes.write(row.place, placeAt, "latin1");
  return withChecksum(key, bytes);
}

/** @returns undefined if it is damaged */
export function openChunkRow(key: Uint8Array, bytes: Buffer): ChunkRow | undefined {
  if (bytes.length <= chunkOffsets.place || !isIntact(key, bytes)) return undefined;
  const size = bytes.readUInt32LE(chunkOffsets.size);
  const checksum = bytes.readUInt32LE(chunkOffsets.checksum);
  const retiredAtMs = bytes.readDoubleLE(chunkOffsets.retiredAt);
  if (!isShardKey(key)) return { size, checksum, retiredAtMs, place: bytes.toString("latin1", chunkOffsets.place) };
  const wholeSize = bytes.readUInt32LE(chunkOffsets.place);
  const blocks: number[] = [];
  let at = chunkOffsets.place + checksumBytes;
  for (let left = blocksIn(wholeSize); left > 0; left -= 1, at += checksumBytes) blocks.push(bytes.readUInt32LE(at));
  return { size, checksum, retiredAtMs, whole: { size: wholeSize, blocks }, place: bytes.toString("latin1", at) };
}

export function encodeLeaseRow(key: Uint8Array, row: LeaseRow): Buffer {
  const { abortable, isShort, abortId } = row;
  const flags = (abortable ? leaseFlags.abortable : 0) + (isShort ? leaseFlags.isShort : 0);
  const bytes = Buffer.alloc(leaseOffsets.end + (abortId === undefined ? flags : abortIdBytes));
  if (abortId !== undefined) bytes.writeUIntLE(abortId, leaseOffsets.end, abortIdBytes);
  bytes.writeDoubleLE(row.untilMs, leaseOffsets.until);
  bytes.writeDoubleLE(row.bytes, leaseOffsets.bytes);
  return withChecksum(key, bytes);
}

/** @returns undefined if it is damaged */
export function openLeaseRow(key: Uint8Array, value: Uint8Array): LeaseRow | undefined {
  const bytes = asBuffer(value);
  const flags = bytes.length - leaseOffsets.end;
  const hasFlags = flags >= 0 && flags <= leaseFlags.abortable + leaseFlags.isShort;
  const isAborted = bytes.length === leaseOffsets.end + abortIdBytes;
  if ((!hasFlags && !isAborted) || !isIntact(key, bytes)) return undefined;
  const row = { untilMs: bytes.readDoubleLE(leaseOffsets.until), bytes: bytes.readDoubleLE(leaseOffsets.bytes) };
  if (isAborted) return { ...row, abortId: bytes.readUIntLE(leaseOffsets.end, abortIdBytes) };
  const lease: LeaseRow = flags & leaseFlags.isShort ? { ...row, isShort: true } : row;
  return flags & leaseFlags.abortable ? { ...lease, abortable: true } : lease;
}

export function encodeKeptRow(key: Uint8Array, sinceMs?: number): Buffer {
  const bytes = Buffer.allocUnsafe(sinceMs === undefined ? checksumBytes : keptOffsets.end);
  if (sinceMs !== undefined) bytes.writeDoubleLE(sinceMs, keptOffsets.since);
  return withChecksum(key, bytes);
}

/** @returns when a version first referenced the upload, or 0 if the row has no time; undefined if it is damaged */
export function openKeptRow(key: Uint8Array, bytes: Buffer): number | undefined {
  if ((bytes.length !== checksumBytes && bytes.length !== keptOffsets.end) || !isIntact(key, bytes)) return undefined;
  return bytes.length === keptOffsets.end ? bytes.readDoubleLE(keptOffsets.since) : 0;
}

export function encodeOwnerRow(key: Uint8Array, version: Ballot): Buffer {
  const bytes = Buffer.allocUnsafe(checksumBytes + ballotBytes);
  writeBallot(bytes, checksumBytes, version);
  return withChecksum(key, bytes);
}

/** @returns undefined if it is damaged */
export function openOwnerRow(key: Uint8Array, bytes: Buffer): Ballot | undefined {
  if (bytes.length !== checksumBytes + ballotBytes || !isIntact(key, bytes)) return undefined;
  return ballotAt(bytes, checksumBytes);
}

/** Keys sort by retirement time. */
export function retiredKey(retiredAtMs: number, chunkKey: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(timeBytes + chunkKey.length);
  bytes.writeUIntBE(Math.min(Math.max(0, Math.floor(retiredAtMs)), timeMax), 0, timeBytes);
  bytes.set(chunkKey, timeBytes);
  return bytes;
}

export function openRetiredKey(bytes: Buffer): { readonly retiredAtMs: number; readonly chunkKey: Buffer } {
  return { retiredAtMs: bytes.readUIntBE(0, timeBytes), chunkKey: bytes.subarray(timeBytes) };
}

export function placeKey(place: string): Buffer {
  return Buffer.from(place, "latin1");
}

export function withChecksum(key: Uint8Array, bytes: Buffer): Buffer {
  bytes.writeUInt32LE(crc32(bytes.subarray(checksumBytes), keySeed(key)), 0);
  return bytes;
}

export function isIntact(key: Uint8Array, bytes: Buffer): boolean {
  return crc32(bytes.subarray(checksumBytes), keySeed(key)) === bytes.readUInt32LE(0);
}
