/** Hand-written accidents with a DataNode's directories (PROTOCOL.md, "Setting aside"). */
import assert from "node:assert/strict";
import { entryPath, partitionOf, twinBucketId } from "@quorumfs/core";
import { large, play } from "../recovery/disaster.js";

const quarantineMs = 20_000;
const dataNode = { quarantineMs, retireAfterMs: 1000 };
const three = { nodes: 3, replicas: 3, partitions: 2, dataNode };
const names = ["box/a", "box/b", "box/c"];

/** Just large enough to be coded. */
const contentOf = (name: string) => Buffer.alloc(2 ** 18 + 1, name);

async function fill({ fs }): Promise<void> {
  for (const name of names) await fs.put(name, contentOf(name));
}

/** Resolves when the files exist only as shards. */
async function fillCoded(disaster): Promise<void> {
  await disaster.fs.buckets.create("box", { store: { scheme: "2+1", afterMs: 0 } });
  await fill(disaster);
  const hasCopy = ({ volume }) => [...volume.files.values()].some(({ length }) => length > 2 ** 18);
  for (let waits = 0; disaster.cluster.dataNodes.some(hasCopy); waits += 1) {
    assert(waits < 30, "the files are not coded");
    await disaster.world.sleep(1000);
  }
  // A crash would bring back the copies that have just been deleted.
  for (const { volume } of disaster.cluster.dataNodes) volume.removed = [];
}

async function assertAllReadable(disaster): Promise<void> {
  for (const name of names) assert((await disaster.read(name)) === contentOf(name).toString(), `${name} is unreadable`);
}

/** Stops a machine, changes its disk, and starts it until it stays up: it exits after setting its store aside. */
async function accident(disaster, machine: number, change: (volume) => void): Promise<void> {
  const server = disaster.node(machine);
  await server.stop();
  await disaster.world.sleep(3000);
  change(server.volume);
  for (let waits = 0; !server.running; waits += 1) {
    assert(waits < 10, `machine ${machine} does not start: ${server.ended.at(-1)?.message}`);
    if (!server.isAlive) void server.start();
    await disaster.world.sleep(2000);
  }
}

async function quarantined({ fs }): Promise<number> {
  return (await fs.status()).nodes.reduce((sum, { load }) => sum + (load?.quarantine?.chunks ?? 0), 0);
}

/** Leaves machine 3 with a quarantined chunk of a file that was deleted while it was away. */
async function strandOneChunk(disaster) {
  const { fs } = disaster;
  await fs.buckets.create("box");
  await fs.put("box/gone", large("gone"));
  await disaster.untilInSync();
  await disaster.node(3).stop();
  await fs.delete("box/gone");
  await accident(disaster, 3, (volume) => volume.loseRecords());
  await disaster.untilInSync();
  assert.equal(await quarantined(disaster), 1, "the chunk is not in quarantine");
  return disaster.node(3).volume;
}

/** Removes the rows of all chunks, as a crash does that comes before their commit. */
function forgetChunks(volume): void {
  for (const table of volume.tables.keys()) if (table.startsWith("chunk")) volume.tables.delete(table);
}

async function swapChunks(disaster) {
  for (const machine of [1, 2]) await disaster.node(machine).stop();
  const [one, two] = [disaster.node(1).volume, disaster.node(2).volume];
  [one.files, two.files] = [two.files, one.files];
  await disaster.restart(1, 2);
  return [one, two];
}

async function uploadPart({ fs }, name: string) {
  const uploadId = "ab".repeat(16);
  return { uploadId, parts: [await fs.uploads.part(name, { uploadId, number: 1, content: large("part") })] };
}

export const stories = {
  "the stored totals are not believed after an earlier release": () =>
    play(three, async (disaster) => {
      const { fs, world } = disaster;
      await fs.buckets.create("box");
      await fs.put(names[0], large("first"));
      await world.sleep(1000);
      const summary = disaster.node(3).volume.rows("chunk-summary").clone();
      await fs.put(names[0], contentOf(names[0]));
      await world.sleep(5000);
      await accident(disaster, 3, (volume) => {
        volume.tables.set("chunk-summary", summary);
        volume.rows("node").set("summarized", undefined);
      });
      const bytes = (await fs.status()).nodes.map(({ load }) => load.chunkBytes);
      assert.deepEqual(bytes, Array(3).fill(contentOf("").length), "the totals are outdated");
    }),

  "a node without its records is rebuilt from its own chunk files": () =>
    play(three, async (disaster) => {
      await disaster.fs.buckets.create("box");
      await fill(disaster);
      const { volume } = disaster.node(3);
      await disaster.world.sleep(500);
      const places = [...volume.files.keys()];
      await accident(disaster, 3, () => volume.loseRecords());
      await disaster.untilInSync();
      assert.deepEqual([...volume.files.keys()], places, "the chunks were fetched again");
      assert.equal(volume.rows("chunks").size, names.length);
      assert.equal(await quarantined(disaster), 0);
    }),

  "two nodes of a 2+1 bucket that are rolled back in turn lose nothing": () =>
    play(three, async (disaster) => {
      await fillCoded(disaster);
      const snapshots = [1, 2].map((machine) => disaster.node(machine).volume.snapshot());
      await disaster.fs.put("box/later", "text");
      await disaster.world.sleep(3000);
      // The first node takes its records over, but can write no new shard before the second one is restored.
      disaster.node(1).volume.refusesFiles = true;
      await accident(disaster, 1, (volume) => volume.restore(snapshots[0]));
      await disaster.untilLayoutSettled();
      await disaster.world.sleep(3000);
      await disaster.kill(2);
      await assertAllReadable(disaster);
      await accident(disaster, 2, (volume) => volume.restore(snapshots[1]));
      disaster.node(1).volume.refusesFiles = false;
      assert.deepEqual(
        [1, 2].map((machine) => disaster.node(machine).latest.nodeId),
        [4, 5],
      );
      await disaster.untilInSync();
      await disaster.kill(3);
      await assertAllReadable(disaster);
    }),

  "a recovery uses the shards of two nodes that have lost their records at once": () =>
    play(three, async (disaster) => {
      await fillCoded(disaster);
      await disaster.kill(1, 2);
      for (const machine of [1, 2]) await accident(disaster, machine, (volume) => volume.loseRecords());
      for (const { error, after } of await disaster.fs.quarantine.empty({ nodes: [4, 5] })) {
        assert(error ?? after.chunks > 0, "emptied without a quorum");
      }
      await disaster.recover(1, 2);
      assert(!Object.values(await disaster.report()).includes("unreadable"), "a file is unreadable");
      await disaster.untilInSync();
      await disaster.kill(3);
      await assertAllReadable(disaster);
    }),

  "a node without its chunk files gets them back before it is in sync": () =>
    play(three, async (disaster) => {
      await fillCoded(disaster);
      await disaster.fs.put("files/copied", large("copied"));
      for (const machine of [1, 2]) {
        await accident(disaster, machine, (volume) => volume.loseChunks());
        await disaster.untilInSync();
        assert.equal(disaster.node(machine).volume.files.size, names.length + 1, "copies are missing");
      }
      await disaster.kill(3);
      await assertAllReadable(disaster);
    }),

  "two nodes whose chunk directories were swapped lose nothing": () =>
    play(three, async (disaster) => {
      await fillCoded(disaster);
      await swapChunks(disaster);
      await disaster.untilInSync();
      await disaster.kill(3);
      await assertAllReadable(disaster);
    }),

  "a chunk that nothing needs goes after the period, which counts neither clocks nor time out of sync": () =>
    play(three, async (disaster) => {
      const { world, cluster } = disaster;
      const volume = await strandOneChunk(disaster);
      for (const machine of cluster.machines) machine.jump(365 * 86_400_000);
      await disaster.kill(1);
      await world.sleep(quarantineMs);
      await disaster.restart(1);
      await world.sleep(quarantineMs / 2);
      assert.equal(volume.files.size, 1, "deleted too early");
      await accident(disaster, 3, () => undefined);
      await world.sleep(quarantineMs * 0.75);
      assert.equal(volume.files.size, 0, "never deleted");
    }),

  "only the operator deletes a file of which nothing is known, and only while the cluster is in sync": () =>
    play({ ...three, dataNode: { quarantineMs: 1000 } }, async (disaster) => {
      const { fs, world } = disaster;
      const { volume } = disaster.node(3);
      await accident(disaster, 3, () => volume.files.set("000001/abc", Buffer.from("under another key")));
      await world.sleep(5000);
      await disaster.kill(1);
      await fs.quarantine.empty({ nodes: [3] });
      assert.equal(volume.files.size, 1, "deleted too early");
      await disaster.restart(1);
      await world.sleep(3000);
      await fs.quarantine.empty();
      assert.equal(volume.files.size, 0);
    }),

  "the quarantine can be emptied as soon as the operator sees that a node is down": () =>
    play(three, async (disaster) => {
      const { fs, world, cluster } = disaster;
      const volume = await strandOneChunk(disaster);
      cluster.network.links.delay(cluster.superNode.machine, disaster.node(3).machine, 500);
      disaster.node(1).kill("killed");
      while ((await fs.nodes())[0].state !== "down") await world.sleep(10);
      assert.ifError((await fs.quarantine.empty({ nodes: [4] }))[0].error);
      assert.equal(volume.files.size, 0);
    }),

  "the id that a rebuilt node has left behind does not keep the quarantine from being emptied": () =>
    play(three, async (disaster) => {
      const { volume } = disaster.node(3);
      volume.files.set("000001/abc", Buffer.from("under another key"));
      await accident(disaster, 3, () => volume.loseRecords());
      await disaster.untilLayoutSettled();
      await disaster.world.sleep(10_000);
      assert.equal((await disaster.fs.nodes()).length, 4);
      for (const { error } of await disaster.fs.quarantine.empty()) assert.ifError(error);
      assert.equal(volume.files.size, 0);
    }),

  "a quarantine is listed in a recovery, and cannot be emptied before its end": () =>
    play(three, async (disaster) => {
      const { fs } = disaster;
      await fs.buckets.create("box");
      await disaster.kill(1);
      await fs.put("box/gone", large("gone"));
      await disaster.kill(2, 3);
      await disaster.restart(1);
      await accident(disaster, 3, (volume) => volume.loseRecords());
      await disaster.recover(2, 3);
      assert.deepEqual(await disaster.report(), { "box/gone": "missing" }, "not listed");
      assert.equal((await fs.quarantine.empty({ nodes: [4] }))[0].error?.code, "precondition_failed");
      await fs.recovery.finish();
      await disaster.untilLayoutSettled();
      await disaster.world.sleep(500);
      const [{ before, after }] = await fs.quarantine.empty({ nodes: [4] });
      assert.deepEqual([before.bytes, after.bytes, disaster.node(3).volume.files.size], [132_000, 0, 0]);
    }),

  "even what looks like a leftover stays until a recovery is finished": () =>
    play(three, async (disaster) => {
      const { volume } = disaster.node(3);
      await disaster.fs.put("files/gone", large("gone"));
      await disaster.world.sleep(500);
      const { files } = volume.snapshot();
      await disaster.fs.delete("files/gone");
      await disaster.world.sleep(3000);
      await disaster.kill(1, 2);
      await disaster.recover(1, 2);
      await disaster.untilLayoutSettled();
      await accident(disaster, 3, () => (volume.files = new Map(files)));
      await disaster.report();
      assert.equal(volume.files.size, 1, "deleted");
    }),

  "emptying the quarantine leaves the parts of an open upload": () =>
    play({ ...three, nodes: 2, replicas: 1 }, async (disaster) => {
      await uploadPart(disaster, "files/open");
      const [one, two] = await swapChunks(disaster);
      await disaster.world.sleep(2000);
      for (const { error } of await disaster.fs.quarantine.empty()) assert.ifError(error);
      assert.equal(one.files.size + two.files.size, 1, "deleted");
    }),

  "an upload can be completed with parts that exist only in quarantine": () =>
    play(three, async (disaster) => {
      await disaster.kill(1);
      const upload = await uploadPart(disaster, "files/open");
      await disaster.kill(2, 3);
      await disaster.restart(1);
      for (const machine of [2, 3]) await accident(disaster, machine, (volume) => volume.loseRecords());
      await disaster.recover(2, 3);
      await disaster.untilLayoutSettled();
      await disaster.fs.uploads.complete("files/open", upload);
      assert.equal(await disaster.read("files/open"), large("part").toString());
    }),

  "the chunks of a file that has vanished without a delete are set aside, those of an abandoned upload are not": () =>
    play({ ...three, dataNode: { ...dataNode, uploadLeaseMs: 4000 } }, async (disaster) => {
      const { fs, world, cluster } = disaster;
      await uploadPart(disaster, "files/abandoned");
      await fs.put("files/lost", large("lost"));
      await world.sleep(500);
      for (const server of cluster.dataNodes) await server.stop();
      for (const { volume } of cluster.dataNodes) volume.tables.delete("records");
      await disaster.restart(1, 2, 3);
      await world.sleep(15_000);
      assert.equal(await quarantined(disaster), 3, "not in quarantine");
      for (const { volume } of cluster.dataNodes) assert.equal(volume.files.size, 1);
    }),

  "shards that a file needs are never deleted, even if they cannot be adopted": () =>
    play(three, async (disaster) => {
      await fillCoded(disaster);
      await disaster.kill(1, 2, 3);
      for (const { volume } of disaster.cluster.dataNodes) forgetChunks(volume);
      await disaster.restart(1, 2, 3);
      await disaster.world.sleep(3000);
      await disaster.fs.quarantine.empty();
      for (const { volume } of disaster.cluster.dataNodes) assert.equal(volume.files.size, names.length, "deleted");
    }),

  "a deleted file that a crash brings back frees its space at once": () =>
    play(three, async (disaster) => {
      const { fs, world } = disaster;
      const { volume } = disaster.node(3);
      await fs.put("files/gone", large("gone"));
      await world.sleep(500);
      const { files } = volume.snapshot();
      await fs.delete("files/gone");
      await world.sleep(3000);
      await accident(disaster, 3, () => (volume.files = new Map(files)));
      assert.equal(volume.files.size, 0, "never deleted");
    }),

  "chunks that a crash has torn are deleted without an operator": () =>
    play({ ...three, nodes: 1, replicas: 1 }, async (disaster) => {
      const tears = [
        (bytes) => bytes.subarray(0, 0),
        (bytes) => bytes.subarray(0, 4096),
        (bytes) => bytes.fill(0, 0, 4096),
      ];
      for (const at of tears.keys()) await uploadPart(disaster, `files/torn-${at}`);
      await accident(disaster, 1, (volume) => {
        forgetChunks(volume);
        for (const [place, bytes] of volume.files) volume.files.set(place, tears.pop()(bytes));
      });
      await disaster.world.sleep(5000);
      assert.deepEqual([tears.length, disaster.node(1).volume.files.size], [0, 0], "never deleted");
    }),

  "a chunk that a backup has copied half-written is reported": () =>
    play({ ...three, nodes: 1, replicas: 1 }, async (disaster) => {
      await disaster.fs.put("files/half", large("half"));
      await accident(disaster, 1, ({ files }) => {
        for (const [place, bytes] of files) files.set(place, bytes.subarray(0, 100_000));
      });
      assert.match(JSON.stringify(await disaster.report()), /half/);
    }),

  "half-written shards are reported if too few others are left": () =>
    play(three, async (disaster) => {
      await fillCoded(disaster);
      const halve = ({ files }, count: number) => {
        for (const [place, bytes] of [...files].slice(0, count)) files.set(place, bytes.subarray(0, 100_000));
      };
      halve(disaster.node(1).volume, names.length);
      halve(disaster.node(2).volume, 1);
      await disaster.kill(1, 2, 3);
      await disaster.restart(1, 2, 3);
      assert.deepEqual(Object.values(await disaster.report()), ["unreadable"], "the loss is not reported");
    }),

  "chunks that are newer than all records stay, although nobody notices the restore": () =>
    play({ ...three, nodes: 1, replicas: 1 }, async (disaster) => {
      const { superNode } = disaster.cluster;
      const { volume } = disaster.node(1);
      await disaster.fs.buckets.create("box");
      await disaster.world.sleep(1000);
      const snapshots = [superNode.volume.snapshot(), volume.snapshot()];
      await fill(disaster);
      await disaster.node(1).stop();
      await superNode.stop();
      superNode.volume.restore(snapshots[0]);
      await superNode.start();
      await accident(disaster, 1, () => volume.restore({ ...snapshots[1], files: volume.files }));
      await disaster.world.sleep(5000);
      assert.equal(volume.files.size, names.length, "deleted");
    }),

  "the content of a lost older version is listed and kept in a recovery, and set aside after it": () =>
    play({ nodes: 2, replicas: 1, partitions: 2, dataNode: { ...dataNode, uploadLeaseMs: 4000 } }, async (disaster) => {
      const { fs, world } = disaster;
      const { id } = await fs.buckets.create("box", { versioning: "enabled" });
      const safe = (await fs.layout.partitions()).findIndex(({ nodes }) => nodes.includes(2));
      const { volume } = disaster.node(2);
      // Find a file whose head and older content are on node 2, and whose older entry is on node 1.
      let name: string | undefined;
      for (let index = 0; name === undefined; index += 1) {
        const path = `${index}`;
        if (partitionOf(id, path, 2) !== safe || partitionOf(twinBucketId(id), entryPath(path, 1), 2) === safe)
          continue;
        await fs.put(`box/${path}`, large(path));
        await fs.put(`box/${path}`, "newer");
        if (volume.files.size > 0) name = `box/${path}`;
      }
      await disaster.kill(1);
      await disaster.recover(1);
      await disaster.untilLayoutSettled();
      await accident(disaster, 2, () => undefined);
      // A scrub ends with a check of every file, which must not take the content away.
      await fs.scrub.start({ bytesPerSecond: 2 ** 30 });
      await world.sleep(10_000);
      assert.equal(volume.rows("chunks").size, 1, "not kept");
      assert.deepEqual(await disaster.report(), { [`${name}@unknown`]: "missing" }, "not listed");
      await fs.recovery.finish();
      await world.sleep(4000);
      assert.equal(await quarantined(disaster), 1, "the chunk is not in quarantine");
    }),
};
