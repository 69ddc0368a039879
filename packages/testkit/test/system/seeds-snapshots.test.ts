import { describe } from "@jest/globals";
import { drawSystemPlan, withSnapshots } from "../../src/system/plan/system-plan.js";
import { playSeeds } from "./play-seeds.js";

describe("amid faults, each snapshot is one moment, never changes, and leaves nothing behind", () => {
  playSeeds({ from: 5001, inSoak: 60 }, (seed) => withSnapshots(drawSystemPlan(seed)));
});
