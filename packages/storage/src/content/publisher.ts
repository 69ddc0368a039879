/**
 * Makes written files durable and visible. Files that arrive together are synced concurrently, so that the file
 * system's journal can batch them. Those that are ready then get their final names together, and share one fsync of the
 * shelf, the directory that currently receives new files. The busier the disk, the more files share each fsync.
 */
import { QuorumError } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import type { FileSystem, OpenFile } from "./file-system.js";
import type { Shelf, Shelves } from "./shelves.js";
import { systemCodeOf } from "./system-error.js";

/** The most files linked per batch: far more than arrive during one fsync, but few enough to keep the wait short. */
const batchMax = 256;

interface SyncedFile {
  readonly path: string;
  readonly name: string;
  readonly resolve: (place: string) => void;
  readonly reject: (error: unknown) => void;
}

export class Publisher {
  readonly #fileSystem: FileSystem;
  /** Remembers a disk failure, such as a failed fsync. From then on, its `check` and `sync` always throw. */
  readonly #trust: DiskTrust;
  readonly #shelves: Shelves;
  readonly #syncsMax: number;
  #activeSyncs = 0;
  readonly #waitingToSync: (() => void)[] = [];
  readonly #readyToLink: SyncedFile[] = [];
  #isPublishing = false;

  /** @param options.syncsMax maximum number of concurrent file syncs */
  constructor(options: {
    readonly fileSystem: FileSystem;
    readonly trust: DiskTrust;
    readonly shelves: Shelves;
    readonly syncsMax: number;
  }) {
    this.#fileSystem = options.fileSystem;
    this.#trust = options.trust;
    this.#shelves = options.shelves;
    this.#syncsMax = options.syncsMax;
  }

  /**
   * @param file always closed, even on failure
   * @param path the temporary path; removed on success, left in place on failure
   * @returns the file's place, `shelf/name`
   * @throws QuorumError `internal`, `resource_exhausted`
   */
  async publish(file: OpenFile, path: string, name: string): Promise<string> {
    try {
      await this.#sync(file);
    } finally {
      await file.close().catch(() => undefined);
    }
    return new Promise<string>((resolve, reject) => {
      this.#readyToLink.push({ path, name, resolve, reject });
      if (!this.#isPublishing) void this.#publishReady();
    });
  }

  async #sync(file: OpenFile): Promise<void> {
    if (this.#activeSyncs < this.#syncsMax) this.#activeSyncs += 1;
    else await new Promise<void>((resolve) => this.#waitingToSync.push(resolve));
    try {
      await this.#trust.sync(() => file.sync());
    } finally {
      // The slot passes straight to the next file, so the count drops only if none is waiting.
      const next = this.#waitingToSync.shift();
      if (next) next();
      else this.#activeSyncs -= 1;
    }
  }

  async #publishReady(): Promise<void> {
    this.#isPublishing = true;
    while (this.#readyToLink.length > 0) {
      const batch = this.#readyToLink.splice(0, batchMax);
      try {
        await this.#publishBatch(batch);
      } catch (error) {
        const refusal = error instanceof QuorumError ? error : this.#trust.refusalOf(error);
        for (const { reject } of batch) reject(refusal);
      }
    }
    this.#isPublishing = false;
  }

  async #publishBatch(batch: readonly SyncedFile[]): Promise<void> {
    this.#trust.check();
    const shelf = await this.#shelves.current();
    const linked: SyncedFile[] = [];
    const collided: SyncedFile[] = [];
    await Promise.all(
      batch.map(async (synced) => {
        try {
          await this.#fileSystem.link(synced.path, placeIn(shelf, synced).path);
          linked.push(synced);
        } catch (error) {
          // The name exists, perhaps left by a crash. Files are never replaced, so this one goes to the next shelf.
          if (systemCodeOf(error) === "EEXIST") collided.push(synced);
          else synced.reject(this.#trust.refusalOf(error));
        }
      }),
    );
    shelf.files += linked.length;
    if (linked.length > 0) {
      // A leftover temporary name is removed at the next start.
      const unlinked = linked.map(({ path }) => this.#fileSystem.unlink(path).catch(() => undefined));
      await Promise.all([this.#trust.sync(() => shelf.handle.sync()), ...unlinked]);
    }
    for (const synced of linked) synced.resolve(placeIn(shelf, synced).place);
    if (collided.length === 0) return;
    this.#readyToLink.unshift(...collided);
    await this.#shelves.rotate();
  }
}

function placeIn(shelf: Shelf, { name }: SyncedFile): { readonly path: string; readonly place: string } {
  return { path: `${shelf.path}/${name}`, place: `${shelf.name}/${name}` };
}
