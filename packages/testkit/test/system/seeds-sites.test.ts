import { test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { randomStories } from "./sites/stories.js";

const seeds = isSoak ? Array.from({ length: 10 }, (_, index) => index + 2) : [1];
// "versions under faults" plays the same faults.
const names = Object.keys(randomStories).filter((name) => isSoak || name !== "files under faults");

test.each(seeds.flatMap((seed) => names.map((name) => [name, seed])))("%s, seed %d", (name, seed) =>
  randomStories[name](seed),
);
