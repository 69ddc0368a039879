/** Stories for PROTOCOL.md, "A full disk", with the default timers. Each throws if a user would see something wrong. */
import assert from "node:assert/strict";
import { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";
import { World } from "../../../src/system/world/world.js";

const mib = 2 ** 20;
const contentOf = (mark: number, bytes = mib) => Buffer.alloc(bytes, mark);
const isStorageFull = ({ code, details }) => code === "resource_exhausted" && details.storageFull === true;

/** Each node has a copy of everything, and room for about 6 MiB. */
function story(play) {
  return async (nodes = 1) => {
    const world = new World({ seed: 1 });
    const cluster = new SimulatedCluster({
      world,
      nodes,
      dataNode: {},
      superNode: { replicas: nodes, partitions: 16, initialNodes: nodes },
    });
    const resize = async (totalBytesFor: (usedBytes: number) => number, servers = cluster.dataNodes) => {
      for (const { volume } of servers) volume.totalBytes = totalBytesFor(volume.usedBytes());
      await world.sleep(10_000);
    };
    const run = async () => {
      await cluster.start();
      const { client: fs } = await cluster.connect();
      await fs.buckets.create("box");
      await resize(() => 11 * mib);
      await play({
        world,
        cluster,
        fs,
        resize,
        // A chunk may take 4 MiB.
        fill: (servers) => resize((usedBytes) => usedBytes + 4 * mib, servers),
        overwrite: async (name: string) => {
          for (let round = 1; round <= 15; round += 1) await fs.put(name, contentOf(round));
        },
        isOverQuota: async () => {
          await world.sleep(30_000);
          return (await fs.buckets.list()).some(({ full }) => full);
        },
      });
    };
    await world.run(run());
  };
}

const restoresWithinQuota = (versioning?: "enabled") =>
  story(async ({ cluster, fs, isOverQuota }) => {
    if (versioning) await fs.buckets.setSettings("box", { versioning });
    await fs.buckets.setSettings("box", { quotaBytes: 1.5 * mib });
    await fs.put("box/a", contentOf(1));
    await fs.snapshots.create("box", { name: "good" });
    for (const undoName of ["first", "second"]) {
      await fs.delete("box/a");
      await fs.snapshots.restore("box", "good", { undoName });
      await fs.snapshots.create("box", { name: `after-${undoName}` });
    }
    assert.equal(await isOverQuota(), false);
    for (const server of cluster.dataNodes) {
      server.kill("killed");
      await server.start();
    }
    assert.equal(await isOverQuota(), false);
    await fs.delete("box/a");
    assert.equal(await isOverQuota(), false);
    for (const name of ["good", "after-first"]) await fs.snapshots.delete("box", name);
    assert.equal(await isOverQuota(), false);
    await assert.rejects(fs.put("box/b", contentOf(1)), /past its quota/);
  });

export const stories = {
  "overwrites wait for replaced content to give way": story(({ overwrite }) => overwrite("box/a")),

  "replaced content stays while there is room": story(async ({ world, cluster, fs }) => {
    for (const mark of [1, 2]) await fs.put("box/a", contentOf(mark));
    await world.sleep(20_000);
    for (const { volume } of cluster.dataNodes) assert.equal(volume.files.size, 2);
  }),

  "a paused reader keeps its version": story(async ({ fs, overwrite }) => {
    await fs.put("box/a", contentOf(0));
    const handle = await fs.open("box/a");
    await overwrite("box/a");
    assert.ok(contentOf(0).equals(await handle.read({ offset: 0, length: mib })));
    handle.close();
  }),

  "a write does not wait for a reader": story(async ({ world, fs, fill }) => {
    await fs.put("box/a", contentOf(0, 3 * mib));
    await fill();
    const handle = await fs.open("box/a");
    await fs.delete("box/a");
    await assert.rejects(fs.put("box/b", contentOf(1)), isStorageFull);
    assert.ok(contentOf(0).equals(await handle.read({ offset: 0, length: mib })));
    handle.close();
    await world.sleep(4000);
    await fs.put("box/b", contentOf(1));
  }),

  "a full disk refuses at once, and takes a write right after a delete": story(async ({ fs, fill }) => {
    await fs.put("box/a", contentOf(0, 3 * mib));
    await fill();
    for (const content of [contentOf(1), contentOf(2), "small"]) {
      await assert.rejects(fs.put("box/b", content, { timeoutMs: 500 }), isStorageFull);
    }
    await fs.delete("box/a");
    await Promise.all([fs.put("box/b", contentOf(1)), fs.put("box/c", "small")]);
  }),

  "the file that fills the disk is stored": story(async ({ fs, resize }) => {
    await resize((usedBytes) => usedBytes + 5 * mib);
    await fs.put("box/a", contentOf(1));
    await assert.rejects(fs.put("box/b", contentOf(2)), isStorageFull);
  }),

  "a snapshot is restored on a full disk": story(async ({ fs, fill }) => {
    const files = { "box/large": contentOf(1), "box/small": contentOf(2, 100) };
    for (const [name, content] of Object.entries(files)) await fs.put(name, content);
    await fs.snapshots.create("box", { name: "good" });
    for (const name of Object.keys(files)) await fs.put(name, contentOf(3));
    await fill();
    await assert.rejects(fs.put("box/new", "small"), isStorageFull);
    await fs.snapshots.restore("box", "good");
    for (const [name, content] of Object.entries(files)) assert.ok(content.equals((await fs.get(name)).content));
  }),

  "the restore of small files leaves the last room to deletes": story(async ({ fs, resize }) => {
    await fs.put("box/large", contentOf(1, 4 * mib));
    await fs.put("box/small", "old");
    await fs.snapshots.create("box", { name: "good" });
    for (const name of ["box/large", "box/small"]) await fs.delete(name);
    await resize((usedBytes) => usedBytes * 1.02);
    await assert.rejects(fs.snapshots.restore("box", "good"), isStorageFull);
    await fs.stat("box/large");
  }),

  "a quota admits what fits, and no more": story(async ({ fs }) => {
    await fs.buckets.setSettings("box", { quotaBytes: 1000 });
    const put = (path: string, bytes: number) => fs.put(`box/${path}`, contentOf(1, bytes));
    const outcomes = await Promise.allSettled([put("a", 1), put("b", 600), put("c", 600)]);
    assert.deepEqual(outcomes.map(({ status }) => status).sort(), ["fulfilled", "fulfilled", "rejected"]);
    await put("d", 300);
    await assert.rejects(put("e", 300), /past its quota/);
    await fs.delete("box/d");
    await put("e", 300);
  }),

  "restored content counts once in a quota": restoresWithinQuota(),
  "restored content counts once in the quota of a versioned bucket": restoresWithinQuota("enabled"),

  "a version that a purge has made current again counts once in a quota": story(async ({ fs, isOverQuota }) => {
    await fs.buckets.setSettings("box", { versioning: "enabled", quotaBytes: 1.5 * mib });
    await fs.put("box/a", contentOf(1));
    const { file } = await fs.put("box/a", "a mistake");
    await fs.delete("box/a", { versionId: file.versionId });
    assert.equal(await isOverQuota(), false);
    await assert.rejects(fs.put("box/a", contentOf(2)), /past its quota/);
  }),
};

export const withOneFullNode = story(async ({ cluster, fs, fill }) => {
  await fill(cluster.dataNodes.slice(0, 1));
  for (let file = 0; file < 12; file += 1) await fs.put(`box/${file}`, contentOf(file, file % 2 ? 10 : mib / 4));
});
