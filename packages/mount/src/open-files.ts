/** Opening, reading, writing and closing. An open asks a quorum, and a close stores one version. */
import { setMaxListeners } from "node:events";
import { encryptionOfFile, fileBytesMax, type NamedEncryption, noop } from "@quorumfs/core";
import { EarlyOpens } from "./early-opens.js";
import { errnoOf, refusalOf, SystemError } from "./errno.js";
import type { InodeTable, KernelCache } from "./inode-table.js";
import type { Inode, InodeContext } from "./inode.js";
import { LocalLocks } from "./local-locks.js";
import { kindOfFile, type Owner } from "./metadata.js";
import type { Call } from "./remote.js";
import type { Room } from "./room.js";

export interface Caller extends Call, Owner {
  /** The id of the calling thread. */
  readonly pid: number;
}

export interface OpenMode {
  readonly reads: boolean;
  readonly writes: boolean;
  readonly appends?: boolean;
  readonly truncates?: boolean;
}

export interface OpenFile extends OpenMode {
  readonly inode: Inode;
  /** The thread that opened the file. */
  readonly opener: number;
  /** Whether the kernel's cached content of the file is still valid. */
  readonly keepsCache: boolean;
  /** Whether reads and writes bypass the kernel's page cache. */
  readonly isDirect: boolean;
}

/** The programs that use the mount, by the id of any of their threads. */
export interface Processes {
  nameOf(pid: number): string;
  /**
   * Whether the process that is closing a descriptor of the file has another one for writing. If it has inherited the
   * descriptor, those of the opener and of its parent count too. False in doubt.
   */
  staysOpen(file: OpenFile, closer: number): boolean;
}

export interface OpenFilesOptions {
  /**
   * The limit for all unsaved changes. When it is reached, the file with the most unsaved data is stored early, without
   * waiting for its close.
   */
  readonly scratchBytesMax: number;
  readonly processes: Processes;
  readonly kernel: KernelCache;
}

// How long we remember an open that got ESTALE. The kernel retries at once, so this only has to cover a stalled
// machine.
const retryWindowMs = 5000;
// When the mount ends, changes are kept locally once storing them has stalled for this long.
const stalledMs = 10_000;

export class OpenFiles {
  readonly earlyOpens: EarlyOpens;
  readonly locks = new LocalLocks();
  readonly #context: InodeContext;
  readonly #inodes: InodeTable;
  readonly #room: Room;
  /** The encrypted files that are open for reading. */
  readonly #encrypted = new Map<OpenFile, NamedEncryption>();
  readonly #options: OpenFilesOptions;
  /** The opens that got ESTALE and that the kernel will retry on a new inode, keyed by thread and path. */
  readonly #awaitingRetry = new Set<string>();
  /** Aborts the stores at shutdown. They do not use the caller's signal, because they outlive an interrupted call. */
  readonly #shutdown = new AbortController();
  /** Counts the progress reports of all stores, so that `close` can tell whether they have stalled. */
  #progress = 0;

  constructor(context: InodeContext, inodes: InodeTable, room: Room, options: OpenFilesOptions) {
    this.#context = context;
    this.#inodes = inodes;
    this.#room = room;
    this.#options = options;
    this.earlyOpens = new EarlyOpens(context.clock);
    setMaxListeners(0, this.#shutdown.signal);
  }

  /**
   * @throws SystemError `ESTALE` if the path has another inode by now; the kernel then looks it up and tries once more
   */
  open(inode: Inode, mode: OpenMode, caller: Caller): Promise<OpenFile> {
    return inode.exclusive(caller, async () => {
      if (!inode.isRemoved) await this.#validate(inode, caller);
      if (mode.writes && !inode.isRemoved) await this.#checkWritable(inode, mode, caller);
      // `cp` would put the empty placeholder in the place of a good file, as a rename would.
      if (!mode.writes && inode.size === 0) inode.changes.checkSaved();
      if (inode.writers === 0) inode.own.expireClaim();
      if (mode.truncates) await inode.changes.truncate(0, caller);
      // Store the truncation now: other machines cannot append to a local draft.
      if (mode.truncates && mode.appends) await this.#storeTruncation(inode, caller);
      // Filling the page cache saves a READ. It cannot block, since the inode has never been open for reading.
      const content =
        mode.reads && !mode.appends && !inode.usesPageCache ? await inode.reader.inlineContent() : undefined;
      if (content) this.#options.kernel.storePages(inode.id, content);
      return this.attach(inode, mode, caller);
    });
  }

  /** Refuses now what the cluster would refuse at the close, whose result a shell ignores. */
  async #checkWritable(inode: Inode, { reads, appends, truncates }: OpenMode, call: Call): Promise<void> {
    // Unsaved changes have spared this open its vote, so it cannot rule out a conflict.
    if (!inode.isDirty) inode.changes.noteChecked();
    // An append leaves a plain file plain.
    const planned = appends && !truncates ? { attributes: inode.attributes } : inode.changes.planned;
    const errno = await this.#context.remote.refusalOfPut(inode.path, planned, call);
    if (!errno) return;
    inode.changes.checkDueMs = 0;
    // A database is opened for writing even to be read, which must work on a full disk.
    if (errno !== "EACCES" && reads && !truncates) return;
    inode.changes.noteRefusal(errno);
    throw new SystemError(errno);
  }

  async #storeTruncation(inode: Inode, call: Call): Promise<void> {
    try {
      await inode.changes.store(call);
    } catch (thrown) {
      // The open fails, so its truncation must not take effect later.
      if (inode.editors === 0) {
        inode.changes.discard();
        inode.changes.endEditing();
      }
      throw thrown;
    }
  }

  /** Checks by a vote that the inode is the current version of its path, unless it has unsaved changes. */
  async #validate(inode: Inode, caller: Caller): Promise<void> {
    const { path } = inode;
    const key = `${caller.pid}:${path}`;
    const isRetry = this.#awaitingRetry.delete(key);
    if (inode.isDirty) return;
    const { epoch } = this.#inodes;
    const early = this.earlyOpens.take(caller.pid, inode);
    if (early && this.#inodes.at(path) === inode && early.file.etag === inode.file?.etag)
      return inode.reader.offer(early);
    early?.close();
    const handle = await this.#context.remote.open(path, caller);
    const kind = handle && kindOfFile(handle.file.attributes);
    if (handle && kind && this.#inodes.at(path) === inode && inode.adopt(kind, handle.file)) {
      this.#inodes.refresh(inode, epoch);
      return inode.reader.offer(handle);
    }
    handle?.close();
    // The kernel retries only once, so accept this inode. It is at least as new as the vote of the first attempt.
    if (isRetry && inode.isPinned && !inode.hasConflict) return;
    this.#inodes.detach(inode);
    if (handle && kind) {
      this.#inodes.findOrAdd(path, { kind, file: handle.file }, epoch);
      this.#awaitingRetry.add(key);
      this.#context.clock.after(retryWindowMs, () => this.#awaitingRetry.delete(key));
    }
    throw new SystemError("ESTALE");
  }

  /** Opens an inode that is known to be current. */
  attach(inode: Inode, mode: OpenMode, { pid }: Caller): OpenFile {
    const etag = inode.file?.etag;
    const keepsCache = inode.cachedEtag === etag;
    inode.cachedEtag = etag;
    // The content has changed, so drop the cached size too, or the kernel would read with the old one.
    if (!keepsCache) this.#options.kernel.expireAttributes(inode.id);
    inode.handles += 1;
    if (pinsVersion(mode)) inode.pins += 1;
    if (!mode.appends) inode.nonAppenders += 1;
    if (mode.writes && !mode.appends) inode.editors += 1;
    if (mode.writes) inode.writers += 1;
    // Appends bypass the page cache, because the kernel does not know at which offset they will land. So do writes to a
    // file that nobody reads, where the cache would only cost a copy.
    const isDirect = mode.appends === true || (!mode.reads && !inode.usesPageCache);
    if (!isDirect) inode.usesPageCache = true;
    const file = { ...mode, inode, opener: pid, keepsCache, isDirect };
    const encryption = mode.reads && inode.file && encryptionOfFile(inode.file);
    if (encryption) this.#encrypted.set(file, encryption);
    return file;
  }

  /** That of the last encrypted file which this thread has opened for reading, and which is still open. */
  encryptionReadBy(pid: number): NamedEncryption | undefined {
    return [...this.#encrypted].findLast(([{ opener }]) => opener === pid)?.[1];
  }

  /**
   * Also fails if the save would, since a shell ignores the result of `close`.
   *
   * @param offset undefined to append
   * @param isWriteBack whether the kernel is writing the pages of a mapping
   */
  async write(
    file: OpenFile,
    offset: number | undefined,
    bytes: Uint8Array,
    call: Call,
    { isWriteBack = false } = {},
  ): Promise<void> {
    const { inode } = file;
    try {
      await this.#write(file, offset, bytes, call);
      // No program would see a write-back fail, and the pages after it would be missing from the kept changes.
      if (inode.changes.isCheckDue && !isWriteBack)
        await this.#uninterrupted(inode, call, (ownCall) =>
          this.#noticingConflict(inode, inode.changes.checkStorable(ownCall)),
        );
    } catch (thrown) {
      const errno = inode.changes.writeError ?? refusalOf(thrown);
      if (errno && offset === undefined) inode.changes.noteRefusal(errno);
      else if (errno)
        await inode.exclusive(neverInterrupted, () => inode.changes.abandon(errno, this.#backgroundCall(noop)));
      throw thrown;
    }
  }

  async #write(
    { inode, isDirect }: OpenFile,
    offset: number | undefined,
    bytes: Uint8Array,
    call: Call,
  ): Promise<void> {
    const start = offset ?? inode.size;
    checkSize(start + bytes.length);
    await this.#freeScratchSpace(inode, call);
    // An append is stored at once, so earlier changes, such as a truncation, must be stored before it.
    if (offset === undefined && inode.isDirty) {
      await this.sync(inode, call).catch((thrown: unknown) => {
        // A conflict does not stop the append. It is reported when the file is closed.
        if (!inode.hasConflict) throw thrown;
      });
    }
    await inode.exclusive(call, () =>
      offset === undefined ? inode.appends.append(bytes, call) : inode.changes.write(offset, bytes, call),
    );
    if (inode.appends.isBehind && this.#inodes.at(inode.path) === inode) {
      // The next lookup gives the later version a new inode, unless this one is no longer pinned by then.
      this.#inodes.expire(inode);
    }
    // Drop the pages that a direct write made stale. Older kernels do not, and newer ones do so only before the write.
    if (isDirect && inode.usesPageCache) await this.#options.kernel.expirePages(inode.id, start);
    await this.#room.admit(inode, call);
    // The upload may have been refused while this write waited for it.
    if (offset !== undefined && inode.changes.writeError) throw new SystemError(inode.changes.writeError);
  }

  /** Unless the caller has the file open (`ftruncate`), the new size is stored at once. */
  async truncate(inode: Inode, { size, isOpen }: { size: number; isOpen: boolean }, caller: Caller): Promise<void> {
    checkSize(size);
    const file = isOpen ? undefined : await this.open(inode, { reads: true, writes: true }, caller);
    try {
      await inode.exclusive(caller, () => inode.changes.truncate(size, caller));
      if (file) await this.sync(inode, caller);
    } finally {
      if (file) void this.release(file);
    }
  }

  async #freeScratchSpace(writer: Inode, call: Call): Promise<void> {
    for (;;) {
      let [usedBytes, largest] = [0, undefined as Inode | undefined];
      for (const inode of this.#context.dirty) {
        usedBytes += inode.changes.scratchBytes;
        if (!inode.isRemoved && inode.changes.scratchBytes > (largest?.changes.scratchBytes ?? 0)) largest = inode;
      }
      if (usedBytes < this.#options.scratchBytesMax) return;
      // Only deleted files hold the space, and those cannot be stored.
      if (!largest) throw new SystemError("ENOSPC");
      await this.sync(largest, call).catch((thrown: unknown) => {
        // A conflict in another file also frees its scratch space. It is reported when that file is closed.
        if (largest === writer || !largest?.hasConflict) throw thrown;
      });
    }
  }

  /** Called for each `close` of a descriptor, of which one open file can have many. */
  async flush(file: OpenFile, caller: Caller): Promise<void> {
    const { inode, writes } = file;
    if (!writes || !(inode.isDirty || inode.hasConflict || inode.changes.writeError)) return;
    if (!(await this.#mayAwaitLastClose(file, caller))) await this.sync(inode, caller);
  }

  /**
   * In `(a; b) > file`, the shell closes a duplicate before anything is written, and each command closes the descriptor
   * that it has inherited. The file is complete only at the last close, which FUSE does not mark.
   */
  async #mayAwaitLastClose(file: OpenFile, caller: Caller): Promise<boolean> {
    const { inode } = file;
    if (inode.changes.writeError) return false;
    // With several opens, the remaining descriptor may belong to another one, and this close may be the last of its own.
    if (inode.hasConflict || inode.isRemoved || (inode.writers > 1 && inode.size > 0)) return false;
    if (!this.#options.processes.staysOpen(file, caller.pid)) return false;
    // A command checks its close and the shell does not, so a refusal must come now.
    return inode.size === 0 || inode.changes.isStorable(caller);
  }

  /** Stores the unsaved changes. If the call is interrupted, the store goes on. */
  sync(inode: Inode, call: Call): Promise<void> {
    return this.#uninterrupted(inode, call, (ownCall) => this.#store(inode, ownCall));
  }

  /** Runs `act` under the inode's lock. An interrupt ends only the wait for it. */
  #uninterrupted(inode: Inode, call: Call, act: (ownCall: Call) => Promise<void>): Promise<void> {
    const ownCall = this.#backgroundCall(call.onProgress);
    return new Promise((resolve, reject) => {
      const interrupt = (): void => reject(new SystemError("EINTR"));
      call.signal.addEventListener("abort", interrupt);
      if (call.signal.aborted) interrupt();
      inode
        .exclusive(ownCall, () => act(ownCall))
        .finally(() => call.signal.removeEventListener("abort", interrupt))
        .then(resolve, reject);
    });
  }

  async #store(inode: Inode, call: Call): Promise<void> {
    const { epoch } = this.#inodes;
    const { isDirty } = inode;
    await this.#noticingConflict(inode, inode.changes.store(call));
    if (!isDirty) return;
    this.#inodes.refresh(inode, epoch);
    // The new version has a new ctime.
    this.#options.kernel.expireAttributes(inode.id);
  }

  /** After a conflict, the path belongs to the other machine's version. */
  #noticingConflict(inode: Inode, saving: Promise<void>): Promise<void> {
    return saving.finally(() => {
      if (!inode.hasConflict) return;
      this.#inodes.detach(inode);
      this.#inodes.expire(inode);
    });
  }

  /** Called when the last descriptor and mapping of an open file are gone. Errors cannot reach the program any more. */
  async release(file: OpenFile): Promise<void> {
    const { inode } = file;
    this.#encrypted.delete(file);
    inode.handles -= 1;
    if (pinsVersion(file)) inode.pins -= 1;
    if (!file.appends) inode.nonAppenders -= 1;
    if (file.writes && !file.appends) inode.editors -= 1;
    if (file.writes) inode.writers -= 1;
    if (inode.editors > 0) return;
    await inode.exclusive(neverInterrupted, async () => {
      if (inode.editors > 0) return;
      await this.#storeOrKeep(inode);
      if (inode.changes.writeError) {
        inode.changes.endEditing();
        if (!inode.file) this.#inodes.detach(inode);
        this.#inodes.expire(inode);
      }
      if (inode.handles === 0) inode.reader.close();
    });
  }

  /**
   * Runs `act`, which deletes or overwrites `path`, and detaches the old inode. Programs that have the file open can
   * still read it.
   */
  async replace<Result>(path: string, call: Call, act: (inode?: Inode) => Promise<Result>): Promise<Result> {
    const inode = this.#inodes.at(path);
    const replace = async (): Promise<Result> => {
      await inode?.reader.retain(call);
      const result = await act(inode);
      this.#inodes.noteChange(path);
      this.locks.onMove({ from: path });
      if (inode) {
        inode.isRemoved = true;
        this.#inodes.detach(inode);
      }
      return result;
    };
    return inode ? inode.exclusive(call, replace) : replace();
  }

  /** Stores the unsaved changes, or else keeps them locally. */
  async #storeOrKeep(inode: Inode): Promise<void> {
    if (inode.isRemoved && inode.handles === 0) inode.changes.discard();
    if (inode.isRemoved || !inode.isDirty) return;
    const call = this.#backgroundCall(noop);
    await this.#store(inode, call).catch((thrown: unknown) =>
      inode.changes.keepLocally(thrown instanceof Error ? thrown.message : errnoOf(thrown), call),
    );
  }

  /** Saves the files that are still open. */
  async close(): Promise<void> {
    const { clock, dirty } = this.#context;
    const abortIfStalled = (progress: number): void => {
      cancel = clock.after(stalledMs, () =>
        progress === this.#progress ? this.#shutdown.abort() : abortIfStalled(this.#progress),
      );
    };
    let cancel: () => void = noop;
    abortIfStalled(this.#progress);
    await Promise.all([...dirty].map((inode) => inode.exclusive(neverInterrupted, () => this.#storeOrKeep(inode))));
    cancel();
    this.#shutdown.abort();
  }

  #backgroundCall(onProgress: () => void): Call {
    return {
      signal: this.#shutdown.signal,
      onProgress: () => {
        this.#progress += 1;
        onProgress();
      },
    };
  }
}

const neverInterrupted: Call = { signal: new AbortController().signal, onProgress: noop };
setMaxListeners(0, neverInterrupted.signal);

/** Whether a handle pins its inode to a version. One that only appends does not depend on the content. */
function pinsVersion({ reads, appends = false }: OpenMode): boolean {
  return reads || !appends;
}

function checkSize(size: number): void {
  if (size > fileBytesMax) throw new SystemError("EFBIG");
}
