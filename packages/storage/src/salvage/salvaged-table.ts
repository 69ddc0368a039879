/** What can be read of one table of a damaged store, and the parts from which both kinds of tree assemble that. */
import { Buffer } from "node:buffer";
import { bisect } from "@quorumfs/core";
import type { RowCheck } from "../lmdb/page-cache.js";
import type { PageRun } from "../lmdb/page-set.js";

/** How many values are asked for at once. Each has up to 128 KiB, or rarely 1 MiB. */
const rowsAhead = 64;

/** Where a row is stored: in which pages or, in an encrypted store, in which rows of its tree. */
export interface RowLocation {
  readonly leaf?: number | undefined;
  /** Set if the value is too large for its leaf. */
  readonly value?: number | undefined;
}

export interface SalvagedRow {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly location?: RowLocation | undefined;
}

/** The keys from `start` (inclusive; empty for the lowest) to `end` (exclusive; undefined for no limit). */
export interface LostRange {
  readonly start: Buffer;
  readonly end: Buffer | undefined;
}

type KeyFilter = (key: Buffer) => boolean;

export interface SalvagedTable {
  /**
   * In key order. If the table has a row check, each has passed it; otherwise the caller must verify the values.
   *
   * @param isWanted called once for each row; the values of the others are not read
   */
  rows(isWanted?: KeyFilter): Iterable<SalvagedRow>;
  get(key: Uint8Array): Buffer | undefined;
  /** A hint that these keys will be looked up soon. */
  readonly readAhead?: ((keys: readonly Buffer[]) => void) | undefined;
  /**
   * Sorted and disjoint. A key in one of these that has no row may have had one. A row within a range is as good as any
   * other. If the key of a lost row is known, its range holds that key alone; see {@link soleKeyOf}.
   */
  readonly lost: readonly LostRange[];
}

export type RowChecks = Readonly<Record<string, RowCheck>>;

/** A row whose value is read only when it is needed. */
export interface LeafRow {
  readonly key: Buffer;
  readonly location?: RowLocation | undefined;
  /** The pages of a value that LMDB keeps outside its leaf. */
  readonly overflow?: PageRun;
  value(): Buffer;
}

/** Both are inclusive. */
export interface KeySpan {
  readonly first: Buffer;
  readonly last: Buffer;
}

/** Adjacent rows: what is left of a leaf, or a whole subtree. */
export interface SalvagedSpan extends KeySpan {
  /** The top node, if it is a subtree. */
  readonly node?: number;
  rows(): Iterable<LeafRow>;
  get(key: Buffer): LeafRow | undefined;
}

/** Starts the reads that will soon be needed, so that the disk gets many at once. */
export interface TableReadAhead {
  readValuesAhead(rows: readonly LeafRow[]): void;
  readKeysAhead(lookups: readonly Lookup[]): void;
}

/** The way to a key, which has got as far as a node. */
export interface Lookup {
  readonly key: Buffer;
  readonly node: number | undefined;
}

export const allKeys: LostRange = { start: Buffer.alloc(0), end: undefined };

export const lostTable: SalvagedTable = { lost: [allKeys], rows: () => [], get: () => undefined };

export function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.of(0)]);
}

export function rangeOfKey(key: Buffer): LostRange {
  return { start: Buffer.from(key), end: keyAfter(key) };
}

/** The key of a range that holds only one. */
export function soleKeyOf({ start, end }: LostRange): Buffer | undefined {
  return end?.equals(keyAfter(start)) ? start : undefined;
}

export function isInRange(key: Uint8Array, { start, end }: LostRange): boolean {
  return Buffer.compare(start, key) <= 0 && (!end || Buffer.compare(key, end) < 0);
}

/** Reads no value. */
export function forEachKey(table: SalvagedTable, action: (key: Buffer) => void): void {
  const noRows = table.rows((key) => {
    action(key);
    return false;
  });
  Array.from(noRows);
}

/** Whether a table has no row under this key, but may have had one. */
export function isLost(table: SalvagedTable, key: Uint8Array): boolean {
  const { lost } = table;
  const at = bisect(lost.length, (one) => (lost[one]?.end?.compare(key) ?? 1) <= 0);
  const range = lost[at];
  return range !== undefined && isInRange(key, range) && !table.get(key);
}

/** Sorts ranges, and joins those that overlap. Ranges that only touch stay apart, so that no name is lost. */
export function joinedRanges(ranges: readonly LostRange[]): readonly LostRange[] {
  const joined: LostRange[] = [];
  for (const range of [...ranges].sort((a, b) => Buffer.compare(a.start, b.start))) {
    if (range.end && Buffer.compare(range.start, range.end) >= 0) continue;
    const last = joined.at(-1);
    if (!last || !isInRange(range.start, last)) joined.push(range);
    else if (last.end && isInRange(last.end, range)) joined[joined.length - 1] = { start: last.start, end: range.end };
  }
  return joined;
}

/** @returns undefined if there are no rows */
export function spanOf(rows: readonly LeafRow[]): SalvagedSpan | undefined {
  const [first, last] = [rows[0], rows.at(-1)];
  const get = (key: Buffer) => rows.find((row) => row.key.equals(key));
  return first && last && { first: Buffer.from(first.key), last: Buffer.from(last.key), rows: () => rows, get };
}

/** The leaves that lie within the range of a lost branch. None if two overlap, since one of them would be outdated. */
export function leavesWithin<Leaf extends KeySpan>(range: LostRange, candidates: readonly Leaf[]): readonly Leaf[] {
  const leaves = candidates.filter(({ first, last }) => isInRange(first, range) && isInRange(last, range));
  leaves.sort((a, b) => Buffer.compare(a.first, b.first));
  const overlaps = leaves.some(({ last }, index) => (leaves[index + 1]?.first.compare(last) ?? 1) <= 0);
  return overlaps ? [] : leaves;
}

export function tableOfLeaves(
  unsorted: readonly SalvagedSpan[],
  lost: readonly LostRange[],
  ahead?: TableReadAhead,
): SalvagedTable {
  const leaves = [...unsorted].sort((a, b) => Buffer.compare(a.first, b.first));
  const leafFor = (key: Uint8Array): SalvagedSpan | undefined => {
    const at = bisect(leaves.length, (one) => (leaves[one]?.last.compare(key) ?? 0) < 0);
    return leaves[at];
  };
  function* withValues(rows: readonly LeafRow[]): Generator<SalvagedRow> {
    ahead?.readValuesAhead(rows);
    for (const row of rows) yield { key: row.key, value: row.value(), location: row.location };
  }
  return {
    lost: joinedRanges(lost),
    *rows(isWanted = () => true) {
      const next: LeafRow[] = [];
      for (const leaf of leaves)
        for (const row of leaf.rows())
          if (isWanted(row.key) && next.push(row) === rowsAhead) yield* withValues(next.splice(0));
      yield* withValues(next);
    },
    get: (key) => leafFor(key)?.get(Buffer.from(key))?.value(),
    readAhead: ahead && ((keys) => ahead.readKeysAhead(keys.map((key) => ({ key, node: leafFor(key)?.node })))),
  };
}

export function withLost(table: SalvagedTable, range: LostRange): SalvagedTable {
  const key = soleKeyOf(range);
  return key && table.get(key) ? table : { ...table, lost: joinedRanges([...table.lost, range]) };
}

/** @param changes newer values by key in Latin-1; undefined removes the row */
export function withChanges(table: SalvagedTable, changes: ReadonlyMap<string, Buffer | undefined>): SalvagedTable {
  return withRows(table, new Map([...changes].map(([name, value]) => [name, value && { value: () => value }])));
}

/** Like {@link withChanges}, for values that are read only when they are needed. */
export function withRows(
  table: SalvagedTable,
  changes: ReadonlyMap<string, Omit<LeafRow, "key"> | undefined>,
): SalvagedTable {
  if (changes.size === 0) return table;
  const nameOf = (key: Uint8Array): string => Buffer.from(key).toString("latin1");
  const names = [...changes.keys()].sort();
  function* changed(from: number, to: number, isWanted: KeyFilter): Generator<SalvagedRow> {
    for (const name of names.slice(from, to)) {
      const [row, key] = [changes.get(name), Buffer.from(name, "latin1")];
      if (row && isWanted(key)) yield { key, value: row.value(), location: row.location };
    }
  }
  return {
    lost: table.lost.filter((range) => !soleKeyOf(range) || !changes.has(nameOf(range.start))),
    readAhead: table.readAhead,
    get: (key) => (changes.has(nameOf(key)) ? changes.get(nameOf(key))?.value() : table.get(key)),
    *rows(isWanted = () => true) {
      let next = 0;
      for (const row of table.rows((key) => !changes.has(nameOf(key)) && isWanted(key))) {
        const [name, from] = [nameOf(row.key), next];
        while (next < names.length && (names[next] ?? "") <= name) next += 1;
        yield* changed(from, next, isWanted);
        yield row;
      }
      yield* changed(next, names.length, isWanted);
    },
  };
}
