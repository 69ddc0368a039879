import { constants } from "node:fs";
import { appendFile, readdir, rename, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { noop } from "@quorumfs/core";
import { DiskKey, isNodeError, localError, privateFile } from "@quorumfs/platform";
import type { ControlRow } from "@quorumfs/proto";
import { syncDirectory } from "@quorumfs/storage";
import { copyLine, parseCopy } from "../copy-text.js";

/** A small copy may grow by this much before it is written anew; a larger one, by its own size. */
const growthBytesMin = 256 * 1024;

/** The file that holds the copy. Each change is durable when it resolves. Calls must not overlap. */
export class CopyFile {
  readonly path: string;
  readonly #diskKey: DiskKey;
  #bytes = 0;
  #bytesMax = 0;

  constructor(path: string, diskKey = DiskKey.none) {
    this.path = path;
    this.#diskKey = diskKey;
  }

  get isLong(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  async read(): Promise<readonly ControlRow[] | "missing" | "damaged"> {
    try {
      const text = await privateFile(this.path).read();
      return text === undefined ? "missing" : (parseCopy(this.#diskKey.decrypt(text, this.path)) ?? "damaged");
    } catch (error) {
      if (isUnreadable(error)) return "damaged";
      throw error;
    }
  }

  async write(rows: readonly ControlRow[]): Promise<void> {
    const line = this.#diskKey.encrypt(copyLine(rows));
    await privateFile(this.path).write(line);
    this.#bytes = line.length;
    this.#bytesMax = line.length + Math.max(line.length, growthBytesMin);
  }

  /** Only after {@link write}. Fails if the file is gone, since a commit alone would pass for all rows. */
  async append(rows: readonly ControlRow[]): Promise<void> {
    const line = this.#diskKey.encrypt(copyLine(rows));
    await appendFile(this.path, line, { flag: constants.O_WRONLY | constants.O_APPEND, flush: true });
    this.#bytes += line.length;
  }

  async moveTo(path: string): Promise<void> {
    await rename(this.path, path);
    syncDirectory(dirname(path));
  }

  /** Encrypts the copies that were moved to `NAME-REASON`, and deletes drafts. Another machine's stay as they are. */
  async encryptRemains(): Promise<void> {
    if (!this.#diskKey.current) return;
    await this.#diskKey.clearRemainsOf(this.path);
    const directory = dirname(this.path);
    for (const name of await readdir(directory)) {
      if (!name.startsWith(`${basename(this.path)}-`)) continue;
      await this.#diskKey
        .protect(privateFile(join(directory, name)))
        .read()
        .catch(noop);
    }
  }

  /** @throws QuorumError, which counts as a failure of the disk */
  async remove(): Promise<void> {
    try {
      await rm(this.path, { force: true });
      syncDirectory(dirname(this.path));
    } catch (cause) {
      throw localError(`cannot remove ${this.path}`, cause);
    }
  }
}

/** Whether the disk has reported a bad sector. */
export function isUnreadable(error: unknown): boolean {
  return isNodeError(error) && error.code === "EIO";
}
