/**
 * Rewrites files that are unencrypted or use an old data key. The new file is durable before it replaces the old one,
 * so a crash only wastes one copy. Each start checks all files again, reading 48 bytes of each.
 */
import { noop, QuorumError } from "@quorumfs/core";
import { ignoreMissing } from "@quorumfs/platform";
import type { EncryptedFileSystem } from "../encryption/encrypted-file-system.js";
import type { Rewritable, RewriteStep } from "../encryption/rewrite-step.js";
import type { DiskTrust } from "./disk-trust.js";
import { copyToDraft, syncEntries } from "./file-copy.js";
import { fileOfEntry, linkOf, tailOf } from "./linked-file-system.js";
import { isMissing, systemCodeOf } from "./system-error.js";

/** Files checked per step when none needs rewriting. */
const filesPerStep = 64;

/** The paths of the files that may share the bytes of this one. */
type SharersOf = (path: string) => readonly string[];

export interface RewriterOptions {
  /** Shows the parts of a linked file as files of their own. */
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

  async rewriteSome(sharersOf: SharersOf): Promise<RewriteStep | undefined> {
    if (this.#isDone) return undefined;
    this.#paths ??= this.#walk();
    try {
      return await this.#rewriteNext(this.#paths, sharersOf);
    } catch (error) {
      // No file may be skipped, so the next call starts over.
      this.#paths = undefined;
      throw error;
    }
  }

  async #rewriteNext(
    paths: AsyncGenerator<string, void, undefined>,
    sharersOf: SharersOf,
  ): Promise<RewriteStep | undefined> {
    for (let checked = 0; checked < filesPerStep; checked += 1) {
      const next = await paths.next();
      if (next.done === true) {
        this.#isDone = true;
        return undefined;
      }
      const bytes = await this.#rewrite(next.value, sharersOf);
      if (bytes > 0) return { bytes, share: this.#fractionChecked };
    }
    return { bytes: 0, share: this.#fractionChecked };
  }

  async *#walk(): AsyncGenerator<string, void, undefined> {
    const { fileSystem, directories } = this.#options;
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
      await syncEntries(directory, this.#options);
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
  async #rewrite(path: string, sharersOf: SharersOf): Promise<number> {
    const { fileSystem } = this.#options;
    let [bytes, inode] = [0, 0n];
    try {
      await this.#replace(path, async () => {
        if (!(await fileSystem.isOutdated(path))) return false;
        inode = (await fileSystem.inode(path)).number;
        bytes = await copyToDraft(await fileSystem.openUnchecked(path), this.#options);
        return true;
      });
    } catch (error) {
      if (!isMissing(error) && systemCodeOf(error) !== "EIO") throw error;
      // What is missing may also be the draft.
      const isGone = await fileSystem.size(path).then(() => false, isMissing);
      if (!isGone) this.#failed.add(path);
      return 0;
    }
    const file = fileOfEntry(path);
    if (bytes > 0 && path !== tailOf(file)) await this.#relink(sharersOf(file), { inode, path });
    return bytes;
  }

  /** Points the other names of a rewritten file to the new one. The walk copies those for which that fails. */
  async #relink(sharers: readonly string[], rewritten: { inode: bigint; path: string }): Promise<void> {
    const { fileSystem, draft } = this.#options;
    for (const path of sharers.flatMap((sharer) => [sharer, linkOf(sharer)])) {
      await this.#replace(path, async () => {
        // An inode's number is reused once its last name is gone, but not by a file with an old key.
        const { number } = await fileSystem.inode(path);
        if (number !== rewritten.inode || !(await fileSystem.isOutdated(path))) return false;
        await fileSystem.link(rewritten.path, draft);
        return true;
      }).catch(noop);
    }
  }

  /** @param makeDraft resolves to false if the file stays as it is */
  async #replace(path: string, makeDraft: () => Promise<boolean>): Promise<void> {
    const { fileSystem, draft, isBeingWritten, onReplaced } = this.#options;
    const current = { path: fileOfEntry(path), isGone: false };
    if (this.#removing.has(current.path) || isBeingWritten(current.path)) return;
    this.#current = current;
    try {
      if (!(await makeDraft())) return;
      if (current.isGone) return await fileSystem.unlink(draft);
      await fileSystem.rename(draft, path);
      // The file was removed during the rename, which may have recreated it.
      if (current.isGone) await fileSystem.unlink(path).catch(ignoreMissing);
      await onReplaced(current.path);
    } catch (error) {
      await fileSystem.unlink(draft).catch(noop);
      throw error;
    } finally {
      this.#current = undefined;
    }
  }
}
