/**
 * Reads what is left of an encrypted store's own tree, from the rows that were salvaged below it. Its nodes are
 * rewritten in place, so there are no outdated ones: each leaf that no branch leads to belongs under a lost branch.
 */
import { Buffer } from "node:buffer";
import type { RowCipher } from "../encryption/row-cipher.js";
import type { RowCheck } from "../lmdb/page-cache.js";
import { PageSet } from "../lmdb/page-set.js";
import { type Branch, decodeNode, type Leaf } from "../tree/tree-node.js";
import { decodeRoot, rootRow, rowKeyBytes, rowKeyOf, rowNumberOf, type TableState } from "../tree/tree-root.js";
import { withScanProgress } from "./progress.js";
import {
  allKeys,
  forEachKey,
  type LeafRow,
  leavesWithin,
  type LostRange,
  rangeOfKey,
  type RowChecks,
  type SalvagedSpan,
  type SalvagedTable,
  spanOf,
  tableOfLeaves,
  withRows,
} from "./salvaged-table.js";
import {
  type Orphan,
  orphansAmong,
  type SalvageObserver,
  type SoundNode,
  type SoundNodes,
  Subtrees,
} from "./subtrees.js";
import {
  findRows,
  type FoundRows,
  lengthWithoutZeros,
  rowOfValue,
  type SalvagedTables,
  type Unreached,
  type UnreachedLeaf,
  type UnreachedValue,
} from "./unreached.js";

/** A row ends with a random tag, whose last bytes may be zeros like the rest of its page. */
const zerosInTagMax = 3;

interface EncryptedRows {
  readonly current: SalvagedTable;
  readonly unproven: FoundRows;
  /** Both together. Only nodes can be outdated, since the row of a value is never changed. */
  readonly all: SalvagedTable;
}

interface TableSearch extends TableState {
  readonly name: string;
  readonly check: RowCheck | undefined;
  readonly leaves: SalvagedSpan[];
  readonly lost: LostRange[];
  rowCount: number;
}

/** Adds the rows that LMDB's tree has lost. One of its leaves leads to a hundred nodes, which have pages of their own. */
export function encryptedRowsOf(table: SalvagedTable, unreached: Unreached, cipher: RowCipher): EncryptedRows {
  function* leaves(): Generator<UnreachedLeaf> {
    yield* unreached.leaves();
    for (const value of unreached.values()) {
      const row = value.at === undefined ? undefined : identifiedRow(value, cipher);
      if (row) yield { txn: value.txn, isCurrent: value.isCurrent, rows: () => [row] };
    }
  }
  const found = findRows(table, leaves(), (key, row) => cipher.decryptIntact(key, row) !== undefined);
  const current = withRows(table, found.current);
  return { current, unproven: found.unproven, all: withRows(current, found.unproven) };
}

function identifiedRow(value: UnreachedValue, cipher: RowCipher): LeafRow | undefined {
  const padded = value.read();
  const shortest = lengthWithoutZeros(padded);
  for (let length = shortest; length <= shortest + zerosInTagMax; length += 1) {
    const key = cipher.idOf(padded.subarray(0, length), rowKeyBytes);
    if (key) return rowOfValue(key, value, length);
  }
  return undefined;
}

interface EncryptedSalvageOptions {
  readonly cipher: RowCipher;
  readonly rowChecks: RowChecks;
  /** For the tables to look for if the list of tables is lost. */
  readonly distinctChecks: RowChecks;
  readonly observer: SalvageObserver;
}

export function salvageEncrypted(rows: EncryptedRows, options: EncryptedSalvageOptions): SalvagedTables {
  return new EncryptedSalvage(rows, options).run();
}

class EncryptedSalvage {
  readonly #rows: EncryptedRows;
  readonly #options: EncryptedSalvageOptions;
  readonly #subtrees: Subtrees;
  readonly #progress = { step: "reading rows" as const, done: 0, total: 0 };
  readonly #searches = new Map<number, TableSearch>();
  #reached = new PageSet();
  /** Kept, because finding them reads all of LMDB's leaves. */
  readonly #rowNumbers = new Map<SalvagedTable, PageSet>();
  /** In keys of the tree, which begin with the number of their table. */
  readonly #lostNodes: LostRange[] = [];
  readonly #damage: string[] = [];

  constructor(rows: EncryptedRows, options: EncryptedSalvageOptions) {
    this.#rows = rows;
    this.#options = options;
    const nodes: SoundNodes = {
      read: (id) => this.#soundNode(id),
      readAhead: (ids) => this.#readAhead(ids),
      readValuesAhead: (next) => this.#readAhead(next.flatMap(({ location }) => location?.value ?? [])),
    };
    this.#subtrees = new Subtrees(nodes, options.observer);
    this.#reached.add(rootRow);
  }

  run(): SalvagedTables {
    const unreached = { leaves: () => this.#unreachedLeaves(), values: () => this.#unreachedValues() };
    const bytes = this.#read(rootRow, this.#rows.current);
    const root = bytes && decodeRoot(bytes);
    if (!root) {
      const damage = ["the first row of the encrypted store is damaged"];
      return { tables: undefined, unlisted: this.#recognizeTables(), damage, unreached };
    }
    for (const [name, state] of root.tables) this.#addSearch(name, state, this.#options.rowChecks[name]);
    if (root.treeState.root !== 0) this.#visit(root.treeState.root, allKeys);
    if (this.#lostNodes.length > 0) this.#adopt(this.#lostNodes, this.#findOrphans());
    const tables = [...this.#searches.values()].map(({ name, number, count, rowCount, leaves, lost }) => {
      const missing = rowCount === count ? [] : this.#lostNodes.flatMap((range) => partOf(range, number));
      const table = tableOfLeaves(leaves, [...lost, ...missing], this.#subtrees);
      return [name, withScanProgress(table, rowCount, this.#options.observer.onProgress)] as const;
    });
    return { tables: new Map(tables), damage: this.#damage, unreached };
  }

  #addSearch(name: string, state: TableState, check: RowCheck | undefined): void {
    this.#searches.set(state.number, { ...state, name, check, leaves: [], lost: [], rowCount: 0 });
    this.#progress.total += state.count;
  }

  /** Finds the numbers of the tables whose rows can be told from all others, and then their leaves. */
  #recognizeTables(): ReadonlyMap<string, SalvagedTable> {
    const unknown = new Map(Object.entries(this.#options.distinctChecks));
    if (unknown.size === 0) return new Map();
    const reachedBefore = this.#reached.copy();
    const orphans = this.#findOrphans((id, leaf) => {
      for (const [name, check] of unknown) {
        const passes = (table: number) => this.#rowsOf(leaf, { id, table }).some((row) => check(row.key, row.value()));
        const number = tablesIn(leaf).find(passes);
        if (number !== undefined && unknown.delete(name)) this.#addSearch(name, { number, count: 0 }, check);
      }
    });
    this.#adopt([allKeys], orphans);
    // The rows of the other tables are still to be found.
    this.#reached = reachedBefore;
    const searches = [...this.#searches.values()];
    return new Map(searches.map(({ name, leaves }) => [name, tableOfLeaves(leaves, [allKeys], this.#subtrees)]));
  }

  /** @returns the table, if all below the node is intact and of one table. It has then added one span to that */
  #visit(id: number, range: LostRange): TableSearch | undefined {
    const node = this.#node(id);
    if (!node) {
      this.#damage.push(`row ${id} of the encrypted store is damaged or missing`);
      return void this.#lostNodes.push(range);
    }
    this.#reached.add(id);
    const [search, ...others] = node.kind === "leaf" ? this.#visitLeaf(id, node) : this.#visitChildren(node, range);
    if (!search || others.some((other) => other !== search)) return undefined;
    search.leaves.push(this.#subtrees.span(id, search.leaves.splice(-1 - others.length)));
    return search;
  }

  #visitChildren(branch: Branch, range: LostRange): readonly (TableSearch | undefined)[] {
    const keys = branch.keys.map((key) => Buffer.from(key, "latin1"));
    this.#readAhead(branch.children);
    return branch.children.map((child, index) =>
      this.#visit(child, { start: (index > 0 && keys[index]) || range.start, end: keys[index + 1] ?? range.end }),
    );
  }

  #visitLeaf(id: number, node: Leaf): readonly (TableSearch | undefined)[] {
    this.#markValues(node);
    this.#progress.done += node.keys.length;
    this.#options.observer.onProgress({ ...this.#progress });
    return tablesIn(node).map((number) => {
      const search = this.#searches.get(number);
      if (!search) return undefined;
      const rows = this.#rowsOf(node, { id, table: number });
      if (search.check) this.#subtrees.readValuesAhead(rows);
      const damaged = rows.filter((row) => search.check?.(row.key, row.value()) === false);
      if (damaged.length > 0) this.#damage.push(`table ${search.name}: row ${id} of the encrypted store is damaged`);
      search.lost.push(...damaged.map(({ key }) => rangeOfKey(key)));
      search.rowCount += rows.length;
      const span = spanOf(rows.filter((row) => !damaged.includes(row)));
      if (span) search.leaves.push(span);
      return damaged.length === 0 ? search : undefined;
    });
  }

  /** Of a subtree that holds one table. */
  #soundNode(id: number): SoundNode | undefined {
    const node = this.#node(id);
    const table = node?.keys.at(-1)?.charCodeAt(0);
    if (!node || table === undefined) return undefined;
    const inTree = (key: Buffer) => String.fromCharCode(table) + key.toString("latin1");
    if (node.kind === "branch")
      return { kind: "branch", children: () => node.children, childFor: (key) => childFor(node, inTree(key)) };
    const get = (key: Buffer): LeafRow | undefined => {
      const value = node.values[node.keys.indexOf(inTree(key))];
      return value && this.#rowsOf({ kind: "leaf", keys: [inTree(key)], values: [value] }, { id, table })[0];
    };
    return { kind: "leaf", rows: () => this.#rowsOf(node, { id, table }), get };
  }

  #rowsOf({ keys, values }: Leaf, { id, table }: { readonly id: number; readonly table: number }): readonly LeafRow[] {
    return values.flatMap((value, index) => {
      const key = Buffer.from(keys[index] ?? "", "latin1");
      const read = () => ("row" in value ? (this.#read(value.row, this.#rows.all) ?? Buffer.alloc(0)) : value);
      const location = { leaf: id, value: "row" in value ? value.row : undefined };
      return key[0] === table ? [{ key: key.subarray(1), location, value: read }] : [];
    });
  }

  /** A large value has a row of its own, and may look like a leaf. */
  #markValues({ values }: Leaf): void {
    for (const value of values) if ("row" in value) this.#reached.add(value.row);
  }

  #adopt(ranges: readonly LostRange[], orphans: readonly Orphan<undefined>[]): void {
    for (const { id } of ranges.flatMap((range) => leavesWithin(range, orphans))) this.#visit(id, allKeys);
  }

  #findOrphans(onLeaf?: (id: number, leaf: Leaf) => void): readonly Orphan<undefined>[] {
    const [candidates, ids] = [new PageSet(), new PageSet()];
    for (const id of this.#unreachedIn(this.#rows.current)) {
      const node = this.#node(id);
      if (node) candidates.add(id);
      if (node?.kind === "leaf") this.#markValues(node);
    }
    for (const id of candidates.from(0)) if (!this.#reached.has(id)) ids.add(id);
    const childrenOf = (id: number) => {
      const node = this.#node(id);
      return node?.kind === "branch" ? node.children : undefined;
    };
    const leaf = (id: number) => {
      const node = this.#node(id);
      if (node?.kind !== "leaf") return undefined;
      onLeaf?.(id, node);
      const keyAt = (index: number) => Buffer.from(node.keys.at(index) ?? "", "latin1");
      return { first: keyAt(0), last: keyAt(-1), rowCount: node.keys.length, owner: undefined };
    };
    return orphansAmong({ ids, childrenOf, leaf });
  }

  *#unreachedIn(rows: SalvagedTable): Generator<number> {
    const ids = this.#rowNumbers.getOrInsertComputed(rows, () => rowNumbersIn(rows));
    for (const id of ids.from(0)) if (!this.#reached.has(id)) yield id;
  }

  *#unreachedValues(): Generator<UnreachedValue & { readonly at: number }> {
    for (const at of this.#unreachedIn(this.#rows.all)) {
      const key = rowKeyOf(at);
      const { txn, isCurrent } = this.#rows.unproven.get(key.toString("latin1")) ?? { txn: Infinity, isCurrent: true };
      yield { txn, isCurrent, at, read: () => this.#read(at, this.#rows.all) ?? Buffer.alloc(0) };
    }
  }

  *#unreachedLeaves(): Generator<UnreachedLeaf> {
    const leafAt = (id: number): Leaf | undefined => {
      const node = this.#node(id, this.#rows.all);
      return node?.kind === "leaf" ? node : undefined;
    };
    const valueRows = new PageSet();
    for (const { at } of this.#unreachedValues())
      for (const value of leafAt(at)?.values ?? []) if ("row" in value) valueRows.add(value.row);
    const rowsOf = (id: number, table: number) => () => {
      const leaf = leafAt(id);
      return leaf ? this.#rowsOf(leaf, { id, table }) : [];
    };
    for (const { at, txn, isCurrent } of this.#unreachedValues()) {
      const leaf = valueRows.has(at) ? undefined : leafAt(at);
      for (const table of leaf ? tablesIn(leaf) : []) yield { txn, isCurrent, rows: rowsOf(at, table) };
    }
  }

  #node(id: number, rows = this.#rows.current): ReturnType<typeof decodeNode> {
    const bytes = this.#read(id, rows);
    return bytes && decodeNode(bytes);
  }

  #readAhead(ids: readonly number[]): void {
    this.#rows.all.readAhead?.(ids.map(rowKeyOf));
  }

  #read(id: number, rows: SalvagedTable): Buffer | undefined {
    const key = rowKeyOf(id);
    const row = rows.get(key);
    return row && this.#options.cipher.decrypt(key, row);
  }
}

function rowNumbersIn(rows: SalvagedTable): PageSet {
  const ids = new PageSet();
  forEachKey(rows, (key) => {
    const id = rowNumberOf(key);
    if (id !== undefined) ids.add(id);
  });
  return ids;
}

function tablesIn({ keys }: Leaf): readonly number[] {
  return [...new Set(keys.map((key) => key.charCodeAt(0)))];
}

function childFor({ keys, children }: Branch, key: string): number | undefined {
  return children[keys.findLastIndex((lowest, index) => index === 0 || lowest <= key)];
}

/** The part of a range of the tree that belongs to one table, in that table's keys. */
export function partOf({ start, end }: LostRange, table: number): readonly LostRange[] {
  const [first = 0, last = Infinity] = [start[0], end?.[0]];
  if (first > table || last < table) return [];
  return [
    { start: first === table ? start.subarray(1) : allKeys.start, end: last === table ? end?.subarray(1) : undefined },
  ];
}
