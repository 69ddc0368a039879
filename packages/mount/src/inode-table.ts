/**
 * The inodes that the kernel knows, and how long it may cache them. While the change feed works, it tells us what to
 * invalidate, so entries can be cached for a long time. Opening a file never relies on this cache.
 */
import type { FileChange, FileInfo } from "@quorumfs/client";
import { SystemError } from "./errno.js";
import { Inode, type InodeContext } from "./inode.js";
import { isWithin, splitPath } from "./paths.js";
import { type Kind, nanoseconds } from "./metadata.js";

/** The kernel's caches. */
export interface KernelCache {
  /** Drops the cached attributes, synchronously. */
  expireAttributes(id: number): void;
  /**
   * Puts a file's content into the page cache. This blocks if a read of the file is in progress, so callers must rule
   * that out.
   */
  storePages(id: number, content: Uint8Array): void;
  /** Drops the cached content from `offset` on. The kernel may first wait for our replies to other requests. */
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
// This many inodes take about 100 MiB. Without eviction, the kernel would keep as many as fit into its memory.
const inodesMax = 100_000;
const changesMax = 10_000;

export class InodeTable {
  readonly #context: InodeContext;
  readonly #kernel: KernelCache;
  readonly #byId = new Map<number, Inode>();
  readonly #byPath = new Map<string, Inode>();
  /** Cycles through the inodes to find candidates for eviction, like the hand of the CLOCK algorithm. */
  #evictionCursor = this.#byPath.values();
  #nextId = rootId;
  #isWatched = false;
  /** The recently changed paths, each with the `epoch` of its last change. */
  readonly #changes = new Map<string, number>();
  /** When this mount has recently added or removed each of these paths, by its wall clock. */
  readonly #ownEntries = new Map<string, number>();
  /** The epoch at which `#changes` was last cleared. Any path may have changed up to then. */
  #clearedAtEpoch = 0;
  /**
   * Increases with each change. Read it before a request to the cluster, and pass it to `hasChanged` afterwards to
   * learn whether the answer is already outdated.
   */
  epoch = 0;

  constructor(context: InodeContext, kernel: KernelCache) {
    this.#context = context;
    this.#kernel = kernel;
    // The root, which is never forgotten.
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

  /** The inodes of a directory and of everything below it. */
  within(directory: string): Inode[] {
    return [...this.#byPath.values()].filter(({ path }) => isWithin(path, directory));
  }

  /** Creates an inode for a path, replacing any inode that had it. */
  add(path: string, kind: Kind): Inode {
    if (this.#byPath.size >= inodesMax) this.#evict();
    const inode = new Inode(this.#context, { id: this.#nextId++, kind, path });
    this.#byId.set(inode.id, inode);
    this.#byPath.set(path, inode);
    return inode;
  }

  /**
   * Returns the inode for what the cluster reported at a path, creating one if necessary.
   *
   * @param epoch the epoch at which the request began
   */
  findOrAdd(path: string, { kind, file }: Found, epoch: number): Inode {
    let inode = this.at(path);
    // Unsaved changes stay visible. Any conflict is detected when they are stored.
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

  /** Lets the inode be cached from now on, unless its path has changed since `epoch`. */
  refresh(inode: Inode, epoch: number): void {
    const validMs = this.#isWatched ? watchedValidMs : unwatchedValidMs;
    inode.freshUntilMs = this.hasChanged(inode.path, epoch) ? 0 : this.#context.clock.nowMs() + validMs;
  }

  validMs(inode: Inode): number {
    return Math.max(0, inode.freshUntilMs - this.#context.clock.nowMs());
  }

  /** Separates the inode from its path. The kernel can still use it by its id. */
  detach(inode: Inode): void {
    if (this.at(inode.path) === inode) this.#byPath.delete(inode.path);
  }

  move(inode: Inode, path: string): void {
    this.detach(inode);
    inode.path = path;
    this.#byPath.set(path, inode);
  }

  moveDirectory(inode: Inode, path: string, marker: FileInfo | undefined): void {
    this.noteChange(inode.path);
    this.#context.directoryTimes.forget(path);
    this.move(inode, path);
    inode.file = marker;
  }

  /**
   * Counts one lookup by the kernel. Also registers the id again, because a lookup can find an inode that the kernel
   * has forgotten: `forget` leaves one with unsaved changes, or a failed save, at its path.
   */
  countLookup(inode: Inode): void {
    inode.lookups += 1;
    this.#byId.set(inode.id, inode);
  }

  forget(id: number, count: number): void {
    const inode = this.#byId.get(id);
    if (!inode || (inode.lookups -= count) > 0) return;
    this.#byId.delete(id);
    if (!inode.isDirty && !inode.changes.saveError) this.detach(inode);
  }

  noteChange(path: string): void {
    this.epoch += 1;
    if (this.#changes.size >= changesMax) this.#clearChanges();
    this.#changes.set(path, this.epoch);
  }

  /** Advances the time of the directory in which this mount has added or removed a name. */
  noteOwnEntry(path: string): void {
    const { clock, directoryTimes } = this.#context;
    const { directory } = splitPath(path);
    if (this.#ownEntries.size >= changesMax) this.#ownEntries.clear();
    this.#ownEntries.set(path, clock.wallMs());
    // The marker's time comes from a DataNode, whose clock may be ahead.
    const markerMs = this.at(directory)?.file?.modifiedAt.getTime() ?? 0;
    directoryTimes.advance(directory, nanoseconds(Math.max(clock.wallMs(), markerMs)));
  }

  /** The feed cannot tell a new entry from a rewritten one, so both advance the time of their directory. */
  #noteOthersEntry(path: string, atMs: number): void {
    const { directoryTimes } = this.#context;
    const { directory } = splitPath(path);
    const inode = this.at(directory);
    // A directory without a marker comes into being with its first file, and is then a new entry of its own parent.
    const mayBeNew = directory !== "" && !inode?.file && directoryTimes.get(directory) === undefined;
    directoryTimes.advance(directory, nanoseconds(atMs));
    if (inode) this.#kernel.expireAttributes(inode.id);
    if (mayBeNew) this.#noteOthersEntry(directory, atMs);
  }

  hasChanged(path: string, epoch: number): boolean {
    return (this.#changes.get(path) ?? this.#clearedAtEpoch) > epoch;
  }

  /**
   * Handles a change from the feed. The feed also reports this mount's own changes, which are skipped by their version.
   */
  onFeedChange(filePath: string, { version, modifiedAt }: FileChange): void {
    const path = filePath.replace(/\/$/, "");
    const inode = this.at(path);
    // The file `a` and the marker `a/` count their versions separately, so compare only within the same kind.
    if (inode?.file && version <= inode.file.version && (inode.kind === "directory") === (path !== filePath)) return;
    this.noteChange(path);
    if (inode) this.expire(inode);
    // A delete whose record is gone has no time.
    const atMs = modifiedAt.getTime() || this.#context.clock.wallMs();
    if (path !== "" && atMs > (this.#ownEntries.get(path) ?? 0)) this.#noteOthersEntry(path, atMs);
  }

  /** Records whether the feed is currently reporting all changes. */
  setWatched(isWatched: boolean): void {
    if (isWatched === this.#isWatched) return;
    this.#isWatched = isWatched;
    this.epoch += 1;
    this.#clearChanges();
    if (!isWatched) for (const inode of this.#byPath.values()) if (this.validMs(inode) > 0) this.expire(inode);
  }

  /** @param path where the kernel has the inode */
  expire(inode: Inode, path = inode.path): void {
    inode.freshUntilMs = 0;
    inode.changes.checkDueMs = 0;
    this.#kernel.expireAttributes(inode.id);
    this.#expireName({ id: inode.id, path }, { evict: false });
  }

  #clearChanges(): void {
    this.#changes.clear();
    this.#clearedAtEpoch = this.epoch;
  }

  /** Asks the kernel to evict two inodes for each new one, because some are in use and will stay. */
  #evict(): void {
    for (let tries = 0; tries < 2; tries += 1) {
      const { value: inode } = this.#evictionCursor.next();
      if (!inode) this.#evictionCursor = this.#byPath.values();
      else if (inode.kind !== "directory" && !inode.isPinned) this.#expireName(inode, { evict: true });
    }
  }

  #expireName({ id, path }: Pick<Inode, "id" | "path">, options: { readonly evict: boolean }): void {
    const { directory, name } = splitPath(path);
    const parent = this.at(directory);
    if (parent && id !== rootId) this.#kernel.expireName(parent.id, name, options);
  }
}
