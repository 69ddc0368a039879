/** What becomes of files whose only records are lost (PROTOCOL.md, "Lost records"). */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { LostRanges, planRebuild, recordKey } from "@quorumfs/test-support/datanode-internals";
import { all, large, play } from "../recovery/disaster.js";

const dataNode = { tombstoneGraceMs: 1000, uploadLeaseMs: 4000, retireAfterMs: 1000, quarantineMs: 2000 };
const codeOf = (call: Promise<unknown>) => call.then(() => "ok").catch((error) => error.code);

/** What a reader of a damaged store would find on a volume, if `lost` were the gaps in its tables. */
function damagedStoreOn(volume, lost = {}) {
  const table = (name: string) => ({
    get: (key) => volume.rows(name).get(key),
    rows: () => volume.rows(name).range({ start: Buffer.of(0) }),
    lost: lost[name] ?? [],
  });
  return { tableNames: [], table, areCommitsLost: false, commits: volume.commits, damage: [] };
}

/** Plays a story on a single node that has lost `box/lost`, and knows only that it lay between two other files. */
function afterLoss(story): Promise<void> {
  return play({ nodes: 1, replicas: 1, partitions: 1, dataNode }, async (disaster) => {
    const { id } = await disaster.fs.buckets.create("box");
    for (const name of ["a", "z"]) await disaster.fs.put(`box/${name}`, name);
    const { file } = await disaster.fs.put("box/lost", large("lost"));
    await disaster.world.sleep(2000);
    await disaster.node(1).stop();
    const { volume } = disaster.node(1);
    const keyOf = (path: string) => recordKey(id, path).bytes;
    const disk = { table: (name) => ({ name, range: (range) => volume.rows(name).range(range) }) };
    const writes = new LostRanges(disk).add([{ start: keyOf("b"), end: keyOf("y") }], [id]);
    for (const { table, key, value } of [...writes, { table: { name: "records" }, key: keyOf("lost") }])
      volume.rows(table.name).set(Buffer.from(key).toString("latin1"), value);
    await disaster.restart(1);
    // A client that knows the lost version would itself ask for a higher one.
    await disaster.connect();
    await story({ disaster, fs: disaster.fs, volume, lostVersion: file.version });
  });
}

/** Whether the store of node 1 counts as an old copy once it has lost a range of this table. */
function countsAsOld(replicas: number, table: string, check: (isOld: boolean) => void): Promise<void> {
  return play({ nodes: replicas, replicas, partitions: 1 }, async (disaster) => {
    await disaster.fs.buckets.create("box");
    await disaster.fs.put("box/a", "a");
    await disaster.world.sleep(1000);
    const lost = { [table]: [{ start: Buffer.of(0), end: undefined }] };
    check(planRebuild(damagedStoreOn(disaster.node(1).volume, lost), undefined).areCommitsLost);
  });
}

/** Two replicas, of which the second has a damaged record of `box/a`, and the first may have an old one or none. */
function pairAfterDamage({ writeQuorum = 2, first = "newest" }, check: (content: string) => void): Promise<void> {
  return play({ nodes: 2, replicas: 2, partitions: 1, dataNode }, async (disaster) => {
    const { id } = await disaster.fs.buckets.create("box", { readQuorum: 2, writeQuorum });
    const { bytes } = recordKey(id, "a");
    const key = Buffer.from(bytes).toString("latin1");
    await disaster.fs.put("box/a", "old");
    await disaster.world.sleep(2000);
    const rows = { old: Buffer.from(disaster.node(1).volume.rows("records").get(bytes)), none: undefined };
    await disaster.fs.put("box/a", "a");
    await disaster.world.sleep(2000);
    for (const node of [1, 2]) await disaster.node(node).stop();
    if (first in rows) disaster.node(1).volume.rows("records").set(key, rows[first]);
    disaster.node(2).volume.rows("records").set(key, Buffer.alloc(0));
    await Promise.all([1, 2].map((node) => disaster.restart(node)));
    await disaster.read("box/a");
    await disaster.world.sleep(30_000);
    check(await disaster.read("box/a"));
  });
}

export const stories = {
  "one of two replicas gets a damaged record back from the other": () =>
    pairAfterDamage({}, (content) => assert.equal(content, "a", "it is refused")),

  "one of two replicas is not trusted where the other may have voted alone": () =>
    pairAfterDamage({ writeQuorum: 1, first: "old" }, (content) => assert.notEqual(content, "old", "it is old again")),

  "a file that both of two replicas have lost is not reported as absent": () =>
    pairAfterDamage({ first: "none" }, (content) => assert.notEqual(content, "not_found", "it reads as absent")),

  "a lost file is not reported as absent": () =>
    afterLoss(async ({ disaster }) => {
      assert.equal(await disaster.read("box/lost"), "corrupt", "it reads as absent");
      assert.equal(await disaster.read("box/zz"), "not_found");
    }),

  "a listing does not pass over a lost file": () =>
    afterLoss(async ({ fs }) => {
      assert.equal(await codeOf(all(fs.list("box"))), "corrupt", "it is listed as absent");
    }),

  "only a write without a condition replaces a lost file": () =>
    afterLoss(async ({ disaster, fs }) => {
      assert.equal(await codeOf(fs.put("box/lost", "x", { ifAbsent: true })), "corrupt", "it counts as absent");
      await fs.put("box/lost", "new");
      assert.equal(await disaster.read("box/lost"), "new");
    }),

  "a lost file that was deleted stays deleted": () =>
    afterLoss(async ({ disaster, fs }) => {
      await fs.delete("box/lost");
      await disaster.world.sleep(10_000);
      await disaster.node(1).stop();
      await disaster.restart(1);
      assert.equal(await disaster.read("box/lost"), "not_found", "it is lost again");
    }),

  "the chunks of a lost file stay": () =>
    afterLoss(async ({ disaster, fs, volume }) => {
      await fs.scrub.start();
      await disaster.world.sleep(30_000);
      assert.equal(volume.files.size, 1, "its chunk is gone");
    }),

  "a bucket that may have lost files is not deleted until the loss is accepted": () =>
    afterLoss(async ({ disaster, fs }) => {
      for (const name of ["a", "z"]) await fs.delete(`box/${name}`);
      assert.equal(await codeOf(fs.buckets.delete("box")), "precondition_failed", "the bucket is gone");
      await fs.recovery.finish();
      await disaster.world.sleep(1000);
      await fs.buckets.delete("box");
    }),

  "no other node takes the records over until the loss is accepted": () =>
    afterLoss(async ({ disaster, fs }) => {
      await disaster.add(1);
      await fs.layout.drain(1);
      await disaster.world.sleep(30_000);
      assert.equal(await disaster.read("box/lost"), "corrupt", "it has moved as absent");
      await fs.recovery.finish();
      await disaster.untilLayoutSettled();
      assert.equal(await disaster.read("box/a"), "a");
    }),

  "no later file gets the version of a lost one": () =>
    afterLoss(async ({ fs, lostVersion }) => {
      await fs.recovery.finish();
      const { file } = await fs.put("box/lost", "x", { ifAbsent: true });
      assert(file.version > lostVersion, "its version is used again");
    }),

  "a replica that has lost records counts as an old copy": () =>
    countsAsOld(3, "records", (isOld) => assert(isOld, "it would vote again")),

  "a replica that has lost promises counts as an old copy": () =>
    countsAsOld(3, "promises", (isOld) => assert(isOld, "it would vote again")),

  "the only copy goes on after it has lost records": () =>
    countsAsOld(1, "records", (isOld) => assert(!isOld, "it is refused")),
};
