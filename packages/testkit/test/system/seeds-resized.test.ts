import { describe } from "@jest/globals";
import { Prng } from "../../src/simulation/prng.js";
import { withResizes } from "../../src/system/plan/faults.js";
import { drawSystemPlan } from "../../src/system/plan/system-plan.js";
import { playSeeds } from "./play-seeds.js";

describe("a cluster loses no acknowledged write while N changes amid faults", () => {
  playSeeds({ from: 1001, count: 100 }, (seed) => {
    const plan = drawSystemPlan(seed);
    return { ...plan, faults: withResizes(new Prng(seed), plan) };
  });
});
