/** Writes with O_APPEND. Each is stored at once, so that several machines can append to one file. */
import type { FileInfo } from "@quorumfs/client";
import { ignore, s3EnvelopeAttribute, s3SealedAttribute } from "@quorumfs/core";
import { keyOf } from "./file-keys.js";
import type { Inode, InodeContext } from "./inode.js";
import { type Attributes, merged, sizeOf } from "./metadata.js";
import type { Call } from "./remote.js";

export class Appends {
  readonly #context: InodeContext;
  readonly #inode: Inode;
  /** The result of the last append. It is later than `file` if the inode had to keep its version. */
  last: FileInfo | undefined;

  constructor(context: InodeContext, inode: Inode) {
    this.#context = context;
    this.#inode = inode;
  }

  /** Whether the inode has kept its version for its open handles, although an append has stored a later one. */
  get isBehind(): boolean {
    return (this.last?.version ?? 0) > (this.#inode.file?.version ?? 0);
  }

  async append(bytes: Uint8Array, call: Call): Promise<void> {
    const { remote } = this.#context;
    if (this.#inode.isDirty || this.#inode.isRemoved) return this.#inode.changes.write(this.#inode.size, bytes, call);
    let latest = this.isBehind ? this.last : this.#inode.file;
    // An append leaves the attributes unchanged, so remove `mtime`: the file then shows the time of its latest version.
    const edits = { mtime: undefined, ...this.#inode.withoutPrivileges() };
    if (Object.keys(edits).some((name) => name in (latest?.attributes ?? {})))
      latest = await this.#inode.editStored(edits, latest, call);
    // Versions have gaps, so only a conditional append can tell that it continues the content that is open here. It
    // also notices that the file is gone, which an unconditional one would create without its mode.
    let grown: FileInfo | undefined;
    while (!grown) {
      const base = latest;
      grown = await this.#appendTo(base, bytes, call).catch(ignore("precondition_failed"));
      if (grown) {
        this.#inode.own.noteChange(base, grown);
        await this.#inode.own.dropClaim({ base, stored: grown }, call);
        if (this.#isOpenContent(base)) return this.#follow(grown, call);
      } else {
        latest = await remote.stat(this.#inode.path, call);
        if (latest && !this.#isOpenContent(latest)) grown = await this.#appendToLatest(bytes, call);
      }
    }
    this.last = grown;
    if (this.#inode.nonAppenders > 0) return;
    if (this.isBehind) this.#inode.file = this.last;
    this.#inode.reader.close();
    this.#inode.reader.readsLatest = true;
    this.#inode.cachedEtag = undefined;
  }

  #isOpenContent(file: FileInfo | undefined): boolean {
    return this.#inode.nonAppenders > 0 && file !== undefined && file.etag === this.#inode.file?.etag;
  }

  /** Appends to `base`, or creates the file again if there is none. @throws QuorumError `precondition_failed` */
  #appendTo(base: FileInfo | undefined, bytes: Uint8Array, call: Call): Promise<FileInfo> {
    const { remote, keys } = this.#context;
    const content = () => bytes;
    if (base) return remote.extend(this.#inode.path, { base, content }, call);
    const encryption = keys.forContent(undefined, keyOf(this.#inode.file));
    return remote.put(this.#inode.path, { content, attributes: this.#lastingAttributes(), encryption }, call);
  }

  /** Appends without a condition, which always gets its turn among the appends of other machines. */
  async #appendToLatest(bytes: Uint8Array, call: Call): Promise<FileInfo> {
    const { remote } = this.#context;
    const file = await remote.append(this.#inode.path, bytes, call);
    const isRecreated =
      sizeOf(file) === bytes.length &&
      Object.keys(file.attributes).every((name) => name === s3EnvelopeAttribute || name === s3SealedAttribute);
    if (!isRecreated) return file;
    return (
      (await remote.edit(this.#inode.path, { ...this.#lastingAttributes(), mtime: undefined }, file, call)) ?? file
    );
  }

  /** What a log keeps when it is created again, after another machine has renamed or deleted it. */
  #lastingAttributes(): Attributes {
    const { mode, uid, gid, "content-type": type } = this.#inode.attributes;
    return merged({}, { mode, uid, gid, "content-type": type, ...this.#inode.withoutPrivileges() });
  }

  /** Moves the open handles to `grown`, which continues their version. If it cannot be opened, they keep theirs. */
  async #follow(grown: FileInfo, call: Call): Promise<void> {
    this.last = grown;
    const handle = await this.#context.remote.open(this.#inode.path, call).catch(() => undefined);
    if (handle?.file.etag !== grown.etag) return handle?.close();
    this.#inode.reader.close(handle);
    this.#inode.file = grown;
    this.#inode.cachedEtag = undefined;
  }
}
