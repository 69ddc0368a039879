import { expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { drawSystemPlan } from "../../src/system/plan/system-plan.js";
import { runSystem } from "../../src/system/run-system.js";

interface Seeds {
  readonly from: number;
  /** How many seeds CI plays; default 1. */
  readonly inCi?: number;
  /** How many further seeds the soak suite plays. */
  readonly inSoak: number;
}

export function playSeeds({ from, inCi = 1, inSoak }: Seeds, planOf = drawSystemPlan, run = runSystem): void {
  const seeds = Array.from({ length: inCi + inSoak }, (_, index) => from + index);
  test.each(isSoak ? seeds.slice(inCi) : seeds.slice(0, inCi))("seed %i causes no violation", async (seed) => {
    expect((await run(planOf(seed))).violation).toBeUndefined();
  });
}
