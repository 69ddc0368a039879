/**
 * Each rule of a whole cluster has a story that fails without it. The story's own folder plays it with all rules. The
 * topics share this file, and so one build, because V8 needs seconds to compile and optimize each.
 */
import { describe, expect, test } from "@jest/globals";
import { mutantLoader } from "../../patched-sources.js";
import { mutants as copies } from "./copies.js";
import { mutants as fullDisk } from "./full-disk.js";
import { mutants as keys } from "./keys.js";
import { mutants as lostRecords } from "./lost-records.js";
import { mutants as quarantine } from "./quarantine.js";
import { mutants as receipts } from "./receipts.js";
import { mutants as reconcile } from "./reconcile.js";
import { mutants as recovery } from "./recovery.js";
import { mutants as replication } from "./replication.js";
import { mutants as singleRules } from "./single-rules.js";
import { mutants as sites } from "./sites.js";
import { racingStories, slowCatchUp, mutants as snapshots } from "./snapshots.js";
import { ownClocksOnly, mutants as time } from "./time.js";
import { mutants as uploads } from "./uploads.js";
import { mutants as witness } from "./witness.js";

const topics = {
  ...{ copies, fullDisk, keys, lostRecords, quarantine, receipts, reconcile, recovery },
  ...{ replication, singleRules, sites, snapshots, time, uploads, witness },
};
const mutants = Object.entries(topics).flatMap(([topic, rows]) =>
  rows.map((row) => ({ ...row, topic, patches: row.secondPatch ? [row, row.secondPatch] : [row] })),
);
const harmlessChanges = [
  ...racingStories.map((story) => ({ topic: "snapshots", story, change: "nobody catches up", patches: [slowCatchUp] })),
  {
    topic: "time",
    story: "a leap of the SuperNode and most DataNodes",
    change: "DataNodes report only their own clocks, as before 0.3.0",
    patches: ownClocksOnly,
  },
];
const load = mutantLoader(
  "testkit/test/system/mutants/stories.ts",
  [...mutants, ...harmlessChanges].map(({ patches }) => patches),
);

async function storyOf({ topic, story, patches }): Promise<() => Promise<void>> {
  const stories = (await load(patches))[topic];
  const play = stories[story] ?? stories[Object.keys(stories).find((name) => name.includes(story))];
  expect(play).toBeDefined();
  return play;
}

describe("a story fails without this rule", () => {
  test.each(mutants)("$topic: $rule", async (mutant) => {
    const { failure } = mutant;
    const play = await storyOf(mutant);
    const { rejects } = expect(play());
    await (failure instanceof RegExp ? rejects.toThrow(failure) : rejects.toMatchObject(failure));
  });
});

test.each(harmlessChanges)("$story: the story holds while $change", async (row) => (await storyOf(row))());
