import { Buffer } from "node:buffer";
import type { Table } from "@quorumfs/core";

export interface RowEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Keys from `start` (inclusive) to `end` (exclusive). */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end?: Uint8Array;
}

/** All keys; no key is empty. */
export const wholeTable: KeyRange = { start: Buffer.of(0) };

/** The keys that begin with `prefix`. */
export function prefixRange(prefix: Buffer): { readonly start: Buffer; readonly end?: Buffer } {
  const end = Buffer.from(prefix);
  let last = end.length - 1;
  while (end[last] === 0xff) last -= 1;
  if (last < 0) return { start: prefix };
  end[last] = (end[last] ?? 0) + 1;
  return { start: prefix, end: end.subarray(0, last + 1) };
}

/** The smallest key that is greater than this one. */
export function keyAfter(key: Uint8Array): Buffer {
  return Buffer.concat([key, Buffer.of(0)]);
}

export function distinctKeys(keys: readonly Buffer[]): readonly Buffer[] {
  return [...new Map(keys.map((key) => [key.toString("latin1"), key])).values()];
}

/** Copies of at most `max` entries. */
export function pageOf(table: Table, range: KeyRange, max: number): RowEntry[] {
  const page: RowEntry[] = [];
  for (const { key, value } of table.range({ ...range, reuseBuffer: true })) {
    page.push({ key: Buffer.from(key), value: Buffer.from(value) });
    if (page.length >= max) break;
  }
  return page;
}

/** What is left of `range` after a page of at most `max` entries; undefined if that was the last page. */
export function rangeAfter(range: KeyRange, page: readonly RowEntry[], max: number): KeyRange | undefined {
  const last = page[max - 1];
  return last && { ...range, start: keyAfter(last.key) };
}

/** Holds no scan open between pages, so the caller may wait and write meanwhile. */
export function* pagesOf(table: Table, max: number, range: KeyRange = wholeTable): Generator<readonly RowEntry[]> {
  for (let next: KeyRange | undefined = range; next;) {
    const page = pageOf(table, next, max);
    if (page.length > 0) yield page;
    next = rangeAfter(next, page, max);
  }
}
