import { expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { GenerationCache } from "../../src/flow/generation-cache.js";

test("stays within its limit, never returns a stale value, and keeps the newest half", async () => {
  const operations = fc.array(
    fc.record({ kind: fc.constantFrom("get", "set", "set", "delete"), key: fc.nat({ max: 30 }) }),
    { maxLength: 300 },
  );
  await fc.assert(
    fc.property(fc.integer({ min: 2, max: 20 }), operations, (entriesMax, sequence) => {
      const cache = new GenerationCache<number, { n: number }>({ entriesMax });
      const newest = new Map<number, { n: number }>();
      let order: number[] = [];
      let sizeMax = 0;
      sequence.forEach(({ kind, key }, n) => {
        if (kind === "set") {
          newest.set(key, { n });
          cache.set(key, { n });
          order = [...order.filter((other) => other !== key), key];
        } else if (kind === "delete") {
          newest.delete(key);
          cache.delete(key);
          order = order.filter((other) => other !== key);
        } else {
          const found = cache.get(key);
          if (found) expect(found).toEqual(newest.get(key));
          if (found) order = [...order.filter((other) => other !== key), key];
        }
        sizeMax = Math.max(sizeMax, cache.size);
      });
      expect(sizeMax).toBeLessThanOrEqual(entriesMax);
      for (const key of order.slice(-Math.floor(entriesMax / 2))) expect(cache.get(key)).toEqual(newest.get(key));
    }),
  );
});

test("keeps pinned entries under any pressure, and evicts them once unpinned", () => {
  const cache = new GenerationCache<number, { pinned: boolean }>({ entriesMax: 8, isPinned: ({ pinned }) => pinned });
  const pinned = Array.from({ length: 10 }, () => ({ pinned: true }));
  pinned.forEach((value, key) => cache.set(key, value));
  for (let key = 100; key < 200; key += 1) cache.set(key, { pinned: false });
  expect(cache.size).toBeLessThanOrEqual(18);
  pinned.forEach((value, key) => expect(cache.get(key)).toBe(value));
  for (const value of pinned) value.pinned = false;
  for (let key = 200; key < 300; key += 1) cache.set(key, { pinned: false });
  expect(cache.size).toBeLessThanOrEqual(8);
  pinned.forEach((_value, key) => expect(cache.get(key)).toBeUndefined());
});

test("offer adds entries only while there is room, and evicts nothing", () => {
  const cache = new GenerationCache<number, { n: number }>({ entriesMax: 4 });
  for (const key of [1, 2, 3]) cache.offer(key, { n: key });
  expect([1, 2, 3].map((key) => cache.get(key)?.n)).toEqual([1, 2, undefined]);
});

test("an entry stays cached while thousands of others are added and removed", () => {
  const cache = new GenerationCache<number, object>({ entriesMax: 10 });
  const lasting = {};
  cache.set(0, lasting);
  for (let key = 1; key <= 2000; key += 1) {
    cache.set(key, {});
    cache.delete(key);
  }
  expect(cache.size).toBe(1);
  expect(cache.get(0)).toBe(lasting);
});
