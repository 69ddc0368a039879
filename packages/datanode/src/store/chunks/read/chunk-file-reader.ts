import { Buffer } from "node:buffer";
import { blockBytes, bulkPieceBytesMax, combineCrc32c, type ContentFiles, QuorumError } from "@quorumfs/core";
import { alignedBuffers, crc32c } from "@quorumfs/platform";
import { GenerationCache } from "../../records/generation-cache.js";
import {
  blocksIn,
  type ChunkFooter,
  contentInFooter,
  footerBytes,
  footerBytesOf,
  keyInFooter,
  openFooter,
  tailBytes,
} from "../chunk-file.js";
import type { ChunkRow } from "../chunk-rows.js";
import type { ChunkContent, StoredPiece } from "../chunk.js";

/** Maximum cached footers, about 600 bytes each: enough for 32 GiB of chunks. */
const footersMax = 8192;

/** A chunk as its row describes it. */
export interface StoredChunk {
  readonly keyBytes: Uint8Array;
  readonly row: ChunkRow;
}

export interface ReadMode {
  readonly pieceBytes: number;
  readonly bypassCache: boolean;
}

/** Reads chunk files, and returns only data that matches its checksum. */
export class ChunkFileReader {
  readonly #files: ContentFiles;
  /** Keyed by place. Files never change, and disk damage is detected when their blocks are read. */
  readonly #footers = new GenerationCache<string, ChunkFooter>({ entriesMax: footersMax });

  constructor(files: ContentFiles) {
    this.#files = files;
  }

  /** @returns undefined if the file is gone, damaged, or not this chunk's */
  async footerOf({ keyBytes, row }: StoredChunk, bypassCache = false): Promise<ChunkFooter | undefined> {
    const cached = this.#footers.get(row.place);
    if (cached) return cached;
    // Read one extra byte, because a file that has grown is damaged too.
    const target = Buffer.allocUnsafe(footerBytes({ size: row.size, keyBytes: keyBytes.length }) + 1);
    const length = await this.#read(row.place, row.size, target, bypassCache);
    const footer = openFooter(keyBytes, row.size, target.subarray(0, length));
    if (footer?.checksum !== row.checksum) return undefined;
    this.#footers.set(row.place, footer);
    return footer;
  }

  /** Reads as many blocks from `start` as fit into a piece. @returns undefined if they are damaged */
  async piece(chunk: StoredChunk, start: number, end: number, mode: ReadMode): Promise<StoredPiece | undefined> {
    const footer = await this.footerOf(chunk, mode.bypassCache);
    if (!footer) return undefined;
    const { place, size } = chunk.row;
    const bytes = Math.min(size - start, Math.ceil((end - start) / blockBytes) * blockBytes, mode.pieceBytes);
    const data = alignedBuffers.take(bytes);
    const release = once(() => alignedBuffers.giveBack(data));
    const isComplete = (await this.#read(place, start, data, mode.bypassCache)) === bytes;
    const checksums = isComplete ? checkedBlocks(data, footer, start) : undefined;
    if (checksums) return { offset: start, data, checksums, chunkChecksums: footer.blocks, release };
    release();
    return undefined;
  }

  /** Verifies a whole chunk and its footer. By default, reads from the disk and not from the page cache. */
  async isIntact(chunk: StoredChunk, { bypassCache = true } = {}): Promise<boolean> {
    const { place, size, checksum } = chunk.row;
    const fileBytes = size + footerBytes({ size, keyBytes: chunk.keyBytes.length });
    this.#footers.delete(place);
    // Check by name: a file that was deleted externally can still be read through an open handle.
    if ((await this.#sizeOf(place)) !== fileBytes) return false;
    let combinedChecksum = 0;
    for (let start = 0; start < size;) {
      const piece = await this.piece(chunk, start, size, { pieceBytes: bulkPieceBytesMax, bypassCache });
      if (!piece) return false;
      for (const [block, blockChecksum] of piece.checksums.entries()) {
        combinedChecksum = combineCrc32c(
          combinedChecksum,
          blockChecksum,
          Math.min(blockBytes, piece.data.length - block * blockBytes),
        );
      }
      start += piece.data.length;
      piece.release?.();
    }
    return combinedChecksum === checksum;
  }

  /** What a file's footer says. @returns undefined if the file is damaged or not a chunk */
  async identify(place: string): Promise<{ readonly key: Buffer; readonly content: ChunkContent } | undefined> {
    const fileBytes = (await this.#sizeOf(place)) ?? 0;
    const tail = Buffer.alloc(tailBytes);
    await this.#read(place, Math.max(0, fileBytes - tailBytes), tail);
    const length = footerBytesOf(tail);
    if (length === undefined || length > fileBytes) return undefined;
    const footer = Buffer.alloc(length);
    await this.#read(place, fileBytes - length, footer);
    const key = keyInFooter(footer);
    return key && { key, content: contentInFooter(footer) };
  }

  forget(place: string): void {
    this.#footers.delete(place);
  }

  async #read(place: string, offset: number, target: Uint8Array, bypassCache = false): Promise<number> {
    return (await unlessUnreadable(this.#files.read(place, offset, target, { bypassCache }))) ?? 0;
  }

  #sizeOf(place: string): Promise<number | undefined> {
    return unlessUnreadable(this.#files.size(place));
  }
}

/** An unreadable sector counts as a missing file, so the reader turns to another replica. */
async function unlessUnreadable<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof QuorumError && error.code === "corrupt") return undefined;
    throw error;
  }
}

/** @returns the checksums of the blocks from `start` on; undefined if any block fails its checksum */
function checkedBlocks(data: Uint8Array, footer: ChunkFooter, start: number): readonly number[] | undefined {
  const first = start / blockBytes;
  const checksums: number[] = [];
  for (let block = 0; block < blocksIn(data.length); block += 1) {
    const checksum = crc32c(data.subarray(block * blockBytes, (block + 1) * blockBytes));
    if (checksum !== footer.blocks[first + block]) return undefined;
    checksums.push(checksum);
  }
  return checksums;
}

function once(action: () => void): () => void {
  let done = false;
  return () => {
    if (!done) action();
    done = true;
  };
}
