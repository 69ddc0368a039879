/**
 * Shelves are numbered directories that fill up in turn. File names are hashes, and sharding by hash would spread
 * concurrent files over many directories, each needing its own fsync. Instead, all new files go into the newest
 * directory and share one fsync.
 */
import type { DiskTrust } from "./disk-trust.js";
import type { FileSystem, OpenDirectory } from "./file-system.js";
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

/** The directory that takes new files. */
export interface Shelf {
  readonly name: string;
  readonly path: string;
  /** Every name that it has had. */
  readonly names: Set<string>;
  readonly handle: OpenDirectory;
}

export class Shelves {
  readonly #directory: string;
  readonly #fileSystem: FileSystem;
  readonly #trust: DiskTrust;
  readonly #filesMax: number;
  /** The number of the newest shelf, which may not exist yet. */
  #newestNumber: number;
  #newestNames: Set<string>;
  #shelf: Shelf | undefined;

  constructor(options: {
    readonly directory: string;
    readonly fileSystem: FileSystem;
    readonly trust: DiskTrust;
    readonly filesMax: number;
    /** The newest existing shelf and its files. */
    readonly newest: { readonly number: number; readonly names: readonly string[] };
  }) {
    this.#directory = options.directory;
    this.#fileSystem = options.fileSystem;
    this.#trust = options.trust;
    this.#filesMax = options.filesMax;
    this.#newestNumber = options.newest.number;
    this.#newestNames = new Set(options.newest.names);
  }

  /** The shelf for a new file, if it is open already. */
  openFor(name: string): Shelf | undefined {
    return this.#takes(name) ? this.#shelf : undefined;
  }

  /** Returns the shelf for a new file, once its directory is durable. Calls must not overlap. */
  async findFor(name: string): Promise<Shelf> {
    if (!this.#takes(name)) await this.#rotate();
    this.#shelf ??= await this.#open();
    return this.#shelf;
  }

  #takes(name: string): boolean {
    return this.#newestNames.size < this.#filesMax && !this.#newestNames.has(name);
  }

  async #rotate(): Promise<void> {
    const previousNumber = this.#newestNumber;
    await this.close();
    this.#newestNumber += 1;
    this.#newestNames = new Set();
    await this.removeEmpty([previousNumber]);
  }

  /** Removes those of the given shelves that are now empty, except the newest. */
  async removeEmpty(numbers: Iterable<number>): Promise<void> {
    for (const number of new Set(numbers)) {
      if (number >= this.#newestNumber) continue;
      // Ignore failures. Usually the shelf is not empty or is already gone, and a real problem will surface in another
      // operation.
      await this.#fileSystem.removeDirectory(this.#pathOf(number)).catch(() => undefined);
    }
  }

  async close(): Promise<void> {
    const shelf = this.#shelf;
    this.#shelf = undefined;
    await shelf?.handle.close().catch(() => undefined);
  }

  async #open(): Promise<Shelf> {
    const path = this.#pathOf(this.#newestNumber);
    await this.#fileSystem.makeDirectory(path).catch((error: unknown) => {
      if (systemCodeOf(error) !== "EEXIST") throw error;
    });
    const parent = await this.#fileSystem.openDirectory(this.#directory);
    try {
      await this.#trust.sync(() => parent.sync());
    } finally {
      await parent.close().catch(() => undefined);
    }
    // Keep the handle open: the kernel reports a failed write-back only to handles that were open when it failed.
    const handle = await this.#fileSystem.openDirectory(path);
    return { name: shelfNameOf(this.#newestNumber), path, names: this.#newestNames, handle };
  }

  #pathOf(number: number): string {
    return `${this.#directory}/${shelfNameOf(number)}`;
  }
}
