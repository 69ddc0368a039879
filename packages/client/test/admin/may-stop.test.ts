import { expect, test } from "@jest/globals";
import { pause, QuorumError } from "@quorumfs/core";
import { Cluster, NodeState, SuperNodeServiceService, SyncState } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { checkQuorums } from "../../src/admin/health.js";
import { judgeStop, mayStopOf } from "../../src/admin/may-stop.js";
import { ClusterView } from "../../src/cluster/cluster-view.js";

const ids = [1, 2, 3, 4, 5, 6];
const groups = [
  [1, 2, 3],
  [1, 5, 6],
  [4, 2, 6],
  [4, 5, 3],
];
const inSync = { sync: { state: SyncState.SYNC_STATE_IN_SYNC }, coding: {} };
const down = { state: NodeState.NODE_STATE_DOWN };
const behind = { load: { sync: { state: SyncState.SYNC_STATE_CATCHING_UP, behindChunks: 1 } } };
const coding = (report: object) => ({ load: { ...inSync, coding: report } });
const photos = { id: 1, name: "photos", readQuorum: 2, writeQuorum: 2 };
const scheme = { data: 2, parity: 1 };
const coded = {
  buckets: [{ ...photos, store: { scheme } }],
  shardTables: { tables: [{ scheme, nodes: groups.flat() }] },
};

/** Six machines. Zone a has 1 and 4, b has 2 and 5, and c has 3 and 6. */
function clusterWith(nodes: Record<number, object> = {}, more = {}) {
  return Cluster.fromPartial({
    replicas: 3,
    layout: { number: 1, partitions: groups.map((group) => ({ nodes: group })) },
    buckets: [photos],
    nodes: ids.map((id) => ({
      ...{ id, address: `m${id}:7001`, zone: "cab"[id % 3], state: NodeState.NODE_STATE_UP, load: inSync },
      ...nodes[id],
    })),
    ...more,
  });
}

const voters = (...hosts: string[]) => hosts.map((host) => ({ address: `${host}:7000`, role: "voter", state: "up" }));

function risksOf(who: object, seen: object = {}) {
  const usual = { cluster: clusterWith(), superNodes: voters("m1", "m2", "m3"), answering: ids, settledForMs: 0 };
  return judgeStop({ ...usual, ...seen }, who).risks.map(({ to, isLasting }) => (isLasting ? `${to} for good` : to));
}

test("a healthy cluster can do without any machine or zone, but never without two replicas of a file", () => {
  for (const who of [{}, { machines: ["m1"] }, { machines: ["1", "M4"] }, { zone: "b" }])
    expect(risksOf(who)).toEqual([]);
  expect(risksOf({ machines: ["m5"], zone: "a" })).toEqual(["reads for good"]);
  for (const who of [{ machines: ["m1", "m9"] }, { zone: "" }]) expect(() => risksOf(who)).toThrow("no DataNode");
});

test.each([
  ["is down", { cluster: clusterWith({ 5: down }) }],
  ["has only just stopped", { answering: [1, 2, 3, 4, 6] }],
  ["is back but lacks a chunk", { cluster: clusterWith({ 5: behind }) }],
  ["has not reported yet", { cluster: clusterWith({ 5: { load: undefined } }) }],
])("while a node %s, only machines that share no files with it may stop", (_title, seen) => {
  for (const who of [{}, { zone: "a" }]) expect(risksOf(who, seen)).toEqual(["reads"]);
  expect(risksOf({ zone: "b" }, seen)).toEqual([]);
});

test("a node that waits for witnesses counts as stopped, and is marked as waiting", () => {
  const cluster = clusterWith({ 5: { ...down, wait: { awaited: "DataNode 6" } } });
  const { absent, risks } = judgeStop({ cluster, superNodes: [], answering: ids }, { machines: ["m1"] });
  expect(absent).toEqual([{ node: 5, state: "down", isWaiting: true }]);
  expect(risks).toMatchObject([{ to: "reads" }]);
});

test("shards that are missing count, also if the node that reports them is behind", () => {
  const load = { ...behind.load, coding: { degraded: [{ spare: 0, chunks: 1 }] } };
  expect(risksOf({ machines: ["m2"] }, { cluster: clusterWith({ 5: { load } }, coded) })).toEqual(["reads"]);
});

test("nothing may stop while a node has not checked its shards", () => {
  expect(risksOf({ zone: "b" }, { cluster: clusterWith({}, coded) })).toEqual([]);
  for (const node of [coding({ scanning: true }), { load: undefined }])
    expect(risksOf({ zone: "b" }, { cluster: clusterWith({ 5: node }, coded) })).toEqual(["reads"]);
});

test("a bucket that needs all replicas for writes can still be read", () => {
  const cluster = clusterWith({}, { buckets: [{ ...photos, readQuorum: 1, writeQuorum: 3 }] });
  expect(risksOf({ zone: "a" }, { cluster })).toEqual(["writes for good"]);
});

test("the voting SuperNodes must keep their majority, wherever those without a DataNode may run", () => {
  const withOneDown = [...voters("m1", "m2"), { ...voters("m3")[0], state: "down" }];
  const withSpare = [...voters("m1", "m4", "m2"), { ...voters("m3")[0], role: "spare" }];
  expect(risksOf({ zone: "a" }, { superNodes: withOneDown })).toEqual(["superNodes"]);
  expect(risksOf({ zone: "a" }, { superNodes: withSpare })).toEqual(["superNodes for good"]);
  expect(risksOf({ machines: ["m1"] }, { superNodes: voters("x", "y", "z") })).toEqual([]);
  expect(risksOf({ zone: "a" }, { superNodes: voters("x", "y", "z") })).toEqual(["superNodes for good"]);
});

const nodesAnswering = (answering: readonly number[]) => () => {
  const refuse = () => Promise.reject(new QuorumError({ code: "unavailable", message: "refused" }));
  return new Map(
    ids.map((id) => [id, { channel: { unary: answering.includes(id) ? async () => ({ fault: "" }) : refuse } }]),
  );
};

test("shards count as moving until the conversions from before the present layout are done", async () => {
  const clock = new VirtualClock();
  let cluster = clusterWith({ 5: coding({ convertingBytes: 1, backlogMs: 500 }) }, coded);
  const ask = async (method: unknown) =>
    method === SuperNodeServiceService.listSuperNodes ? { superNodes: [] } : { cluster };
  const mayStop = mayStopOf({ control: { ask }, nodes: nodesAnswering(ids), clock });
  const isYes = async () => (await clock.settle(mayStop({ zone: "a" }))).risks.length === 0;
  expect([await isYes(), await isYes(), await isYes(), await isYes()]).toEqual([false, false, false, true]);
  cluster = { ...cluster, layout: { ...cluster.layout, number: 2 } };
  expect(await isYes()).toBe(false);
});

test("shards that get new places without a new layout count as moving, also before any node reports that", async () => {
  const clock = new VirtualClock();
  const reversed = { ...coded, shardTables: { tables: [{ scheme, nodes: groups.flat().reverse() }] } };
  const busy = { 5: coding({ convertingBytes: 1, backlogMs: 500 }) };
  let views = [clusterWith({}, coded)];
  const ask = async (method: unknown) =>
    method === SuperNodeServiceService.listSuperNodes
      ? { superNodes: [] }
      : { cluster: views.length > 1 ? views.shift() : views[0] };
  const mayStop = mayStopOf({ control: { ask }, nodes: nodesAnswering(ids), clock });
  const isYes = async () => (await clock.settle(mayStop({ zone: "a" }))).risks.length === 0;
  expect(await isYes()).toBe(true);
  await clock.advance(60_000);
  views = [clusterWith(busy, reversed)];
  expect(await isYes()).toBe(false);
  views = [clusterWith({}, reversed), clusterWith({}, coded)];
  expect([await isYes(), await isYes()]).toEqual([false, true]);
});

test("a client tells the quorums that only it misses from those that nobody has", async () => {
  const writesOf = async (states: Record<number, object>) => {
    const view = () => new ClusterView(clusterWith(states));
    const nodes = nodesAnswering([3, 4, 5, 6]);
    return (await checkQuorums({ nodes, view, clock: new VirtualClock() }, {})).partitions?.write;
  };
  expect(await writesOf({})).toEqual({ reaches: 3, have: 4 });
  expect(await writesOf({ 1: down, 2: down })).toEqual({ reaches: 3, have: 3 });
});

const wide = { data: 5, parity: 1 };
const videos = { ...photos, id: 2, name: "videos", store: { scheme: wide } };
const ledger = { ...photos, id: 3, name: "ledger", writeQuorum: 3 };

test.each([
  ["has all that it needs", videos, [2, 3, 4, 5, 6], { canRead: true, canWrite: true }],
  ["lacks shards", videos, [2, 3, 5, 6], { canRead: false, canWrite: true }],
  ["lacks its stricter quorum", ledger, [2, 3, 4, 5, 6], { canRead: true, canWrite: false }],
])("a health check goes by the diagnosis if one of two buckets %s", async (_what, bucket, answering, expected) => {
  const more = { buckets: [photos, bucket], shardTables: { tables: [{ scheme: wide, nodes: ids }] } };
  const view = () => new ClusterView(clusterWith({}, more));
  const health = await checkQuorums({ nodes: nodesAnswering(answering), view, clock: new VirtualClock() }, {});
  expect(health).toMatchObject(expected);
});

test("a health check does not wait for a node that hangs, unless it is needed", async () => {
  const clock = new VirtualClock();
  const unary = () => pause(clock, 4000).then(() => ({ fault: "" }));
  const nodes = () => nodesAnswering(ids)().set(1, { channel: { unary } });
  const msUntilHealthy = async (buckets: object[]) => {
    const sinceMs = clock.nowMs();
    const view = () => new ClusterView(clusterWith({}, { buckets }));
    expect(await clock.settle(checkQuorums({ nodes, view, clock }, {}))).toMatchObject({ canWrite: true });
    return clock.nowMs() - sinceMs;
  };
  expect([await msUntilHealthy([photos]), await msUntilHealthy([photos, ledger])]).toEqual([100, 4000]);
});
