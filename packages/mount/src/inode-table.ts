/**
 * The inodes that the kernel knows, and how long it may cache them. While the change feed works, it tells us what to
 * invalidate, so entries can be cached for long. Opening a file never relies on this.
 */
import type { FileInfo } from "@quorumfs/client";
import { SystemError } from "./errno.js";
import { Inode, type InodeContext, splitPath } from "./inode.js";
import type { Kind } from "./metadata.js";

/** The kernel's caches. */
export interface KernelCache {
  /** Takes effect before it returns. */
  expireAttributes(id: number): void;
  /** Caches a file's content. It would block if a read were in progress. */
  storePages(id: number, content: Uint8Array): void;
  /** Drops the cached content from `offset` on. The kernel may first need the answers to other requests. */
  expirePages(id: number, offset: number): Promise<void>;
  /** Makes the kernel look a name up again. With `evict`, it also forgets the inode if that is unused. */
  expireName(directory: number, name: string, options: { readonly evict: boolean }): void;
}

/** What the cluster has at a path. A directory without a marker has no file. */
export interface Found {
  readonly kind: Kind;
  readonly file: FileInfo | undefined;
}

const rootId = 1;
const watchedValidMs = 60_000;
const unwatchedValidMs = 1000;
// About 100 MiB. The kernel would keep as many as fit into its memory.
const inodesMax = 100_000;
const changesMax = 10_000;

export class InodeTable {
  readonly #context: InodeContext;
  readonly #kernel: KernelCache;
  readonly #byId = new Map<number, Inode>();
  readonly #byPath = new Map<string, Inode>();
  /** Goes round the inodes to find ones to evict. */
  #hand = this.#byPath.values();
  #nextId = rootId;
  #isWatched = false;
  /** The recently changed paths, each with the `epoch` of its last change. */
  readonly #changes = new Map<string, number>();
  #forgottenEpoch = 0;
  /** Counts changes. Note it before asking the cluster, to learn afterwards whether the answer is outdated already. */
  epoch = 0;

  constructor(context: InodeContext, kernel: KernelCache) {
    this.#context = context;
    this.#kernel = kernel;
    this.add("", "directory").lookups = Infinity;
  }

  get(id: number): Inode {
    const inode = this.#byId.get(id);
    if (!inode) throw new SystemError("ESTALE");
    return inode;
  }

  at(path: string): Inode | undefined {
    return this.#byPath.get(path);
  }

  /** Makes a new inode, which takes the path from any other. */
  add(path: string, kind: Kind): Inode {
    if (this.#byPath.size >= inodesMax) this.#evict();
    const inode = new Inode(this.#context, { id: this.#nextId++, kind, path });
    this.#byId.set(inode.id, inode);
    this.#byPath.set(path, inode);
    return inode;
  }

  /** The inode for what the cluster has reported at a path, in answer to a request from `epoch`. */
  found(path: string, { kind, file }: Found, epoch: number): Inode {
    let inode = this.at(path);
    // Unsaved changes stay visible until storing them decides the conflict.
    if (inode?.isDirty) return inode;
    if (!inode?.adopt(kind, file)) {
      inode = this.add(path, kind);
      inode.file = file;
      // The kernel has seen no other version of this inode.
      inode.cachedEtag = file?.etag;
    }
    this.refresh(inode, epoch);
    return inode;
  }

  refresh(inode: Inode, epoch: number): void {
    const validMs = this.#isWatched ? watchedValidMs : unwatchedValidMs;
    inode.freshUntilMs = this.hasChanged(inode.path, epoch) ? 0 : this.#context.clock.nowMs() + validMs;
  }

  validMs(inode: Inode): number {
    return Math.max(0, inode.freshUntilMs - this.#context.clock.nowMs());
  }

  /** The inode no longer stands for its path. */
  detach(inode: Inode): void {
    if (this.at(inode.path) === inode) this.#byPath.delete(inode.path);
  }

  move(inode: Inode, path: string): void {
    this.detach(inode);
    inode.path = path;
    this.#byPath.set(path, inode);
  }

  /** Counts that the kernel is given the inode, which it may have forgotten during a store. */
  remember(inode: Inode): void {
    inode.lookups += 1;
    this.#byId.set(inode.id, inode);
  }

  forget(id: number, count: number): void {
    const inode = this.#byId.get(id);
    if (!inode || (inode.lookups -= count) > 0) return;
    this.#byId.delete(id);
    if (!inode.isDirty) this.detach(inode);
  }

  noteChange(path: string): void {
    this.epoch += 1;
    if (this.#changes.size >= changesMax) this.#forgetChanges();
    this.#changes.set(path, this.epoch);
  }

  hasChanged(path: string, epoch: number): boolean {
    return (this.#changes.get(path) ?? this.#forgottenEpoch) > epoch;
  }

  /** Takes a change from the feed, which also reports those of this mount. */
  changed(filePath: string, version: number): void {
    const path = filePath.replace(/\/$/, "");
    const inode = this.at(path);
    if (inode?.file && version <= inode.file.version && (inode.kind === "directory") === (path !== filePath)) return;
    this.noteChange(path);
    if (inode) this.expire(inode);
  }

  /** Says whether the feed is reporting all changes. */
  setWatched(isWatched: boolean): void {
    if (isWatched === this.#isWatched) return;
    this.#isWatched = isWatched;
    this.epoch += 1;
    this.#forgetChanges();
    if (!isWatched) for (const inode of this.#byPath.values()) if (this.validMs(inode) > 0) this.expire(inode);
  }

  expire(inode: Inode): void {
    inode.freshUntilMs = 0;
    this.#kernel.expireAttributes(inode.id);
    this.#expireName(inode, { evict: false });
  }

  #forgetChanges(): void {
    this.#changes.clear();
    this.#forgottenEpoch = this.epoch;
  }

  /** Tries two inodes for each new one, because some are in use. */
  #evict(): void {
    for (let tries = 0; tries < 2; tries += 1) {
      const { value: inode } = this.#hand.next();
      if (!inode) this.#hand = this.#byPath.values();
      else if (inode.kind !== "directory" && !inode.isPinned) this.#expireName(inode, { evict: true });
    }
  }

  #expireName({ id, path }: Inode, options: { readonly evict: boolean }): void {
    const { directory, name } = splitPath(path);
    const parent = this.at(directory);
    if (parent && id !== rootId) this.#kernel.expireName(parent.id, name, options);
  }
}
