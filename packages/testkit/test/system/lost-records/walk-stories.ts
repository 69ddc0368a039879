/** What walks through a bucket steps over lost records, names them, and deletes nothing because of them. */
import assert from "node:assert/strict";
import { gapText, ListingGaps } from "@quorumfs/core";
import { all, large, play } from "../recovery/disaster.js";
import { acceptLoss, lose } from "./lose.js";

const dataNode = { tombstoneGraceMs: 1000, uploadLeaseMs: 4000, retireAfterMs: 1000, quarantineMs: 2000 };
const corrupt = { code: "corrupt" };
const paths = ["a", "c", "m", "z"];

function withBox(settings, story, nodes = 1): Promise<void> {
  return play({ nodes, replicas: 1, partitions: 4, dataNode }, async (it) => {
    await it.fs.buckets.create("box", settings);
    const writeAll = (content) => Promise.all(paths.map((path) => it.fs.put(`box/${path}`, content)));
    await writeAll("old");
    await story(it, writeAll);
  });
}

/** The listed paths as one text, and then the gaps. */
async function walk(list): Promise<string[]> {
  const gaps = [];
  const entries = await all(list({ pageSize: 1, onGap: (gap) => gaps.push(gapText(gap)) }));
  return [entries.map(({ path }) => path).join(""), ...gaps];
}

const contents = (it) => Promise.all(paths.map((path) => it.read(`box/${path}`)));

export const walkStories = {
  "a listing names each gap once, and shows what was written there since": () =>
    withBox({}, async (it) => {
      await lose(it, ["b", "e"]);
      await lose(it, ["f", "g"]);
      await lose(it, ["m", "n"], { keepsNames: true });
      await it.fs.put("box/d", "new");
      assert.deepEqual(await walk((options) => it.fs.list("box", options)), [
        "adz",
        'files from "b" to "e"',
        'files from "f" to "g"',
        '"m"',
      ]);
      assert.deepEqual(await walk((options) => it.fs.list("box", { ...options, prefix: "c" })), [
        "",
        'files from "c" to the end',
      ]);
    }),

  "a gap reaches the client through any DataNode": () =>
    withBox(
      {},
      async (it) => {
        await lose(it, ["d", "e"]);
        for (let attempt = 0; attempt < 4; attempt += 1) {
          await it.connect();
          assert.deepEqual(await walk((options) => it.fs.list("box", options)), ["acmz", 'files from "d" to "e"']);
        }
      },
      2,
    ),

  "only what both of two replicas have lost is a gap": () =>
    play({ nodes: 2, replicas: 2, partitions: 4, dataNode }, async (it) => {
      await it.fs.buckets.create("box", { readQuorum: 1, writeQuorum: 2 });
      for (const path of paths) await it.fs.put(`box/${path}`, "old");
      await lose(it, ["n", "p"]);
      for (const node of [1, 2]) await lose(it, ["d", "f"], { node });
      assert.deepEqual(await walk((options) => it.fs.list("box", options)), ["acmz", 'files from "d" to "f"']);
    }),

  "a listing of versions tells lost older ones from lost files": () =>
    withBox({ versioning: "enabled" }, async (it, writeAll) => {
      await writeAll("new");
      await lose(it, ["b", "d"]);
      await lose(it, ["m", "n"], { inTwin: true, keepsNames: true });
      assert.deepEqual(await walk((options) => it.fs.versions("box", options)), [
        "aamzz",
        'files from "b" to "d"',
        'older versions of "m"',
      ]);
    }),

  "a restore brings back the rest of a snapshot, and keeps the file that it has lost": () =>
    withBox({}, async (it, writeAll) => {
      const { fs } = it;
      await fs.snapshots.create("box", { name: "s" });
      await writeAll("new");
      await lose(it, ["b", "d"], { inTwin: true });
      await assert.rejects(all(fs.list("box--s")), corrupt);
      await assert.rejects(fs.snapshots.restore("box", "s"), { ...corrupt, message: /"c" may be missing/ });
      assert.deepEqual(await contents(it), ["old", "new", "old", "old"]);

      await acceptLoss(it);
      assert.equal((await all(fs.list("box--s"))).length, 3);
      const gaps = new ListingGaps();
      assert.equal((await fs.snapshots.restore("box", "s", { onGap: gaps.add })).deleted, 0);
      assert.deepEqual(gaps.all.map(gapText), ['"c"']);
    }),

  "a file of a snapshot whose head is lost is restored once that is accepted": () =>
    withBox({}, async (it, writeAll) => {
      await it.fs.snapshots.create("box", { name: "s" });
      await writeAll("new");
      await lose(it, ["b", "d"]);
      await assert.rejects(it.fs.snapshots.restore("box", "s"), corrupt);
      assert.deepEqual(await contents(it), ["old", "corrupt", "old", "old"]);
      await acceptLoss(it);
      await it.fs.snapshots.restore("box", "s");
      assert.equal(await it.read("box/c"), "old");
    }),

  "a restore keeps what was written in place of a lost file": () =>
    withBox({}, async (it) => {
      const { fs } = it;
      await fs.snapshots.create("box", { name: "s" });
      await lose(it, ["b", "d"], { keepsNames: true });
      await fs.put("box/c", "rescued");
      await assert.rejects(fs.snapshots.restore("box", "s"), { ...corrupt, message: /"c" may be missing/ });
      assert.equal(await it.read("box/c"), "rescued");

      for (const path of paths) await fs.delete(`box/${path}`);
      await fs.snapshots.delete("box", "s");
      await it.world.sleep(15_000);
      await fs.buckets.delete("box");
    }),

  "older versions keep their ids below one that replaces a lost head": () =>
    withBox({}, async (it, writeAll) => {
      await it.fs.buckets.setSettings("box", { versioning: "enabled" });
      await writeAll("new");
      await lose(it, ["b", "d"], { keepsNames: true });
      await it.fs.put("box/c", "rescued");
      await assert.doesNotReject(it.fs.stat("box/c", { versionId: "null" }));
    }),

  "a deleted snapshot frees the other files at once, and a lost one when that is accepted": () =>
    withBox({}, async (it, writeAll) => {
      const { volume } = it.node(1);
      await writeAll(large("old"));
      await it.fs.snapshots.create("box", { name: "s" });
      await writeAll("new");
      await lose(it, ["b", "d"]);
      await lose(it, ["l", "n"], { inTwin: true });
      await it.fs.snapshots.delete("box", "s");
      await it.world.sleep(15_000);
      assert.equal(volume.files.size, 2);
      await acceptLoss(it);
      await it.world.sleep(70_000);
      const left = [...volume.rows("records").range({ start: Uint8Array.of(0) })];
      assert.equal(left.length, 3, "a preserved entry is left");
      assert.equal(volume.files.size, 0);
    }),

  "a lifecycle pass removes what is due behind a gap, and names that": () =>
    withBox({}, async (it) => {
      await it.fs.buckets.setSettings("box", { lifecycle: [{ id: "all", expireAtMs: 86_400_000 }] });
      await lose(it, ["b", "d"]);
      assert.match((await it.fs.lifecycle.run("box")).error, /from "b" to "d"/);
      assert.deepEqual(await contents(it), ["not_found", "corrupt", "not_found", "not_found"]);
    }),

  "a lifecycle pass keeps a delete marker whose older versions may be lost": () =>
    withBox({ versioning: "enabled" }, async (it) => {
      await it.fs.delete("box/c");
      await it.fs.delete("box/x", { evenIfAbsent: true });
      await it.fs.buckets.setSettings("box", { lifecycle: [{ id: "markers", expireMarkers: true }] });
      await lose(it, ["b", "d"], { inTwin: true });
      assert.equal((await it.fs.lifecycle.run("box")).failed, 2);
      assert.equal((await walk((options) => it.fs.versions("box", options)))[0], "acmz");
    }),

  "accepting a loss ends the cursors of its bucket only": () =>
    withBox({}, async (it) => {
      const { fs } = it;
      const [box, files] = [await fs.watchCursor("box"), await fs.watchCursor("files")];
      await lose(it, ["b", "d"]);
      await acceptLoss(it);
      await assert.rejects(fs.watchCursor("box", { continues: box }), ({ details }) => details.wentBack);
      await fs.watchCursor("files", { continues: files });
      await fs.watchCursor("box", { continues: await fs.watchCursor("box") });
    }),
};
