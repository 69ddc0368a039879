import type { HistoryPlan } from "../../../src/index.js";
import { Prng } from "../../../src/simulation/prng.js";
import { clientAt, scriptedPlan } from "./scripted-plan.js";

/**
 * The network holds back a write's first attempt, and its retry succeeds elsewhere. The file is deleted, its tombstone
 * is collected, and node 0 creates it again, keeping a promise. Only then does the first attempt reach node 0.
 */
export function lateFirstAttempt(seed: number): HistoryPlan {
  const random = new Prng(seed);
  return scriptedPlan(random, {
    seed,
    network: { loss: 0, duplication: 0, reordering: 0.04, lateMs: 400, delayMs: 1 },
    deliversAbandoned: true,
    clients: [
      clientAt(0, "put", [0, 1], 20),
      clientAt(45, "delete", [1]),
      clientAt(100, "put", [0]),
      clientAt(450, "read", [2]),
    ],
    faults: [{ kind: "collection", atMs: 65, node: 1 }],
  });
}

/**
 * The same for a delete: its first attempt reaches node 0 after its retry has succeeded, and the file was written
 * again. In half of the plans, the tombstone is collected in between.
 */
export function lateFirstDelete(seed: number): HistoryPlan {
  const plan = scriptedPlan(new Prng(seed), {
    seed,
    network: { loss: 0, duplication: 0, reordering: 0.04, lateMs: 400, delayMs: 1 },
    deliversAbandoned: true,
    clients: [
      clientAt(0, "put", [1]),
      clientAt(20, "delete", [0, 1], 20),
      clientAt(100, "put", [1]),
      clientAt(470, "read", [2]),
    ],
    faults: seed % 2 === 0 ? [{ kind: "collection", atMs: 65, node: 1 }] : [],
  });
  return { ...plan, guessesUnanimous: true };
}
