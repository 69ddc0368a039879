/**
 * One sparse file per chunk: a page of checksums, then the blocks that have been read so far. Each block is checked
 * when it is read, so nothing needs an fsync, a lock or an index, and several processes can share the directory.
 */
import { constants } from "node:fs";
import { access, mkdir, open, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { blockBytes, chunkBytesMax, formatBytes, invalidArgument, type Log, noop } from "@quorumfs/core";
import { crc32c, isMissing, localError, pageBytes } from "@quorumfs/platform";
import type { ChunkSpan } from "../transfer/read/stream.js";
import type { ChunkCache } from "../transfer/read/cache.js";

export interface ChunkCacheOptions {
  /** Created if it is missing. The content is stored unencrypted, in files that only their owner can read. */
  readonly directory: string;
  /** At least 64 MiB. Each additional process that shares the directory may exceed the limit by 10 %. */
  readonly bytesMax: number;
}

const bytesMin = 16 * chunkBytesMax;
// If more than this is queued, the disk is not keeping up with the network, and new blocks are dropped.
const queuedBytesMax = 16 * chunkBytesMax;
// Each eviction scans the directory, so it frees this fraction of the cache at once.
const evictedShare = 0.1;
const chunkFilePattern = /^[0-9a-f]{64}\.chunk$/;

export class DiskChunkCache implements ChunkCache {
  readonly #options: ChunkCacheOptions;
  readonly #log: Log;
  #writes = Promise.resolve();
  #queuedBytes = 0;
  /** How many bytes may be written before the next eviction. */
  #bytesUntilEviction = 0;
  #isFailing = false;

  private constructor(options: ChunkCacheOptions, log: Log) {
    this.#options = options;
    this.#log = log;
  }

  /** @throws QuorumError `invalid_argument`, or an error that says why the directory is unusable */
  static async open(options: ChunkCacheOptions, log: Log): Promise<DiskChunkCache> {
    const { directory, bytesMax } = options;
    if (!(bytesMax >= bytesMin)) throw invalidArgument(`the cache needs a size of at least ${formatBytes(bytesMin)}`);
    try {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      await access(directory, constants.W_OK);
    } catch (error) {
      throw localError(`cannot use ${directory} as a cache`, error);
    }
    return new DiskChunkCache(options, log);
  }

  async read(key: string, { offset, end }: ChunkSpan): Promise<Uint8Array> {
    try {
      await using file = await open(this.#pathOf(key), "r");
      const [checksums, bytes] = [Buffer.alloc(pageBytes), Buffer.allocUnsafeSlow(end - offset)];
      const [{ bytesRead }] = await Promise.all([
        file.read(bytes, 0, bytes.length, pageBytes + offset),
        file.read(checksums, 0, pageBytes, 0),
        // Eviction orders files by modification time.
        file.utimes(new Date(), new Date()).catch(noop),
      ]);
      for (let at = 0; at < bytes.length; at += blockBytes) {
        const block = bytes.subarray(at, at + blockBytes);
        const storedChecksum = checksums.readInt32LE(checksumOffsetOf(offset + at));
        if (at + block.length > bytesRead || storedChecksum !== checksumOf(key, block)) return bytes.subarray(0, at);
      }
      return bytes;
    } catch (error) {
      if (!isMissing(error)) this.#logFailure(error);
      return new Uint8Array(0);
    }
  }

  write(key: string, offset: number, bytes: Uint8Array): void {
    if (this.#queuedBytes + bytes.length > queuedBytesMax) return;
    this.#queuedBytes += bytes.length;
    this.#writes = this.#writes
      .then(() => this.#write(key, offset, bytes))
      .catch((error: unknown) => this.#logFailure(error))
      .finally(() => (this.#queuedBytes -= bytes.length));
  }

  async #write(key: string, offset: number, bytes: Uint8Array): Promise<void> {
    // Allows for the page of checksums, and for rounding the content up to whole pages.
    const diskBytes = bytes.length + 2 * pageBytes;
    if (this.#bytesUntilEviction < diskBytes) await this.#evict();
    this.#bytesUntilEviction -= diskBytes;
    const checksums = Buffer.alloc(checksumOffsetOf(bytes.length));
    for (let at = 0; at < bytes.length; at += blockBytes) {
      checksums.writeInt32LE(checksumOf(key, bytes.subarray(at, at + blockBytes)), checksumOffsetOf(at));
    }
    await using file = await open(this.#pathOf(key), constants.O_WRONLY | constants.O_CREAT, 0o600);
    await file.write(bytes, 0, bytes.length, pageBytes + offset);
    await file.write(checksums, 0, checksums.length, checksumOffsetOf(offset));
    this.#isFailing = false;
  }

  /** Removes the chunks that were used least recently. Other files in the directory are left alone. */
  async #evict(): Promise<void> {
    const { directory, bytesMax } = this.#options;
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const files = [];
    for (const name of await readdir(directory)) {
      const path = join(directory, name);
      const stats = chunkFilePattern.test(name) ? await stat(path).catch(noop) : undefined;
      if (stats) files.push({ path, lastUsedMs: stats.mtimeMs, bytes: stats.blocks * 512 });
    }
    let keptBytes = 0;
    for (const { path, bytes } of files.sort((a, b) => b.lastUsedMs - a.lastUsedMs)) {
      keptBytes += bytes;
      if (keptBytes > bytesMax * (1 - evictedShare)) await rm(path, { force: true });
    }
    this.#bytesUntilEviction = bytesMax * evictedShare;
  }

  #logFailure(error: unknown): void {
    if (!this.#isFailing) this.#log.warn("cache.failed", { directory: this.#options.directory, error: String(error) });
    this.#isFailing = true;
  }

  #pathOf(key: string): string {
    return join(this.#options.directory, `${key}.chunk`);
  }

  close(): Promise<void> {
    return this.#writes;
  }
}

function checksumOffsetOf(offset: number): number {
  return 4 * Math.ceil(offset / blockBytes);
}

/** Includes the key, so that blocks of another chunk fail the check. */
function checksumOf(key: string, block: Uint8Array): number {
  return crc32c(block) ^ parseInt(key.slice(0, 8), 16);
}
