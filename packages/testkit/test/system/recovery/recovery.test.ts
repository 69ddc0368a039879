import { test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { playRandomDisaster } from "./random-disaster.js";
import { stories } from "./stories.js";

test.each(Object.entries(stories))("%s", (_, story) => story());

const seeds = Array.from({ length: isSoak ? 400 : 4 }, (_, index) => index + 1);

test.each(seeds)("surviving data is served, and everything else is in the loss report: seed %i", playRandomDisaster);
