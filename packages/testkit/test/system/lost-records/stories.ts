/** What becomes of files whose only records are lost (PROTOCOL.md, "Lost records"). */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { partitionOf } from "@quorumfs/core";
import { planRebuild, recordKey, unprovenWrite } from "@quorumfs/test-support/datanode-internals";
import { all, large, play } from "../recovery/disaster.js";
import { acceptLoss, lose } from "./lose.js";
import { walkStories } from "./walk-stories.js";

const dataNode = { tombstoneGraceMs: 1000, uploadLeaseMs: 4000, retireAfterMs: 1000, quarantineMs: 2000 };
const codeOf = (call: Promise<unknown>) => call.then(() => "ok").catch((error) => error.code);

/** What a reader of a damaged store would find on a volume, if `lost` were the gaps in its tables. */
function damagedStoreOn(volume, lost = {}) {
  const table = (name: string) => ({
    get: (key) => volume.rows(name).get(key),
    rows: () => volume.rows(name).range({ start: Buffer.of(0) }),
    lost: lost[name] ?? [],
  });
  const nothing = () => ({ get: () => undefined, rows: () => [], lost: [] });
  return {
    tableNames: [],
    table,
    unproven: nothing,
    unreplayed: nothing,
    areCommitsLost: false,
    commits: volume.commits,
    damage: [],
  };
}

/** Plays a story on a single node that has lost `box/lost`, and knows only that it lay between two other files. */
function afterLoss(story): Promise<void> {
  return play({ nodes: 1, replicas: 1, partitions: 1, dataNode }, async (disaster) => {
    await disaster.fs.buckets.create("box");
    for (const name of ["a", "z"]) await disaster.fs.put(`box/${name}`, name);
    const { file } = await disaster.fs.put("box/lost", large("lost"));
    await lose(disaster, ["b", "y"]);
    const { volume } = disaster.node(1);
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

/** Plays a story on the node that has the only record of `files/plan`. Keys are in Latin-1. */
function withOnlyRecord(nodes: number, story): Promise<void> {
  return play({ nodes, replicas: 1, partitions: 2, dataNode }, async (disaster) => {
    const { fs, world } = disaster;
    const { id } = await fs.buckets.info("files");
    await fs.put("files/plan", "plan");
    await world.sleep(2000);
    const keyOf = (path: string) => recordKey(id, path).bytes.toString("latin1");
    const rowOn = ({ volume }) => volume.rows("records").get(recordKey(id, "plan").bytes);
    const holder = disaster.cluster.dataNodes.findIndex(rowOn) + 1;
    const node = disaster.node(holder);
    const row = Buffer.from(rowOn(node));
    const other = [..."abcdefgh"].find((path) => partitionOf(id, path, 2) !== partitionOf(id, "plan", 2));
    const damage = async ({ key = keyOf("plan"), value = row, ledgerKey = "" }) => {
      await node.stop();
      node.volume.rows("records").set(keyOf("plan"), undefined);
      node.volume.rows("records").set(key, value);
      if (ledgerKey) node.volume.rows("damaged").set(`r${ledgerKey}`, Buffer.alloc(0));
      await disaster.restart(holder);
    };
    await story({ disaster, fs, row, keyOf, otherPartitionsKey: keyOf(other), damage });
  });
}

function isReported(nodes: number, damageOf, kind = "missing"): Promise<void> {
  return withOnlyRecord(nodes, async ({ disaster, fs, damage, ...record }) => {
    await damage(damageOf(record));
    assert.deepEqual(Object.values(await disaster.report()), [kind], "it is unreported");
    await disaster.world.sleep(2000);
    await fs.recovery.finish();
    assert.deepEqual(await disaster.report(), {});
  });
}

/** Plays a story on a node whose only record of `files/plan` is unproven. */
function withUnprovenRecord(story): Promise<void> {
  return withOnlyRecord(1, async ({ disaster, fs, row, keyOf, damage }) => {
    const { table, key } = unprovenWrite(
      { table: (name) => ({ name }) },
      { key: Buffer.from(keyOf("plan"), "latin1"), value: row },
    );
    disaster.node(1).volume.rows(table.name).set(key.toString("latin1"), row);
    await damage({ value: Buffer.alloc(0) });
    assert.deepEqual(await disaster.report(), { "files/plan": "possibly_old" }, "it is unreported");
    assert.equal(await disaster.read("files/plan"), "corrupt");
    await disaster.world.sleep(2000);
    const unprovenRows = () => disaster.node(1).volume.rows(table.name);
    await story({
      disaster,
      fs,
      unprovenRows,
      keepAgain: () => unprovenRows().set(key.toString("latin1"), row),
      damage,
    });
  });
}

/** Plays a story on two replicas that have both lost a range, and on which `box/plan` is unproven. */
function withUnprovenPair(story): Promise<void> {
  return play({ nodes: 2, replicas: 2, partitions: 1, dataNode }, async (disaster) => {
    const { fs, world } = disaster;
    const { bytes } = recordKey((await fs.buckets.create("box")).id, "plan");
    await fs.put("box/plan", "plan");
    for (const node of [1, 2]) await lose(disaster, ["b", "c"], { node });
    for (const node of disaster.cluster.dataNodes) {
      await node.stop();
      const value = Buffer.from(node.volume.rows("records").get(bytes));
      const { table, key } = unprovenWrite({ table: (name) => ({ name }) }, { key: bytes, value });
      node.volume.rows(table.name).set(key.toString("latin1"), value);
      node.volume.rows("records").set(bytes.toString("latin1"), Buffer.alloc(0));
    }
    await disaster.restart(1, 2);
    await world.sleep(3000);
    await story({ disaster, fs });
  });
}

export const stories = {
  ...walkStories,

  "an unproven record comes back when the loss is accepted": () =>
    withUnprovenRecord(async ({ disaster, fs }) => {
      await fs.recovery.finish();
      assert.equal(await disaster.read("files/plan"), "plan", "it is gone");
    }),

  "an unproven record stays away if the operator declines it": () =>
    withUnprovenRecord(async ({ disaster, fs }) => {
      await fs.recovery.finish({ dropUnproven: true });
      assert.equal(await disaster.read("files/plan"), "not_found", "it is there again");
    }),

  "later damage does not bring back an unproven file that was deleted": () =>
    withUnprovenRecord(async ({ disaster, fs, damage }) => {
      await fs.delete("files/plan");
      await damage({ value: Buffer.alloc(0) });
      await disaster.report();
      await acceptLoss(disaster);
      assert.equal(await disaster.read("files/plan"), "not_found", "it is there again");
    }),

  "a start drops the unproven records of files that have changed": () =>
    withUnprovenRecord(async ({ disaster, fs, unprovenRows, keepAgain }) => {
      await fs.put("files/plan", "new");
      await disaster.node(1).stop();
      keepAgain();
      await disaster.restart(1);
      await disaster.world.sleep(2000);
      assert.equal(unprovenRows().size, 0, "it is there again");
    }),

  "a deleted file that an older version brings back is named": () =>
    play({ nodes: 1, replicas: 1, partitions: 1, dataNode }, async (disaster) => {
      const { fs, world } = disaster;
      await fs.buckets.create("box", { versioning: "enabled" });
      for (const name of ["a", "deleted", "only", "revived"]) await fs.put(`box/${name}`, name);
      for (const name of ["a", "deleted", "revived"]) await fs.delete(`box/${name}`);
      // Its newest surviving version is a delete marker.
      await fs.put("box/revived", "again");
      await lose(disaster, ["b", "y"]);
      await world.sleep(3000);
      const reported = (await all(fs.recovery.report())).filter((loss) => loss.hasOlderVersion);
      const named = [];
      await fs.recovery.finish({ onOlderVersion: (loss) => void named.push(loss) });
      const names = (files) => files.map(({ name }) => name);
      assert.deepEqual(names(await all(fs.list("box"))), ["box/deleted"]);
      assert.deepEqual([names(reported), names(named)], [["box/deleted"], ["box/deleted"]], "it is unreported");
    }),

  "a file that is unproven on all replicas is not given up unasked": () =>
    withUnprovenPair(async ({ fs }) => {
      assert.equal(await codeOf(fs.recovery.finish()), "precondition_failed", "it is gone");
      const { value } = await fs.recovery.report().next();
      assert.deepEqual([value.name, value.isUnproven], ["box/plan", true]);
      await fs.recovery.finish({ dropUnproven: true });
    }),

  "a file that is unproven on all replicas comes back from one of them alone": () =>
    withUnprovenPair(async ({ disaster, fs }) => {
      await codeOf(fs.recovery.finish());
      await disaster.kill(2);
      await disaster.recover(2);
      await acceptLoss(disaster);
      assert.equal(await disaster.read("box/plan"), "plan", "it is gone");
      await disaster.untilLayoutSettled();
    }),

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

  "an unreadable record is not reported as absent": () =>
    withOnlyRecord(1, async ({ disaster, row, damage }) => {
      await damage({ value: row.fill(0xff, 20, 24) });
      assert.equal(await disaster.read("files/plan"), "corrupt", "it reads as absent");
    }),

  "lost content is reported": () => isReported(1, ({ row }) => ({ value: row.fill(0, row.length - 1) }), "unreadable"),

  "a record of an unknown bucket is reported": () => isReported(1, () => ({ key: "\0\0ZZplan" })),

  "a record under a name of another node is reported": () =>
    isReported(2, ({ otherPartitionsKey }) => ({ key: otherPartitionsKey })),

  "a record whose key is not UTF-8 is reported": () => isReported(1, ({ keyOf }) => ({ key: `${keyOf("pla")}\xff` })),

  "the scrub gives a record its key back after a flipped bit has made its bucket 0": () =>
    withOnlyRecord(1, async ({ disaster, fs, damage }) => {
      await damage({ key: "\0\0\0\0plan" });
      await fs.scrub.start();
      await disaster.world.sleep(5000);
      assert.equal(await disaster.read("files/plan"), "plan", "it is gone");
    }),

  "a stray stays lost, also if release 0.4.0 has noted it by name": () =>
    withOnlyRecord(1, async ({ disaster, fs, keyOf, damage }) => {
      await damage({ key: `${keyOf("pla")}\xff`, ledgerKey: keyOf("pla\ufffd") });
      await disaster.world.sleep(3000);
      assert.equal((await fs.nodes())[0].load.damage.lost, 1, "it is unreported");
    }),

  "a stray in bucket 0 holds up a drain until the loss is accepted": () =>
    withOnlyRecord(1, async ({ disaster, fs, damage }) => {
      await damage({ key: "\0\0\0\0PLAN" });
      await disaster.add(1);
      await fs.layout.drain(1);
      await disaster.world.sleep(15_000);
      assert.deepEqual(await disaster.report(), { "#0/PLAN": "missing" }, "it is unreported");
      await fs.recovery.finish();
      await disaster.untilLayoutSettled();
    }),

  "a record whose key is damaged after a handover is not dropped with that partition": () =>
    play({ nodes: 1, replicas: 1, partitions: 2, dataNode }, async (disaster) => {
      const { fs, world } = disaster;
      for (const letter of "abcdefgh") await fs.put(`files/${letter.repeat(3)}`, letter);
      const recordsOn = (id: number) => disaster.node(id).volume.rows("records");
      await disaster.add(1);
      await fs.layout.apply();
      // The second node copies records only after the first has listed them all.
      while (recordsOn(2).size === 0) await world.sleep(1);
      // So that the first does not learn yet that the partition has moved.
      const heal = disaster.separate(disaster.cluster.superNode, disaster.node(1));
      await world.sleep(200);
      disaster.node(1).kill("killed");
      const partitionAt = (key: Buffer) => partitionOf(key.readUInt32BE(), key.toString("utf8", 4), 2);
      const moved = Buffer.from(recordsOn(2).keyAt(0), "latin1");
      const { key, value } = [...recordsOn(1).range({ start: Buffer.of(0) })].find(
        (row) => partitionAt(Buffer.from(row.key)) !== partitionAt(moved),
      );
      const garbled = [..."stuvwxyz"]
        .map((letter) => Buffer.from(key).fill(letter, 4))
        .find((each) => partitionAt(each) === partitionAt(moved));
      recordsOn(1).set(Buffer.from(key).toString("latin1"), undefined);
      recordsOn(1).set(garbled.toString("latin1"), value);
      assert(recordsOn(1).get(moved), "the partition was dropped too early for this story");
      heal();
      await disaster.restart(1);
      await disaster.untilLayoutSettled();
      await world.sleep(5000);
      assert.equal(recordsOn(1).get(moved), undefined);
      assert.equal((await fs.nodes())[0].load.damage.lost, 1, "it is unreported");
    }),

  "a replica that has lost records counts as an old copy": () =>
    countsAsOld(3, "records", (isOld) => assert(isOld, "it would vote again")),

  "a replica that has lost promises counts as an old copy": () =>
    countsAsOld(3, "promises", (isOld) => assert(isOld, "it would vote again")),

  "the only copy goes on after it has lost records": () =>
    countsAsOld(1, "records", (isOld) => assert(!isOld, "it is refused")),
};
