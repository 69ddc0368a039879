/**
 * Makes synced files visible. Those that are ready get their final names together, and share one fsync of the shelf, the
 * directory that currently receives new files. The busier the disk, the more files share each fsync.
 */
import { QuorumError } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import type { FileSystem } from "./file-system.js";
import type { Shelf, Shelves } from "./shelves.js";

/** The most files per batch: far more than arrive during one fsync, but few enough to keep the wait short. */
const batchMax = 256;

interface SyncedFile {
  readonly path: string;
  readonly name: string;
  readonly resolve: (place: string) => void;
  readonly reject: (error: unknown) => void;
}

export interface PublisherOptions {
  readonly fileSystem: FileSystem;
  /** Remembers a disk failure, such as a failed fsync. From then on, its `check` and `sync` always fail. */
  readonly trust: DiskTrust;
  readonly shelves: Shelves;
}

export class Publisher {
  /** How many files have become durable. */
  published = 0;
  readonly #options: PublisherOptions;
  readonly #waiting: SyncedFile[] = [];
  #isPublishing = false;

  constructor(options: PublisherOptions) {
    this.#options = options;
  }

  /**
   * @param path the temporary path, which may remain on failure
   * @returns the file's place, `shelf/name`
   * @throws QuorumError `internal`, `resource_exhausted`
   */
  publish(path: string, name: string): Promise<string> {
    return new Promise<string>((resolve, reject) => {
      this.#waiting.push({ path, name, resolve, reject });
      if (!this.#isPublishing) void this.#publishWaiting();
    });
  }

  async #publishWaiting(): Promise<void> {
    const { trust, shelves } = this.#options;
    this.#isPublishing = true;
    for (let first = this.#waiting[0]; first; first = this.#waiting[0]) {
      let batch = this.#waiting.splice(0, 1);
      try {
        trust.check();
        const shelf = shelves.openFor(first.name) ?? (await shelves.findFor(first.name));
        batch = this.#takeBatch(shelf, first);
        await this.#move(batch, shelf);
        await trust.sync(() => shelf.handle.sync());
        this.published += batch.length;
        for (const { name, resolve } of batch) resolve(`${shelf.name}/${name}`);
      } catch (error) {
        const refusal = error instanceof QuorumError ? error : trust.refusalOf(error);
        for (const { reject } of batch) reject(refusal);
      }
    }
    this.#isPublishing = false;
  }

  /** A rename would replace a file, so the batch ends before a name that the shelf has. That goes to the next shelf. */
  #takeBatch({ names }: Shelf, first: SyncedFile): SyncedFile[] {
    const batch = [first];
    names.add(first.name);
    for (const file of this.#waiting) {
      if (batch.length === batchMax || names.has(file.name)) break;
      names.add(file.name);
      batch.push(file);
    }
    this.#waiting.splice(0, batch.length - 1);
    return batch;
  }

  /** Rejects the files that cannot be moved. */
  #move(batch: readonly SyncedFile[], shelf: Shelf): Promise<unknown> {
    const { fileSystem, trust } = this.#options;
    const move = ({ path, name }: SyncedFile) => fileSystem.rename(path, `${shelf.path}/${name}`);
    // The failure of the only file is that of the batch.
    if (batch.length === 1 && batch[0]) return move(batch[0]);
    return Promise.all(batch.map((file) => move(file).catch((error: unknown) => file.reject(trust.refusalOf(error)))));
  }
}
