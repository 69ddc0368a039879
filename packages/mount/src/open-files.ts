/** Opening, reading, writing and closing. An open asks a quorum, and a close stores one version. */
import { setMaxListeners } from "node:events";
import { fileBytesMax, noop } from "@quorumfs/core";
import { EarlyOpens } from "./early-opens.js";
import { errnoOf, SystemError } from "./errno.js";
import type { InodeTable, KernelCache } from "./inode-table.js";
import type { Inode, InodeContext } from "./inode.js";
import { kindOfFile, type Owner } from "./metadata.js";
import type { Call } from "./remote.js";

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
  /** What the kernel has cached of the file is still valid. */
  readonly keepsCache: boolean;
  /** Its reads and writes bypass the kernel's page cache. */
  readonly isDirect: boolean;
}

export interface OpenFilesOptions {
  /** Beyond this, the file with the most unsaved changes is stored before it is closed. */
  readonly scratchBytesMax: number;
  /** Whether a process still has a descriptor of the file at this path. */
  readonly isOpenIn: (pid: number, path: string) => boolean;
  readonly kernel: KernelCache;
}

// The kernel repeats an open at once; this only has to cover a stalled machine.
const repeatMs = 5000;
// When the mount ends, changes are kept locally once storing them has stalled for this long.
const stalledMs = 10_000;

export class OpenFiles {
  readonly earlyOpens: EarlyOpens;
  readonly #context: InodeContext;
  readonly #inodes: InodeTable;
  readonly #options: OpenFilesOptions;
  /** The opens that were sent to a new inode, by thread and path. */
  readonly #repeating = new Set<string>();
  /** Ends the stores, which outlive an interrupted call. */
  readonly #givingUp = new AbortController();
  #progress = 0;

  constructor(context: InodeContext, inodes: InodeTable, options: OpenFilesOptions) {
    this.#context = context;
    this.#inodes = inodes;
    this.#options = options;
    this.earlyOpens = new EarlyOpens(context.clock);
    setMaxListeners(0, this.#givingUp.signal);
  }

  /** @throws SystemError `ESTALE` if the path has another inode by now; the kernel then looks it up and tries once more */
  open(inode: Inode, mode: OpenMode, caller: Caller): Promise<OpenFile> {
    return inode.exclusive(caller, async () => {
      if (!inode.isRemoved) await this.#validate(inode, caller);
      if (mode.truncates) await inode.truncate(0, caller);
      // Other machines must be able to append, which they could not to a draft.
      if (mode.truncates && mode.appends) await inode.store(caller);
      // This saves a READ. No other one can be in progress, since the inode has never been open for reading.
      const content = mode.reads && !mode.appends && !inode.isPaged ? await inode.smallContent() : undefined;
      if (content) this.#options.kernel.storePages(inode.id, content);
      return this.attach(inode, mode);
    });
  }

  async #validate(inode: Inode, caller: Caller): Promise<void> {
    const { path } = inode;
    const key = `${caller.pid}:${path}`;
    const isRepeat = this.#repeating.delete(key);
    if (inode.isDirty) return;
    const { epoch } = this.#inodes;
    const early = this.earlyOpens.take(caller.pid, inode);
    if (early && this.#inodes.at(path) === inode && early.file.etag === inode.file?.etag)
      return inode.offerReader(early);
    early?.close();
    const handle = await this.#context.remote.open(path, caller);
    const kind = handle && kindOfFile(handle.file.attributes);
    if (handle && kind && this.#inodes.at(path) === inode && inode.adopt(kind, handle.file)) {
      this.#inodes.refresh(inode, epoch);
      return inode.offerReader(handle);
    }
    handle?.close();
    // The kernel would not try a third time. This inode is at least as new as the vote of the first try.
    if (isRepeat && inode.isPinned && !inode.hasConflict) return;
    this.#inodes.detach(inode);
    if (handle && kind) {
      this.#inodes.found(path, { kind, file: handle.file }, epoch);
      this.#repeating.add(key);
      this.#context.clock.after(repeatMs, () => this.#repeating.delete(key));
    }
    throw new SystemError("ESTALE");
  }

  /** Opens an inode that is known to be current. */
  attach(inode: Inode, mode: OpenMode): OpenFile {
    const etag = inode.file?.etag;
    const keepsCache = inode.cachedEtag === etag;
    inode.cachedEtag = etag;
    // Otherwise the kernel would read with the old size.
    if (!keepsCache) this.#options.kernel.expireAttributes(inode.id);
    inode.handles += 1;
    if (pins(mode)) inode.pins += 1;
    // The kernel does not know where an append will land, so it must not cache it. For a file that nobody reads, the cache
    // would only cost a copy.
    const isDirect = mode.appends === true || (!mode.reads && !inode.isPaged);
    if (!isDirect) inode.isPaged = true;
    return { ...mode, inode, keepsCache, isDirect };
  }

  /** @param offset undefined appends */
  async write({ inode, isDirect }: OpenFile, offset: number | undefined, bytes: Uint8Array, call: Call): Promise<void> {
    const start = offset ?? inode.size;
    checkSize(start + bytes.length);
    await this.#makeRoom(inode, call);
    await inode.exclusive(call, () =>
      offset === undefined ? inode.append(bytes, call) : inode.write(offset, bytes, call),
    );
    // Older kernels do not do this themselves, and newer ones do it only before the write.
    if (isDirect && inode.isPaged) await this.#options.kernel.expirePages(inode.id, start);
  }

  /** Without an open file, the change is stored at once. */
  async truncate(inode: Inode, { size, isOpen }: { size: number; isOpen: boolean }, caller: Caller): Promise<void> {
    checkSize(size);
    const file = isOpen ? undefined : await this.open(inode, { reads: true, writes: true }, caller);
    try {
      await inode.exclusive(caller, () => inode.truncate(size, caller));
      if (file) await this.sync(inode, caller);
    } finally {
      if (file) void this.release(file);
    }
  }

  async #makeRoom(writer: Inode, call: Call): Promise<void> {
    for (;;) {
      let [usedBytes, largest] = [0, undefined as Inode | undefined];
      for (const inode of this.#context.dirty) {
        usedBytes += inode.scratchBytes;
        if (!inode.isRemoved && inode.scratchBytes > (largest?.scratchBytes ?? 0)) largest = inode;
      }
      if (usedBytes < this.#options.scratchBytesMax) return;
      if (!largest) throw new SystemError("ENOSPC");
      await this.sync(largest, call).catch((thrown: unknown) => {
        // A conflict of another file frees its space as well, and is reported when that file is closed.
        if (largest === writer || !largest?.hasConflict) throw thrown;
      });
    }
  }

  /** Called for each `close` of a descriptor, of which one open file can have many. */
  async flush({ inode, writes }: OpenFile, caller: Caller): Promise<void> {
    if (!writes || !(inode.isDirty || inode.hasConflict)) return;
    // A shell's `> file` closes a duplicate before anything is written. Others should not see that empty file.
    if (inode.size === 0 && !inode.hasConflict && this.#options.isOpenIn(caller.pid, inode.path)) return;
    await this.sync(inode, caller);
  }

  /** Stores the unsaved changes. If the call is interrupted, the store goes on. */
  sync(inode: Inode, call: Call): Promise<void> {
    const own = this.#background(call.onProgress);
    return new Promise((resolve, reject) => {
      const interrupt = (): void => reject(new SystemError("EINTR"));
      call.signal.addEventListener("abort", interrupt);
      inode
        .exclusive(own, () => this.#store(inode, own))
        .finally(() => call.signal.removeEventListener("abort", interrupt))
        .then(resolve, reject);
    });
  }

  async #store(inode: Inode, call: Call): Promise<void> {
    const { epoch } = this.#inodes;
    const { isDirty } = inode;
    try {
      await inode.store(call);
      if (!isDirty) return;
      this.#inodes.refresh(inode, epoch);
      // The new version has a new ctime.
      this.#options.kernel.expireAttributes(inode.id);
    } catch (thrown) {
      if (inode.hasConflict) {
        this.#inodes.detach(inode);
        this.#inodes.expire(inode);
      }
      throw thrown;
    }
  }

  /** The last descriptor and mapping of an open file are gone. Nobody hears of an error here. */
  async release(file: OpenFile): Promise<void> {
    const { inode } = file;
    inode.handles -= 1;
    if (pins(file)) inode.pins -= 1;
    if (inode.pins > 0) return;
    await inode.exclusive(neverInterrupted, async () => {
      if (inode.pins > 0) return;
      await this.#save(inode);
      if (inode.handles === 0) inode.closeReader();
    });
  }

  /** Stores the unsaved changes, or else keeps them locally. */
  async #save(inode: Inode): Promise<void> {
    if (inode.isRemoved && inode.handles === 0) inode.discard();
    if (inode.isRemoved || !inode.isDirty) return;
    const call = this.#background(noop);
    await this.#store(inode, call).catch(async (thrown: unknown) => {
      await inode.keepLocally(thrown instanceof Error ? thrown.message : errnoOf(thrown), call);
      if (!inode.file) this.#inodes.detach(inode);
      this.#inodes.expire(inode);
    });
  }

  /** Saves the files that are still open. */
  async close(): Promise<void> {
    const { clock, dirty } = this.#context;
    const watch = (progress: number): void => {
      cancel = clock.after(stalledMs, () =>
        progress === this.#progress ? this.#givingUp.abort() : watch(this.#progress),
      );
    };
    let cancel: () => void = noop;
    watch(this.#progress);
    await Promise.all([...dirty].map((inode) => inode.exclusive(neverInterrupted, () => this.#save(inode))));
    cancel();
    this.#givingUp.abort();
  }

  #background(onProgress: () => void): Call {
    return {
      signal: this.#givingUp.signal,
      onProgress: () => {
        this.#progress += 1;
        onProgress();
      },
    };
  }
}

const neverInterrupted: Call = { signal: new AbortController().signal, onProgress: noop };
setMaxListeners(0, neverInterrupted.signal);

/** A handle that only appends does not depend on the content. */
function pins({ reads, appends = false }: OpenMode): boolean {
  return reads || !appends;
}

function checkSize(size: number): void {
  if (size > fileBytesMax) throw new SystemError("EFBIG");
}
