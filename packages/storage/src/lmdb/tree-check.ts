/**
 * Checks all trees of a store. LMDB keeps no checksums of its pages: a flipped bit in a page's structure makes it lose
 * keys silently, or end the process with a signal. Rows have checksums of their own; this checks the path to them:
 *
 * - each page has the right number and kind, its nodes fill it, and its keys are in order and within its parent's range
 * - the header of a large value's overflow pages agrees with its leaf
 * - each tree has as many entries as its header records
 * - no page is in use twice, or in use and free: the next write would corrupt it
 *
 * This detects a single flipped bit anywhere, except in a row's value or in a key that stays in order. The row
 * checksums, which cover the keys, catch those. Harmless damage, such as leaked pages, is not checked.
 */
import { type Buffer, isUtf8 } from "node:buffer";
import { isUnreadable } from "../content/system-error.js";
import { checkKeysAcrossSectors } from "./garbled-keys.js";
import type { RowCheck } from "./page-cache.js";
import { type PageRun, PageSet } from "./page-set.js";
import {
  type Bounds,
  compareBytes,
  type CompareKeys,
  isOverflowHeader,
  numberAt,
  type Overflow,
  pageHeaderBytes,
  type Tree,
  treeAt,
  TreeDamage,
  treeFlags,
  TreePage,
} from "./tree-page.js";

/** The file as of its last commit. */
export interface PageFile {
  readonly pageBytes: number;
  /** The number of complete pages in the file. */
  readonly pages: number;
  /** Reads consecutive pages into a new buffer. */
  read(page: number, count: number): Buffer;
  /** A hint that these pages will be read soon. Their numbers may be garbage. */
  readonly readAhead?: ((runs: readonly PageRun[]) => void) | undefined;
}

export const metaPages = 2;
// Offsets in a meta page, after the page header.
export const metaOffsets = { freeTree: 24, mainTree: 72, lastPage: 120, txn: 128 } as const;

// The most trailing pages that can be free without ever having been written; more indicate damage.
const unwrittenPagesMax = 2 ** 20;

/** The contents of a meta page. */
export interface Commit {
  readonly txn: number;
  readonly lastPage: number;
  /** The main tree, which lists the tables. */
  readonly main: Tree;
  readonly free: Tree;
}

/** The pages that belonged to no table at one commit. */
export interface FreePages {
  readonly txn: number;
  readonly pages: PageSet;
  readonly count: number;
}

/**
 * @param commitToCheck the commit to check; default: the newest
 * @returns the damage found, or undefined
 */
export function findTreeDamage(
  file: PageFile,
  commitToCheck?: Commit,
  rowChecks: Readonly<Record<string, RowCheck>> = {},
): TreeDamage | undefined {
  try {
    const commit = commitToCheck ?? newestCommit(file);
    const check = new TreeCheck(file, commit);
    // The first damage ends the check, so the tables that hold most of the file come last.
    const tables = [...check.tables(commit.main)].sort(([, a], [, b]) => a.pages - b.pages);
    for (const [name, tree] of tables) check.table(name, tree, rowChecks[name]);
    check.freeList(commit.free);
    return undefined;
  } catch (thrown) {
    return damageFrom(thrown);
  }
}

/** @throws TreeDamage */
export function newestCommit(file: PageFile): Commit {
  const metas = file.read(0, metaPages);
  const [first, second] = [metas.subarray(pageHeaderBytes), metas.subarray(file.pageBytes + pageHeaderBytes)];
  const isFirstNewer = numberAt(first, metaOffsets.txn) > numberAt(second, metaOffsets.txn);
  return commitIn(isFirstNewer ? metas : metas.subarray(file.pageBytes));
}

/** @throws TreeDamage */
export function commitIn(metaPage: Buffer): Commit {
  const meta = metaPage.subarray(pageHeaderBytes);
  return {
    txn: numberAt(meta, metaOffsets.txn),
    lastPage: numberAt(meta, metaOffsets.lastPage),
    main: treeAt(meta, metaOffsets.mainTree),
    free: treeAt(meta, metaOffsets.freeTree, treeFlags.numbers),
  };
}

/**
 * Returns the tables by name.
 * @throws TreeDamage
 */
export function tablesOf(file: PageFile, commit: Omit<Commit, "free">): ReadonlyMap<string, Tree> {
  return new TreeCheck(file, commit).tables(commit.main);
}

/** @throws TreeDamage */
export function freePagesOf(file: PageFile, commit: Commit): FreePages {
  const check = new TreeCheck(file, commit);
  check.freeList(commit.free);
  return { txn: commit.txn, pages: check.seen, count: check.seenCount };
}

/**
 * Reads a value stored on overflow pages.
 * @throws TreeDamage
 */
export function overflowValue(file: PageFile, value: Overflow): Buffer {
  const end = pageHeaderBytes + value.bytes;
  const pages = Math.ceil(end / file.pageBytes);
  if (pages > value.pages || value.page + pages > file.pages)
    throw new TreeDamage("a value that does not fit its overflow pages");
  return file.read(value.page, pages).subarray(pageHeaderBytes, end);
}

/** @throws TreeDamage */
export function checkOverflowHeader(file: PageFile, value: Overflow, txn: number): void {
  if (isOverflowHeader(file.read(value.page, 1), value, txn)) return;
  const damage = new TreeDamage(`the header of overflow page ${value.page} does not match its leaf`);
  damage.overflow = value;
  throw damage;
}

/** @throws anything that does not mean damage */
export function damageFrom(thrown: unknown): TreeDamage {
  if (thrown instanceof TreeDamage) return thrown;
  if (isUnreadable(thrown)) return new TreeDamage("a sector that the disk cannot read");
  // An offset was out of bounds.
  if (thrown instanceof RangeError) return new TreeDamage(`an offset out of bounds: ${thrown.message}`);
  throw thrown;
}

/** @returns undefined if `read` meets damage */
export function unlessDamaged<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (thrown) {
    damageFrom(thrown);
    return undefined;
  }
}

/** @param page a branch */
export function childrenOf(page: TreePage): number[] {
  return Array.from({ length: page.count }, (_, index) => page.child(index));
}

export function readPagesAhead(file: PageFile, pages: readonly number[]): void {
  file.readAhead?.(pages.map((first) => ({ first, count: 1 })));
}

type OnEntry = (key: Buffer, page: TreePage, index: number) => void;

interface Visit {
  readonly page: number;
  /** The number of levels from this page down to the leaves, inclusive. */
  readonly levels: number;
  readonly bounds: Bounds;
  readonly compare: CompareKeys;
  readonly onEntry: OnEntry;
}

class TreeCheck {
  readonly #file: PageFile;
  readonly #lastPage: number;
  readonly #txn: number;
  /** The pages that have been found in a tree or on the free list. */
  readonly seen = new PageSet();
  seenCount = 0;

  constructor(file: PageFile, { lastPage, txn }: { readonly lastPage: number; readonly txn: number }) {
    if (lastPage > file.pages + unwrittenPagesMax) throw new TreeDamage("a last page far beyond the end of the file");
    this.#file = file;
    this.#lastPage = lastPage;
    this.#txn = txn;
    for (let page = 0; page < metaPages; page += 1) this.seen.add(page);
  }

  tables(main: Tree): ReadonlyMap<string, Tree> {
    const tables = new Map<string, Tree>();
    this.#check("the table of tables", main, (key, page, index) => {
      const value = page.value(index);
      // LMDB stores names as C does, with a zero at the end.
      if (value.kind !== "tree" || key.at(-1) !== 0) throw new TreeDamage("an entry that is not a table");
      // Decode a name that is not valid UTF-8 as Latin-1, so that its bytes survive and the damage can be recognized.
      tables.set(key.toString(isUtf8(key) ? "utf8" : "latin1", 0, key.length - 1), value.tree);
    });
    return tables;
  }

  table(name: string, tree: Tree, rowCheck: RowCheck | undefined): void {
    this.#check(`table ${name}`, tree, (_key, page, index) => {
      page.value(index);
      if (rowCheck && index === 0) checkKeysAcrossSectors(page, rowCheck);
    });
  }

  freeList(free: Tree): void {
    this.#check(
      "the list of free pages",
      free,
      (_key, page, index) => this.#markFreePages(page, index),
      compareNumbers,
    );
  }

  #check(name: string, tree: Tree, onEntry: OnEntry, compare: CompareKeys = compareBytes): void {
    let entries = 0;
    try {
      if (tree.depth > 0) {
        const bounds = { low: undefined, high: undefined };
        entries = this.#visit({ page: tree.root, levels: tree.depth, bounds, compare, onEntry });
      }
      if (tree.isMended ? entries > tree.entries : entries !== tree.entries)
        throw new TreeDamage(`${entries} entries where there should be ${tree.entries}`);
    } catch (thrown) {
      const damage = damageFrom(thrown);
      damage.message = `${name}: ${damage.message}`;
      throw damage;
    }
  }

  /** @returns the number of entries in the subtree */
  #visit(visit: Visit): number {
    const { page: number, bounds, compare } = visit;
    const isLeaf = visit.levels === 1;
    const expected = { page: number, isLeaf, bounds, compare, txn: this.#txn };
    try {
      this.#markSeen(number, 1);
      const page = new TreePage(this.#file.read(visit.page, 1), expected);
      page.checkOrder(expected);
      return isLeaf ? this.#visitLeaf(page, visit) : this.#visitBranch(page, visit);
    } catch (thrown) {
      const damage = damageFrom(thrown);
      damage.path.push(expected);
      throw damage;
    }
  }

  #visitLeaf(page: TreePage, { onEntry }: Visit): number {
    for (let index = 0; index < page.count; index += 1) {
      this.#markOverflowPages(page, index);
      onEntry(page.key(index), page, index);
    }
    return page.count;
  }

  #visitBranch(page: TreePage, visit: Visit): number {
    const { levels, bounds } = visit;
    let entries = 0;
    if (this.#file.readAhead) unlessDamaged(() => this.#readAhead(childrenOf(page), levels === 2));
    for (let index = 0; index < page.count; index += 1) {
      entries += this.#visit({
        ...visit,
        page: page.child(index),
        levels: levels - 1,
        bounds: page.boundsOfChild(index, bounds),
      });
    }
    return entries;
  }

  /** A leaf may have only a few large values, so the headers of all leaves' values are asked for together. */
  #readAhead(children: readonly number[], areLeaves: boolean): void {
    readPagesAhead(this.#file, children);
    const headers = (areLeaves ? children : []).flatMap((page) => {
      const leaf = new TreePage(this.#file.read(page, 1), { page, isLeaf: true, txn: this.#txn });
      const values = Array.from({ length: leaf.count }, (_, index) => leaf.value(index));
      return values.flatMap((value) => (value.kind === "overflow" ? value.page : []));
    });
    readPagesAhead(this.#file, headers);
  }

  #markOverflowPages(page: TreePage, index: number): void {
    const value = page.value(index);
    if (value.kind !== "overflow") return;
    if (value.pages * this.#file.pageBytes < pageHeaderBytes + value.bytes)
      throw new TreeDamage("a value that does not fit its overflow pages");
    this.#markSeen(value.page, value.pages);
    if (value.page + value.pages > this.#file.pages) throw new TreeDamage("a value beyond the end of the file");
    checkOverflowHeader(this.#file, value, this.#txn);
  }

  #markFreePages(page: TreePage, index: number): void {
    for (const { first, count } of freeRunsIn(this.#file, page, index)) this.#markSeen(first, count);
  }

  #markSeen(page: number, count: number): void {
    if (page < metaPages || count < 1 || page + count > this.#lastPage + 1) {
      throw new TreeDamage(`a page beyond the file, ${page}`);
    }
    this.seenCount += count;
    for (let pageNumber = page; pageNumber < page + count; pageNumber += 1) {
      if (this.seen.has(pageNumber)) throw new TreeDamage(`page ${pageNumber} is in use twice, or free and in use`);
      this.seen.add(pageNumber);
    }
  }
}

/** Reads a row of the list of free pages. A negative entry is the length of a run that starts at the next entry. */
export function freeRunsIn(file: PageFile, leaf: TreePage, index: number): readonly PageRun[] {
  const value = leaf.value(index);
  const list =
    value.kind === "inline" ? value.bytes : value.kind === "overflow" ? overflowValue(file, value) : undefined;
  if (!list) throw new TreeDamage("an entry that is not a list");
  const runs: PageRun[] = [];
  const count = numberAt(list, 0);
  for (let entry = 1; entry <= count; entry += 1) {
    const number = signedAt(list, entry * 8);
    if (number > 0) runs.push({ first: number, count: 1 });
    if (number < 0) runs.push({ first: signedAt(list, (entry += 1) * 8), count: -number });
  }
  return runs;
}

function compareNumbers(a: Buffer, b: Buffer): number {
  return numberAt(a, 0) - numberAt(b, 0);
}

function signedAt(bytes: Buffer, offset: number): number {
  const number = Number(bytes.readBigInt64LE(offset));
  if (!Number.isSafeInteger(number)) throw new TreeDamage("a page number beyond any possible file size");
  return number;
}
