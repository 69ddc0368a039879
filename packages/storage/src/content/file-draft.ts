import { assert, type ContentDraft, noop, QuorumError, type Semaphore } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import { closeUnwatched, done, type FileSystem, lengthOf, type OpenFile } from "./file-system.js";
import type { Publisher } from "./publisher.js";

export interface FileDraftOptions {
  /** The file's name once it is published. */
  readonly name: string;
  /** The file's temporary path. */
  readonly path: string;
  readonly cached: boolean;
  readonly fileSystem: FileSystem;
  /** Remembers a failure of the disk, after which all writes are refused. */
  readonly trust: DiskTrust;
  /** Files are synced concurrently, so that the file system's journal can batch them, but only this many. */
  readonly syncs: Semaphore;
  readonly publisher: Publisher;
  /** @throws QuorumError once the content files are closed */
  readonly checkOpen: () => void;
  /** Called when the draft has been published or discarded. */
  readonly onEnd: (draft: FileDraft) => void;
}

/** A file under a temporary name, created on the first write. */
export class FileDraft implements ContentDraft {
  readonly #options: FileDraftOptions;
  #file: OpenFile | undefined;
  #length = 0;
  /** The latest write, or the publishing. */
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

  writev(pieces: readonly Uint8Array[]): Promise<void> {
    return this.#start(() => this.#write(pieces));
  }

  publish(): Promise<string> {
    return this.#start(() => this.#publish());
  }

  /** Also waits for the end of the publishing, if that has begun. */
  async discard(): Promise<void> {
    if (this.#state === "ended") return;
    const isPublishing = this.#state === "publishing";
    if (!isPublishing) this.#state = "ended";
    await this.#latest.catch(noop);
    if (isPublishing) return;
    await this.#deleteFile();
    this.#options.onEnd(this);
  }

  #start<T>(step: () => Promise<T>): Promise<T> {
    const isOpen = this.#state === "open";
    const running = step();
    if (isOpen) this.#latest = running;
    return running;
  }

  async #write(pieces: readonly Uint8Array[]): Promise<void> {
    const { fileSystem, path } = this.#options;
    this.#enter("writing");
    try {
      this.#file ??= await fileSystem.create(path, this.#options);
      await this.#file.write(pieces, this.#length);
      this.#length += lengthOf(pieces);
    } catch (error) {
      throw (this.#failure = this.#refusalOf(error));
    } finally {
      if (this.#state === "writing") this.#state = "open";
    }
  }

  async #publish(): Promise<string> {
    const { fileSystem, name, path, trust, syncs, publisher, onEnd } = this.#options;
    this.#enter("publishing");
    try {
      const file = (this.#file ??= await fileSystem.create(path, this.#options));
      // Flush separately from the sync, so that a full disk does not mark the disk as failed.
      await file.finish?.();
      const release = syncs.tryAcquire() ?? (await syncs.acquire());
      try {
        await trust.sync(() => file.sync());
      } finally {
        release();
      }
      this.#file = undefined;
      closeUnwatched(file);
      return await publisher.publish(path, name);
    } catch (error) {
      await this.#deleteFile();
      throw this.#refusalOf(error);
    } finally {
      this.#state = "ended";
      onEnd(this);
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

  async #deleteFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close().catch(noop);
    // If this fails, the file either does not exist or is removed at the next start.
    await this.#options.fileSystem.unlink(this.#options.path).catch(noop);
  }
}
