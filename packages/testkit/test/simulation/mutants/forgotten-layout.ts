import type { HistoryPlan } from "../../../src/index.js";
import { Prng } from "../../../src/simulation/prng.js";
import { clientAt, cutOff, scriptedPlan, superNode } from "./scripted-plan.js";

/** The first write has finished by this time, even on slow disks. */
const movesAtMs = 140;
const endMs = 700;

/**
 * Node 0 never learns of the move. Node 1 learns of it, reports that, and takes over what it held. It then crashes
 * before the new layout is durable, and hears nothing more. If it counted as fenced, the new group would now be in
 * charge while nodes 0 and 1 still form a quorum of the old one.
 */
export function forgottenLayout(seed: number): HistoryPlan {
  const random = new Prng(seed);
  const crashesAtMs = movesAtMs + random.between(12, 35);
  const writesAtMs = movesAtMs + random.between(130, 170);
  return scriptedPlan(random, {
    seed,
    nodes: 4,
    coordinators: 4,
    syncMs: 40,
    clients: [
      clientAt(random.between(0, 10), "put", [random.below(3)]),
      clientAt(writesAtMs, "put", [random.pick([2, 3])]),
      clientAt(writesAtMs + random.between(160, 200), "read", [0]),
    ],
    faults: [
      ...cutOff(0, superNode, [0], endMs),
      { kind: "move", atMs: movesAtMs, to: [1, 2, 3] },
      { kind: "replica_crash", atMs: crashesAtMs, node: 1, forMs: random.between(5, 20) },
      ...cutOff(crashesAtMs, superNode, [1], endMs - crashesAtMs),
      ...cutOff(movesAtMs, 0, [2], endMs - movesAtMs),
    ],
  });
}
