/**
 * Finds rows without the tree that led to them, by their checksums.
 *
 * A file is full of earlier versions of its pages, and their rows pass the same checks. Only the list of free pages
 * proves that a page is current. Without that proof, the newest version that is left may have been replaced or deleted
 * by one that the damage has destroyed, so it is kept apart as _unproven_.
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { RowCheck } from "../lmdb/page-cache.js";
import { isLost, type LeafRow, type SalvagedTable } from "./salvaged-table.js";

export interface Age {
  /** The transaction that wrote it. */
  readonly txn: number;
  /** Whether it is certain to belong to the commit that is being read. */
  readonly isCurrent: boolean;
}

export interface UnreachedLeaf extends Age {
  /** Adjacent rows of one table, in order. */
  rows(): readonly LeafRow[];
}

/** A value whose key is unknown. */
export interface UnreachedValue extends Age {
  /** As in `RowLocation.value`. */
  readonly at: number | undefined;
  /** The value, perhaps followed by zeros. */
  read(): Buffer;
}

/** What a store holds outside the intact parts of its trees. Each call reads the file again. */
export interface Unreached {
  leaves(): Iterable<UnreachedLeaf>;
  values(): Iterable<UnreachedValue>;
}

/** The tables of one commit. */
export interface SalvagedTables {
  /** Undefined if the list of tables is lost. */
  readonly tables: ReadonlyMap<string, SalvagedTable> | undefined;
  /** If it is lost: the tables that were recognized by their rows. */
  readonly unlisted?: ReadonlyMap<string, SalvagedTable>;
  /** What was found wrong, for people. */
  readonly damage: readonly string[];
  readonly unreached: Unreached;
}

/** By key in Latin-1. */
export type FoundRows = ReadonlyMap<string, LeafRow & Age>;

/** A row that is described elsewhere, so that any copy of its value will do. */
export interface WantedRow {
  readonly key: Buffer;
  readonly bytes: number;
  readonly sha256: Uint8Array;
}

/** The newest version of each row that a table has lost. @param check must fail for the rows of all other tables */
export function findRows(
  table: SalvagedTable,
  leaves: Iterable<UnreachedLeaf>,
  check: RowCheck,
): { readonly current: FoundRows; readonly unproven: FoundRows } {
  const found = new Map<string, LeafRow & Age>();
  const spans: (Age & { readonly first: string; readonly last: string })[] = [];
  const readerOf = valueReaders();
  for (const leaf of table.lost.length > 0 ? leaves : []) {
    const age = { txn: leaf.txn, isCurrent: leaf.isCurrent };
    const names: string[] = [];
    for (const [index, row] of leaf.rows().entries()) {
      if (!isLost(table, row.key) || !check(row.key, row.value())) continue;
      const name = row.key.toString("latin1");
      const other = found.get(name);
      names.push(name);
      if (other && !isNewer(age, other)) continue;
      found.set(name, { ...age, key: Buffer.from(row.key), location: row.location, value: readerOf(leaf, index) });
    }
    const [first, last] = [names[0], names.at(-1)];
    if (first && last) spans.push({ ...age, first, last });
  }

  // A newer leaf with rows on both sides of a key shows that its row was deleted.
  spans.sort((a, b) => (a.first < b.first ? 1 : -1));
  const [current, unproven] = [new Map<string, LeafRow & Age>(), new Map<string, LeafRow & Age>()];
  let around: typeof spans = [];
  for (const [name, row] of [...found].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const begun = spans.splice(spans.findLastIndex(({ first }) => first > name) + 1);
    around = [...around, ...begun].filter(({ last }) => last >= name);
    if (!around.some((span) => isNewer(span, row))) (row.isCurrent ? current : unproven).set(name, row);
  }
  return { current, unproven };
}

/** Finds rows by the hashes of their values. Each value is used once. */
export function findValues(wanted: Iterable<WantedRow>, values: Iterable<UnreachedValue>): Map<string, LeafRow> {
  const keysByHash = new Map<string, Buffer[]>();
  const lengths = new Set<number>();
  for (const { key, bytes, sha256 } of wanted) {
    const hash = Buffer.from(sha256).toString("base64");
    const keys = keysByHash.getOrInsert(hash, []);
    keys.push(Buffer.from(key));
    lengths.add(bytes);
  }
  const found = new Map<string, LeafRow>();
  for (const value of lengths.size > 0 ? values : []) {
    const padded = value.read();
    const hash = createHash("sha256");
    for (let [hashed, length] = [0, lengthWithoutZeros(padded)]; length <= padded.length; length += 1) {
      if (!lengths.has(length)) continue;
      const key = keysByHash.get(hash.update(padded.subarray(hashed, length)).copy().digest("base64"))?.pop();
      hashed = length;
      if (!key) continue;
      found.set(key.toString("latin1"), rowOfValue(key, value, length));
      break;
    }
  }
  return found;
}

export function rowOfValue(key: Buffer, value: UnreachedValue, length: number): LeafRow {
  return { key, location: { value: value.at }, value: () => value.read().subarray(0, length) };
}

export function lengthWithoutZeros(padded: Buffer): number {
  let length = padded.length;
  while (padded[length - 1] === 0) length -= 1;
  return length;
}

/** Makes functions that read a value again when it is needed, so that only keys have to fit into memory. */
export function valueReaders(): (leaf: UnreachedLeaf, index: number) => () => Buffer {
  let recent: { readonly leaf: UnreachedLeaf; readonly rows: readonly LeafRow[] } | undefined;
  return (leaf, index) => () => {
    if (recent?.leaf !== leaf) recent = { leaf, rows: leaf.rows() };
    // A failing disk may not return a page twice. An empty value passes no check.
    return recent.rows[index]?.value() ?? Buffer.alloc(0);
  };
}

function isNewer(a: Age, b: Age): boolean {
  return a.isCurrent === b.isCurrent ? a.txn > b.txn : a.isCurrent;
}
