import { test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { fitsAfterReplacement, stories } from "./stories.js";

test.each(Object.keys(stories))("%s", (title) => stories[title]());

test.each(Array.from({ length: isSoak ? 100 : 3 }, (_, at) => at + 2))(
  "whatever was accepted fits on a new drive, with seed %i",
  (seed) => fitsAfterReplacement(seed),
);
