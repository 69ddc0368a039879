import { afterAll, describe, expect, test } from "@jest/globals";
import { type SimulationOptions, runHistory } from "../../src/index.js";
import { mutantLoader } from "../patched-sources.js";
import { creationMutants, creationPlans } from "./mutants/creation-mutants.js";
import { type Mutant, scriptedPlans, mutants } from "./mutants/mutants.js";

// Known failing seeds for mutants that take long to catch. If one no longer fails, the test searches for another.
const knownSeeds: Readonly<Record<string, number>> = {
  "transfer round: sends no COMMIT": 173,
  "damaged record: only a vote above the ceiling replaces it": 204,
  "kept promise: may be used to propose, but not to refuse a condition": 247,
  "ERASE: only if the record is still at the collected ballot": 251,
  "end of a move: a takeover for another move does not count": 311,
  "read: content belongs to the version that was voted on": 336,
  "takeover: only a new vote makes up for a failed transfer round": 434,
  "chosen value: a floor does not count as a vote for a tombstone": 490,
  "REPLACE: the coordinator's replica votes after another one": 550,
  "CREATE: no other attempt can have been erased": 580,
  "transfer round: needs promises and votes from the new group": 587,
  "REPLACE: only where two promises are a quorum": 936,
  "chosen value: is recognized by a hint of its own ballot, not of a higher one": 561,
  "floor: follows the promised ballot, not the accepted one": 1_000,
  "retry: its mark may have been erased with a collected tombstone": 982,
  "mutation: a version's counter is above its predecessor's": 1_187,
  "PREPARE: any two promise quorums intersect": 1_289,
  "joining: a node first drops what it held of the partition": 5_086,
  "takeover: R of the old group are asked, not one": 2_666,
  "retry: every attempt creates a version above the one that its client has seen": 8_741,
  "ceiling: promises raise it as well as votes": 7_638,
  "ballot: the incarnation grows at every start, if promise quorums do not intersect": 8_675,
  "read: a replica that has erased the file does not confirm an older value": 13_863,
  "condition: fails only if no earlier proposal of this mutation may have a vote": 21_725,
};

const allMutants = [...mutants, ...creationMutants];
const load = mutantLoader(
  "testkit/src/simulation/protocol.ts",
  allMutants.map(({ patches = [] }) => patches),
);

// Each rule of the protocol prevents a failure in some history. These tests find that history.
describe("some history fails without this rule", () => {
  const caughtBy: string[] = [];
  afterAll(() => {
    process.stdout.write(`seed  removed rule\n${caughtBy.join("\n")}\n`);
  });

  test.each(allMutants)("$rule", async (mutant) => {
    const caught = await firstViolation(mutant);
    expect(caught).toBeDefined();
    caughtBy.push(`${String(caught?.seed).padStart(5)} ${mutant.rule}: ${caught?.violation.split("\n")[0]}`);
  });
});

describe("every hand-written plan passes with all rules in place", () => {
  test.each(Object.entries({ ...scriptedPlans, ...creationPlans }))("%s", (_, plan) => {
    for (let seed = 1; seed <= 50; seed += 1) {
      const { violation } = runHistory(plan(seed));
      if (violation !== undefined) throw new Error(`seed ${seed}: ${violation}`);
    }
  });
});

async function firstViolation(mutant: Mutant): Promise<{ seed: number; violation: string } | undefined> {
  const { patches, plan, firstSeed = 1, seedsMax } = mutant;
  const options: SimulationOptions = {
    ...mutant.options,
    ...(patches && { protocol: (await load(patches)).protocol }),
  };
  const known = knownSeeds[mutant.rule];
  if (known !== undefined) {
    const { violation } = runHistory(plan(known), options);
    if (violation !== undefined) return { seed: known, violation };
  }
  for (let seed = firstSeed; seed < firstSeed + seedsMax; seed += 1) {
    const { violation } = runHistory(plan(seed), options);
    if (violation !== undefined) return { seed, violation };
  }
  return undefined;
}
