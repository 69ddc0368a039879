/**
 * A chunk's file: the raw bytes, followed by a footer with their checksums. Part of the storage format; numbers are
 * little-endian.
 *
 *     the bytes
 *     u32 CRC-32C of each block of 64 KiB (the last one is shorter)
 *     the chunk's key (`chunk-key.ts`): detects a misplaced file, and identifies one whose row is lost
 *      0  u32  size of the bytes        4  u32  CRC-32C of all of them
 *      8  u32  length of the key       12  u32  format, 1
 *     16  u32  CRC-32C of the footer up to here, the checksums of the blocks and the key included
 *     20  "QFSCHUNK"
 *
 * The footer comes last, so that a chunk is written in one pass while its checksums are computed; its length follows
 * from the chunk's size, stored in its row, and from its key.
 */
import { Buffer } from "node:buffer";
import { blockBytes, chunkBytesMax } from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";

const format = 1;
const magic = Buffer.from("QFSCHUNK");
const checksumBytes = 4;
const tailOffsets = { size: 0, checksum: 4, keyBytes: 8, format: 12, footerChecksum: 16, magic: 20 } as const;

/** The part of a footer that has the same length in every file. */
export const tailBytes = tailOffsets.magic + magic.length;

/** Larger than any key. */
const keyBytesMax = 4096;

/** A verified footer. */
export interface ChunkFooter {
  readonly size: number;
  /** CRC-32C of the whole chunk. */
  readonly checksum: number;
  /** CRC-32C of each block. */
  readonly blocks: Uint32Array;
}

export function blocksIn(bytes: number): number {
  return Math.ceil(bytes / blockBytes);
}

export function footerBytes(chunk: { readonly size: number; readonly keyBytes: number }): number {
  return blocksIn(chunk.size) * checksumBytes + chunk.keyBytes + tailBytes;
}

export function encodeFooter(
  chunkKey: Uint8Array,
  footer: { readonly size: number; readonly checksum: number; readonly blocks: readonly number[] },
): Buffer {
  const { size, checksum, blocks } = footer;
  const bytes = Buffer.allocUnsafe(footerBytes({ size, keyBytes: chunkKey.length }));
  for (const [index, block] of blocks.entries()) bytes.writeUInt32LE(block, index * checksumBytes);
  bytes.set(chunkKey, blocks.length * checksumBytes);
  const tail = bytes.subarray(bytes.length - tailBytes);
  tail.writeUInt32LE(size, tailOffsets.size);
  tail.writeUInt32LE(checksum, tailOffsets.checksum);
  tail.writeUInt32LE(chunkKey.length, tailOffsets.keyBytes);
  tail.writeUInt32LE(format, tailOffsets.format);
  tail.writeUInt32LE(
    crc32c(bytes.subarray(0, bytes.length - tailBytes + tailOffsets.footerChecksum)),
    tailOffsets.footerChecksum,
  );
  tail.set(magic, tailOffsets.magic);
  return bytes;
}

/** Verifies a footer. @returns undefined if it is damaged or belongs to another chunk */
export function openFooter(chunkKey: Uint8Array, size: number, bytes: Buffer): ChunkFooter | undefined {
  if (bytes.length !== footerBytes({ size, keyBytes: chunkKey.length }) || !isIntact(bytes)) return undefined;
  const tail = bytes.subarray(bytes.length - tailBytes);
  if (tail.readUInt32LE(tailOffsets.size) !== size || !keyIn(bytes).equals(chunkKey)) return undefined;
  const blocks = new Uint32Array(blocksIn(size));
  for (let index = 0; index < blocks.length; index += 1) blocks[index] = bytes.readUInt32LE(index * checksumBytes);
  return { size, checksum: tail.readUInt32LE(tailOffsets.checksum), blocks };
}

/** The length of a footer, given its tail. @returns undefined if the tail is invalid */
export function footerBytesOf(tail: Buffer): number | undefined {
  if (tail.length !== tailBytes || !tail.subarray(tailOffsets.magic).equals(magic)) return undefined;
  const size = tail.readUInt32LE(tailOffsets.size);
  const keyBytes = tail.readUInt32LE(tailOffsets.keyBytes);
  return size <= chunkBytesMax && keyBytes <= keyBytesMax ? footerBytes({ size, keyBytes }) : undefined;
}

/** The key of the chunk whose footer this is. @returns undefined if it is damaged */
export function keyInFooter(bytes: Buffer): Buffer | undefined {
  return isIntact(bytes) ? keyIn(bytes) : undefined;
}

/** The size and checksum in a footer that is known to be intact. */
export function contentInFooter(bytes: Buffer): Pick<ChunkFooter, "size" | "checksum"> {
  const tail = bytes.subarray(bytes.length - tailBytes);
  return { size: tail.readUInt32LE(tailOffsets.size), checksum: tail.readUInt32LE(tailOffsets.checksum) };
}

function isIntact(bytes: Buffer): boolean {
  const tail = bytes.subarray(bytes.length - tailBytes);
  const checkedBytes = bytes.subarray(0, bytes.length - tailBytes + tailOffsets.footerChecksum);
  if (footerBytesOf(tail) !== bytes.length || tail.readUInt32LE(tailOffsets.format) !== format) return false;
  return crc32c(checkedBytes) === tail.readUInt32LE(tailOffsets.footerChecksum);
}

function keyIn(bytes: Buffer): Buffer {
  const end = bytes.length - tailBytes;
  return bytes.subarray(end - bytes.readUInt32LE(end + tailOffsets.keyBytes), end);
}
