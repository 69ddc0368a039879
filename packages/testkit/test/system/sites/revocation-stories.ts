/** No switch of sites undoes a revocation. Only an operator does. */
import assert from "node:assert/strict";
import { allowing, handOver, keyNames, reads, withUsers } from "./protection-stories.js";
import { story } from "./site.js";

const secretsOf = async ({ fs }) => (await fs.keys.export()).map(({ pairs }) => pairs.map((one) => one.secretKey));
export const enabledAt = async ({ fs }) =>
  (await fs.keys.list()).filter(({ enabled }) => enabled).map(({ name }) => name);

/** The copy takes over by force, and the source follows it. */
export async function failOver(a, b, heal): Promise<void> {
  await b.fs.sites.promote("box", { force: true });
  heal();
  await a.until(({ site }) => site.role === "demoted");
  await a.fs.sites.follow("box");
  await a.world.sleep(6000);
}

async function addReaders({ fs: { access, keys } }): Promise<void> {
  await access.setPolicy("reading", allowing("s3:GetObject"));
  await access.setGroup("staff", { policies: ["reading"] });
  await keys.create("ada", { policies: ["reading"] });
  await keys.create("bob", { groups: ["staff"] });
  await keys.create("eve", { allow: ["list:box"] });
}

export const revocationStories = {
  "a deleted user does not return with a restored source": story(withUsers, async (a, b) => {
    await a.fs.keys.create("leaked", { allow: ["read:box"] });
    await b.caughtUp();
    const restore = a.image();
    await a.fs.keys.delete("leaked");
    await b.caughtUp();
    await restore();
    await b.fs.sites.follow("box");
    await b.until(({ problem }) => problem.includes("key leaked was deleted"));
    assert.deepEqual(await enabledAt(a), []);
    await b.fs.sites.promote("box", { force: true });
    await a.fs.sites.follow("box");
    await handOver(b, a);
    assert.deepEqual([await keyNames(a), await keyNames(b)], [[], []]);
  }),

  "revocations that never arrived outlive the switches": story(withUsers, async (a, b) => {
    for (const name of ["anonymous", "deleted", "disabled", "revoked"])
      await a.fs.keys.create(name, { allow: ["read:box"] });
    await a.fs.keys.create("account", { parent: "deleted" });
    await b.caughtUp();
    const heal = a.cutFrom(b);
    for (const name of ["anonymous", "deleted"]) await a.fs.keys.delete(name);
    await a.fs.keys.disable("disabled");
    await a.fs.keys.revoke("revoked");
    await failOver(a, b, heal);
    assert.deepEqual([await enabledAt(a), await enabledAt(b)], [[], []]);
    await handOver(b, a);
    assert.deepEqual([await enabledAt(a), await enabledAt(b)], [[], []]);
  }),

  "a missed change disables the keys that depend on it, whatever the clocks say": story(withUsers, async (a, b) => {
    for (const machine of a.cluster.machines) machine.jump(60_000);
    const { keys, access } = a.fs;
    await addReaders(a);
    for (const name of ["guests", "team"]) await access.setGroup(name, { allow: ["read:box"] });
    await keys.create("guest", { groups: ["guests"] });
    for (const name of ["left", "rotated", "untouched"]) await keys.create(name, { groups: ["team"] });
    await b.caughtUp();
    await keys.set("eve", { allow: ["read:box"] });
    await b.caughtUp();
    const heal = a.cutFrom(b);
    await access.setPolicy("reading", allowing("s3:ListBucket"));
    await access.setGroup("guests", { allow: ["list:box"] });
    // Back to a state that the copy has seen.
    await keys.set("eve", { allow: ["list:box"] });
    await keys.set("left", { groups: { remove: ["team"] } });
    await keys.rotate("rotated", { graceMs: 0 });
    await a.image([a.cluster.superNode])();
    await failOver(a, b, heal);
    for (const at of [a, b]) assert.deepEqual(await enabledAt(at), ["untouched"]);
    assert.match((await b.status()).problem, /key ada is disabled, .* to policy reading \(5 more keys/);
    await b.fs.keys.enable("eve");
    for (const name of ["ada", "bob", "guest", "left", "rotated"]) await b.fs.keys.disable(name);
    assert.equal((await b.status()).problem, "");
    await handOver(b, a);
    for (const at of [a, b]) assert.deepEqual(await enabledAt(at), ["eve", "untouched"]);
  }),

  "a copy that accepts a restored source does not get old rights back": story(withUsers, async (a, b, world) => {
    await addReaders(a);
    const restore = a.image();
    await a.fs.keys.set("ada", { policies: { remove: ["reading"] } });
    await b.caughtUp();
    await restore();
    await b.fs.sites.follow("box");
    await world.sleep(6000);
    for (const at of [a, b]) assert.deepEqual(await enabledAt(at), ["bob", "eve"]);
  }),

  "keys that were disabled for a missed change are restored as they were": story(withUsers, async (a, b, world) => {
    await addReaders(a);
    const restore = a.image();
    await a.fs.access.setPolicy("reading", allowing("s3:ListBucket"));
    await b.caughtUp();
    await b.snapshot("good");
    await restore();
    await b.fs.sites.follow("box");
    await world.sleep(6000);
    assert.deepEqual(await enabledAt(b), ["eve"]);
    await b.fs.sites.promote("box", { force: true });
    await b.fs.sites.restoreUsers("box", "good");
    assert.deepEqual(await enabledAt(b), ["ada", "bob", "eve"]);
  }),

  "many changes during an outage disable nobody": story(withUsers, async (a, b, world) => {
    await addReaders(a);
    await a.fs.access.setPolicy("reading", allowing("s3:GetObject", "arn:aws:s3:::box/first"));
    await b.caughtUp();
    const heal = a.cutFrom(b);
    for (let count = 0; count < 101; count += 1)
      await a.fs.access.setPolicy("reading", allowing("s3:GetObject", `arn:aws:s3:::box/${count}`));
    heal();
    await world.sleep(6000);
    await handOver(a, b);
    for (const at of [a, b]) assert.deepEqual(await enabledAt(at), ["ada", "bob", "eve"]);
  }),

  "only the operator gives up a bucket policy that never arrived": story(withUsers, async (a, b) => {
    const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::box/*" }];
    await a.fs.buckets.setSettings("box", { policy: JSON.stringify({ Statement }), acl: "public-read" });
    await b.caughtUp();
    const heal = a.cutFrom(b);
    await a.fs.buckets.setSettings("box", { policy: null, acl: null });
    await failOver(a, b, heal);
    await b.fs.buckets.setSettings("box", { policy: null });
    await a.image([a.cluster.superNode])();
    for (const at of [a, b]) await at.until(({ problem }) => problem.includes("allows more than the copy did"));
    assert.deepEqual((await a.fs.buckets.settings("box")).settings, {});
    await a.fs.sites.follow("box", { force: true });
    await a.caughtUp();
    assert.deepEqual((await a.fs.buckets.settings("box")).settings, { acl: "public-read" });
  }),

  "a lasting problem does not keep the copy from its first snapshot": story(withUsers, async (a, b, world) => {
    for (const { fs } of [b, a]) await fs.keys.create("app", { allow: ["read:box"] });
    await b.until(({ problem }) => problem.includes("each site has its own"));
    await b.fs.sites.schedule("box", { every: "1h", keep: 1 });
    await world.sleep(68_000);
    assert.equal((await b.snapshotNames()).length, 1);
  }),

  "a restored source brings back neither old secrets nor old rights": story(withUsers, async (a, b) => {
    await addReaders(a);
    await a.fs.keys.set("eve", { allow: ["list:box/eve/"] });
    const restore = a.image();
    await a.fs.keys.set("ada", { policies: { remove: ["reading"] } });
    await a.fs.keys.set("eve", { groups: { add: ["staff"] } });
    await a.fs.keys.rotate("bob", { graceMs: 0 });
    await b.caughtUp();
    const secrets = await secretsOf(a);
    const heal = a.cutFrom(b);
    await restore();
    await failOver(a, b, heal);
    assert.deepEqual(await enabledAt(b), ["ada", "bob", "eve"]);
    await handOver(b, a);
    assert.deepEqual(
      [await reads(a, "ada", "box"), await reads(a, "eve", "box"), await secretsOf(a)],
      [false, true, secrets],
    );
  }),

  "revoked sessions travel both ways, but not for the copy's own roles": story(withUsers, async (a, b, world) => {
    const role = { allow: ["read:box"], trust: { issuer: "https://id.example", audience: "us", subjects: ["*"] } };
    const revokedAt = async (at, other) => {
      const { revokedSessions } = await at.fs.sites.userChanges((await other.fs.status()).clusterId);
      return [...revokedSessions.keys()].sort();
    };
    await a.fs.keys.create("staff", role);
    await a.fs.access.revokeSessions({ role: "staff", person: "ada" });
    const session = `ASIA${"A".repeat(16)}`;
    await b.fs.access.revokeSessions({ session });
    await world.sleep(4000);
    const both = ["person:staff/ada", `session:${session}`];
    assert.deepEqual([await revokedAt(a, b), await revokedAt(b, a)], [both, both]);
    for (const { fs } of [b, a]) await fs.keys.create("local", role);
    await a.fs.access.revokeSessions({ role: "local", person: "bob" });
    await world.sleep(4000);
    assert.deepEqual(await revokedAt(b, a), both);
  }),

  "the source's revoked sessions leave room for policies": story(withUsers, async (a, b) => {
    const large = allowing("s3:GetObject").padEnd(20_000);
    for (let count = 0; count < 106; count += 1) await b.fs.access.setPolicy(`large${count}`, large);
    await a.fs.access.revokeSessions({ session: `ASIA${"A".repeat(16)}` });
    await b.until(({ problem }) => problem.includes("no room for the other site's revoked sessions"));
    await b.fs.access.setPolicy("more", large);
  }),

  "the copy's first snapshot waits for the users": story(withUsers, async (a, b, world) => {
    for (const { fs } of [b, a]) await fs.keys.create("app", { allow: ["read:box"] });
    await b.until(({ problem }) => problem.includes("each site has its own"));
    await b.fs.sites.schedule("box", { every: "1h", keep: 1 });
    await world.sleep(8000);
    assert.deepEqual(await b.snapshotNames(), []);
    await b.fs.keys.delete("app");
    await world.sleep(8000);
    assert.equal((await b.snapshotNames()).length, 1);
  }),

  "the copy's operator gets the users of a snapshot back": story(withUsers, async (a, b) => {
    const { keys, access } = a.fs;
    await addReaders(a);
    await keys.create("account", { parent: "ada" });
    await b.caughtUp();
    await b.snapshot("early");
    await keys.delete("eve");
    await b.caughtUp();
    await b.snapshot("good");
    await b.fs.keys.create("local", { allow: ["read:box"] });
    const secrets = await secretsOf(b);
    await keys.rotate("ada", { graceMs: 0 });
    await keys.revoke("bob");
    await access.setGroup("staff", { policies: [], disabled: true });
    await b.caughtUp();
    await keys.delete("ada");
    await keys.create("planted", { allow: ["all:*"] });
    await b.caughtUp();
    await b.snapshot("bad");
    await access.deletePolicy("reading");
    await keys.disable("bob");
    await b.caughtUp();
    // The next change drops what only this one has needed.
    await b.fs.snapshots.delete("box", "bad");
    await keys.disable("planted");
    await a.snapshot("theirs");
    await b.caughtUp();
    await assert.rejects(b.fs.sites.restoreUsers("box", "good"), /promote it first/);
    await b.fs.sites.promote("box", { force: true });
    await assert.rejects(b.fs.sites.restoreUsers("box", "theirs"), /that this site took/);
    assert.deepEqual(await b.fs.sites.restoreUsers("box", "good"), {
      restored: ["group staff", "key account", "key ada", "key bob", "policy reading"],
      disabled: [],
      affected: [],
      deleted: [],
    });
    assert.deepEqual((await b.fs.sites.restoreUsers("box", "good")).restored, []);
    await b.fs.keys.delete("planted");
    assert.deepEqual(await secretsOf(b), secrets);
    await a.fs.sites.follow("box");
    await a.caughtUp();
    for (const at of [a, b]) for (const who of ["account", "ada"]) assert(await reads(at, who, "box"));
    // A secret never works again where it was revoked.
    assert.deepEqual([await reads(a, "bob", "box"), await reads(b, "bob", "box")], [false, true]);
  }),
};
