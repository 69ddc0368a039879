import type { HistoryPlan } from "../../../src/index.js";
import { Prng } from "../../../src/simulation/prng.js";
import { clientAt, cutOff, scriptedPlan, newGroup, oldGroup, someOf, superNode } from "./scripted-plan.js";

/**
 * A partition moves, but its old group learns of that late and accepts a file's first write under the old layout. If
 * those nodes had already reported that they hold nothing, no node of the new group would get the write.
 */
export function lateLayout(seed: number): HistoryPlan {
  const random = new Prng(seed);
  const movesAtMs = random.between(20, 40);
  const heardAtMs = movesAtMs + random.between(60, 120);
  const writesAtMs = random.between(movesAtMs, heardAtMs);
  const [writer = 0] = someOf(random, oldGroup, 1);
  const [reader = 0] = someOf(random, newGroup, 1);
  return scriptedPlan(random, {
    seed,
    clients: [clientAt(writesAtMs, "put", [writer]), clientAt(heardAtMs + random.between(20, 80), "read", [reader])],
    faults: [
      ...oldGroup.flatMap((node) => cutOff(0, node, [superNode], heardAtMs)),
      { kind: "move", atMs: movesAtMs, to: newGroup },
    ],
  });
}
