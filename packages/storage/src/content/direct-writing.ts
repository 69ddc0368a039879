import { assert } from "@quorumfs/core";
import { type OpenFile, writeAll } from "./file-system.js";
import { systemCodeOf } from "./system-error.js";

export interface DirectWritingOptions {
  /** A new, empty file. */
  readonly file: OpenFile;
  /** Opens the same file once more, for writes that bypass the page cache. */
  readonly openDirect: () => Promise<OpenFile>;
  /** Its address and length must be aligned for direct I/O. */
  readonly buffer: Uint8Array;
  /** Called once, when the buffer is no longer needed. */
  readonly release: () => void;
}

/**
 * Collects appended bytes in a buffer, and writes each full buffer with direct I/O. The unaligned end of the file goes
 * through the page cache, and so does everything that the file system refuses to write directly.
 */
export class DirectWriting implements OpenFile {
  readonly #options: DirectWritingOptions;
  #direct: Promise<OpenFile | undefined> | undefined;
  #written = 0;
  #buffered = 0;
  #isReleased = false;

  constructor(options: DirectWritingOptions) {
    this.#options = options;
  }

  async write(bytes: Uint8Array, position: number): Promise<number> {
    assert(!this.#isReleased && position === this.#written + this.#buffered, "direct writes can only append");
    const { buffer } = this.#options;
    const taken = bytes.subarray(0, buffer.length - this.#buffered);
    buffer.set(taken, this.#buffered);
    this.#buffered += taken.length;
    if (this.#buffered === buffer.length) await this.#flushFrom(await this.#writeDirect());
    return taken.length;
  }

  read(): Promise<number> {
    throw new TypeError("the file is open for writing");
  }

  async finish(): Promise<void> {
    await this.#flushFrom(0);
    this.#release();
  }

  /** Covers the direct writes too, which may still be in the disk's own cache. */
  sync(): Promise<void> {
    assert(this.#buffered === 0, "a file must be finished before it is synced");
    return this.#options.file.sync();
  }

  async close(): Promise<void> {
    this.#release();
    const direct = await this.#direct;
    await Promise.all([direct?.close(), this.#options.file.close()]);
  }

  /** @returns how many bytes of the buffer were written */
  async #writeDirect(): Promise<number> {
    const { openDirect, buffer } = this.#options;
    this.#direct ??= openDirect().catch(() => undefined);
    const direct = await this.#direct;
    try {
      return direct ? await direct.write(buffer, this.#written) : 0;
    } catch (error) {
      if (systemCodeOf(error) === "EINVAL") return 0;
      throw error;
    }
  }

  async #flushFrom(start: number): Promise<void> {
    const { file, buffer } = this.#options;
    await writeAll(file, buffer.subarray(start, this.#buffered), this.#written + start);
    this.#written += this.#buffered;
    this.#buffered = 0;
  }

  #release(): void {
    if (!this.#isReleased) this.#options.release();
    this.#isReleased = true;
  }
}
