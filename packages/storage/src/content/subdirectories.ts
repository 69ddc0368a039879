/**
 * Content files lie in numbered subdirectories that fill up in turn. File names are hashes, and sharding by hash would
 * spread concurrent files over many directories, each needing its own fsync. Instead, all new files go into the newest
 * directory and share one fsync.
 */
import { noop } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import type { FileSystem, OpenDirectory } from "./file-system.js";
import { Subdirectory } from "./subdirectory.js";
import { systemCodeOf } from "./system-error.js";

/** Keeps a directory at a few hundred KiB, so that it is quick to fsync and to list. */
export const subdirectoryFilesMax = 4096;

const subdirectoryPattern = /^\d{6,12}$/;

/** Parses a subdirectory's number from its name. Returns undefined for other names. */
export function subdirectoryNumberOf(name: string): number | undefined {
  return subdirectoryPattern.test(name) ? Number(name) : undefined;
}

export function subdirectoryNameOf(number: number): string {
  return String(number).padStart(6, "0");
}

export interface SubdirectoriesOptions {
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly trust: DiskTrust;
  readonly filesMax: number;
  /** The newest existing subdirectory and its files. */
  readonly newest: { readonly number: number; readonly names: readonly string[] };
}

/** Where a new file goes. */
export interface Slot {
  readonly subdirectory: Subdirectory;
  readonly path: string;
  /** `subdirectory/name` */
  readonly place: string;
}

export class Subdirectories {
  readonly #options: SubdirectoriesOptions;
  /** By number: the newest subdirectory, and the older ones that still have drafts. */
  readonly #inUse = new Map<number, Subdirectory>();
  /** Its directory may not exist yet. */
  #newest: Subdirectory;

  constructor(options: SubdirectoriesOptions) {
    this.#options = options;
    this.#newest = this.#add(options.newest);
  }

  /** Finds room for a new file, which counts as a draft until {@link release}. Never throws. */
  async reserve(name: string): Promise<Slot> {
    const previous = this.#newest;
    if (previous.names.size >= this.#options.filesMax || previous.names.has(name))
      this.#newest = this.#add({ number: previous.number + 1, names: [] });
    const subdirectory = this.#newest;
    const path = `${subdirectory.path}/${name}`;
    subdirectory.names.add(name);
    subdirectory.drafts.add(path);
    if (subdirectory !== previous) await this.#closeIfUnused(previous);
    return { subdirectory, path, place: `${subdirectoryNameOf(subdirectory.number)}/${name}` };
  }

  /** Never throws. */
  release({ subdirectory, path }: Slot): Promise<void> {
    subdirectory.drafts.delete(path);
    return this.#closeIfUnused(subdirectory);
  }

  isDraft(path: string): boolean {
    for (const { drafts } of this.#inUse.values()) if (drafts.has(path)) return true;
    return false;
  }

  /** Removes those of the given subdirectories that are now empty, and expect no file. */
  async removeEmpty(numbers: Iterable<number>): Promise<void> {
    for (const number of new Set(numbers)) {
      if (number > this.#newest.number || this.#inUse.has(number)) continue;
      // Ignore failures. Usually it is not empty or is already gone, and a real problem will surface elsewhere.
      await this.#options.fileSystem.removeDirectory(this.#pathOf(number)).catch(noop);
    }
  }

  /** Call it only when no drafts remain. */
  close(): Promise<void> {
    return this.#newest.close();
  }

  #add({ number, names }: SubdirectoriesOptions["newest"]): Subdirectory {
    const path = this.#pathOf(number);
    const subdirectory = new Subdirectory({
      number,
      path,
      names,
      trust: this.#options.trust,
      open: () => this.#open(path),
    });
    this.#inUse.set(number, subdirectory);
    return subdirectory;
  }

  async #closeIfUnused(subdirectory: Subdirectory): Promise<void> {
    if (subdirectory === this.#newest || subdirectory.drafts.size > 0) return;
    this.#inUse.delete(subdirectory.number);
    await subdirectory.close();
    await this.removeEmpty([subdirectory.number]);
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
    return `${this.#options.directory}/${subdirectoryNameOf(number)}`;
  }
}
