import { expect, test } from "@jest/globals";
import { ringSizeMax, type Value } from "@quorumfs/core";
import { RecentMarks } from "../../../src/vote/replica/recent-marks.js";

/** The value of a file that has been written this many times. */
function valueAfter(writes: number): Value {
  const counters = Array.from({ length: writes }, (_, index) => index + 1).slice(-ringSizeMax);
  return {
    kind: "live",
    version: { counter: writes, node: 1, incarnation: 1 },
    size: 0,
    etag: new Uint8Array(32),
    modifiedAtMs: 0,
    content: { kind: "omitted" },
    attributes: new Map(),
    ring: counters.map((counter) => ({ requestId: new Uint8Array(16).fill(counter), counter })),
  };
}

test("a busy file keeps its request history while thousands of others are overwritten once", () => {
  const marks = new RecentMarks();
  for (let writes = 1; writes <= 20; writes += 1) marks.note("busy", valueAfter(writes));
  for (let index = 0; index < 5000; index += 1) marks.note(`other ${index}`, valueAfter(20));
  marks.note("busy", valueAfter(21));
  expect(marks.of("busy")?.marks).toHaveLength(20);
  expect(marks.of("busy")?.fromStart).toBe(true);
  expect(marks.of("other 4999")).toBeUndefined();
});

test("a file that is busy from its creation has a full history, even if some votes are missed", () => {
  const marks = new RecentMarks();
  for (const writes of [1, 2, 3, 4, 5, 9, 10]) marks.note("a", valueAfter(writes));
  expect(marks.of("a")?.fromStart).toBe(true);
  expect(marks.of("a")?.marks).toHaveLength(9);
});

test("the history of one busy file can be evicted by other busy files", () => {
  const marks = new RecentMarks();
  for (let file = 0; file < 1000; file += 1) {
    for (let writes = 10; writes < 15; writes += 1) marks.note(`busy ${file}`, valueAfter(writes));
  }
  expect(marks.of("busy 0")).toBeUndefined();
  expect(marks.of("busy 999")).toBeDefined();
});

test("a file that is no longer busy loses its request history", () => {
  const marks = new RecentMarks();
  for (let writes = 10; writes < 15; writes += 1) marks.note("a", valueAfter(writes));
  for (let writes = 15; writes < 20; writes += 1) {
    expect(marks.of("a")).toBeDefined();
    for (let index = 0; index < 300; index += 1) marks.note(`other ${writes} ${index}`, valueAfter(20));
    marks.note("a", valueAfter(writes));
  }
  expect(marks.of("a")).toBeUndefined();
});
