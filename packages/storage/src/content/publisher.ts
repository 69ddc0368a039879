/**
 * Makes written files durable and visible. Files that arrive together are synced concurrently, so that the file
 * system's journal can batch them. Those that are ready then get their final names together, and share one fsync of the
 * shelf. The busier the disk, the more files share each fsync.
 */
import { QuorumError } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import type { FileSystem, OpenFile } from "./file-system.js";
import type { Shelf, Shelves } from "./shelves.js";
import { systemCodeOf } from "./system-error.js";

/** The most files linked per batch: far more than arrive during one fsync, but few enough to keep the wait short. */
const batchMax = 256;

interface Written {
  readonly path: string;
  readonly name: string;
  readonly resolve: (place: string) => void;
  readonly reject: (error: unknown) => void;
}

export class Publisher {
  readonly #fileSystem: FileSystem;
  readonly #trust: DiskTrust;
  readonly #shelves: Shelves;
  readonly #syncsMax: number;
  #syncing = 0;
  readonly #waitingToSync: (() => void)[] = [];
  readonly #ready: Written[] = [];
  #running = false;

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
   * @throws QuorumError `internal`, `resource_exhausted`
   */
  async publish(file: OpenFile, path: string, name: string): Promise<string> {
    try {
      await this.#sync(file);
    } finally {
      await file.close().catch(() => undefined);
    }
    return new Promise<string>((resolve, reject) => {
      this.#ready.push({ path, name, resolve, reject });
      if (!this.#running) void this.#run();
    });
  }

  async #sync(file: OpenFile): Promise<void> {
    if (this.#syncing < this.#syncsMax) this.#syncing += 1;
    else await new Promise<void>((resolve) => this.#waitingToSync.push(resolve));
    try {
      await this.#trust.sync(() => file.sync());
    } finally {
      const next = this.#waitingToSync.shift();
      if (next) next();
      else this.#syncing -= 1;
    }
  }

  async #run(): Promise<void> {
    this.#running = true;
    while (this.#ready.length > 0) {
      const batch = this.#ready.splice(0, batchMax);
      try {
        await this.#publishBatch(batch);
      } catch (error) {
        const refusal = error instanceof QuorumError ? error : this.#trust.refusalOf(error);
        for (const { reject } of batch) reject(refusal);
      }
    }
    this.#running = false;
  }

  async #publishBatch(batch: readonly Written[]): Promise<void> {
    this.#trust.check();
    const shelf = await this.#shelves.current();
    const linked: Written[] = [];
    const collided: Written[] = [];
    await Promise.all(
      batch.map(async (written) => {
        try {
          await this.#fileSystem.link(written.path, placeIn(shelf, written).path);
          linked.push(written);
        } catch (error) {
          // The name exists, perhaps left by a crash. Files are never replaced, so this one goes to the next shelf.
          if (systemCodeOf(error) === "EEXIST") collided.push(written);
          else written.reject(this.#trust.refusalOf(error));
        }
      }),
    );
    shelf.files += linked.length;
    if (linked.length > 0) {
      // A leftover temporary name is removed at the next start.
      const unlinked = linked.map(({ path }) => this.#fileSystem.unlink(path).catch(() => undefined));
      await Promise.all([this.#trust.sync(() => shelf.handle.sync()), ...unlinked]);
    }
    for (const written of linked) written.resolve(placeIn(shelf, written).place);
    if (collided.length === 0) return;
    this.#ready.unshift(...collided);
    await this.#shelves.rotate();
  }
}

function placeIn(shelf: Shelf, { name }: Written): { readonly path: string; readonly place: string } {
  return { path: `${shelf.path}/${name}`, place: `${shelf.name}/${name}` };
}
