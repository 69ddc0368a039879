/** Apart from the other stories, so that their mutants need not bundle the command line. */
import assert from "node:assert/strict";
import { plan, readClaims, readDeclaration, recordEnd, recordStart } from "@quorumfs/test-support/cli-internals";
import { handOver, reads, withUsers } from "./protection-stories.js";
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

/** @returns the steps that it has taken */
async function apply({ fs }, file) {
  const [cluster, declaration] = [{ fs, options: {} }, await readDeclaration(JSON.stringify(file), { file: "-" })];
  const claims = await readClaims(cluster, file.name);
  const steps = await plan(declaration, { ...cluster, prune: false, claims, note() {} });
  await recordStart(cluster, declaration, claims);
  for (const step of steps) await step.run();
  await recordEnd(cluster, declaration);
  return steps.map(({ action, name }) => `${action} ${name}`);
}

const key = (name, allow = ["read:box"]) => ({ name, allow });

export const switchStory = story(withUsers, async (a, b) => {
  for (const { fs } of [a, b]) await fs.buckets.create("own");
  const open = [{ name: "box", public: "read" }];
  const anonymous = key("anonymous", ["list:box", "read:own"]);
  await apply(b, { name: "local", keys: [key("anonymous", ["read:own"])] });
  await apply(a, { name: "Helm's values", keys: [key("charted")] });
  await apply(a, { name: "other", keys: [key("shared"), key("dropped"), key("ended")] });
  await apply(a, { name: "shop", buckets: open, keys: [key("app"), key("shared"), key("dropped"), anonymous] });
  await b.caughtUp();
  await apply(a, { name: "other", keys: [key("shared")] });
  await handOver(a, b);

  assert.deepEqual(await apply(b, { name: "Helm's values", keys: [] }), []);
  assert.deepEqual(await apply(b, { name: "shop", buckets: [], keys: [key("late")] }), [
    "change box",
    "create late",
    "change anonymous",
    "disable app",
    "disable dropped",
  ]);
  assert.deepEqual([await reads(b, "anonymous", "box"), await reads(b, "anonymous", "own")], [false, true]);

  await b.fs.keys.disable("ended");
  await handOver(b, a);
  assert.deepEqual(await apply(a, { name: "other", keys: [key("shared"), key("ended")] }), []);
  assert.deepEqual(await apply(a, { name: "shop", buckets: [], keys: [] }), ["change anonymous", "disable late"]);
});
