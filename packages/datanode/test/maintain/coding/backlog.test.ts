import { expect, test } from "@jest/globals";
import { Backlog } from "../../../src/maintain/coding/backlog.js";
import { keyOf } from "../../store/chunks/fixture.js";

const taskOf = (index, more = {}) => ({ chunk: keyOf(1, index), dueAtMs: 0, ...more });
const next = (backlog) => backlog.take(10).map(({ chunk }) => chunk.index);

test("the least protected chunks come first, and fully protected ones last", () => {
  const backlog = new Backlog();
  for (const [index, spare] of [undefined, 1, 0, 2, 0].entries()) backlog.put(taskOf(index, { spare }), 0);
  expect([next(backlog), next(backlog), next(backlog), next(backlog)]).toEqual([[2, 4], [1], [3], [0]]);
});

test("with little disk space, chunks are coded before their minimum age, but retries still back off", () => {
  const backlog = new Backlog();
  backlog.put(taskOf(0, { dueAtMs: 100, isYoung: true }), 0);
  backlog.put(taskOf(1, { dueAtMs: 100 }), 0);
  backlog.promote(50, false);
  expect(next(backlog)).toEqual([]);
  backlog.promote(50, true);
  expect(next(backlog)).toEqual([0]);
  backlog.promote(100, false);
  expect(next(backlog)).toEqual([1]);
});

test("chunks that overflow the queue are counted, and trigger a scan before less urgent work", () => {
  const backlog = new Backlog();
  const degraded = { spare: 0, bytes: 2 };
  backlog.put(taskOf(50_000, { spare: 1 }), 0);
  for (let index = 0; index < 33_000; index += 1) backlog.put(taskOf(index, { spare: 0, tally: { degraded } }), 0);
  expect(backlog.totals().degraded).toEqual([{ spare: 0, chunks: 33_000, bytes: 66_000 }]);
  expect(backlog.needsScan(0, false)).toBe(false);
  expect(backlog.take(Infinity).length).toBeLessThan(33_000);
  expect(backlog.needsScan(0, false)).toBe(true);
});
