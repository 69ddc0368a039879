import type { HistoryPlan, NetworkPlan, PlannedClient } from "./plan.js";
import { type SimulationOptions, runHistory } from "./run-history.js";

// Each trial is one run, and a thousand take a second. After this many, the plan is small enough to read.
const trialsMax = 3_000;

/**
 * Shrinks a failing plan by removing operations, faults and network problems one at a time, as long as it still fails
 * (delta debugging, Zeller 2002, in its simplest form).
 */
export function shrinkPlan(plan: HistoryPlan, options: SimulationOptions = {}): HistoryPlan {
  let smallest = plan;
  let trials = 0;
  for (let madeProgress = true; madeProgress && trials < trialsMax;) {
    madeProgress = false;
    for (const candidate of simplerPlans(smallest)) {
      trials += 1;
      if (trials > trialsMax) break;
      if (runHistory(candidate, options).violation === undefined) continue;
      smallest = candidate;
      madeProgress = true;
      break;
    }
  }
  return smallest;
}

function* simplerPlans(plan: HistoryPlan): Generator<HistoryPlan> {
  for (const clients of withOneRemoved(plan.clients)) yield { ...plan, clients };
  for (const faults of withOneRemoved(plan.faults)) yield { ...plan, faults };
  for (const [index, client] of plan.clients.entries()) {
    for (const simpler of simplerClients(client)) yield { ...plan, clients: plan.clients.with(index, simpler) };
  }
  for (const networkFault of ["loss", "duplication", "reordering"] as const) {
    const network: NetworkPlan = { ...plan.network, [networkFault]: 0 };
    if (plan.network[networkFault] > 0) yield { ...plan, network };
  }
}

function* simplerClients(client: PlannedClient): Generator<PlannedClient> {
  for (const operations of withOneRemoved(client.operations)) yield { operations };
  for (const [index, operation] of client.operations.entries()) {
    const { coordinators } = operation;
    if (coordinators.length < 2) continue;
    yield { operations: client.operations.with(index, { ...operation, coordinators: coordinators.slice(0, -1) }) };
  }
}

function* withOneRemoved<T>(list: readonly T[]): Generator<readonly T[]> {
  for (let index = 0; index < list.length; index += 1) yield list.toSpliced(index, 1);
}
