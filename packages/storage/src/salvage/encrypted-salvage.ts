/**
 * Reads what is left of an encrypted store's own tree, from the rows that were salvaged below it. Its nodes are
 * rewritten in place, so there are no outdated ones: each leaf that no branch leads to belongs under a lost branch.
 */
import { Buffer } from "node:buffer";
import type { RowCipher } from "../encryption/row-cipher.js";
import { decodeNode, type Leaf } from "../tree/tree-node.js";
import { decodeRoot, rootRow, rowKeyOf, rowNumberOf, type TableState } from "../tree/tree-root.js";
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
  type SalvagedTables,
  tableOfLeaves,
} from "./salvaged-table.js";

interface TableSearch extends TableState {
  readonly name: string;
  readonly leaves: SalvagedLeaf[];
  readonly lost: LostRange[];
  rowCount: number;
}

export function salvageEncrypted(rows: SalvagedTable, cipher: RowCipher, rowChecks: RowChecks): SalvagedTables {
  return new EncryptedSalvage(rows, cipher, rowChecks).run();
}

class EncryptedSalvage {
  readonly #rows: SalvagedTable;
  readonly #cipher: RowCipher;
  readonly #rowChecks: RowChecks;
  readonly #searches = new Map<number, TableSearch>();
  readonly #reached = new Set([rootRow]);
  /** In keys of the tree, which begin with the number of their table. */
  readonly #lostNodes: LostRange[] = [];
  readonly #damage: string[] = [];

  constructor(rows: SalvagedTable, cipher: RowCipher, rowChecks: RowChecks) {
    this.#rows = rows;
    this.#cipher = cipher;
    this.#rowChecks = rowChecks;
  }

  run(): SalvagedTables {
    const bytes = this.#read(rootRow);
    const root = bytes && decodeRoot(bytes);
    if (!root) return { tables: undefined, damage: ["the first row of the encrypted store is damaged"] };
    for (const [name, state] of root.tables)
      this.#searches.set(state.number, { ...state, name, leaves: [], lost: [], rowCount: 0 });
    if (root.treeState.root !== 0) this.#visit(root.treeState.root, allKeys);
    if (this.#lostNodes.length > 0) this.#adoptOrphans();
    const tables = [...this.#searches.values()].map(({ name, number, count, rowCount, leaves, lost }) => {
      const missing = rowCount === count ? [] : this.#lostNodes.flatMap((range) => partOf(range, number));
      return [name, tableOfLeaves(leaves, [...lost, ...missing])] as const;
    });
    return { tables: new Map(tables), damage: this.#damage };
  }

  #visit(id: number, range: LostRange): void {
    const node = this.#node(id);
    this.#reached.add(id);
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
      const rows = this.#rowsOf(node, number);
      const damaged = rows.filter((row) => check && !check(row.key, row.value())).map(({ key }) => key);
      if (damaged.length > 0) this.#damage.push(`table ${search.name}: row ${id} of the encrypted store is damaged`);
      search.lost.push(...damaged.map(rangeOfKey));
      search.rowCount += rows.length;
      const intactOf = (all: readonly LeafRow[]) => all.filter(({ key }) => !damaged.some((bad) => bad.equals(key)));
      const leaf = leafOf(intactOf(rows), () => {
        const again = this.#node(id);
        return again?.kind === "leaf" ? intactOf(this.#rowsOf(again, number)) : [];
      });
      if (leaf) search.leaves.push(leaf);
    }
  }

  #rowsOf({ keys, values }: Leaf, table: number): readonly LeafRow[] {
    return values.flatMap((value, index) => {
      const key = Buffer.from(keys[index] ?? "", "latin1");
      const read = () => ("row" in value ? (this.#read(value.row) ?? Buffer.alloc(0)) : value);
      return key[0] === table ? [{ key: key.subarray(1), value: read }] : [];
    });
  }

  /** A large value has a row of its own, and may look like a leaf. */
  #markValues({ values }: Leaf): void {
    for (const value of values) if ("row" in value) this.#reached.add(value.row);
  }

  #adoptOrphans(): void {
    const found: { readonly id: number; readonly first: Buffer; readonly last: Buffer }[] = [];
    for (const { key } of this.#rows.rows()) {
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

  #node(id: number): ReturnType<typeof decodeNode> {
    const bytes = this.#read(id);
    return bytes && decodeNode(bytes);
  }

  #read(id: number): Buffer | undefined {
    const key = rowKeyOf(id);
    const row = this.#rows.get(key);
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
