import { comparePaths } from "../file/path.js";

type Row<Items> = { readonly [Side in keyof Items]: Items[Side] | undefined };

interface Reading {
  readonly rest: AsyncIterator<object, undefined>;
  item?: object | undefined;
}

/**
 * Merges listings: each path, with what each listing has there. If one is not in byte order, a path may appear twice,
 * but none is missed.
 */
export async function* sideBySide<Items extends readonly object[]>(
  listings: { readonly [Side in keyof Items]: AsyncIterable<Items[Side]> },
  pathOf: (item: Items[number]) => string,
  /** Called for each item whose row will not come. */
  close?: (item: Items[number]) => Promise<void>,
): AsyncGenerator<readonly [string, Row<Items>]> {
  const sides = listings.map((one: AsyncIterable<object, undefined>): Reading => ({
    rest: one[Symbol.asyncIterator](),
  }));
  try {
    for (;;) {
      let path: string | undefined;
      for (const side of sides) {
        side.item ??= (await side.rest.next()).value;
        const own = side.item && pathOf(side.item);
        if (own !== undefined && own !== path && (path === undefined || comparePaths(own, path) < 0)) path = own;
      }
      if (path === undefined) return;
      const row: readonly unknown[] = sides.map(({ item }) => (item && pathOf(item) === path ? item : undefined));
      for (const [index, side] of sides.entries()) if (row[index]) side.item = undefined;
      yield [path, row as Row<Items>];
    }
  } finally {
    await Promise.all(sides.map(({ item, rest }) => Promise.all([item && close?.(item), rest.return?.()])));
  }
}
