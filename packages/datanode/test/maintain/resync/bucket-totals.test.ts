import { expect, test } from "@jest/globals";
import { BucketTotals } from "../../../src/maintain/resync/bucket-totals.js";

const record = { isTombstone: false, size: 5, version: { counter: 1, node: 1, incarnation: 1 } };
const fileIn = (bucket: number, partition: number) => ({ bucket, partition, hash: { low: 1, high: 2 } });

test("forgets a bucket once its last file has been deleted, or has moved away", () => {
  const totals = new BucketTotals(4);
  for (const file of [fileIn(1, 0), fileIn(1, 1), fileIn(2, 1)]) totals.count(file, record, 1);
  totals.clear(1);
  expect(totals.size).toBe(1);
  totals.count(fileIn(1, 0), record, -1);
  expect(totals.size).toBe(0);
});
