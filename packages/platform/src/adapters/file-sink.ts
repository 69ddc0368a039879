/** The last step of a download or a backup. The file is flushed anyway, so a flood of bytes bypasses the page cache. */
import { closeSync, fstatSync, write } from "node:fs";
import { promisify } from "node:util";
import { noop } from "@quorumfs/core";
import { alignedBuffers, pageBytes } from "./buffer-pool.js";
import { directBytes, isDirectRefusal, openDirectly } from "./direct-io.js";
import type { OpenFile } from "./quick-fs.js";

/** Leaves the last fsync of a file little to do. More often would keep the file system's journal busy. */
const flushEveryBytes = 16 * 2 ** 20;

/** What a process may still write through the cache. A small download is often used at once. */
let burstBytes = 32 * 2 ** 20;

const writeOnPool = promisify(write);

type WritableFile = Pick<OpenFile, "fd" | "write" | "sync" | "datasync">;

/** Appends to an open file, which the caller closes. */
export class FileSink {
  readonly #handle: WritableFile;
  /** The file's size, from the first direct write on: those do not move the handle's position. */
  #end: number | undefined;
  #mayWriteDirectly = true;
  #unflushedBytes = 0;
  /** The flush that is running or has failed. The kernel reports a lost write only once, so its failure is kept. */
  #flushing: Promise<void> | undefined;

  /** @param handle of a regular file that nobody else writes to, positioned at its end */
  constructor(handle: WritableFile) {
    this.#handle = handle;
  }

  /** One call at a time. Nothing is held back: the bytes can be read from the file afterwards. */
  readonly write = async (bytes: Uint8Array): Promise<void> => {
    for (let at = 0; at < bytes.length;) {
      const isDirect = this.#mayWriteDirectly && burstBytes <= 0 && bytes.length - at >= directBytes.min;
      const written = await (isDirect ? this.#writeDirectly(bytes.subarray(at)) : this.#writeCached(bytes, at));
      at += written;
      if (this.#end !== undefined) this.#end += written;
    }
    if (this.#flushing || this.#unflushedBytes < flushEveryBytes) return;
    this.#unflushedBytes = 0;
    this.#flushing = this.#handle.datasync().then(() => void (this.#flushing = undefined));
    this.#flushing.catch(noop);
  };

  /** Resolves once all that was written is on the disk. That includes direct writes, which the disk may have cached. */
  async sync(): Promise<void> {
    await this.#flushing;
    await this.#handle.sync();
  }

  /** @returns how many of the bytes from `at` on were written */
  async #writeCached(bytes: Uint8Array, at: number, length = bytes.length - at): Promise<number> {
    const { bytesWritten } = await this.#handle.write(bytes, at, length, this.#end ?? null);
    this.#unflushedBytes += bytesWritten;
    burstBytes -= bytesWritten;
    return bytesWritten;
  }

  /** @returns how many of the first bytes were written; none if the file turns out not to take direct writes */
  async #writeDirectly(bytes: Uint8Array): Promise<number> {
    const direct = openDirectly(this.#handle, "O_WRONLY");
    if (direct === undefined) return this.#giveUpDirect();
    try {
      const end = (this.#end ??= fstatSync(direct).size);
      if (end % pageBytes !== 0) return await this.#writeCached(bytes, 0, pageBytes - (end % pageBytes));
      const pages = alignedBuffers.take(Math.min(directBytes.max, bytes.length - (bytes.length % pageBytes)));
      pages.set(bytes.subarray(0, pages.length));
      const { bytesWritten } = await writeOnPool(direct, pages, 0, pages.length, end);
      alignedBuffers.giveBack(pages);
      return bytesWritten;
    } catch (error) {
      if (isDirectRefusal(error)) return this.#giveUpDirect();
      throw error;
    } finally {
      closeSync(direct);
    }
  }

  #giveUpDirect(): number {
    this.#mayWriteDirectly = false;
    return 0;
  }
}
