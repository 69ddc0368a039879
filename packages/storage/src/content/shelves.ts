/**
 * Shelves are numbered directories that fill up in turn. File names are hashes, and sharding by hash would spread
 * concurrent files over many directories, each needing its own fsync. Instead, all new files go into the newest
 * directory and share one fsync.
 */
import { noop } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import type { FileSystem, OpenDirectory } from "./file-system.js";
import { Shelf } from "./shelf.js";
import { systemCodeOf } from "./system-error.js";

/** Keeps a directory at a few hundred KiB, so that it is quick to fsync and to list. */
export const shelfFilesMax = 4096;

const shelfPattern = /^\d{6,12}$/;

/** Parses a shelf's number from its directory name. Returns undefined for other names. */
export function shelfNumberOf(name: string): number | undefined {
  return shelfPattern.test(name) ? Number(name) : undefined;
}

export function shelfNameOf(number: number): string {
  return String(number).padStart(6, "0");
}

export interface ShelvesOptions {
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly trust: DiskTrust;
  readonly filesMax: number;
  /** The newest existing shelf and its files. */
  readonly newest: { readonly number: number; readonly names: readonly string[] };
}

/** Where a new file goes. */
export interface Slot {
  readonly shelf: Shelf;
  readonly path: string;
  /** `shelf/name` */
  readonly place: string;
}

export class Shelves {
  readonly #options: ShelvesOptions;
  /** By number: the newest shelf, and the older ones that still have drafts. */
  readonly #inUse = new Map<number, Shelf>();
  /** Its directory may not exist yet. */
  #newest: Shelf;

  constructor(options: ShelvesOptions) {
    this.#options = options;
    this.#newest = this.#add(options.newest);
  }

  /** Finds room for a new file, which counts as a draft until {@link release}. Never throws. */
  async reserve(name: string): Promise<Slot> {
    const previous = this.#newest;
    if (previous.names.size >= this.#options.filesMax || previous.names.has(name))
      this.#newest = this.#add({ number: previous.number + 1, names: [] });
    const shelf = this.#newest;
    const path = `${shelf.path}/${name}`;
    shelf.names.add(name);
    shelf.drafts.add(path);
    if (shelf !== previous) await this.#closeIfUnused(previous);
    return { shelf, path, place: `${shelfNameOf(shelf.number)}/${name}` };
  }

  /** Never throws. */
  release({ shelf, path }: Slot): Promise<void> {
    shelf.drafts.delete(path);
    return this.#closeIfUnused(shelf);
  }

  isDraft(path: string): boolean {
    for (const { drafts } of this.#inUse.values()) if (drafts.has(path)) return true;
    return false;
  }

  /** Removes those of the given shelves that are now empty, and expect no file. */
  async removeEmpty(numbers: Iterable<number>): Promise<void> {
    for (const number of new Set(numbers)) {
      if (number > this.#newest.number || this.#inUse.has(number)) continue;
      // Ignore failures. Usually the shelf is not empty or is already gone, and a real problem will surface in another
      // operation.
      await this.#options.fileSystem.removeDirectory(this.#pathOf(number)).catch(noop);
    }
  }

  /** Call it only when no drafts remain. */
  close(): Promise<void> {
    return this.#newest.close();
  }

  #add({ number, names }: ShelvesOptions["newest"]): Shelf {
    const path = this.#pathOf(number);
    const shelf = new Shelf({ number, path, names, trust: this.#options.trust, open: () => this.#open(path) });
    this.#inUse.set(number, shelf);
    return shelf;
  }

  async #closeIfUnused(shelf: Shelf): Promise<void> {
    if (shelf === this.#newest || shelf.drafts.size > 0) return;
    this.#inUse.delete(shelf.number);
    await shelf.close();
    await this.removeEmpty([shelf.number]);
  }

  async #open(path: string): Promise<OpenDirectory> {
    const { directory, fileSystem, trust } = this.#options;
    await fileSystem.makeDirectory(path).catch((error: unknown) => {
      if (systemCodeOf(error) !== "EEXIST") throw error;
    });
    const parent = await fileSystem.openDirectory(directory);
    try {
      await trust.sync(() => parent.sync());
    } finally {
      await parent.close().catch(noop);
    }
    return fileSystem.openDirectory(path);
  }

  #pathOf(number: number): string {
    return `${this.#options.directory}/${shelfNameOf(number)}`;
  }
}
