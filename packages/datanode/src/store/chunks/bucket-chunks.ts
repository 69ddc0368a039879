/** Counts the space that each bucket's chunks take on this node. `chunk-summary.ts` stores the counters. */
import type { Buffer } from "node:buffer";
import type { BucketId } from "@quorumfs/core";
import { footerBytes } from "./chunk-file.js";
import { schemeWidthOf } from "./chunk-key.js";
import type { ChunkRow } from "./chunk-rows.js";

/** The unit in which ext4, XFS, btrfs, APFS and tmpfs usually allocate. */
const allocationBytes = 4096;

export interface ChunkCounters {
  /** The size of the copies and shards that are not retired, and the disk space of their files. */
  readonly bytes: number;
  readonly diskBytes: number;
  /** The part of `bytes` that is copies. */
  readonly copyBytes: number;
  /** The content that the shards stand for: all shards of a chunk add up to its size. */
  readonly codedBytes: number;
  readonly retiredDiskBytes: number;
  /** The last retirement, by the wall clock; 0 if nothing is retired. */
  readonly retiredAtMs: number;
}

export const noCounters: ChunkCounters = {
  bytes: 0,
  diskBytes: 0,
  copyBytes: 0,
  codedBytes: 0,
  retiredDiskBytes: 0,
  retiredAtMs: 0,
};

/** The disk space of a piece's file. Encryption adds 0.02 %, which is left out. */
export function diskBytesOf(key: Buffer, { size }: ChunkRow): number {
  return Math.ceil((size + footerBytes({ size, keyBytes: key.length })) / allocationBytes) * allocationBytes;
}

export function codedBytesOf(key: Buffer, { whole }: ChunkRow): number {
  return whole ? Math.floor(whole.size / schemeWidthOf(key)) : 0;
}

/** Adds a piece to the counters, or takes it out. */
export function withPiece(counters: ChunkCounters, key: Buffer, row: ChunkRow, sign: 1 | -1): ChunkCounters {
  const diskBytes = sign * diskBytesOf(key, row);
  if (row.retiredAtMs > 0) {
    const retiredDiskBytes = counters.retiredDiskBytes + diskBytes;
    const retiredAtMs = retiredDiskBytes > 0 ? Math.max(counters.retiredAtMs, row.retiredAtMs) : 0;
    return { ...counters, retiredDiskBytes, retiredAtMs };
  }
  return {
    ...counters,
    bytes: counters.bytes + sign * row.size,
    diskBytes: counters.diskBytes + diskBytes,
    copyBytes: counters.copyBytes + (row.whole ? 0 : sign * row.size),
    codedBytes: counters.codedBytes + sign * codedBytesOf(key, row),
  };
}

export function isEmpty({ diskBytes, retiredDiskBytes }: ChunkCounters): boolean {
  return diskBytes === 0 && retiredDiskBytes === 0;
}

export type BucketChunks = Map<BucketId, ChunkCounters>;
