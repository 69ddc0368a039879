import { assert, bulkPieceBytesMax } from "@quorumfs/core";
import { alignedBuffers, isAligned, pageBytes } from "@quorumfs/platform";
import { type OpenFile, writeAll } from "./file-system.js";
import { systemCodeOf } from "./system-error.js";

/**
 * Below this size, direct I/O is not worth a second descriptor and a separate write, so a small file is written in one
 * ordinary call.
 */
const directBytesMin = 512 * 1024;

export interface DirectWriterOptions {
  /** A new, empty file. */
  readonly file: OpenFile;
  /** Reopens the file for writes that bypass the page cache. */
  readonly openDirect: () => Promise<OpenFile>;
}

/**
 * Appends with direct I/O. Aligned bytes are written without copying; others are collected in a buffer first. The
 * unaligned end of the file goes through the page cache, and so does everything that the file system refuses to write
 * directly.
 */
export class DirectWriter implements OpenFile {
  readonly #options: DirectWriterOptions;
  /** The file as opened for direct I/O, on first use. Resolves to undefined if it cannot be opened that way. */
  #directFile: Promise<OpenFile | undefined> | undefined;
  #written = 0;
  #buffer: Uint8Array | undefined;
  #bufferedBytes = 0;

  constructor(options: DirectWriterOptions) {
    this.#options = options;
  }

  async write(bytes: Uint8Array, position: number): Promise<number> {
    assert(position === this.#written + this.#bufferedBytes, "direct writes can only append");
    if (this.#bufferedBytes === 0 && bytes.length >= directBytesMin && isAligned(bytes)) {
      const pages = bytes.subarray(0, bytes.length - (bytes.length % pageBytes));
      await this.#writePages(pages);
      return pages.length;
    }
    const buffer = (this.#buffer ??= alignedBuffers.take(bulkPieceBytesMax));
    const part = bytes.subarray(0, buffer.length - this.#bufferedBytes);
    buffer.set(part, this.#bufferedBytes);
    this.#bufferedBytes += part.length;
    if (this.#bufferedBytes === buffer.length) {
      await this.#writePages(buffer);
      this.#bufferedBytes = 0;
    }
    return part.length;
  }

  read(): Promise<number> {
    throw new TypeError("the file is open for writing");
  }

  async finish(): Promise<void> {
    if (this.#buffer) await writeAll(this.#options.file, this.#buffer.subarray(0, this.#bufferedBytes), this.#written);
    this.#bufferedBytes = 0;
    this.#releaseBuffer();
  }

  /** The sync also covers the direct writes, which may still be in the disk's own cache. */
  sync(): Promise<void> {
    assert(this.#bufferedBytes === 0, "a file must be finished before it is synced");
    return this.#options.file.sync();
  }

  async close(): Promise<void> {
    this.#releaseBuffer();
    const direct = await this.#directFile;
    await Promise.all([direct?.close(), this.#options.file.close()]);
  }

  async #writePages(pages: Uint8Array): Promise<void> {
    const { file, openDirect } = this.#options;
    const direct = await (this.#directFile ??= openDirect().catch(() => undefined));
    let bytesWritten = 0;
    try {
      if (direct) bytesWritten = await direct.write(pages, this.#written);
    } catch (error) {
      if (systemCodeOf(error) !== "EINVAL") throw error;
    }
    if (bytesWritten < pages.length) await writeAll(file, pages.subarray(bytesWritten), this.#written + bytesWritten);
    this.#written += pages.length;
  }

  #releaseBuffer(): void {
    if (this.#buffer) alignedBuffers.giveBack(this.#buffer);
    this.#buffer = undefined;
  }
}
