import type { SystemPlan } from "./plan/system-plan.js";
import { runSystem } from "./run-system.js";

/** The budget for shrinking: a minute or two of runs. */
const runsMax = 150;

/** Shrinks a failing plan by removing, one at a time, the parts that the failure does not need. */
export async function shrinkSystemPlan(plan: SystemPlan): Promise<{ plan: SystemPlan; violation: string }> {
  let runs = 0;
  let smallest = plan;
  let violation = (await runSystem(plan)).violation ?? "the plan does not fail";
  const tryPlan = async (candidate: SystemPlan): Promise<boolean> => {
    if (runs >= runsMax) return false;
    runs += 1;
    const result = await runSystem(candidate);
    if (result.violation === undefined) return false;
    smallest = candidate;
    ({ violation } = result);
    return true;
  };
  for (let madeProgress = true; madeProgress && runs < runsMax;) {
    madeProgress = false;
    for (let index = smallest.faults.length - 1; index >= 0; index -= 1) {
      const faults = smallest.faults.filter((_, other) => other !== index);
      if (await tryPlan({ ...smallest, faults })) madeProgress = true;
    }
    const reductions: readonly Partial<SystemPlan>[] = [
      ...(smallest.clients > 1 ? [{ clients: smallest.clients - 1 }] : []),
      ...(smallest.operations > 4 ? [{ operations: smallest.operations >> 1 }] : []),
      ...(smallest.filesPerBucket > 1 ? [{ filesPerBucket: smallest.filesPerBucket - 1 }] : []),
      ...(smallest.buckets.length > 1 ? [{ buckets: smallest.buckets.slice(0, 1) }] : []),
      ...(smallest.largeShare > 0 ? [{ largeShare: 0 }] : []),
    ];
    for (const change of reductions) if (await tryPlan({ ...smallest, ...change })) madeProgress = true;
  }
  return { plan: smallest, violation };
}
