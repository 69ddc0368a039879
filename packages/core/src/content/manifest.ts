/**
 * A file above the inline limit consists of chunks, each written once by one upload. Its manifest lists them as
 * extents, which keeps the list short: an upload of 2 GiB is one extent with 512 checksums. Appending adds extents;
 * nothing is ever changed in place.
 */
import type { QuorumError } from "../errors.js";
import { invalidArgument } from "../errors/invalid-argument.js";
import { inlineBytesMax } from "../register/value.js";

/** The size of a chunk; the last chunk of an upload may be shorter. */
export const chunkBytesMax = 4 * 1024 * 1024;
/** The most chunk data in one message, over gRPC and on slow links. */
export const fragmentBytesMax = 256 * 1024;
/** The most chunk data in one message on a bulk connection. */
export const bulkFragmentBytesMax = 1024 * 1024;
/** Checksums of a stored chunk are kept per block, so that a range read verifies only what it touches. */
export const blockBytes = 64 * 1024;
/** The largest manifest that a record keeps; beyond it the extents go into pages, which are chunks themselves. */
export const manifestBytesMax = 1024 * 1024;
/** The largest file: 5 TiB. */
export const fileBytesMax = 5 * 1024 ** 4;
/** Manifest pages are numbered from here, so that they can share an upload id with their file's chunks. */
export const firstPageIndex = 0x8000_0000;

const uploadIdBytes = 16;

/** Consecutive chunks of one upload. Each has `chunkBytes`, except the last, which has `lastBytes`. */
export interface Extent {
  /** The 16-byte upload id. */
  readonly upload: Uint8Array;
  /** Index of the first chunk within its upload. */
  readonly first: number;
  readonly chunkBytes: number;
  readonly lastBytes: number;
  /** CRC-32C of each chunk, at least one. */
  readonly checksums: readonly number[];
}

export interface Manifest {
  /** The extents in the order of the file's bytes; empty if they are stored in `pages`. */
  readonly extents: readonly Extent[];
  /** Chunks whose concatenated bytes are an encoded manifest that holds the extents. */
  readonly pages?: Extent;
  /** The intermediate SHA-256 state after the last byte, in the format of the appender's library; empty if unknown. */
  readonly hashState: Uint8Array;
}

/** One chunk of a file. */
export interface ChunkRef {
  readonly upload: Uint8Array;
  readonly index: number;
  readonly bytes: number;
  /** CRC-32C. */
  readonly checksum: number;
  /** The chunk's offset in the file. */
  readonly fileOffset: number;
}

/** Chunks of one upload with consecutive indices. */
export interface ChunkRange {
  readonly upload: Uint8Array;
  readonly first: number;
  readonly count: number;
}

export function extentBytes(extent: Extent): number {
  return (extent.checksums.length - 1) * extent.chunkBytes + extent.lastBytes;
}

export function extentsBytes(extents: readonly Extent[]): number {
  return extents.reduce((sum, extent) => sum + extentBytes(extent), 0);
}

/** The chunks that a range of the file touches, in order. */
export function* chunksOf(
  extents: readonly Extent[],
  range: { readonly offset: number; readonly length: number },
): Generator<ChunkRef, void, undefined> {
  const end = range.offset + range.length;
  let { index, start } = seek(extents, range.offset);
  for (let extent = extents[index]; extent; extent = extents[++index]) {
    const { upload, first, chunkBytes, lastBytes, checksums } = extent;
    const bytes = extentBytes(extent);
    if (start >= end) return;
    // Skip the chunks before the range without iterating over them.
    const skippedChunks = Math.min(checksums.length, Math.max(0, Math.floor((range.offset - start) / chunkBytes)));
    for (let position = skippedChunks; position < checksums.length; position += 1) {
      const fileOffset = start + position * chunkBytes;
      if (fileOffset >= end) return;
      const size = position === checksums.length - 1 ? lastBytes : chunkBytes;
      if (fileOffset + size <= range.offset) continue;
      yield { upload, index: first + position, bytes: size, checksum: checksums[position] ?? 0, fileOffset };
    }
    start += bytes;
  }
}

/** Walking through this many extents is as fast as a search. */
const walkedExtentsMax = 32;
/** Where each extent ends in its file. */
const endsOfExtents = new WeakMap<readonly Extent[], Float64Array>();

/** An extent that starts at or shortly before `offset`. */
function seek(extents: readonly Extent[], offset: number): { readonly index: number; readonly start: number } {
  if (offset === 0 || extents.length <= walkedExtentsMax) return { index: 0, start: 0 };
  let total = 0;
  const ends = endsOfExtents.getOrInsertComputed(extents, () =>
    Float64Array.from(extents, (extent) => (total += extentBytes(extent))),
  );
  let [index, start] = [0, 0];
  for (let high = ends.length; index < high;) {
    const middle = (index + high) >>> 1;
    const end = ends[middle] ?? Infinity;
    if (end > offset) high = middle;
    else [index, start] = [middle + 1, end];
  }
  return { index, start };
}

/**
 * All chunks that are needed to read the file, including the manifest's pages.
 *
 * @param extents if the manifest has pages, the extents that were read from them
 */
export function chunkRangesOf(manifest: Manifest, extents: readonly Extent[] = manifest.extents): ChunkRange[] {
  const ranges: ChunkRange[] = [];
  for (const { upload, first, checksums } of manifest.pages ? [...extents, manifest.pages] : extents) {
    ranges.push({ upload, first, count: checksums.length });
  }
  return ranges;
}

/**
 * Validates a manifest; every entry point uses this check.
 *
 * @param size the size that the file claims to have
 * @throws QuorumError `invalid_argument`
 */
export function checkManifest(manifest: Manifest, size: number): void {
  const { extents, pages } = manifest;
  if (extents.length > 0 === (pages !== undefined)) throw malformed("it must have either extents or pages");
  for (const extent of pages ? [pages] : extents) checkExtent(extent);
  if (!Number.isSafeInteger(size) || size <= inlineBytesMax || size > fileBytesMax) {
    throw malformed(
      `a file stored in chunks must have more than ${inlineBytesMax} and at most ${fileBytesMax} bytes, not ${size}`,
    );
  }
  if (!pages && extentsBytes(extents) !== size) {
    throw malformed(`its chunks have ${extentsBytes(extents)} bytes, but the file has ${size}`);
  }
}

function checkExtent({ upload, first, chunkBytes, lastBytes, checksums }: Extent): void {
  if (upload.byteLength !== uploadIdBytes) throw malformed(`an upload id must have ${uploadIdBytes} bytes`);
  if (checksums.length === 0) throw malformed("an extent has no chunks");
  if (first + checksums.length > 2 ** 32) throw malformed("the index of a chunk is too high");
  if (chunkBytes < 1 || chunkBytes > chunkBytesMax) throw malformed(`a chunk must have 1 to ${chunkBytesMax} bytes`);
  if (lastBytes < 1 || lastBytes > chunkBytes) throw malformed("the last chunk of an extent is larger than the others");
}

function malformed(reason: string): QuorumError {
  return invalidArgument(`invalid manifest: ${reason}`);
}
