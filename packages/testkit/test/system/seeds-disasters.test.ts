import { test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { playRandomDisaster } from "./recovery/random-disaster.js";

// Any four seeds in a row have all shapes of a cluster.
const seeds = isSoak ? Array.from({ length: 120 }, (_, index) => index + 5) : [1, 2, 3, 4];

test.each(seeds)("surviving data is served, and everything else is in the loss report: seed %i", playRandomDisaster);
