/** The changes to a file, from its first write until they are stored as one version, or kept elsewhere if that fails. */
import type { FileInfo } from "@quorumfs/client";
import { attributesAfter, chunkBytesMax, ignore, inlineBytesMax, keepingEnvelope, noop } from "@quorumfs/core";
import { conflictPathOf } from "./conflict-path.js";
import { Draft, type ReadBase } from "./draft.js";
import { type Errno, errnoOf, SystemError } from "./errno.js";
import { keyOf } from "./file-keys.js";
import type { Inode, InodeContext } from "./inode.js";
import { type Attributes, edited, type Edits, editsOf, merged, nanoseconds, sizeOf } from "./metadata.js";
import type { Creation } from "./own-versions.js";
import { tagsFrom } from "./predecessors.js";
import type { Call, Content, PlannedVersion } from "./remote.js";
import { StreamingPut } from "./streaming-put.js";
import type { Demand } from "./room.js";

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

// The limit for concurrent streaming puts, since each holds a buffer even while its writer pauses. Files beyond the
// limit are uploaded when they are closed.
const streamingPutsMax = 16;
// While a file is being written, the cluster is asked this often whether it would still take the changes.
const checkEveryMs = 1000;
// A write needs no cluster, so it waits only this long for that answer, and without one, asks less often.
const checkTimeoutMs = 2000;
const checkAfterSilenceMs = 20_000;
const conflictReason = "another machine has changed the file";

export class UnsavedChanges {
  readonly #context: InodeContext;
  readonly #inode: Inode;
  draft: Draft | undefined;
  #streaming: StreamingPut | undefined;
  /** Unsaved changes to the attributes, which are stored together with the draft. */
  edits: Edits = {};
  /** From this time on, a write has to call {@link checkStorable}. */
  checkDueMs = 0;
  /** The draft that the cluster has said it would accept. */
  #checkedDraft: Draft | undefined;
  #failure: Failure | undefined;

  constructor(context: InodeContext, inode: Inode) {
    this.#context = context;
    this.#inode = inode;
  }

  /** Starts a new, empty file, which is not stored yet. */
  create(edits: Edits, creation: Creation): void {
    this.#beginChange();
    this.edits = edits;
    this.#inode.own.creation = creation;
  }

  async write(offset: number, bytes: Uint8Array, call: Call): Promise<void> {
    await this.#inode.reader.open(call);
    const draft = this.#beginChange();
    if (offset !== draft.size || this.#inode.isRemoved) this.#stopStreaming();
    draft.write(offset, bytes);
    // Only the write that completes the first chunk starts a streaming put.
    if (draft.isSequential && offset < chunkBytesMax && draft.size >= chunkBytesMax) this.#startStreaming(draft);
    this.#streaming?.wake();
  }

  #startStreaming(draft: Draft): void {
    const streaming = [...this.#context.dirty].filter((inode) => inode.changes.#streaming);
    if (this.#inode.isRemoved || streaming.length >= streamingPutsMax) return;
    this.#streaming = new StreamingPut(draft, (content, call) => this.#replace({ content }, call));
  }

  #stopStreaming(): void {
    this.#streaming?.cancel();
    this.#streaming = undefined;
  }

  async truncate(size: number, call: Call): Promise<void> {
    if (size > 0) await this.#inode.reader.open(call);
    const draft = this.#beginChange();
    if (size !== draft.size) this.#stopStreaming();
    draft.truncate(size);
  }

  #beginChange(): Draft {
    const { scratch, clock, dirty } = this.#context;
    if (this.#inode.hasConflict) throw new SystemError("ESTALE");
    if (this.writeError) throw new SystemError(this.writeError);
    const time = editsOf("file", { mtimeNs: nanoseconds(clock.wallMs()) });
    this.edits = { ...this.edits, ...time, ...this.#inode.withoutPrivileges() };
    dirty.add(this.#inode);
    return (this.draft ??= new Draft(scratch, sizeOf(this.#inode.file)));
  }

  discard(): void {
    this.#stopStreaming();
    this.draft?.close();
    this.draft = undefined;
    this.edits = {};
    this.#context.dirty.delete(this.#inode);
  }

  get scratchBytes(): number {
    return this.draft?.scratchBytes ?? 0;
  }

  /** Undefined if nothing is to be stored. */
  get demand(): Demand | undefined {
    const draft = this.draft;
    if (!draft || this.#inode.isRemoved) return undefined;
    const keptBytes = this.#keptBytes(draft);
    const { sentBytes = 0, isBehind = false } = this.#streaming ?? {};
    return {
      draft,
      uploadBytes: draft.size - keptBytes,
      replacedBytes: sizeOf(this.#inode.file) - keptBytes,
      sentBytes,
      isBehind,
    };
  }

  /** A large file that has only grown is appended to, so that its stored bytes need not be sent again. */
  #keptBytes(draft: Draft): number {
    const baseBytes = sizeOf(this.#inode.file);
    return baseBytes >= chunkBytesMax && draft.size > baseBytes && draft.isUnchangedUpTo(baseBytes) ? baseBytes : 0;
  }

  /** The error of the last save, unless a later one has made up for it. */
  get saveError(): Errno | undefined {
    return this.#failure?.state === "empty" && sizeOf(this.#inode.file) > 0 ? undefined : this.#failure?.errno;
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
    if (this.#inode.file && sizeOf(this.#inode.file) === 0) this.#failure ??= { errno, state: "empty" };
  }

  /** Call when the last editor has gone. The next one starts from the stored version. */
  endEditing(): void {
    if (this.#failure?.state === "open") this.#failure = { ...this.#failure, state: "closed" };
  }

  /** Call when the inode has moved on to other content, or to another path. */
  forgetFailure(): void {
    this.#failure = undefined;
  }

  /** Gives the unsaved changes up, because they lack a write and so must not replace the stored version. */
  async abandon(errno: Errno, call: Call): Promise<void> {
    if (this.#inode.isRemoved || this.#inode.hasConflict) return;
    this.#failure = { errno, state: "open" };
    await this.keepLocally(`a write has failed with ${errno}`, call);
  }

  /** What a save would ask the cluster to store. */
  get planned(): PlannedVersion {
    const { encryption, tagsOf } = this.#inode.own.creation ?? {};
    return {
      attributes: this.#inode.attributes,
      encryption: this.#context.keys.forContent(this.#inode.file, encryption),
      tagsOf: this.#inode.file ? undefined : tagsOf,
    };
  }

  /** @returns why the cluster would refuse a save now, and the file that it has */
  #askCluster(call: Call): Promise<[Errno | undefined, FileInfo | undefined]> {
    const { remote } = this.#context;
    return Promise.all([
      remote.refusalOfPut(this.#inode.path, this.planned, call),
      remote.stat(this.#inode.path, call),
    ]);
  }

  /** Whether the cluster would accept the unsaved changes. It is asked once for each version. */
  async isStorable(call: Call): Promise<boolean> {
    const draft = this.draft;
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
    return this.#inode.isDirty && !this.#inode.isRemoved && this.#context.clock.nowMs() >= this.checkDueMs;
  }

  /** @throws SystemError what {@link store} would fail with now. On a conflict, the changes are kept as it keeps them. */
  async checkStorable(call: Call): Promise<void> {
    const { clock } = this.#context;
    const draft = this.draft;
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
    if (this.#inode.file) return current?.etag !== this.#inode.file.etag;
    return this.#inode.own.creation?.isExclusive ? current !== undefined : sizeOf(current) > 0;
  }

  /**
   * Stores the unsaved changes as one version, unless another machine has changed the content.
   *
   * @throws SystemError `ESTALE` on such a conflict; the changes are then kept under another name. If there is nothing
   *   to store, {@link saveError}.
   */
  async store(call: Call): Promise<void> {
    if (this.#inode.hasConflict) throw new SystemError("ESTALE");
    const draft = this.draft;
    if (this.#inode.isRemoved) return;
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
      draft.size <= inlineBytesMax
        ? await draft.read(0, Buffer.alloc(draft.size), this.#inode.reader.base(call))
        : undefined;
    for (;;) {
      const stored = await this.#put(draft, small, call).catch(ignore("precondition_failed"));
      if (stored) return this.#afterStore(stored, small, call);
      const current = await remote.stat(this.#inode.path, call);
      if (this.#conflictsWith(current)) return this.#giveWay(draft, current, call);
      this.#inode.file = current;
    }
  }

  /** Leaves the file to the other machine, and keeps the changes beside it, or else locally. */
  async #giveWay(draft: Draft, current: FileInfo | undefined, call: Call): Promise<never> {
    const { remote, log } = this.#context;
    this.#inode.hasConflict = true;
    this.#stopStreaming();
    const kept = await this.#putBeside(draft, current, call).catch(noop);
    if (kept) {
      log.error("mount.changes-kept", {
        file: remote.nameOf(this.#inode.path),
        reason: conflictReason,
        keptAs: kept.name,
      });
      this.discard();
      this.#inode.cachedEtag = undefined;
    } else {
      await this.keepLocally(conflictReason, call);
    }
    throw new SystemError("ESTALE");
  }

  /** The copy is protected as the file was, or as the other machine has protected it since. */
  async #putBeside(draft: Draft, current: FileInfo | undefined, call: Call): Promise<FileInfo | undefined> {
    const { remote, keys, random } = this.#context;
    const path = conflictPathOf(this.#inode.path, random);
    if (!path || draft.size === 0) return undefined;
    const version = {
      content: () => draft.source(this.#inode.reader.base(call)),
      size: draft.size,
      attributes: merged(this.#attributesOfWhole(), tagsFrom(current)),
      encryption: keys.forContent(
        undefined,
        keyOf(this.#inode.file) ?? keyOf(current) ?? this.#inode.own.creation?.encryption,
      ),
      tagsOf: current,
    };
    return remote.put(path, version, call);
  }

  /** One attempt to store the draft. `small` is its whole content, if that is small enough to be stored inline. */
  async #put(draft: Draft, small: Uint8Array | undefined, call: Call): Promise<FileInfo> {
    const { remote } = this.#context;
    const { path, file: base } = this.#inode;
    // Throws ENOSPC if adding the mode and the time has made the attributes too large.
    edited(this.#inode.attributes, {});
    const streamed = await this.#streaming?.finish(call).finally(() => (this.#streaming = undefined));
    if (streamed) return streamed;
    const contentFrom = (offset: number) => () => small ?? draft.source(this.#inode.reader.base(call), offset);
    const keptBytes = this.#keptBytes(draft);
    if (base && keptBytes > 0) {
      const grown = await remote.extend(path, { base, content: contentFrom(keptBytes) }, call);
      const file = (await remote.amend(grown, this.edits, call)) ?? (await remote.edit(path, this.edits, grown, call));
      // Another machine may have replaced or deleted the file since the append. Then keep the version that we wrote.
      return file?.etag === grown.etag ? file : grown;
    }
    return this.#replace({ content: contentFrom(0), size: draft.size }, call);
  }

  #replace(body: { content: Content; size?: number }, call: Call): Promise<FileInfo> {
    const version = { ...this.planned, ...body, base: this.#inode.file, attributes: () => this.#attributesOfWhole() };
    return this.#context.remote.put(this.#inode.path, version, call);
  }

  /** The attributes for a put of the whole draft. */
  #attributesOfWhole(): Attributes {
    const hasOnlyGrown = sizeOf(this.#inode.file) > 0 && this.draft?.isUnchangedUpTo(sizeOf(this.#inode.file));
    // The whole content is stored again, so it gets a new envelope even then.
    const kept = attributesAfter(hasOnlyGrown ? "append" : "replace", this.#inode.attributes);
    return Object.fromEntries(keepingEnvelope(Object.entries(kept), { stored: new Map() }));
  }

  async #afterStore(file: FileInfo, small: Uint8Array | undefined, call: Call): Promise<void> {
    const base = this.#inode.file;
    this.#inode.own.noteChange(base, file);
    this.#inode.own.noteSaved(file);
    this.#failure = undefined;
    this.discard();
    this.#inode.reader.close();
    this.#inode.file = file;
    this.#inode.cachedEtag = file.etag;
    this.#inode.reader.readsLatest = false;
    if (small)
      this.#inode.reader.close({
        read: async ({ offset, length }) => small.subarray(offset, offset + length),
        close: noop,
      });
    else await this.#inode.reader.retain(call);
    await this.#inode.own.dropClaim({ base, stored: file }, call);
  }

  /** Moves the unsaved content to a local file, and logs where that is. */
  async keepLocally(reason: string, call: Call): Promise<void> {
    const { scratch, remote, log } = this.#context;
    const draft = this.draft;
    if (!draft) return;
    const fields = { file: remote.nameOf(this.#inode.path), reason };
    let zeroedBytes = 0;
    const readBase: ReadBase = (range) =>
      this.#inode.reader
        .base(call)(range)
        .catch(() => {
          zeroedBytes += range.length;
          return new Uint8Array(range.length);
        });
    try {
      const keptAt = await scratch.keep(this.#inode.path, draft.source(readBase));
      log.error("mount.changes-kept", { ...fields, keptAt, ...(zeroedBytes > 0 && { zeroedBytes }) });
    } catch (thrown) {
      log.error("mount.changes-lost", { ...fields, errno: errnoOf(thrown), error: String(thrown) });
    }
    this.discard();
    this.#inode.cachedEtag = undefined;
  }
}
