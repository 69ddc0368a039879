import { test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { playRandomHistory } from "./random-history.js";
import { stories } from "./stories.js";

test.each(Object.entries(stories))("%s", (_name, story) => story());

const firstSeed = isSoak ? Number(process.env.SEED ?? 100) : 1;
const seeds = Array.from({ length: isSoak ? 250 : 5 }, (_, index) => firstSeed + index);

test.each(seeds)("after the random history %i, no chunk waits for its lease", (seed) => playRandomHistory(seed));
