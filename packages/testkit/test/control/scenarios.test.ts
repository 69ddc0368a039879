import { expect, test } from "@jest/globals";
import { runControl, scenarioNames } from "../../src/system/control/run-control.js";

// The seed chooses how many SuperNodes there are.
test.each([
  ...scenarioNames.filter((name) => name !== "chaos").map((name) => [name, "three SuperNodes", 1] as const),
  ["chaos", "five SuperNodes", 2],
  ["chaos", "one SuperNode", 3],
] as const)("the scenario %s passes with %s", async (scenario, _size, seed) => {
  expect((await runControl(scenario, { seed })).violation).toBeUndefined();
});
