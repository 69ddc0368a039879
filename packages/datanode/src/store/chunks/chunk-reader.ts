import { Buffer } from "node:buffer";
import {
  blockBytes,
  bulkFragmentBytesMax,
  checksumOfBlocks,
  type ContentFiles,
  GenerationCache,
  invalidArgument,
  QuorumError,
} from "@quorumfs/core";
import { alignedBuffers, crc32c, pageBytes, plainBuffers } from "@quorumfs/platform";
import type { ChunkDamage } from "./chunk-damage.js";
import {
  blocksIn,
  type ChunkFooter,
  contentInFooter,
  footerBytes,
  footerBytesOf,
  keyInFooter,
  openFooter,
  tailBytes,
} from "./chunk-file.js";
import type { ChunkIndex } from "./chunk-index.js";
import { type ChunkKey, chunkKeyBytes, uploadPartOf } from "./chunk-key.js";
import type { ChunkRow } from "./chunk-rows.js";
import type { ChunkContent, StoredFragment } from "./chunk.js";
import type { CachePolicy } from "./cache-policy.js";

/** Maximum cached footers, about 600 bytes each: enough for 32 GiB of chunks. */
const footersMax = 8192;

export interface ChunkReaderOptions {
  readonly index: ChunkIndex;
  readonly files: ContentFiles;
  readonly damage: ChunkDamage;
  readonly cache: CachePolicy;
  /** Called when a retired upload is read, to postpone its deletion. */
  readonly onUse: (uploadKey: Buffer) => void;
  /** Takes the chunk out of the quarantine. @returns whether it was there */
  readonly adopt: (key: ChunkKey) => Promise<boolean>;
}

/** A chunk as its row describes it. */
interface StoredChunk {
  readonly keyBytes: Buffer;
  readonly row: ChunkRow;
}

interface Range {
  readonly offset: number;
  readonly length: number;
}

interface FragmentOptions {
  readonly fragmentBytes: number;
  readonly isUnverified?: boolean;
}

/** A read that is under way. */
interface Cursor extends FragmentOptions {
  readonly keyBytes: Buffer;
  row: ChunkRow;
  /** Where the next fragment begins. */
  start: number;
  readonly end: number;
  readonly bypassCache: boolean;
  /** Called if the file is damaged or gone. Returns the row to go on with, or throws. */
  readonly onDamage: (row: ChunkRow) => ChunkRow;
}

type NextFragment = IteratorResult<StoredFragment, undefined>;
const noMoreFragments = Promise.resolve<NextFragment>({ done: true, value: undefined });

/** Reads chunks, checks them against their checksums, and reports the damage that it finds. */
export class ChunkReader {
  readonly #options: ChunkReaderOptions;
  /** Keyed by place. Files never change, and disk damage is detected when their blocks are read. */
  readonly #footers = new GenerationCache<string, ChunkFooter>({ entriesMax: footersMax });

  constructor(options: ChunkReaderOptions) {
    this.#options = options;
  }

  /** See `ChunkStore.read`. */
  read(key: ChunkKey, range: Range, options: FragmentOptions): AsyncIterableIterator<StoredFragment> {
    const { index, adopt } = this.#options;
    const keyBytes = chunkKeyBytes(key);
    let cursor: Cursor | undefined;
    const first = () => this.#nextFragment(() => (cursor = this.#cursorFor(key, keyBytes, range, options)));
    const begin = () => (index.chunk(keyBytes) ? first() : adopt(key).then(first));
    const fragments: AsyncIterableIterator<StoredFragment> = {
      [Symbol.asyncIterator]: () => fragments,
      next: () => {
        if (!cursor) return index.tables.chunks.prefetcher?.keys([keyBytes])?.then(begin) ?? begin();
        return cursor.start < cursor.end ? this.#nextFragment(cursor) : noMoreFragments;
      },
    };
    return fragments;
  }

  /** See `ChunkStore.verify`. */
  async verify(key: ChunkKey): Promise<"intact" | "damaged" | "gone"> {
    const { index, damage, adopt } = this.#options;
    const keyBytes = chunkKeyBytes(key);
    for (;;) {
      const row = index.chunk(keyBytes);
      if (row === undefined) return "gone";
      if (row !== "damaged" && (await this.#isIntactEverywhere({ keyBytes, row }))) {
        damage.forget(keyBytes);
        return "intact";
      }
      const currentRow = index.chunk(keyBytes);
      if (currentRow === undefined) return "gone";
      if (!isReplaced(row, currentRow)) {
        damage.report(key, keyBytes);
        return (await adopt(key)) ? "intact" : "damaged";
      }
    }
  }

  /** Verifies a whole file and its footer. By default, reads from the disk and not from the page cache. */
  async isIntact({ keyBytes, row }: StoredChunk, { bypassCache = true } = {}): Promise<boolean> {
    const { place, size, checksum } = row;
    this.#footers.delete(place);
    // Check by name: a file that was deleted externally can still be read through an open handle.
    const fileBytes = await this.#options.files.size(place).catch(unlessUnreadable);
    if (fileBytes !== size + footerBytes({ size, keyBytes: keyBytes.length })) return false;
    const onDamage = (): never => {
      throw new QuorumError({ code: "corrupt", message: "the file is damaged" });
    };
    const cursor = { keyBytes, row, start: 0, end: size, fragmentBytes: bulkFragmentBytesMax, bypassCache, onDamage };
    const blocks: number[] = [];
    while (cursor.start < size) {
      const fragment = (await this.#nextFragment(cursor).catch(unlessUnreadable))?.value;
      if (!fragment) return false;
      blocks.push(...fragment.checksums);
      fragment.release?.();
    }
    return checksumOfBlocks({ size, blocks }) === checksum;
  }

  /** @returns undefined unless the file is there, and has this chunk's footer */
  async footerOf(chunk: StoredChunk): Promise<ChunkFooter | undefined> {
    return this.#footers.get(chunk.row.place) ?? (await this.#readFooter(chunk, false).catch(unlessUnreadable));
  }

  /** What a file's footer says. @returns undefined if the file is damaged or not a chunk */
  async identify(place: string): Promise<{ readonly key: Buffer; readonly content: ChunkContent } | undefined> {
    const { files } = this.#options;
    const fileBytes = (await files.size(place).catch(unlessUnreadable)) ?? 0;
    const tail = Buffer.alloc(tailBytes);
    await files.read(place, Math.max(0, fileBytes - tailBytes), tail).catch(unlessUnreadable);
    const length = footerBytesOf(tail);
    if (length === undefined || length > fileBytes) return undefined;
    const footer = Buffer.alloc(length);
    await files.read(place, fileBytes - length, footer).catch(unlessUnreadable);
    const key = keyInFooter(footer);
    return key && { key, content: contentInFooter(footer) };
  }

  forget(place: string): void {
    this.#footers.delete(place);
  }

  /**
   * If a reader has reported damage, also checks through the page cache: the damage may exist only there, and only a
   * new file clears it.
   */
  async #isIntactEverywhere(chunk: StoredChunk): Promise<boolean> {
    if (!(await this.isIntact(chunk))) return false;
    return !this.#options.damage.has(chunk.keyBytes) || (await this.isIntact(chunk, { bypassCache: false }));
  }

  /** @throws QuorumError `not_found`, `corrupt`, `invalid_argument` */
  #cursorFor(
    key: ChunkKey,
    keyBytes: Buffer,
    { offset, length }: Range,
    { fragmentBytes, isUnverified = false }: FragmentOptions,
  ): Cursor {
    const row = this.#rowOf(key, keyBytes);
    const { size, place } = row;
    if (offset >= size) throw invalidArgument(`the chunk has ${size} bytes, so it has none at offset ${offset}`);
    const end = length === 0 ? size : Math.min(size, offset + length);
    const start = offset - (offset % blockBytes);
    // Use the page cache at the start of a file and after a seek: the reader is waiting, and may not want the rest.
    const isStreaming = key.index > 0 && start === 0 && end >= bulkFragmentBytesMax;
    const onDamage = (readRow: ChunkRow): ChunkRow => {
      const currentRow = this.#rowOf(key, keyBytes);
      if (isReplaced(readRow, currentRow)) return currentRow;
      throw this.#options.damage.report(key, keyBytes);
    };
    const bypassCache = isStreaming && this.#options.cache.isFirstUse(place);
    return { keyBytes, row, start, end, fragmentBytes, isUnverified, bypassCache, onDamage };
  }

  /** @throws QuorumError `not_found`, `corrupt` */
  #rowOf(key: ChunkKey, keyBytes: Buffer): ChunkRow {
    const { index, damage, onUse } = this.#options;
    const row = index.chunk(keyBytes);
    if (row === undefined)
      throw new QuorumError({ code: "not_found", message: "this DataNode does not have the chunk" });
    if (row === "damaged") throw damage.report(key, keyBytes);
    if (row.retiredAtMs > 0) onUse(uploadPartOf(keyBytes));
    return row;
  }

  /** Reads as many blocks as fit into a fragment. A footer that follows them comes with the same system call. */
  async #nextFragment(source: Cursor | (() => Cursor)): Promise<NextFragment> {
    const cursor = typeof source === "function" ? source() : source;
    const { keyBytes, start, end, fragmentBytes, bypassCache } = cursor;
    // Only plain buffers can move to the gateway's thread.
    const pool = bypassCache ? alignedBuffers : plainBuffers;
    for (; ; cursor.row = cursor.onDamage(cursor.row)) {
      const { place, size } = cursor.row;
      const bytes = Math.min(size - start, Math.ceil((end - start) / blockBytes) * blockBytes, fragmentBytes);
      let footer = this.#footers.get(place);
      const withFooter = !footer && start + bytes === size;
      const enoughBytes = withFooter ? bytes + footerBytes({ size, keyBytes: keyBytes.length }) : bytes;
      // Read beyond the footer, because a file that has grown is damaged too. Direct I/O needs whole pages.
      const target = pool.take(withFooter ? Math.ceil((enoughBytes + 1) / pageBytes) * pageBytes : bytes);
      const release = once(() => pool.giveBack(target));
      try {
        if (!withFooter) footer ??= await this.#readFooter(cursor, bypassCache);
        const length = (await this.#options.files.read(place, start, target, { bypassCache, enoughBytes })) ?? 0;
        if (withFooter) footer = this.#openFooter(cursor, target.subarray(bytes, length));
        const data = target.subarray(0, bytes);
        const checksums =
          footer && length === enoughBytes && (cursor.isUnverified ? [] : checkedBlocks(data, footer, start));
        if (footer && checksums) {
          cursor.start += bytes;
          return { value: { offset: start, data, checksums, chunkChecksums: footer.blocks, release } };
        }
      } catch (error) {
        unlessUnreadable(error);
      }
      release();
    }
  }

  #readFooter(chunk: StoredChunk, bypassCache: boolean): Promise<ChunkFooter | undefined> {
    const { place, size } = chunk.row;
    const enoughBytes = footerBytes({ size, keyBytes: chunk.keyBytes.length });
    const target = Buffer.allocUnsafe(enoughBytes + 1);
    return this.#options.files
      .read(place, size, target, { bypassCache, enoughBytes })
      .then((length = 0) => this.#openFooter(chunk, target.subarray(0, length)));
  }

  /** @returns undefined if the footer is damaged, or not this chunk's */
  #openFooter({ keyBytes, row }: StoredChunk, bytes: Buffer): ChunkFooter | undefined {
    const footer = openFooter(keyBytes, row.size, bytes);
    if (footer?.checksum !== row.checksum) return undefined;
    this.#footers.set(row.place, footer);
    return footer;
  }
}

/** An unreadable sector counts as a missing file, so the reader turns to another replica. Throws any other error. */
function unlessUnreadable(error: unknown): undefined {
  if (error instanceof QuorumError && error.code === "corrupt") return undefined;
  throw error;
}

/** Whether a repair replaced the chunk during the read. Retries are finite, since repairs are verified first. */
function isReplaced(row: ChunkRow | "damaged", currentRow: ChunkRow | "damaged"): boolean {
  return currentRow !== "damaged" && (row === "damaged" || row.place !== currentRow.place);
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
