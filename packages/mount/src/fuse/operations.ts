/** One handler for each FUSE request. It decodes the request, calls the file system and encodes the reply. */
import { fileTypeBits } from "@quorumfs/core";
import { SystemError } from "../errno.js";
import type { FileSystem, NameInDirectory } from "../file-system.js";
import type { Inode } from "../inode.js";
import type { Listing } from "../listing.js";
import type { Caller, OpenFile } from "../open-files.js";
import {
  attributesReply,
  changesOf,
  directoryEntry,
  directoryEntryBytes,
  entryReply,
  initReply,
  lockOf,
  lockReply,
  type opcodes,
  openModeOf,
  openReply,
  readBytesMax,
  type Request,
  spaceReply,
  struct,
} from "./messages.js";

export type Reply = Uint8Array | readonly Uint8Array[] | void;
export type Operation = (request: Request, caller: Caller) => Reply | Promise<Reply>;
/** The requests that get a reply. */
type Answered = Exclude<keyof typeof opcodes, "forget" | "batchForget" | "interrupt">;

const renameNoReplace = 1;
// FUSE_WRITE_CACHE: the kernel is writing back cached pages, which belong at their own offset.
const writeFromCache = 1;
// How long a kernel may cache a name if we cannot make it look the name up again.
const unexpirableNameMs = 1000;
const [xattrCreate, xattrReplace] = [1, 2];

interface OperationsOptions {
  readonly localLocks: boolean;
  readonly isReadOnly: boolean;
  readonly canExpireNames: () => boolean;
}

class Handles<Value> {
  readonly #values = new Map<number, Value>();
  #next = 1;

  add(value: Value): number {
    this.#values.set(this.#next, value);
    return this.#next++;
  }

  /** The body of every request on a handle begins with the handle's number. */
  of(request: Request): Value {
    const value = this.#values.get(request.u64(0));
    if (!value) throw new SystemError("EBADF");
    return value;
  }

  take(request: Request): Value {
    const value = this.of(request);
    this.#values.delete(request.u64(0));
    return value;
  }
}

/** Offsets into a request's body are those of its `fuse_*_in` struct in `linux/fuse.h`. File names come after it. */
export function operationsOf(
  fs: FileSystem,
  { localLocks, isReadOnly, canExpireNames }: OperationsOptions,
): Record<Answered, Operation> {
  const { inodes, files } = fs;
  const openFiles = new Handles<OpenFile>();
  const listings = new Handles<Listing>();
  const inodeOf = (request: Request): Inode => inodes.get(request.inode);
  const childOf = (request: Request, offset = 0): NameInDirectory => ({
    parent: inodeOf(request),
    name: request.text(offset),
  });
  const attributes = (inode: Inode): Buffer => attributesReply(inode.stat, inodes.validMs(inode));
  const entry = (inode: Inode, { cachesName = true } = {}): Buffer => {
    inodes.countLookup(inode);
    if (cachesName) inode.isNameCached = true;
    const nameMsMax = canExpireNames() ? Infinity : unexpirableNameMs;
    return entryReply(inode.stat, inodes.validMs(inode), { nameMsMax: cachesName ? nameMsMax : 0 });
  };
  // The close of a reader matters only if it releases locks.
  const opened = (file: OpenFile): Buffer =>
    openReply(openFiles.add(file), { ...file, skipsFlush: !file.writes && !localLocks });
  const rename = (request: Request, caller: Caller, { flags, namesAt }: Record<"flags" | "namesAt", number>) => {
    if (flags & ~renameNoReplace) throw new SystemError("EINVAL");
    const to = { parent: inodes.get(request.u64(0)), name: request.text(namesAt, 1) };
    return fs.rename(childOf(request, namesAt), to, { ifAbsent: flags === renameNoReplace }, caller);
  };
  const setLock = (request: Request, signal?: AbortSignal): Promise<void> | undefined => {
    const lock = lockOf(request);
    if (localLocks) return files.locks.set(openFiles.of(request), lock, signal);
    // A shared lock promises that the file does not change, and on a read-only mount an open file never does.
    if (lock.type === "unlock" || (lock.type === "read" && isReadOnly)) return undefined;
    throw new SystemError("ENOLCK");
  };

  return {
    init: initReply,
    statfs: async () => spaceReply(await fs.room.space()),

    async lookup(request, caller) {
      const inode = await fs.lookup(childOf(request), caller);
      return entry(inode, { cachesName: !files.earlyOpens.has(caller.pid) });
    },
    getattr: async (request, caller) => attributes(await fs.revalidate(inodeOf(request), caller)),
    async setattr(request, caller) {
      const inode = inodeOf(request);
      const { size, isOpen, mtimeNs, ...metadata } = changesOf(request);
      // A truncation updates the modification time by itself.
      if (size !== undefined) await files.truncate(inode, { size, isOpen }, caller);
      await fs.setMetadata(
        inode,
        { ...metadata, ...(size === undefined && mtimeNs !== undefined && { mtimeNs }) },
        caller,
      );
      return attributes(inode);
    },
    readlink: (request, caller) => fs.readLink(inodeOf(request), caller),
    symlink: async (request, caller) =>
      entry(await fs.make(childOf(request), { kind: "symlink", mode: 0o777, target: request.text(0, 1) }, caller)),
    mkdir: async (request, caller) =>
      entry(await fs.make(childOf(request, 8), { kind: "directory", mode: request.u32(0) }, caller)),
    async mknod(request, caller) {
      const mode = request.u32(0);
      if ((mode & ~0o7777) !== fileTypeBits.file) throw new SystemError("EPERM");
      return entry(await fs.make(childOf(request, 16), { kind: "file", mode }, caller));
    },
    link: () => Promise.reject(new SystemError("EPERM")),
    unlink: (request, caller) => fs.unlink(childOf(request), caller),
    rmdir: (request, caller) => fs.removeDirectory(childOf(request), caller),
    rename: (request, caller) => rename(request, caller, { flags: 0, namesAt: 8 }),
    rename2: (request, caller) => rename(request, caller, { flags: request.u32(8), namesAt: 16 }),

    async create(request, caller) {
      const file = await fs.create(
        childOf(request, 16),
        { ...openModeOf(request.u32(0)), mode: request.u32(4) },
        caller,
      );
      return [entry(file.inode), opened(file)];
    },
    open: async (request, caller) => opened(await files.open(inodeOf(request), openModeOf(request.u32(0)), caller)),
    read(request, caller) {
      if (request.u32(16) > readBytesMax) throw new SystemError("EINVAL");
      return openFiles.of(request).inode.reader.read(request.u64(8), request.u32(16), caller);
    },
    async write(request, caller) {
      const file = openFiles.of(request);
      const bytes = request.bytes(40, request.u32(16));
      // `fcntl` can change O_APPEND after the open.
      const { appends, syncs } = openModeOf(request.u32(32));
      const isWriteBack = (request.u32(20) & writeFromCache) !== 0;
      await files.write(file, appends && !isWriteBack ? undefined : request.u64(8), bytes, caller, { isWriteBack });
      // After a direct write, the kernel sends no fsync for O_SYNC.
      if (syncs) await files.sync(file.inode, caller);
      return struct(bytes.length, 0);
    },
    flush(request, caller) {
      const [file, owner] = [openFiles.of(request), request.bigU64(16)];
      return files.flush(file, caller).finally(() => files.locks.onClose(file, owner));
    },
    fsync: (request, caller) => files.sync(openFiles.of(request).inode, caller),
    release(request) {
      const file = openFiles.take(request);
      files.locks.onRelease(file);
      return files.release(file);
    },
    getlk(request) {
      if (!localLocks && !isReadOnly) throw new SystemError("ENOLCK");
      const lock = lockOf(request);
      return lockReply(files.locks.test(openFiles.of(request), lock) ?? { ...lock, type: "unlock" });
    },
    setlk: (request) => setLock(request),
    setlkw: (request, { signal }) => setLock(request, signal),

    opendir: (request) => openReply(listings.add(fs.list(inodeOf(request)))),
    async readdirplus(request, caller) {
      await fs.renames.settled(inodeOf(request), caller);
      const parts: Buffer[] = [];
      let [position, freeBytes] = [request.u64(8), request.u32(16)];
      for (const listed of await listings.of(request).from(position, caller)) {
        if ((freeBytes -= directoryEntryBytes(listed)) < 0) break;
        const inode = fs.inodeOf(listed);
        parts.push(directoryEntry(listed, ++position, inode && entry(inode)));
      }
      return Buffer.concat(parts);
    },
    releasedir: (request) => void listings.take(request),
    // Nothing to do, because a directory entry is durable as soon as its file is stored.
    fsyncdir: () => undefined,

    async getxattr(request, caller) {
      const value = await fs.getExtended(inodeOf(request), request.text(8), caller);
      if (!value) throw new SystemError("ENODATA");
      return xattrReply(value, request.u32(0));
    },
    async listxattr(request, caller) {
      const names = await fs.extendedNames(inodeOf(request), caller);
      return xattrReply(Buffer.from(names.map((name) => `${name}\0`).join("")), request.u32(0));
    },
    setxattr(request, caller) {
      const [value, flags] = [request.bytes(request.body.length - request.u32(0), request.u32(0)), request.u32(4)];
      const condition = flags & (xattrCreate | xattrReplace) ? { exists: (flags & xattrReplace) !== 0 } : {};
      return fs.setExtended(inodeOf(request), { name: request.text(8), value, ...condition }, caller);
    },
    removexattr: (request, caller) => fs.setExtended(inodeOf(request), { name: request.text(0), exists: true }, caller),
  };
}

/** Encodes the reply to `getxattr` or `listxattr`. A buffer size of 0 asks for the size of the value. */
function xattrReply(value: Buffer, bufferBytes: number): Buffer {
  if (bufferBytes === 0) return struct(value.length, 0);
  if (value.length > bufferBytes) throw new SystemError("ERANGE");
  return value;
}
