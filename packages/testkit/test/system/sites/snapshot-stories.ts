import assert from "node:assert/strict";
import { dayMs } from "@quorumfs/core";
import { large } from "../recovery/disaster.js";
import { story } from "./site.js";

const denied = { code: "permission_denied" };
const dataNode = { retireAfterMs: 0, uploadLeaseMs: 5000 };
const store = { scheme: "2+1", afterMs: 0 };
const inMs = (site, ms) => new Date(site.cluster.superNode.machine.wallMs() + ms);

/** Leaves two snapshots, whose files have been changed, deleted or purged since. */
async function takeTwo(a): Promise<void> {
  await a.write({ big: large("first"), "gone/big": large("gone"), same: "same", tagged: "tagged" });
  await a.snapshot("one", { lockedUntil: inMs(a, dayMs) });
  await a.write({ old: "second", added: "added" });
  await a.snapshot("two");
  await a.fs.setAttributes("box/tagged", { "s3:tags": "a=b" });
  await a.fs.delete("box/gone/big", { versionId: (await a.fs.stat("box/gone/big")).file.versionId });
  await a.write({ old: null, big: large("last"), "new/file": "new" });
}

async function takeOver(a, b, world): Promise<void> {
  await a.fs.snapshots.lock("box", "one", inMs(a, 2 * dayMs));
  await a.fs.snapshots.delete("box", "two");
  await a.write({ big: "small", same: null });
  await b.equals(a);
  await world.sleep(20_000);
  await b.fs.sites.promote("box", { force: true });
  await b.fs.snapshots.restore("box", "one");
  assert.deepEqual(await b.files(), await a.files("box--one"));
}

/** Returns while the snapshot `half` is on its way. */
export async function halfWay(a, b): Promise<void> {
  const all = (text) => Object.fromEntries(Array.from({ length: 40 }, (_, index) => [index, text]));
  const heal = a.cutFrom(b);
  await a.write(all("then"));
  await a.snapshot("half");
  await a.write(all("now"));
  heal();
  await new Promise<void>((resolve) => {
    b.cluster.network.observe = (path, { update }) => {
      if (!path.endsWith("/WatchLayout") || update?.$case !== "cluster") return;
      if (update.value.buckets.some(({ snapshots }) => snapshots?.list.some(({ arrivesAs }) => arrivesAs))) resolve();
    };
  });
  // The first snapshot of a bucket has epoch 0.
  while ((await hidden(b))?.size !== "then".length) await b.world.sleep(1);
}

async function untilCoded({ fs, world }, chunks: number): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += 1000) {
    const { coding } = await fs.status();
    if (coding?.shards === 3 * chunks && coding.waitingBytes + coding.convertingBytes + coding.leavingBytes === 0)
      return;
    assert(waitedMs < 120_000, `the coding stays at ${JSON.stringify(coding)}`);
    await world.sleep(1000);
  }
}

function hidden({ fs }) {
  return fs
    .versions("box", { snapshot: ".0", pageSize: 1 })
    .next()
    .then(
      ({ value }) => value,
      () => undefined,
    );
}

/** Replaced chunks stay for a while, so the count includes all that has travelled. */
async function chunksAt({ fs, world }): Promise<number> {
  await world.sleep(5000);
  return (await fs.nodes())[0].load.chunks;
}

async function restoreAtSource(a, b): Promise<void> {
  await a.write({ changed: large("good"), deleted: large("gone") });
  await a.snapshot("good");
  await b.equals(a);
  await a.write({ changed: large("evil"), deleted: null });
  await a.snapshot("evil");
  await b.equals(a);
  await a.write({ changed: large("worse") });
  await b.equals(a);
  const chunks = await chunksAt(b);
  await a.fs.snapshots.restore("box", "good");
  await b.equals(a);
  assert.equal(await chunksAt(b), chunks);
  await a.fs.snapshots.delete("box", "good");
  await b.equals(a);
  assert.deepEqual(await b.files(), await a.files());
}

export const snapshotStories = {
  "a restore sends no file again": story({}, restoreAtSource),
  "a restore sends no version again, and its locks arrive": story(
    { bucket: { versioning: "enabled", objectLock: { defaultRetention: { mode: "compliance", days: 1 } } } },
    restoreAtSource,
  ),

  "snapshots of files from before the rule arrive, and can be restored": story({ before: takeTwo, dataNode }, takeOver),
  "snapshots of versions from before the rule arrive, and can be restored": story(
    { before: takeTwo, dataNode, bucket: { versioning: "enabled" } },
    takeOver,
  ),

  "coded files and their snapshot arrive, are coded again, and outlast a node": story(
    { nodes: 3, dataNode, bucket: { store } },
    async (a, b, world) => {
      const [same, then, now] = ["same", "then", "now"].map((text) => Buffer.alloc(2 ** 20 + 1, text).toString());
      await b.fs.buckets.setStore("box", store);
      const heal = a.cutFrom(b);
      await a.write({ same, changed: then });
      await a.snapshot("one");
      await a.write({ changed: now });
      await untilCoded(a, 3);
      await a.kill(1);
      heal();
      await b.caughtUp();
      // The snapshot shares the chunk of the file that has not changed.
      await untilCoded(b, 3);
      await world.sleep(20_000);
      a.cutFrom(b);
      await b.kill(2);
      await b.fs.sites.promote("box", { force: true });
      assert.deepEqual(await b.files(), { old: "old", same, changed: now });
      await b.fs.snapshots.restore("box", "one");
      for (const bucket of ["box--one", "box"])
        assert.deepEqual(await b.files(bucket), { old: "old", same, changed: then });
    },
  ),

  "after a forced promotion, the schedule spares the last snapshot that arrived": story(
    { rule: { withSettings: true } },
    async (a, b, world) => {
      await a.fs.buckets.setSettings("box", { snapshotSchedule: { every: "1min", keep: 1 } });
      await world.sleep(2000);
      await b.equals(a);
      const arrived = await b.snapshotNames();
      a.cutFrom(b);
      await b.fs.sites.promote("box", { force: true });
      await world.sleep(130_000);
      assert.deepEqual((await b.snapshotNames()).slice(0, -1), arrived);
    },
  ),

  "the last snapshot waits for its successor": story({ before: (a) => a.snapshot("one") }, async (a, b, world) => {
    // The copy cannot give the successor its name while this bucket exists.
    await b.fs.buckets.create("box--two");
    await a.snapshot("two");
    await a.fs.snapshots.delete("box", "one");
    await world.sleep(5000);
    assert.deepEqual(await b.snapshotNames(), ["one"]);
    await b.fs.buckets.delete("box--two");
    await b.equals(a);
    assert.deepEqual(await b.snapshotNames(), ["two"]);
  }),

  "users cannot change the snapshots of a copy": story({ before: (a) => a.snapshot("one") }, async (a, b) => {
    await a.write({ old: "new" });
    await b.equals(a);
    await assert.rejects(b.fs.snapshots.restore("box", "one"), denied);
    await assert.rejects(b.fs.snapshots.delete("box", "one"), denied);
    const options = { siteTurn: (await b.status()).site.turn, timeoutMs: 500 };
    await assert.rejects(
      b.fs.put("box/old", "x", { ...options, origin: { snapshot: "one", modifiedAt: new Date(0) } }),
    );
    await b.equals(a);
  }),

  "a promotion drops half a snapshot, and has the newest files": story({}, async (a, b, world) => {
    await halfWay(a, b);
    a.cutFrom(b);
    assert.deepEqual([await b.snapshotNames(), (await b.fs.buckets.info("box")).snapshots], [[], []]);
    assert.equal((await b.status()).pendingSnapshots, 1);
    await b.fs.sites.promote("box", { force: true });
    assert.deepEqual(await b.versions(), await a.versions());
    await world.sleep(1000);
    assert.equal(await hidden(b), undefined);
  }),

  "the next leader completes a snapshot, and starts over if it is wrong": story({}, async (a, b) => {
    await halfWay(a, b);
    const heal = a.cutFrom(b);
    const origin = { snapshot: ".0", modifiedAt: new Date(0) };
    await b.fs.put("box/old", "wrong", { origin, siteTurn: (await b.status()).site.turn });
    await b.image([b.cluster.superNode])();
    heal();
    await b.equals(a);
  }),

  "a handover waits for the snapshots, and they go back": story({}, async (a, b) => {
    // The copy cannot give the snapshot its name while this bucket exists.
    await b.fs.buckets.create("box--one");
    await a.snapshot("one");
    await b.until(({ problem }) => problem.includes("cannot replicate snapshot one"));
    await b.fs.buckets.delete("box--one");
    await b.equals(a);
    for (let count = 0; count < 10; count += 1) await a.snapshot(`more${count}`);
    await a.fs.sites.demote("box");
    await b.fs.sites.promote("box");
    assert.deepEqual(await b.snapshots(), await a.snapshots());
    await b.fs.snapshots.delete("box", "one");
    await b.snapshot("one");
    await a.equals(b);
  }),

  "a snapshot stays unless it was deleted under the rule": story({}, async (a, b) => {
    await a.snapshot("stopped");
    const restore = a.image();
    await a.snapshot("nightly");
    await b.equals(a);
    await restore();
    await a.fs.sites.stop("box");
    await a.fs.snapshots.delete("box", "stopped");
    await a.write({ old: "new" });
    await a.snapshot("nightly");
    await a.fs.sites.replicate("box");
    await b.fs.sites.follow("box");
    await b.caughtUp();
    assert.deepEqual(await b.snapshotNames(), ["stopped", "kept1", "nightly"]);
    assert.deepEqual(await b.files("box--kept1"), { old: "old" });
    for (const name of ["stopped", "kept1"]) await b.fs.snapshots.delete("box", name);
    await b.equals(a);
  }),

  "a snapshot that has lost files at the copy is made again": story({ nodes: 3 }, async (a, b) => {
    await b.kill(3);
    await a.write({ lost: "lost" });
    await a.snapshot("one");
    await b.equals(a);
    await b.kill(1, 2);
    await b.restart(3);
    await b.add(2);
    await b.recover(1, 2);
    await b.untilLayoutSettled();
    await b.report();
    await b.fs.recovery.finish();
    await b.caughtUp();
    assert.deepEqual(await b.files("box--one"), await a.files("box--one"));
  }),

  "a deletion waits for the lock at the copy": story({ before: (a) => a.snapshot("one") }, async (a, b, world) => {
    const heal = a.cutFrom(b);
    await a.fs.snapshots.lock("box", "one", inMs(a, 25_000));
    await b.fs.sites.promote("box", { force: true });
    await b.fs.snapshots.delete("box", "one");
    heal();
    await a.until(({ site }) => site.role === "demoted");
    await a.fs.sites.follow("box");
    await a.caughtUp();
    assert.deepEqual(await a.snapshotNames(), ["one"]);
    await world.sleep(25_000);
    await a.equals(b);
  }),
};
