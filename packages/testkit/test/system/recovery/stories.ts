/** Hand-written scenarios that lose more nodes than the quorums tolerate (PROTOCOL.md, "Recovery"). */
import assert from "node:assert/strict";
import { partitionOf, twinBucketId, entryPath } from "@quorumfs/core";
import { all, large, play } from "./disaster.js";

/**
 * Node 3 misses the last writes. Then nodes 1 and 2 are lost with the SuperNode, and a new one is seeded from node 3.
 */
async function loseTwoMachines(disaster) {
  const { cluster, fs } = disaster;
  await fs.buckets.create("box");
  await fs.put("box/kept", large("kept"));
  await fs.put("box/stale", "first");
  // A put returns after two copies, and the survivor needs the third.
  await disaster.untilInSync();
  await disaster.kill(3);
  let lostVersion = 0;
  for (const text of ["second", "third"]) lostVersion = (await fs.put("box/stale", text)).file.version;
  await fs.put("box/gone", "never seen by node 3");
  await disaster.kill(1, 2);
  cluster.superNode.kill("killed");
  const oldStore = cluster.superNode.volume.snapshot();
  cluster.superNode.volume.lose();
  await disaster.restart(3);

  const reseedFrom = ["node3:7001"];
  cluster.flags.set(cluster.superNode.machine, { reseedFrom });
  await cluster.superNode.start();
  assert.match(cluster.superNode.ended[0].message, /--reseed-lost/);
  await disaster.world.sleep(10);
  cluster.flags.set(cluster.superNode.machine, { reseedFrom, reseedLost: [1, 2] });
  await cluster.superNode.start();
  await disaster.world.sleep(6000);
  await disaster.connect();
  return { lostVersion, oldStore };
}

async function assertStopsWithItsStore(disaster, id: number): Promise<void> {
  const { volume } = disaster.node(id);
  const sizes = () => [volume.rows("records").size, volume.files.size];
  const before = sizes();
  for (let start = 0; start < 2; start += 1) {
    await disaster.restart(id);
    assert(!disaster.node(id).isAlive, `node ${id} still runs`);
  }
  assert.match(disaster.node(id).ended.at(-1).message, /recovered without this DataNode/);
  assert.deepEqual(sizes(), before);
}

/** Finds a path whose head is in the given partition, while its first version entries are in other partitions. */
function pathWithHeadIn(partition: number, bucket: number, prefix: string, partitions: number): string {
  for (let index = 0; ; index += 1) {
    const path = `${prefix}-${index}`;
    const entries = [1, 2, 3, 4].map((id) => partitionOf(twinBucketId(bucket), entryPath(path, id), partitions));
    if (partitionOf(bucket, path, partitions) === partition && !entries.includes(partition)) return path;
  }
}

export const stories = {
  "one of three machines continues alone, and the cluster grows to three again": () =>
    play({ nodes: 3, replicas: 3 }, async (disaster) => {
      const { lostVersion } = await loseTwoMachines(disaster);
      const { fs } = disaster;
      assert.deepEqual(await disaster.recover(), {
        baseLayout: 1001,
        lostNodes: [1, 2],
        replicas: 1,
        partitions: 8,
        partitionsWithoutQuorum: 8,
        partitionsWithoutSurvivor: 0,
        buckets: ["box", "files"].map((name) => ({ name, partitions: 8 })),
      });
      assert.equal(await disaster.read("box/stale"), "first");
      assert.deepEqual(await disaster.report(), { "box/kept": "possibly_old", "box/stale": "possibly_old" });

      const { file } = await fs.put("box/stale", "restored");
      assert(file.version > lostVersion, "a version number was given out twice");
      assert.deepEqual(await disaster.report(), { "box/kept": "possibly_old" });
      await fs.recovery.finish();
      assert.deepEqual(await disaster.report(), {});

      await disaster.add(2);
      await fs.layout.apply([], { replicas: 3 });
      await disaster.untilLayoutSettled();
      await disaster.kill(3);
      assert.equal(await disaster.read("box/stale"), "restored");
      assert.equal(await disaster.read("box/kept"), large("kept").toString());
    }),

  "a lost node that comes back stops, and keeps its store": () =>
    play({ nodes: 3, replicas: 3 }, async (disaster) => {
      await loseTwoMachines(disaster);
      await disaster.recover();
      await disaster.untilLayoutSettled();
      disaster.separate(disaster.node(1), disaster.node(3));
      await assertStopsWithItsStore(disaster, 1);
    }),

  "lost nodes that come back with their own SuperNode stop": () =>
    play({ nodes: 3, replicas: 3 }, async (disaster) => {
      const { oldStore } = await loseTwoMachines(disaster);
      await disaster.recover();
      const { cluster } = disaster;
      cluster.superNode.kill("killed");
      cluster.superNode.volume.restore(oldStore);
      cluster.flags.clear();
      await cluster.superNode.start();
      for (const id of [1, 2]) await assertStopsWithItsStore(disaster, id);
      await disaster.kill(3);
      await assertStopsWithItsStore(disaster, 1);
    }),

  "a lost node that was only cut off does not delete its files when it hears of the recovery": async () => {
    // The seed decides whether the new layout reaches the node before the refusal of its heartbeats does.
    for (let seed = 1; seed <= 6; seed += 1)
      await play({ seed, nodes: 2, replicas: 2 }, async (disaster) => {
        const { cluster, fs } = disaster;
        await fs.buckets.create("box");
        await fs.put("box/file", "text");
        disaster.separate(disaster.node(1), disaster.node(2));
        const heal = disaster.separate(disaster.node(1), cluster.superNode);
        await disaster.world.sleep(3000);
        assert.deepEqual((await disaster.recover(1)).buckets[0], { name: "box", partitions: 0 });
        heal();
        await disaster.world.sleep(5000);
        assert.equal(disaster.node(1).volume.rows("records").size, 1, "the node has deleted its record");
        assert.deepEqual(await disaster.report(), {});
      });
  },

  "a write survives even if only one survivor has it": () =>
    play({ nodes: 5, replicas: 5, partitions: 2 }, async (disaster) => {
      const { fs } = disaster;
      // In a group of two, these quorums would be R = 1 and W = 2.
      await fs.buckets.create("box", { readQuorum: 2, writeQuorum: 4 });
      await fs.put("box/file", "first");
      const heal = disaster.separate(disaster.node(4), disaster.node(5));
      for (const id of [1, 2, 3]) disaster.separate(disaster.node(id), disaster.node(4));
      await fs.put("box/file", "second");
      await disaster.kill(1, 2, 3);
      await disaster.recover(1, 2, 3);

      // The survivors cannot reach each other yet, so neither may answer a read or finish the takeover.
      await disaster.world.sleep(15_000);
      await disaster.kill(5);
      assert.notEqual(await disaster.read("box/file"), "first", "an older version was served");
      heal();
      await disaster.restart(5);
      await disaster.untilLayoutSettled();
      assert.equal(await disaster.read("box/file"), "second");
      await disaster.kill(5);
      assert.notEqual((await fs.explain("box/file")).verdict, "no_quorum", "one node is not a read quorum again");
    }),

  "a file is unreadable if too few of its shards are left": () =>
    play({ nodes: 3, replicas: 3 }, async (disaster) => {
      const { fs } = disaster;
      await fs.buckets.create("coded", { store: { scheme: "2+1", afterMs: 0 } });
      const names = [1, 2, 3].map((number) => `coded/${number}`);
      for (const name of names) await fs.put(name, Buffer.alloc(2 ** 20 + 1, name));
      await disaster.world.sleep(15_000);
      await fs.put("coded/small", "in its record");
      await disaster.kill(1, 2);
      await disaster.recover(1, 2);
      const expected = {
        "coded/small": "possibly_old",
        ...Object.fromEntries(names.map((name) => [name, "unreadable"])),
      };
      assert.deepEqual(await disaster.report(), expected);
      await disaster.untilLayoutSettled();
      assert.deepEqual(await disaster.report(), expected);
      await fs.put("coded/1", large("restored"));
      assert.equal(await disaster.read("coded/1"), large("restored").toString());
    }),

  "a node that waits after a shutdown in turn cannot be given up, and serves once it is trusted": () =>
    play({ nodes: 3, replicas: 3 }, async (it) => {
      const { fs, cluster, world } = it;
      await world.sleep(2000);
      await fs.put("files/balance", "old");
      await it.node(1).stop();
      await world.sleep(2000);
      await fs.put("files/balance", "new");
      await it.node(2).stop();
      await world.sleep(3000);
      await it.node(3).stop();
      cluster.superNode.kill("power");
      await cluster.superNode.start();
      await it.restart(1, 2);
      await world.sleep(10_000);
      await fs.recovery.trustStore(1);
      await world.sleep(70_000);

      assert.match((await fs.status()).condition, /DataNode 3 on node3 is down, and DataNode 2 on node2 is waiting/);
      await assert.rejects(fs.recovery.plan([3]), /DataNode 2 on node2 runs, but waits for .*: quorumfs node trust 2$/);
      await assert.rejects(fs.recovery.start({ lostNodes: [2, 3], baseLayout: 1 }), /DataNode 2 on node2 runs, so/);
      await fs.recovery.trustStore(2);
      await world.sleep(2000);
      assert.equal(await it.read("files/balance"), "new");
    }),

  "a recovery needs every node that is not lost, and a partition without a quorum": () =>
    play({ nodes: 3, replicas: 3 }, async (disaster) => {
      const { recovery } = disaster.fs;
      await disaster.fs.buckets.create("box");
      await assert.rejects(recovery.plan([1, 2]), /DataNode 1 on node1 is up/);
      await disaster.kill(1);
      await assert.rejects(recovery.plan([1]), /still has a quorum.* node replace 1 NEW --lost$/);
      await disaster.kill(2);
      await assert.rejects(recovery.plan([1]), /DataNode 2 on node2 does not answer/);
      await assert.rejects(recovery.plan([1, 2, 9]), { code: "not_found" });
      const plan = await recovery.plan([1, 2]);
      await assert.rejects(recovery.start({ ...plan, baseLayout: 7 }), /plan again/);
      await disaster.restart(2);
      await assert.rejects(recovery.start(plan), /DataNode 2 on node2 is up/);
    }),

  "a recovery expires the cursors of the change feed": () =>
    play({ nodes: 3, replicas: 3 }, async (disaster) => {
      const { fs } = disaster;
      await fs.buckets.create("box");
      const cursor = await fs.watchCursor("box");
      await disaster.kill(1, 2);
      await disaster.recover(1, 2);
      await assert.rejects(
        fs.watch("box", { since: cursor, follow: false })[Symbol.asyncIterator]().next(),
        /has expired/,
      );
    }),

  "older versions outlive their head, and chunks outlive their record until the recovery is finished": () =>
    play({ nodes: 2, replicas: 1, partitions: 2, dataNode: { retireAfterMs: 1000 } }, async (disaster) => {
      const { fs } = disaster;
      const versioned = await fs.buckets.create("history", { versioning: "enabled" });
      await fs.buckets.create("box");
      const lostPartition = (await fs.layout.partitions()).findIndex(({ nodes }) => nodes.includes(1));
      const name = `history/${pathWithHeadIn(lostPartition, versioned.id, "file", 2)}`;
      for (const text of ["first", "second", "third"]) await fs.put(name, text);
      for (let index = 0; index < 16; index += 1) await fs.put(`box/${index}`, large(`${index}`));
      // The KEEPs go out in batches. A chunk that misses its KEEP would stay until its lease ends.
      await disaster.world.sleep(1000);
      await disaster.kill(1);
      assert.equal((await disaster.recover(1)).partitionsWithoutSurvivor, 1);
      await disaster.untilLayoutSettled();
      assert.equal(await disaster.read(name), "second", "the newest surviving version is not current");
      await fs.put(name, "fourth");
      assert.equal((await all(fs.versions("history"))).length, 3);

      const report = await disaster.report();
      assert.deepEqual(new Set(Object.values(report)), new Set(["missing", "unreadable"]), "the chunks were collected");
      const { files } = disaster.node(2).volume;
      const chunks = files.size;
      // A scrub ends with a check of every file, which must not take the chunks away.
      await fs.scrub.start({ bytesPerSecond: 2 ** 30 });
      await disaster.world.sleep(15_000);
      assert.deepEqual(await disaster.report(), report, "the chunks were collected");
      await fs.recovery.finish();
      await disaster.world.sleep(15_000);
      await fs.quarantine.empty({ nodes: [2] });
      assert.equal(files.size, chunks - Object.values(report).filter((kind) => kind === "missing").length);
    }),
};
