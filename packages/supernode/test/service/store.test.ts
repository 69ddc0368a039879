import { afterEach, expect, test } from "@jest/globals";
import { AdminServiceService as admin, BucketStoreChange, CreateBucketRequest, NodeRole } from "@quorumfs/proto";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

afterEach(() => fixture.stop());

/** Starts a DataNode for each letter, which names its machine. */
async function begin(machines: string, config = {}) {
  fixture = new Fixture({ initialNodes: new Set(machines).size, ...config });
  await fixture.start();
  for (const machine of machines) await Object.assign(fixture.newNode(), { says: { machine } }).start();
  await fixture.clock.advance(600);
}

const request = (change) => ({ name: "files", change: BucketStoreChange.fromPartial(change) });
const set = (change) => fixture.channel.unary(admin.setBucketStore, request(change), {});
const preview = (change) =>
  fixture.channel.unary(admin.planBucketStore, { ...request(change), readQuorum: 0, writeQuorum: 0 }, {});
const tables = async () => (await fixture.cluster()).shardTables?.tables;
const holders = ({ nodes }) => [...new Set(nodes)].sort().join(" ");

test("a scheme is published with its shard table, and survives a reseed", async () => {
  await begin("abc");
  const node = fixture.node(2);
  await set({ scheme: "default" });
  expect(await tables()).toBeUndefined();

  await set({ scheme: "2+1" });
  const store = BucketStoreChange.fromPartial({ afterMs: 0, classes: new Map([["ONEZONE_IA", "2x"]]) });
  await fixture.channel.unary(admin.createBucket, CreateBucketRequest.fromPartial({ name: "more", store }), {});
  await fixture.clock.advance(600);
  const { buckets, shardTables } = node.cluster;
  expect(buckets.map((bucket) => bucket.store)).toEqual([
    { scheme: { data: 2, parity: 1 }, afterMs: 3_600_000, classes: [] },
    { afterMs: 0, classes: [{ name: "ONEZONE_IA", scheme: { data: 1, parity: 1 } }] },
  ]);
  expect(shardTables.tables.map(({ nodes }) => nodes.length)).toEqual([3072, 2048]);

  fixture.replaceDisk();
  await fixture.restart({ reseedFrom: fixture.nodes.map(({ address }) => address) });
  await fixture.restart();
  expect(await fixture.cluster()).toMatchObject({ buckets, shardTables });
});

test("a scheme that does not fit is refused, and the error lists those that do", async () => {
  await begin("aabbcd");
  await expect(set({ scheme: "8+3" })).rejects.toThrow(
    "8+3 needs 11 DataNodes that hold files, and the cluster has 6; these would fit: 4+2, 3+2, 2+1, 2x",
  );
  await expect(set({ scheme: "5+1" })).rejects.toThrow("more than 1 shard of a chunk on one machine");
  await expect(set({ classes: new Map([["cold", "2+1"]]) })).rejects.toMatchObject({ code: "invalid_argument" });
  expect(await tables()).toBeUndefined();
});

test.each([
  [3, 1],
  [5, 2],
])("with N=%i and 4+2 on six machines, records survive the loss of %i machines", async (replicas, machines) => {
  await begin("abcdef", { replicas });
  const { before, after } = await preview({ scheme: "4+2" });
  expect(before).toMatchObject({ scheme: "default", cost: replicas });
  expect(after).toMatchObject({ cost: 1.5, usableBytes: 4000, content: { machines: 2 }, records: { machines } });
});

test("a node leaves only after it has seen the new tables and handed over its shards", async () => {
  await begin("abcd");
  await set({ scheme: "2x" });
  await set({ scheme: "2+1" });
  const node = fixture.node(4);
  node.load = { coding: { scanning: true } };
  await fixture.apply({ 4: "leaving" });
  expect((await tables()).map(holders)).toEqual(["1 2 3 4", "1 2 3"]);
  await fixture.clock.advance(15_000);
  expect((await fixture.change()).obstacles).toEqual(["DataNode 4 on d is still checking which shards it holds"]);

  node.load = { coding: { leavingBytes: 1 } };
  await fixture.clock.advance(1000);
  expect((await fixture.change()).obstacles).toEqual(["DataNode 4 on d still has shards to hand over"]);

  node.freeze();
  await set({ scheme: "2x" });
  expect((await tables()).map(holders)).toEqual(["1 2 3", "1 2 3"]);
  await fixture.clock.advance(100);
  const seen = node.cluster;
  node.cluster = { ...seen, revision: seen.revision - 1 };
  node.load = {};
  node.beat();
  await fixture.clock.advance(1000);
  expect((await fixture.change()).obstacles).toEqual(["DataNode 4 on d does not know the newest layout yet"]);

  node.cluster = seen;
  await fixture.clock.advance(1000);
  expect((await fixture.cluster()).formerNodes).toEqual([4]);
});

test("layout plans, the cluster's status and the metrics show when shards are at risk", async () => {
  await begin("abcde", { replicas: 5 });
  await set({ scheme: "3+2" });
  const warnings = async (nodes, role, replicas) => {
    const changes = nodes.map((node) => ({ node, role, replacedBy: 0 }));
    return (await fixture.channel.unary(admin.planLayout, { changes, replicas }, {})).plan.warnings.join("\n");
  };
  expect(await warnings([5], NodeRole.NODE_ROLE_LEAVING, 3)).toContain("the loss of 1 disk instead of 2");
  expect(await warnings([3, 4, 5], NodeRole.NODE_ROLE_LEAVING, 2)).toContain("too few machines for 3+2");

  await set({ scheme: "4+1" });
  for (const node of [4, 5]) await fixture.node(node).kill();
  for (const node of [1, 2]) fixture.node(node).load = { coding: { degraded: [{ spare: -1, chunks: 2 }] } };
  await fixture.clock.advance(5000);
  expect(await fixture.condition()).toBe(
    "1024 partitions have too few shards of 4+1: DataNodes 4, 5 on d, e are down; 4 chunks cannot be read, because too few shards are left",
  );
  expect(await warnings([4, 5], NodeRole.NODE_ROLE_LOST, 3)).toContain("may lose coded files for good");
  expect(await fixture.metrics.text()).toContain('quorumfs_supernode_degraded_chunks{spare="unreadable"} 4');
});

test("a dead node loses its shard slots, and gets its share again if it returns during the rebuild", async () => {
  await begin("abcd", { deadAfterMs: 8000 });
  await set({ scheme: "2+1" });
  for (const node of fixture.nodes) node.takesOver = false;
  await fixture.node(2).kill();
  await fixture.clock.advance(13_000);
  expect((await tables()).map(holders)).toEqual(["1 3 4"]);
  await fixture.node(2).start();
  await fixture.clock.advance(2000);
  expect((await tables()).map(holders)).toEqual(["1 2 3 4"]);
});
