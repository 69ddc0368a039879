/** Keeps track of whether a directory of content files may have linked files, and turns those into ordinary ones. */
import { type ContentLinks, noop, QuorumError } from "@quorumfs/core";
import { ignoreMissing } from "@quorumfs/platform";
import type { EncryptedFileSystem } from "../encryption/encrypted-file-system.js";
import type { DiskTrust } from "./disk-trust.js";
import { copyToDraft, syncEntries } from "./file-copy.js";
import type { FileSystem } from "./file-system.js";
import { fileOfEntry, linkedFileSystem, linkOf, tailOf } from "./linked-file-system.js";
import { exhaustionOf, isMissing, isUnreadable } from "./system-error.js";

/** An empty directory, which is durable before the first link. */
export const linksMarker = "has-links";

export interface LinksOptions extends Pick<ContentLinks, "create"> {
  readonly directory: string;
  readonly exist: boolean;
  /** Shows the parts of a linked file as files of their own. */
  readonly fileSystem: FileSystem | EncryptedFileSystem;
  readonly trust: DiskTrust;
  readonly draft: string;
  readonly directories: () => Promise<readonly string[]>;
}

export class Links implements ContentLinks {
  readonly create: ContentLinks["create"];
  readonly #options: LinksOptions;
  #exist: boolean;

  constructor(options: LinksOptions) {
    this.create = options.create;
    this.#options = options;
    this.#exist = options.exist;
  }

  get exist(): boolean {
    return this.#exist;
  }

  async allow(): Promise<void> {
    const { fileSystem, directory } = this.#options;
    if (this.#exist) return;
    await fileSystem.makeDirectory(`${directory}/${linksMarker}`);
    await syncEntries(directory, this.#options);
    this.#exist = true;
  }

  async *separate(): AsyncGenerator<{ readonly bytes: number; readonly isDamaged: boolean }, void, undefined> {
    const { fileSystem, directory, directories } = this.#options;
    if (!this.#exist) return;
    for (const shelf of await directories()) {
      const parts = (await fileSystem.list(shelf)).filter((entry) => fileOfEntry(entry) !== entry);
      for (const name of new Set(parts.map(fileOfEntry))) yield await this.#separate(shelf, `${shelf}/${name}`);
      if (parts.length > 0) await syncEntries(shelf, this.#options);
    }
    await fileSystem.removeDirectory(`${directory}/${linksMarker}`);
    await syncEntries(directory, this.#options);
    this.#exist = false;
  }

  /** A file under its own name hides its parts, so a crash at any step leaves it whole. */
  async #separate(shelf: string, path: string): Promise<{ readonly bytes: number; readonly isDamaged: boolean }> {
    const { fileSystem, draft } = this.#options;
    // Damaged blocks are copied as they are. Their checksums show the damage later, as they do for any file.
    const open = "openUnchecked" in fileSystem ? fileSystem.openUnchecked.bind(fileSystem) : undefined;
    const whole = linkedFileSystem(open ? { ...fileSystem, open } : fileSystem);
    let bytes: number;
    try {
      bytes = await copyToDraft(await whole.open(path), this.#options);
      await fileSystem.rename(draft, path);
    } catch (error) {
      await fileSystem.unlink(draft).catch(noop);
      this.#options.trust.check();
      if (!isUnusable(error)) throw exhaustionOf(error) ?? QuorumError.from(error);
      // Its parts stay for `quorumfs salvage`. A release without links sees a missing file, and repairs it.
      return { bytes: 0, isDamaged: true };
    }
    await syncEntries(shelf, this.#options);
    for (const part of [linkOf, tailOf]) await fileSystem.unlink(part(path)).catch(ignoreMissing);
    return { bytes, isDamaged: false };
  }
}

function isUnusable(error: unknown): boolean {
  return isMissing(error) || isUnreadable(error) || (error instanceof QuorumError && error.code === "corrupt");
}
