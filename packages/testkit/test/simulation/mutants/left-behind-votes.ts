/**
 * A round of the old group dies after its vote has reached only node 2, at a ballot that the new group never promised.
 * The new group learns only of chosen values, and writes below that ballot. If the vote still reaches the new group, it
 * is the highest there and restores the overwritten value.
 */
import type { HistoryPlan } from "../../../src/index.js";
import type { PlannedClient, PlannedFault } from "../../../src/simulation/plan.js";
import { Prng } from "../../../src/simulation/prng.js";
import { clientAt, cutOff, scriptedPlan, newGroup, nodes } from "./scripted-plan.js";

// Each step finishes before the next one begins.
const halfRoundAtMs = 30;
const movesAtMs = 60;
/** By then the joining nodes have given up waiting for node 2 and have taken over from the others. */
const takenOverAtMs = 100;
/** In plans with `stayJoint`, the layout remains joint until then. */
const jointUntilMs = 140;

/** Node 2 stays in the group and keeps its vote. */
export function voteOfRemainingNode(seed: number): HistoryPlan {
  const random = new Prng(seed);
  return scriptedPlan(random, {
    seed,
    clients: writeBeforeAndAfter(random, { movedAtMs: takenOverAtMs + 15, writer: random.pick([3, 4]) }),
    faults: leaveVoteBehind(random, [2, 3, 4]),
  });
}

/** All replicas move. Node 3 has taken over, and catches up from node 2 while the layout is joint. */
export function voteThatIsReplayed(seed: number): HistoryPlan {
  const random = new Prng(seed);
  return scriptedPlan(random, {
    seed,
    clients: writeBeforeAndAfter(random, { movedAtMs: jointUntilMs + 20, writer: random.pick([4, 5]) }),
    faults: [
      ...leaveVoteBehind(random, newGroup),
      stayJoint,
      { kind: "catch_up", atMs: takenOverAtMs + random.between(0, 10), node: 3, other: 2 },
    ],
  });
}

/**
 * All replicas move. Node 3 has taken over, and reads while the layout is joint. It waits for two nodes that do not
 * answer. When it gives up, its write-back can reach only one node that lacks the vote: node 3 itself.
 */
export function voteThatIsWrittenBack(seed: number): HistoryPlan {
  const random = new Prng(seed);
  const asksAtMs = takenOverAtMs + random.between(0, 10);
  const answeredAtMs = asksAtMs + random.between(4, 7);
  return scriptedPlan(random, {
    seed,
    clients: [
      ...writeBeforeAndAfter(random, { movedAtMs: jointUntilMs + 20, writer: random.pick([4, 5]) }),
      clientAt(asksAtMs, "read", [3]),
    ],
    faults: [
      ...leaveVoteBehind(random, newGroup),
      stayJoint,
      ...cutOff(asksAtMs, 3, [1, 5], jointUntilMs - asksAtMs),
      ...cutOff(answeredAtMs, 3, [0, 4], jointUntilMs - answeredAtMs),
    ],
  });
}

/** Clients that write the file, overwrite it through the new group, and read it. */
function writeBeforeAndAfter(random: Prng, options: { movedAtMs: number; writer: number }): readonly PlannedClient[] {
  const { movedAtMs, writer } = options;
  return [
    clientAt(random.between(0, 10), "put", [random.below(3)]),
    clientAt(movedAtMs + random.between(10, 30), "put", [writer]),
    clientAt(movedAtMs + random.between(60, 80), "read", [random.below(nodes)]),
  ];
}

/**
 * Repeats the vote for the written value on node 2 only, then moves the file while the joining nodes cannot reach node
 * 2.
 */
function leaveVoteBehind(random: Prng, to: readonly number[]): readonly PlannedFault[] {
  const atMs = halfRoundAtMs + random.between(0, 10);
  const joining = to.filter((node) => node !== 2);
  return [
    { kind: "half_round", atMs, node: random.below(2), to: 2, above: random.below(8) },
    ...cutOff(0, 2, joining, takenOverAtMs - random.between(0, 5)),
    { kind: "move", atMs: movesAtMs, to },
  ];
}

/** The SuperNode announces the move and then crashes, so it receives no reports. */
const stayJoint: PlannedFault = { kind: "super_node_crash", atMs: movesAtMs + 5, forMs: jointUntilMs - movesAtMs - 5 };
