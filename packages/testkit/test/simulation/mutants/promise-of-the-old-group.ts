import type { HistoryPlan } from "../../../src/index.js";
import { Prng } from "../../../src/simulation/prng.js";
import { clientAt, scriptedPlan, newGroup, nodes, oldGroup, operation } from "./scripted-plan.js";

const movesAtMs = 40;
const movedAtMs = 90;
/** A coordinator without a replica. At the same counter, its ballots are higher than those of the others. */
const keeper = nodes;

/**
 * The keeper writes, and keeps the promise that the old group sent with its votes. The file moves. The new group knows
 * the vote but not the promise, so another coordinator may write at the very counter promised to the keeper. The
 * keeper's next proposal outranks that write without having seen it.
 */
export function promiseOfTheOldGroup(seed: number): HistoryPlan {
  const random = new Prng(seed);
  const condition = random.pick(["none", "version", "etag"] as const);
  return scriptedPlan(random, {
    seed,
    coordinators: nodes + 1,
    counterHints: random.pick(["none", "own replica", "highest seen"]),
    clients: [
      clientAt(random.between(0, 10), "put", [keeper]),
      {
        // This client's condition refers to the first version, which has been replaced by the time it writes.
        operations: [
          operation({ kind: "read", restMs: random.between(20, 30), coordinators: [random.pick(oldGroup)] }),
          operation({ kind: "put", restMs: movedAtMs + random.between(0, 20), coordinators: [keeper], condition }),
        ],
      },
      clientAt(movedAtMs + random.between(0, 10), "put", [random.pick([3, 4])]),
      clientAt(movedAtMs + random.between(80, 100), "read", [random.below(nodes)]),
    ],
    faults: [{ kind: "move", atMs: movesAtMs, to: random.chance(0.5) ? newGroup : [2, 3, 4] }],
  });
}
