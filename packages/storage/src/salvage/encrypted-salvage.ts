/**
 * Reads what is left of an encrypted store's own tree, from the rows that were salvaged below it. Its nodes are
 * rewritten in place, so there are no outdated ones: each leaf that no branch leads to belongs under a lost branch.
 */
import { Buffer } from "node:buffer";
import type { RowCipher } from "../encryption/row-cipher.js";
import { decodeNode, type Leaf } from "../tree/tree-node.js";
import { decodeRoot, rootRow, rowKeyBytes, rowKeyOf, rowNumberOf, type TableState } from "../tree/tree-root.js";
import {
  allKeys,
  leafOf,
  type LeafRow,
  leavesWithin,
  type LostRange,
  rangeOfKey,
  type RowChecks,
  type SalvagedLeaf,
  type SalvagedTable,
  tableOfLeaves,
  withRows,
} from "./salvaged-table.js";
import {
  type Age,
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
  readonly leaves: SalvagedLeaf[];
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

export function salvageEncrypted(rows: EncryptedRows, cipher: RowCipher, rowChecks: RowChecks): SalvagedTables {
  return new EncryptedSalvage(rows, cipher, rowChecks).run();
}

class EncryptedSalvage {
  readonly #rows: EncryptedRows;
  readonly #cipher: RowCipher;
  readonly #rowChecks: RowChecks;
  readonly #searches = new Map<number, TableSearch>();
  readonly #reached = new Set([rootRow]);
  /** In keys of the tree, which begin with the number of their table. */
  readonly #lostNodes: LostRange[] = [];
  readonly #damage: string[] = [];

  constructor(rows: EncryptedRows, cipher: RowCipher, rowChecks: RowChecks) {
    this.#rows = rows;
    this.#cipher = cipher;
    this.#rowChecks = rowChecks;
  }

  run(): SalvagedTables {
    const unreached = { leaves: () => this.#unreachedLeaves(), values: () => this.#unreachedValues() };
    const bytes = this.#read(rootRow, this.#rows.current);
    const root = bytes && decodeRoot(bytes);
    if (!root) return { tables: undefined, damage: ["the first row of the encrypted store is damaged"], unreached };
    for (const [name, state] of root.tables)
      this.#searches.set(state.number, { ...state, name, leaves: [], lost: [], rowCount: 0 });
    if (root.treeState.root !== 0) this.#visit(root.treeState.root, allKeys);
    if (this.#lostNodes.length > 0) this.#adoptOrphans();
    const tables = [...this.#searches.values()].map(({ name, number, count, rowCount, leaves, lost }) => {
      const missing = rowCount === count ? [] : this.#lostNodes.flatMap((range) => partOf(range, number));
      return [name, tableOfLeaves(leaves, [...lost, ...missing])] as const;
    });
    return { tables: new Map(tables), damage: this.#damage, unreached };
  }

  #visit(id: number, range: LostRange): void {
    const node = this.#node(id);
    if (node) this.#reached.add(id);
    if (!node) {
      this.#damage.push(`row ${id} of the encrypted store is damaged or missing`);
      this.#lostNodes.push(range);
    } else if (node.kind === "leaf") this.#addLeaf(id, node);
    else {
      const keys = node.keys.map((key) => Buffer.from(key, "latin1"));
      for (const [index, child] of node.children.entries())
        this.#visit(child, { start: (index > 0 && keys[index]) || range.start, end: keys[index + 1] ?? range.end });
    }
  }

  #addLeaf(id: number, node: Leaf): void {
    this.#markValues(node);
    for (const number of new Set(node.keys.map((key) => key.charCodeAt(0)))) {
      const search = this.#searches.get(number);
      if (!search) continue;
      const check = this.#rowChecks[search.name];
      const rows = this.#rowsOf(node, { id, table: number });
      const damaged = rows.filter((row) => check && !check(row.key, row.value())).map(({ key }) => key);
      if (damaged.length > 0) this.#damage.push(`table ${search.name}: row ${id} of the encrypted store is damaged`);
      search.lost.push(...damaged.map(rangeOfKey));
      search.rowCount += rows.length;
      const intactOf = (all: readonly LeafRow[]) => all.filter(({ key }) => !damaged.some((bad) => bad.equals(key)));
      const leaf = leafOf(intactOf(rows), () => {
        const again = this.#node(id);
        return again?.kind === "leaf" ? intactOf(this.#rowsOf(again, { id, table: number })) : [];
      });
      if (leaf) search.leaves.push(leaf);
    }
  }

  #rowsOf({ keys, values }: Leaf, { id, table }: { readonly id: number; readonly table: number }): readonly LeafRow[] {
    return values.flatMap((value, index) => {
      const key = Buffer.from(keys[index] ?? "", "latin1");
      const read = () => ("row" in value ? (this.#read(value.row, this.#rows.all) ?? Buffer.alloc(0)) : value);
      const place = { leaf: id, value: "row" in value ? value.row : undefined };
      return key[0] === table ? [{ key: key.subarray(1), place, value: read }] : [];
    });
  }

  /** A large value has a row of its own, and may look like a leaf. */
  #markValues({ values }: Leaf): void {
    for (const value of values) if ("row" in value) this.#reached.add(value.row);
  }

  #adoptOrphans(): void {
    const found: { readonly id: number; readonly first: Buffer; readonly last: Buffer }[] = [];
    for (const { key } of this.#rows.current.rows()) {
      const id = rowNumberOf(key);
      const node = id === undefined || this.#reached.has(id) ? undefined : this.#node(id);
      if (id === undefined || node?.kind !== "leaf") continue;
      this.#markValues(node);
      const [first = "", last = ""] = [node.keys[0], node.keys.at(-1)];
      found.push({ id, first: Buffer.from(first, "latin1"), last: Buffer.from(last, "latin1") });
    }
    const orphans = found.filter(({ id }) => !this.#reached.has(id));
    for (const { id } of this.#lostNodes.flatMap((range) => leavesWithin(range, orphans))) this.#visit(id, allKeys);
  }

  *#unreachedValues(): Generator<UnreachedValue & { readonly at: number }> {
    for (const { key } of this.#rows.all.rows()) {
      const at = rowNumberOf(key);
      if (at === undefined || this.#reached.has(at)) continue;
      const { txn, isCurrent } = this.#rows.unproven.get(key.toString("latin1")) ?? { txn: Infinity, isCurrent: true };
      yield { txn, isCurrent, at, read: () => this.#read(at, this.#rows.all) ?? Buffer.alloc(0) };
    }
  }

  *#unreachedLeaves(): Generator<UnreachedLeaf> {
    const found: (Age & { readonly id: number; readonly table: number })[] = [];
    const valueRows = new Set<number>();
    for (const { at: id, txn, isCurrent } of this.#unreachedValues()) {
      const node = this.#node(id, this.#rows.all);
      if (node?.kind !== "leaf") continue;
      for (const value of node.values) if ("row" in value) valueRows.add(value.row);
      for (const table of new Set(node.keys.map((key) => key.charCodeAt(0)))) found.push({ id, table, txn, isCurrent });
    }
    for (const leaf of found.filter(({ id }) => !valueRows.has(id))) {
      const rows = () => {
        const node = this.#node(leaf.id, this.#rows.all);
        return node?.kind === "leaf" ? this.#rowsOf(node, leaf) : [];
      };
      yield { ...leaf, rows };
    }
  }

  #node(id: number, rows = this.#rows.current): ReturnType<typeof decodeNode> {
    const bytes = this.#read(id, rows);
    return bytes && decodeNode(bytes);
  }

  #read(id: number, rows: SalvagedTable): Buffer | undefined {
    const key = rowKeyOf(id);
    const row = rows.get(key);
    return row && this.#cipher.decrypt(key, row);
  }
}

/** The part of a range of the tree that belongs to one table, in that table's keys. */
function partOf({ start, end }: LostRange, table: number): readonly LostRange[] {
  const [first = 0, last = Infinity] = [start[0], end?.[0]];
  if (first > table || last < table) return [];
  return [
    { start: first === table ? start.subarray(1) : allKeys.start, end: last === table ? end?.subarray(1) : undefined },
  ];
}
