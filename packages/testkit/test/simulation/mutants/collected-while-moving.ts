import type { HistoryPlan } from "../../../src/index.js";
import { Prng } from "../../../src/simulation/prng.js";
import { clientAt, cutOff, scriptedPlan, newGroup, oldGroup, someOf } from "./scripted-plan.js";

/**
 * A file is deleted during a move, and its tombstone is collected. One node of the new group has already taken over the
 * file, and misses both the delete and the collection. Once the others have erased the tombstone, the file reappears.
 */
export function collectedWhileMoving(seed: number): HistoryPlan {
  const random = new Prng(seed);
  const [misses = 0, ...others] = someOf(random, newGroup, 3);
  const movesAtMs = random.between(20, 40);
  const deletesAtMs = movesAtMs + random.between(30, 60);
  const collectsAtMs = deletesAtMs + random.between(10, 40);
  const seenAtMs = collectsAtMs + random.between(20, 60);
  return scriptedPlan(random, {
    seed,
    clients: [
      clientAt(0, "put", [0]),
      clientAt(deletesAtMs, "delete", [random.pick(oldGroup)]),
      clientAt(seenAtMs, "read", [misses]),
    ],
    faults: [
      { kind: "move", atMs: movesAtMs, to: newGroup },
      // The SuperNode announces the move, then crashes and misses the reports that it is complete.
      { kind: "super_node_crash", atMs: movesAtMs + 0.1, forMs: 250 },
      ...cutOff(deletesAtMs - 3, misses, [...oldGroup, ...others], seenAtMs - deletesAtMs),
      { kind: "collection", atMs: collectsAtMs, node: random.pick([...oldGroup, ...others]) },
    ],
  });
}
