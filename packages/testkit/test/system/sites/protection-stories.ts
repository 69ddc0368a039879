/** What a source cannot do to its copy. These clusters have no logins, so `access.check` stands for the requests. */
import assert from "node:assert/strict";
import { bucketsFromOtherSites, dayMs, fromMinioPolicy, minioPolicies, siteLedgerName } from "@quorumfs/core";
import { story } from "./site.js";

export const withUsers = { rule: { withSettings: true, withUsers: true } };
const inMs = (site, ms) => new Date(site.cluster.superNode.machine.wallMs() + ms);
export const keyNames = async ({ fs }) => (await fs.keys.list()).map(({ name }) => name);
export const allowing = (Action, Resource = "*") =>
  JSON.stringify({ Statement: [{ Effect: "Allow", Action, Resource }] });
export const reads = async ({ fs }, who, bucket) =>
  (await fs.access.check({ who, action: "s3:GetObject", resource: `${bucket}/x` })).allowed;

export async function handOver(from, to): Promise<void> {
  await from.fs.sites.demote("box");
  await to.fs.sites.promote("box");
  await from.until(({ site }) => site.role === "copy");
  await from.caughtUp();
}

export const protectionStories = {
  "what the copy has taken or locked outlasts the source's deletions, and keeps its name": story(
    { before: (a) => a.snapshot("good") },
    async (a, b, world) => {
      await b.fs.snapshots.lock("box", "good", inMs(b, dayMs));
      await b.snapshot("mine");
      await a.fs.snapshots.delete("box", "good");
      await a.write({ old: "damaged" });
      for (const name of ["good", "mine"]) await a.snapshot(name);
      await world.sleep(8000);
      assert.match((await b.status()).problem, /another one of this name/);
      for (const name of ["good", "mine"]) {
        assert.deepEqual(await b.files(`box--${name}`), { old: "old" });
        await a.fs.snapshots.delete("box", name);
      }
      await handOver(a, b);
      assert.deepEqual(await a.snapshotNames(), ["good"]);
    },
  ),

  "the copy's schedule is its own, and the source's never counts its snapshots": story(
    withUsers,
    async (a, b, world) => {
      const own = async () => (await b.fs.snapshots.list("box")).filter((one) => one.own).map(({ name }) => name);
      assert((await a.status()).lacksSchedule);
      await assert.rejects(a.fs.sites.schedule("box", { every: "1min", keep: 2 }), /not a copy/);
      await b.fs.sites.schedule("box", { every: "1min", keep: 2 });
      await a.fs.buckets.setSettings("box", { snapshotSchedule: { every: "1min", keep: 1 } });
      await b.image([b.cluster.superNode])();
      await b.caughtUp();
      assert(!(await a.status()).lacksSchedule);
      await world.sleep(130_000);
      const taken = await own();
      assert.equal(taken.length, 2);
      await handOver(a, b);
      assert((await a.status()).lacksSchedule);
      await world.sleep(60_000);
      assert.deepEqual(await own(), taken);
    },
  ),

  "the source's snapshots leave room for the copy's": story({}, async (a, b) => {
    await b.fs.sites.schedule("box", { every: "1h", keep: 200 });
    for (let count = 0; count < 28; count += 1) await b.snapshot(`mine${count}`);
    for (const name of ["one", "two"]) await a.snapshot(name);
    await b.until(({ problem, pendingSnapshots }) => problem.includes("remaining room") && pendingSnapshots === 1);
  }),

  "operators stay at home, and their limited service accounts travel": story(withUsers, async (a, b) => {
    const { keys, access } = a.fs;
    await access.setPolicy("consoleAdmin", fromMinioPolicy(minioPolicies.get("consoleAdmin")));
    await access.setPolicy("hiring", allowing("admin:CreateUser"));
    await access.setGroup("operators", { allow: ["operate:*"] });
    await keys.create("root", { allow: ["all,operate:*"] });
    await keys.create("boss", { policies: ["consoleAdmin"] });
    await keys.create("clerk", { policies: ["hiring"] });
    await keys.create("member", { groups: ["operators"] });
    await keys.create("unlimited", { parent: "root" });
    for (const parent of ["boss", "root"]) await keys.create(`of-${parent}`, { parent, limit: allowing("s3:Get*") });
    await b.caughtUp();
    assert.deepEqual(await keyNames(b), ["of-boss", "of-root"]);
    assert((await reads(b, "of-boss", "box")) && (await reads(b, "of-root", "box")));
    assert.deepEqual((await a.status()).withheldAccounts, ["unlimited"]);
    for (const Action of ["*", "s3:*"]) {
      await keys.set("of-root", { limit: allowing(Action) });
      await b.caughtUp();
      assert.equal((await keyNames(b)).includes("of-root"), Action !== "*");
    }
    const before = await keys.list();
    await handOver(a, b);
    assert.deepEqual(await keys.list(), before);
  }),

  "the source's users reach only its buckets, until a handover": story(withUsers, async (a, b) => {
    for (const { fs } of [a, b]) await fs.buckets.create("private");
    await a.fs.access.setPolicy("narrow", allowing("s3:*", "arn:aws:s3:::box/*"));
    await a.fs.keys.create("ada", { allow: ["all:*"] });
    await a.fs.keys.create("bob", { policies: ["narrow"] });
    await a.fs.keys.create("anonymous", { allow: ["read:box", "read:private"] });
    await b.caughtUp();
    for (const who of ["ada", "anonymous"])
      assert.deepEqual([await reads(b, who, "box"), await reads(b, who, "private")], [true, false]);
    await handOver(a, b);
    assert(await reads(b, "ada", "private"));
    await b.fs.access.setPolicy("narrow", allowing("s3:*"));
    await a.caughtUp();
    for (const who of ["ada", "anonymous", "bob"]) assert.equal(await reads(a, who, "private"), who !== "bob");
    await handOver(b, a);
    await b.fs.sites.promote("box", { force: true });
    assert.deepEqual([await reads(b, "ada", "box"), await reads(b, "ada", "private")], [true, false]);
  }),

  "the source's users stay out of a bucket that is replicated the other way": story(withUsers, async (a, b) => {
    await b.fs.buckets.create("private");
    await b.fs.sites.replicate("private");
    await a.fs.keys.create("ada", { allow: ["all:*"] });
    await a.fs.keys.create("anonymous", { allow: ["read:box", "read:private"] });
    await b.caughtUp();
    for (const who of ["ada", "anonymous"])
      assert.deepEqual([await reads(b, who, "box"), await reads(b, who, "private")], [true, false]);
    await b.fs.sites.stop("private");
    assert(!(await reads(b, "ada", "private")));
    await a.fs.buckets.create("staying");
    await a.fs.sites.replicate("staying");
    await handOver(a, b);
    await b.fs.keys.create("bob", { allow: ["all:*"] });
    await a.caughtUp();
    assert.deepEqual([await reads(a, "bob", "box"), await reads(a, "bob", "staying")], [true, false]);
  }),

  "users keep their rights at home, although it was the copy once under release 0.4.0": story(
    withUsers,
    async (a, b) => {
      for (const name of ["private", ".site-progress"]) await a.fs.buckets.create(name);
      await a.fs.keys.create("ada", { allow: ["all:*"] });
      await a.fs.put(siteLedgerName((await b.fs.status()).clusterId), JSON.stringify({ "key ada": "hashes" }));
      await handOver(a, b);
      assert(await reads(a, "ada", "private"));
    },
  ),

  "an administrator that release 0.4.0 has copied goes, and its limited service account stays": story(
    {},
    async (a, b) => {
      for (const { fs } of [a, b])
        await fs.access.setPolicy("consoleAdmin", fromMinioPolicy(minioPolicies.get("consoleAdmin")));
      await a.fs.keys.create("boss", { policies: ["consoleAdmin"] });
      await a.fs.keys.create("of-boss", { parent: "boss", limit: allowing("s3:Get*") });
      for (const key of await a.fs.keys.export()) await b.fs.keys.import(key);
      const ledger = { "key boss": "hashes", "key of-boss": "hashes" };
      await b.fs.put(siteLedgerName((await a.fs.status()).clusterId), JSON.stringify(ledger));
      await a.fs.sites.replicate("box", withUsers.rule);
      await b.caughtUp();
      assert.deepEqual(await keyNames(b), ["of-boss"]);
      await handOver(a, b);
      assert.deepEqual(await keyNames(a), ["boss", "of-boss"]);
    },
  ),

  "no name from the source prevents a snapshot or a restore at the copy": story({}, async (a, b, world) => {
    await b.snapshot("good");
    await a.write({ old: "damaged" });
    await a.snapshot(`undo${"9".repeat(22)}-good`);
    const due = new Date(inMs(b, 30_000).setUTCMilliseconds(0));
    const name = `copy-${due.toISOString().slice(0, 19).replaceAll(/[-:]/g, "").replace("T", "-")}`;
    for (const bucket of ["box--undo1-good", `box--${name}`]) {
      await a.fs.buckets.create(bucket);
      await a.fs.sites.replicate(bucket);
    }
    await world.sleep(due.getTime() - inMs(b, -100).getTime());
    assert.equal((await b.fs.snapshots.create("box")).name, `${name}-2`);
    await b.fs.sites.promote("box", { force: true });
    assert.equal((await b.fs.snapshots.restore("box", "good")).undo.name, "undo2-good");
    assert.deepEqual(await b.files(), { old: "old" });
  }),

  "the source's ledger cannot claim the copy's own users": story(withUsers, async (a, b) => {
    await b.fs.keys.create("local", { allow: ["read:box"] });
    await a.fs.buckets.create(".site-progress");
    await a.fs.put(siteLedgerName((await b.fs.status()).clusterId), JSON.stringify({ "key local": "a:b" }));
    await b.caughtUp();
    assert.deepEqual(await keyNames(b), ["local"]);
  }),

  "a copied bucket policy lets nobody configure the copy": story(withUsers, async (a, b) => {
    const Statement = [
      { Effect: "Allow", Principal: "*", Action: "*", Resource: ["arn:aws:s3:::box", "arn:aws:s3:::box/*"] },
    ];
    await a.fs.buckets.setSettings("box", { policy: JSON.stringify({ Statement }) });
    await a.fs.keys.create("ada", { allow: ["read:box"] });
    await b.fs.keys.create("owner", { allow: ["all:box"] });
    await b.caughtUp();
    for (const action of ["quorumfs:ConfigureBucket", "s3:PutBucketNotification", "s3:DeleteBucket"]) {
      const may = async ({ fs }, who) => (await fs.access.check({ who, action, resource: "box" })).allowed;
      assert.deepEqual([await may(a, "anonymous"), await may(b, "owner")], [true, true]);
      assert.deepEqual([await may(b, "anonymous"), await may(b, "ada")], [false, false]);
    }
    assert(await reads(b, "anonymous", "box"));
  }),

  "a bucket that is back from the users' site is closed to them again": story(withUsers, async (a, b, world) => {
    await b.fs.buckets.create("private");
    await b.fs.sites.replicate("private");
    for (const [from, to] of [
      [b, a],
      [a, b],
    ]) {
      await world.sleep(3000);
      await from.fs.sites.demote("private");
      await to.fs.sites.promote("private");
    }
    await a.fs.keys.create("ada", { allow: ["all:*"] });
    await a.fs.keys.create("anonymous", { allow: ["read:box", "read:private"] });
    await b.caughtUp();
    for (const who of ["ada", "anonymous"])
      assert.deepEqual([await reads(b, who, "box"), await reads(b, who, "private")], [true, false]);
    await handOver(a, b);
    await b.fs.keys.create("bob", { allow: ["all:*"] });
    await handOver(b, a);
    assert(await reads(a, "bob", "box"));
  }),

  "so is one whose first site has lost it meanwhile": story(withUsers, async (a, b, world) => {
    await b.fs.buckets.create("private");
    await b.fs.sites.replicate("private");
    await world.sleep(3000);
    await b.fs.sites.stop("private");
    await b.fs.buckets.delete("private");
    await a.fs.sites.promote("private", { force: true });
    await world.sleep(3000);
    await a.fs.sites.demote("private");
    await b.fs.sites.promote("private");
    await a.fs.keys.create("ada", { allow: ["all:*"] });
    await b.caughtUp();
    assert.deepEqual([await reads(b, "ada", "box"), await reads(b, "ada", "private")], [true, false]);
  }),

  "a bucket that was promoted under release 0.4.0 is open only if the users came with it": async () => {
    const bucket = (role, withTheUsers) => ({ site: { peer: "other", generation: 1, role, withUsers: withTheUsers } });
    for (const role of ["copy", "source"]) {
      const open = [bucket(role, true), bucket("copy", false)];
      assert.deepEqual(bucketsFromOtherSites([...open, bucket("source", false)] as never), open);
    }
  },

  "a locked snapshot keeps its name when its original has other files": story({ nodes: 3 }, async (a, b, world) => {
    await a.kill(3);
    await a.write({ late: "late" });
    await a.snapshot("good");
    await b.caughtUp();
    await b.fs.snapshots.lock("box", "good", inMs(b, dayMs));
    await a.kill(1, 2);
    await a.restart(3);
    await a.add(2);
    await a.recover(1, 2);
    await a.untilLayoutSettled();
    await a.report();
    await a.fs.recovery.finish();
    assert.deepEqual(await a.files("box--good"), { old: "old" });
    await b.fs.sites.follow("box");
    await world.sleep(15_000);
    assert.deepEqual(await b.snapshotNames(), ["good"]);
    assert.deepEqual(await b.files("box--good"), { late: "late", old: "old" });
    assert.match((await b.status()).problem, /differs, but is locked/);
  }),

  "a handover waits for a source that is slow to answer": story({}, async (a, b, world) => {
    await a.fs.sites.demote("box");
    const heal = a.cutFrom(b);
    await Promise.all([assert.doesNotReject(b.fs.sites.promote("box")), world.sleep(4500).then(heal)]);
  }),
};
