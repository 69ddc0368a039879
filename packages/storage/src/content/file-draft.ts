import { assert, type ContentDraft, noop, QuorumError, type Semaphore } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import { closeUnwatched, done, type FileSystem, lengthOf, type OpenFile } from "./file-system.js";
import type { Subdirectories, Slot } from "./subdirectories.js";

export interface FileDraftOptions {
  readonly name: string;
  readonly create: (path: string) => Promise<OpenFile>;
  readonly fileSystem: FileSystem;
  /** Remembers a failure of the disk, after which all writes are refused. */
  readonly trust: DiskTrust;
  /** Files are synced concurrently, so that the file system's journal can batch them, but only this many. */
  readonly syncs: Semaphore;
  readonly subdirectories: Subdirectories;
  /** @throws QuorumError once the content files are closed */
  readonly checkOpen: () => void;
  readonly onEnd: (draft: FileDraft, how: "published" | "discarded") => void;
}

interface CreatedFile {
  readonly file: OpenFile;
  readonly slot: Slot;
  /** The number of its entry in the subdirectory. */
  readonly entry: number;
}

/** A file that the first write creates under its final name. */
export class FileDraft implements ContentDraft {
  readonly #options: FileDraftOptions;
  #created: CreatedFile | undefined;
  #length = 0;
  /** The latest write, the publishing or the discarding. */
  #latest: Promise<unknown> = done;
  #state: "open" | "writing" | "publishing" | "ended" = "open";
  /** A failed write leaves a gap in the file, so it must not be published. */
  #failure: QuorumError | undefined;

  constructor(options: FileDraftOptions) {
    this.#options = options;
  }

  write(bytes: Uint8Array): Promise<void> {
    return this.writev([bytes]);
  }

  writev(fragments: readonly Uint8Array[]): Promise<void> {
    return this.#start(() => this.#write(fragments));
  }

  publish(): Promise<string> {
    return this.#start(() => this.#publish());
  }

  /** If the draft is being published or discarded already, only waits for that. */
  async discard(): Promise<void> {
    if (this.#state === "open" || this.#state === "writing") {
      this.#state = "ended";
      this.#latest = this.#latest.catch(noop).then(() => this.#drop());
    }
    await this.#latest.catch(noop);
  }

  #start<T>(step: () => Promise<T>): Promise<T> {
    const isOpen = this.#state === "open";
    const running = step();
    if (isOpen) this.#latest = running;
    return running;
  }

  async #write(fragments: readonly Uint8Array[]): Promise<void> {
    this.#enter("writing");
    try {
      this.#created ??= await this.#create();
      await this.#created.file.write(fragments, this.#length);
      this.#length += lengthOf(fragments);
    } catch (error) {
      throw (this.#failure = this.#refusalOf(error));
    } finally {
      if (this.#state === "writing") this.#state = "open";
    }
  }

  async #publish(): Promise<string> {
    const { trust, syncs, subdirectories, onEnd } = this.#options;
    this.#enter("publishing");
    try {
      const { file, slot, entry } = (this.#created ??= await this.#create());
      // Flush separately from the sync, so that a full disk does not mark the disk as failed.
      await file.finish?.();
      const release = syncs.tryAcquire() ?? (await syncs.acquire());
      try {
        await trust.sync(() => file.sync());
      } finally {
        release();
      }
      // On ext4, the file's sync has committed its entry too, so this finds nothing left to write. Side by side, the
      // two would take a commit of the file system's journal each.
      await slot.subdirectory.syncUpTo(entry);
      closeUnwatched(file);
      await subdirectories.release(slot);
      onEnd(this, "published");
      return slot.place;
    } catch (error) {
      await this.#drop();
      throw this.#refusalOf(error);
    } finally {
      this.#state = "ended";
    }
  }

  async #create(): Promise<CreatedFile> {
    const { create, subdirectories, name } = this.#options;
    const slot = await subdirectories.reserve(name);
    try {
      await slot.subdirectory.open();
      const file = await create(slot.path);
      return { file, slot, entry: slot.subdirectory.countEntry() };
    } catch (error) {
      await subdirectories.release(slot);
      throw error;
    }
  }

  #enter(state: "writing" | "publishing"): void {
    this.#options.checkOpen();
    assert(this.#state !== "writing", "a draft is used while a write is under way");
    assert(this.#state === "open", "a draft that was published or dropped is used again");
    if (this.#failure) throw this.#failure;
    this.#options.trust.check();
    this.#state = state;
  }

  #refusalOf(error: unknown): QuorumError {
    return error instanceof QuorumError ? error : this.#options.trust.refusalOf(error);
  }

  async #drop(): Promise<void> {
    const { fileSystem, subdirectories, onEnd } = this.#options;
    if (this.#created) {
      const { file, slot } = this.#created;
      await file.close().catch(noop);
      // If this fails, the file stays, as it would after a crash.
      await fileSystem.unlink(slot.path).catch(noop);
      await subdirectories.release(slot);
    }
    onEnd(this, "discarded");
  }
}
