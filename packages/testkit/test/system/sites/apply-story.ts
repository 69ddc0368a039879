/** Apart from the other stories, so that their mutants need not bundle the command line. */
import assert from "node:assert/strict";
import { plan, readDeclaration } from "@quorumfs/test-support/cli-internals";
import { reads, withUsers } from "./protection-stories.js";
import { story } from "./site.js";

export const applyStory = story(withUsers, async (a, b) => {
  await a.fs.keys.create("app", { allow: ["read:*"] });
  await b.fs.buckets.create("private");
  await b.caughtUp();
  const apply = async (fields: string, prune: boolean) => {
    const text = `{name: site, policies: [], keys: [{name: app, allow: ["read:*"], ${fields}}]}`;
    const planning = { fs: b.fs, options: {}, prune, claims: { own: [], others: [], ended: [] }, note() {} };
    const steps = await plan(await readDeclaration(text, { file: "-" }), planning);
    for (const step of steps) await step.run();
    assert.deepEqual([await reads(b, "app", "box"), await reads(b, "app", "private")], [true, false]);
    assert.deepEqual(steps, []);
  };
  await apply("policies: []", false);
  await apply("policies: [from-site-other]", false);
  await apply("", true);
  await b.fs.sites.promote("box", { force: true });
  await b.fs.sites.remove("other", { force: true });
  await apply("", true);
});
