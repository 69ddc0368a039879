import { assert, bulkFragmentBytesMax } from "@quorumfs/core";
import { alignedBuffers, isAligned, pageBytes } from "@quorumfs/platform";
import { closeUnwatched, done, lengthOf, type OpenFile, fragmentsAfter } from "./file-system.js";
import { systemCodeOf } from "./system-error.js";

/** Fewer bytes are not worth a direct write of their own, and wait in the buffer for more. */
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
  /** The file as opened for direct I/O, on first use. */
  #directFile: OpenFile | "refused" | undefined;
  #written = 0;
  #buffer: Uint8Array | undefined;
  #bufferedBytes = 0;

  constructor(options: DirectWriterOptions) {
    this.#options = options;
  }

  async write(fragments: readonly Uint8Array[], position: number): Promise<void> {
    assert(position === this.#written + this.#bufferedBytes, "direct writes can only append");
    const { file, openDirect } = this.#options;
    let rest = fragments;
    while (rest.length > 0) {
      let pages = this.#bufferedBytes === 0 ? leadingPages(rest) : [];
      if (lengthOf(pages) >= directBytesMin) rest = fragmentsAfter(rest, lengthOf(pages));
      else {
        const buffer = (this.#buffer ??= alignedBuffers.take(bulkFragmentBytesMax));
        rest = this.#collect(rest, buffer);
        if (this.#bufferedBytes < buffer.length) return;
        this.#bufferedBytes = 0;
        pages = [buffer];
      }
      const at = this.#written;
      this.#written += lengthOf(pages);
      try {
        this.#directFile ??= await openDirect();
      } catch {
        this.#directFile = "refused";
      }
      try {
        await (this.#directFile === "refused" ? file : this.#directFile).write(pages, at);
      } catch (error) {
        if (this.#directFile === "refused" || systemCodeOf(error) !== "EINVAL") throw error;
        await file.write(pages, at);
      }
    }
  }

  read(): Promise<number> {
    throw new TypeError("the file is open for writing");
  }

  finish(): Promise<void> {
    const rest = this.#buffer?.subarray(0, this.#bufferedBytes);
    this.#bufferedBytes = 0;
    return rest?.length ? this.#options.file.write([rest], this.#written) : done;
  }

  /** The sync also covers the direct writes, which may still be in the disk's own cache. */
  sync(): Promise<void> {
    assert(this.#bufferedBytes === 0, "a file must be finished before it is synced");
    this.#releaseBuffer();
    return this.#options.file.sync();
  }

  close(): Promise<void> {
    const { file } = this.#options;
    this.#releaseBuffer();
    // The sync has reported any failure of the direct writes.
    if (typeof this.#directFile === "object") closeUnwatched(this.#directFile);
    return file.close();
  }

  /** Copies as much as fits into the buffer. @returns the rest */
  #collect(fragments: readonly Uint8Array[], buffer: Uint8Array): readonly Uint8Array[] {
    const before = this.#bufferedBytes;
    for (const fragment of fragments) {
      const part = fragment.subarray(0, buffer.length - this.#bufferedBytes);
      buffer.set(part, this.#bufferedBytes);
      this.#bufferedBytes += part.length;
    }
    return fragmentsAfter(fragments, this.#bufferedBytes - before);
  }

  #releaseBuffer(): void {
    if (this.#buffer) alignedBuffers.giveBack(this.#buffer);
    this.#buffer = undefined;
  }
}

/** The whole, aligned pages with which the fragments begin. */
function leadingPages(fragments: readonly Uint8Array[]): Uint8Array[] {
  const pages: Uint8Array[] = [];
  for (const fragment of fragments) {
    if (fragment.length < pageBytes || !isAligned(fragment)) break;
    const excess = fragment.length % pageBytes;
    pages.push(fragment.subarray(0, fragment.length - excess));
    if (excess > 0) break;
  }
  return pages;
}
