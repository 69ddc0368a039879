import { expect, test } from "@jest/globals";
import { pathProblem } from "../../../web/src/ui/path-problem.js";

test.each(["", "a", "a/", "a b/c d", "a*", "report *"])("%j is a path", (typed) => {
  expect(pathProblem(typed)).toBe("");
});

test.each([
  ["/", "slash at the start"],
  ["/pub", "slash at the start"],
  ["a//b", "only one slash"],
  [" ", "space"],
  ["pub ", "space"],
  ["pub /a", "space"],
  ["pub/ a", "space"],
])("%j is refused", (typed, problem) => {
  expect(pathProblem(typed)).toContain(problem);
});

test("the odd parts of a stored path may stay, but no others may be added", () => {
  expect(["/old /a ", "/old /b"].map((typed) => pathProblem(typed, "/old /a "))).toEqual(["", ""]);
  expect(pathProblem("/old /b ", "/old /a ")).toContain("space");
  expect(pathProblem("a//b", "a/")).toContain("only one slash");
});
