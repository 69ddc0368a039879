import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "@jest/globals";
import { TransientMap } from "../../src/index.js";

test.each([1, 64, 5000])("a transient map keeps its entries while others come and go (%i at a time)", (atOnce) => {
  const map = new TransientMap<number, string>();
  const wrong: number[] = [];
  map.set(-1, "lasting");
  for (let key = 0; key < 20_000; key += 1) {
    map.set(key, `value ${key}`);
    const oldest = key - atOnce;
    if (oldest < 0) continue;
    if (map.get(oldest) !== `value ${oldest}`) wrong.push(oldest);
    map.delete(oldest);
    if (map.has(oldest)) wrong.push(oldest);
  }
  expect(wrong).toEqual([]);
  expect(map.get(-1)).toBe("lasting");
});

test("iteration visits every entry once, even while it deletes most of them", () => {
  const map = new TransientMap<number, number>();
  const keys = Array.from({ length: 2000 }, (_, key) => key);
  for (const key of keys) map.set(key, key % 100);
  const seen: number[] = [];
  for (const [key, value] of map) {
    seen.push(key);
    if (value !== 0) map.delete(key);
  }
  expect(seen).toEqual(keys);
  expect([...map].map(([key]) => key)).toEqual(keys.filter((key) => key % 100 === 0));
});

test("deleted entries of a long-lived map are freed without a full garbage collection", () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as (options?: { type: "minor" }) => void;
  const map = new TransientMap<number, number[]>();
  // Moves the map to the old generation.
  collect();
  collect();
  const bytesBefore = getHeapStatistics().used_heap_size;

  // 8 MB in all.
  for (let key = 0; key < 8000; key += 1) {
    map.set(key, new Array<number>(128).fill(key));
    map.delete(key - 64);
  }
  collect({ type: "minor" });

  expect(getHeapStatistics().used_heap_size - bytesBefore).toBeLessThan(2_000_000);
  expect(map.size).toBe(64);
});
