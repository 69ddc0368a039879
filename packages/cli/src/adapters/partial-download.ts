/**
 * A resumable download is kept next to its target, under a name that identifies the content by its etag. Only one
 * process writes to it at a time, and the finished file is read back and verified before it is renamed.
 */
import { type FileHandle, mkdir, open, unlink } from "node:fs/promises";
import { dirname } from "node:path";
import { invalidArgument, isContentHash, QuorumError } from "@quorumfs/core";
import { digestOf, FileSink, fileSource, lockFile, LockHeld } from "@quorumfs/platform";
import { statOf } from "./find-local.js";
import { withWriteError, resolveLink, partPathOf, directoryInTheWay, putInPlace } from "./part-file.js";
import { inheritMode, restoreMetadata } from "./restore-metadata.js";
import type { FileMetadata } from "../transfer/file-metadata.js";

const tagDigits = 16;

/** The part of a file that has been downloaded so far. It survives an interruption. */
export class PartialDownload {
  readonly #path: string;
  readonly #partPath: string;
  readonly #handle: FileHandle;
  readonly #sink: FileSink;
  readonly #unlock: () => void;
  #bytes: number;

  private constructor(options: { path: string; part: string; handle: FileHandle; unlock: () => void; bytes: number }) {
    this.#path = options.path;
    this.#partPath = options.part;
    this.#handle = options.handle;
    this.#sink = new FileSink(options.handle);
    this.#unlock = options.unlock;
    this.#bytes = options.bytes;
  }

  /**
   * @param etag of the expected content; a part with a different etag is not reused
   * @throws QuorumError `resource_exhausted` while another process is downloading the same file
   */
  static open(
    target: string,
    { etag, size }: { etag: string; size: number },
    { mode }: FileMetadata = {},
  ): Promise<PartialDownload> {
    return withWriteError(target, async () => {
      const path = await resolveLink(target);
      const existing = await statOf(path);
      if (existing && !existing.isFile() && !existing.isDirectory()) {
        throw invalidArgument(`${target} is not a regular file; --resume works only with regular files`);
      }
      await mkdir(dirname(path), { recursive: true });
      // The etags of files assembled from parts all begin with the same digits, so use the end of those.
      const part = partPathOf(path, isContentHash(etag) ? etag.slice(0, tagDigits) : etag.slice(-tagDigits));
      const unlock = lock(path, `${part}.lock`);
      // As private as the finished file will be, but writable, so that the next run can continue it.
      const partMode = (mode ?? existing?.mode ?? 0o666) | 0o600;
      let handle: FileHandle | undefined;
      try {
        // Create the file if it is missing, but do not truncate it.
        handle = await open(part, "a+", partMode);
        let bytes = (await handle.stat()).size;
        if (bytes > size) {
          await handle.truncate(0);
          bytes = 0;
        }
        return new PartialDownload({ path, part, handle, unlock, bytes });
      } catch (error) {
        await handle?.close();
        unlock();
        throw error;
      }
    });
  }

  /** The number of bytes downloaded so far. */
  get bytes(): number {
    return this.#bytes;
  }

  async append(bytes: Uint8Array): Promise<void> {
    await withWriteError(this.#path, () => this.#sink.write(bytes));
    this.#bytes += bytes.length;
  }

  /** The SHA-256 of the part file, read back from disk. */
  digest(): Promise<string> {
    return withWriteError(this.#path, () => digestOf(fileSource(this.#handle, { offset: 0 })));
  }

  async publish(metadata: FileMetadata): Promise<void> {
    await withWriteError(this.#path, async () => {
      const existing = await statOf(this.#path);
      if (existing?.isDirectory()) throw directoryInTheWay(this.#path);
      if (existing) await inheritMode(this.#partPath, existing.mode);
      await restoreMetadata(this.#partPath, metadata);
      await this.#sink.sync();
      await putInPlace(this.#partPath, this.#path);
    });
  }

  async discard(): Promise<void> {
    await unlink(this.#partPath).catch(() => undefined);
  }

  async close(): Promise<void> {
    await this.#handle.close();
    this.#unlock();
  }
}

function lock(path: string, lockPath: string): () => void {
  try {
    return lockFile(lockPath);
  } catch (cause) {
    if (!(cause instanceof LockHeld)) throw cause;
    const message = cause.isCertain
      ? `${cause.holder} is already downloading ${path}; wait until it ends`
      : `${cause.holder} may already be downloading ${path}; wait until it ends or, if it is not quorumfs, delete ${lockPath}`;
    throw new QuorumError({ code: "resource_exhausted", message, cause });
  }
}
