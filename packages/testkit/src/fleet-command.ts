import { Coverage } from "./simulation/coverage.js";
import { drawFiftyPlan } from "./system/fleet/fifty.js";
import { runFleet } from "./system/fleet/run-fleet.js";

export interface FleetOptions {
  readonly seed: number;
  readonly seeds: number;
  readonly trace: boolean;
}

/** Runs clusters of fifty machines and prints their coverage. Returns false if any failed. */
export async function fleetCommand({ seed: first, seeds, trace }: FleetOptions): Promise<boolean> {
  const coverage = new Coverage();
  for (let seed = first; seed < first + seeds; seed += 1) {
    const plan = drawFiftyPlan(seed);
    console.log(JSON.stringify(plan));
    const result = await runFleet(plan, { traced: trace });
    for (const line of result.trace) console.log(line);
    coverage.add(result.coverage);
    if (result.violation === undefined) continue;
    coverage.count("runs that failed");
    console.log(`${result.violation}\nto reproduce: npm run sim -- fleet --seed ${seed} --seeds 1 --trace\n`);
  }
  for (const [situation, count] of coverage.entries()) console.log(`${String(count).padStart(12)}  ${situation}`);
  return coverage.get("runs that failed") === 0;
}
