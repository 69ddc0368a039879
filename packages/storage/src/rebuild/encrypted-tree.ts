/** Makes a new tree for a damaged encrypted store, which shares the rows that hold sound leaves and values. */
import type { Buffer } from "node:buffer";
import type { RowCipher } from "../encryption/row-cipher.js";
import { PageSet } from "../lmdb/page-set.js";
import type { SalvagedTable } from "../salvage/salvaged-table.js";
import { splitNode } from "../tree/node-change.js";
import { decodeNode, encodeNode, type ExternalValue, type TreeNode } from "../tree/tree-node.js";
import {
  decodeRoot,
  encodeRoot,
  rootRow,
  rowKeyOf,
  rowNumberOf,
  rowsTable,
  type TableState,
} from "../tree/tree-root.js";
import { branchOf, type Child, inlineValueBytesMax, nodeBytesMax } from "../tree/tree-update.js";
import { BranchBuilder } from "./branch-builder.js";
import { type DamagedTree, type Part, partsOfTables, type PlacedWrite, type Row } from "./shared-leaves.js";

/**
 * @param rows what is left of the rows that hold the damaged tree
 * @returns all rows of the new one
 */
export function encryptedWrites(
  writes: Iterable<PlacedWrite>,
  rows: SalvagedTable,
  cipher: RowCipher,
): Iterable<PlacedWrite> {
  return new TreeWriter(rows, cipher).run(writes);
}

class TreeWriter implements DamagedTree<ExternalValue> {
  readonly #rows: SalvagedTable;
  readonly #cipher: RowCipher;
  /** A shared leaf has its table's number in its keys, so that table must keep it. */
  readonly #tableNumbers = new Map<string, number>();
  readonly #claimed = new PageSet();
  readonly #used = new PageSet();
  readonly #added: PlacedWrite[] = [];
  #nextRow: number;

  constructor(rows: SalvagedTable, cipher: RowCipher) {
    this.#rows = rows;
    this.#cipher = cipher;
    // Free pages still hold old rows, so their numbers should not be used again.
    const root = this.#read(rootRow);
    this.#nextRow = (root && decodeRoot(root)?.treeState.nextRow) ?? rootRow + 1;
  }

  *run(writes: Iterable<PlacedWrite>): Generator<PlacedWrite> {
    const parts = partsOfTables(this.#noting(writes), this);
    const tables = new Map<string, TableState>();
    const builder = new BranchBuilder((children) => this.#addNodes(branchOf(children)));
    for (const [index, name] of this.#namesInOrder([...parts.keys()]).entries()) {
      const state = { number: index + 1, count: 0 };
      for (const part of parts.get(name) ?? []) {
        state.count += part.rows.length;
        for (const leaf of this.#leavesOf(part, String.fromCharCode(state.number))) builder.add(leaf);
        yield* this.#added.splice(0);
      }
      tables.set(name, state);
    }
    const { root = 0 } = builder.finish();
    this.#add(encodeRoot({ treeState: { root, nextRow: this.#nextRow }, tables }), rootRow);
    for (const row of this.#rows.rows())
      if (this.#used.has(rowNumberOf(row.key) ?? rootRow)) yield { table: rowsTable, ...row };
    yield* this.#added;
  }

  rowsOf(leaf: number): readonly Row<ExternalValue>[] | undefined {
    const node = this.#node(leaf);
    if (node?.kind !== "leaf") return undefined;
    return node.values.map((value, index) => ({ key: node.keys[index]?.slice(1) ?? "", value }));
  }

  share(row: number): ExternalValue | undefined {
    if (this.#claimed.has(row) || !this.#read(row)) return undefined;
    this.#claimed.add(row);
    return { row };
  }

  /** Notes the numbers of tables and rows that may stay in use. */
  *#noting(writes: Iterable<PlacedWrite>): Generator<PlacedWrite> {
    for (const write of writes) {
      const { leaf, value = rootRow } = write.location ?? {};
      this.#nextRow = Math.max(this.#nextRow, (leaf ?? rootRow) + 1, value + 1);
      const node = leaf === undefined || this.#tableNumbers.has(write.table) ? undefined : this.#node(leaf);
      const [number, ...others] = new Set(node?.keys.map((key) => key.charCodeAt(0)));
      if (number !== undefined && others.length === 0) this.#tableNumbers.set(write.table, number);
      yield write;
    }
  }

  /** The numbers must have no gaps, since the next table gets its own by counting. */
  #namesInOrder(names: readonly string[]): readonly string[] {
    const fixed = new Map([...this.#tableNumbers].map(([name, number]) => [number, name]));
    const others = names.filter((name) => !this.#tableNumbers.has(name));
    const length = Math.max(names.length, ...fixed.keys());
    return Array.from({ length }, (_, index) => fixed.get(index + 1) ?? others.pop() ?? `unused-${index + 1}`);
  }

  #leavesOf(part: Part<ExternalValue>, prefix: string): readonly Child[] {
    const keys = part.rows.map(({ key }) => prefix + key);
    for (const { value } of part.rows) if ("row" in value) this.#used.add(value.row);
    if (part.kind === "leaf") {
      this.#used.add(part.leaf);
      return [{ key: keys[0] ?? "", id: part.leaf }];
    }
    const values = part.rows.map(({ value }) =>
      "row" in value || value.length <= inlineValueBytesMax ? value : { row: this.#add(value) },
    );
    return this.#addNodes({ kind: "leaf", keys, values });
  }

  #addNodes(node: TreeNode): Child[] {
    return splitNode(node, nodeBytesMax).map((part) => ({ key: part.keys[0] ?? "", id: this.#add(encodeNode(part)) }));
  }

  #add(bytes: Buffer, id = this.#nextRow++): number {
    const key = rowKeyOf(id);
    this.#added.push({ table: rowsTable, key, value: this.#cipher.encrypt(key, bytes), isFinal: true });
    return id;
  }

  #node(id: number): TreeNode | undefined {
    const bytes = this.#read(id);
    return bytes && decodeNode(bytes);
  }

  #read(id: number): Buffer | undefined {
    const row = this.#rows.get(rowKeyOf(id));
    return row && this.#cipher.decryptIntact(rowKeyOf(id), row);
  }
}
