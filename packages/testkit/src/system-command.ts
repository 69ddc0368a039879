import { startStopwatch } from "./adapters/stopwatch.js";
import { type Batch, runInProcesses } from "./adapters/seed-processes.js";
import { Coverage } from "./simulation/coverage.js";
import { drawAccidentPlan } from "./system/accidents/accident-plan.js";
import { runAccidents } from "./system/accidents/run-accidents.js";
import { drawCodedPlan, drawSystemPlan, type SystemPlan, withSnapshots } from "./system/plan/system-plan.js";
import { type RunOptions, runSystem } from "./system/run-system.js";
import { shrinkSystemPlan } from "./system/shrink-system-plan.js";

/**
 * The number of seeds that a worker runs before it reports. It is small, so that all workers get work and Ctrl-C takes
 * effect soon.
 */
const batchSeeds = 2;

const progressEveryMs = 5_000;

export interface SystemOptions {
  readonly seed: number;
  readonly seeds: number;
  readonly jobs: number;
  readonly shrink: boolean;
}

/**
 * Runs many seeds and prints their coverage, even if interrupted. Returns false if one failed.
 * @throws Error if a worker exits before finishing
 */
export async function systemCommand(options: SystemOptions, signal: AbortSignal): Promise<boolean> {
  const { seed, seeds, jobs, shrink } = options;
  const coverage = new Coverage();
  const elapsedMs = startStopwatch();
  let reportedAtMs = 0;
  const failures: { readonly seed: number; readonly violation: string }[] = [];
  const onBatch = (batch: Batch, seedsDone: number): void => {
    for (const [situation, count] of batch.coverage) coverage.count(situation, count);
    for (const failure of batch.failures) {
      failures.push(failure);
      console.log(
        `seed ${failure.seed}: ${failure.violation}\nto reproduce: npm run sim -- --seed ${failure.seed} --trace\n`,
      );
    }
    const nowMs = elapsedMs();
    if (seedsDone < seeds && nowMs - reportedAtMs < progressEveryMs && !signal.aborted) return;
    reportedAtMs = nowMs;
    const perSecond = (seedsDone * 1000) / nowMs;
    const timeLeft = seedsDone < seeds ? `, ${Math.ceil((seeds - seedsDone) / perSecond / 60)} min to go` : "";
    console.log(
      `${seedsDone} of ${seeds} seeds, ${failures.length} failed, ${perSecond.toFixed(1)}/s${signal.aborted ? "" : timeLeft}`,
    );
  };
  await runInProcesses({ seed, seeds, jobs, batchSeeds, signal, onBatch });
  for (const [situation, count] of coverage.entries()) console.log(`${String(count).padStart(12)}  ${situation}`);
  const [first] = failures;
  if (first && shrink && !hasAccidents(first.seed) && !signal.aborted) await printSmallestPlan(first.seed);
  return failures.length === 0;
}

/** Runs one batch of seeds in a worker. */
export async function runBatch(from: number, count: number): Promise<Batch> {
  const coverage = new Coverage();
  const failures: { seed: number; violation: string }[] = [];
  for (let seed = from; seed < from + count; seed += 1) {
    const result = await runOf(seed).run({});
    coverage.add(result.coverage);
    if (result.violation !== undefined) failures.push({ seed, violation: result.violation });
  }
  return { count, coverage: coverage.entries(), failures };
}

/** Runs one seed and prints its trace. */
export async function traceSystem(seed: number): Promise<boolean> {
  const { plan, run } = runOf(seed);
  console.log(JSON.stringify(plan, undefined, 2));
  const { trace, violation, checksum, events, virtualMs } = await run({ traced: true });
  for (const line of trace) console.log(line);
  console.log(
    `seed ${seed}: ${events} events in ${(virtualMs / 1000).toFixed(1)} virtual seconds, checksum ${checksum}`,
  );
  console.log(violation ?? "no violation");
  return violation === undefined;
}

/** Every eighth seed. Those plans are short enough not to need shrinking. */
function hasAccidents(seed: number): boolean {
  return seed % 8 === 3;
}

/** Every seventh of the other seeds has erasure-coded buckets, and two of three have snapshots. */
function planOf(seed: number): SystemPlan {
  const plan = seed % 7 === 5 ? drawCodedPlan(seed) : drawSystemPlan(seed);
  return seed % 3 === 0 ? plan : withSnapshots(plan);
}

function runOf(seed: number) {
  const plan = hasAccidents(seed) ? drawAccidentPlan(seed) : planOf(seed);
  return {
    plan,
    run: (options: RunOptions) => ("accidents" in plan ? runAccidents(plan, options) : runSystem(plan, options)),
  };
}

async function printSmallestPlan(seed: number): Promise<void> {
  const { plan, violation } = await shrinkSystemPlan(planOf(seed));
  console.log(`the smallest plan of seed ${seed} that still fails:`);
  console.log(JSON.stringify(plan, undefined, 2));
  console.log(violation);
}
