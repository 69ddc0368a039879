/** Works out which leaves and large values a rebuilt store can share with the damaged one, instead of copying them. */
import { Buffer } from "node:buffer";
import { assert } from "@quorumfs/core";
import type { RowLocation } from "../salvage/salvaged-table.js";

/** Adjacent rows that need new leaves are collected up to this number, so that they fill them. */
const pendingRowsMax = 1024;

export interface PlacedWrite {
  readonly table: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  /** Set if this is an unchanged row of the damaged store. Such rows come in order, and before other writes of their key. */
  readonly location?: RowLocation | undefined;
  /** Set if no later write has this key, so that a large value can be stored at once. */
  readonly isFinal?: boolean;
}

/** `Shared` refers to a large value that stays where it is. */
export interface Row<Shared> {
  /** In Latin-1. */
  readonly key: string;
  readonly value: Buffer | Shared;
}

/** A table is a sequence of shared leaves, and of rows that need new ones. */
export type Part<Shared> =
  | { readonly kind: "leaf"; readonly leaf: number; readonly rows: readonly Row<Shared>[] }
  | { readonly kind: "rows"; readonly rows: readonly Row<Shared>[] };

/** The first two methods return undefined for what is not sound. */
export interface DamagedTree<Shared> {
  rowsOf(leaf: number): readonly Row<Shared>[] | undefined;
  share(at: number, value: Uint8Array): Shared | undefined;
  /** Moves a large value out of memory. */
  store?(row: Row<Shared>): Row<Shared>;
}

interface TableDraft<Shared> {
  readonly leaves: number[];
  /** By index in `leaves`, if only some of its rows are kept: a bit for each of those. */
  readonly kept: Map<number, bigint>;
  readonly others: Map<string, Buffer | Shared | undefined>;
  /** The rows so far of the leaf that the last write came from. */
  run: { readonly leaf: number; readonly rows: Row<Shared>[] } | undefined;
}

/** @returns the parts of each table in key order. Only rows that no sound leaf has are held in memory */
export function partsOfTables<Shared>(
  writes: Iterable<PlacedWrite>,
  tree: DamagedTree<Shared>,
): ReadonlyMap<string, Iterable<Part<Shared>>> {
  const drafts = new Map<string, TableDraft<Shared>>();
  const endRun = (draft: TableDraft<Shared>): void => {
    const { run, leaves, kept, others } = draft;
    if (!run) return;
    const stored = tree.rowsOf(run.leaf) ?? [];
    const isWhole = stored.length === run.rows.length;
    const bits = isWhole ? undefined : bitsOf(run.rows, stored);
    if (bits !== undefined) kept.set(leaves.length, bits);
    if (isWhole || bits !== undefined) leaves.push(run.leaf);
    else for (const { key, value } of run.rows) others.set(key, value);
    draft.run = undefined;
  };
  for (const { table, key: keyBytes, value: bytes, location = {}, isFinal } of writes) {
    const draft: TableDraft<Shared> = drafts.getOrInsertComputed(table, () => ({
      leaves: [],
      kept: new Map(),
      others: new Map(),
      run: undefined,
    }));
    const key = Buffer.from(keyBytes).toString("latin1");
    const shared = bytes && location.value !== undefined ? tree.share(location.value, bytes) : undefined;
    const value = shared ?? (bytes && Buffer.from(bytes));
    const leaf = shared || location.value === undefined ? location.leaf : undefined;
    if (leaf !== draft.run?.leaf) endRun(draft);
    if (isFinal && value && tree.store) draft.others.set(key, tree.store({ key, value }).value);
    else if (leaf === undefined || !value) draft.others.set(key, value);
    else (draft.run ??= { leaf, rows: [] }).rows.push({ key, value });
  }
  for (const draft of drafts.values()) endRun(draft);
  return new Map([...drafts].map(([name, draft]) => [name, partsOf(draft, tree)]));
}

/** @returns undefined unless each row is in the leaf once. An encrypted leaf can have one key in several tables */
function bitsOf<Shared>(rows: readonly Row<Shared>[], leaf: readonly Row<Shared>[]): bigint | undefined {
  const keys = new Set(rows.map(({ key }) => key));
  const indexes = leaf.flatMap(({ key }, index) => (keys.has(key) ? [index] : []));
  return indexes.length === rows.length ? indexes.reduce((bits, index) => bits | (1n << BigInt(index)), 0n) : undefined;
}

function* partsOf<Shared>(
  { leaves, kept, others }: TableDraft<Shared>,
  tree: DamagedTree<Shared>,
): Generator<Part<Shared>> {
  const descending = [...others.keys()].sort().reverse();
  const takeUntil = (isEnd: (key: string) => boolean) => descending.splice(descending.findLastIndex(isEnd) + 1);
  const changed = (rows: readonly Row<Shared>[], keys: readonly string[]): Row<Shared>[] => {
    const added = keys.flatMap((key) => {
      const value = others.get(key);
      return value ? [{ key, value }] : [];
    });
    const all = [...rows.filter(({ key }) => !others.has(key)), ...added];
    return all.sort((a, b) => (a.key < b.key ? -1 : 1));
  };
  let pending: Row<Shared>[] = [];
  for (const [position, leaf] of leaves.entries()) {
    const bits = kept.get(position);
    const rows = tree.rowsOf(leaf)?.filter((_, index) => bits === undefined || ((bits >> BigInt(index)) & 1n) === 1n);
    if (!rows) throw new Error(`leaf ${leaf} has become unreadable`);
    const [first, last] = [rows[0], rows.at(-1)];
    assert(first !== undefined && last !== undefined, "a shared leaf has rows");
    const [before, within] = [takeUntil((key) => key >= first.key), takeUntil((key) => key > last.key)];
    pending = pending.concat(changed([], before));
    const isShared = within.length === 0 && bits === undefined;
    if (!isShared) pending.push(...changed(rows, within));
    if (isShared || pending.length >= pendingRowsMax) yield { kind: "rows", rows: pending.splice(0) };
    if (isShared) yield { kind: "leaf", leaf, rows };
  }
  yield { kind: "rows", rows: pending.concat(changed([], descending)) };
}
