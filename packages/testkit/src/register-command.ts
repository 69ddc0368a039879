/**
 * `npm run sim -- register`: runs seeded histories of one file until one fails, then prints it shrunk to a minimal
 * case. A seed reproduces its history exactly, on any machine.
 */
import { type QuorumSettings, checkQuorum } from "@quorumfs/core";
import { startStopwatch } from "./adapters/stopwatch.js";
import { Coverage } from "./simulation/coverage.js";
import { drawAnyPlan } from "./simulation/plan-profiles.js";
import type { HistoryPlan } from "./simulation/plan.js";
import { runHistory } from "./simulation/run-history.js";
import { shrinkPlan } from "./simulation/shrink-plan.js";

export interface RegisterOptions {
  /** The seed of the first history. Later histories use the following seeds. */
  readonly seed: number;
  /** Number of histories per quorum setting. */
  readonly histories: number;
  readonly trace: boolean;
}

/** @throws QuorumError `invalid_argument` */
export function parseQuorum(text: string): QuorumSettings {
  const [replicas = NaN, read = NaN, write = NaN] = text.split("/").map(Number);
  return checkQuorum({ replicas, read, write });
}

/** Runs histories with one quorum setting. Returns false if one failed. */
export function registerCommand(quorum: QuorumSettings, { seed, histories, trace }: RegisterOptions): boolean {
  const coverage = new Coverage();
  const elapsedMs = startStopwatch();
  for (let index = 0; index < histories; index += 1) {
    const plan = drawAnyPlan(seed + index, quorum);
    const result = runHistory(plan, { traced: trace });
    coverage.add(result.coverage);
    for (const line of result.trace) console.log(line);
    if (result.violation !== undefined) {
      printViolation(plan, result.violation);
      return false;
    }
  }
  const perSecond = Math.round((histories / elapsedMs()) * 1000);
  console.log(`N/R/W ${formatQuorum(quorum)}: ${histories} histories from seed ${seed}, no violation, ${perSecond}/s`);
  for (const [situation, count] of coverage.entries()) console.log(`  ${String(count).padStart(10)}  ${situation}`);
  return true;
}

function printViolation(plan: HistoryPlan, violation: string): void {
  const quorum = formatQuorum(plan.quorum);
  console.log(`N/R/W ${quorum}, seed ${plan.seed}: ${violation}\n`);
  const smallest = shrinkPlan(plan);
  const result = runHistory(smallest, { traced: true });
  console.log("the smallest history that still fails:");
  for (const line of result.trace) console.log(line);
  console.log(`\n${result.violation ?? ""}`);
  console.log(`\nto reproduce: npm run sim -- register --seed ${plan.seed} --histories 1 --quorum ${quorum} --trace`);
}

function formatQuorum({ replicas, read, write }: QuorumSettings): string {
  return `${replicas}/${read}/${write}`;
}
