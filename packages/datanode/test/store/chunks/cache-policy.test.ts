import { createHash } from "node:crypto";
import { expect, test } from "@jest/globals";
import { CachePolicy } from "../../../src/store/chunks/cache-policy.js";

function firstReadsAmong(policy: CachePolicy, from: number, count: number): number {
  let first = 0;
  for (let file = from; file < from + count; file += 1) {
    if (policy.isFirstUse(`000001/${createHash("sha256").update(String(file)).digest("hex")}`)) first += 1;
  }
  return first;
}

test("recognizes the second read of each of 100,000 files", () => {
  const policy = new CachePolicy({ nowMs: () => 0 });
  expect(firstReadsAmong(policy, 0, 100_000)).toBeGreaterThan(90_000);
  expect(firstReadsAmong(policy, 0, 100_000)).toBe(0);
});

test("first reads are still recognized after half a million files", () => {
  const policy = new CachePolicy({ nowMs: () => 0 });
  firstReadsAmong(policy, 0, 500_000);
  expect(firstReadsAmong(policy, 500_000, 10_000)).toBeGreaterThan(8_500);
});

test("a flood of uploads goes past the cache, until it has ebbed", () => {
  let nowMs = 0;
  const policy = new CachePolicy({ nowMs: () => nowMs });
  const cachedOf1000 = () => Array.from({ length: 1000 }).filter(() => policy.cachesWrite(2 ** 20)).length;
  expect(cachedOf1000()).toBeCloseTo(128, -1);
  nowMs += 1000;
  expect(cachedOf1000()).toBe(0);
  nowMs += 16_000;
  expect(cachedOf1000()).toBeCloseTo(128, -1);
});
