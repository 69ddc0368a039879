import { assert, type ContentDraft, QuorumError } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import { type FileSystem, type OpenFile, writeAll } from "./file-system.js";
import type { Publisher } from "./publisher.js";

export interface FileDraftOptions {
  /** The file's name once it is published. */
  readonly name: string;
  /** The file's temporary path. */
  readonly path: string;
  readonly fileSystem: FileSystem;
  /** Remembers a failure of the disk, after which all writes are refused. */
  readonly trust: DiskTrust;
  readonly publisher: Publisher;
  /** Called when the draft has been published or discarded. */
  readonly onEnd: (draft: FileDraft) => void;
}

/** A file under a temporary name, created on the first write. */
export class FileDraft implements ContentDraft {
  readonly #options: FileDraftOptions;
  #file: OpenFile | undefined;
  #length = 0;
  /** The write under way, if any. */
  #writing: Promise<void> | undefined;
  #state: "open" | "publishing" | "ended" = "open";
  /** A failed write leaves a gap in the file, so it must not be published. */
  #failure: QuorumError | undefined;

  constructor(options: FileDraftOptions) {
    this.#options = options;
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#checkOpen();
    const writing = this.#write(bytes);
    this.#writing = writing;
    try {
      await writing;
    } catch (error) {
      this.#failure = error instanceof QuorumError ? error : this.#options.trust.refusalOf(error);
      throw this.#failure;
    } finally {
      this.#writing = undefined;
    }
  }

  async publish(): Promise<string> {
    this.#checkOpen();
    this.#state = "publishing";
    const { name, path, publisher } = this.#options;
    try {
      const file = await this.#ensureOpen();
      // Flush separately from the sync, so that a full disk does not mark the disk as failed.
      await file.finish?.();
      this.#file = undefined;
      return await publisher.publish(file, path, name);
    } catch (error) {
      await this.#deleteFile();
      throw error instanceof QuorumError ? error : this.#options.trust.refusalOf(error);
    } finally {
      this.#end();
    }
  }

  async discard(): Promise<void> {
    if (this.#state !== "open") return;
    this.#state = "ended";
    await this.#writing?.catch(() => undefined);
    await this.#deleteFile();
    this.#end();
  }

  #checkOpen(): void {
    assert(this.#state === "open", "a draft that was published or dropped is used again");
    assert(this.#writing === undefined, "a draft is used while a write is under way");
    if (this.#failure) throw this.#failure;
    this.#options.trust.check();
  }

  async #write(bytes: Uint8Array): Promise<void> {
    await writeAll(await this.#ensureOpen(), bytes, this.#length);
    this.#length += bytes.length;
  }

  async #ensureOpen(): Promise<OpenFile> {
    this.#file ??= await this.#options.fileSystem.create(this.#options.path);
    return this.#file;
  }

  async #deleteFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close().catch(() => undefined);
    // If this fails, the file either does not exist or is removed at the next start.
    await this.#options.fileSystem.unlink(this.#options.path).catch(() => undefined);
  }

  #end(): void {
    this.#state = "ended";
    this.#options.onEnd(this);
  }
}
