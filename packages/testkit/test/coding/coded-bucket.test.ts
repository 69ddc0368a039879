/** Tests an erasure-coded bucket on a simulated cluster, where time is virtual and the disks can be inspected. */
import { expect, test } from "@jest/globals";
import { computeShards, crc32c } from "@quorumfs/platform";
import { ChunkServiceService } from "@quorumfs/proto";
import { bytesOf } from "@quorumfs/test-support/datanode-fixtures";
import { SimulatedCluster } from "../../src/system/cluster/simulated-cluster.js";
import { World } from "../../src/system/world/world.js";

const kib = 1024;
// Its shards do not end at block boundaries.
const content = bytesOf(1, 1024 * kib + 1);

/** Runs `scenario` on a new cluster that has the bucket `box`. */
async function runOnCluster({ nodes = 3, dataNode = {}, bucket }, scenario): Promise<void> {
  const world = new World({ seed: 1 });
  const superNode = { replicas: 3, partitions: 16, initialNodes: nodes };
  const cluster = new SimulatedCluster({ world, nodes, superNode, dataNode });
  const volumes = cluster.dataNodes.map(({ volume }) => volume);
  const run = async () => {
    await cluster.start();
    const { client, process } = await cluster.connect();
    const { id: bucketId } = await client.buckets.create("box", bucket);
    const storageFactor = () => volumes.reduce((sum, volume) => sum + volume.usedBytes(), 0) / content.length;
    const readsBack = async (name) => content.equals((await client.get(name)).content);
    await scenario({ world, cluster, volumes, client, process, bucketId, storageFactor, readsBack });
  };
  await world.run(run());
}

test("a file stays as copies for the bucket's delay, even across restarts, and then becomes shards", () =>
  runOnCluster(
    { bucket: { store: { scheme: "2+1", afterMs: 30_000 } } },
    async ({ world, cluster, client, storageFactor }) => {
      await client.put("box/a", content);
      for (const node of cluster.dataNodes) {
        await world.sleep(3_000);
        await node.stop();
        await node.start();
      }
      await world.sleep(5_000);
      expect(storageFactor()).toBeCloseTo(3, 1);
      expect((await client.status()).coding.waitingBytes).toBeCloseTo(content.length, -1);
      await world.sleep(20_000);
      expect(storageFactor()).toBeCloseTo(1.5, 1);
      expect((await client.status()).coding).toMatchObject({ shards: 3, waitingBytes: 0, leavingBytes: 0 });
    },
  ));

test("with a node down, coded files are still readable, new ones stay as copies, and the status shows both", () =>
  runOnCluster(
    { bucket: { store: { scheme: "2+1", afterMs: 0 } } },
    async ({ world, cluster, client, storageFactor, readsBack }) => {
      await client.put("box/old", content);
      await world.sleep(3_000);
      for (const node of cluster.dataNodes) {
        node.kill("killed");
        await world.sleep(4_000);
        expect(await readsBack("box/old")).toBe(true);
        if (node === cluster.dataNodes.at(-1)) break;
        await node.start();
        // The crash may bring back the file of a dropped copy, which goes again only while all nodes are up.
        await world.sleep(3_000);
      }
      await client.put("box/new", content);
      await world.sleep(3_000);
      expect(storageFactor()).toBeCloseTo(1.5 + 2, 1);
      const degraded = [
        { spare: 0, chunks: 1 },
        { spare: 1, chunks: 1 },
      ];
      expect((await client.status()).coding).toMatchObject({ degraded, shards: 2 });
      await cluster.dataNodes.at(-1).start();
      await world.sleep(10_000);
      expect(storageFactor()).toBeCloseTo(2 * 1.5, 1);
      expect((await client.status()).coding.degraded).toEqual([]);
    },
  ));

test("every node serves every range of a coded chunk, even with as many shards lost as the scheme tolerates", () =>
  runOnCluster(
    { nodes: 6, bucket: { store: { scheme: "4+2", afterMs: 0 } } },
    async ({ world, cluster, client, process, bucketId }) => {
      const upload = Buffer.alloc(16, 1);
      await client.put("box/a", content, { requestId: upload.toString("hex") });
      await world.sleep(3_000);
      const owner = { bucket: bucketId, path: "a" };
      const ranges = [
        [0, 0],
        [0, 1],
        [200 * kib, 100 * kib],
        [300 * kib, 600 * kib],
        [1024 * kib, 1],
      ];
      for (const downNodes of [[], [0, 1], [2, 3]]) {
        for (const index of downNodes) cluster.dataNodes[index].kill("killed");
        for (const { running } of cluster.dataNodes.filter((_, index) => !downNodes.includes(index))) {
          const channel = connectTo(cluster, process, running.address);
          for (const [offset, length] of ranges) {
            const request = { owner, upload, index: 0, offset, length };
            const messages = [];
            for await (const message of channel.serverStream(ChunkServiceService.readChunk, request, {}))
              messages.push(message);
            const actualBytes = Buffer.concat(messages.map(({ data }) => data)).subarray(offset - messages[0].offset);
            const expectedBytes = content.subarray(offset, length ? offset + length : undefined);
            expect(actualBytes.subarray(0, expectedBytes.length).equals(expectedBytes)).toBe(true);
          }
        }
        for (const index of downNodes) await cluster.dataNodes[index].start();
      }
    },
  ));

test("a client can read a parity shard from its holder, and from no other node", () =>
  runOnCluster(
    { bucket: { store: { scheme: "2+1", afterMs: 0 } } },
    async ({ world, cluster, client, process, bucketId }) => {
      const upload = Buffer.alloc(16, 1);
      const [first, second, parity] = [bytesOf(2, 512 * kib), bytesOf(3, 512 * kib), Buffer.alloc(512 * kib)];
      const shard = { data: 2, parity: 1, number: 2 };
      computeShards(shard, new Map([first, second].entries()), new Map([[2, parity]]));
      await client.put("box/a", Buffer.concat([first, second]), { requestId: upload.toString("hex") });
      await world.sleep(3_000);
      const request = { owner: { bucket: bucketId, path: "a" }, upload, index: 0, offset: 0, length: 0, shard };
      const answers = cluster.dataNodes.map(async ({ running }) => {
        const channel = connectTo(cluster, process, running.address);
        const fragments = [];
        for await (const { data } of channel.serverStream(ChunkServiceService.readChunk, request, {}))
          fragments.push(data);
        return Buffer.concat(fragments).equals(parity) ? "parity" : "other bytes";
      });
      const outcomes = await Promise.all(answers.map((answer) => answer.catch(({ code }) => code)));
      expect(outcomes.toSorted()).toEqual(["not_found", "not_found", "parity"]);
    },
  ));

test("the scrub finds a damaged shard, which is then rebuilt", () =>
  runOnCluster({ bucket: { store: { scheme: "2+1", afterMs: 0 } } }, async ({ world, client, volumes }) => {
    await client.put("box/a", content);
    await world.sleep(3_000);
    for (const volume of volumes) {
      const intact = Buffer.from([...volume.files.values()][0]);
      volume.flipFile();
      await client.scrub.start({ bytesPerSecond: 2 ** 30, restart: true });
      await world.sleep(5_000);
      expect([...volume.files.values()].map((file) => file.equals(intact))).toEqual([true]);
    }
  }));

test("a full cluster codes its files early to free space", () =>
  runOnCluster({ bucket: {}, dataNode: { fullBelow: 0.5 } }, async ({ world, client, volumes, storageFactor }) => {
    await client.buckets.setStore("box", { scheme: "2+1", afterMs: 3_600_000 });
    for (let file = 0; file < 8; file += 1) await client.put(`box/${file}`, content);
    for (const volume of volumes) volume.totalBytes = 21 * 1024 * kib;
    await world.sleep(150);
    await expect(client.put("box/more", content, { timeoutMs: 100 })).rejects.toThrow();
    await world.sleep(5_000);
    expect(storageFactor()).toBeCloseTo(8 * 1.5, 0);
    await client.put("box/more", content);
  }));

test("the shards of a replaced file stay while it is being read, and are deleted afterwards", () =>
  runOnCluster(
    { bucket: { store: { scheme: "2+1", afterMs: 0 } }, dataNode: { retireAfterMs: 200_000 } },
    async ({ world, client, storageFactor }) => {
      await client.put("box/a", content);
      await world.sleep(3_000);
      const handle = await client.open("box/a");
      await client.delete("box/a");
      await world.sleep(220_000);
      expect(content.equals(await handle.read(0, content.length))).toBe(true);
      await handle.close();
      await world.sleep(210_000);
      expect(storageFactor()).toBe(0);
    },
  ));

test("a client cannot replace a coded chunk of a versioned file with other bytes", () =>
  runOnCluster(
    { bucket: { versioning: "enabled", store: { scheme: "2+1", afterMs: 0 } } },
    async ({ world, cluster, client, process, bucketId }) => {
      const upload = Buffer.alloc(16, 1);
      await client.put("box/a", content, { requestId: upload.toString("hex") });
      await world.sleep(3_000);
      const channel = connectTo(cluster, process, cluster.dataNodes[0].running.address);
      const name = { owner: { bucket: bucketId, path: "a" }, upload, index: 0 };
      const answerTo = (header) =>
        new Promise((resolve) => {
          const stream = channel.duplex(ChunkServiceService.writeChunk, {});
          stream.onMessage(({ step }) => resolve(step.$case));
          stream.onEnd((error) => resolve(error?.code));
          stream.write({ part: { $case: "header", value: { ...name, size: content.length, ...header } } });
        });
      // With a forged checksum, the node answers that the chunk is stored, and never accepts the bytes.
      expect(await answerTo({ crc32c: crc32c(content) })).toBe("stored");
      expect(await answerTo({ crc32c: 1 })).toBe("invalid_argument");
    },
  ));

function connectTo(cluster, process, address) {
  return cluster.network.of(process).connect({ address, purpose: "bulk", identity: new Map() });
}
