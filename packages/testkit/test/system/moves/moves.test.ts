import { describe, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { stories } from "./stories.js";

describe.each(isSoak ? [2, 3, 4, 5, 6] : [1])("a move makes no file less available, with seed %i", (seed) => {
  test.each(Object.entries(stories))("%s", (_name, story) => story(seed));
});
