/**
 * Reads what is left of one commit of an LMDB file.
 *
 * A damaged leaf gives up the rows that the damage has missed. A damaged branch holds no rows at all: its leaves are
 * the pages that no tree reaches and that are not free. The file is full of earlier versions of those leaves, which
 * only the list of free pages tells apart, so without that list the branch's range counts as lost. Each tree records its
 * number of rows; if all are found, nothing is lost.
 */
import { Buffer } from "node:buffer";
import type { RowCheck } from "../lmdb/page-cache.js";
import { PageSet } from "../lmdb/page-set.js";
import {
  childrenOf,
  type Commit,
  freePagesOf,
  metaPages,
  readPagesAhead,
  tablesOf,
  unlessDamaged,
} from "../lmdb/tree-check.js";
import { compareBytes, numberAt, pageFlags, pageHeaderBytes, type Tree, TreePage } from "../lmdb/tree-page.js";
import { rowsTable } from "../tree/tree-root.js";
import { byKey, chainedNodes, judgeNodes, type LeafNode, listedNodes, nodeAt, rowOfNode } from "./damaged-leaf.js";
import { isLaterPage, unreachedPages } from "./page-scan.js";
import { withScanProgress } from "./progress.js";
import {
  allKeys,
  keyAfter,
  type LeafRow,
  leavesWithin,
  type LostRange,
  type RowChecks,
  type SalvagedSpan,
  type SalvagedTable,
  spanOf,
  tableOfLeaves,
  withChanges,
} from "./salvaged-table.js";
import { type ObservedFile, type Orphan, orphansAmong, type SoundNode, type SoundNodes, Subtrees } from "./subtrees.js";
import type { SalvagedTables, Unreached, UnreachedLeaf } from "./unreached.js";

/** A commit whose list of free pages may be unknown. */
export type FoundCommit = Omit<Commit, "free"> & { readonly free: Tree | undefined };

/** What has been found of one table so far. */
interface TableSearch {
  readonly name: string;
  readonly tree: Tree;
  readonly check: RowCheck | undefined;
  readonly leaves: SalvagedSpan[];
  /** The rows that the leaves so far have held, readable or not. */
  rowCount: number;
  readonly lost: LostRange[];
  /** Ranges that are lost unless the table's rows add up. */
  readonly doubtful: LostRange[];
  readonly lostBranches: LostRange[];
  readonly headlessLeaves: { readonly range: LostRange; readonly nodes: readonly LeafNode[] }[];
  /** Rows that a flipped bit had put under another key, by their own key in Latin-1. */
  readonly misplaced: Map<string, Buffer>;
  /** How many pages have held an unknown number of rows. */
  uncountedPages: number;
}

const unknownTree: Tree = { depth: 0, pages: 0, entries: Infinity, root: 0 };

/** @param checks.distinct for the tables to look for if the list of tables is lost */
export function salvageLmdb(
  file: ObservedFile,
  commit: FoundCommit,
  checks: { readonly all: RowChecks; readonly distinct: RowChecks },
): SalvagedTables {
  return new LmdbSalvage(file, commit).run(checks.all, checks.distinct);
}

class LmdbSalvage {
  readonly #file: ObservedFile;
  readonly #commit: FoundCommit;
  readonly #trees: ReadonlyMap<string, Tree> | undefined;
  readonly #free: PageSet | undefined;
  readonly #reached = new PageSet();
  readonly #subtrees: Subtrees;
  #rowsRead = 0;
  readonly #rowsInAll: number;
  readonly #damage: string[] = [];
  /** The rows of leaves without a header that may be the remains of deleted ones. */
  readonly #unprovenLeaves: UnreachedLeaf[] = [];

  constructor(file: ObservedFile, commit: FoundCommit) {
    const { free } = commit;
    this.#file = file;
    this.#commit = commit;
    const nodes: SoundNodes = {
      read: (number) => this.#soundNode(number),
      readAhead: (numbers) => readPagesAhead(file, numbers),
      readValuesAhead: (rows) => file.readAhead?.(rows.flatMap(({ overflow }) => overflow ?? [])),
    };
    this.#subtrees = new Subtrees(nodes, file);
    this.#trees = unlessDamaged(() => tablesOf(file, commit));
    this.#rowsInAll = [...(this.#trees?.values() ?? [])].reduce((sum, { entries }) => sum + entries, 0);
    const listed = free && unlessDamaged(() => freePagesOf(file, { ...commit, free }));
    if (!listed) this.#damage.push("the list of free pages is damaged");
    // Zeros are valid entries, so only the count shows that a bad sector has taken pages off the list. It also
    // shows that a mend has disowned a page.
    const isShort = listed && this.#trees && listed.count < pagesOutside(this.#trees.values(), commit);
    this.#free = isShort ? undefined : listed?.pages;
  }

  run(rowChecks: RowChecks, distinctChecks: RowChecks): SalvagedTables {
    const trees = this.#trees;
    if (!trees) return this.#runWithoutTables(distinctChecks);
    this.#reached.add(this.#commit.main.root);
    const searches = [...trees].map(([name, tree]) => newSearch(name, tree, rowChecks[name]));
    for (const search of searches) {
      if (search.tree.depth > 0) this.#visit(search, search.tree.root, search.tree.depth, allKeys);
    }
    const unreached = this.#unreached();
    this.#adoptOrphans(searches);
    return {
      tables: new Map(searches.map((search) => [search.name, this.#finish(search, search.name in distinctChecks)])),
      damage: this.#damage,
      unreached,
    };
  }

  /** A table whose rows can be told from all others has only lost its root. */
  #runWithoutTables(checks: RowChecks): SalvagedTables {
    const damage = [...this.#damage, "the list of tables is damaged"];
    const unreached = this.#unreached();
    const searches = Object.entries(checks).map(([name, check]) => newSearch(name, unknownTree, check));
    for (const search of searches) search.lostBranches.push(allKeys);
    this.#adoptOrphans(searches);
    const found = searches.filter(({ leaves }) => leaves.length > 0);
    const unlisted = new Map(found.map(({ name, leaves }) => [name, this.#tableOf(leaves, [allKeys])]));
    return { tables: undefined, unlisted, damage, unreached };
  }

  /** @returns whether all below the page is intact. It has then added one span to the search */
  #visit(search: TableSearch, number: number, level: number, range: LostRange): boolean {
    const isOurs = number < this.#file.pages && !this.#reached.has(number) && !this.#free?.has(number);
    const page = isOurs ? this.#soundPage(number, level === 1, range) : undefined;
    if (page || (isOurs && !isLaterPage(this.#file, { page: number, txn: this.#commit.txn })))
      this.#reached.add(number);
    if (!page) {
      search.uncountedPages += 1;
      this.#damage.push(`table ${search.name}: page ${number} is damaged`);
      if (level > 1) search.lostBranches.push(range);
      else if (isOurs) this.#rescueLeaf(search, number, range);
      else search.doubtful.push(range);
      return false;
    }
    const spansBefore = search.leaves.length;
    if (level > 1) readPagesAhead(this.#file, childrenOf(page));
    let isIntact = level > 1 || this.#addListedLeaf(search, number, range);
    for (let index = 0; level > 1 && index < page.count; index += 1) {
      const { low = allKeys.start, high } = page.boundsOfChild(index, { low: range.start, high: range.end });
      isIntact = this.#visit(search, page.child(index), level - 1, { start: low, end: high }) && isIntact;
    }
    if (isIntact) search.leaves.push(this.#subtrees.span(number, search.leaves.splice(spansBefore)));
    return isIntact;
  }

  #soundNode(number: number): SoundNode | undefined {
    const bytes = this.#file.read(number, 1);
    const isLeaf = bytes.readUInt16LE(18) === pageFlags.leaf;
    const page = unlessDamaged(() => new TreePage(bytes, { page: number, isLeaf, txn: this.#commit.txn }));
    if (!page) return undefined;
    const indexes = () => Array.from({ length: page.count }, (_, index) => index);
    if (!isLeaf)
      return { kind: "branch", children: () => childrenOf(page), childFor: (key) => page.child(page.childFor(key)) };
    const rowAt = (index: number): LeafRow | undefined => {
      const node = nodeAt(bytes, page.offset(index), allKeys);
      if (!node) this.#file.onLateDamage();
      return node && rowOfNode(this.#file, node, number);
    };
    return {
      kind: "leaf",
      rows: () => indexes().flatMap((index) => rowAt(index) ?? []),
      get(key) {
        const index = page.search(key);
        return page.hasAt(index, key) ? rowAt(index) : undefined;
      },
    };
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
    else if (storedNumber === number && listedNodes(bytes, range)) {
      search.uncountedPages -= 1;
      this.#addListedLeaf(search, number, range);
    } else search.headlessLeaves.push({ range, nodes: chainedNodes(bytes, range) });
  }

  /** Adds a leaf whose header is intact. @returns whether all its rows are too */
  #addListedLeaf(search: TableSearch, number: number, range: LostRange): boolean {
    const nodes = listedNodes(this.#file.read(number, 1), range) ?? [undefined];
    const { intact, lost, misplaced } = judgeNodes(nodes, { file: this.#file, range, check: search.check });
    const rows = new Map(nodes.map((node) => [node, node && this.#rowOf(node, number)]));
    const span = spanOf(intact.flatMap((node) => rows.get(node) ?? []));
    if (span) search.leaves.push(span);
    search.lost.push(...lost);
    for (const [key, value] of misplaced) search.misplaced.set(key, value);
    search.rowCount += nodes.length;
    this.#rowsRead += nodes.length;
    this.#file.onProgress({ step: "reading rows", done: this.#rowsRead, total: this.#rowsInAll });
    if (intact.length === nodes.length) return true;
    this.#damage.push(`table ${search.name}: a row of page ${number} is damaged`);
    search.doubtful.push(range);
    return false;
  }

  #rowOf(node: LeafNode, leaf?: number): LeafRow {
    const row = rowOfNode(this.#file, node, leaf);
    const [first, pages] = [row.location?.value, Math.ceil((pageHeaderBytes + node.valueBytes) / this.#file.pageBytes)];
    // A large value may look like a leaf.
    if (first !== undefined) this.#reached.addRun(first, pages);
    return row;
  }

  /** As of now, since the search for orphans also marks the values of leaves that it then rejects. */
  #unreached(): Unreached {
    const { txn, lastPage } = this.#commit;
    const pages = unreachedPages(this.#file, { txn, lastPage, free: this.#free, reached: this.#reached.copy() });
    const unproven = this.#unprovenLeaves;
    return {
      ...pages,
      *leaves() {
        yield* pages.leaves();
        yield* unproven;
      },
    };
  }

  #adoptOrphans(searches: readonly TableSearch[]): void {
    const parents = searches.filter(({ lostBranches }) => lostBranches.length > 0);
    const orphans = parents.length > 0 ? this.#findOrphans(parents) : [];
    for (const search of parents) {
      const own = orphans.filter(({ owner }) => owner === search);
      const found = search.lostBranches.flatMap((range) => leavesWithin(range, own));
      search.doubtful.push(...search.lostBranches);
      if (found.reduce((sum, { rowCount }) => sum + rowCount, search.rowCount) > search.tree.entries) continue;
      for (const { id, level, first, last } of found) {
        const lostBefore = search.lost.length;
        this.#visit(search, id, level, { start: first, end: keyAfter(last) });
        // The leaf's own first and last key may be the damaged ones.
        if (search.lost.length > lostBefore) search.lost.push(...search.lostBranches);
      }
    }
  }

  /** An orphan has no owner if it could belong to several tables. */
  #findOrphans(parents: readonly TableSearch[]): readonly Orphan<TableSearch | undefined>[] {
    const [candidates, branches, ids] = [new PageSet(), new PageSet(), new PageSet()];
    const nodesOf = (number: number) => listedNodes(this.#file.read(number, 1), allKeys) ?? [];
    const rowsOf = (nodes: readonly (LeafNode | undefined)[]) =>
      nodes.flatMap((node) => (node ? [this.#rowOf(node)] : []));
    const lastPage = Math.min(this.#commit.lastPage, this.#file.pages - 1);
    for (let number = metaPages; this.#free && number <= lastPage; number += 1) {
      if (this.#reached.has(number) || this.#free.has(number)) continue;
      this.#file.onProgress({ step: "searching pages", done: number, total: lastPage });
      const kind = this.#soundNode(number)?.kind;
      if (!kind || !this.#soundPage(number, kind === "leaf", allKeys)) continue;
      candidates.add(number);
      // This marks the leaf's values as reached.
      if (kind === "leaf") rowsOf(nodesOf(number));
      else branches.add(number);
    }
    for (const number of candidates.from(0)) if (!this.#reached.has(number)) ids.add(number);
    const below = (number: number) => {
      const node = branches.has(number) ? this.#soundNode(number) : undefined;
      return node?.kind === "branch" ? node.children() : undefined;
    };
    const leaf = (number: number) => {
      const nodes = nodesOf(number);
      const rows = rowsOf(nodes);
      const span = spanOf(rows);
      // Tables may have the same keys, so only a check, or being the only candidate, says whose leaf a page is.
      const passing = parents.filter(({ check }) => check && rows.some((row) => check(row.key, row.value())));
      const owners = passing.length > 0 ? passing : parents.filter(({ check }) => !check);
      const owner = owners.length === 1 ? owners[0] : undefined;
      return span && { first: span.first, last: span.last, rowCount: nodes.length, owner };
    };
    return orphansAmong({ ids, childrenOf: below, leaf });
  }

  #tableOf(leaves: readonly SalvagedSpan[], lost: readonly LostRange[]): SalvagedTable {
    return tableOfLeaves(leaves, lost, this.#file.readAhead && this.#subtrees);
  }

  /** @param isSearched whether the caller looks for the unproven rows of this table */
  #finish(search: TableSearch, isSearched: boolean): SalvagedTable {
    const { tree, check, leaves, lost, doubtful, headlessLeaves, misplaced } = search;
    const isInDoubt = tree.isMended || (isSearched && !isCountTelling(search));
    for (const { range, nodes } of headlessLeaves) {
      const all = nodes.map((node) => this.#rowOf(node));
      if (isInDoubt)
        this.#unprovenLeaves.push({ txn: this.#commit.txn, isCurrent: false, rows: () => all.toSorted(byKey) });
      // Any nodes beyond the table's count are remains. After a mend, the count may be too high to tell.
      const rows = isInDoubt ? [] : all.slice(0, Math.max(0, tree.entries - search.rowCount));
      const intact = rows.filter((row) => check?.(row.key, row.value()) ?? true).sort(byKey);
      const leaf = spanOf(intact);
      if (leaf) leaves.push(leaf);
      search.rowCount += intact.length;
      // With several such leaves, the remains in one could make up for the losses in another.
      (headlessLeaves.length > 1 ? lost : doubtful).push(range);
    }
    // A mend of 0.6.0 may have dropped rows that an encrypted tree still names. Their pages are looked for.
    if (tree.isMended && search.name === rowsTable) lost.push(allKeys);
    const table = this.#tableOf(leaves, search.rowCount === tree.entries ? lost : [...lost, ...doubtful]);
    const moved = new Map([...misplaced].filter(([key]) => !table.get(Buffer.from(key, "latin1"))));
    return withScanProgress(withChanges(table, moved), search.rowCount, this.#file.onProgress);
  }
}

/** Whether the table's count says how many rows each leaf without a header has had. */
function isCountTelling({ tree, rowCount, uncountedPages, headlessLeaves }: TableSearch): boolean {
  const counts = headlessLeaves.map(({ nodes }) => nodes.length);
  const addsUp = counts.reduce((sum, count) => sum + count, rowCount) === tree.entries;
  return uncountedPages === 1 || (addsUp && !counts.includes(0));
}

function pagesOutside(tables: Iterable<Tree>, { main, lastPage }: FoundCommit): number {
  return [main, ...tables].reduce((rest, { pages }) => rest - pages, lastPage + 1 - metaPages);
}

function newSearch(name: string, tree: Tree, check: RowCheck | undefined): TableSearch {
  const found = { leaves: [], lost: [], doubtful: [], lostBranches: [], headlessLeaves: [] };
  return { name, tree, check, rowCount: 0, uncountedPages: 0, misplaced: new Map(), ...found };
}

function isLeafPage(bytes: Buffer, page: number): boolean {
  return unlessDamaged(() => new TreePage(bytes, { page, isLeaf: true, txn: Infinity })) !== undefined;
}
