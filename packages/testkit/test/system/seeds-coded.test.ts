import { describe } from "@jest/globals";
import { drawCodedPlan } from "../../src/system/plan/system-plan.js";
import { playSeeds } from "./play-seeds.js";

describe("a cluster keeps every file intact while schemes and N change amid faults", () => {
  playSeeds({ from: 2002, inSoak: 60 }, drawCodedPlan);
});
