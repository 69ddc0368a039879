import { expect, test } from "@jest/globals";
import { drawSystemPlan } from "../../src/system/plan/system-plan.js";
import { runSystem } from "../../src/system/run-system.js";

test("the same seed produces exactly the same run, and another seed a different one", async () => {
  const checksums = new Set<string>();
  for (const seed of [27, 99]) {
    const { checksum, events, virtualMs } = await runSystem(drawSystemPlan(seed));
    const again = await runSystem(drawSystemPlan(seed), { traced: true });
    expect([seed, again.checksum, again.events, again.virtualMs]).toEqual([seed, checksum, events, virtualMs]);
    checksums.add(checksum);
  }
  expect(checksums.size).toBe(2);
});
