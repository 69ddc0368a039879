import { expect, test } from "@jest/globals";
import { CacheMisses } from "../../src/lmdb/cache-misses.js";

/** @returns the share of the time in which the thread was blocked, and the share of the reads that were fetched */
function run(
  msOfRead: (read: number) => number,
  coreWaitMsOf = (_read: number) => 0,
): { blocked: number; fetched: number } {
  const reads = 100_000;
  let [nowMs, blockedMs, fetched, waitedMs] = [0, 0, 0, 0];
  const misses = new CacheMisses(
    () => nowMs,
    () => waitedMs,
  );
  for (let read = 0; read < reads; read += 1) {
    const ms = (misses.isCold ? 0 : msOfRead(read)) + coreWaitMsOf(read);
    waitedMs += coreWaitMsOf(read);
    fetched += Number(misses.isCold);
    blockedMs += ms;
    nowMs += ms + 0.2;
    misses.record(ms, 1);
  }
  return { blocked: blockedMs / nowMs, fetched: fetched / reads };
}

test.each([1, 8])("a disk of %d ms blocks the thread for less than 1 % of the time", (ms) => {
  expect(run((read) => (read % 10 === 0 ? ms : 0)).blocked).toBeLessThan(0.01);
});

test("a thread that sometimes loses its core does not start fetching", () => {
  expect(run((read) => (read % 500 === 0 ? 20 : 0.003)).fetched).toBe(0);
});

test("a thread that often loses its core fetches only if the disk is slow too", () => {
  const often = (read: number) => (read % 30 === 0 ? 5 : 0);
  expect(run(() => 0.003, often).fetched).toBe(0);
  expect(run((read) => (read % 10 === 1 ? 1 : 0), often).fetched).toBeGreaterThan(0.9);
});

test("fetching ends once the file is in memory", () => {
  expect(run((read) => (read < 1000 ? 1 : 0.003)).fetched).toBeLessThan(0.03);
});
