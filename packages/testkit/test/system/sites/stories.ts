import assert from "node:assert/strict";
import { dayMs, noop } from "@quorumfs/core";
import { denialStories } from "./denial-stories.js";
import { lossStories } from "./loss-stories.js";
import { all, large } from "../recovery/disaster.js";
import { protectionStories } from "./protection-stories.js";
import { recoveryStories } from "./recovery-stories.js";
import { revocationStories } from "./revocation-stories.js";
import { story } from "./site.js";
import { snapshotStories } from "./snapshot-stories.js";
import { userModel } from "./user-model.js";

const versioned = { bucket: { versioning: "enabled" } };
const locked = { bucket: { objectLock: { defaultRetention: { mode: "governance", days: 1 } } } };
const denied = { code: "permission_denied" };
const refused = { code: "precondition_failed" };
const policyFor = (Action) =>
  JSON.stringify({ Version: "2012-10-17", Statement: [{ Effect: "Allow", Action, Resource: "arn:aws:s3:::box/*" }] });

/** Policies or keys, without the policy that confines the other site's users. */
function unconfined(items) {
  const isOrdinary = (name) => name !== "from-site-other";
  return items
    .filter(({ name }) => isOrdinary(name))
    .map(({ policies = [], ...rest }) => ({
      ...rest,
      ...(policies.some(isOrdinary) && { policies: policies.filter(isOrdinary) }),
    }));
}

async function handOver(from, to): Promise<void> {
  await from.fs.sites.demote("box");
  await to.fs.sites.promote("box");
}

/** Both sites write while they are cut off, and the old source then goes back to following. */
async function splitBrain(a, b) {
  await a.write({ both: "first" });
  await b.equals(a);
  const heal = a.cutFrom(b);
  await a.write({ both: "lost", only: "never arrived" });
  await assert.rejects(b.fs.sites.promote("box"), refused);
  await b.fs.sites.promote("box", { force: true });
  await b.write({ both: "newer" });
  heal();
  await a.until(({ site }) => site.role === "demoted");
  await a.world.sleep(3000);
  await assert.rejects(a.write({ late: "x" }), denied);
  assert.equal(await a.read("box/both"), "lost");
  await a.fs.sites.follow("box");
  await a.equals(b);
  assert.deepEqual(await a.kept(), ["lost", "never arrived"]);
  await handOver(b, a);
  await a.write({ both: "home again" });
  await b.equals(a);
}

/** Writes at random while servers and links fail. At every step, the copy must have what its lag promises. */
async function underFaults(a, b, world) {
  const random = world.random.fork();
  for (const [source, copy] of [
    [a, b],
    [b, a],
  ]) {
    const written = [];
    const nowMs = () => copy.cluster.superNode.machine.wallMs();
    for (let round = 0; round < 2; round += 1) {
      const victim = random.pick([source, copy].flatMap(({ cluster }) => [cluster.superNode, ...cluster.dataNodes]));
      const heal = random.pick([true, false, false]) ? a.cutFrom(b) : noop;
      for (let step = 0; step < 8; step += 1) {
        if (step === 1) await source.snapshot(`at-${nowMs()}`).catch(noop);
        if (step === 2 && round === 1)
          await source.fs.snapshots.delete("box", (await source.snapshotNames())[0]).catch(noop);
        if (step === 3) victim.kill("killed");
        const [path, mark] = [random.pick(["x", "y"]), `at-${nowMs()}`];
        const { name, versionId } = random.pick(
          (await source.versions()).filter((one) => one.path === path).concat({}),
        );
        await random
          .pick([
            () => source.write({ [path]: mark }),
            () => source.write({ [path]: large(mark) }),
            () => source.write({ [path]: null }),
            () => source.fs.delete(name, { versionId }),
            () => source.fs.setAttributes(name, { mark }, { versionId }),
          ])()
          .catch(noop);
        await source.write({ [mark]: "" });
        written.push([mark, nowMs()]);
        await world.sleep(random.pick([2, 30, 600]));
      }
      await victim.start();
      await world.sleep(2000);
      const [askedMs, { lagMs, isComplete }, files] = [nowMs(), await copy.status(), await copy.files()];
      for (const [mark, atMs] of written) assert(mark in files || !isComplete || atMs >= askedMs - lagMs, mark);
      heal();
    }
    await copy.equals(source);
    await handOver(source, copy);
    await source.equals(copy);
  }
  assert.deepEqual([await a.kept(), await b.kept()], [[], []]);
}

export const randomStories = {
  "users follow the three rules through edits, revocations, switches and restores": userModel,

  "files under faults": story({ nodes: 3 }, underFaults),
  "versions under faults": story({ ...versioned, nodes: 3 }, underFaults),
};

export const stories = {
  ...denialStories,
  ...lossStories,
  ...snapshotStories,
  ...protectionStories,
  ...revocationStories,
  ...recoveryStories,

  "versions, markers, locks and purges arrive with their ids and times": story(locked, async (a, b) => {
    for (const old of [large("second"), null, "third"]) await a.write({ old });
    await b.equals(a);
    const [, marker, second, first] = await a.versions();
    await a.fs.lock("box/old", { versionId: second.versionId, legalHold: true });
    await a.fs.setAttributes("box/old", { "s3:tags": "a=b" }, { versionId: second.versionId });
    for (const { versionId } of [first, marker]) await a.fs.delete("box/old", { versionId, bypassGovernance: true });
    await b.equals(a);
    assert.equal(await b.read("box/old", { versionId: second.versionId }), large("second").toString());
  }),

  "versioning is turned on and suspended": story({}, async (a, b) => {
    for (const versioning of ["enabled", "suspended"]) {
      await a.fs.buckets.setSettings("box", { versioning });
      for (const old of [versioning, null, "last"]) await a.write({ old });
      await b.equals(a);
    }
  }),

  "only the present replicator writes a copy": story({}, async (a, b) => {
    await assert.rejects(b.write({ old: null }), denied);
    await assert.rejects(b.fs.buckets.setSettings("box", { versioning: "enabled" }), refused);
    await b.fs.lifecycle.run("box", { rules: [{ id: "all", expireAtMs: dayMs }] }).catch(noop);
    const { turn } = (await b.status()).site;
    await b.image([b.cluster.superNode])();
    await b.equals(a);
    await assert.rejects(b.fs.put("box/old", "late", { siteTurn: turn }), denied);
    const siteTurn = (await b.status()).site.turn;
    await b.fs.sites.promote("box", { force: true });
    await assert.rejects(b.fs.put("box/old", "late", { siteTurn }), denied);
  }),

  "deletes survive an outage, also one that outlasts the feed": story({}, async (a, b, world) => {
    await a.write({ second: "second" });
    await b.equals(a);
    for (const [path, keepMs] of [
      ["old", dayMs],
      ["second", 1000],
    ]) {
      const heal = a.cutFrom(b);
      await a.write({ [path]: null });
      await a.fs.buckets.setFeed("box", keepMs);
      await world.sleep(15_000);
      for (const { lagMs, problem } of [await a.status(), await b.status()])
        assert(lagMs >= 15_000 && problem.includes("cannot be reached"));
      await a.fs.buckets.setFeed("box", dayMs);
      heal();
      await b.equals(a);
    }
    assert.deepEqual(await b.kept(), ["second"]);
  }),

  "no delete travels after the rule was removed": story({}, async (a, b, world) => {
    await a.fs.sites.stop("box");
    await a.write({ old: null });
    await world.sleep(4000);
    assert.deepEqual(await b.files(), { old: "old" });
    await a.fs.sites.replicate("box");
    await b.equals(a);
    assert.deepEqual(await b.kept(), ["old"]);
  }),

  "a resync restores what the copy lacks": story(versioned, async (a, b) => {
    await a.write({ old: "second", other: "other" });
    await b.equals(a);
    const siteTurn = (await b.status()).site.turn;
    for (const { name, versionId } of (await b.versions()).slice(1)) await b.fs.delete(name, { versionId, siteTurn });
    await b.fs.sites.follow("box");
    await b.equals(a);
  }),

  "a copy that has lost its files is not in sync": story({}, async (a, b) => {
    const restore = b.image();
    await a.write({ newer: "newer" });
    await b.equals(a);
    const progress = await b.files(".site-progress");
    const heal = a.cutFrom(b);
    await restore();
    // As after a recovery, which has cost the files but not the progress.
    for (const [path, text] of Object.entries(progress)) await b.fs.put(`.site-progress/${path}`, text);
    await b.image([b.cluster.superNode])();
    heal();
    await b.equals(a);
  }),

  "a locked bucket gets no further versions from restarts and comparisons": story(locked, async (a, b) => {
    const before = await all(b.fs.versions("box"));
    await b.image([b.cluster.superNode])();
    await b.fs.sites.follow("box");
    await b.equals(a);
    assert.deepEqual([await all(b.fs.versions("box")), await b.kept()], [before, []]);
  }),

  "a source that went back costs the copy nothing": story({}, async (a, b, world) => {
    const restore = a.image();
    await a.write({ old: "only copy" });
    await b.equals(a);
    await restore();
    await a.fs.sites.stop("box");
    await a.fs.sites.replicate("box");
    await a.write({ old: "after the restore" });
    await world.sleep(8000);
    assert.match((await a.status()).problem, /was restored/);
    assert.deepEqual(await b.files(), { old: "only copy" });
    await b.fs.sites.follow("box");
    await b.equals(a);
    assert.deepEqual(await b.kept(), ["only copy"]);
  }),

  "another bucket of the same name is neither followed nor demoted": story({}, async (a, b, world) => {
    await a.fs.sites.stop("box");
    await a.write({ old: null });
    await a.fs.buckets.delete("box");
    await a.fs.buckets.create("box");
    await a.fs.sites.replicate("box");
    await b.until(({ problem }) => problem.includes("another bucket"));
    await b.fs.sites.promote("box", { force: true });
    await world.sleep(2000);
    assert.deepEqual([(await a.status()).site.role, await b.files()], ["source", { old: "old" }]);
  }),

  "a source whose SuperNode went back costs the copy no user or setting": story(
    { nodes: 3, rule: { withSettings: true, withUsers: true } },
    async (a, b, world) => {
      await assert.rejects(a.fs.sites.replicate("box", { withSettings: false }), /--users needs --settings/);
      const restore = a.image([a.cluster.superNode]);
      await a.fs.keys.create("ada", { allow: ["read:box"] });
      await a.fs.buckets.setSettings("box", { tags: { team: "blue" } });
      await b.equals(a);
      await restore();
      await world.sleep(5000);
      await a.fs.superNodes.reseed();
      await b.equals(a);
      assert.equal((await b.fs.keys.list()).length, 1);
      assert.deepEqual((await b.fs.buckets.settings("box")).settings.tags, { team: "blue" });
    },
  ),

  "a version that the source lacks for no reason outlasts the next write": story(versioned, async (a, b) => {
    const origin = { modifiedAt: new Date(0), versionId: "lost-at-the-source" };
    await b.fs.put("box/old", "only copy", { origin, siteTurn: (await b.status()).site.turn });
    // Makes the daily comparison due.
    const [[path, text]] = Object.entries(await b.files(".site-progress"));
    await b.fs.put(`.site-progress/${path}`, text.replace(/"lastPassMs":[\d.]+/, '"lastPassMs":0'));
    await b.until(({ diverged }) => diverged === 1);
    await a.write({ old: "next" });
    await b.equals(a);
    assert.deepEqual(await b.kept(), ["only copy"]);
  }),

  "so does one that a full list of such files has left out": story(versioned, async (a, b) => {
    const origin = { modifiedAt: new Date(0), versionId: "lost-at-the-source" };
    await b.fs.put("box/old", "only copy", { origin, siteTurn: (await b.status()).site.turn });
    const [[path, text]] = Object.entries(await b.files(".site-progress"));
    const full = JSON.stringify(Array.from({ length: 1000 }, (_, index) => String(index)));
    await b.fs.put(`.site-progress/${path}`, text.replace('"kept":[]', `"kept":${full}`));
    await b.until(({ diverged }) => diverged === 1000);
    await a.write({ old: "next" });
    while ((await b.read("box/old")) !== "next") await b.world.sleep(500);
    assert.deepEqual(await b.kept(), ["only copy"]);
    await b.fs.sites.follow("box");
    await b.equals(a);
  }),

  "both sites have written files": story({}, splitBrain),
  "both sites have written versions": story(versioned, splitBrain),

  "a handover waits for the last write, whatever the clock says": story({}, async (a, b, world) => {
    const heal = b.cutFrom({ cluster: { machines: [a.node(1).machine] } });
    await a.write({ last: "last" });
    b.cluster.superNode.machine.jump(-60_000);
    await Promise.all([handOver(a, b), world.sleep(4000).then(heal)]);
    assert.equal(await b.read("box/last"), "last");
  }),

  "after a takeover is given up, users follow the source again": story(
    { rule: { withSettings: true, withUsers: true } },
    async (a, b) => {
      await a.fs.access.setPolicy("reading", policyFor("s3:GetObject"));
      await a.fs.keys.create("ada", { policies: ["reading"] });
      await b.equals(a);
      await b.fs.sites.promote("box", { force: true });
      await b.fs.access.setPolicy("reading", policyFor("s3:*"));
      await b.fs.keys.rotate("ada");
      await a.until(({ site }) => site.role === "demoted");
      await a.fs.sites.promote("box", { force: true });
      await b.fs.sites.follow("box");
      await a.until(({ problem }) => problem.startsWith("key ada is disabled"));
      await b.equals(a);
      assert.deepEqual(unconfined(await b.fs.access.policies()), await a.fs.access.policies());
      assert.deepEqual(unconfined(await b.fs.keys.list()), await a.fs.keys.list());
    },
  ),

  "what changed between two locks arrives": story({ bucket: { objectLock: {} } }, async (a, b, world) => {
    const retain = (path, mode, ms) =>
      a.fs.lock(`box/${path}`, { retention: { mode, until: new Date(a.node(1).machine.wallMs() + ms) } });
    const describe = async (name) =>
      a.fs.setAttributes(name, { by: "ada" }, { versionId: (await a.fs.stat(name)).file.versionId });
    await a.write({ held: "held", relocked: "relocked" });
    await retain("relocked", "compliance", 5000);
    await a.fs.lock("box/held", { legalHold: true });
    await b.equals(a);
    const heal = a.cutFrom(b);
    await a.write({ ended: "ended", free: "free" });
    for (const path of ["old", "ended"]) await retain(path, "compliance", 2000);
    await a.fs.lock("box/held", { legalHold: false });
    await describe("box/held");
    await a.fs.lock("box/held", { legalHold: true });
    await a.fs.buckets.setSettings("box", locked.bucket);
    await world.sleep(10_000);
    await describe("box/relocked");
    await retain("relocked", "compliance", dayMs);
    heal();
    await b.equals(a);
  }),

  "a version that cannot go below a retained one is reported, and holds up no later change": story(
    { bucket: { objectLock: {} } },
    async (a, b, world) => {
      const retention = { mode: "compliance", until: new Date(a.node(1).machine.wallMs() + dayMs) };
      const { file: missing } = await a.fs.put("box/gap", "below");
      await a.write({ gap: "retained" });
      await a.fs.lock("box/gap", { retention });
      const { file: above } = await a.fs.put("box/gap", "above");
      await a.write({ gap: "newest" });
      await b.equals(a);
      const heal = a.cutFrom(b);
      for (const { versionId } of [missing, above]) await a.fs.delete("box/gap", { versionId });
      await b.fs.sites.promote("box", { force: true });
      heal();
      await a.until(({ site }) => site.role === "demoted");
      await a.fs.sites.follow("box");
      for (const content of ["later", "latest"]) {
        await b.write({ gap: content });
        await b.fs.lock("box/gap", { legalHold: true });
        await world.sleep(10_000);
        assert.equal(await a.read("box/gap"), content);
      }
      await a.until(({ problem }) => problem?.startsWith("the copy differs in 1 file"));
      const arrived = (await b.versions()).filter(({ versionId }) => versionId !== missing.versionId);
      assert.deepEqual(await a.versions(), arrived);
      assert((await a.kept()).includes("newest"), "the version that made room was set aside first");
      await b.fs.delete("box/gap", { versionId: missing.versionId });
      await a.equals(b);
      await handOver(b, a);
    },
  ),

  "a handover needs every DataNode": story({ nodes: 3 }, async (a, b) => {
    await a.kill(3);
    await assert.rejects(a.fs.sites.demote("box"), refused);
    await assert.rejects(b.fs.sites.promote("box"), refused);
  }),

  "a write that outlasts the demotion is not acknowledged": story({ nodes: 3 }, async (a, _b, world) => {
    const heal = a.separate(...a.cluster.dataNodes);
    const outcome = a.write({ late: "late" }).catch(({ code }) => code);
    await world.sleep(20);
    await Promise.all([a.fs.sites.demote("box"), world.sleep(100).then(heal)]);
    assert.equal(await outcome, "unknown_outcome");
  }),

  "settings and users follow the source, and back": story(
    { rule: { withSettings: true, withUsers: true } },
    async (a, b) => {
      const accessOf = async ({ fs }) => [
        unconfined(await fs.keys.export())
          .filter(({ name }) => name !== "local")
          .map(({ pairs, ...key }) => [key, pairs.map(({ secretKey }) => secretKey)]),
        await fs.access.groups(),
        unconfined(await fs.access.policies()),
        (await fs.buckets.settings("box")).settings,
      ];
      await a.fs.access.setPolicy("reading", policyFor("s3:GetObject"));
      await a.fs.access.setGroup("staff", { policies: ["reading"] });
      for (const name of ["ada", "bob"]) await a.fs.keys.create(name, { groups: ["staff"] });
      await a.fs.keys.create("account", { parent: "ada" });
      await b.fs.keys.create("local", { allow: ["read:box"] });
      await a.fs.buckets.setSettings("box", { tags: { team: "blue" }, lifecycle: [{ id: "old", expireDays: 1 }] });
      await handOver(a, b);
      assert.deepEqual(await accessOf(b), await accessOf(a));
      assert((await b.fs.keys.list()).some(({ name }) => name === "local"));
      await b.fs.keys.delete("bob");
      await b.fs.keys.rotate("ada");
      await b.fs.access.setPolicy("reading", policyFor("s3:Get*"));
      await b.fs.buckets.setSettings("box", { tags: null });
      await a.equals(b);
      await assert.rejects(a.fs.buckets.setSettings("box", { lifecycle: null }), refused);
      assert.deepEqual(await accessOf(a), await accessOf(b));
    },
  ),
};
