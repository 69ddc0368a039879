import { expect, test } from "@jest/globals";
import { chunkBytesMax } from "@quorumfs/core";
import { downloadBytesMax, leastReadBytes, ReadAhead, readAheadBytesMax } from "../../src/transfer/read-ahead.js";

const busy = { held: chunkBytesMax, isIdle: false };

test("one download cannot take all of the memory", () => {
  expect(new ReadAhead().take(chunkBytesMax, { held: downloadBytesMax, isIdle: false })).toBe(0);
});

test("once the budget is used up, only a download with nothing in flight may request a little more", () => {
  const readAhead = new ReadAhead();
  while (readAhead.used < readAheadBytesMax) expect(readAhead.take(chunkBytesMax, busy)).toBe(chunkBytesMax);
  expect(readAhead.take(chunkBytesMax, busy)).toBe(0);
  expect(readAhead.take(chunkBytesMax, { held: 0, isIdle: true })).toBe(leastReadBytes);
  readAhead.free(leastReadBytes + chunkBytesMax);
  expect(readAhead.take(chunkBytesMax, busy)).toBe(chunkBytesMax);
});
