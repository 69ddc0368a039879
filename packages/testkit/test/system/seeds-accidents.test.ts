import { describe, expect, test } from "@jest/globals";
import { drawAccidentPlan } from "../../src/system/accidents/accident-plan.js";
import { runAccidents } from "../../src/system/accidents/run-accidents.js";
import { playSeeds } from "./play-seeds.js";

describe("an archive survives restored snapshots, missing directories and wrong clocks", () => {
  playSeeds({ from: 3002, inSoak: 60 }, drawAccidentPlan, runAccidents);

  test("a chunk that was found lost while its holder returned is tried again at once", async () => {
    expect((await runAccidents(drawAccidentPlan(993_100_203))).violation).toBeUndefined();
  });
});
