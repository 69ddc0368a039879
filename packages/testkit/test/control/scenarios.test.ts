import { expect, test } from "@jest/globals";
import { runControl, scenarioNames } from "../../src/system/control/run-control.js";

test.each(scenarioNames)("three SuperNodes pass the scenario %s", async (scenario) => {
  expect((await runControl(scenario, { seed: 1 })).violation).toBeUndefined();
});
