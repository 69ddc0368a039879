/**
 * Digests of the pieces that this node keeps, by which the holders of a partition find where they differ (PROTOCOL.md,
 * "Keeping chunks in place"). The table `chunk-digests` orders those pieces by their place in the digests, so that a
 * difference is listed without a scan of the store. Part of the storage format:
 *
 *     group (u32, high byte first), 8 bytes of the SHA-256 of the chunk's key, the piece's key → nothing
 *
 * A group is a partition under one scheme. The hash leaves out the shard's number, so all holders of a group have the
 * same digests. Its first byte is the sub-range. The table follows from the other rows, and can be rebuilt from them.
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { type Scheme, subRangeDigestsBytes, type Table } from "@quorumfs/core";
import { type ChunkKey, chunkKeyBytes, chunkKeyOf } from "./chunk-key.js";
import { pageOf, prefixRange } from "./row-range.js";

const groupBytes = 4;
export const digestBytes = 8;
const noDigests = Buffer.alloc(subRangeDigestsBytes + digestBytes);

/** @param scheme undefined for copies */
export function groupOf(scheme: Scheme | undefined, partition: number): number {
  return (scheme ? scheme.data * 2 ** 24 + scheme.parity * 2 ** 16 : 0) + partition;
}

export function pieceOfEntry(entry: Buffer): Buffer {
  return entry.subarray(groupBytes + digestBytes);
}

export class KeptDigests {
  readonly #table: Table;
  readonly #partitionOf: (upload: Uint8Array, index: number) => number;
  /** By group: the digest of each sub-range, followed by that of the whole group. */
  readonly #digests = new Map<number, Buffer>();

  constructor(table: Table, partitionOf: (upload: Uint8Array, index: number) => number) {
    this.#table = table;
    this.#partitionOf = partitionOf;
  }

  /** The key under which a piece is listed; undefined if the piece's key is invalid. */
  entryOf(pieceKey: Buffer): Buffer | undefined {
    const piece = chunkKeyOf(pieceKey);
    if (!piece) return undefined;
    const group = Buffer.allocUnsafe(groupBytes);
    group.writeUInt32BE(groupOf(piece.shard, this.#partitionOf(piece.upload, piece.index)));
    const hash = createHash("sha256").update(chunkKeyBytes({ ...piece, shard: undefined }));
    return Buffer.concat([group, hash.digest().subarray(0, digestBytes), pieceKey]);
  }

  /** Call it once when an entry is added or loaded, and once when it is removed. */
  toggle(entry: Buffer): void {
    if (entry.length < groupBytes + digestBytes) return;
    const group = entry.readUInt32BE(0);
    const digests = this.#digests.get(group) ?? Buffer.from(noDigests);
    this.#digests.set(group, digests);
    for (const offset of [entry.readUInt8(groupBytes) * digestBytes, subRangeDigestsBytes]) {
      for (let at = 0; at < digestBytes; at += 4) {
        digests.writeInt32LE(digests.readInt32LE(offset + at) ^ entry.readInt32LE(groupBytes + at), offset + at);
      }
    }
  }

  digestOf(group: number): Buffer {
    return Buffer.from((this.#digests.get(group) ?? noDigests).subarray(subRangeDigestsBytes));
  }

  subRangesOf(group: number): Buffer {
    return Buffer.from((this.#digests.get(group) ?? noDigests).subarray(0, subRangeDigestsBytes));
  }

  /** A disk with ten million chunks in eight partitions has 5,000 in a sub-range. */
  chunksIn(group: number, subRange: number): readonly ChunkKey[] {
    const prefix = Buffer.allocUnsafe(groupBytes + 1);
    prefix.writeUInt8(subRange, prefix.writeUInt32BE(group));
    if (!this.#digests.has(group)) return [];
    return pageOf(this.#table, prefixRange(prefix), Infinity).flatMap(({ key }) => {
      const piece = chunkKeyOf(pieceOfEntry(key));
      return piece ? [{ owner: piece.owner, upload: piece.upload, index: piece.index }] : [];
    });
  }
}
