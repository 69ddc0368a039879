import { describe, expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import * as fc from "fast-check";
import { emptyTree, OrderedTree, type TreeState } from "../../src/tree/ordered-tree.js";

/** In-memory rows, and the state needed to reopen their tree. */
class Rows {
  readonly stored = new Map<number, Buffer>();
  treeState: TreeState = emptyTree;
  reads = 0;

  read(id: number): Buffer | undefined {
    this.reads += 1;
    return this.stored.get(id);
  }

  write(
    tree: OrderedTree,
    model: Map<string, string>,
    changes: readonly (readonly [string, string | undefined])[],
  ): void {
    const sorted = [...new Map(changes)].sort(([a], [b]) => (a < b ? -1 : 1));
    let count = model.size;
    const rows = tree.change(
      sorted.map(([key, value]) => ({ key, value: value === undefined ? undefined : Buffer.from(value) })),
      (_key, difference) => (count += difference),
    );
    for (const [key, value] of sorted) {
      if (value === undefined) model.delete(key);
      else model.set(key, value);
    }
    expect(count).toBe(model.size);
    for (const [id, bytes] of rows) {
      if (bytes) this.stored.set(id, Buffer.from(bytes));
      else this.stored.delete(id);
    }
    this.treeState = tree.state;
    tree.markDurable();
  }
}

function entriesOf(tree: OrderedTree, start: string, end: string, reverse = false): [string, string][] {
  return [...tree.range(start, end, reverse)].map(({ key, value }) => [key, value.toString()]);
}

function expected(model: ReadonlyMap<string, string>, start: string, end: string): [string, string][] {
  return [...model].filter(([key]) => key >= start && key < end).sort(([a], [b]) => (a < b ? -1 : 1));
}

// Few enough keys to collide, with shared prefixes like real paths.
const keyArbitrary = fc
  .tuple(fc.constantFrom("a/", "b/long-folder-name/", "\xff"), fc.nat(400))
  .map(([folder, n]) => folder + n);
const valueArbitrary = fc.oneof(
  { weight: 4, arbitrary: fc.nat(300).map((length) => "v".repeat(length)) },
  { weight: 1, arbitrary: fc.integer({ min: 1000, max: 9000 }).map((length) => "w".repeat(length)) },
  { weight: 3, arbitrary: fc.constant(undefined) },
);

describe("ordered tree", () => {
  test("matches a plain map after any changes and after reopening", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.array(fc.tuple(keyArbitrary, valueArbitrary), { maxLength: 150 }), { maxLength: 12 }),
        keyArbitrary,
        keyArbitrary,
        (batches, start, end) => {
          const rows = new Rows();
          const model = new Map<string, string>();
          let tree = new OrderedTree(rows, emptyTree);
          for (const [index, batch] of batches.entries()) {
            rows.write(tree, model, batch);
            if (index % 3 === 2) tree = new OrderedTree(rows, rows.treeState);
            expect(entriesOf(tree, "", "\xff\xff\xff\xff")).toEqual(expected(model, "", "\xff\xff\xff\xff"));
            expect(entriesOf(tree, start, end)).toEqual(expected(model, start, end));
            expect(entriesOf(tree, start, end, true)).toEqual(expected(model, start, end).reverse());
            expect(tree.get(start)?.toString()).toBe(model.get(start));
          }
          rows.write(
            tree,
            model,
            [...model.keys()].map((key) => [key, undefined] as const),
          );
          expect(rows.stored.size).toBe(0);
        },
      ),
      { numRuns: isSoak ? 150 : 15 },
    );
  });

  test("finds every key after whole ranges were deleted and written again", async () => {
    // Long keys give the tree three levels.
    const keys = Array.from({ length: 300 }, (_, index) => String(index).padStart(3, "0").padEnd(700, "-"));
    const ranges = fc.array(fc.tuple(fc.nat(300), fc.nat(150), fc.constantFrom("new", undefined)), { minLength: 4 });
    const lowestTwice = [
      [0, 60, undefined],
      [0, 60, "new"],
      [0, 60, undefined],
    ];
    const holds = fc.property(ranges, (steps) => {
      const [rows, model] = [new Rows(), new Map<string, string>()];
      const tree = new OrderedTree(rows, emptyTree);
      for (const [first, count, value] of [[0, 300, "old"], ...steps]) {
        rows.write(
          tree,
          model,
          keys.slice(first, first + count).map((key) => [key, value]),
        );
        expect(keys.map((key) => tree.get(key)?.toString())).toEqual(keys.map((key) => model.get(key)));
      }
      expect(entriesOf(tree, "", "z")).toEqual(expected(model, "", "z"));
      expect(entriesOf(tree, "", "z", true)).toEqual(expected(model, "", "z").reverse());
    });
    await fc.assert(holds, { numRuns: 3, examples: [[lowestTwice]], endOnFailure: true });
  });

  test("reads a leaf whose last key and values are only a few bytes long", () => {
    const rows = new Rows();
    rows.write(new OrderedTree(rows, emptyTree), new Map(), [["a", ""]]);
    expect(entriesOf(new OrderedTree(rows, rows.treeState), "", "b")).toEqual([["a", ""]]);
  });

  test("stays shallow and well filled as it grows, and shrinks again", () => {
    const rows = new Rows();
    const model = new Map<string, string>();
    const tree = new OrderedTree(rows, emptyTree);
    const keyAt = (index: number): string => String((index * 7919) % 4000).padStart(40, "0");
    for (let start = 0; start < 4000; start += 200) {
      rows.write(
        tree,
        model,
        Array.from({ length: 200 }, (_, index) => [keyAt(start + index), "x".repeat(100)] as const),
      );
    }
    const bytesIn = (): number => [...rows.stored.values()].reduce((sum, row) => sum + row.length, 0);
    expect(bytesIn()).toBeLessThan(4000 * 146 * 2);
    for (let start = 0; start < 3800; start += 200) {
      rows.write(
        tree,
        model,
        Array.from({ length: 200 }, (_, index) => [keyAt(start + index), undefined] as const),
      );
    }
    expect(bytesIn()).toBeLessThan(200 * 146 * 6);
    expect(entriesOf(tree, "", "\xff")).toEqual(expected(model, "", "\xff"));
  });

  test("a change within a leaf reads only the path to it, and writes only that leaf", () => {
    const rows = new Rows();
    const entries = Array.from({ length: 1000 }, (_, index) => [String(1000 + index), "x".repeat(100)] as const);
    rows.write(new OrderedTree(rows, emptyTree), new Map(), entries);
    const tree = new OrderedTree(rows, rows.treeState);
    expect(tree.change([{ key: "1500a", value: Buffer.from("new") }], () => {}).size).toBe(1);
    expect(rows.reads).toBe(2);
  });

  test("reading more leaves than the cache holds does not evict the branches", () => {
    const rows = new Rows();
    const keys = Array.from({ length: 36_000 }, (_, index) => String(100_000 + index));
    const value = "x".repeat(1000);
    rows.write(
      new OrderedTree(rows, emptyTree),
      new Map(),
      keys.map((key) => [key, value] as const),
    );
    const tree = new OrderedTree(rows, rows.treeState);
    tree.check();
    rows.reads = 0;
    expect(tree.get("100000")?.toString()).toBe(value);
    expect(rows.reads).toBe(1);
  });

  test("a range scan continues from its position while the tree changes", () => {
    const rows = new Rows();
    const model = new Map<string, string>();
    const tree = new OrderedTree(rows, emptyTree);
    const keys = Array.from({ length: 3000 }, (_, index) => String(index).padStart(8, "0"));
    rows.write(
      tree,
      model,
      keys.map((key) => [key, "y".repeat(key.endsWith("7") ? 2000 : 50)] as const),
    );
    const seen: string[] = [];
    for (const { key } of tree.range("", "\xff")) {
      seen.push(key);
      // Remove all keys already scanned, and every other remaining key.
      if (seen.length % 500 === 0) {
        const gone = keys.filter((one) => one <= key || Number(one) % 2 === 1);
        rows.write(
          tree,
          model,
          gone.map((one) => [one, undefined] as const),
        );
      }
    }
    expect(seen).toEqual([...new Set(seen)].sort());
    const even = keys.filter((key) => Number(key) % 2 === 0);
    expect(seen).toEqual(expect.arrayContaining(even));
  });
});
