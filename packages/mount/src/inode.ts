/**
 * A file, link or directory that the kernel knows.
 *
 * The kernel has one page cache per inode. So while a file is open, its inode is *pinned* to one version, and a version
 * from another machine gets a new inode, as if it had been renamed over the old one. No reader ever sees a mix of two
 * versions.
 */
import type { FileInfo } from "@quorumfs/client";
import { type Clock, ignore, type Log, type Random, Semaphore } from "@quorumfs/core";
import { Appends } from "./appends.js";
import type { DirectoryTimes } from "./directory-times.js";
import type { Scratch } from "./draft.js";
import { SystemError } from "./errno.js";
import type { FileKeys } from "./file-keys.js";
import { InodeReader } from "./inode-reader.js";
import {
  type Attributes,
  edited,
  type Edits,
  editsOf,
  type Kind,
  kindOfFile,
  type Metadata,
  merged,
  metadataOf,
  nanoseconds,
  type Owner,
  sizeOf,
  setGid,
  setUid,
} from "./metadata.js";
import { OwnVersions } from "./own-versions.js";
import { directoryPrefix } from "./paths.js";
import type { Predecessors } from "./predecessors.js";
import type { Call, Remote } from "./remote.js";
import { UnsavedChanges } from "./unsaved-changes.js";

export interface InodeContext {
  readonly remote: Remote;
  readonly keys: FileKeys;
  readonly predecessors: Predecessors;
  readonly scratch: Scratch;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The owner shown for files that have none stored. */
  readonly owner: Owner;
  /** The time shown for directories that have none stored. */
  readonly mountedAtMs: number;
  /** The inodes that have unsaved changes. */
  readonly dirty: Set<Inode>;
  readonly directoryTimes: DirectoryTimes;
}

export interface Stat extends Metadata {
  readonly id: number;
  readonly kind: Kind;
  readonly size: number;
  readonly ctimeNs: bigint;
  readonly links: 0 | 1;
}

export class Inode {
  readonly id: number;
  readonly kind: Kind;
  readonly reader: InodeReader;
  readonly changes: UnsavedChanges;
  readonly appends: Appends;
  readonly own: OwnVersions;
  readonly #context: InodeContext;
  readonly #lock = new Semaphore({ unitsMax: 1 });
  /** Relative to the mount, without a slash at the end. */
  path: string;
  /** The stored version, or a directory's marker. Undefined for a new file, and for a directory without a marker. */
  file: FileInfo | undefined;
  /** FUSE's lookup count: how many references to this inode the kernel holds. */
  lookups = 0;
  handles = 0;
  /** Open handles, except those that only append. */
  pins = 0;
  /** Handles that were opened without O_APPEND. Not even a local append may show them another machine's writes. */
  nonAppenders = 0;
  /** Those of `nonAppenders` that can write. Unsaved changes are stored at the latest when the last one goes. */
  editors = 0;
  /** Handles that can write, including those that append. */
  writers = 0;
  /** `file` counts as current until this time. */
  freshUntilMs = 0;
  /**
   * The ETag of the content that the kernel may have cached. An open keeps the cached pages only if this equals the
   * ETag of `file`, so setting it to undefined makes the next open of a stored file drop them.
   */
  cachedEtag: string | undefined;
  /** Whether the kernel has been allowed to cache the inode's name. */
  isNameCached = false;
  /** Whether the file has been opened through the kernel's page cache. */
  usesPageCache = false;
  /** Whether the file was deleted or replaced through this mount. If so, it is never stored again. */
  isRemoved = false;
  /** Whether the changes cannot be stored, because another machine changed the file first. */
  hasConflict = false;

  constructor(context: InodeContext, { id, kind, path }: Pick<Inode, "id" | "kind" | "path">) {
    this.#context = context;
    this.id = id;
    this.kind = kind;
    this.path = path;
    this.reader = new InodeReader(context, this);
    this.changes = new UnsavedChanges(context, this);
    this.appends = new Appends(context, this);
    this.own = new OwnVersions(context, this);
  }

  /** Runs `act` under the inode's lock. Callers must hold it for every method that changes content or attributes. */
  exclusive<Result>(call: Call, act: () => Promise<Result>): Promise<Result> {
    return this.#lock.run(act, call.signal);
  }

  get isDirty(): boolean {
    return this.changes.draft !== undefined;
  }

  /** Whether it must keep its content when another machine changes the file. */
  get isPinned(): boolean {
    return this.pins > 0 || this.isDirty;
  }

  get isBusy(): boolean {
    return this.#lock.taken > 0;
  }

  get size(): number {
    return this.changes.draft?.size ?? sizeOf(this.file);
  }

  get attributes(): Attributes {
    return merged(this.file?.attributes ?? {}, this.changes.edits);
  }

  get stat(): Stat {
    const { owner, mountedAtMs } = this.#context;
    const storedNs = nanoseconds(this.file?.modifiedAt.getTime() ?? mountedAtMs);
    const metadata = metadataOf(this.kind, this.attributes, { ...owner, mtimeNs: storedNs });
    const changedNs = this.#entriesChangedNs;
    const ctimeNs = changedNs ?? (this.file ? storedNs : metadata.mtimeNs);
    const times = { ctimeNs, mtimeNs: changedNs ?? metadata.mtimeNs };
    const { size } = this;
    return { id: this.id, kind: this.kind, size, links: this.isRemoved ? 0 : 1, ...metadata, ...times };
  }

  /** When a directory's entries last changed, if that was after its marker was stored. */
  get #entriesChangedNs(): bigint | undefined {
    const atNs = this.kind === "directory" ? this.#context.directoryTimes.get(this.path) : undefined;
    return atNs !== undefined && atNs > nanoseconds(this.file?.modifiedAt.getTime() ?? 0) ? atNs : undefined;
  }

  /** The edit that makes a directory's next marker keep the time that it shows now. */
  unsavedTime(): Edits {
    const mtimeNs = this.#entriesChangedNs;
    return mtimeNs === undefined ? {} : editsOf("directory", { mtimeNs });
  }

  /**
   * Updates the inode to the version that the cluster reported, unless it already has a later one.
   *
   * @returns false if that version needs a new inode
   */
  adopt(kind: Kind, file: FileInfo | undefined): boolean {
    if (kind !== this.kind || this.hasConflict) return false;
    if (file && this.file && file.version <= this.file.version) return true;
    if (kind !== "directory" && !this.#context.remote.hasContentOf(file, this.file)) {
      if (this.isPinned) return false;
      this.changes.forgetFailure();
      this.reader.close();
      this.cachedEtag = undefined;
    }
    this.file = file;
    return true;
  }

  /** Records that a rename has copied the file to this inode's new path. */
  renamed(copy: FileInfo): void {
    this.appends.last = undefined;
    if (!this.isPinned) this.changes.forgetFailure();
    this.own.renamed(copy);
    const isSame = this.#context.remote.hasContentOf(copy, this.file);
    if (isSame || !this.isPinned) {
      if (!isSame) this.reader.close();
      this.file = copy;
    } else {
      // The file is open here, and another machine has replaced its content.
      this.hasConflict = true;
    }
  }

  /** Changes attributes. They are stored at once, or together with the content if that has unsaved changes. */
  async edit(edits: Edits, call: Call): Promise<void> {
    const { remote } = this.#context;
    // Throws ENOSPC if the attributes would be too large.
    edited(this.attributes, edits);
    if (this.isDirty || this.isRemoved) {
      this.changes.edits = { ...this.changes.edits, ...edits };
      return;
    }
    if (this.kind === "directory") return this.#editMarker({ ...this.unsavedTime(), ...edits }, call);
    const base = this.file;
    const amended = base && this.own.isJustSaved(base) ? await remote.amend(base, edits, call) : undefined;
    if (amended) this.own.noteChange(base, amended);
    const file = amended ?? (await this.editStored(edits, base, call));
    if (!file) throw new SystemError("ESTALE");
    this.adopt(kindOfFile(file.attributes), file);
  }

  async editStored(edits: Edits, base: FileInfo | undefined, call: Call): Promise<FileInfo | undefined> {
    const file = await this.#context.remote.edit(this.path, edits, base, call);
    if (base && file) this.own.noteChange(base, file);
    return file;
  }

  async #editMarker(edits: Edits, call: Call): Promise<void> {
    const { remote, directoryTimes } = this.#context;
    const path = directoryPrefix(this.path);
    const marker = { content: () => new Uint8Array(0), attributes: edited(this.attributes, edits) };
    let file = this.file && (await remote.edit(path, edits, this.file, call));
    // Create the marker. If another machine has just done so, edit that one, which may in turn be gone again.
    while (!file) {
      file = await remote.put(path, marker, call).catch(ignore("precondition_failed"));
      file ??= await remote.edit(path, edits, undefined, call);
    }
    this.file = file;
    directoryTimes.forget(this.path);
  }

  /** The edits that clear setuid and setgid, as a change of a file's content or owner must. */
  withoutPrivileges(): Edits {
    const { mode } = this.stat;
    // Without the group's execute bit, setgid grants nothing.
    const privileges = mode & (setUid | (mode & 0o010 ? setGid : 0));
    return this.kind === "file" && privileges ? editsOf("file", { mode: mode & ~privileges }) : {};
  }
}
