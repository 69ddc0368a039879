import { expect, test } from "@jest/globals";
import { chunksOf } from "../../src/content/manifest.js";

test("a range of 10,000 extents is found without walking through those before it", () => {
  let looks = 0;
  const extents = new Proxy(
    Array.from({ length: 10_000 }, (_, index) => ({
      first: 2 * index,
      chunkBytes: 7,
      lastBytes: 3,
      checksums: [0, 0],
    })),
    { get: (all, key) => ((looks += 1), all[key]) },
  );
  const indicesAt = (offset: number) => [...chunksOf(extents, { offset, length: 2 })].map(({ index }) => index);
  expect(indicesAt(9)).toEqual([1, 2]);
  looks = 0;
  expect([50_000, 50_006, 99_999, 100_000].map(indicesAt)).toEqual([[10_000], [10_000, 10_001], [19_999], []]);
  expect(looks).toBeLessThan(20);
});
