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
import { hash as hashOf } from "node:crypto";
import { type Scheme, subRangeCount, type Table } from "@quorumfs/core";
import { type ChunkKey, chunkKeyBytes, chunkKeyOf } from "./chunk-key.js";
import { pageOf, prefixRange } from "./row-range.js";

const groupBytes = 4;
export const digestBytes = 8;

/** The unit in which digests are stored: those of 32 sub-ranges, followed by the number of their entries (i32). */
const subRangesPerSlice = 32;
const sliceCountOffset = subRangesPerSlice * digestBytes;
export const sliceBytes = sliceCountOffset + 4;
export const slicesPerGroup = subRangeCount / subRangesPerSlice;

const groupDigestOffset = slicesPerGroup * sliceBytes;
const noDigests = Buffer.alloc(groupDigestOffset + digestBytes);

/** An entry that is added (1) or removed (-1). */
export interface ToggledEntry {
  readonly entry: Buffer;
  readonly change: 1 | -1;
}

/** @param scheme undefined for copies */
export function groupOf(scheme: Scheme | undefined, partition: number): number {
  return (scheme ? scheme.data * 2 ** 24 + scheme.parity * 2 ** 16 : 0) + partition;
}

/** The key under which a piece is listed; undefined if the piece's key is invalid. */
export function digestEntryOf(
  pieceKey: Buffer,
  partitionOf: (upload: Uint8Array, index: number) => number,
): Buffer | undefined {
  const piece = chunkKeyOf(pieceKey);
  if (!piece) return undefined;
  const group = Buffer.allocUnsafe(groupBytes);
  group.writeUInt32BE(groupOf(piece.shard, partitionOf(piece.upload, piece.index)));
  const hash = hashOf("sha256", chunkKeyBytes({ ...piece, shard: undefined }), "buffer");
  return Buffer.concat([group, hash.subarray(0, digestBytes), pieceKey]);
}

export function pieceOfEntry(entry: Buffer): Buffer {
  return entry.subarray(groupBytes + digestBytes);
}

/** @returns undefined if the entry is damaged */
export function sliceOfEntry(entry: Buffer): { readonly group: number; readonly slice: number } | undefined {
  if (entry.length < groupBytes + digestBytes) return undefined;
  return { group: entry.readUInt32BE(0), slice: Math.floor(entry.readUInt8(groupBytes) / subRangesPerSlice) };
}

/** Applies an entry to its slice, and to the digest of something that contains the slice. */
export function toggleInSlice(
  target: { readonly slice: Buffer; readonly sum: Buffer },
  { entry, change }: ToggledEntry,
): void {
  const { slice, sum } = target;
  toggleDigest(slice, (entry.readUInt8(groupBytes) % subRangesPerSlice) * digestBytes, entry, groupBytes);
  slice.writeInt32LE(slice.readInt32LE(sliceCountOffset) + change, sliceCountOffset);
  toggleDigest(sum, 0, entry, groupBytes);
}

/** Adds a hash to the digest at `offset`, or removes it. */
export function toggleDigest(digests: Buffer, offset: number, hash: Buffer, hashOffset = 0): void {
  for (let at = 0; at < digestBytes; at += 4) {
    digests.writeInt32LE(digests.readInt32LE(offset + at) ^ hash.readInt32LE(hashOffset + at), offset + at);
  }
}

export class KeptDigests {
  readonly #table: Table;
  readonly #partitionOf: (upload: Uint8Array, index: number) => number;
  /** By group: its slices, followed by the digest of the whole group. */
  readonly #digests = new Map<number, Buffer>();

  constructor(table: Table, partitionOf: (upload: Uint8Array, index: number) => number) {
    this.#table = table;
    this.#partitionOf = partitionOf;
  }

  entryOf(pieceKey: Buffer): Buffer | undefined {
    return digestEntryOf(pieceKey, this.#partitionOf);
  }

  /** Call it once when an entry is added or loaded, and once when it is removed. */
  toggle(toggled: ToggledEntry): void {
    const found = sliceOfEntry(toggled.entry);
    if (found) toggleInSlice(this.#toChange(found.group, found.slice), toggled);
  }

  /** The slice itself, which the caller must not change. */
  sliceOf(group: number, slice: number): Buffer {
    return (this.#digests.get(group) ?? noDigests).subarray(slice * sliceBytes, (slice + 1) * sliceBytes);
  }

  /** Fills a slice that is still empty. */
  load(group: number, number: number, bytes: Buffer): void {
    const { slice, sum } = this.#toChange(group, number);
    slice.set(bytes);
    for (let at = 0; at < sliceCountOffset; at += digestBytes) toggleDigest(sum, 0, bytes, at);
  }

  /** The number of pieces that this node keeps in a group. */
  countOf(group: number): number {
    const digests = this.#digests.get(group) ?? noDigests;
    let count = 0;
    for (let at = sliceCountOffset; at < groupDigestOffset; at += sliceBytes) count += digests.readInt32LE(at);
    return count;
  }

  /** Whether the digests cover as many entries as the table has. */
  get isComplete(): boolean {
    return [...this.groups].reduce((sum, group) => sum + this.countOf(group), 0) === this.#table.count();
  }

  get groups(): Iterable<number> {
    return this.#digests.keys();
  }

  clear(): void {
    this.#digests.clear();
  }

  digestOf(group: number): Buffer {
    return Buffer.from((this.#digests.get(group) ?? noDigests).subarray(groupDigestOffset));
  }

  subRangesOf(group: number): Buffer {
    const slices = Array.from({ length: slicesPerGroup }, (_, slice) => this.sliceOf(group, slice));
    return Buffer.concat(slices.map((slice) => slice.subarray(0, sliceCountOffset)));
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

  #toChange(group: number, slice: number): { readonly slice: Buffer; readonly sum: Buffer } {
    const digests = this.#digests.getOrInsertComputed(group, () => Buffer.from(noDigests));
    return { slice: this.sliceOf(group, slice), sum: digests.subarray(groupDigestOffset) };
  }
}
