import { bulkFragmentBytesMax } from "@quorumfs/core";
import { alignedBuffers, isAligned, pageBytes } from "@quorumfs/platform";
import type { OpenFile } from "./file-system.js";
import { systemCodeOf } from "./system-error.js";

export interface DirectReaderOptions {
  /** Opened for direct I/O. */
  readonly file: OpenFile;
  /** Reopens the file for reads through the page cache. */
  readonly openCached: () => Promise<OpenFile>;
}

/**
 * Reads an immutable file with direct I/O. An unaligned read fetches the enclosing blocks and copies the requested
 * range. Falls back to the page cache if the file system refuses direct reads.
 */
export class DirectReader implements OpenFile {
  readonly #options: DirectReaderOptions;
  #cachedFile: Promise<OpenFile> | undefined;
  /** The file's length, once a read has reached its end. */
  #length = Infinity;

  constructor(options: DirectReaderOptions) {
    this.#options = options;
  }

  read(target: Uint8Array, position: number): Promise<number> {
    if (position >= this.#length) return Promise.resolve(0);
    if (this.#cachedFile) return this.#readCached(target, position);
    const onError = (error: unknown): Promise<number> => {
      if (systemCodeOf(error) !== "EINVAL") throw error;
      return this.#readCached(target, position);
    };
    const isWholePages = position % pageBytes === 0 && target.length % pageBytes === 0 && isAligned(target);
    if (!isWholePages) return this.#readUnaligned(target, position).catch(onError);
    return this.#options.file.read(target, position).then((length) => this.#noteEnd(position, length), onError);
  }

  write(): Promise<void> {
    throw new TypeError("the file is open for reading");
  }

  sync(): Promise<void> {
    return this.#options.file.sync();
  }

  close(): Promise<void> {
    return this.#cachedFile ? this.#closeBoth(this.#cachedFile) : this.#options.file.close();
  }

  async #closeBoth(cachedFile: Promise<OpenFile>): Promise<void> {
    const cached = await cachedFile.catch(() => undefined);
    await Promise.all([cached?.close(), this.#options.file.close()]);
  }

  async #readCached(target: Uint8Array, position: number): Promise<number> {
    this.#cachedFile ??= this.#options.openCached();
    return (await this.#cachedFile).read(target, position);
  }

  async #readUnaligned(target: Uint8Array, position: number): Promise<number> {
    const offsetInPage = position % pageBytes;
    const start = position - offsetInPage;
    const buffer = alignedBuffers.take(bulkFragmentBytesMax);
    try {
      const blocks = buffer.subarray(0, Math.ceil((offsetInPage + target.length) / pageBytes) * pageBytes);
      const length = this.#noteEnd(start, await this.#options.file.read(blocks, start));
      const part = blocks.subarray(offsetInPage, Math.min(length, offsetInPage + target.length));
      target.set(part);
      return part.length;
    } finally {
      alignedBuffers.giveBack(buffer);
    }
  }

  /** @returns the length of the read */
  #noteEnd(position: number, length: number): number {
    if (length % pageBytes !== 0) this.#length = position + length;
    return length;
  }
}
