import { expect, test } from "@jest/globals";
import { type BucketStore, schemeOfChunk } from "../../src/coding/bucket-store.js";

test("a file below 256 KiB keeps its copies, and one of 256 KiB is coded", () => {
  const scheme = { data: 4, parity: 2 };
  const store = { scheme, classes: [] } as unknown as BucketStore;
  const schemeOf = (bytes: number) => schemeOfChunk(store, { upload: new Uint8Array(16), index: 0, bytes });
  expect([schemeOf(256 * 1024 - 1), schemeOf(256 * 1024)]).toEqual([undefined, scheme]);
});
