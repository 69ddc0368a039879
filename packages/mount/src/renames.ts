/**
 * The cluster cannot rename, so a rename copies each file and then deletes the version that it has copied. Whenever it
 * stops, every file has at least one of its names. A version that another machine writes in between keeps the old one.
 */
import type { FileInfo } from "@quorumfs/client";
import { hasEnvelope, ignore, Semaphore } from "@quorumfs/core";
import { contentTypeAfterRename } from "./content-type.js";
import { type Errno, errnoOf, SystemError } from "./errno.js";
import { keyOf } from "./file-keys.js";
import type { InodeTable } from "./inode-table.js";
import type { Inode, InodeContext } from "./inode.js";
import { directoryPrefix, isWithin, splitPath } from "./paths.js";
import { isEmptyDirectory } from "./listing.js";
import type { Caller, OpenFiles } from "./open-files.js";
import type { Heritage } from "./predecessors.js";
import type { Call, Listed } from "./remote.js";

interface Target {
  readonly path: string;
  readonly ifAbsent: boolean;
}

/**
 * A directory's rename that has failed halfway. GNU `mv in done` then finds that `done` is a directory, and would move
 * the rest to `done/in` and report success. That second call gets the error of the first.
 */
interface Failure {
  readonly errno: Errno;
  readonly pid: number;
  readonly nestedPath: string;
  readonly untilMs: number;
}

// The second call comes at once, so this only has to cover a stalled machine.
const failureMs = 60_000;
// How many files of a directory move at once. Only these can have both names after an interruption.
const movesMax = 16;

export class Renames {
  readonly #context: InodeContext;
  readonly #inodes: InodeTable;
  readonly #files: OpenFiles;
  /** The directories that are being renamed, each with a lock that its rename holds. */
  readonly #moving = new Map<Inode, Semaphore>();
  readonly #failures = new WeakMap<Inode, Failure>();

  constructor(context: InodeContext, inodes: InodeTable, files: OpenFiles) {
    this.#context = context;
    this.#inodes = inodes;
    this.#files = files;
  }

  isMoving(directory: Inode): boolean {
    return this.#moving.has(directory);
  }

  /** Waits while the directory, or one above it, is being renamed, so that programs in it never see it half empty. */
  async settled(directory: Inode, call: Call): Promise<void> {
    for (const [{ path }, lock] of this.#moving) {
      if (isWithin(directory.path, path)) await lock.run(async () => undefined, call.signal);
    }
  }

  async renameFile(inode: Inode, { path: to, ifAbsent }: Target, caller: Caller): Promise<void> {
    const { remote, predecessors } = this.#context;
    const from = inode.path;
    if (inode.isDirty) await this.#files.sync(inode, caller);
    await inode.exclusive(caller, async () => {
      const file = await remote.stat(from, caller);
      // A failed save no longer matters if another machine has written the file since.
      if (file?.etag === inode.file?.etag) inode.changes.checkSaved();
      if (!file || inode.path !== from) throw new SystemError("ENOENT");
      const isNewName = inode.kind === "file" && splitPath(from).name !== splitPath(to).name;
      const edits = isNewName ? contentTypeAfterRename(file.attributes, { from, to }) : {};
      const options = { ifAbsent, edits, ...(await this.#heritageOf(inode, { file, to }, caller)) };
      const copy = await this.#files.replace(to, caller, () => remote.copy(file, to, options, caller));
      // An editor keeps its backup beside the file.
      const mayBeBackup = splitPath(from).directory === splitPath(to).directory && !inode.own.isUntagged(file);
      predecessors.note(from, { encryption: keyOf(file), tagsOf: mayBeBackup ? copy : undefined });
      const { epoch } = this.#inodes;
      // The content of a temporary file lives on under its real name, and should not count twice.
      const isTemporary = isNewName && inode.own.isTemporary(file, { pid: caller.pid, to });
      const isPurged = isTemporary && (await remote.purge(file, { ifVersion: file.version }, caller));
      if (!isPurged) await this.#deleteCopied(from, file, caller);
      this.#inodes.noteChange(from);
      this.#inodes.move(inode, to);
      this.#inodes.refresh(inode, epoch);
      this.#files.locks.onMove({ from, to });
      inode.renamed(copy);
    });
  }

  /** The SDK itself passes on the key of a file that is replaced. */
  async #heritageOf(inode: Inode, { file, to }: { file: FileInfo; to: string }, call: Call): Promise<Heritage> {
    const { remote, keys, predecessors } = this.#context;
    if (inode.kind !== "file") return {};
    const { encryption, tagsOf } = predecessors.at(to);
    // Only its owner can open a file with a customer's key.
    const takesKey = !hasEnvelope(file) || keyOf(file) !== undefined;
    const heritage = takesKey ? { encryption: keys.forRename(encryption) } : {};
    // Any other file keeps its own tags, which the key may be unable to see.
    if (!inode.own.isUntagged(file)) return heritage;
    // The kernel has looked the target up.
    const replaced = this.#inodes.at(to) && (await remote.stat(to, call));
    return { ...heritage, tagsOf: replaced ?? tagsOf };
  }

  /** @throws SystemError `ENOTEMPTY`, `EEXIST` and `ENAMETOOLONG` before anything has moved; any other error later */
  async renameDirectory(directory: Inode, target: Target, caller: Caller): Promise<void> {
    const failure = this.#failures.get(directory);
    const isSecondCall = failure?.pid === caller.pid && failure.nestedPath === target.path;
    if (isSecondCall && this.#context.clock.nowMs() < failure.untilMs) throw new SystemError(failure.errno);
    const lock = new Semaphore({ unitsMax: 1 });
    this.#moving.set(directory, lock);
    await lock.run(() => this.#moveTree(directory, target, caller).finally(() => this.#moving.delete(directory)));
  }

  async #moveTree(directory: Inode, target: Target, caller: Caller): Promise<void> {
    const { remote, dirty, clock } = this.#context;
    const source = directory.path;
    const prefix = directoryPrefix(source);
    const renamed = (path: string): string => target.path + path.slice(source.length);
    if (!(await isEmptyDirectory(this.#context, target.path, caller)))
      throw new SystemError(target.ifAbsent ? "EEXIST" : "ENOTEMPTY");
    for (const inode of [...dirty]) if (isWithin(inode.path, source)) await this.#files.sync(inode, caller);
    for (const inode of this.#inodes.within(source)) {
      if (inode.changes.saveError && (await remote.stat(inode.path, caller))?.etag === inode.file?.etag)
        inode.changes.checkSaved();
    }
    await this.#checkPaths(prefix, renamed, caller);

    const known = this.#inodes.within(source).map((inode) => ({ inode, path: inode.path }));
    // A marker is copied before its files and deleted after them, so that no file is in a directory without its mode.
    const markers = new Map<string, Record<"marker" | "copy", FileInfo>>();
    const copyMarker = async (path: string, marker: FileInfo): Promise<void> => {
      const ifAbsent = path !== prefix || target.ifAbsent;
      const edits = this.#inodes.at(path.slice(0, -1))?.unsavedTime() ?? {};
      markers.set(path, { marker, copy: await remote.copy(marker, renamed(path), { ifAbsent, edits }, caller) });
    };
    async function* files(): AsyncGenerator<Required<Listed>> {
      for await (const { path, file } of remote.walk(prefix, caller)) {
        if (path.endsWith("/")) await copyMarker(path, file).catch(ignoreMissing);
        else yield { path, file };
        caller.onProgress();
      }
    }
    try {
      await this.#moveFiles(files(), renamed, caller);
      for (const [path, { marker }] of [...markers].reverse()) {
        if (await isEmptyDirectory(this.#context, path.slice(0, -1), caller))
          await this.#deleteCopied(path, marker, caller);
        caller.onProgress();
      }
    } catch (thrown) {
      // The kernel still has the moved files under their old names.
      for (const { inode, path } of known) this.#inodes.expire(inode, path);
      const nestedPath = directoryPrefix(target.path) + splitPath(source).name;
      // For EEXIST, mv would blame a file at the nested path.
      const errno = errnoOf(thrown) === "EEXIST" ? "ENOTEMPTY" : errnoOf(thrown);
      this.#failures.set(directory, { errno, pid: caller.pid, nestedPath, untilMs: clock.nowMs() + failureMs });
      throw thrown;
    }

    // The kernel moves all names that it has cached, even those of files that have not come along.
    const left = this.#inodes.within(source);
    for (const inode of left) if (inode.kind !== "directory") this.#inodes.expire(inode);
    for (const inode of left) {
      if (inode.kind !== "directory") this.#inodes.detach(inode);
      else this.#inodes.moveDirectory(inode, renamed(inode.path), markers.get(directoryPrefix(inode.path))?.copy);
    }
  }

  async #checkPaths(prefix: string, renamed: (path: string) => string, call: Call): Promise<void> {
    const { remote } = this.#context;
    let exists = false;
    for await (const { path } of remote.walk(prefix, call)) {
      exists = true;
      if (!remote.fitsPathLimit(renamed(path))) throw new SystemError("ENAMETOOLONG");
    }
    if (!exists) throw new SystemError("ENOENT");
  }

  async #moveFiles(
    files: AsyncGenerator<Required<Listed>>,
    renamed: (path: string) => string,
    caller: Caller,
  ): Promise<void> {
    const { remote } = this.#context;
    const move = async (from: string): Promise<void> => {
      const [inode, to] = [this.#inodes.at(from), renamed(from)];
      // Never replace a file that another machine has put into the target meanwhile.
      if (inode && inode.kind !== "directory") return this.renameFile(inode, { path: to, ifAbsent: true }, caller);
      // The listing may be minutes old, and its attributes must not be put on newer content.
      const file = await remote.stat(from, caller);
      if (!file) return;
      await remote.copy(file, to, { ifAbsent: true }, caller);
      await this.#deleteCopied(from, file, caller);
      this.#files.locks.onMove({ from, to });
    };
    const budget = remote.newMoveBudget();
    // The loops share one iterator, so the first that fails ends them all.
    const loops = Array.from({ length: movesMax }, async () => {
      for await (const { path, file } of files) await budget.run(file.size, () => move(path)).catch(ignoreMissing);
    });
    await Promise.allSettled(loops);
    await Promise.all(loops);
  }

  async #deleteCopied(path: string, { version }: FileInfo, call: Call): Promise<void> {
    await this.#context.remote
      .delete(path, { ifVersion: version }, call)
      .catch(ignore("precondition_failed"))
      .catch(ignore("not_found"));
  }
}

/** For `catch`: a file that has been deleted since the listing need not move. */
function ignoreMissing(thrown: unknown): void {
  if (errnoOf(thrown) !== "ENOENT") throw thrown;
}
