/**
 * Reads the tables of one LMDB commit, and checks each page before it uses it.
 *
 * LMDB trusts its pages, so a damaged one makes it report a key as absent. Checking a whole store takes too long to do
 * at each start, and would miss later damage. But whether a key exists depends only on the three or four pages between
 * the root and its leaf. So all reads go through this reader, and LMDB only writes, to pages that were checked just
 * before.
 *
 * A page passes if its nodes fill it, its keys are in order and within the range that its parent gives it, and it is
 * not on the list of free pages, which holds its earlier versions. The rows' own checksums cover the rest; see {@link
 * RowCheck}.
 *
 * A key counts as absent only if its leaf has an intact row of that table, and no row whose checksum fits the key. At
 * the edge of a leaf, the next leaf must pass as well.
 */
import { Buffer } from "node:buffer";
import { checkKeysAcrossSectors } from "./garbled-keys.js";
import type { PageCache, RowCheck, SoundPage } from "./page-cache.js";
import type { PageFetcher } from "./page-fetcher.js";
import {
  checkOverflowHeader,
  type Commit,
  findTreeDamage,
  type FreePages,
  overflowValue,
  type PageFile,
} from "./tree-check.js";
import { type Bounds, compareBytes, type PageExpectation, type Tree, TreeDamage, TreePage } from "./tree-page.js";

// Limits on the pages whose place in the tree is remembered until the next commit. Every read passes through branches, but few return
// to the same leaf.
const cachedBranchBytesMax = 4 * 2 ** 20;
const cachedLeafBytesMax = 128 * 1024;

/** How much of adjacent leaves a scan fetches with one read. */
const readAheadBytesMax = 64 * 1024;

const unbounded: Bounds = { low: undefined, high: undefined };

interface CheckedPage extends Pick<SoundPage, "page" | "passed"> {
  readonly bounds: Bounds;
  /** Undefined for the root. */
  readonly parent: CheckedPage | undefined;
  /** The index among the parent's children. */
  readonly index: number;
  /** The page's height in the tree; 1 for a leaf. */
  readonly level: number;
  /** The children read so far, by index. */
  readonly children: Map<number, CheckedPage> | undefined;
}

/** What the readers of one commit share. */
export interface Snapshot {
  readonly file: PageFile;
  readonly commit: Commit;
  readonly free: FreePages;
  /** Outlives the commit. */
  readonly pages: PageCache;
  readonly fetcher: Pick<PageFetcher, "isCold"> | undefined;
  /** Whether all trees of the store have been checked since it was opened. */
  isWhollyChecked: boolean;
}

/** A leaf's rows from index `first` (inclusive) to `endIndex` (exclusive). */
export interface LeafRows {
  readonly page: TreePage;
  readonly first: number;
  readonly endIndex: number;
  /** The branch above the leaf, if any, and the leaf's index in it. */
  readonly parent: TreePage | undefined;
  readonly index: number;
}

/**
 * One table. Keys and values are views of pages, and must not be changed. All methods throw `TreeDamage` or
 * `RangeError`.
 */
export class TreeReader {
  readonly #snapshot: Snapshot;
  readonly #tree: Tree;
  readonly #isIntact: RowCheck | undefined;
  #root: CheckedPage | undefined;
  #cachedBranches = 0;
  /** The cached leaves, oldest first. */
  readonly #cachedLeaves: CheckedPage[] = [];
  /** Pages that were read ahead. Each is checked when it is used. */
  #readAheadPages: { readonly first: number; readonly bytes: Buffer } | undefined;

  constructor(snapshot: Snapshot, tree: Tree, isIntact: RowCheck | undefined) {
    this.#snapshot = snapshot;
    this.#tree = tree;
    this.#isIntact = isIntact;
  }

  /** Also finds a row whose stored key is damaged. */
  get(key: Buffer): Buffer | undefined {
    const leaf = this.#leafOf(key);
    if (!leaf) return undefined;
    const { page } = leaf;
    const index = page.search(key);
    if (page.hasAt(index, key)) return this.value(page, index);
    this.#checkBelongsToTable(leaf);
    this.#checkEdge(leaf, index);
    const misplaced = this.#findMisplaced(leaf, key, index);
    return misplaced === undefined ? undefined : this.value(page, misplaced);
  }

  /**
   * Checks the pages that LMDB will copy or free when it writes this key. A copy would hide their damage for good.
   *
   * @param options.isRemoval a removal may also merge each page with its neighbor
   * @returns the damaged key under which the row is now stored, if any
   */
  checkForWrite(key: Buffer, { isRemoval }: { readonly isRemoval: boolean }): Buffer | undefined {
    const leaf = this.#descend((branch) => branch.childFor(key), isRemoval);
    if (!leaf) return undefined;
    this.#checkBelongsToTable(leaf);
    const { page } = leaf;
    const index = page.search(key);
    const exists = page.hasAt(index, key);
    if (!exists) this.#checkEdge(leaf, index);
    const row = exists ? index : this.#findMisplaced(leaf, key, index);
    if (row === undefined) return undefined;
    const replaced = page.value(row);
    if (replaced.kind === "overflow") checkOverflowHeader(this.#snapshot.file, replaced, this.#snapshot.commit.txn);
    return exists ? undefined : page.key(row);
  }

  /** The rows from `start` (inclusive) to `end` (exclusive), a leaf at a time, in either direction. */
  *range(start: Buffer, end: Buffer | undefined, reverse: boolean): Generator<LeafRows, undefined> {
    if (end && compareBytes(start, end) >= 0) return;
    let leaf = reverse ? this.#leafBelow(end) : this.#leafOf(start);
    for (let leavesRead = 0; leaf; leavesRead += 1) {
      this.#checkBelongsToTable(leaf);
      const { page, bounds } = leaf;
      const hasStart = !bounds.low || compareBytes(bounds.low, start) <= 0;
      const hasEnd = !bounds.high || (end !== undefined && compareBytes(end, bounds.high) <= 0);
      const first = hasStart ? page.search(start) : 0;
      const endIndex = hasEnd && end ? page.search(end) : page.count;
      if (leavesRead === 0) this.#checkEdge(leaf, reverse ? endIndex : first);
      yield { page, first, endIndex, parent: leaf.parent?.page, index: leaf.index };
      if (reverse ? hasStart : hasEnd) {
        this.#checkEdge(leaf, reverse ? first : endIndex);
        return;
      }
      leaf = reverse ? this.#leafBelow(bounds.low) : this.#nextLeaf(leaf, leavesRead + 1);
    }
  }

  /** The value of a row that {@link range} has yielded. */
  value(leaf: TreePage, index: number): Buffer {
    const value = leaf.value(index);
    if (value.kind === "tree") throw new TreeDamage("a table inside a table");
    return value.kind === "inline" ? value.bytes : overflowValue(this.#snapshot.file, value);
  }

  /** @param leavesRead how many leaves the scan has read so far; longer scans read further ahead */
  #nextLeaf({ parent, index, bounds }: CheckedPage, leavesRead: number): CheckedPage | undefined {
    if (!parent || index + 1 === parent.page.count) return bounds.high && this.#leafOf(bounds.high);
    // In a cold file, reading ahead would go beyond the pages that were fetched.
    if (!parent.children?.has(index + 1) && !this.#snapshot.fetcher?.isCold)
      this.#readAhead(parent.page, index + 1, Math.min(leavesRead, this.#pagesIn(readAheadBytesMax)));
    return this.#child(parent, index + 1, { isScan: true });
  }

  /** Leaves that were written in one commit often lie side by side in the file, and one read then fetches several. */
  #readAhead(branch: TreePage, index: number, pagesMax: number): void {
    const first = branch.child(index);
    if (this.#fromReadAhead(first) || this.#snapshot.pages.current(first)) return;
    let pages = 1;
    while (pages < pagesMax && index + pages < branch.count && branch.child(index + pages) === first + pages)
      pages += 1;
    const { file, commit } = this.#snapshot;
    if (pages > 1 && first + pages <= commit.lastPage + 1)
      this.#readAheadPages = { first, bytes: file.read(first, pages) };
  }

  #pagesIn(bytes: number): number {
    return bytes / this.#snapshot.file.pageBytes;
  }

  #fromReadAhead(number: number): Buffer | undefined {
    if (!this.#readAheadPages) return undefined;
    const { pageBytes } = this.#snapshot.file;
    const { first, bytes } = this.#readAheadPages;
    const start = (number - first) * pageBytes;
    return start >= 0 && start + pageBytes <= bytes.length ? bytes.subarray(start, start + pageBytes) : undefined;
  }

  #leafOf(key: Buffer): CheckedPage | undefined {
    return this.#descend((branch) => branch.childFor(key));
  }

  /** The leaf with the highest keys below `key`, or the last one. */
  #leafBelow(key: Buffer | undefined): CheckedPage | undefined {
    return this.#descend((branch) => (key ? branch.search(key) : branch.count) - 1);
  }

  /** @returns undefined if the table is empty */
  #descend(pick: (branch: TreePage) => number, withNeighbors = false): CheckedPage | undefined {
    if (this.#tree.depth === 0) return undefined;
    if (!this.#root || this.#cachedBranches > this.#pagesIn(cachedBranchBytesMax)) {
      this.#cachedBranches = 0;
      this.#root = this.#read(undefined, 0);
    }
    let node = this.#root;
    while (node.level > 1) {
      const index = pick(node.page);
      if (withNeighbors && index > 0) this.#child(node, index - 1);
      if (withNeighbors && index + 1 < node.page.count) this.#child(node, index + 1);
      node = this.#child(node, index);
    }
    return node;
  }

  #child(parent: CheckedPage, index: number, { isScan } = { isScan: false }): CheckedPage {
    const { children } = parent;
    const cached = children?.get(index);
    if (cached) return cached;
    const child = this.#read(parent, index, isScan);
    children?.set(index, child);
    if (child.level === 1 && this.#cachedLeaves.push(child) > this.#pagesIn(cachedLeafBytesMax)) {
      const oldest = this.#cachedLeaves.shift();
      oldest?.parent?.children?.delete(oldest.index);
    }
    return child;
  }

  /** Reads and checks a child of `parent`, or the root. */
  #read(parent: CheckedPage | undefined, index: number, isScan = false): CheckedPage {
    const number = parent ? parent.page.child(index) : this.#tree.root;
    const level = parent ? parent.level - 1 : this.#tree.depth;
    const bounds = parent ? parent.page.boundsOfChild(index, parent.bounds) : unbounded;
    const { commit, free } = this.#snapshot;
    if (number > commit.lastPage) throw new TreeDamage(`a page beyond the file, ${number}`);
    const isLeaf = level === 1;
    const expected = { page: number, isLeaf, txn: commit.txn, bounds, compare: compareBytes };
    const sound = this.#checked(expected, isScan);
    const { page, passed } = sound;
    if (isLeaf && this.#isIntact && !sound.areKeysChecked) {
      checkKeysAcrossSectors(page, this.#isIntact);
      sound.areKeysChecked = true;
    }
    // The free list may be from an earlier commit. A page written since then may rightly reuse a free one.
    if (page.txn <= free.txn && free.pages.has(number)) throw new TreeDamage(`page ${number} is free and in use`);
    if (!isLeaf) this.#cachedBranches += 1;
    return { page, passed, bounds, parent, index, level, children: isLeaf ? undefined : new Map() };
  }

  /** A page that has not changed since its last check only has to fit its place, which may be a different one. */
  #checked(expected: PageExpectation, isScan: boolean): SoundPage {
    const { file, pages } = this.#snapshot;
    const { page: number } = expected;
    let sound = pages.current(number);
    if (!sound) {
      const bytes = this.#fromReadAhead(number) ?? file.read(number, 1);
      sound = pages.unchanged(number, bytes);
      if (!sound) {
        // A branch is kept for long, and would keep the memory of all pages that were read beside it.
        const page = new TreePage(expected.isLeaf ? bytes : Buffer.from(bytes), expected);
        page.checkOrder(expected);
        return pages.add(number, page, { mayEvict: !isScan });
      }
    }
    sound.page.checkHeader(expected);
    sound.page.checkBounds(expected);
    return sound;
  }

  /** Whether a row matches its checksum under the key that it is stored under. */
  #isRowIntact({ page, passed }: CheckedPage, index: number, check: RowCheck): boolean {
    if (passed[index] !== check && check(page.key(index), this.value(page, index))) passed[index] = check;
    return passed[index] === check;
  }

  /**
   * A damaged branch key shifts the boundary between two leaves, which shows only in the leaf with keys beyond the new
   * boundary. So a missing key at the edge of a leaf is only certain once the adjacent leaf has passed its check too.
   */
  #checkEdge({ page, bounds }: CheckedPage, insertionIndex: number): void {
    if (insertionIndex === 0 && bounds.low) this.#leafBelow(bounds.low);
    if (insertionIndex === page.count && bounds.high) this.#leafOf(bounds.high);
  }

  /**
   * A leaf with no intact row either belongs to another table, or all its rows are damaged. Only a full check can tell.
   */
  #checkBelongsToTable(leaf: CheckedPage): void {
    const snapshot = this.#snapshot;
    if (!this.#isIntact || snapshot.isWhollyChecked) return;
    for (let index = 0; index < leaf.page.count; index += 1) if (this.#isRowIntact(leaf, index, this.#isIntact)) return;
    const damage = findTreeDamage(snapshot.file, snapshot.commit);
    if (damage) throw damage;
    snapshot.isWhollyChecked = true;
  }

  /**
   * Finds a row with a damaged key whose checksum matches `key`. Only other damaged rows lie between it and
   * `insertionIndex`, where the key would be, unless rows were inserted since. Beyond an intact row, only keys that are
   * one bit away are tried, because every new file would pay for checking the whole leaf.
   */
  #findMisplaced(leaf: CheckedPage, key: Buffer, insertionIndex: number): number | undefined {
    if (!this.#isIntact) return undefined;
    const { page, passed } = leaf;
    for (const step of [-1, 1]) {
      let isNear = true;
      for (let index = insertionIndex + Math.min(step, 0); index >= 0 && index < page.count; index += step) {
        if (page.keyLength(index) !== key.length) continue;
        if (!isNear && (passed[index] === this.#isIntact || !page.differsByOneBit(index, key))) continue;
        if (this.#isRowIntact(leaf, index, this.#isIntact)) isNear = false;
        else if (this.#isIntact(key, this.value(page, index))) return index;
      }
    }
    return undefined;
  }
}
