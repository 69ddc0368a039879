/** What must hold of the spare records. The mutation tests run the same stories with one rule removed. */
import assert from "node:assert/strict";
import { filePartition, firstPageIndex, QuorumError } from "@quorumfs/core";
import { type Bucket, Cluster, Versioning } from "@quorumfs/proto";
import { encodeManifest } from "@quorumfs/rpc";
import { hasLostCommits, SealedTable } from "@quorumfs/storage";
import { MemoryDisk, settle, turnUntil } from "@quorumfs/test-support/fakes";
import { ClusterView } from "../../../src/cluster/cluster-view.js";
import { restoreFromSpare } from "../../../src/damage/spare/restore.js";
import type { SpareDirectory } from "../../../src/damage/spare/spare-records.js";
import { stateWrite } from "../../../src/damage/spare/spare-rows.js";
import { type FoundStore, FoundRecords } from "../../../src/salvage/found-records.js";
import { LostRanges } from "../../../src/damage/lost-ranges.js";
import { pathOfKey, recordKey, wholeRange } from "../../../src/store/records/record-key.js";
import { extentOf, noise, owner } from "../../serve/large-files/fixture.js";
import { LargeClient } from "../../serve/large-files/large-client.js";
import { filesBucket } from "../../support/fake-super-node.js";
import { CountingRandom, SmallCluster } from "../../support/small-cluster.js";

const bytes = noise(140_000, 1);

/** A failing `deepEqual` would take over 20 GB to describe the difference. */
const assertWhole = (read: unknown, message = "it has other content", content = bytes) =>
  assert.ok(read instanceof Uint8Array && Buffer.compare(read, content) === 0, message);

class MemorySpare implements SpareDirectory {
  disk: MemoryDisk | undefined;
  isFull = false;
  setAsideCount = 0;
  onCommit: (() => void) | undefined;

  exists(): boolean {
    return this.disk !== undefined;
  }

  open() {
    if (this.isFull) throw new QuorumError({ code: "unavailable", message: "the disk is full" });
    const disk = (this.disk = new MemoryDisk(this.disk));
    const commit = disk.commit.bind(disk);
    if (this.onCommit) disk.commit = (writes) => commit(writes).finally(this.onCommit);
    return Object.assign(disk, { rewriteSome: async () => undefined });
  }

  remove(): void {
    this.disk = undefined;
  }

  setAside(): void {
    this.setAsideCount += 1;
    this.remove();
  }

  get paths(): readonly string[] {
    return this.disk?.table("records").rows.map(({ key }) => pathOfKey(key)) ?? [];
  }
}

async function onCluster(
  nodes: number,
  story: (world: Awaited<ReturnType<typeof startWorld>>) => Promise<void>,
  bucket = filesBucket,
) {
  const world = await startWorld(nodes, bucket);
  try {
    await story(world);
  } finally {
    await world.cluster.close();
  }
}

async function startWorld(nodes: number, bucket: Bucket) {
  const quorum = Math.floor(nodes / 2) + 1;
  const cluster = await SmallCluster.start({
    nodes,
    buckets: [{ ...bucket, readQuorum: quorum, writeQuorum: quorum }],
  });
  const spare = new MemorySpare();
  const wait = async (seconds = 3) => {
    for (let left = seconds * 2; left > 0; left -= 1) {
      await cluster.clock.advance(500);
      await settle();
    }
  };
  const stop = async () => {
    await cluster.nodes[0]?.close();
    return new MemoryDisk(cluster.disks[0]);
  };
  const start = async (disk: MemoryDisk, spareDirectory?: MemorySpare) => {
    await cluster.startNode(0, disk, spareDirectory && { spareDirectory });
    await wait();
  };
  await start(await stop(), spare);
  /** Starts the node again from what is durable now. */
  const kill = async () => {
    const [disk, unclosed] = [new MemoryDisk(cluster.disks[0]), new MemoryDisk(spare.disk)];
    await stop();
    spare.disk = unclosed;
    await start(disk, spare);
    return disk;
  };
  const restored = async (from = spare.disk) => {
    const disk = new MemoryDisk();
    await restoreFromSpare({ spare: new MemoryDisk(from), disk, random: new CountingRandom() });
    return disk;
  };
  const reports = () => cluster.superNode.events.filter(({ kind }) => kind === "records.restored");
  return { cluster, spare, client: new LargeClient(cluster), wait, stop, start, kill, restored, reports };
}

function garble(disk: MemoryDisk, path: string): MemoryDisk {
  void disk.commit([{ table: disk.table("records"), key: recordKey(owner.bucket, path).bytes, value: noise(200, 2) }]);
  return disk;
}

/** Leaves no key behind, so only a comparison with the spare finds the record. */
function loseRecord(disk: MemoryDisk, path: string): MemoryDisk {
  void disk.commit([
    { table: disk.table("records"), key: recordKey(owner.bucket, path).bytes, value: undefined },
    ...new LostRanges(disk).add([{ start: Buffer.alloc(0), end: undefined }], [owner.bucket]),
  ]);
  return disk;
}

function found(kind: FoundStore["kind"], disk = new MemoryDisk()): FoundStore {
  const table = (name: string) => {
    const { rows } = disk.table(name);
    return { rows: () => rows, get: (key: Uint8Array) => rows.find((row) => row.key.equals(key))?.value, lost: [] };
  };
  return {
    directory: kind,
    home: "",
    kind,
    tables: { table, commits: disk.commits, areCommitsLost: false, damage: [] },
  };
}

export const stories: Readonly<Record<string, () => Promise<void>>> = {
  "the spare follows large files, in one commit for many": () =>
    onCluster(1, async ({ cluster, spare, client, wait }) => {
      const commits = spare.disk?.commits ?? 0;
      for (const [at, path] of ["deleted", "kept", "now small"].entries()) await client.write(path, at + 1, bytes);
      await cluster.files(0).put("small", "x");
      await wait();
      assert.deepEqual(spare.paths, ["deleted", "kept", "now small"], "large files are not in the spare");
      assert.equal(spare.disk?.commits, commits + 1);
      await cluster.files(0).delete("deleted");
      await cluster.files(0).put("now small", "x");
      await wait();
      assert.deepEqual(spare.paths, ["kept"], "what is gone is still in the spare");
    }),

  "a deleted bucket leaves the spare, and no other bucket is read": () =>
    onCluster(1, async ({ cluster, spare, client, wait }) => {
      const other = { ...filesBucket, readQuorum: 1, writeQuorum: 1, id: owner.bucket + 1, name: "other" };
      cluster.superNode.publish({ buckets: [...cluster.superNode.cluster.buckets, other] });
      await wait();
      for (let at = 0; at < 50; at += 1) await cluster.files(0).put(`small-${at}`, "x", { bucket: "other" });
      await client.write("a", 1, bytes);
      await wait(10);
      // The store keeps a damaged row, so no change of it tells the spare.
      const records = garble(cluster.disks[0], "a").table("records");
      records.scannedRows = 0;
      const tombstones = { buckets: [{ first: owner.bucket, last: owner.bucket }], certificates: [] };
      cluster.superNode.publish({ buckets: [other], tombstones });
      await wait();
      assert.deepEqual(spare.paths, []);
      assert.ok(records.scannedRows < 10, "the records were scanned");
    }),

  "a node that has replicas keeps no spare": () =>
    onCluster(3, async ({ spare, client, wait }) => {
      await client.write("a", 1, bytes);
      await wait();
      assert.equal(spare.exists(), false, "there is a spare");
    }),

  "what a release without a spare has changed is filled in": () =>
    onCluster(1, async ({ cluster, spare, client, stop, start }) => {
      await client.write("deleted", 1, bytes);
      await start(await stop());
      await cluster.files(0).delete("deleted");
      await client.write("new", 2, bytes);
      await start(await stop(), spare);
      assert.deepEqual(spare.paths, ["new"], "the spare is out of date");
    }),

  "after a kill, the spare catches up without a comparison": () =>
    onCluster(1, async ({ cluster, spare, client, wait, kill }) => {
      for (let at = 0; at < 50; at += 1) await cluster.files(0).put(`small-${at}`, "x");
      await client.write("deleted", 1, bytes);
      await wait();
      await cluster.files(0).delete("deleted");
      await client.write("new", 2, bytes);
      assert.deepEqual(spare.paths, ["deleted"]);
      const disk = await kill();
      assert.deepEqual(spare.paths, ["new"], "the spare is out of date");
      assert.ok(disk.table("records").scannedRows < 10, "the records were scanned");
    }),

  "after a kill, the log does not stand for a run that the spare has missed": () =>
    onCluster(1, async ({ spare, client, stop, start }) => {
      const unclosed = new MemoryDisk(spare.disk);
      await start(await stop());
      await client.write("new", 1, bytes);
      spare.disk = unclosed;
      await start(await stop(), spare);
      assert.deepEqual(spare.paths, ["new"], "the spare is out of date");
    }),

  "a comparison goes on where a kill has interrupted it": () =>
    onCluster(1, async ({ cluster, spare, client, stop, start, kill }) => {
      await start(await stop());
      for (let at = 0; at < 50; at += 1) await cluster.files(0).put(`small-${at}`, "x");
      await client.write("very last", 1, bytes);
      const slow = await stop();
      const records = slow.table("records");
      records.onScanned = () => cluster.clock.block(100);
      await cluster.startNode(0, slow, { spareDirectory: spare });
      await turnUntil(() => records.scannedRows >= 40);
      const disk = await kill();
      assert.deepEqual(spare.paths, ["very last"], "the spare is out of date");
      assert.ok(disk.table("records").scannedRows < 35, "the comparison began again");
    }),

  "a step of a comparison reads no further in the spare than in the store": () =>
    onCluster(1, async ({ cluster, spare, client, stop, start, wait }) => {
      await start(await stop(), spare);
      for (let at = 0; at < 50; at += 1) await cluster.files(0).put(`small-${at}`, "x");
      await client.write("very last", 1, bytes);
      await wait();
      // A run without the spare makes a comparison due.
      await start(await stop());
      const slow = await stop();
      slow.table("records").onScanned = () => cluster.clock.block(8);
      await cluster.startNode(0, slow, { spareDirectory: spare });
      await wait(10);
      const { scannedRows = 0 } = spare.disk?.table("records") ?? {};
      assert.ok(scannedRows > 0 && scannedRows < 10, `the spare's row was scanned ${scannedRows} times`);
    }),

  "a spare that cannot be written stops no write, and catches up": () =>
    onCluster(1, async ({ spare, client, wait }) => {
      spare.isFull = true;
      spare.disk?.fail();
      await client.write("a", 1, bytes);
      await wait();
      await client.write("b", 2, bytes);
      spare.isFull = false;
      await wait(10);
      assert.deepEqual(spare.paths, ["a", "b"], "the spare is out of date");
    }),

  "the spare of another store is set aside, not emptied": () =>
    onCluster(1, async ({ spare, client, stop, start }) => {
      await client.write("a", 1, bytes);
      const disk = await stop();
      const foreign = (spare.disk = new MemoryDisk(spare.disk));
      await foreign.commit([stateWrite(foreign, { store: "another", ceiling: 0 })]);
      await start(disk, spare);
      assert.equal(spare.setAsideCount, 1, "it was not set aside");
    }),

  "a restored store serves a paged manifest, repeats no version, and calls no lost file absent": () =>
    onCluster(1, async ({ cluster, spare, client, wait, stop, start, restored }) => {
      await client.upload("paged", 1, bytes);
      const inner = encodeManifest({ extents: [extentOf(1, bytes)], hashState: new Uint8Array(100) });
      await client.upload("paged", 1, inner, { chunkBytes: 100, first: firstPageIndex });
      const pages = { ...extentOf(1, inner, 100), first: firstPageIndex };
      await client.put("paged", 1, { pages }, { size: bytes.length, bytes });
      await client.write("a", 2, bytes);
      await cluster.files(0).put("small", "x");
      await wait();
      const lagging = new MemoryDisk(spare.disk);
      let lostVersion = 0;
      for (let count = 0; count < 100; count += 1)
        lostVersion = (await cluster.files(0).put("a", `${count}`)).file?.version ?? 0;
      await stop();
      spare.disk = lagging;
      await start(await restored(), spare);
      assert.deepEqual(await client.held(0, "paged", 1, 3), [0, 1, 2], "the chunks were not taken back");
      assertWhole(await client.read("a"));
      await assert.rejects(cluster.files(0).get("small"), { code: "corrupt" }, "a lost file reads as absent");
      const { file } = await cluster.files(0).put("a", "next");
      assert.ok((file?.version ?? 0) > lostVersion, "a version number was given out twice");
    }),

  "a damaged record is put back, and reported as certain if the spare was complete": () =>
    onCluster(1, async ({ spare, client, wait, stop, start, reports }) => {
      await client.write("a", 1, bytes);
      await start(garble(await stop(), "a"), spare);
      await client.get("a").catch(() => wait());
      assertWhole(await client.read("a").catch(String), "it was not put back");
      assert.doesNotMatch(reports()[0]?.message ?? "may be", /may be/);
    }),

  "the comparison after a rebuild is still owed after a kill": () =>
    onCluster(1, async ({ cluster, spare, client, stop, start }) => {
      await client.write("a", 1, bytes);
      const earlierEvents = [{ kind: "store.rebuilt", message: "rebuilt" }] as const;
      const disk = loseRecord(await stop(), "a");
      const killed = new Promise<readonly [MemoryDisk, MemoryDisk]>((resolve) => {
        spare.onCommit = () => resolve([new MemoryDisk(disk), new MemoryDisk(spare.disk)]);
      });
      await cluster.startNode(0, disk, { spareDirectory: spare, earlierEvents });
      await stop();
      const [store, unclosed] = await killed;
      spare.disk = unclosed;
      await start(store, spare);
      assert.equal(store.table("records").count(), 1, "it was not put back");
    }),

  "a comparison follows a mend whose start was killed before it opened the spare": () =>
    onCluster(1, async ({ spare, client, stop, start }) => {
      await client.write("a", 1, bytes);
      const disk = loseRecord(await stop(), "a");
      await disk.commit([new SealedTable(disk.table("node")).write(Buffer.from("summarized"), undefined)]);
      await start(disk, spare);
      assert.equal(disk.table("records").count(), 1, "it was not put back");
    }),

  "a comparison gives garbled neighbors their names back, and passes over a garbled key of the spare": () =>
    onCluster(1, async ({ spare, client, wait, stop, start }) => {
      for (const [at, path] of ["a", "b", "c"].entries()) await client.write(path, at + 1, bytes);
      await wait();
      const unclosed = new MemoryDisk(spare.disk);
      // A run without the spare makes the next one compare.
      await start(await stop());
      const disk = await stop();
      spare.disk = unclosed;
      for (const [path, store] of Object.entries({ a: disk, b: disk, c: unclosed })) {
        const [table, key] = [store.table("records"), recordKey(owner.bucket, path).bytes];
        await store.commit([
          { table, key: Buffer.from(`\0\0\0\0${path.toUpperCase()}`), value: table.get(key) },
          { table, key, value: undefined },
        ]);
      }
      await start(disk, spare);
      assert.deepEqual(spare.paths.slice(-3), ["a", "b", "c"], "the spare has lost a row");
      for (const path of ["a", "b"]) assertWhole(await client.read(path));
    }),

  "a record from a spare that may have lagged is reported as possibly old": () =>
    onCluster(1, async ({ spare, client, wait, stop, start, reports }) => {
      await client.write("a", 1, bytes);
      await wait();
      const lagging = new MemoryDisk(spare.disk);
      await client.write("a", 2, noise(140_000, 2));
      const disk = await stop();
      spare.disk = lagging;
      await start(garble(disk, "a"), spare);
      assertWhole(await client.read("a"));
      assert.match(reports()[0]?.message ?? "", /replaced or deleted after 2023-/, "it came back unannounced");
    }),

  "an older store gets the later records of its spare, and salvage takes them too": async () => {
    for (const isEarlierRun of [false, true]) {
      await onCluster(1, async ({ cluster, spare, client, wait, stop, start, reports }) => {
        await client.write("replaced", 1, bytes);
        await cluster.files(0).put("small", "x");
        const old = new MemoryDisk(cluster.disks[0]);
        if (isEarlierRun) await start(await stop(), spare);
        const later = noise(150_000, 2);
        await client.write("replaced", 2, later);
        await client.write("new", 3, later);
        await stop();

        const salvage = new FoundRecords([found("current", old), found("spare", spare.disk)], new Map());
        const sizeOf = (path: string) => salvage.newest(recordKey(owner.bucket, path).bytes)?.record.size;
        assert.deepEqual(["new", "replaced", "small"].map(sizeOf), [150_000, 150_000, 1], "salvage ignores the spare");
        assert.equal([...salvage.findings({ withVersions: false })][0]?.kind, "possibly old");

        await start(old, spare);
        await wait(10);
        for (const path of ["new", "replaced"])
          assertWhole(await client.read(path).catch(String), "a later file is lost", later);
        assert.equal((await cluster.files(0).get("small")).file?.size, 1);
        assert.deepEqual(spare.paths, ["new", "replaced"]);
        assert.match(reports()[0]?.message ?? "", /old copy.*: 2\./);
        await cluster.files(0).delete("new");
        await start(await stop(), spare);
        assert.deepEqual(spare.paths, ["replaced"], "the spare does not follow the store again");
      });
    }
  },

  "what an older store has written without its spare stays": () =>
    onCluster(1, async ({ cluster, spare, client, stop, start }) => {
      const old = new MemoryDisk(cluster.disks[0]);
      for (const number of [1, 2, 3, 4]) await client.write("a", number, bytes);
      await client.write("b", 5, bytes);
      await stop();
      await start(old);
      await cluster.files(0).put("a", "x");
      await start(await stop(), spare);
      assert.equal((await client.get("a")).file?.size, 1, "an acknowledged write was undone");
      assert.equal((await client.get("b")).file?.size, bytes.length);
    }),

  "a put that replaces a lost head keeps the version that the spare has": () =>
    onCluster(
      1,
      async ({ cluster, spare, client, wait, stop, start }) => {
        await client.write("a", 1, bytes);
        const disk = await stop();
        await disk.commit([
          { table: disk.table("records"), key: recordKey(owner.bucket, "a").bytes, value: undefined },
          ...new LostRanges(disk).add([{ start: wholeRange.start, end: undefined }], undefined),
        ]);
        // The spare is complete, so no comparison comes first.
        await start(disk, spare);
        await Promise.all([cluster.files(0).put("a", "x"), wait()]);
        assert.equal((await client.get("a")).file?.size, 1);
        assert.equal(spare.paths.length, 2, "the version is lost");
      },
      { ...filesBucket, versioning: Versioning.VERSIONING_ENABLED },
    ),

  "no record is restored where other nodes vote too": () =>
    onCluster(1, async ({ cluster, spare, client, stop, restored }) => {
      const paths = ["a", "b", "c", "d", "e", "f"];
      for (const [at, path] of paths.entries()) await client.write(path, at + 1, bytes);
      await stop();
      assert.equal(hasLostCommits(await restored()), false);
      const view = Cluster.decode(Cluster.encode(cluster.superNode.cluster).finish());
      const { layout } = ClusterView.of(view);
      const grown = filePartition(layout, owner.bucket, "a");
      view.layout?.partitions[grown]?.nodes.push(2, 3);
      const growing = new MemoryDisk(spare.disk);
      const node = new SealedTable(growing.table("node"));
      await growing.commit([node.write(Buffer.from("cluster"), Cluster.encode(view).finish())]);
      const disk = await restored(growing);
      const alone = paths.filter((path) => filePartition(layout, owner.bucket, path) !== grown);
      assert.deepEqual(
        disk.table("records").rows.map(({ key }) => pathOfKey(key)),
        alone,
        "a forgotten vote is back",
      );
      assert.ok(alone.length > 0 && hasLostCommits(disk), "the store does not count as one that went back");
    }),
};
