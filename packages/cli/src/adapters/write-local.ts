/** Local files are written atomically: to a temporary file next to the target, which is fsynced and then renamed. */
import { randomUUID } from "node:crypto";
import { unlinkSync, type Stats } from "node:fs";
import { open, unlink } from "node:fs/promises";
import { dirname } from "node:path";
import { type ByteSource, QuorumError, refused } from "@quorumfs/core";
import { FileSink, isNodeError, localError, type OpenFile, quickFs, writeAll } from "@quorumfs/platform";
import { statOf } from "./find-local.js";
import { withWriteError, resolveLink, partPathOf, directoryInTheWay, putInPlace } from "./part-file.js";
import { inheritMode, restoreMetadata } from "./restore-metadata.js";
import type { FileMetadata } from "../transfer/file-metadata.js";

// Temporary files in use. They are removed on exit, because a second Ctrl-C ends the process immediately.
const temporaryFiles = new Set<string>();
process.on("exit", () => {
  for (const path of temporaryFiles) {
    try {
      unlinkSync(path);
    } catch {
      // Ignore the error: the file was just renamed or removed, or it cannot be removed.
    }
  }
});

/** The size and time of a local file when it was listed. The file is not replaced if they have changed since. */
export interface LocalState {
  readonly size: number | undefined;
  readonly modifiedMs: number;
}

export interface WriteOptions {
  /** Replace the file only if it is in this state; with `"nothing"`, it must not exist. Default: always replace it. */
  readonly replacing?: LocalState | "nothing";
  /** Default: the mode of the file that is replaced, and the current time. */
  readonly metadata?: FileMetadata;
}

/**
 * Writes a file and creates its parent directories. Devices, pipes and files in read-only directories are written in
 * place. A symbolic link is kept and its target is written, unless `replacing` is set.
 *
 * @throws QuorumError; errors from `content` are passed on
 */
export async function writeLocal(path: string, content: ByteSource, options: WriteOptions = {}): Promise<void> {
  const existing = await statOf(path);
  if (existing && !existing.isFile() && !existing.isDirectory()) return writeInPlace(path, content);
  const isUnconditional = options.replacing === undefined;
  const targetPath = isUnconditional ? await withWriteError(path, () => resolveLink(path)) : path;
  let draft: LocalDraft;
  try {
    draft = await LocalDraft.create(targetPath, existing, options.metadata?.mode ?? existing?.mode);
  } catch (error) {
    if (isUnconditional && existing?.isFile() && isReadOnlyDirectory(error)) return writeInPlace(path, content);
    throw error;
  }
  try {
    await content.writeTo((bytes) => draft.write(bytes));
    await draft.publish(options);
  } finally {
    await draft.close();
  }
}

/** Like `mkdir -p`. */
export async function makeDirectory(path: string): Promise<void> {
  try {
    await quickFs.makeDirectories(path);
  } catch (error) {
    throw localError(`cannot create directory ${path}`, error);
  }
}

function isReadOnlyDirectory(error: unknown): boolean {
  const cause = error instanceof QuorumError ? error.cause : error;
  return isNodeError(cause) && ["EACCES", "EPERM", "EROFS"].includes(cause.code ?? "");
}

/** Writes in place, for targets that cannot be replaced by a rename. */
async function writeInPlace(path: string, content: ByteSource): Promise<void> {
  const handle = await withWriteError(path, () => open(path, "w"));
  try {
    await content.writeTo((bytes) => withWriteError(path, () => writeAll(handle, bytes)));
    if ((await handle.stat()).isFile()) await withWriteError(path, () => handle.sync());
  } finally {
    await handle.close();
  }
}

/**
 * A temporary file that is renamed to its target. The caller must close it, which removes it unless it was published.
 */
class LocalDraft {
  readonly #path: string;
  readonly #temporary: string;
  readonly #handle: OpenFile;
  readonly #sink: FileSink;
  readonly #replacedFileMode: number | undefined;
  #isOpen = true;

  private constructor(path: string, temporary: string, handle: OpenFile, replacedFileMode: number | undefined) {
    this.#path = path;
    this.#temporary = temporary;
    this.#handle = handle;
    this.#sink = new FileSink(handle);
    this.#replacedFileMode = replacedFileMode;
  }

  /** @param mode keeps a private file private while it is written */
  static create(path: string, existing: Stats | undefined, mode: number | undefined): Promise<LocalDraft> {
    return withWriteError(path, async () => {
      if (existing?.isDirectory()) throw directoryInTheWay(path);
      await quickFs.makeDirectories(dirname(path));
      const temporary = partPathOf(path, randomUUID());
      temporaryFiles.add(temporary);
      try {
        return new LocalDraft(path, temporary, await quickFs.open(temporary, "wx", mode), existing?.mode);
      } catch (error) {
        temporaryFiles.delete(temporary);
        throw error;
      }
    });
  }

  async write(bytes: Uint8Array): Promise<void> {
    await withWriteError(this.#path, () => this.#sink.write(bytes));
  }

  async publish({ replacing, metadata = {} }: WriteOptions): Promise<void> {
    await withWriteError(this.#path, async () => {
      if (this.#replacedFileMode !== undefined) await inheritMode(this.#temporary, this.#replacedFileMode);
      await restoreMetadata(this.#temporary, metadata);
      await this.#sink.sync();
      await this.#closeHandle();
      if (replacing !== undefined) await requireUnchanged(this.#path, replacing);
      await putInPlace(this.#temporary, this.#path);
      temporaryFiles.delete(this.#temporary);
    });
  }

  async close(): Promise<void> {
    await this.#closeHandle();
    if (!temporaryFiles.has(this.#temporary)) return;
    await unlink(this.#temporary).catch(() => undefined);
    temporaryFiles.delete(this.#temporary);
  }

  async #closeHandle(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.#handle.close();
  }
}

async function requireUnchanged(path: string, expected: LocalState | "nothing"): Promise<void> {
  const stats = await statOf(path);
  const isSame =
    expected === "nothing" || !stats
      ? expected === "nothing" && !stats
      : stats.size === expected.size && stats.mtimeMs === expected.modifiedMs;
  if (isSame) return;
  throw refused(`${path} was changed by another process in the meantime and was not replaced; run the command again`);
}
