import { expect, test } from "@jest/globals";
import { BucketTotals, tallyOf } from "../../../src/maintain/resync/bucket-totals.js";

const record = { isTombstone: false, size: 5, version: { counter: 1, node: 1, incarnation: 1 } };
const fileIn = (bucket: number, partition: number) => ({ bucket, partition });
const hash = { low: 1, high: 2 };
const added = (size = 5) => tallyOf(hash, undefined, { ...record, size });

test("forgets a bucket once its last file has been deleted, or has moved away", () => {
  const totals = new BucketTotals();
  for (const file of [fileIn(1, 0), fileIn(1, 1), fileIn(2, 1)]) totals.add(file, added());
  totals.clear(1);
  expect(totals.size).toBe(1);
  totals.add(fileIn(1, 0), tallyOf(hash, record, undefined));
  expect(totals.size).toBe(0);
});

test("keeps partitions apart, in whatever order they get and lose their files", () => {
  const totals = new BucketTotals();
  const partitions = Array.from({ length: 64 }, (_, index) => (index * 37) % 64);
  for (const partition of partitions) totals.add(fileIn(1, partition), added(2 ** 40 + partition));
  for (const partition of partitions) if (partition % 3 === 0) totals.clear(partition);
  totals.add(fileIn(1, 30), added(2 ** 40 + 30));
  for (const partition of partitions) {
    const weights = Array.from({ length: 64 }, (_, index) => Number(index === partition));
    const expected = partition % 3 === 0 && partition !== 30 ? [] : [{ files: 1, bytes: 2 ** 40 + partition }];
    expect(totals.countsOf([1], weights)).toMatchObject(expected);
  }
});

test("10,000 buckets with one file each take less than 2 MB of rows", () => {
  const before = process.memoryUsage().arrayBuffers;
  const totals = new BucketTotals();
  for (let bucket = 1; bucket <= 10_000; bucket += 1) totals.add(fileIn(bucket, 1023), added());
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(2e6);
  expect(totals.size).toBe(10_000);
});
