/**
 * Reads what is left of one commit of an LMDB file.
 *
 * A damaged leaf gives up the rows that the damage has missed. A damaged branch holds no rows at all: its leaves are
 * the pages that no tree reaches and that are not free. The file is full of earlier versions of those leaves, which
 * only the list of free pages tells apart, so without that list the branch's range counts as lost. Each tree records its
 * number of rows; if all are found, nothing is lost.
 */
import { Buffer } from "node:buffer";
import { keysOneBitAway } from "../journal/flipped-bit.js";
import { certainKeyBytes } from "../lmdb/garbled-keys.js";
import type { RowCheck } from "../lmdb/page-cache.js";
import type { PageSet } from "../lmdb/page-set.js";
import { type Commit, freePagesOf, metaPages, type PageFile, tablesOf, unlessDamaged } from "../lmdb/tree-check.js";
import { compareBytes, numberAt, pageHeaderBytes, type Tree, TreePage } from "../lmdb/tree-page.js";
import { byKey, chainedNodes, type LeafNode, listedNodes, rowOfNode } from "./damaged-leaf.js";
import { unreachedPages } from "./page-scan.js";
import {
  allKeys,
  keyAfter,
  leafOf,
  type LeafRow,
  leavesWithin,
  type LostRange,
  rangeOfKey,
  type RowChecks,
  type SalvagedLeaf,
  type SalvagedTable,
  tableOfLeaves,
  withChanges,
} from "./salvaged-table.js";
import type { SalvagedTables, Unreached } from "./unreached.js";

/** A commit whose list of free pages may be unknown. */
export type FoundCommit = Omit<Commit, "free"> & { readonly free: Tree | undefined };

/** What has been found of one table so far. */
interface TableSearch {
  readonly name: string;
  readonly tree: Tree;
  readonly check: RowCheck | undefined;
  readonly leaves: SalvagedLeaf[];
  /** The rows that the leaves so far have held, readable or not. */
  rowCount: number;
  readonly lost: LostRange[];
  /** Ranges that are lost unless the table's rows add up. */
  readonly doubtful: LostRange[];
  readonly lostBranches: LostRange[];
  readonly headlessLeaves: { readonly range: LostRange; readonly nodes: readonly LeafNode[] }[];
  /** Rows that a flipped bit had put under another key, by their own key in Latin-1. */
  readonly misplaced: Map<string, Buffer>;
}

interface Orphan {
  readonly number: number;
  readonly first: Buffer;
  readonly last: Buffer;
  readonly count: number;
  /** Undefined if it could belong to several tables. */
  readonly owner: TableSearch | undefined;
}

export function salvageLmdb(file: PageFile, commit: FoundCommit, rowChecks: RowChecks): SalvagedTables {
  return new LmdbSalvage(file, commit).run(rowChecks);
}

class LmdbSalvage {
  readonly #file: PageFile;
  readonly #commit: FoundCommit;
  readonly #trees: ReadonlyMap<string, Tree> | undefined;
  readonly #free: PageSet | undefined;
  /** By page number: 1 if a tree has reached the page. */
  readonly #reached: Uint8Array;
  readonly #damage: string[] = [];

  constructor(file: PageFile, commit: FoundCommit) {
    const { free } = commit;
    this.#file = file;
    this.#commit = commit;
    this.#reached = new Uint8Array(file.pages);
    this.#trees = unlessDamaged(() => tablesOf(file, commit));
    const listed = free && unlessDamaged(() => freePagesOf(file, { ...commit, free }));
    if (!listed) this.#damage.push("the list of free pages is damaged");
    // Zeros are valid entries, so only the count shows that a bad sector has taken pages off the list.
    const isShort = listed && this.#trees && listed.count < pagesOutside(this.#trees.values(), commit);
    this.#free = isShort ? undefined : listed?.pages;
  }

  run(rowChecks: RowChecks): SalvagedTables {
    const trees = this.#trees;
    if (!trees)
      return {
        tables: undefined,
        damage: [...this.#damage, "the list of tables is damaged"],
        unreached: this.#unreached(),
      };
    this.#reached[this.#commit.main.root] = 1;
    const searches = [...trees].map(([name, tree]) => newSearch(name, tree, rowChecks[name]));
    for (const search of searches) {
      if (search.tree.depth > 0) this.#visit(search, search.tree.root, search.tree.depth, allKeys);
    }
    const unreached = this.#unreached();
    if (searches.some(({ lostBranches }) => lostBranches.length > 0)) this.#adoptOrphans(searches);
    return {
      tables: new Map(searches.map((search) => [search.name, this.#finish(search)])),
      damage: this.#damage,
      unreached,
    };
  }

  #visit(search: TableSearch, number: number, level: number, range: LostRange): void {
    const isOurs = number < this.#file.pages && this.#reached[number] === 0 && !this.#free?.has(number);
    const page = isOurs ? this.#soundPage(number, level === 1, range) : undefined;
    if (isOurs) this.#reached[number] = 1;
    if (!page) this.#damage.push(`table ${search.name}: page ${number} is damaged`);
    if (level === 1) {
      if (page) this.#addListedLeaf(search, number, range);
      else if (isOurs) this.#rescueLeaf(search, number, range);
      else search.doubtful.push(range);
      return;
    }
    if (!page) return void search.lostBranches.push(range);
    for (let index = 0; index < page.count; index += 1) {
      const { low = allKeys.start, high } = page.boundsOfChild(index, { low: range.start, high: range.end });
      this.#visit(search, page.child(index), level - 1, { start: low, end: high });
    }
  }

  #soundPage(number: number, isLeaf: boolean, { start, end }: LostRange): TreePage | undefined {
    return unlessDamaged(() => {
      const page = new TreePage(this.#file.read(number, 1), { page: number, isLeaf, txn: this.#commit.txn });
      page.checkOrder({ isLeaf, bounds: { low: start, high: end }, compare: compareBytes });
      return page;
    });
  }

  #rescueLeaf(search: TableSearch, number: number, range: LostRange): void {
    const bytes = this.#file.read(number, 1);
    const [storedNumber, txn] = [0, 8].map((offset) => unlessDamaged(() => numberAt(bytes, offset)));
    // A later commit has reused the page, or the disk has put another page here. Its rows are not this leaf's.
    const isReused = storedNumber === number && txn !== undefined && txn > this.#commit.txn;
    const isMisdirected = storedNumber !== number && storedNumber !== undefined && isLeafPage(bytes, storedNumber);
    if (isReused || isMisdirected) search.doubtful.push(range);
    else if (storedNumber === number && listedNodes(bytes, range)) this.#addListedLeaf(search, number, range);
    else search.headlessLeaves.push({ range, nodes: chainedNodes(bytes, range) });
  }

  /** Adds a leaf whose header is intact, which says exactly between which rows one is missing. */
  #addListedLeaf(search: TableSearch, number: number, range: LostRange): void {
    const readNodes = () => listedNodes(this.#file.read(number, 1), range) ?? [];
    const nodes = readNodes();
    const isComplete = nodes.every((node, index) => node && (index === 0 || isAfter(node, nodes[index - 1])));
    const kept = new Set<number>();
    let [start, isGapOpen] = [range.start, false];
    for (const node of nodes) {
      const row = node && this.#rowOf(node);
      const isIntact = row && (search.check?.(row.key, row.value()) ?? true);
      // Without a check, only a sound page vouches for a key that reaches into the next sector.
      const isKeyCertain =
        row &&
        ((isIntact && (isComplete || search.check)) ||
          row.key.length <= certainKeyBytes(node.start) ||
          (isComplete && node.valueBytes === 0));
      if (row && !isIntact) this.#damage.push(`table ${search.name}: a row of page ${number} is damaged`);
      if (row && !isIntact && this.#noteIfMisplaced(search, row)) continue;
      if (!row || !isKeyCertain || Buffer.compare(row.key, start) < 0) {
        isGapOpen = true;
        continue;
      }
      if (isGapOpen) search.lost.push({ start: Buffer.from(start), end: Buffer.from(row.key) });
      if (isIntact) kept.add(node.start);
      else search.lost.push(rangeOfKey(row.key));
      [start, isGapOpen] = [keyAfter(row.key), false];
    }
    if (isGapOpen) search.lost.push({ start: Buffer.from(start), end: range.end });
    if (kept.size < nodes.length) search.doubtful.push(range);
    search.rowCount += nodes.length;
    const only = kept.size === nodes.length ? undefined : kept;
    const rowsOf = (all: typeof nodes) =>
      all.flatMap((node) => (node && (only?.has(node.start) ?? true) ? [this.#rowOf(node, number)] : []));
    const leaf = leafOf(rowsOf(nodes), () => rowsOf(readNodes()));
    if (leaf) search.leaves.push(leaf);
  }

  #noteIfMisplaced({ check, misplaced }: TableSearch, row: LeafRow): boolean {
    const value = row.value();
    const home = keysOneBitAway(row.key).find((key) => check?.(key, value));
    if (home) misplaced.set(home.toString("latin1"), value);
    return home !== undefined;
  }

  #rowOf(node: LeafNode, leaf?: number): LeafRow {
    const row = rowOfNode(this.#file, node, leaf);
    const [first, pages] = [row.place?.value, Math.ceil((pageHeaderBytes + node.valueBytes) / this.#file.pageBytes)];
    // A large value may look like a leaf.
    if (first !== undefined) this.#reached.fill(1, first, first + pages);
    return row;
  }

  /** As of now, since the search for orphans also marks the values of leaves that it then rejects. */
  #unreached(): Unreached {
    const { txn, lastPage } = this.#commit;
    return unreachedPages(this.#file, { txn, lastPage, free: this.#free, reached: this.#reached.slice() });
  }

  #adoptOrphans(searches: readonly TableSearch[]): void {
    const parents = searches.filter(({ lostBranches }) => lostBranches.length > 0);
    const orphans = this.#findOrphans(parents);
    for (const search of parents) {
      const own = orphans.filter(({ owner }) => owner === search);
      const found = search.lostBranches.flatMap((range) => leavesWithin(range, own));
      search.doubtful.push(...search.lostBranches);
      if (found.reduce((sum, { count }) => sum + count, search.rowCount) > search.tree.entries) continue;
      for (const { number, first, last } of found) {
        const lostBefore = search.lost.length;
        this.#addListedLeaf(search, number, { start: first, end: keyAfter(last) });
        // The leaf's own first and last key may be the damaged ones.
        if (search.lost.length > lostBefore) search.lost.push(...search.lostBranches);
      }
    }
  }

  #findOrphans(parents: readonly TableSearch[]): readonly Orphan[] {
    const orphans: Orphan[] = [];
    const lastPage = Math.min(this.#commit.lastPage, this.#file.pages - 1);
    for (let number = metaPages; this.#free && number <= lastPage; number += 1) {
      if (this.#reached[number] === 1 || this.#free.has(number) || !this.#soundPage(number, true, allKeys)) continue;
      const nodes = listedNodes(this.#file.read(number, 1), allKeys) ?? [];
      const rows = nodes.flatMap((node) => (node ? [this.#rowOf(node)] : []));
      const leaf = leafOf(rows, () => []);
      // Tables may have the same keys, so only a check, or being the only candidate, says whose leaf a page is.
      const passing = parents.filter(({ check }) => check && rows.some((row) => check(row.key, row.value())));
      const candidates = passing.length > 0 ? passing : parents.filter(({ check }) => !check);
      const owner = candidates.length === 1 ? candidates[0] : undefined;
      if (leaf) orphans.push({ number, first: leaf.first, last: leaf.last, count: nodes.length, owner });
    }
    return orphans.filter(({ number }) => this.#reached[number] === 0);
  }

  #finish(search: TableSearch): SalvagedTable {
    const { tree, check, leaves, lost, doubtful, headlessLeaves, misplaced } = search;
    for (const { range, nodes } of headlessLeaves) {
      // Any nodes beyond the table's count are remains.
      const rows = nodes.slice(0, Math.max(0, tree.entries - search.rowCount)).map((node) => this.#rowOf(node));
      const intact = rows.filter((row) => check?.(row.key, row.value()) ?? true).sort(byKey);
      const leaf = leafOf(intact, () => intact);
      if (leaf) leaves.push(leaf);
      search.rowCount += intact.length;
      // With several such leaves, the remains in one could make up for the losses in another.
      (headlessLeaves.length > 1 ? lost : doubtful).push(range);
    }
    const table = tableOfLeaves(leaves, search.rowCount === tree.entries ? lost : [...lost, ...doubtful]);
    return withChanges(table, new Map([...misplaced].filter(([key]) => !table.get(Buffer.from(key, "latin1")))));
  }
}

function pagesOutside(tables: Iterable<Tree>, { main, lastPage }: FoundCommit): number {
  return [main, ...tables].reduce((rest, { pages }) => rest - pages, lastPage + 1 - metaPages);
}

function newSearch(name: string, tree: Tree, check: RowCheck | undefined): TableSearch {
  const found = { leaves: [], lost: [], doubtful: [], lostBranches: [], headlessLeaves: [] };
  return { name, tree, check, rowCount: 0, misplaced: new Map(), ...found };
}

function isAfter(node: LeafNode, previous: LeafNode | undefined): boolean {
  return previous !== undefined && byKey(previous, node) < 0;
}

function isLeafPage(bytes: Buffer, page: number): boolean {
  return unlessDamaged(() => new TreePage(bytes, { page, isLeaf: true, txn: Infinity })) !== undefined;
}
