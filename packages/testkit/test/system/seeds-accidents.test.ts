import { describe } from "@jest/globals";
import { drawAccidentPlan } from "../../src/system/accidents/accident-plan.js";
import { runAccidents } from "../../src/system/accidents/run-accidents.js";
import { playSeeds } from "./play-seeds.js";

describe("an archive survives restored snapshots, missing directories and wrong clocks", () => {
  playSeeds({ from: 3001, count: 200 }, drawAccidentPlan, runAccidents);
});
