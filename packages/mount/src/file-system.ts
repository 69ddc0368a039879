/**
 * The namespace of a mount: lookups, creation, deletion, renaming and metadata. It is independent of FUSE's messages.
 *
 * A directory is a prefix. It exists while it has a marker (an empty file `name/`, which holds its metadata) or any
 * file below it. A file hides a directory of the same name.
 */
import type { FileHandle, FileInfo } from "@quorumfs/client";
import { comparePaths, formatEncryption, ignore, type Log } from "@quorumfs/core";
import { watchChanges } from "./change-watch.js";
import { contentTypeOf } from "./content-type.js";
import { DirectoryTimes } from "./directory-times.js";
import type { Scratch } from "./draft.js";
import { SystemError } from "./errno.js";
import { FileKeys, keyOf } from "./file-keys.js";
import { type Found, InodeTable } from "./inode-table.js";
import type { Inode, InodeContext } from "./inode.js";
import { directoryPrefix, isWithin } from "./paths.js";
import { type DirectoryEntry, isEmptyDirectory, Listing } from "./listing.js";
import {
  decodeValue,
  edited,
  type Edits,
  editsOf,
  encodeValue,
  isExtended,
  type Kind,
  kindOfFile,
  type Metadata,
  nameBytesMax,
  nanoseconds,
  type Owner,
  setGid,
} from "./metadata.js";
import { type Caller, type OpenFile, OpenFiles, type OpenFilesOptions, type OpenMode } from "./open-files.js";
import { type Heritage, Predecessors, tagsFrom } from "./predecessors.js";
import { type Call, Remote, type RemoteOptions } from "./remote.js";
import { Renames } from "./renames.js";
import { Room } from "./room.js";

export interface FileSystemOptions extends RemoteOptions, OpenFilesOptions {
  readonly scratch: Scratch;
  readonly log: Log;
  /** The user who mounts. */
  readonly owner: Owner;
}

/** A name in a directory. */
export interface NameInDirectory {
  readonly parent: Inode;
  readonly name: string;
}

interface FirstContent extends Heritage {
  readonly text: string;
}

type StatFile = () => Promise<FileInfo | undefined>;

const linkBytesMax = 4095;
// These programs pass O_EXCL only so as not to overwrite a file, and they check `close`. Any other may be taking a lock.
const copyingPrograms = new Set("bsdtar bzip2 cp cpio gzip install mv rsync sed tar xz zstd".split(" "));

export class FileSystem {
  readonly inodes: InodeTable;
  readonly files: OpenFiles;
  readonly renames: Renames;
  readonly room: Room;
  readonly #options: FileSystemOptions;
  readonly #context: InodeContext;
  readonly #remote: Remote;
  readonly #closed = new AbortController();
  readonly #watching: Promise<void> | undefined;
  /** Whether the last path that was looked up did not exist. */
  #lastWasMissing = false;

  constructor(options: FileSystemOptions) {
    const { scratch, clock, log, owner, kernel, asOf } = options;
    this.#options = options;
    this.#remote = new Remote(options);
    this.#context = {
      remote: this.#remote,
      keys: new FileKeys(options),
      predecessors: new Predecessors(clock),
      scratch,
      clock,
      random: options.random,
      log,
      owner,
      mountedAtMs: clock.wallMs(),
      dirty: new Set(),
      directoryTimes: new DirectoryTimes(),
    };
    this.inodes = new InodeTable(this.#context, kernel);
    this.room = new Room(options, this.#context.dirty);
    this.files = new OpenFiles(this.#context, this.inodes, this.room, options);
    this.renames = new Renames(this.#context, this.inodes, this.files);
    // A view of the past never changes, so it can be cached without the feed.
    if (asOf || options.isSnapshot) this.inodes.setWatched(true);
    else this.#watching = watchChanges(options, this.inodes, this.#closed.signal);
  }

  /** Always asks the cluster, so that a file is found as soon as another machine has closed it. */
  async lookup(child: NameInDirectory, caller: Caller): Promise<Inode> {
    const path = await this.#pathOf(child, caller);
    const { earlyOpens } = this.files;
    let handle: FileHandle | undefined;
    // If the open fails, fall back to `stat`: an unreadable file must still be found, so that it can be deleted.
    const open = () =>
      this.#remote.openOnce(path, caller).then(
        (opened) => (handle = opened)?.file,
        () => this.#remote.stat(path, caller),
      );
    const opensEarly = earlyOpens.beginLookup(caller.pid, this.inodes.at(path));
    const inode = await this.#find(path, caller, opensEarly ? open : undefined);
    if (!inode) throw new SystemError("ENOENT");
    earlyOpens.endLookup(caller.pid, inode, handle);
    return inode;
  }

  /** The inode for what is at `path` now, if anything. `stat` replaces the request that looks for a file there. */
  async #find(path: string, call: Call, stat?: StatFile): Promise<Inode | undefined> {
    const known = this.inodes.at(path);
    if (known && (known.isDirty || this.renames.isMoving(known))) return known;
    const { epoch } = this.inodes;
    const found = await this.#fetch(path, call, stat);
    if (found) return this.inodes.findOrAdd(path, found, epoch);
    if (known?.path === path && !known.isDirty) this.inodes.detach(known);
    return undefined;
  }

  async #fetch(
    path: string,
    call: Call,
    stat: StatFile = () => this.#remote.stat(path, call),
  ): Promise<Found | undefined> {
    if (path === "") return { kind: "directory", file: await stat() };
    const prefix = directoryPrefix(path);
    if (this.#lastWasMissing) {
      // Lookups of missing names come in runs, for example while files are being created. A single listing can show
      // that a name is neither a file nor a directory, unless a name such as `a.txt` sorts between `a` and `a/`.
      const [first] = await this.#remote.list(path, { count: 1 }, call);
      if (!first || comparePaths(first.path, prefix) > 0) return undefined;
      this.#lastWasMissing = false;
      if (first.file && first.path === path) return { kind: kindOfFile(first.file.attributes), file: first.file };
    }
    const file = await stat();
    if (file) return { kind: kindOfFile(file.attributes), file };
    const [first] = this.#remote.fitsPathLimit(prefix) ? await this.#remote.list(prefix, { count: 1 }, call) : [];
    this.#lastWasMissing = !first;
    return first && { kind: "directory", file: first.path === prefix ? first.file : undefined };
  }

  /** Refreshes an inode's metadata, unless it is still valid or the inode is pinned to a version. */
  async revalidate(inode: Inode, call: Call): Promise<Inode> {
    const { path } = inode;
    if (inode.isPinned || this.inodes.validMs(inode) > 0 || this.inodes.at(path) !== inode) return inode;
    const { epoch } = this.inodes;
    const found = await this.#fetch(path, call);
    if (inode.path === path && found && inode.adopt(found.kind, found.file)) this.inodes.refresh(inode, epoch);
    return inode;
  }

  list(directory: Inode): Listing {
    return new Listing(this.#context, this.inodes, directory);
  }

  /** The inode of a listed entry, if the listing is recent enough to save a lookup. */
  inodeOf({ kind, seen }: DirectoryEntry): Inode | undefined {
    if (!seen || this.inodes.hasChanged(seen.path, seen.epoch)) return undefined;
    const known = this.inodes.at(seen.path);
    // A directory may have got its marker since.
    if (known && (this.renames.isMoving(known) || (known.file && !seen.file))) return undefined;
    return this.inodes.findOrAdd(seen.path, { kind, file: seen.file }, seen.epoch);
  }

  /**
   * With O_EXCL or O_APPEND, the file is stored at once, because other machines must see it. Any other new file is
   * stored when it is closed. So is that of a copying program, whose O_EXCL is decided then.
   */
  async create(
    child: NameInDirectory,
    openMode: OpenMode & { mode: number; isExclusive: boolean },
    caller: Caller,
  ): Promise<OpenFile> {
    const path = await this.#pathOf(child, caller);
    const heritage = this.#heritageOf(path, caller);
    const edits = { ...this.#editsForNew(child, "file", openMode.mode, caller), ...tagsFrom(heritage.tagsOf) };
    const { isExclusive } = openMode;
    if (!openMode.appends && (!isExclusive || copyingPrograms.has(this.#options.processes.nameOf(caller.pid)))) {
      const planned = { ...heritage, attributes: edited({}, edits) };
      const refusal = isExclusive ? undefined : await this.#remote.refusalOfPut(path, planned, caller);
      if (refusal) throw new SystemError(refusal);
      const inode = this.inodes.add(path, "file");
      inode.changes.create(edits, { pid: caller.pid, isExclusive, ...heritage });
      inode.changes.noteChecked();
      this.inodes.noteOwnEntry(path);
      this.inodes.refresh(inode, this.inodes.epoch);
      return this.files.attach(inode, openMode, caller);
    }
    // A file that is appended to stores no `mtime`, so that it shows the time of its latest version.
    const creating = this.#storeNew(
      path,
      "file",
      openMode.appends ? { ...edits, mtime: undefined } : edits,
      { text: "", ...heritage },
      caller,
    );
    const created = await (isExclusive ? creating : creating.catch(ignore("precondition_failed")));
    if (created) return this.files.attach(created, openMode, caller);
    // Another machine has created the file first. Without O_EXCL, open that one instead.
    const other = await this.#find(path, caller);
    // The kernel checks the permissions of a file only if it has looked the file up. ESTALE makes it do so.
    if (other?.kind !== "file" || other.stat.uid !== caller.uid) throw new SystemError("ESTALE");
    return this.files.open(other, openMode, caller);
  }

  /** A new file takes the key of the one whose place it takes, or else of the one that its program copies. */
  #heritageOf(path: string, { pid }: Caller): Heritage {
    const { keys, predecessors } = this.#context;
    const { encryption, tagsOf } = predecessors.at(path);
    const ofSource = this.files.encryptionReadBy(pid);
    return { encryption: keys.forContent(undefined, encryption ?? (ofSource && formatEncryption(ofSource))), tagsOf };
  }

  /** Makes a directory, an empty file or a link. */
  async make(
    child: NameInDirectory,
    { kind, mode, target = "" }: { kind: Kind; mode: number; target?: string },
    caller: Caller,
  ): Promise<Inode> {
    const path = await this.#pathOf(child, caller);
    if (kind === "directory" && !this.#remote.fitsPathLimit(directoryPrefix(path)))
      throw new SystemError("ENAMETOOLONG");
    const heritage = kind === "file" ? this.#heritageOf(path, caller) : {};
    const edits = { ...this.#editsForNew(child, kind, mode, caller), ...tagsFrom(heritage.tagsOf) };
    return this.#storeNew(path, kind, edits, { text: target, ...heritage }, caller);
  }

  async #storeNew(
    path: string,
    kind: Kind,
    edits: Edits,
    { text, ...heritage }: FirstContent,
    caller: Caller,
  ): Promise<Inode> {
    const { epoch } = this.inodes;
    const version = { content: () => Buffer.from(text), attributes: edited({}, edits), ...heritage };
    const file = await this.#remote.put(kind === "directory" ? directoryPrefix(path) : path, version, caller);
    const inode = this.inodes.add(path, kind);
    inode.own.created(file, { pid: caller.pid, isExclusive: true, ...heritage });
    this.inodes.noteOwnEntry(path);
    this.inodes.refresh(inode, epoch);
    return inode;
  }

  #editsForNew({ parent, name }: NameInDirectory, kind: Kind, mode: number, caller: Caller): Edits {
    const { owner, clock } = this.#options;
    const inherited = parent.stat.mode & setGid;
    const gid = inherited ? parent.stat.gid : caller.gid;
    const edits = editsOf(kind, {
      mode: kind === "directory" ? mode | inherited : mode,
      mtimeNs: nanoseconds(clock.wallMs()),
      // No owner is stored for the mounting user's files, so on each machine they belong to whoever mounted the bucket
      // there.
      ...(caller.uid !== owner.uid && { uid: caller.uid }),
      ...(gid !== owner.gid && { gid }),
    });
    return kind === "file" ? { ...edits, ...contentTypeOf(name) } : edits;
  }

  async readLink({ path }: Inode, call: Call): Promise<Uint8Array> {
    using handle = await this.#remote.open(path, call);
    if (!handle || kindOfFile(handle.file.attributes) !== "symlink") throw new SystemError("ESTALE");
    if (handle.file.size > linkBytesMax) throw new SystemError("ENAMETOOLONG");
    return await handle.read({ offset: 0, length: linkBytesMax });
  }

  async unlink(child: NameInDirectory, call: Call): Promise<void> {
    const path = await this.#pathOf(child, call);
    await this.#ensureMarker(child.parent, call);
    await this.files.replace(path, call, async (inode) => {
      const isStored = !inode || inode.file !== undefined;
      if (isStored) await this.#remote.delete(path, {}, call);
      this.#context.predecessors.note(path, { encryption: keyOf(inode?.file) });
    });
    this.inodes.noteOwnEntry(path);
  }

  async removeDirectory(child: NameInDirectory, call: Call): Promise<void> {
    const path = await this.#pathOf(child, call);
    if (!(await isEmptyDirectory(this.#context, path, call))) throw new SystemError("ENOTEMPTY");
    await this.#ensureMarker(child.parent, call);
    await this.files.replace(path, call, () => this.#remote.delete(directoryPrefix(path), {}, call));
    this.inodes.noteOwnEntry(path);
  }

  async rename(
    from: NameInDirectory,
    to: NameInDirectory,
    { ifAbsent }: { ifAbsent: boolean },
    caller: Caller,
  ): Promise<void> {
    const [source, path] = [await this.#pathOf(from, caller), await this.#pathOf(to, caller)];
    // The kernel misses this if a program is still in a directory that another machine has deleted and made again.
    if (isWithin(path, source)) throw new SystemError("EINVAL");
    const inode = this.inodes.at(source) ?? (await this.#find(source, caller));
    if (!inode) throw new SystemError("ENOENT");
    if (from.parent !== to.parent) await this.#ensureMarker(from.parent, caller);
    if (inode.kind === "directory") await this.renames.renameDirectory(inode, { path, ifAbsent }, caller);
    else await this.renames.renameFile(inode, { path, ifAbsent }, caller);
    this.inodes.noteOwnEntry(source);
    this.inodes.noteOwnEntry(path);
  }

  /** Gives a directory a marker, so that it does not vanish with its last file. */
  async #ensureMarker(directory: Inode, call: Call): Promise<void> {
    if (directory.file || directory.path === "") return;
    const time = editsOf("directory", { mtimeNs: directory.stat.mtimeNs });
    // A key that may delete but not write goes on without the marker.
    await directory.exclusive(call, () => directory.edit(time, call)).catch(ignore("permission_denied"));
  }

  async setMetadata(inode: Inode, metadata: Partial<Metadata>, call: Call): Promise<void> {
    await this.renames.settled(inode, call);
    const changesOwner = metadata.uid !== undefined || metadata.gid !== undefined;
    const edits = { ...(changesOwner && inode.withoutPrivileges()), ...editsOf(inode.kind, metadata) };
    if (Object.keys(edits).length > 0) await inode.exclusive(call, () => inode.edit(edits, call));
  }

  async extendedNames(inode: Inode, call: Call): Promise<string[]> {
    const { attributes } = await this.revalidate(inode, call);
    return Object.keys(attributes).filter(isExtended);
  }

  /** @throws SystemError `ENOTSUP` outside of `user.`, so that `ls -l` stops asking each file for its ACL and label */
  async getExtended(inode: Inode, name: string, call: Call): Promise<Buffer | undefined> {
    if (!isExtended(name)) throw new SystemError("ENOTSUP");
    const text = (await this.revalidate(inode, call)).attributes[name];
    return text === undefined ? undefined : decodeValue(text);
  }

  /**
   * Sets an extended attribute, or removes it if `value` is undefined. If `exists` is given, the call fails unless the
   * attribute exists (true) or is absent (false) beforehand.
   */
  async setExtended(
    inode: Inode,
    change: { name: string; value?: Buffer; exists?: boolean },
    call: Call,
  ): Promise<void> {
    const { name, value, exists } = change;
    if (!isExtended(name)) throw new SystemError("ENOTSUP");
    await this.renames.settled(inode, call);
    if (exists !== undefined && exists !== ((await this.getExtended(inode, name, call)) !== undefined)) {
      throw new SystemError(exists ? "ENODATA" : "EEXIST");
    }
    await inode.exclusive(call, () => inode.edit({ [name]: value && encodeValue(value) }, call));
  }

  /** Saves the files that are still open. */
  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all([this.files.close(), this.#watching]);
  }

  async #pathOf({ parent, name }: NameInDirectory, call: Call): Promise<string> {
    await this.renames.settled(parent, call);
    const path = directoryPrefix(parent.path) + name;
    if (Buffer.byteLength(name) > nameBytesMax || !this.#remote.fitsPathLimit(path))
      throw new SystemError("ENAMETOOLONG");
    return path;
  }
}
