import { expect, test } from "@jest/globals";
import { Bucket, ReplicaServiceService } from "@quorumfs/proto";
import { ControlStore } from "@quorumfs/test-support/supernode-internals";
import { SimulatedDisk } from "../../src/system/storage/simulated-disk.js";
import { SimulatedProcess } from "../../src/system/world/simulated-process.js";
import { play } from "./recovery/disaster.js";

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

test("10,000 buckets hold files and keep their quotas, with the same calls as a few", () =>
  play({ ...fiveNodes, nodes: 3 }, async (bed) => {
    const { world, cluster } = bed;
    const { machine, volume } = cluster.superNode;
    await cluster.superNode.stop();
    // Creating them one by one would publish 10,000 views.
    const disk = new SimulatedDisk({ volume, process: new SimulatedProcess({ name: "filler", machine, world }) });
    const buckets = Array.from({ length: 9999 }, (_, index) =>
      Bucket.create({ id: index + 2, name: `box-${index}`, readQuorum: 2, writeQuorum: 2, quotaBytes: 100 }),
    );
    await ControlStore.peek(disk, ControlStore.identityOn(disk)).commit({ buckets });
    await disk.close();
    await cluster.superNode.start();
    await world.sleep(15_000);
    expect(await callsOfRound(bed)).toEqual({ changes: 3, counts: 0, scans: 0 });
    await bed.fs.put("box-9998/a", Buffer.alloc(100));
    expect(await callsOfRound(bed)).toEqual({ changes: 3, counts: 3, scans: 0 });
    expect(await fullBuckets(bed)).toEqual(["box-9998"]);
  }));
