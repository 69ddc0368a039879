import type { HistoryPlan } from "../../../src/index.js";
import { Prng } from "../../../src/simulation/prng.js";
import { clientAt, scriptedPlan, newGroup, oldGroup } from "./scripted-plan.js";

/**
 * A write is applied, but its coordinator pauses before replying. The file is read and deleted, its tombstone is
 * collected, and the partition moves. Only then does the client retry, at the new group. The floor is the only
 * remaining evidence that the write may have run.
 */
export function lateRetries(seed: number): HistoryPlan {
  const random = new Prng(seed);
  const [first, other] = [0, random.pick([1, 2])];
  const pausesAtMs = random.between(2, 8);
  const deletesAtMs = random.between(30, 50);
  const collectsAtMs = deletesAtMs + random.between(20, 40);
  const movesAtMs = collectsAtMs + random.between(20, 40);
  const retriesAtMs = movesAtMs + random.between(40, 80);
  return scriptedPlan(random, {
    seed,
    clients: [
      clientAt(0, "put", [first, random.pick(newGroup)], retriesAtMs),
      clientAt(deletesAtMs - 15, "read", [other]),
      clientAt(deletesAtMs, "delete", [other]),
      clientAt(retriesAtMs + random.between(20, 80), "read", [random.pick(newGroup)]),
    ],
    faults: [
      { kind: "coordinator_pause", atMs: pausesAtMs, node: first, forMs: 2 * retriesAtMs },
      { kind: "collection", atMs: collectsAtMs, node: random.pick(oldGroup.slice(1)) },
      { kind: "move", atMs: movesAtMs, to: newGroup },
    ],
  });
}
