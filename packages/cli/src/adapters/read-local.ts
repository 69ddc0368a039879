import type { Stats } from "node:fs";
import { open } from "node:fs/promises";
import { type ByteSink, type ByteSource, invalidArgument, type QuorumError } from "@quorumfs/core";
import { digestOf, fileSource, fileStateOf, localError, type OpenFile, quickFs } from "@quorumfs/platform";
import type { LocalDigests } from "./local-digests.js";
import { localFileOf } from "./local-tree.js";

interface Opened {
  readonly stats: Stats;
  readonly size: number | undefined;
  readonly content: ByteSource;
}

/**
 * Reads one consistent state of a local file, or fails. For a growing file, such as a log, that is its content when it
 * was opened. The caller must close it.
 */
export class LocalFileReader implements ByteSource {
  readonly path: string;
  /** Undefined for a pipe or a device. */
  readonly size: number | undefined;
  readonly #handle: OpenFile;
  readonly #statsAtOpen: Stats;
  readonly #content: ByteSource;
  #failure: QuorumError | undefined;

  private constructor(path: string, handle: OpenFile, { stats, size, content }: Opened) {
    this.path = path;
    this.#handle = handle;
    this.#statsAtOpen = stats;
    this.size = size;
    this.#content = content;
  }

  /** @throws QuorumError */
  static async open(path: string): Promise<LocalFileReader> {
    try {
      const found = await quickFs.stat(path);
      // Pipes, devices and the files in /proc may make a reader wait.
      const handle = await (found.isFile() && found.size > 0 ? quickFs.open(path, "r") : open(path));
      try {
        const stats = await handle.stat();
        if (stats.isDirectory()) throw invalidArgument(`${path} is a directory`);
        const hasKnownSize = stats.isFile() && !(stats.size === 0 && (await hasHiddenSize(handle)));
        if (!hasKnownSize)
          return new LocalFileReader(path, handle, { stats, size: undefined, content: fileSource(handle) });
        const state = await fileStateOf(handle, { path, stats });
        return new LocalFileReader(path, handle, { stats: state.stats, size: state.stats.size, content: state });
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

  /** Call it before reading. @returns takes the SHA-256 of the content, for `digests` */
  rememberIn(digests: LocalDigests): (digest: string) => void {
    return digests.reading(localFileOf(this.path, "", this.#statsAtOpen), this.#handle.fd);
  }

  /** The error that ended the read early, if any. */
  get failure(): QuorumError | undefined {
    return this.#failure;
  }

  /**
   * Lends the content from the start. Can be called only once.
   *
   * @throws QuorumError `precondition_failed` if the content changes during the read; appending is allowed
   */
  async writeTo(sink: ByteSink): Promise<void> {
    let isInSink = false;
    try {
      await this.#content.writeTo(async (bytes) => {
        isInSink = true;
        await sink(bytes);
        isInSink = false;
      });
    } catch (error) {
      throw isInSink ? error : (this.#failure = localError(`cannot read ${this.path}`, error));
    }
  }

  async close(): Promise<void> {
    await this.#handle.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Files in /proc report a size of 0 although they have content. */
async function hasHiddenSize(handle: OpenFile): Promise<boolean> {
  const { bytesRead } = await handle.read(Buffer.alloc(1), 0, 1, 0);
  return bytesRead > 0 && (await handle.stat()).size === 0;
}

/** The SHA-256 of a local file in hexadecimal, which is what its etag would be. @throws QuorumError */
export async function hashLocal(path: string, digests: LocalDigests): Promise<string> {
  await using reader = await LocalFileReader.open(path);
  const remember = reader.rememberIn(digests);
  const digest = await digestOf(reader, { size: reader.size });
  remember(digest);
  return digest;
}
