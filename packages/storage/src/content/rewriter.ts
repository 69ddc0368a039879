/**
 * Rewrites files that are unencrypted or use an old data key. The new file is durable before it replaces the old one,
 * so a crash only wastes one copy. Each start checks all files again, reading 48 bytes of each.
 */
import { Buffer } from "node:buffer";
import { QuorumError } from "@quorumfs/core";
import { ignoreMissing } from "@quorumfs/platform";
import type { EncryptedFileSystem } from "../encryption/encrypted-file-system.js";
import type { Rewritable, RewriteStep } from "../encryption/rewrite-step.js";
import type { DiskTrust } from "./disk-trust.js";
import { isMissing, systemCodeOf } from "./system-error.js";

const pieceBytes = 256 * 1024;

/** Files checked per step when none needs rewriting. */
const filesPerStep = 64;

export interface RewriterOptions {
  readonly fileSystem: EncryptedFileSystem;
  readonly trust: DiskTrust;
  /** Where the new file is written; emptied at each start. */
  readonly draft: string;
  /** Directories whose files are to be encrypted. */
  readonly directories: () => Promise<readonly string[]>;
  /** Such a file gets the current key, but looks unencrypted until its header is written. */
  readonly isBeingWritten: (path: string) => boolean;
  /** Called after the file at this path has been replaced. */
  readonly onReplaced: (path: string) => Promise<void>;
}

export class Rewriter implements Rewritable {
  readonly #options: RewriterOptions;
  #paths: AsyncGenerator<string, void, undefined> | undefined;
  /** Files that could not be rewritten. They still need their old key, so the work is not done while there are any. */
  readonly #failed = new Set<string>();
  #isDone = false;
  #fractionChecked = 0;
  /** The file being rewritten. */
  #current: { readonly path: string; isGone: boolean } | undefined;
  /** Files that are being removed. */
  readonly #removing = new Set<string>();

  constructor(options: RewriterOptions) {
    this.#options = options;
  }

  /** Runs an action that removes or moves a file, and keeps a concurrent rewrite from recreating the file. */
  async whileRemoving(path: string, action: () => Promise<void>): Promise<void> {
    if (this.#current?.path === path) this.#current.isGone = true;
    this.#removing.add(path);
    try {
      await action();
    } finally {
      this.#removing.delete(path);
    }
  }

  async rewriteSome(): Promise<RewriteStep | undefined> {
    if (this.#isDone) return undefined;
    this.#paths ??= this.#walk();
    try {
      return await this.#rewriteNext(this.#paths);
    } catch (error) {
      // No file may be skipped, so the next call starts over.
      this.#paths = undefined;
      throw error;
    }
  }

  async #rewriteNext(paths: AsyncGenerator<string, void, undefined>): Promise<RewriteStep | undefined> {
    for (let checked = 0; checked < filesPerStep; checked += 1) {
      const next = await paths.next();
      if (next.done === true) {
        this.#isDone = true;
        return undefined;
      }
      const bytes = await this.#rewrite(next.value);
      if (bytes > 0) return { bytes, share: this.#fractionChecked };
    }
    return { bytes: 0, share: this.#fractionChecked };
  }

  async *#walk(): AsyncGenerator<string, void, undefined> {
    const { fileSystem, trust, directories } = this.#options;
    // Try these first, so that one bad file does not cost a walk over all files at every retry.
    const failedBefore = [...this.#failed];
    this.#failed.clear();
    yield* failedBefore;
    this.#throwIfAnyFailed();
    const allDirectories = await directories();
    for (const [index, directory] of allDirectories.entries()) {
      this.#fractionChecked = index / allDirectories.length;
      const names = await fileSystem.list(directory).catch(ignoreMissing);
      for (const name of names ?? []) yield `${directory}/${name}`;
      // Sync the directory: until the renames are durable, a crash would bring the old files back.
      const handle = await fileSystem.openDirectory(directory).catch(ignoreMissing);
      try {
        await trust.sync(async () => handle?.sync());
      } finally {
        await handle?.close();
      }
    }
    this.#throwIfAnyFailed();
  }

  #throwIfAnyFailed(): void {
    const [path] = this.#failed;
    if (path === undefined) return;
    const others = this.#failed.size > 1 ? ` and ${this.#failed.size - 1} more` : "";
    const message = `cannot re-encrypt ${path}${others}; if that lasts, check the disk, and run quorumfs scrub start`;
    throw new QuorumError({ code: "unavailable", message });
  }

  /** @returns the bytes copied; 0 if the file is up to date, gone or unreadable */
  async #rewrite(path: string): Promise<number> {
    const { fileSystem, draft, isBeingWritten, onReplaced } = this.#options;
    if (this.#removing.has(path) || isBeingWritten(path)) return 0;
    const current = { path, isGone: false };
    this.#current = current;
    try {
      if (!(await fileSystem.isOutdated(path))) return 0;
      const bytes = await this.#copy(path, draft);
      if (!current.isGone) await fileSystem.rename(draft, path);
      // The file was removed during the rename, which may have recreated it.
      if (current.isGone) await fileSystem.unlink(path).catch(ignoreMissing);
      await onReplaced(path);
      return bytes;
    } catch (error) {
      await fileSystem.unlink(draft).catch(() => undefined);
      if (!isMissing(error) && systemCodeOf(error) !== "EIO") throw error;
      // What is missing may also be the draft.
      const isGone = await fileSystem.size(path).then(() => false, isMissing);
      if (!isGone) this.#failed.add(path);
      return 0;
    } finally {
      this.#current = undefined;
    }
  }

  async #copy(path: string, draft: string): Promise<number> {
    const { fileSystem, trust } = this.#options;
    const source = await fileSystem.openUnchecked(path);
    try {
      const target = await fileSystem.create(draft);
      try {
        const piece = Buffer.allocUnsafe(pieceBytes);
        let length = 0;
        for (;;) {
          const bytesRead = await source.read(piece, length);
          if (bytesRead === 0) break;
          await target.write([piece.subarray(0, bytesRead)], length);
          length += bytesRead;
        }
        await target.finish?.();
        await trust.sync(() => target.sync());
        return length;
      } finally {
        await target.close();
      }
    } finally {
      await source.close();
    }
  }
}
