import { expect, test } from "@jest/globals";
import { chunkBytesMax } from "@quorumfs/core";
import { downloadBytesMax, readBytesMin, ReadAhead, readAheadBytesMax } from "../../src/transfer/read-ahead.js";

const busy = { reservedBytes: chunkBytesMax, isIdle: false };

test("one download cannot take all of the memory", () => {
  expect(new ReadAhead().take(chunkBytesMax, { reservedBytes: downloadBytesMax, isIdle: false })).toBe(0);
});

test("once the budget is used up, only a download with nothing in flight may request a little more", () => {
  const readAhead = new ReadAhead();
  while (readAhead.used < readAheadBytesMax) expect(readAhead.take(chunkBytesMax, busy)).toBe(chunkBytesMax);
  expect(readAhead.take(chunkBytesMax, busy)).toBe(0);
  expect(readAhead.take(chunkBytesMax, { reservedBytes: 0, isIdle: true })).toBe(readBytesMin);
  readAhead.free(readBytesMin + chunkBytesMax);
  expect(readAhead.take(chunkBytesMax, busy)).toBe(chunkBytesMax);
});
