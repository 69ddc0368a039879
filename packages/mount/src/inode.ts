/**
 * A file, link or directory that the kernel knows, with its unsaved changes.
 *
 * The kernel has one page cache per inode. So while a file is open, its inode is *pinned* to one version, and a version
 * from another machine gets a new inode, as if it had been renamed over the old one. No reader ever sees a mix of two
 * versions.
 */
import type { FileHandle, FileInfo } from "@quorumfs/client";
import {
  assert,
  attributesAfter,
  chunkBytesMax,
  type Clock,
  ignore,
  inlineBytesMax,
  keepingEnvelope,
  type Log,
  noop,
  plaintextSizeOf,
  type Random,
  s3EnvelopeAttribute,
  s3SealedAttribute,
  Semaphore,
} from "@quorumfs/core";
import { conflictPathOf } from "./conflict-path.js";
import type { DirectoryTimes } from "./directory-times.js";
import { Draft, type ReadBase, type Scratch } from "./draft.js";
import { type Errno, errnoOf, SystemError } from "./errno.js";
import { type FileKeys, keyOf } from "./file-keys.js";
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
  setGid,
  setUid,
} from "./metadata.js";
import { type Heritage, type Predecessors, tagsFrom } from "./predecessors.js";
import type { Call, Content, PlannedVersion, Remote } from "./remote.js";
import { StreamingPut } from "./streaming-put.js";
import type { Demand } from "./room.js";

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

/** How a file was created through this mount. Its first version gets the heritage, and passes that on. */
interface Creation extends Heritage {
  readonly pid: number;
  readonly isExclusive: boolean;
}

/**
 * Why the stored file is not what a program meant it to be. Shells ignore the result of `close`, so the next calls have
 * to report it, above all the rename that would put the file in the place of a good one.
 */
interface Failure {
  readonly errno: Errno;
  /**
   * - `open`: a save has failed, and the file is still open for writing. It takes no more changes.
   * - `closed`: those changes are given up. This lasts until new ones are saved.
   * - `empty`: an empty file, such as that of `mktemp`, was refused its first content. This lasts while it is empty.
   */
  readonly state: "open" | "closed" | "empty";
}

type Reader = Pick<FileHandle, "read" | "close">;

// The limit for concurrent streaming puts, since each holds a buffer even while its writer pauses. Files beyond the
// limit are uploaded when they are closed.
const streamingPutsMax = 16;
// Programs set a file's time, mode and name right after they have closed it. For this long, that is part of the save.
const saveMs = 60_000;
// While a file is being written, the cluster is asked this often whether it would still take the changes.
const checkEveryMs = 1000;
// A write needs no cluster, so it waits only this long for that answer, and without one, asks less often.
const checkTimeoutMs = 2000;
const checkAfterSilenceMs = 20_000;
const conflictReason = "another machine has changed the file";

export class Inode {
  readonly id: number;
  readonly kind: Kind;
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
  /** From this time on, a write has to call {@link checkStorable}. */
  checkDueMs = 0;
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
  #draft: Draft | undefined;
  #streaming: StreamingPut | undefined;
  /** Unsaved changes to the attributes, which are stored together with the draft. */
  #edits: Edits = {};
  /** Reads the stored version, on top of which the draft lies. */
  #reader: Reader | undefined;
  /** After an append, reads use the latest version, so that they include the appends of other machines. */
  #readsLatest = false;
  /** The result of the last append. It is later than `file` if the inode had to keep its version. */
  #appended: FileInfo | undefined;
  /** Set until the file has more history than its first save. */
  #creation: Creation | undefined;
  /** The empty version that claimed the name of a new file, until the first save replaces it. */
  #claim: FileInfo | undefined;
  /** The version that this inode has stored last. */
  #saved: { readonly versionId: string | undefined; readonly atMs: number } | undefined;
  /** The draft that the cluster has said it would accept. */
  #checkedDraft: Draft | undefined;
  #failure: Failure | undefined;
  /** The last version of a new file that has no tags, and that only this mount has changed. */
  #untaggedVersion: number | undefined;

  constructor(context: InodeContext, { id, kind, path }: Pick<Inode, "id" | "kind" | "path">) {
    this.#context = context;
    this.id = id;
    this.kind = kind;
    this.path = path;
  }

  /** Runs `act` under the inode's lock. Callers must hold it for every method that changes content or attributes. */
  exclusive<Result>(call: Call, act: () => Promise<Result>): Promise<Result> {
    return this.#lock.run(act, call.signal);
  }

  get isDirty(): boolean {
    return this.#draft !== undefined;
  }

  /** Whether it must keep its content when another machine changes the file. */
  get isPinned(): boolean {
    return this.pins > 0 || this.isDirty;
  }

  /** Whether it has kept its version for its open handles, although an append has stored a later one. */
  get isBehind(): boolean {
    return (this.#appended?.version ?? 0) > (this.file?.version ?? 0);
  }

  /** The error of the last save, unless a later one has made up for it. */
  get saveError(): Errno | undefined {
    return this.#failure?.state === "empty" && sizeOf(this.file) > 0 ? undefined : this.#failure?.errno;
  }

  /** The error for those who have had the file open for writing since its save or its upload failed. */
  get writeError(): Errno | undefined {
    return this.#failure?.state === "open" ? this.#failure.errno : this.#streaming?.refusal;
  }

  /** @throws SystemError {@link saveError} */
  checkSaved(): void {
    if (this.saveError) throw new SystemError(this.saveError);
  }

  /** Records that an open or an append was refused. A file that has content is as good as before. */
  noteRefusal(errno: Errno): void {
    if (this.file && sizeOf(this.file) === 0) this.#failure ??= { errno, state: "empty" };
  }

  /** Call when the last editor has gone. The next one starts from the stored version. */
  endEditing(): void {
    if (this.#failure?.state === "open") this.#failure = { ...this.#failure, state: "closed" };
  }

  /** Gives the unsaved changes up, because they lack a write and so must not replace the stored version. */
  async abandon(errno: Errno, call: Call): Promise<void> {
    if (this.isRemoved || this.hasConflict) return;
    this.#failure = { errno, state: "open" };
    await this.keepLocally(`a write has failed with ${errno}`, call);
  }

  get isBusy(): boolean {
    return this.#lock.taken > 0;
  }

  get scratchBytes(): number {
    return this.#draft?.scratchBytes ?? 0;
  }

  /** Undefined if nothing is to be stored. */
  get demand(): Demand | undefined {
    const draft = this.#draft;
    if (!draft || this.isRemoved) return undefined;
    const keptBytes = this.#keptBytes(draft);
    const { sentBytes = 0, isBehind = false } = this.#streaming ?? {};
    return {
      draft,
      uploadBytes: draft.size - keptBytes,
      replacedBytes: sizeOf(this.file) - keptBytes,
      sentBytes,
      isBehind,
    };
  }

  /** A large file that has only grown is appended to, so that its stored bytes need not be sent again. */
  #keptBytes(draft: Draft): number {
    const baseBytes = sizeOf(this.file);
    return baseBytes >= chunkBytesMax && draft.size > baseBytes && draft.isUnchangedUpTo(baseBytes) ? baseBytes : 0;
  }

  get size(): number {
    return this.#draft?.size ?? sizeOf(this.file);
  }

  get attributes(): Attributes {
    return merged(this.file?.attributes ?? {}, this.#edits);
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
   * Whether `file` was written only to be renamed: it is the only version of a file that this mount has just created,
   * either as `mkstemp` does and by the thread that renames it, or under a name such as `report.tmp` for `report`.
   */
  isTemporary(file: FileInfo, { pid, to }: { readonly pid: number; readonly to: string }): boolean {
    if (!this.#creation || !this.#isJustSaved(file)) return false;
    const isOwn = this.#creation.isExclusive && pid !== 0 && pid === this.#creation.pid;
    return (
      isOwn ||
      splitPath(this.path)
        .name.replace(/^\./, "")
        .startsWith(`${splitPath(to).name}.`)
    );
  }

  /** Whether `file` is known to have no tags, not even hidden ones. */
  isUntagged(file: FileInfo): boolean {
    return file.version === this.#untaggedVersion;
  }

  #noteOwnChange(base: FileInfo | undefined, file: FileInfo): void {
    const wasUntagged = base ? this.isUntagged(base) : this.#creation !== undefined && !this.#creation.tagsOf;
    this.#untaggedVersion = wasUntagged && Object.keys(tagsFrom(file)).length === 0 ? file.version : undefined;
  }

  #isJustSaved({ versionId }: FileInfo): boolean {
    const saved = this.#saved;
    return saved !== undefined && saved.versionId === versionId && this.#context.clock.nowMs() < saved.atMs + saveMs;
  }

  #noteSaved({ versionId }: FileInfo): void {
    this.#saved = { versionId, atMs: this.#context.clock.nowMs() };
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
      this.#failure = undefined;
      this.closeReader();
      this.cachedEtag = undefined;
    }
    this.file = file;
    return true;
  }

  /** Records that a rename has copied the file to this inode's new path. */
  renamed(copy: FileInfo): void {
    // Each path counts its own versions.
    this.#appended = undefined;
    this.#creation = undefined;
    this.#claim = undefined;
    this.#untaggedVersion = undefined;
    if (!this.isPinned) this.#failure = undefined;
    this.#noteSaved(copy);
    const isSame = this.#context.remote.hasContentOf(copy, this.file);
    if (isSame || !this.isPinned) {
      if (!isSame) this.closeReader();
      this.file = copy;
    } else {
      // The file is open here, and another machine has replaced its content.
      this.hasConflict = true;
    }
  }

  /** Keeps `handle` as the reader if there is none yet and its content matches. Otherwise closes it. */
  offerReader(handle: FileHandle): void {
    if (!this.#reader && handle.file.etag === this.file?.etag) this.#reader = handle;
    else handle.close();
  }

  /**
   * Opens the stored version, so that open handles can read it even after it is replaced. If that fails, their next
   * read or write reports the error.
   */
  async retainContent(call: Call): Promise<void> {
    if (this.handles > 0) await this.#openReader(call).catch(noop);
  }

  closeReader(): void {
    this.#reader?.close();
    this.#reader = undefined;
  }

  async read(offset: number, length: number, call: Call): Promise<Uint8Array> {
    const read = async (): Promise<Uint8Array> => {
      await this.#openReader(call);
      const count = Math.min(length, this.size - offset);
      if (count <= 0) return new Uint8Array(0);
      const readBase = this.#readBase(call);
      return this.#draft?.read(offset, Buffer.allocUnsafe(count), readBase) ?? readBase({ offset, length: count });
    };
    const reader = this.#reader;
    if (!reader || this.isDirty || this.isBusy) return this.exclusive(call, read);
    // Reads of a stored version run concurrently, without the lock. If a writer closes the reader meanwhile, retry
    // under the lock.
    return read().catch((thrown: unknown) => {
      if (this.#reader === reader) throw thrown;
      return this.exclusive(call, read);
    });
  }

  /** The stored content of an inline file, which came with the vote and so costs no further request. */
  async inlineContent(): Promise<Uint8Array | undefined> {
    if (this.isDirty || this.size === 0 || this.size > inlineBytesMax) return undefined;
    return this.#reader?.read({ offset: 0, length: this.size });
  }

  async write(offset: number, bytes: Uint8Array, call: Call): Promise<void> {
    await this.#openReader(call);
    const draft = this.#beginChange();
    if (offset !== draft.size || this.isRemoved) this.#stopStreaming();
    draft.write(offset, bytes);
    // Only the write that completes the first chunk starts a streaming put.
    if (draft.isSequential && offset < chunkBytesMax && draft.size >= chunkBytesMax) this.#startStreaming(draft);
    this.#streaming?.wake();
  }

  #startStreaming(draft: Draft): void {
    const streaming = [...this.#context.dirty].filter((inode) => inode.#streaming);
    if (this.isRemoved || streaming.length >= streamingPutsMax) return;
    this.#streaming = new StreamingPut(draft, (content, call) => this.#replace({ content }, call));
  }

  #stopStreaming(): void {
    this.#streaming?.cancel();
    this.#streaming = undefined;
  }

  async truncate(size: number, call: Call): Promise<void> {
    if (size > 0) await this.#openReader(call);
    const draft = this.#beginChange();
    if (size !== draft.size) this.#stopStreaming();
    draft.truncate(size);
  }

  /** Starts a new, empty file, which is not stored yet. */
  create(edits: Edits, creation: Creation): void {
    this.#beginChange();
    this.#edits = edits;
    this.#creation = creation;
  }

  /** Records that this mount has just stored the inode's first version. */
  created(file: FileInfo, creation: Creation): void {
    this.file = file;
    this.#creation = creation;
    if (this.kind === "file") this.#claim = file;
    this.#noteOwnChange(undefined, file);
    this.#noteSaved(file);
  }

  /** Call while nobody is writing. A file that has stayed empty was meant to be, and keeps that version. */
  expireClaim(): void {
    if (this.#claim && !this.#isJustSaved(this.#claim)) this.#claim = undefined;
  }

  /** Purges the empty version of a new file, if that is what `stored` has replaced. */
  async #dropClaim({ base, stored }: { base: FileInfo | undefined; stored: FileInfo }, call: Call): Promise<void> {
    const claim = this.#claim;
    this.#claim = undefined;
    if (!base) return;
    const isClaim = claim !== undefined && claim.versionId === base.versionId;
    const isPurged = isClaim && (await this.#context.remote.purge(base, { ifVersion: stored.version }, call));
    if (!isPurged) this.#creation = undefined;
  }

  async append(bytes: Uint8Array, call: Call): Promise<void> {
    const { remote } = this.#context;
    if (this.isDirty || this.isRemoved) return this.write(this.size, bytes, call);
    let latest = this.isBehind ? this.#appended : this.file;
    // An append leaves the attributes unchanged, so remove `mtime`: the file then shows the time of its latest version.
    const edits = { mtime: undefined, ...this.withoutPrivileges() };
    if (Object.keys(edits).some((name) => name in (latest?.attributes ?? {})))
      latest = await this.#editStored(edits, latest, call);
    // Versions have gaps, so only a conditional append can tell that it continues the content that is open here. It
    // also notices that the file is gone, which an unconditional one would create without its mode.
    let grown: FileInfo | undefined;
    while (!grown) {
      const base = latest;
      grown = await this.#appendTo(base, bytes, call).catch(ignore("precondition_failed"));
      if (grown) {
        this.#noteOwnChange(base, grown);
        await this.#dropClaim({ base, stored: grown }, call);
        if (this.#isOpenContent(base)) return this.#follow(grown, call);
      } else {
        latest = await remote.stat(this.path, call);
        if (latest && !this.#isOpenContent(latest)) grown = await this.#appendToLatest(bytes, call);
      }
    }
    this.#appended = grown;
    if (this.nonAppenders > 0) return;
    if (this.isBehind) this.file = this.#appended;
    this.closeReader();
    this.#readsLatest = true;
    this.cachedEtag = undefined;
  }

  #isOpenContent(file: FileInfo | undefined): boolean {
    return this.nonAppenders > 0 && file !== undefined && file.etag === this.file?.etag;
  }

  /** Appends to `base`, or creates the file again if there is none. @throws QuorumError `precondition_failed` */
  #appendTo(base: FileInfo | undefined, bytes: Uint8Array, call: Call): Promise<FileInfo> {
    const { remote, keys } = this.#context;
    const content = () => bytes;
    if (base) return remote.extend(this.path, { base, content }, call);
    const encryption = keys.forContent(undefined, keyOf(this.file));
    return remote.put(this.path, { content, attributes: this.#lastingAttributes(), encryption }, call);
  }

  /** Appends without a condition, which always gets its turn among the appends of other machines. */
  async #appendToLatest(bytes: Uint8Array, call: Call): Promise<FileInfo> {
    const { remote } = this.#context;
    const file = await remote.append(this.path, bytes, call);
    const isRecreated =
      sizeOf(file) === bytes.length &&
      Object.keys(file.attributes).every((name) => name === s3EnvelopeAttribute || name === s3SealedAttribute);
    if (!isRecreated) return file;
    return (await remote.edit(this.path, { ...this.#lastingAttributes(), mtime: undefined }, file, call)) ?? file;
  }

  /** What a log keeps when it is created again, after another machine has renamed or deleted it. */
  #lastingAttributes(): Attributes {
    const { mode, uid, gid, "content-type": type } = this.attributes;
    return merged({}, { mode, uid, gid, "content-type": type, ...this.withoutPrivileges() });
  }

  /** Moves the open handles to `grown`, which continues their version. If it cannot be opened, they keep theirs. */
  async #follow(grown: FileInfo, call: Call): Promise<void> {
    this.#appended = grown;
    const handle = await this.#context.remote.open(this.path, call).catch(() => undefined);
    if (handle?.file.etag !== grown.etag) return handle?.close();
    this.closeReader();
    this.file = grown;
    this.#reader = handle;
    this.cachedEtag = undefined;
  }

  /** Changes attributes. They are stored at once, or together with the content if that has unsaved changes. */
  async edit(edits: Edits, call: Call): Promise<void> {
    const { remote } = this.#context;
    // Throws ENOSPC if the attributes would be too large.
    edited(this.attributes, edits);
    if (this.isDirty || this.isRemoved) {
      this.#edits = { ...this.#edits, ...edits };
      return;
    }
    if (this.kind === "directory") return this.#editMarker({ ...this.unsavedTime(), ...edits }, call);
    const base = this.file;
    const amended = base && this.#isJustSaved(base) ? await remote.amend(base, edits, call) : undefined;
    if (amended) this.#noteOwnChange(base, amended);
    const file = amended ?? (await this.#editStored(edits, base, call));
    if (!file) throw new SystemError("ESTALE");
    this.adopt(kindOfFile(file.attributes), file);
  }

  async #editStored(edits: Edits, base: FileInfo | undefined, call: Call): Promise<FileInfo | undefined> {
    const file = await this.#context.remote.edit(this.path, edits, base, call);
    if (base && file) this.#noteOwnChange(base, file);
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

  /** What a save would ask the cluster to store. */
  get planned(): PlannedVersion {
    const { encryption, tagsOf } = this.#creation ?? {};
    return {
      attributes: this.attributes,
      encryption: this.#context.keys.forContent(this.file, encryption),
      tagsOf: this.file ? undefined : tagsOf,
    };
  }

  /** @returns why the cluster would refuse a save now, and the file that it has */
  #askCluster(call: Call): Promise<[Errno | undefined, FileInfo | undefined]> {
    const { remote } = this.#context;
    return Promise.all([remote.refusalOfPut(this.path, this.planned, call), remote.stat(this.path, call)]);
  }

  /** Whether the cluster would accept the unsaved changes. It is asked once for each version. */
  async isStorable(call: Call): Promise<boolean> {
    const draft = this.#draft;
    if (draft === this.#checkedDraft) return true;
    const answer = await this.#askCluster(call).catch(noop);
    if (!answer || answer[0] || this.#conflictsWith(answer[1])) return false;
    this.#checkedDraft = draft;
    return true;
  }

  /** Records that the cluster has just been asked whether it would accept a save. */
  noteChecked(): void {
    this.checkDueMs = this.#context.clock.nowMs() + checkEveryMs;
  }

  get isCheckDue(): boolean {
    return this.isDirty && !this.isRemoved && this.#context.clock.nowMs() >= this.checkDueMs;
  }

  /** @throws SystemError what {@link store} would fail with now. On a conflict, the changes are kept as it keeps them. */
  async checkStorable(call: Call): Promise<void> {
    const { clock } = this.#context;
    const draft = this.#draft;
    if (!draft || !this.isCheckDue) return;
    this.noteChecked();
    const timeout = new AbortController();
    const cancelTimer = clock.after(checkTimeoutMs, () => timeout.abort());
    const answer = await this.#askCluster({ signal: timeout.signal, onProgress: noop }).catch(noop);
    cancelTimer();
    if (!answer) return void (this.checkDueMs = clock.nowMs() + checkAfterSilenceMs);
    const [refusal, current] = answer;
    if (this.#conflictsWith(current)) await this.#giveWay(draft, current, call);
    if (refusal) throw new SystemError(refusal);
  }

  /**
   * A change of attributes is not a conflict. Nor is an empty file that another machine has created first, unless this
   * one was created with O_EXCL.
   */
  #conflictsWith(current: FileInfo | undefined): boolean {
    if (this.file) return current?.etag !== this.file.etag;
    return this.#creation?.isExclusive ? current !== undefined : sizeOf(current) > 0;
  }

  /**
   * Stores the unsaved changes as one version, unless another machine has changed the content.
   *
   * @throws SystemError `ESTALE` on such a conflict; the changes are then kept under another name. If there is nothing
   *   to store, {@link saveError}.
   */
  async store(call: Call): Promise<void> {
    if (this.hasConflict) throw new SystemError("ESTALE");
    const draft = this.#draft;
    if (this.isRemoved) return;
    if (!draft) return this.checkSaved();
    try {
      await this.#storeDraft(draft, call);
    } catch (thrown) {
      this.#failure = { errno: errnoOf(thrown), state: "open" };
      throw thrown;
    }
  }

  async #storeDraft(draft: Draft, call: Call): Promise<void> {
    const { remote } = this.#context;
    const small =
      draft.size <= inlineBytesMax ? await draft.read(0, Buffer.alloc(draft.size), this.#readBase(call)) : undefined;
    for (;;) {
      const stored = await this.#put(draft, small, call).catch(ignore("precondition_failed"));
      if (stored) return this.#afterStore(stored, small, call);
      const current = await remote.stat(this.path, call);
      if (this.#conflictsWith(current)) return this.#giveWay(draft, current, call);
      this.file = current;
    }
  }

  /** Leaves the file to the other machine, and keeps the changes beside it, or else locally. */
  async #giveWay(draft: Draft, current: FileInfo | undefined, call: Call): Promise<never> {
    const { remote, log } = this.#context;
    this.hasConflict = true;
    this.#stopStreaming();
    const kept = await this.#putBeside(draft, current, call).catch(noop);
    if (kept) {
      log.error("mount.changes-kept", { file: remote.nameOf(this.path), reason: conflictReason, keptAs: kept.name });
      this.discard();
      this.cachedEtag = undefined;
    } else {
      await this.keepLocally(conflictReason, call);
    }
    throw new SystemError("ESTALE");
  }

  /** The copy is protected as the file was, or as the other machine has protected it since. */
  async #putBeside(draft: Draft, current: FileInfo | undefined, call: Call): Promise<FileInfo | undefined> {
    const { remote, keys, random } = this.#context;
    const path = conflictPathOf(this.path, random);
    if (!path || draft.size === 0) return undefined;
    const version = {
      content: () => draft.source(this.#readBase(call)),
      size: draft.size,
      attributes: merged(this.#attributesOfWhole(), tagsFrom(current)),
      encryption: keys.forContent(undefined, keyOf(this.file) ?? keyOf(current) ?? this.#creation?.encryption),
      tagsOf: current,
    };
    return remote.put(path, version, call);
  }

  /** One attempt to store the draft. `small` is its whole content, if that is small enough to be stored inline. */
  async #put(draft: Draft, small: Uint8Array | undefined, call: Call): Promise<FileInfo> {
    const { remote } = this.#context;
    const { path, file: base } = this;
    // Throws ENOSPC if adding the mode and the time has made the attributes too large.
    edited(this.attributes, {});
    const streamed = await this.#streaming?.finish(call).finally(() => (this.#streaming = undefined));
    if (streamed) return streamed;
    const contentFrom = (offset: number) => () => small ?? draft.source(this.#readBase(call), offset);
    const keptBytes = this.#keptBytes(draft);
    if (base && keptBytes > 0) {
      const grown = await remote.extend(path, { base, content: contentFrom(keptBytes) }, call);
      const file =
        (await remote.amend(grown, this.#edits, call)) ?? (await remote.edit(path, this.#edits, grown, call));
      // Another machine may have replaced or deleted the file since the append. Then keep the version that we wrote.
      return file?.etag === grown.etag ? file : grown;
    }
    return this.#replace({ content: contentFrom(0), size: draft.size }, call);
  }

  #replace(body: { content: Content; size?: number }, call: Call): Promise<FileInfo> {
    const version = { ...this.planned, ...body, base: this.file, attributes: () => this.#attributesOfWhole() };
    return this.#context.remote.put(this.path, version, call);
  }

  /** The attributes for a put of the whole draft. */
  #attributesOfWhole(): Attributes {
    const hasOnlyGrown = sizeOf(this.file) > 0 && this.#draft?.isUnchangedUpTo(sizeOf(this.file));
    // The whole content is stored again, so it gets a new envelope even then.
    const kept = attributesAfter(hasOnlyGrown ? "append" : "replace", this.attributes);
    return Object.fromEntries(keepingEnvelope(Object.entries(kept), { stored: new Map() }));
  }

  async #afterStore(file: FileInfo, small: Uint8Array | undefined, call: Call): Promise<void> {
    const base = this.file;
    this.#noteOwnChange(base, file);
    this.#noteSaved(file);
    this.#failure = undefined;
    this.discard();
    this.closeReader();
    this.file = file;
    this.cachedEtag = file.etag;
    this.#readsLatest = false;
    if (small)
      this.#reader = { read: async ({ offset, length }) => small.subarray(offset, offset + length), close: noop };
    else await this.retainContent(call);
    await this.#dropClaim({ base, stored: file }, call);
  }

  /** Moves the unsaved content to a local file, and logs where that is. */
  async keepLocally(reason: string, call: Call): Promise<void> {
    const { scratch, remote, log } = this.#context;
    const draft = this.#draft;
    if (!draft) return;
    const fields = { file: remote.nameOf(this.path), reason };
    let zeroedBytes = 0;
    const readBase: ReadBase = (range) =>
      this.#readBase(call)(range).catch(() => {
        zeroedBytes += range.length;
        return new Uint8Array(range.length);
      });
    try {
      const keptAt = await scratch.keep(this.path, draft.source(readBase));
      log.error("mount.changes-kept", { ...fields, keptAt, ...(zeroedBytes > 0 && { zeroedBytes }) });
    } catch (thrown) {
      log.error("mount.changes-lost", { ...fields, errno: errnoOf(thrown), error: String(thrown) });
    }
    this.discard();
    this.cachedEtag = undefined;
  }

  discard(): void {
    this.#stopStreaming();
    this.#draft?.close();
    this.#draft = undefined;
    this.#edits = {};
    this.#context.dirty.delete(this);
  }

  #beginChange(): Draft {
    const { scratch, clock, dirty } = this.#context;
    if (this.hasConflict) throw new SystemError("ESTALE");
    if (this.writeError) throw new SystemError(this.writeError);
    const time = editsOf("file", { mtimeNs: nanoseconds(clock.wallMs()) });
    this.#edits = { ...this.#edits, ...time, ...this.withoutPrivileges() };
    dirty.add(this);
    return (this.#draft ??= new Draft(scratch, sizeOf(this.file)));
  }

  /** Does nothing once there is a draft, so call it before the first change if the stored content is still needed. */
  async #openReader(call: Call): Promise<void> {
    if (this.#reader || this.isDirty || sizeOf(this.file) === 0) return;
    const handle = this.isRemoved ? undefined : await this.#context.remote.open(this.path, call);
    if (handle && this.#readsLatest) this.file = handle.file;
    if (handle) this.offerReader(handle);
    if (!this.#reader) throw new SystemError("ESTALE");
  }

  #readBase(call: Call): ReadBase {
    return async (range) => {
      assert(this.#reader !== undefined, "a stored version is read without a reader");
      return this.#context.remote.read(this.#reader, range, call);
    };
  }
}

function sizeOf(file: FileInfo | undefined): number {
  return file ? plaintextSizeOf(file) : 0;
}

/** The prefix of all paths in a directory, which is also the path of the directory's marker. */
export function directoryPrefix(path: string): string {
  return path === "" ? "" : `${path}/`;
}

/** Whether a path is that of the directory, or lies below it. */
export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directoryPrefix(directory));
}

export function splitPath(path: string): { readonly directory: string; readonly name: string } {
  const slash = path.lastIndexOf("/");
  return { directory: path.slice(0, Math.max(0, slash)), name: path.slice(slash + 1) };
}
