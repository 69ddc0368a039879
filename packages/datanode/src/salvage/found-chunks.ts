/**
 * Reads chunks without an index. The name of a chunk's file begins with a hash of its key, and its footer has the key
 * itself and the checksums of its blocks.
 */
import { Buffer } from "node:buffer";
import { assert, blockBytes, dataShardSpan, type Scheme, schemeName, sizeOfShard, widthOf } from "@quorumfs/core";
import { computeShards, crc32c } from "@quorumfs/platform";
import {
  type ChunkFooter,
  contentInFooter,
  footerBytes,
  footerBytesOf,
  keyInFooter,
  openFooter,
  tailBytes,
} from "../store/chunks/chunk-file.js";
import { type ChunkKey, chunkKeyBytes, chunkKeyOf } from "../store/chunks/chunk-key.js";
import { keyHashIn, keyHashOf } from "../store/chunks/chunk-name.js";
import type { ChunkContent } from "../store/chunks/chunk.js";
import { PackedEntries } from "./packed-entries.js";

/** An entry for a file: its name as bytes, the index of its origin, and whether it has been read. */
const entryOffsets = { origin: 32, isRead: 36, end: 37 } as const;
const usualName = /^[0-9a-f]{64}$/;

/** More than the longest footer. */
const footerBytesMax = 8192;

/** A directory of chunk files. */
export interface FoundSubdirectory {
  names(): readonly string[];
  /** The file, or only its end. What cannot be read comes back as zeros, or is left out. */
  read(name: string, options?: { readonly lastBytes: number }): Promise<Buffer>;
}

interface ChunkFile {
  readonly subdirectory: FoundSubdirectory;
  readonly name: string;
}

export interface IdentifiedFile extends ChunkContent {
  readonly name: string;
  readonly key: ChunkKey;
}

export interface ReadChunk {
  readonly bytes: Buffer;
  /** The offsets of the blocks that are lost. They hold zeros. */
  readonly lostBlocks: readonly number[];
}

export class FoundChunks {
  readonly #files = new PackedEntries(entryOffsets.end);
  /** One for each subdirectory, and one for each file whose name does not fit into its entry. */
  readonly #origins: { readonly subdirectory: FoundSubdirectory; readonly name?: string }[] = [];
  #schemes: Promise<readonly Scheme[]> | undefined;

  constructor(subdirectories: Iterable<FoundSubdirectory>) {
    for (const subdirectory of subdirectories) {
      const ofSubdirectory = this.#origins.push({ subdirectory }) - 1;
      for (const name of subdirectory.names()) {
        const [entry, isUsual] = [Buffer.alloc(entryOffsets.end), usualName.test(name)];
        entry.write(isUsual ? name : keyHashIn(name), "hex");
        entry.writeUInt32LE(
          isUsual ? ofSubdirectory : this.#origins.push({ subdirectory, name }) - 1,
          entryOffsets.origin,
        );
        this.#files.add(entry);
      }
    }
  }

  /** Returns a chunk from any copy, from its shards, or from the intact blocks of its copies. */
  async read(key: ChunkKey, { size, checksum }: ChunkContent): Promise<ReadChunk> {
    const keyBytes = chunkKeyBytes(key);
    const damagedCopies: Buffer[] = [];
    for (const file of this.#take(keyBytes)) {
      const stored = await file.subdirectory.read(file.name);
      const bytes = stored.subarray(0, size);
      if (bytes.length === size && crc32c(bytes) === checksum) return { bytes, lostBlocks: [] };
      damagedCopies.push(stored);
    }
    for (const scheme of await (this.#schemes ??= this.#findSchemes())) {
      const bytes = await this.#decode(key, scheme, size);
      if (bytes && crc32c(bytes) === checksum) return { bytes, lostBlocks: [] };
    }
    const footers = damagedCopies.map((stored) => footerOf(keyBytes, size, stored));
    return intactBlocks(
      damagedCopies,
      size,
      footers.find((footer) => footer?.checksum === checksum),
    );
  }

  /** Says whose the files are that {@link read} has not needed. Those with a damaged footer are left out. */
  async *unread(): AsyncGenerator<IdentifiedFile> {
    for (const entry of this.#files.all()) {
      if (entry[entryOffsets.isRead] === 1) continue;
      const file = this.#fileOf(entry);
      const end = await file.subdirectory.read(file.name, { lastBytes: footerBytesMax });
      const length = footerBytesOf(end.subarray(-tailBytes));
      const footer = length === undefined ? undefined : end.subarray(-length);
      const keyBytes = footer && keyInFooter(footer);
      const key = keyBytes && chunkKeyOf(keyBytes);
      if (key) yield { name: file.name, key, ...contentInFooter(footer) };
    }
  }

  #take(keyBytes: Buffer): readonly ChunkFile[] {
    const entries = this.#files.beginningWith(Buffer.from(keyHashOf(keyBytes), "hex"));
    for (const entry of entries) entry[entryOffsets.isRead] = 1;
    return entries.map((entry) => this.#fileOf(entry));
  }

  #fileOf(entry: Buffer): ChunkFile {
    const origin = this.#origins[entry.readUInt32LE(entryOffsets.origin)];
    assert(origin !== undefined, "each entry has an origin");
    return { name: entry.toString("hex", 0, entryOffsets.origin), ...origin };
  }

  /** The shards say which schemes there are, also if no store does any more. */
  async #findSchemes(): Promise<readonly Scheme[]> {
    const schemes = new Map<string, Scheme>();
    for await (const { key } of this.unread()) if (key.shard) schemes.set(schemeName(key.shard), key.shard);
    return [...schemes.values()].map(({ data, parity }) => ({ data, parity }));
  }

  async #decode(key: ChunkKey, scheme: Scheme, size: number): Promise<Buffer | undefined> {
    const shards = new Map<number, Uint8Array>();
    for (let number = 0; number < widthOf(scheme); number += 1) {
      const shard = { ...scheme, number };
      const [keyBytes, shardSize] = [chunkKeyBytes({ ...key, shard }), sizeOfShard(shard, size)];
      for (const file of this.#take(keyBytes)) {
        if (shards.has(number) || shards.size === scheme.data) break;
        const stored = await file.subdirectory.read(file.name);
        const bytes = stored.subarray(0, shardSize);
        if (footerOf(keyBytes, shardSize, stored)?.checksum === crc32c(bytes)) shards.set(number, bytes);
      }
    }
    if (shards.size < scheme.data) return undefined;
    const chunk = Buffer.alloc(size);
    const missing = new Map<number, Uint8Array>();
    for (let number = 0; number < scheme.data; number += 1) {
      const { offset, end } = dataShardSpan({ ...scheme, number }, size);
      const shard = shards.get(number);
      if (shard) chunk.set(shard, offset);
      else missing.set(number, chunk.subarray(offset, end));
    }
    if (missing.size > 0) computeShards(scheme, shards, missing);
    return chunk;
  }
}

function footerOf(keyBytes: Buffer, size: number, stored: Buffer): ChunkFooter | undefined {
  return openFooter(keyBytes, size, stored.subarray(size, size + footerBytes({ size, keyBytes: keyBytes.length })));
}

/** Without a footer, no block can be told from a damaged one. */
function intactBlocks(copies: readonly Buffer[], size: number, footer: ChunkFooter | undefined): ReadChunk {
  const bytes = Buffer.alloc(size);
  const lostBlocks: number[] = [];
  for (let offset = 0; offset < size; offset += blockBytes) {
    const blocks = copies.map((copy) => copy.subarray(offset, Math.min(size, offset + blockBytes)));
    const intact = blocks.find((block) => crc32c(block) === footer?.blocks[offset / blockBytes]);
    if (intact) bytes.set(intact, offset);
    else lostBlocks.push(offset);
  }
  return { bytes, lostBlocks };
}
