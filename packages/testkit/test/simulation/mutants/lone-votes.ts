import type { HistoryPlan } from "../../../src/index.js";
import { Prng } from "../../../src/simulation/prng.js";
import { clientAt, cutOff, scriptedPlan, newGroup, oldGroup, someOf } from "./scripted-plan.js";

/**
 * An abandoned round has left one vote, at a high ballot, in the old group. Only one node of the new group can reach
 * its holder. If that node copied the vote, the others could choose a value at a lower ballot, which the vote would
 * override.
 */
export function loneVotes(seed: number): HistoryPlan {
  const random = new Prng(seed);
  const [lone = 0] = someOf(random, oldGroup, 1);
  const [hearer = 0, ...others] = someOf(random, newGroup, 3);
  const movesAtMs = random.between(50, 80);
  // By then the move has usually finished.
  const writesAtMs = movesAtMs + random.between(50, 100);
  return scriptedPlan(random, {
    seed,
    clients: [
      clientAt(0, "put", [0]),
      clientAt(writesAtMs, "put", [random.pick(others)]),
      clientAt(writesAtMs + random.between(30, 80), "read", [random.pick(newGroup)]),
    ],
    faults: [
      { kind: "half_round", atMs: random.between(20, 40), node: random.pick(oldGroup), to: lone, above: 12 },
      ...cutOff(movesAtMs - 5, lone, others, 200),
      { kind: "move", atMs: movesAtMs, to: newGroup },
      ...cutOff(writesAtMs - 5, hearer, others, 30),
    ],
  });
}
