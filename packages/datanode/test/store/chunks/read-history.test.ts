import { createHash } from "node:crypto";
import { expect, test } from "@jest/globals";
import { ReadHistory } from "../../../src/store/chunks/read-history.js";

function firstReadsAmong(history: ReadHistory, from: number, count: number): number {
  let first = 0;
  for (let file = from; file < from + count; file += 1) {
    if (history.isFirstRead(`000001/${createHash("sha256").update(String(file)).digest("hex")}`)) first += 1;
  }
  return first;
}

test("recognizes the second read of each of 100,000 files", () => {
  const history = new ReadHistory();
  expect(firstReadsAmong(history, 0, 100_000)).toBeGreaterThan(90_000);
  expect(firstReadsAmong(history, 0, 100_000)).toBe(0);
});

test("first reads are still recognized after half a million files", () => {
  const history = new ReadHistory();
  firstReadsAmong(history, 0, 500_000);
  expect(firstReadsAmong(history, 500_000, 10_000)).toBeGreaterThan(8_500);
});
