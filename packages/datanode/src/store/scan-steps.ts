/**
 * Cuts a long scan into steps, between which the node serves. A number of rows alone would not do: what takes a
 * millisecond in memory takes seconds on a hard disk. So a step's rows are fetched beforehand, and since that is only a
 * hint, the step also ends by time.
 */
import { Buffer } from "node:buffer";
import type { Clock, Table } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { keyAfter, type KeyRange, type RowEntry } from "./chunks/row-range.js";

/** More than a step takes in memory, and less than one seek of a hard disk. */
const stepMsMax = 5;

/**
 * Fetching a row takes the thread about as long as reading it, and cannot end by time. This many fit into a step, even if
 * each is decrypted by itself.
 */
const coldRowsMax = 64;

interface StepOptions {
  readonly clock: Clock;
  readonly rowsMax: number;
}

interface Step<Item> {
  readonly items: Item[];
  /** The next step begins after it. Undefined at the end of the range. */
  readonly lastKey: Buffer | undefined;
}

/** The row is valid only during the call. @returns undefined to leave it out */
type RowPicker<Item> = (key: Buffer, value: Buffer) => Item | undefined;

export const copyRow: RowPicker<RowEntry> = (key, value) => ({ key: Buffer.from(key), value: Buffer.from(value) });

/** How many rows one step may fetch and read. */
export function rowsOfStep(table: Table, rowsMax: number): number {
  return table.prefetcher ? Math.min(rowsMax, coldRowsMax) : rowsMax;
}

/** @returns undefined if there is nothing to wait for */
export function fetchStep(table: Table, range: KeyRange, rowsMax: number): Promise<void> | undefined {
  return table.prefetcher?.range(range, rowsOfStep(table, rowsMax));
}

/** @returns a function to call after each row, which says whether the step is over */
export function beginStep({ clock, rowsMax }: StepOptions): () => boolean {
  const endMs = clock.nowMs() + stepMsMax;
  let rows = 0;
  return () => (rows += 1) >= rowsMax || clock.nowMs() >= endMs;
}

/** Reads one step, of at least one row. The time that `pick` takes counts. Call {@link fetchStep} first. */
export function readStep<Item>(table: Table, range: KeyRange, options: StepOptions, pick: RowPicker<Item>): Step<Item> {
  const items: Item[] = [];
  const isOver = beginStep({ clock: options.clock, rowsMax: rowsOfStep(table, options.rowsMax) });
  for (const { key, value } of table.range(range)) {
    const item = pick(asBuffer(key), asBuffer(value));
    if (item !== undefined) items.push(item);
    if (isOver()) return { items, lastKey: Buffer.from(key) };
  }
  return { items, lastKey: undefined };
}

/**
 * Yields the items of each step, which may be none. The caller may wait and write between steps.
 *
 * @param options.prefetchFor fetches what will be looked up elsewhere for the rows with these keys
 */
export async function* stepsOf<Item>(
  table: Table,
  range: KeyRange,
  options: StepOptions & { readonly prefetchFor?: (keys: readonly Buffer[]) => Promise<unknown> | undefined },
  pick: RowPicker<Item>,
): AsyncGenerator<Item[], void, undefined> {
  for (let rest = range; ;) {
    if (table.prefetcher) {
      await fetchStep(table, rest, options.rowsMax);
      await options.prefetchFor?.(readStep(table, rest, options, (key) => Buffer.from(key)).items);
    }
    const { items, lastKey } = readStep(table, rest, options, pick);
    yield items;
    if (!lastKey) return;
    rest = { ...rest, start: keyAfter(lastKey) };
    await new Promise<void>((resolve) => options.clock.endOfTurn(resolve));
  }
}
