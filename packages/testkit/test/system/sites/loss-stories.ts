/** The source loses records, of which the copy may then have the only versions. */
import assert from "node:assert/strict";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { acceptLoss, lose } from "../lost-records/lose.js";
import { large } from "../recovery/disaster.js";
import { story } from "./site.js";

export const lossStories = {
  "a comparison steps over what the source has lost, and the copy keeps that": story({}, async (a, b, world) => {
    await lose(a, ["n", "p"]);
    const heal = a.cutFrom(b);
    await a.write({ z: "behind the gap" });
    await a.fs.buckets.setSettings("box", { versioning: "enabled" });
    heal();
    await b.until(({ problem }) => /files from "n" to "p" may be missing/.test(problem));
    await world.sleep(2000);
    assert.deepEqual(await b.files(), { old: "old", z: "behind the gap" });
    await acceptLoss(a);
    await b.until(({ problem }) => /is left alone/.test(problem));
    assert.equal(await b.read("box/old"), "old");
  }),

  "a version that replaces a lost one arrives, and the copy keeps both": story(
    { bucket: { versioning: "enabled" } },
    async (a, b, world) => {
      await lose(a, ["n", "p"]);
      await a.write({ old: "again" });
      await world.sleep(10_000);
      assert.deepEqual([await b.read("box/old"), (await b.versions()).length], ["again", 2]);
    },
  ),

  "a damaged record is overwritten unnoticed, and the copy keeps its version": story(
    { bucket: { versioning: "enabled" } },
    async (a, b) => {
      await a.write({ old: "lost" });
      await b.equals(a);
      await lose(a, ["n", "p"], { keepsNames: true });
      const heal = a.cutFrom(b);
      await a.write({ old: "again" });
      await a.write({ old: "last" });
      await a.node(1).stop();
      await a.restart(1);
      heal();
      await a.world.sleep(15_000);
      assert.deepEqual([await b.read("box/old"), (await b.versions()).length], ["last", 4]);
      await acceptLoss(a);
      for (const { versionId } of await a.versions()) await a.fs.stat("box/old", { versionId });
      await b.fs.sites.follow("box");
      await b.equals(a);
      assert.deepEqual(await b.kept(), ["lost"]);
    },
  ),

  "an outdated spare record is put back, and the copy keeps the newer version": story(
    { bucket: { versioning: "enabled" } },
    async (a, b) => {
      const restartWith = async (spare: MemoryDisk) => {
        a.cluster.spares.set(a.node(1).machine, { spareDirectory: { exists: () => true, open: () => spare } });
        await a.node(1).stop();
        await a.restart(1);
      };
      const spare = new MemoryDisk();
      await restartWith(spare);
      await a.write({ old: large("spared") });
      await a.world.sleep(2000);
      a.cluster.spares.clear();
      const outdated = new MemoryDisk(spare);
      await a.write({ old: "lost" });
      await b.equals(a);
      await lose(a, ["n", "p"], { keepsNames: true });
      await restartWith(outdated);
      assert.match(await a.read("box/old"), /^spared/);
      await a.write({ old: "again" });
      await a.world.sleep(15_000);
      assert.deepEqual([await b.read("box/old"), (await b.versions()).length], ["again", 4]);
      await acceptLoss(a);
      await b.fs.sites.follow("box");
      await b.equals(a);
      assert.deepEqual(await b.kept(), ["lost"]);
    },
  ),

  "a snapshot's file is set aside if the source has lost every trace of it": story({}, async (a, b) => {
    await a.snapshot("one");
    await a.write({ old: "new" });
    await b.equals(a);
    for (const inTwin of [false, true]) await lose(a, ["n", "p"], { inTwin });
    await acceptLoss(a);
    await b.fs.sites.follow("box");
    await b.caughtUp();
    assert.deepEqual(await b.kept(), ["new", "old"]);
  }),

  "a snapshot that has arrived keeps a file that the source has lost since": story({}, async (a, b) => {
    await a.snapshot("one");
    await a.write({ old: "new" });
    await b.equals(a);
    await lose(a, ["n", "p"], { inTwin: true });
    await acceptLoss(a);
    await b.fs.sites.follow("box");
    await b.caughtUp();
    assert.deepEqual(await b.files("box--one"), { old: "old" });
  }),
};
