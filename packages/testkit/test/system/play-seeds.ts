import { expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { drawSystemPlan } from "../../src/system/plan/system-plan.js";
import { runSystem } from "../../src/system/run-system.js";

/** `npm test` runs one of every 50 seeds, and `npm run test:soak` the rest. */
export function playSeeds(
  { from, count }: { readonly from: number; readonly count: number },
  planOf = drawSystemPlan,
  run = runSystem,
): void {
  const seeds = Array.from({ length: count }, (_, index) => from + index);
  const seedsOfSuite = isSoak ? seeds.slice(count / 50) : seeds.slice(0, count / 50);
  test.each(seedsOfSuite)("seed %i causes no violation", async (seed) => {
    expect((await run(planOf(seed))).violation).toBeUndefined();
  });
}
