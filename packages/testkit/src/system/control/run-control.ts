import type { SystemResult } from "../run-system.js";
import { World } from "../world/world.js";
import { ControlBed } from "./control-bed.js";
import { closedPort, cutLink, lostAnswer, sickHost, suspectAtTakeover } from "./network-scenarios.js";
import { chaos, takeovers } from "./random-scenarios.js";
import { slowing, throttled } from "./overload-scenarios.js";
import {
  backup,
  blackout,
  congested,
  crash,
  fence,
  founder,
  laggard,
  outsider,
  recovery,
  retry,
  sleeper,
  split,
} from "./scripted-scenarios.js";

const scenarios = {
  takeovers,
  chaos,
  backup,
  blackout,
  crash,
  fence,
  founder,
  laggard,
  outsider,
  recovery,
  retry,
  sleeper,
  split,
  congested,
  throttled,
  slowing,
  sickHost,
  cutLink,
  closedPort,
  lostAnswer,
  suspectAtTakeover,
};

export type ScenarioName = keyof typeof scenarios;
export const scenarioNames = Object.keys(scenarios) as ScenarioName[];

export interface ControlResult extends Pick<SystemResult, "violation" | "coverage" | "trace"> {
  readonly longestTakeoverMs: number;
}

/** Runs one scenario with several SuperNodes, heals the cluster, and checks the result. */
export async function runControl(
  scenario: ScenarioName,
  { seed, traced = false }: { readonly seed: number; readonly traced?: boolean },
): Promise<ControlResult> {
  const world = new World({ seed, readable: traced });
  const bed = new ControlBed(world);
  const failure = await world.run(scenarios[scenario](bed, seed).then(() => bed.finish())).then(
    () => undefined,
    (thrown: unknown) => (thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown)),
  );
  const { ledger, coverage, cluster, longestTakeoverMs } = bed;
  for (const [event, count] of cluster.logs.counts)
    if (event.startsWith("supernode.")) coverage.count(`log: ${event}`, count);
  coverage.count("layouts published", ledger.layouts);
  return { violation: ledger.violations[0] ?? failure, coverage, longestTakeoverMs, trace: world.trace.lines };
}
