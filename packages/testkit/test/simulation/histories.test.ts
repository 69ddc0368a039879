import { describe, expect, test } from "@jest/globals";
import type { QuorumSettings } from "@quorumfs/core";
import { isSoak } from "@quorumfs/test-support/suite";
import { Coverage, drawAnyPlan, drawMovingPlan, drawResizingPlan, runHistory } from "../../src/index.js";
import { loadPatched } from "../patched-sources.js";
import { shortRing } from "./mutants/mutants.js";

// Each suite runs different seeds. `npm run sim -- register --seed S` replays any of them. Histories with moves take
// five times as long.
const { firstSeed, historiesPerQuorum, movesPerQuorum } = isSoak
  ? { firstSeed: 201, historiesPerQuorum: 6_400, movesPerQuorum: 670 }
  : { firstSeed: 1, historiesPerQuorum: 200, movesPerQuorum: 40 };

const quorums = [
  [3, 2, 2],
  [5, 3, 3],
  [5, 2, 4],
  [3, 3, 1],
  [4, 3, 2],
  [5, 4, 2],
  [3, 1, 3],
] as const;

describe(`histories of one file, seeds from ${firstSeed}`, () => {
  test.each(quorums)("N/R/W = %i/%i/%i: every history is linearizable and loses no write", (replicas, read, write) => {
    const quorum = { replicas, read, write };
    const coverage = new Coverage();
    for (let seed = firstSeed; seed < firstSeed + historiesPerQuorum; seed += 1) {
      const { violation, coverage: historyCoverage } = runHistory(drawAnyPlan(seed, quorum));
      coverage.add(historyCoverage);
      if (violation !== undefined) throw new Error(`seed ${seed}: ${violation}`);
    }
    const possibleSituations = mustHappen.filter((situation) => !cannotHappen(situation, { replicas, read, write }));
    for (const situation of possibleSituations)
      expect([situation, coverage.get(situation) > 0]).toEqual([situation, true]);
  });

  // With a ring of one entry, every mutation evicts the previous request id, so retries constantly fail to find theirs.
  test("every history is linearizable when a record remembers only one request id", async () => {
    const { protocol } = await loadPatched("testkit/src/simulation/protocol.ts", [shortRing]);
    const quorum = { replicas: 3, read: 2, write: 2 };
    for (let seed = firstSeed; seed < firstSeed + historiesPerQuorum; seed += 1) {
      const { violation } = runHistory(drawAnyPlan(seed, quorum), { protocol });
      if (violation !== undefined) throw new Error(`seed ${seed}: ${violation}`);
    }
  });

  test("two runs of the same seed produce the same trace", () => {
    for (let seed = 1; seed <= 50; seed += 1) {
      const plan = drawAnyPlan(seed, { replicas: 3, read: 2, write: 2 });
      const first = runHistory(plan, { traced: true });
      const second = runHistory(plan, { traced: true });
      expect(second.trace).toEqual(first.trace);
      expect(second.operations).toEqual(first.operations);
      expect(first.trace.length).toBeGreaterThan(10);
    }
  });
});

describe(`histories of one file that moves, seeds from ${firstSeed}`, () => {
  test.each(quorums)("N/R/W = %i/%i/%i: every history is linearizable and loses no write", (replicas, read, write) => {
    const quorum = { replicas, read, write };
    const coverage = new Coverage();
    for (let seed = firstSeed; seed < firstSeed + movesPerQuorum; seed += 1) {
      const { violation, coverage: historyCoverage } = runHistory(drawMovingPlan(seed, quorum));
      coverage.add(historyCoverage);
      if (violation !== undefined) throw new Error(`seed ${seed}: ${violation}`);
    }
    const possibleSituations = mustHappenInMoves.filter((situation) => !cannotHappen(situation, quorum));
    for (const situation of possibleSituations)
      expect([situation, coverage.get(situation) > 0]).toEqual([situation, true]);
  });

  test.each([
    [1, 1, 1],
    [3, 2, 2],
    [3, 1, 3],
    [5, 4, 2],
  ])("N/R/W = %i/%i/%i at first: histories stay linearizable while N changes", (replicas, read, write) => {
    for (let seed = firstSeed; seed < firstSeed + movesPerQuorum; seed += 1) {
      const { violation } = runHistory(drawResizingPlan(seed, { replicas, read, write }));
      if (violation !== undefined) throw new Error(`seed ${seed}: ${violation}`);
    }
  });

  test("a vote that its replica has replaced is not chosen when that replica becomes the only one", () => {
    expect(runHistory(drawResizingPlan(216, { replicas: 3, read: 1, write: 3 })).violation).toBeUndefined();
  });

  test("two runs of the same seed produce the same trace", () => {
    for (let seed = 1; seed <= 30; seed += 1) {
      const plan = drawMovingPlan(seed, { replicas: 3, read: 2, write: 2 });
      expect(runHistory(plan, { traced: true }).trace).toEqual(runHistory(plan, { traced: true }).trace);
    }
  });
});

const mustHappenInMoves = [
  "SuperNode crash",
  "layout: move replaced by another",
  "layout: member lost for good",
  "layout: move",
  "layout: move cancelled",
  "layout: moved",
  "operation restarted under a newer layout",
  "request under a newer layout",
  "replica dropped a file that had moved away",
  "replica joined",
  "round abandoned halfway",
  "stale_layout",
  "takeover: chosen",
  "takeover: copy ok",
  "takeover: nothing",
  "takeover: short",
  "takeover: unsettled",
  "transfer round: applied",
];

function cannotHappen(situation: string, { replicas, read, write }: QuorumSettings): boolean {
  // If R = N or W = 1, the data that one replica loses may be gone for good.
  if (situation.startsWith("corrupt") || situation.startsWith("repair") || situation.endsWith("for good"))
    return read === replicas;
  if (situation.startsWith("create")) return replicas > 3 || read > 2;
  if (situation.startsWith("replace")) return replicas > 3 || read > 2 || write !== 2;
  // With W = 1, a single vote makes a value chosen.
  if (situation.startsWith("takeover: unsettled") || situation.startsWith("transfer")) return write === 1;
  return (
    write === 1 && (situation === "read settled with write-back" || situation === "read settled by an identity round")
  );
}

/** Situations that the histories must reach, or the simulation would prove nothing about them. */
const mustHappen = [
  "collection erasing",
  "coordinator crash",
  "coordinator pause",
  "corrupt content",
  "corrupt record",
  "create: nack",
  "create: ok",
  "floor raised by another file",
  "mutation applied, one round trip",
  "mutation applied, two round trips or more",
  "nack",
  "partition",
  "put if absent: condition failed",
  "put: unknown",
  "read settled by an identity round",
  "read settled in one vote",
  "read settled with write-back",
  "repair round: applied",
  "replace: nack",
  "replace: ok",
  "replica crash",
  "retry that may have run",
];
