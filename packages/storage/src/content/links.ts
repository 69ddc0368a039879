/** Keeps track of whether a directory of content files may have linked files, and turns those into ordinary ones. */
import { type ContentLinks, noop, QuorumError } from "@quorumfs/core";
import { ignoreMissing } from "@quorumfs/platform";
import type { EncryptedFileSystem } from "../encryption/encrypted-file-system.js";
import type { DiskTrust } from "./disk-trust.js";
import { copyToDraft, syncEntries } from "./file-copy.js";
import type { FileSystem } from "./file-system.js";
import { fileOfEntry, linkedFileSystem, linkOf, tailOf } from "./linked-file-system.js";
import { exhaustionOf, isUnusable, systemCodeOf } from "./system-error.js";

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
    const { fileSystem, trust, directory } = this.#options;
    if (this.#exist) return;
    try {
      await fileSystem.makeDirectory(`${directory}/${linksMarker}`).catch((error: unknown) => {
        if (systemCodeOf(error) !== "EEXIST") throw error;
      });
      await syncEntries(directory, this.#options);
    } catch (error) {
      throw trust.refusalOf(error);
    }
    this.#exist = true;
  }

  async sharedBytes(): Promise<number> {
    const { fileSystem, directories } = this.#options;
    const copiesByInode = new Map<bigint, number>();
    let bytes = 0;
    for (const shelf of await directories()) {
      for (const entry of await fileSystem.list(shelf)) {
        if (entry !== linkOf(fileOfEntry(entry))) continue;
        try {
          const { number, names } = await fileSystem.inode(`${shelf}/${entry}`);
          const copies = (copiesByInode.get(number) ?? 0) + 1;
          // The last name frees as much as its copy takes. So a moved file needs no room.
          if (copies >= names) continue;
          copiesByInode.set(number, copies);
          bytes += await fileSystem.size(`${shelf}/${entry}`);
        } catch (error) {
          if (!isUnusable(error)) throw error;
        }
      }
    }
    return bytes;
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
    // Only a failed read says that the file is damaged. A failed write must stop the separation.
    let isDamaged = false;
    const onReadError = (error: unknown): never => {
      isDamaged = isUnusable(error);
      throw error;
    };
    let bytes: number;
    try {
      const file = await whole.open(path).catch(onReadError);
      const read = (target: Uint8Array, position: number) => file.read(target, position).catch(onReadError);
      bytes = await copyToDraft({ read, close: () => file.close() }, this.#options);
      await fileSystem.rename(draft, path);
    } catch (error) {
      await fileSystem.unlink(draft).catch(noop);
      this.#options.trust.check();
      if (!isDamaged) throw exhaustionOf(error) ?? QuorumError.from(error);
      // Its parts stay for `quorumfs salvage`. A release without links sees a missing file, and repairs it.
      return { bytes: 0, isDamaged: true };
    }
    await syncEntries(shelf, this.#options);
    for (const part of [linkOf, tailOf]) await fileSystem.unlink(part(path)).catch(ignoreMissing);
    return { bytes, isDamaged: false };
  }
}
