/** A switch or a recovery locks out no working application, and says beforehand what it takes away. */
import assert from "node:assert/strict";
import { allowing, handOver, keyNames, reads, withUsers } from "./protection-stories.js";
import { enabledAt, failOver } from "./revocation-stories.js";
import { story } from "./site.js";

const arns = (paths) => paths.map((path) => `arn:aws:s3:::${path}`);
const reading = (...paths) => allowing("s3:GetObject", arns(paths));
const opening = (Principal, ...paths) => ({
  policy: JSON.stringify({
    Statement: [{ Effect: "Allow", Principal, Action: "s3:GetObject", Resource: arns(paths) }],
  }),
});
const readable = (at, who, ...places) => Promise.all(places.map((place) => reads(at, who, place)));

const withApp = {
  ...withUsers,
  async before({ fs }) {
    for (const name of ["logs", "private"]) await fs.buckets.create(name);
    await fs.access.setPolicy("apps", reading("box/a/*", "logs/*"));
    await fs.keys.create("app", { policies: ["apps"] });
  },
};

/** The source deletes `app`; the copy takes over, and brings it back. */
async function restoreDeletedApp(a, b): Promise<void> {
  await b.snapshot("good");
  await a.fs.keys.delete("app");
  await b.caughtUp();
  await b.fs.sites.promote("box", { force: true });
  await b.fs.sites.restoreUsers("box", "good");
}

export const recoveryStories = {
  "a change from the other site counts only in its buckets, also after the switch back": story(
    withApp,
    async (a, b) => {
      await handOver(a, b);
      await b.fs.access.setPolicy("apps", reading("box/a/*", "box/b/*", "logs/*"));
      await a.caughtUp();
      assert.deepEqual(await readable(a, "app", "box/b", "logs"), [true, true]);
      assert.deepEqual((await a.status()).userNotes, []);
      await b.fs.access.setPolicy("apps", reading("box/b/*", "private/*"));
      await a.caughtUp();
      await b.until(({ userNotes }) => /policy apps counts only/.test(userNotes[0]));
      await handOver(b, a);
      assert.deepEqual(await readable(a, "app", "box/a", "box/b", "logs", "private"), [false, true, true, false]);
    },
  ),

  "the other site cannot put a key into a group that a bucket here names": story(withApp, async (a, b) => {
    await a.fs.access.setGroup("staff", { allow: ["read:box"] });
    await a.fs.buckets.setSettings("private", opening({ AWS: "arn:aws:iam:::group/staff" }, "private/*"));
    await handOver(a, b);
    await b.fs.keys.set("app", { groups: ["staff"] });
    await a.caughtUp();
    assert.deepEqual(await readable(a, "app", "box", "private"), [true, false]);
  }),

  "a key stays at home when it becomes an operator at the other site": story(withApp, async (a, b) => {
    await handOver(a, b);
    await b.fs.keys.set("app", { allow: ["all,operate:*"] });
    await a.until(({ problem }) => problem.includes("key app administers the source"));
    assert.deepEqual(await readable(a, "app", "logs", "private"), [true, false]);
  }),

  "a missed change that only adds rights is reported and kept, and disables nobody": story(withApp, async (a, b) => {
    const heal = a.cutFrom(b);
    const missed = reading("box/a/*", "box/b/*", "logs/*");
    await a.fs.access.setPolicy("apps", missed);
    await b.fs.sites.promote("box", { force: true });
    await b.fs.access.setPolicy("apps", reading("box/a/*", "box/c/*", "logs/*"));
    await failOver(a, b, heal);
    for (const at of [a, b]) {
      assert.deepEqual(await enabledAt(at), ["app"]);
      assert.match((await at.status()).userNotes.join(), /missed a change to policy apps/);
    }
    assert.deepEqual(
      (await a.kept()).map((text) => JSON.parse(text)),
      [JSON.parse(missed)],
    );
  }),

  "a missed change disables nobody if it was repeated, or is about a bucket that stays": story(
    withApp,
    async (a, b) => {
      await a.fs.keys.create("ada", { allow: ["read:box", "read:logs"] });
      await b.caughtUp();
      const heal = a.cutFrom(b);
      await a.fs.access.setPolicy("apps", reading("logs/*"));
      await a.fs.keys.set("ada", { allow: ["read:box"] });
      await b.fs.sites.promote("box", { force: true });
      heal();
      await a.until(({ site }) => site.role === "demoted");
      const { missed, disabled } = await a.fs.sites.previewFollow("box");
      assert.deepEqual([missed, disabled], [["policy apps"], ["app"]]);
      await b.fs.access.setPolicy("apps", `${reading("logs/*")}\n`);
      await a.fs.sites.follow("box");
      await a.caughtUp();
      for (const at of [a, b]) assert.deepEqual(await enabledAt(at), ["ada", "app"]);
      assert(!(await reads(a, "ada", "logs")));
    },
  ),

  "a missed move into a group that the bucket denies is not lost": story(withApp, async (a, b) => {
    const Principal = { AWS: "arn:aws:iam:::group/suspended" };
    const Statement = [{ Effect: "Deny", Principal, Action: "s3:GetObject", Resource: arns(["box/*"]) }];
    await a.fs.access.setGroup("suspended", { allow: ["list:box"] });
    await a.fs.buckets.setSettings("box", { policy: JSON.stringify({ Statement }) });
    await b.caughtUp();
    const heal = a.cutFrom(b);
    await a.fs.keys.set("app", { groups: ["suspended"] });
    assert(!(await reads(a, "app", "box/a")));
    await failOver(a, b, heal);
    for (const at of [a, b]) assert.deepEqual(await enabledAt(at), []);
  }),

  "a key that is disabled at the copy stays so at both sites": story(withApp, async (a, b, world) => {
    await b.fs.keys.disable("app");
    await a.fs.keys.set("app", { allow: ["list:box"] });
    await world.sleep(6000);
    for (const at of [a, b]) assert.deepEqual(await enabledAt(at), []);
  }),

  "a revocation at the copy outlasts the round that is bringing the key": story(withUsers, async (a, b, world) => {
    const names = Array.from({ length: 16 }, (_, index) => `key${10 + index}`);
    for (const name of names) await a.fs.keys.create(name, { allow: ["read:box"] });
    await b.caughtUp();
    for (const verb of ["disable", "delete", "revoke"]) {
      const rule = `read:box/${verb}/`;
      const arrived = async () => (await b.fs.keys.list()).filter(({ allow }) => allow.includes(rule)).length;
      const heal = a.cutFrom(b);
      for (const name of names) await a.fs.keys.set(name, { allow: [rule] });
      heal();
      while ((await arrived()) === 0) await world.sleep(5);
      // The first key has arrived, and the last is about to.
      await Promise.all([names.shift(), names.pop()].map((name) => b.fs.keys[verb](name)));
      assert((await arrived()) < names.length, "the round is still running");
      await world.sleep(8000);
      for (const at of [a, b]) assert.deepEqual(await enabledAt(at), names);
    }
  }),

  "a restored key stays at home where it still exists": story(withApp, async (a, b) => {
    const goBack = a.image();
    await restoreDeletedApp(a, b);
    await b.fs.keys.set("app", { allow: ["read:private"] });
    await goBack();
    await a.fs.sites.follow("box");
    await a.caughtUp();
    assert.deepEqual(await readable(a, "app", "box/a", "logs", "private"), [true, true, false]);
  }),

  "a restored key that its home has deleted waits there for the operator": story(withApp, async (a, b) => {
    await restoreDeletedApp(a, b);
    await a.fs.sites.follow("box");
    await a.caughtUp();
    assert.deepEqual(await readable(a, "app", "box/a", "logs"), [true, false]);
    assert.match((await a.status()).userNotes.join(), /key app .* detach the policy from-site-other/);
    await a.fs.keys.set("app", { policies: { remove: ["from-site-other"] } });
    await b.fs.keys.rotate("app");
    await a.caughtUp();
    assert.deepEqual([await reads(a, "app", "logs"), (await a.status()).userNotes], [true, []]);
  }),

  "the preview names keys while another bucket with users has yet to switch": story(withApp, async (a, b, world) => {
    await a.fs.sites.replicate("logs", withUsers.rule);
    await world.sleep(6000);
    const heal = a.cutFrom(b);
    await a.fs.access.setPolicy("apps", reading("logs/*"));
    await b.fs.sites.promote("box", { force: true });
    heal();
    await a.until(({ site }) => site.role === "demoted");
    assert.deepEqual((await a.fs.sites.previewFollow("box")).disabled, ["app"]);
    await a.fs.sites.follow("box");
    await a.fs.sites.demote("logs");
    await world.sleep(6000);
    await b.fs.sites.promote("logs");
    for (const at of [a, b]) assert.deepEqual(await enabledAt(at), []);
  }),

  "a bucket follows the settings that only the promoted site has changed": story(withUsers, async (a, b) => {
    await a.fs.buckets.setSettings("box", opening("*", "box/a/*"));
    await b.caughtUp();
    const heal = a.cutFrom(b);
    await b.fs.sites.promote("box", { force: true });
    await b.fs.buckets.setSettings("box", opening("*", "box/b/*"));
    await failOver(a, b, heal);
    assert.deepEqual(await readable(a, "anonymous", "box/a", "box/b"), [false, true]);
    assert.match((await a.kept()).join(), /box\/a/);
  }),

  "a bucket that each site has closed in part allows only the rest": story(withUsers, async (a, b) => {
    await a.fs.buckets.setSettings("box", opening("*", "box/a/*", "box/b/*", "box/c/*"));
    await b.caughtUp();
    const heal = a.cutFrom(b);
    await a.fs.buckets.setSettings("box", opening("*", "box/b/*", "box/c/*"));
    await b.fs.sites.promote("box", { force: true });
    await b.fs.buckets.setSettings("box", opening("*", "box/a/*", "box/c/*"));
    await failOver(a, b, heal);
    assert.deepEqual(await readable(a, "anonymous", "box/a", "box/b", "box/c"), [false, false, true]);
    await b.fs.buckets.setSettings("box", opening("*", "box/c/*"));
    await a.caughtUp();
    await b.fs.buckets.setSettings("box", opening("*", "box/*"));
    await a.caughtUp();
    assert(await reads(a, "anonymous", "box/a"));
  }),

  "a restore of users deletes nothing, and can be undone": story(withApp, async (a, b) => {
    await b.snapshot("good");
    const [{ accessKey, secretKey }] = (await a.fs.keys.export())[0].pairs;
    await a.fs.keys.rotate("app", { graceMs: 0 });
    await a.fs.keys.create("newer", { allow: ["read:box"], pair: { accessKey, secretKey } });
    await a.fs.access.setPolicy("apps", reading("box/b/*"));
    await b.caughtUp();
    await b.fs.sites.promote("box", { force: true });
    const usersAtCopy = async () => [await b.fs.keys.export(), await b.fs.access.policies()];
    const before = await usersAtCopy();
    assert.equal(before[0][1].pairs[0].accessKey, accessKey);
    await b.fs.sites.restoreUsers("box", "good", { dryRun: true });
    assert.deepEqual(await usersAtCopy(), before);
    await b.fs.sites.restoreUsers("box", "good");
    await a.fs.sites.follow("box");
    await a.caughtUp();
    for (const at of [a, b]) assert.deepEqual([await keyNames(at), await enabledAt(at)], [["app", "newer"], ["app"]]);
    await b.fs.sites.restoreUsers("box", "good", { undo: true });
    assert.deepEqual(await usersAtCopy(), before);
  }),

  "a restore of users undoes no revocation of its own site": story(withUsers, async (a, b) => {
    const verbs = ["delete", "disable", "revoke"];
    for (const name of verbs) await a.fs.keys.create(name, { allow: ["read:box"] });
    await b.caughtUp();
    await b.snapshot("good");
    for (const name of verbs) await a.fs.keys.set(name, { allow: ["all:box"] });
    await b.caughtUp();
    await b.fs.sites.promote("box", { force: true });
    for (const verb of verbs) await b.fs.keys[verb](verb);
    await b.fs.sites.restoreUsers("box", "good");
    assert.deepEqual(
      (await b.fs.keys.list()).filter(({ enabled, pairs }) => enabled && pairs.length > 0),
      [],
    );
  }),
};
