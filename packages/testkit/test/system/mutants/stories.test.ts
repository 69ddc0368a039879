/**
 * Each rule of a whole cluster has a story, a scenario or a random run that fails without it. Stories and scenarios are
 * played with all rules in their own folders. All share this file, and so one build, because V8 needs seconds to
 * compile and optimize each.
 */
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { expectations } from "../../coding/at-once-expectations.js";
import { mutantLoader } from "../../patched-sources.js";
import { mutants as controlMutants } from "./control.js";
import { mutants as copies } from "./copies.js";
import { mutants as fullDisk } from "./full-disk.js";
import { mutants as keyRights } from "./key-rights.js";
import { mutants as keys } from "./keys.js";
import { mutants as lineage } from "./lineage.js";
import { mutants as lostRecords } from "./lost-records.js";
import { mutants as moves } from "./moves.js";
import { mutants as outages } from "./outages.js";
import { blackouts } from "./plans.js";
import { mutants as protection } from "./protection.js";
import { mutants as quarantine } from "./quarantine.js";
import { mutants as receipts } from "./receipts.js";
import { mutants as reconcile } from "./reconcile.js";
import { mutants as recovery } from "./recovery.js";
import { mutants as replication } from "./replication.js";
import { mutants as room } from "./room.js";
import { mutants as runMutants } from "./runs.js";
import { mutants as shardMutants } from "./shards-at-once.js";
import { mutants as singleRules } from "./single-rules.js";
import { mutants as sites } from "./sites.js";
import { racingStories, slowCatchUp, mutants as snapshots } from "./snapshots.js";
import { mutants as time } from "./time.js";
import { mutants as uploads } from "./uploads.js";
import { mutants as witness } from "./witness.js";

const topics = {
  ...{ copies, fullDisk, keyRights, keys, lineage, lostRecords, outages, quarantine, receipts, reconcile, recovery },
  ...{ moves, protection, replication, room, singleRules, sites, snapshots, time, uploads, witness },
};
const mutants = Object.entries(topics).flatMap(([topic, rows]) =>
  rows.map((row) => ({ ...row, topic, patches: row.secondPatch ? [row, row.secondPatch] : [row] })),
);
const harmlessChanges = racingStories.map((story) => ({
  topic: "snapshots",
  story,
  change: "nobody catches up",
  patches: [slowCatchUp],
}));
const controlSeedsMax = 10;
const allRules = [];
const load = mutantLoader("testkit/test/system/mutants/stories.ts", [
  allRules,
  ...[...mutants, ...harmlessChanges, ...shardMutants, ...runMutants].map(({ patches }) => patches),
  ...controlMutants.map(([, patches]) => patches),
]);

// Simulated servers make many errors, and their stacks would point into a build that is already deleted.
const { stackTraceLimit } = Error;
beforeAll(() => void (Error.stackTraceLimit = 0));
afterAll(() => void (Error.stackTraceLimit = stackTraceLimit));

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

test.each(shardMutants)("$scenario goes wrong without this rule: $rule", async ({ scenario, patches }) => {
  const { shardScenarios } = await load(patches);
  expect(await shardScenarios[scenario]()).not.toEqual(expectations[scenario][1]);
});

test.each(controlMutants)("a scenario fails without this rule: %s", async (_rule, patches, scenario, harm) => {
  const { runControl } = await load(patches);
  const violations: unknown[] = [];
  for (let seed = 1; seed <= controlSeedsMax && !harm.test(violations.join()); seed += 1) {
    violations.push((await runControl(scenario, { seed })).violation?.split("\n")[0]);
  }
  expect(violations.join()).toMatch(harm);
});

describe("some run fails without this rule", () => {
  const caughtBy: string[] = [];
  afterAll(() => {
    process.stdout.write(`seed  removed rule\n${caughtBy.join("\n")}\n`);
  });

  /** The runs that have passed with all rules. Several mutants share one. */
  const passed = new Set<string>();

  test.each(runMutants)("$rule", async ({ rule, patches, plan, seedsMax, knownSeed = 1 }) => {
    const { runSystem } = await load(patches);
    let caught: { seed: number; violation: string } | undefined;
    for (let tried = 0; tried < seedsMax && !caught; tried += 1) {
      const seed = 1 + ((knownSeed - 1 + tried) % seedsMax);
      const { violation } = await runSystem(plan(seed));
      if (violation !== undefined) caught = { seed, violation };
    }
    if (!caught) throw new Error(`none of ${seedsMax} runs failed`);
    caughtBy.push(`${String(caught.seed).padStart(4)}  ${rule}: ${caught.violation.split("\n")[0]}`);
    // The same run passes with the rule in place.
    const run = `${plan.name} ${caught.seed}`;
    if (passed.has(run)) return;
    expect((await (await load(allRules)).runSystem(plan(caught.seed))).violation).toBeUndefined();
    passed.add(run);
  });

  test("a disk does not report a write as durable before it is", async () => {
    const { runSystem } = await load(allRules);
    let caught: string | undefined;
    // Of the first seeds, 3 has the shortest run.
    for (let seed = 3; seed <= 20 && caught === undefined; seed += 1) {
      const { violation } = await runSystem(blackouts(seed), {
        prepare: ({ dataNodes }) => {
          for (const { volume } of dataNodes) volume.fakesSync = true;
        },
      });
      caught = violation;
    }
    expect(caught).toBeDefined();
  });
});
