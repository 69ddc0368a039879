import { expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { drawFiftyPlan } from "../../src/system/fleet/fifty.js";
import { runFleet } from "../../src/system/fleet/run-fleet.js";

// The cost grows with the square of the machines, and fifty take a minute or more for each seed.
test.each(isSoak ? [1, 2].map((seed) => [50, seed]) : [[12, 1]])(
  "%i machines lose nothing, and fail no request that has a quorum, while racks and machines fail: seed %i",
  async (machines, seed) => {
    expect((await runFleet({ ...drawFiftyPlan(seed), machines })).violation).toBeUndefined();
  },
  600_000,
);
