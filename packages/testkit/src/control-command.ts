import { Coverage } from "./simulation/coverage.js";
import { runControl, type ScenarioName, scenarioNames } from "./system/control/run-control.js";

export interface ControlOptions {
  readonly seed: number;
  readonly seeds: number;
  /** If undefined, all scenarios run. */
  readonly scenario: ScenarioName | undefined;
  readonly trace: boolean;
}

/** Runs scenarios with several SuperNodes and prints their coverage. Returns false if any failed. */
export async function controlCommand({ seed: first, seeds, scenario, trace }: ControlOptions): Promise<boolean> {
  const coverage = new Coverage();
  let longestTakeoverMs = 0;
  for (let seed = first; seed < first + seeds; seed += 1) {
    for (const name of scenario ? [scenario] : scenarioNames) {
      const result = await runControl(name, { seed, traced: trace });
      for (const line of result.trace) console.log(line);
      coverage.add(result.coverage);
      coverage.count(result.violation === undefined ? "runs that passed" : "runs that failed");
      longestTakeoverMs = Math.max(longestTakeoverMs, result.longestTakeoverMs);
      if (result.violation === undefined) continue;
      console.log(
        `${result.violation}\nto reproduce: npm run sim -- control --scenario ${name} --seed ${seed} --seeds 1 --trace\n`,
      );
    }
  }
  coverage.count("ms for the longest takeover", Math.ceil(longestTakeoverMs));
  for (const [situation, count] of coverage.entries()) console.log(`${String(count).padStart(12)}  ${situation}`);
  return coverage.get("runs that failed") === 0;
}
