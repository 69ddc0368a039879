import { expect, test } from "@jest/globals";
import { drawSystemPlan } from "../../src/system/plan/system-plan.js";
import { runSystem } from "../../src/system/run-system.js";

/** Of every 25 seeds, `npm test` plays one, `npm run test:long` two others, and `npm run test:soak` the rest. */
const shares: Record<string, readonly [from: number, to: number]> = { short: [0, 1], long: [1, 3], soak: [3, 25] };

export function playSeeds({ from, count }: { readonly from: number; readonly count: number }): void {
  const [first = 0, end = 0] = shares[process.env["QUORUMFS_TEST_SUITE"] ?? "short"] ?? [];
  const seeds = Array.from({ length: count }, (_, index) => from + index);
  test.each(seeds.slice((first * count) / 25, (end * count) / 25))("seed %i", async (seed) => {
    expect((await runSystem(drawSystemPlan(seed))).violation).toBeUndefined();
  });
}
