/** Works out which leaves and large values a rebuilt store can share with the damaged one, instead of copying them. */
import { Buffer } from "node:buffer";
import { assert } from "@quorumfs/core";
import type { Place } from "../salvage/salvaged-table.js";

export interface PlacedWrite {
  readonly table: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  /** Set if this is an unchanged row of the damaged store. Such rows come in order, and before other writes of their key. */
  readonly place?: Place | undefined;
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

/** Both methods return undefined for what is not sound. */
export interface DamagedTree<Shared> {
  rowsOf(leaf: number): readonly Row<Shared>[] | undefined;
  share(at: number, value: Uint8Array): Shared | undefined;
}

interface TableDraft<Shared> {
  readonly leaves: number[];
  readonly others: Map<string, Buffer | Shared | undefined>;
  /** The rows so far of the leaf that the last write came from. */
  run: { readonly leaf: number; readonly rows: Row<Shared>[] } | undefined;
}

/** @returns the parts of each table in key order. Only rows that need new leaves are held in memory */
export function partsOfTables<Shared>(
  writes: Iterable<PlacedWrite>,
  tree: DamagedTree<Shared>,
): ReadonlyMap<string, Iterable<Part<Shared>>> {
  const drafts = new Map<string, TableDraft<Shared>>();
  const endRun = (draft: TableDraft<Shared>): void => {
    const { run, leaves, others } = draft;
    if (!run) return;
    if (tree.rowsOf(run.leaf)?.length === run.rows.length) leaves.push(run.leaf);
    else for (const { key, value } of run.rows) others.set(key, value);
    draft.run = undefined;
  };
  for (const { table, key: keyBytes, value: bytes, place = {} } of writes) {
    const draft: TableDraft<Shared> = drafts.get(table) ?? { leaves: [], others: new Map(), run: undefined };
    drafts.set(table, draft);
    const key = Buffer.from(keyBytes).toString("latin1");
    const shared = bytes && place.value !== undefined ? tree.share(place.value, bytes) : undefined;
    const value = shared ?? (bytes && Buffer.from(bytes));
    const leaf = shared || place.value === undefined ? place.leaf : undefined;
    if (leaf !== draft.run?.leaf) endRun(draft);
    if (leaf === undefined || !value) draft.others.set(key, value);
    else (draft.run ??= { leaf, rows: [] }).rows.push({ key, value });
  }
  for (const draft of drafts.values()) endRun(draft);
  return new Map([...drafts].map(([name, draft]) => [name, partsOf(draft, tree)]));
}

function* partsOf<Shared>({ leaves, others }: TableDraft<Shared>, tree: DamagedTree<Shared>): Generator<Part<Shared>> {
  const descending = [...others.keys()].sort().reverse();
  const takeUntil = (isEnd: (key: string) => boolean) => descending.splice(descending.findLastIndex(isEnd) + 1);
  const changed = (rows: readonly Row<Shared>[], keys: readonly string[]): Part<Shared> => {
    const added = keys.flatMap((key) => {
      const value = others.get(key);
      return value ? [{ key, value }] : [];
    });
    const all = [...rows.filter(({ key }) => !others.has(key)), ...added];
    return { kind: "rows", rows: all.sort((a, b) => (a.key < b.key ? -1 : 1)) };
  };
  for (const leaf of leaves) {
    const rows = tree.rowsOf(leaf);
    if (!rows) throw new Error(`leaf ${leaf} has become unreadable`);
    const [first, last] = [rows[0], rows.at(-1)];
    assert(first !== undefined && last !== undefined, "a shared leaf has rows");
    const [before, within] = [takeUntil((key) => key >= first.key), takeUntil((key) => key > last.key)];
    yield changed([], before);
    yield within.length > 0 ? changed(rows, within) : { kind: "leaf", leaf, rows };
  }
  yield changed([], descending);
}
