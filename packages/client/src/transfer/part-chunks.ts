/**
 * Where the chunks of a part are placed. All parts of an upload share its 2^31 indices. Each number has a region of its
 * own, so that parts can be sent in any order; within it a part begins at random, so that one that is sent again, with
 * other content, does not collide with the earlier one's immutable chunks.
 *
 * A part is described in a few hundred bytes, however large it is: up to 64 checksums are in the description itself,
 * and more of them in a chunk after the others.
 */
import { assert, chunkBytesMax, type Extent, firstPageIndex, type Random } from "@quorumfs/core";
import type { UploadedPart } from "../model/uploaded-part.js";
import { notAsStored, partBytesMax, partNumberMax } from "./part-checks.js";

/** The most checksums that fit in a part's description: enough for 256 MiB. */
const listedMax = 64;
const indicesPerPart = Math.floor(firstPageIndex / partNumberMax);
const chunksPerPartMax = partBytesMax / chunkBytesMax;
const wordBytes = 4;

/** Where the next part of this number begins. */
export function firstIndexOf(number: number, random: Random): number {
  // The chunk with the checksums has to fit in, too.
  const starts = indicesPerPart - chunksPerPartMax - 1;
  return (number - 1) * indicesPerPart + Math.floor(random.fraction() * starts);
}

/** A decoded description: the part's chunks, or the location of their checksums. */
export type PartChunks =
  | { readonly kind: "none" }
  | { readonly kind: "listed"; readonly extent: Extent }
  | { readonly kind: "elsewhere"; readonly list: Extent; readonly open: (list: Uint8Array) => Extent };

/** @returns the bytes that have to be stored behind the part's chunks; undefined if the description has room for them */
export function listOf(extent: Extent): Uint8Array | undefined {
  return extent.checksums.length > listedMax ? wordsToBytes(extent.checksums) : undefined;
}

/** @param list the chunk with what {@link listOf} has returned */
export function describeChunks(extent: Extent | undefined, list: Extent | undefined): string {
  if (!extent) return "";
  const checksums = list?.checksums ?? extent.checksums;
  assert(checksums.length <= listedMax, "the description of a part has no room for its checksums");
  return wordsToBytes([extent.first, ...checksums]).toString("base64url");
}

/** @throws QuorumError `invalid_argument` if this does not describe a stored part */
export function chunksOfPart(part: UploadedPart, upload: Uint8Array): PartChunks {
  const { number, size, chunks } = part;
  const count = Math.ceil(size / chunkBytesMax);
  const isListed = count <= listedMax;
  const [first = 0, ...checksums] = bytesToWords(Buffer.from(chunks, "base64url"));
  const isWhole = size === 0 ? chunks === "" : checksums.length === (isListed ? count : 1);
  const start = (number - 1) * indicesPerPart;
  if (!isWhole || (size > 0 && (first < start || first + count >= start + indicesPerPart))) throw notAsStored(number);
  if (size === 0) return { kind: "none" };
  const extentOf = (all: readonly number[]): Extent => {
    const lastBytes = size - (count - 1) * chunkBytesMax;
    return { upload, first, chunkBytes: chunkBytesMax, lastBytes, checksums: all };
  };
  if (isListed) return { kind: "listed", extent: extentOf(checksums) };
  const listBytes = count * wordBytes;
  const list = { upload, first: first + count, chunkBytes: listBytes, lastBytes: listBytes, checksums };
  return { kind: "elsewhere", list, open: (bytes) => extentOf(bytesToWords(bytes)) };
}

function wordsToBytes(words: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(words.length * wordBytes);
  for (const [index, word] of words.entries()) bytes.writeUInt32BE(word, index * wordBytes);
  return bytes;
}

function bytesToWords(bytes: Uint8Array): number[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return Array.from({ length: Math.floor(bytes.length / wordBytes) }, (_, index) => view.getUint32(index * wordBytes));
}
