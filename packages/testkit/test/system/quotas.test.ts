import { expect, test } from "@jest/globals";
import { Bucket, ChunkServiceService, ClusterServiceService, ReplicaServiceService } from "@quorumfs/proto";
import { ControlStore } from "@quorumfs/test-support/supernode-internals";
import { SimulatedDisk } from "../../src/system/storage/simulated-disk.js";
import { SimulatedProcess } from "../../src/system/world/simulated-process.js";
import { all, play } from "./recovery/disaster.js";

const { listChangedBuckets, countBuckets, scanWindow } = ReplicaServiceService;
const fiveNodes = { nodes: 5, replicas: 3, partitions: 16 };
const names = Array.from({ length: 20 }, (_, index) => `box-${index}`);

async function createBuckets({ fs, world }): Promise<void> {
  await Promise.all(names.map((name) => fs.buckets.create(name, { versioning: "enabled" })));
  await Promise.all(names.map((name) => fs.buckets.setSettings(name, { quotaBytes: 100 })));
  await world.sleep(20_000);
}

/** Waits for one round of measurements, and counts the calls that the DataNodes get. */
async function callsOfRound({ cluster, world }) {
  const messages = new Map<string, number>();
  cluster.network.observe = (path) => messages.set(path, (messages.get(path) ?? 0) + 1);
  await world.sleep(10_200);
  const callsTo = ({ path }) => (messages.get(path) ?? 0) / 2;
  return { changes: callsTo(listChangedBuckets), counts: callsTo(countBuckets), scans: callsTo(scanWindow) };
}

async function fullBuckets({ fs }): Promise<string[]> {
  return (await fs.buckets.list()).filter(({ full }) => full).map(({ name }) => name);
}

test("quotas cost one call to each node while nothing changes, and two if many buckets do", () =>
  play(fiveNodes, async (bed) => {
    await createBuckets(bed);
    expect(await callsOfRound(bed)).toEqual({ changes: 5, counts: 0, scans: 0 });
    for (const name of names) {
      for (const path of ["a", "a", "b", "c"])
        await bed.fs.put(`${name}/${path}`, Buffer.alloc(name === "box-7" ? 25 : 24));
    }
    expect(await callsOfRound(bed)).toEqual({ changes: 5, counts: 5, scans: 0 });
    expect(await fullBuckets(bed)).toEqual(["box-7"]);
  }));

test("a bucket has room again once an older version is purged", () =>
  play(fiveNodes, async (bed) => {
    await createBuckets(bed);
    const { versionId } = (await bed.fs.put("box-0/a", Buffer.alloc(50))).file;
    await bed.fs.put("box-0/a", Buffer.alloc(50));
    await bed.world.sleep(30_000);
    expect(await fullBuckets(bed)).toEqual(["box-0"]);
    await bed.fs.delete("box-0/a", { versionId });
    await callsOfRound(bed);
    expect(await fullBuckets(bed)).toEqual([]);
  }));

test("files count although one replica lacks them, and only their bucket is compared", () =>
  play({ ...fiveNodes, nodes: 3 }, async (bed) => {
    await createBuckets(bed);
    bed.separate(bed.node(1), bed.node(2));
    bed.separate(bed.node(1), bed.node(3));
    for (let index = 0; index < 10; index += 1) await bed.fs.put(`box-0/${index}`, Buffer.alloc(10));
    expect((await callsOfRound(bed)).scans).toBeLessThan(3 * names.length);
    expect(await fullBuckets(bed)).toEqual(["box-0"]);
  }));

test("a write counts although all DataNodes restart before they are asked", () =>
  play({ ...fiveNodes, nodes: 3 }, async (bed) => {
    await createBuckets(bed);
    await bed.fs.put("box-0/a", Buffer.alloc(100));
    for (const node of bed.cluster.dataNodes) await node.stop();
    await bed.restart(1, 2, 3);
    await bed.world.sleep(20_000);
    expect(await fullBuckets(bed)).toEqual(["box-0"]);
  }));

/** Creating them one by one would publish a view for each. */
async function fillWithBuckets({ world, cluster }, count, settings = {}): Promise<void> {
  const { machine, volume } = cluster.superNode;
  await cluster.superNode.stop();
  const disk = new SimulatedDisk({ volume, process: new SimulatedProcess({ name: "filler", machine, world }) });
  const buckets = Array.from({ length: count }, (_, index) =>
    Bucket.create({ id: index + 2, name: `box-${index}`, readQuorum: 2, writeQuorum: 2, ...settings }),
  );
  await ControlStore.peek(disk, ControlStore.identityOn(disk)).commit({ buckets });
  await disk.close();
  await cluster.superNode.start();
  await world.sleep(15_000);
}

/** The lines of the buckets' metrics, without their common prefix. */
async function scrape({ cluster }): Promise<string[]> {
  return (await cluster.superNodeMetrics.text()).match(/(?<=^quorumfs_supernode_bucket_).*/gm) ?? [];
}

test("metrics have each bucket's size, objects, versions and quota, until it is deleted", () =>
  play({ ...fiveNodes, nodes: 3 }, async (bed) => {
    const scrapeTwice = async () => {
      await bed.world.sleep(11_000);
      await scrape(bed);
      await bed.world.sleep(1000);
      return (await scrape(bed)).filter((line) => /"(team|gone)"/.test(line));
    };
    await bed.fs.buckets.create("team", { versioning: "enabled", quotaBytes: 100 });
    await bed.fs.buckets.create("gone");
    for (const path of ["a", "a"]) await bed.fs.put(`team/${path}`, Buffer.alloc(40));
    expect(await scrapeTwice()).toEqual(
      expect.arrayContaining(['bytes{bucket="gone"} 0', 'nearly_full{bucket="team"} 0']),
    );
    await bed.fs.put("team/b", Buffer.alloc(10));
    await bed.fs.buckets.delete("gone");
    expect(await scrapeTwice()).toEqual([
      'bytes{bucket="team"} 90',
      'objects{bucket="team"} 2',
      'versions{bucket="team"} 3',
      'quota_bytes{bucket="team"} 100',
      'nearly_full{bucket="team"} 1',
    ]);
  }));

test("the metrics of 2,000 buckets cost no call unless they are scraped, and then at most two to each node", () =>
  play({ ...fiveNodes, nodes: 3 }, async (bed) => {
    const callsOfScrape = async () => (await Promise.all([callsOfRound(bed), scrape(bed)]))[0];
    await fillWithBuckets(bed, 1999);
    expect(await callsOfRound(bed)).toEqual({ changes: 0, counts: 0, scans: 0 });
    expect(await callsOfScrape()).toEqual({ changes: 3, counts: 3, scans: 0 });
    expect(await callsOfScrape()).toEqual({ changes: 3, counts: 0, scans: 0 });
    await bed.fs.put("box-1998/a", Buffer.alloc(100));
    await bed.world.sleep(1000);
    expect(await callsOfScrape()).toEqual({ changes: 3, counts: 3, scans: 0 });
    const sizes = (await scrape(bed)).filter((line) => line.startsWith("bytes"));
    expect(sizes).toHaveLength(2000);
    expect(sizes).toContain('bytes{bucket="box-1998"} 100');
  }));

test("10,000 buckets hold files and keep their quotas, with the same calls as a few", () =>
  play({ ...fiveNodes, nodes: 3 }, async (bed) => {
    await fillWithBuckets(bed, 9999, { quotaBytes: 100 });
    expect(await callsOfRound(bed)).toEqual({ changes: 3, counts: 0, scans: 0 });
    await bed.fs.put("box-9998/a", Buffer.alloc(100));
    expect(await callsOfRound(bed)).toEqual({ changes: 3, counts: 3, scans: 0 });
    expect(await fullBuckets(bed)).toEqual(["box-9998"]);
  }));

const refusal = { code: "permission_denied", details: { quotaExceeded: true } };
const threeNodes = { ...fiveNodes, nodes: 3 };

async function createCapped({ fs, world }, quotaBytes, settings = {}) {
  await fs.buckets.create("capped", { quotaBytes, ...settings });
  await world.sleep(1000);
  return (path, bytes) => fs.put(`capped/${path}`, Buffer.alloc(bytes));
}

async function heldBytes({ fs }): Promise<number> {
  return (await all(fs.list("capped"))).reduce((sum, { size }) => sum + size, 0);
}

function countMessages({ cluster }, method): () => number {
  let count = 0;
  cluster.network.observe = (path) => (count += path === method.path ? 1 : 0);
  return () => count;
}

test("writes count before they are measured, and a delete makes room at once", () =>
  play(fiveNodes, async (bed) => {
    const put = await createCapped(bed, 1000);
    await put("a", 600);
    await expect(put("b", 401)).rejects.toMatchObject(refusal);
    await put("b", 399);
    await bed.fs.delete("capped/a");
    await put("c", 600);
    expect(await heldBytes(bed)).toBe(999);
  }));

test.each([undefined, "enabled"])("an overwrite needs room for all that stays (versioning: %s)", (versioning) =>
  play(threeNodes, async (bed) => {
    const put = await createCapped(bed, 1000, { versioning });
    await put("a", 600);
    const outcomes = await Promise.allSettled([put("a", 900)]);
    expect(outcomes).toMatchObject([versioning ? { reason: refusal } : { status: "fulfilled" }]);
    await expect(bed.fs.append("capped/a", Buffer.alloc(101))).rejects.toMatchObject(refusal);
  }),
);

test("content that does not fit is not sent, and a stream of unknown size leaves nothing behind", () =>
  play(threeNodes, async (bed) => {
    const put = await createCapped(bed, 300_000);
    await put("a", 200_000);
    const chunkMessages = countMessages(bed, ChunkServiceService.writeChunk);
    await expect(put("b", 200_000)).rejects.toMatchObject(refusal);
    expect(chunkMessages()).toBe(0);
    const stream = { writeTo: async (sink) => sink(Buffer.alloc(200_000)) };
    await expect(bed.fs.put("capped/b", stream)).rejects.toMatchObject(refusal);
    expect(chunkMessages()).toBeGreaterThan(0);
    await bed.world.sleep(300_000);
    expect((await bed.fs.uploads.list("capped")).uploads).toEqual([]);
  }));

test("a repeated write is confirmed although it would not fit again", () =>
  play(threeNodes, async (bed) => {
    await createCapped(bed, 300_000, { versioning: "enabled" });
    const put = () => bed.fs.put("capped/a", Buffer.alloc(200_000), { requestId: "a1".repeat(16), mayHaveRun: true });
    expect((await put()).file).toEqual((await put()).file);
  }));

test("a bucket without a quota costs no claim, and small writes share one", () =>
  play(threeNodes, async (bed) => {
    const put = await createCapped(bed, 2 ** 30);
    const claimMessages = countMessages(bed, ClusterServiceService.claimQuota);
    await bed.fs.put("files/a", Buffer.alloc(200_000));
    expect(claimMessages()).toBe(0);
    for (let index = 0; index < 100; index += 1) await put(index, 1000);
    // Each of three nodes asks once, and reports the end of that write.
    expect(claimMessages()).toBeLessThanOrEqual(3 * 2 * 2);
  }));

test.each([1, 2, 3, 4])("concurrent writers exceed a quota by at most one percent (seed %d)", (seed) =>
  play({ ...fiveNodes, seed }, async (bed) => {
    const put = await createCapped(bed, 100_000);
    const fill = async (bytes, writer) => {
      for (let index = 0; index < 1000; index += 1) await put(`${writer}-${index}`, bytes);
    };
    const sizes = [60, 150, 190, 190, 700, 700, 3000, 9000].map((bytes) => bytes + seed);
    await Promise.all(sizes.map((bytes, writer) => expect(fill(bytes, writer)).rejects.toMatchObject(refusal)));
    expect(await heldBytes(bed)).toBeLessThanOrEqual(101_000);
    expect(await heldBytes(bed)).toBeGreaterThan(99_000);
  }),
);

test("once the SuperNode has been gone for a minute, a bucket whose files come and go takes all writes", () =>
  play({ nodes: 1, replicas: 1 }, async (bed) => {
    const put = await createCapped(bed, 1000);
    await bed.cluster.superNode.stop();
    await put("a", 600);
    await bed.world.sleep(65_000);
    for (let round = 0; round < 5; round += 1) {
      await bed.fs.delete("capped/a");
      await put("a", 600);
    }
    await expect(put("b", 1001)).rejects.toMatchObject(refusal);
  }));

test("at first, without a SuperNode, each DataNode admits the room that it knew of, and the count resumes afterwards", () =>
  play(threeNodes, async (bed) => {
    const put = await createCapped(bed, 1000);
    await bed.cluster.superNode.stop();
    const outcomes = [];
    for (let index = 0; index < 4; index += 1) outcomes.push(...(await Promise.allSettled([put(index, 600)])));
    const stored = outcomes.flatMap(({ status }, index) => (status === "fulfilled" ? index : []));
    expect(stored).toEqual([0, 1, 2]);
    await bed.cluster.superNode.start();
    for (const index of stored.slice(1)) await bed.fs.delete(`capped/${index}`);
    await bed.world.sleep(30_000);
    await expect(put("a", 401)).rejects.toMatchObject(refusal);
    await put("a", 400);
  }));
