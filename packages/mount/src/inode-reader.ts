/** Reads an inode's content: the stored version that it is pinned to, and the draft on top of that. */
import type { FileHandle } from "@quorumfs/client";
import { assert, inlineBytesMax, noop } from "@quorumfs/core";
import type { ReadBase } from "./draft.js";
import { SystemError } from "./errno.js";
import type { Inode, InodeContext } from "./inode.js";
import { sizeOf } from "./metadata.js";
import type { Call } from "./remote.js";

type Reader = Pick<FileHandle, "read" | "close">;

export class InodeReader {
  readonly #context: InodeContext;
  readonly #inode: Inode;
  #reader: Reader | undefined;
  /** After an append, reads use the latest version, so that they include the appends of other machines. */
  readsLatest = false;

  constructor(context: InodeContext, inode: Inode) {
    this.#context = context;
    this.#inode = inode;
  }

  /** Does nothing once there is a draft, so call it before the first change if the stored content is still needed. */
  async open(call: Call): Promise<void> {
    if (this.#reader || this.#inode.isDirty || sizeOf(this.#inode.file) === 0) return;
    const handle = this.#inode.isRemoved ? undefined : await this.#context.remote.open(this.#inode.path, call);
    if (handle && this.readsLatest) this.#inode.file = handle.file;
    if (handle) this.offer(handle);
    if (!this.#reader) throw new SystemError("ESTALE");
  }

  /** Keeps `handle` as the reader if there is none yet and its content matches. Otherwise closes it. */
  offer(handle: FileHandle): void {
    if (!this.#reader && handle.file.etag === this.#inode.file?.etag) this.#reader = handle;
    else handle.close();
  }

  /**
   * Opens the stored version, so that open handles can read it even after it is replaced. If that fails, their next
   * read or write reports the error.
   */
  async retain(call: Call): Promise<void> {
    if (this.#inode.handles > 0) await this.open(call).catch(noop);
  }

  /** @param next takes its place */
  close(next?: Reader): void {
    this.#reader?.close();
    this.#reader = next;
  }

  async read(offset: number, length: number, call: Call): Promise<Uint8Array> {
    const read = async (): Promise<Uint8Array> => {
      await this.open(call);
      const count = Math.min(length, this.#inode.size - offset);
      if (count <= 0) return new Uint8Array(0);
      const readBase = this.base(call);
      return (
        this.#inode.changes.draft?.read(offset, Buffer.allocUnsafe(count), readBase) ??
        readBase({ offset, length: count })
      );
    };
    const reader = this.#reader;
    if (!reader || this.#inode.isDirty || this.#inode.isBusy) return this.#inode.exclusive(call, read);
    // Reads of a stored version run concurrently, without the lock. If a writer closes the reader meanwhile, retry
    // under the lock.
    return read().catch((thrown: unknown) => {
      if (this.#reader === reader) throw thrown;
      return this.#inode.exclusive(call, read);
    });
  }

  /** The stored content of an inline file, which came with the vote and so costs no further request. */
  async inlineContent(): Promise<Uint8Array | undefined> {
    if (this.#inode.isDirty || this.#inode.size === 0 || this.#inode.size > inlineBytesMax) return undefined;
    return this.#reader?.read({ offset: 0, length: this.#inode.size });
  }

  base(call: Call): ReadBase {
    return async (range) => {
      assert(this.#reader !== undefined, "a stored version is read without a reader");
      return this.#context.remote.read(this.#reader, range, call);
    };
  }
}
