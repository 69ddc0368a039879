import { test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { playRandomHistory } from "./uploads/random-history.js";

const firstSeed = Number(process.env.SEED ?? 1);
// These have rare races: checks that overtake a notice or a sweep, and a count that follows an abort.
const rareSeeds = [7_000_025, 7_000_032, 7_000_034, 7_000_086];
const seeds = isSoak ? Array.from({ length: 120 }, (_, index) => firstSeed + index) : rareSeeds;

test.each(seeds)("after the random history %i, no chunk waits for its lease", (seed) => playRandomHistory(seed));
