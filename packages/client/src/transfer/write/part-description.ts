/**
 * Assigns chunk indices to parts. All parts of an upload share its 2^31 indices. Each part number has its own range, so
 * that parts can be sent in any order. A part starts at a random index in that range, so that a resend with different
 * content does not collide with the earlier, immutable chunks.
 *
 * A part's description takes a few hundred bytes, however large the part is. It holds up to 64 checksums; a longer list
 * is stored in an extra chunk after the content.
 */
import {
  assert,
  chunkBytesMax,
  type Extent,
  firstPageIndex,
  type Random,
  fileBytesMax,
  invalidArgument,
  type QuorumError,
} from "@quorumfs/core";
import type { UploadedPart } from "../../model/uploaded-part.js";

const partNumberMax = 10_000;
export const partBytesMax = 5 * 1024 ** 3;
/** The largest part has grown by 640 KiB once it is encrypted. */
export const ciphertextPartBytesMax = partBytesMax + chunkBytesMax;
/** The most checksums that fit in a part's description: enough for 256 MiB. */
const inlineChecksumsMax = 64;
const indicesPerPart = Math.floor(firstPageIndex / partNumberMax);
const chunksPerPartMax = ciphertextPartBytesMax / chunkBytesMax;
const wordBytes = 4;

/** Picks a random first chunk index for a part with this number. */
export function firstIndexOf(number: number, random: Random): number {
  // Leave room for the chunk that holds the checksums.
  const startChoices = indicesPerPart - chunksPerPartMax - 1;
  return (number - 1) * indicesPerPart + Math.floor(random.fraction() * startChoices);
}

/** A decoded description: the part's chunks, or the location of their checksums. */
export type PartChunks =
  | { readonly kind: "none" }
  | { readonly kind: "inline"; readonly extent: Extent }
  | { readonly kind: "separate"; readonly list: Extent; readonly toExtent: (list: Uint8Array) => Extent };

/** @returns the checksum list to store after the part's chunks; undefined if it fits into the description */
export function checksumListOf(extent: Extent): Uint8Array | undefined {
  return extent.checksums.length > inlineChecksumsMax ? wordsToBytes(extent.checksums) : undefined;
}

/** @param list the chunk that holds the result of {@link checksumListOf} */
export function describeChunks(extent: Extent | undefined, list: Extent | undefined): string {
  if (!extent) return "";
  const checksums = list?.checksums ?? extent.checksums;
  assert(checksums.length <= inlineChecksumsMax, "the description of a part has no room for its checksums");
  return wordsToBytes([extent.first, ...checksums]).toString("base64url");
}

/** @throws QuorumError `invalid_argument` if this does not describe a stored part */
export function chunksOfPart(part: UploadedPart, upload: Uint8Array): PartChunks {
  const { number, size, chunks } = part;
  const count = Math.ceil(size / chunkBytesMax);
  const hasInlineChecksums = count <= inlineChecksumsMax;
  const [first = 0, ...checksums] = bytesToWords(Buffer.from(chunks, "base64url"));
  const isComplete = size === 0 ? chunks === "" : checksums.length === (hasInlineChecksums ? count : 1);
  const rangeStart = (number - 1) * indicesPerPart;
  if (!isComplete || (size > 0 && (first < rangeStart || first + count >= rangeStart + indicesPerPart)))
    throw alteredPartError(number);
  if (size === 0) return { kind: "none" };
  const extentOf = (all: readonly number[]): Extent => {
    const lastBytes = size - (count - 1) * chunkBytesMax;
    return { upload, first, chunkBytes: chunkBytesMax, lastBytes, checksums: all };
  };
  if (hasInlineChecksums) return { kind: "inline", extent: extentOf(checksums) };
  const listBytes = count * wordBytes;
  const list = { upload, first: first + count, chunkBytes: listBytes, lastBytes: listBytes, checksums };
  return { kind: "separate", list, toExtent: (bytes) => extentOf(bytesToWords(bytes)) };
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

/** @throws QuorumError `invalid_argument` */
export function checkPartNumber(number: number): void {
  if (Number.isInteger(number) && number >= 1 && number <= partNumberMax) return;
  throw invalidArgument(`a part number must be a whole number from 1 to ${partNumberMax}, got ${number}`);
}

/** Callers may have stored or altered the parts in the meantime. @throws QuorumError `invalid_argument` */
export function checkParts(name: string, parts: readonly UploadedPart[]): readonly UploadedPart[] {
  if (parts.length === 0 || parts.length > partNumberMax) {
    throw invalidArgument(`an upload must have 1 to ${partNumberMax} parts, got ${parts.length}`);
  }
  const seen = new Set<number>();
  let total = 0;
  for (const { number, size, etag, chunks, proof = "" } of parts) {
    checkPartNumber(number);
    if (seen.has(number)) throw invalidArgument(`part ${number} was given twice`);
    seen.add(number);
    const isValidSize = Number.isSafeInteger(size) && size >= 0 && size <= ciphertextPartBytesMax;
    if (!isValidSize || typeof chunks !== "string" || typeof proof !== "string" || !/^[0-9a-f]{64}$/.test(etag))
      throw alteredPartError(number);
    total += size;
  }
  if (total <= fileBytesMax) return parts;
  throw invalidArgument(`${name} would be ${total} bytes; the limit is ${fileBytesMax} bytes (5 TiB)`);
}

/**
 * A coordinator would refuse a part of another upload too. But if it is slow to answer, the client cannot tell that from
 * a completion whose chunks are gone since, and has to report an unknown outcome.
 *
 * @throws QuorumError `invalid_argument`
 */
export function checkOwnParts(uploadId: string, parts: readonly UploadedPart[]): void {
  const other = parts.find((part) => part.size > 0 && part.uploadId && part.uploadId !== uploadId.toLowerCase());
  if (other) throw invalidArgument(`part ${other.number} was stored for upload ${other.uploadId}, not for ${uploadId}`);
}

function alteredPartError(number: number): QuorumError {
  return invalidArgument(`part ${number} differs from the description that was returned when it was stored`);
}

export function partTooLargeError(number: number): QuorumError {
  return invalidArgument(`part ${number} is larger than ${partBytesMax} bytes (5 GiB)`);
}
