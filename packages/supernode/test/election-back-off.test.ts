import { expect, test } from "@jest/globals";
import { ElectionBackOff } from "../src/group/election-back-off.js";

test("timeouts double with repeated elections up to a limit, and shrink again in calm times", () => {
  let nowMs = 0;
  const backOff = new ElectionBackOff({ nowMs: () => nowMs });
  const afterTerm = (term) => (backOff.observe(term), backOff.stretch(1));
  const afterMinutes = (minutes) => ((nowMs = minutes * 60_000), backOff.stretch(1));
  expect([1, 2, 3, 3, 4, 5, 6, 7].map(afterTerm)).toEqual([1, 1, 1, 1, 2, 4, 8, 8]);
  expect([1, 2, 4, 6].map(afterMinutes)).toEqual([8, 4, 2, 1]);
});
