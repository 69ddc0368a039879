import { expect, test } from "@jest/globals";
import { countMessages } from "../../../src/scale/put-costs.js";
import { measureRestarts } from "../../../src/scale/restart-costs.js";
import { collectionAgainstDeletion } from "../../../src/scale/tombstone-costs.js";

test("with default settings, tombstones are collected as fast as they were made", async () => {
  expect(await collectionAgainstDeletion(1000)).toBeLessThanOrEqual(1);
});

test("neither a start nor a catch-up reads the whole store", async () => {
  const chunks = 33_000;
  const { start, catchUp } = await measureRestarts({ chunks, missedFiles: 10, partitions: 64 });
  expect(start.accesses).toBeLessThan(chunks * 0.6);
  expect(catchUp.accesses).toBeLessThan(chunks * 0.7);
});

test("a PUT of 1 MiB takes about as many messages on 24 nodes as on 6", async () => {
  const [small, large] = [await countMessages(6, 10), await countMessages(24, 10)];
  expect(large.perPut / small.perPut).toBeLessThanOrEqual(1.2);
});
