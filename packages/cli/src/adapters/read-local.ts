import type { Stats } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { hashStream, localError } from "@quorumfs/platform";

// Large enough to keep the cost per byte low, and small enough that parallel reads use little memory: with 8 files in
// parallel, 1 MiB reads used 25 MiB more.
const readBytes = 256 * 1024;

// How much of a file's start is compared to tell a rewrite from an append.
const headBytes = 4096;

/**
 * Reads one consistent state of a local file, or fails. For a growing file, such as a log, that is its content when it
 * was opened. The caller must close it.
 */
export class LocalFileReader {
  readonly path: string;
  /** Undefined for a pipe or a device. */
  readonly size: number | undefined;
  readonly #handle: FileHandle;
  readonly #statsAtOpen: Stats;
  #failure: QuorumError | undefined;

  private constructor(path: string, handle: FileHandle, stats: Stats, size: number | undefined) {
    this.path = path;
    this.#handle = handle;
    this.#statsAtOpen = stats;
    this.size = size;
  }

  /** @throws QuorumError */
  static async open(path: string): Promise<LocalFileReader> {
    try {
      const handle = await open(path);
      try {
        const stats = await handle.stat();
        if (stats.isDirectory()) throw invalidArgument(`${path} is a directory`);
        const hasKnownSize = stats.isFile() && !(stats.size === 0 && (await hasHiddenSize(handle)));
        return new LocalFileReader(path, handle, stats, hasKnownSize ? stats.size : undefined);
      } catch (error) {
        await handle.close();
        throw error;
      }
    } catch (error) {
      throw localError(`cannot read ${path}`, error);
    }
  }

  get mode(): number {
    return this.#statsAtOpen.mode;
  }

  get modifiedMs(): number {
    return this.#statsAtOpen.mtimeMs;
  }

  /** The error that ended the read early, if any. */
  get failure(): QuorumError | undefined {
    return this.#failure;
  }

  /**
   * Yields the content from the start. Can be called only once.
   *
   * @throws QuorumError `precondition_failed` if the content changes during the read; appending is allowed
   */
  async *bytes(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      yield* this.#bytes();
    } catch (error) {
      this.#failure = localError(`cannot read ${this.path}`, error);
      throw this.#failure;
    }
  }

  async *#bytes(): AsyncGenerator<Uint8Array, void, undefined> {
    const { size = Infinity } = this;
    let position = 0;
    let head: Buffer | undefined;
    while (position < size) {
      const bytes = await this.#read(size - position);
      if (bytes.length === 0) break;
      head ??= Buffer.from(bytes.subarray(0, headBytes));
      position += bytes.length;
      yield bytes;
    }
    if (this.size === undefined) return;
    if (position < size) throw this.#changedError("it shrank");
    const currentStats = await this.#handle.stat();
    const isSame = currentStats.size === size && currentStats.mtimeMs === this.#statsAtOpen.mtimeMs;
    if (!isSame && !(currentStats.size > size && (await this.#beginsWith(head))))
      throw this.#changedError("it was written to");
  }

  async #read(bytesMax: number): Promise<Uint8Array> {
    const buffer = Buffer.allocUnsafeSlow(Math.min(readBytes, bytesMax));
    // Position null continues after the last read, which also works for pipes.
    const { bytesRead } = await this.#handle.read(buffer, 0, buffer.length, null);
    return buffer.subarray(0, bytesRead);
  }

  async #beginsWith(head: Uint8Array = Buffer.alloc(0)): Promise<boolean> {
    const currentHead = Buffer.alloc(head.length);
    await this.#handle.read(currentHead, 0, currentHead.length, 0);
    return currentHead.equals(head);
  }

  #changedError(how: string): QuorumError {
    const message = `${this.path} changed while it was being read (${how}); try again when nothing is writing to it`;
    return new QuorumError({ code: "precondition_failed", message });
  }

  async close(): Promise<void> {
    await this.#handle.close();
  }
}

/** Files in /proc report a size of 0 although they have content. */
async function hasHiddenSize(handle: FileHandle): Promise<boolean> {
  const { bytesRead } = await handle.read(Buffer.alloc(1), 0, 1, 0);
  return bytesRead > 0 && (await handle.stat()).size === 0;
}

/** The SHA-256 of a local file in hexadecimal, which is what its etag would be. @throws QuorumError */
export async function hashLocal(path: string): Promise<string> {
  const reader = await LocalFileReader.open(path);
  try {
    return await hashStream(reader.bytes());
  } finally {
    await reader.close();
  }
}
