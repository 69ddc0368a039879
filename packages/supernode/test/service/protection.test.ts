import { afterEach, expect, test } from "@jest/globals";
import { schemeName } from "@quorumfs/core";
import { AdminServiceService as admin, BucketStoreChange } from "@quorumfs/proto";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

afterEach(() => fixture.stop());

/** Starts a machine for each letter, which names its zone. */
async function begin(zones: string, config = {}) {
  fixture = new Fixture({ initialNodes: zones.length, partitions: 32, ...config });
  await fixture.start();
  for (const [index, zone] of [...zones].entries()) {
    await Object.assign(fixture.newNode(), { says: { machine: `m${index}`, zone } }).start();
  }
  await fixture.clock.advance(600);
}

const plan = (goal) => fixture.channel.unary(admin.planProtection, { goal }, {});
const protect = (goal) => fixture.channel.unary(admin.setProtection, { goal, baseLayout: 0 }, {});
const setStore = (name, change) =>
  fixture.channel.unary(admin.setBucketStore, { name, change: BucketStoreChange.fromPartial(change) }, {});
const schemeOf = ({ store }) => (store?.scheme ? schemeName(store.scheme) : "copies");
const schemes = async () =>
  Object.fromEntries((await fixture.cluster()).buckets.map((bucket) => [bucket.name, schemeOf(bucket)]));

test.each([
  ["aaaaaa", "3+2", 0],
  ["aabbcc", "3+2", 1],
  ["aaaabc", "3+2", 0],
  ["aaabbcc", "4+2", 1],
  ["aaaabbbb", "4+2", 0],
  ["aaaabbbbcccc", "6+3", 1],
  ["aaaaabbbbbcc", "4+2", 1],
  ["abc".repeat(17), "8+4", 1],
])("a new cluster in the zones %s gets %s, and survives two machines or %i zone", async (machines, scheme, zones) => {
  await begin(machines, { survives: 2 });
  await fixture.createBucket("more");
  expect(await schemes()).toEqual({ files: scheme, more: scheme });
  const [{ protection }] = (await fixture.channel.unary(admin.getStatus, {}, {})).schemes.uses;
  expect(protection.cost).toBeLessThanOrEqual(1.7);
  expect(protection.records).toMatchObject({ machines: 2, zones });
  expect(protection.content.machines).toBeGreaterThanOrEqual(2);
  expect(protection.content.zones).toBeGreaterThanOrEqual(zones);
});

test("four machines with four disks each get the parity that N = 4 cannot match, and survive a machine", async () => {
  fixture = new Fixture({ initialNodes: 4, partitions: 32, replicas: 4, survives: 4, isSurvivesImplied: true });
  await fixture.start();
  for (let index = 0; index < 16; index += 1) {
    const says = { machine: `m${index % 4}`, processes: 4, disk: `/mnt/${index}` };
    await Object.assign(fixture.newNode(), { says }).start();
  }
  await fixture.clock.advance(600);
  const [{ protection }] = (await fixture.channel.unary(admin.getStatus, {}, {})).schemes.uses;
  expect(protection).toMatchObject({ scheme: "8+4", content: { disks: 4, machines: 1 }, records: { machines: 1 } });
});

test("the setting does not change a cluster that exists", async () => {
  await begin("aabbcc");
  await fixture.restart({ survives: 2 });
  await fixture.reconnect();
  expect(await fixture.createBucket("more")).toMatchObject({ store: undefined, writeQuorum: 2 });
  const asked = async () => (await fixture.channel.unary(admin.getStatus, {}, {})).askedToSurvive;
  expect(await asked()).toBe(2);
  await fixture.restart({ survives: 2, isSurvivesImplied: true });
  expect(await asked()).toBeUndefined();
});

test("the default survives a restart and the loss of the store, and so does its removal", async () => {
  await begin("aabbcc", { survives: 2 });
  await fixture.restart({ survives: 0 });
  expect((await fixture.cluster()).defaultStore).toEqual({ scheme: { data: 3, parity: 2 }, afterMs: 0, classes: [] });
  fixture.replaceDisk();
  await fixture.restart({ reseedFrom: fixture.nodes.map(({ address }) => address) });
  await fixture.reconnect();
  await fixture.clock.advance(600);
  expect(schemeOf(await fixture.createBucket("more"))).toBe("3+2");
  await protect({ scheme: "copies" });
  await fixture.restart({ reseedFrom: [] });
  expect((await fixture.cluster()).defaultStore).toBeUndefined();
  expect(await schemes()).toEqual({ files: "copies", more: "copies" });
});

test("a bucket that is created while a machine is down has shards on that machine too", async () => {
  await begin("aaabbcc", { survives: 2, hasFirstBucket: false });
  await fixture.node(1).kill();
  await fixture.clock.advance(5000);
  expect(schemeOf(await fixture.createBucket("more"))).toBe("4+2");
  expect((await fixture.cluster()).shardTables.tables[0].nodes).toContain(1);
});

test("a cluster that shrinks below its default still creates buckets, and is offered a scheme that fits", async () => {
  await begin("aaaaaaa", { survives: 2, hasFirstBucket: false });
  await fixture.apply({ 1: "leaving", 2: "leaving" });
  expect(schemeOf(await fixture.createBucket("more"))).toBe("4+2");
  expect(new Set((await fixture.cluster()).shardTables.tables[0].nodes)).toEqual(new Set([3, 4, 5, 6, 7]));
  expect(await plan({})).toMatchObject({ after: { scheme: "3+2" }, layout: { replicas: 5 }, buckets: ["more"] });
});

test("a goal sets N and the default, and converts only the buckets that follow the default", async () => {
  await begin("aaaabbbbcccc");
  await fixture.createBucket("own");
  await setStore("own", { scheme: "2+1" });
  const goal = { machines: 2, zones: 1 };
  expect(await plan(goal)).toMatchObject({
    before: { cost: 3 },
    after: { scheme: "6+3", cost: 1.5, records: goal, content: { machines: 3, zones: 1 } },
    layout: { replicas: 5 },
    buckets: ["files"],
    warnings: [expect.stringContaining("bucket own survives less"), expect.stringContaining("with 1 SuperNode,")],
  });
  expect(await schemes()).toEqual({ files: "copies", own: "2+1" });

  await protect(goal);
  expect((await fixture.cluster()).layout.replicas).toBe(5);
  await fixture.createBucket("more");
  expect(await schemes()).toEqual({ files: "6+3", more: "6+3", own: "2+1" });
  // What is left out stays, so the zone does.
  await expect(plan({ scheme: "10+2" })).rejects.toThrow("10+2 would not survive losing 2 machines or 1 zone");
  await protect({ zones: 0, scheme: "10+2" });
  expect(await schemes()).toEqual({ files: "10+2", more: "10+2", own: "2+1" });
  await setStore("own", { scheme: "default" });
  expect(await schemes()).toMatchObject({ own: "10+2" });
});

test.each([
  ["aaaa", { machines: 2 }, "surviving 2 machines takes N = 5: every file needs 5 machines"],
  ["aaabbb", { zones: 1 }, /takes at least 3 zones.* a with 3 machines, b with 3 machines/],
  ["aaaabc", { machines: 2, zones: 1 }, /most of a record's 5 copies.* b with 1 machine,/],
  ["aaa", { machines: 0 }, "name at least one failure"],
  ["aaa", { machines: 8 }, "at most 7 machines"],
  ["aaa", { machines: 1, scheme: "4+2" }, "4+2 needs 6 DataNodes"],
])("in the zones %s, the goal %j is refused, and changes nothing", async (zones, goal, message) => {
  await begin(zones);
  const { revision } = await fixture.cluster();
  await expect(protect(goal)).rejects.toThrow(message);
  expect(await fixture.cluster()).toMatchObject({ revision });
});
