import { afterEach, beforeEach, describe, expect, jest, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import {
  AdminServiceService,
  Cluster,
  ClusterServiceService,
  Load,
  LoadDetail,
  Loads,
  SyncState,
  type WatchLayoutResponse,
} from "@quorumfs/proto";
import { settle } from "@quorumfs/test-support/fakes";
import { SilentNodes } from "../../src/membership/silent-nodes.js";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 24 });
  await fixture.start();
});

afterEach(() => fixture.stop());

describe("forming", () => {
  test("until N DataNodes have joined there is no layout, and calls fail with that reason", async () => {
    const forming = "the cluster is still forming: 2 of 3 DataNodes have joined";
    await fixture.startNodes(2);
    expect(await fixture.condition()).toBe(forming);
    expect((await fixture.cluster()).layout).toBeUndefined();
    const refused = { code: "unavailable", message: forming };
    await expect(fixture.createBucket("more")).rejects.toMatchObject(refused);
    await expect(fixture.state()).rejects.toMatchObject(refused);
    await expect(fixture.channel.unary(AdminServiceService.getBucket, { name: "files" }, {})).rejects.toMatchObject(
      refused,
    );
  });

  test("with N DataNodes there is a layout over all of them, and the bucket `files`", async () => {
    await fixture.startNodes(3);
    expect(await fixture.condition()).toBe("ready");
    const { layout, buckets, replicas } = await fixture.cluster();
    expect(layout).toMatchObject({ number: 1, replicas: 3 });
    expect(layout?.partitions).toHaveLength(24);
    expect(layout?.partitions.every(({ nodes }) => [...nodes].sort().join() === "1,2,3")).toBe(true);
    expect(buckets).toMatchObject([{ id: 1, name: "files", readQuorum: 2, writeQuorum: 2, durability: 1 }]);
    expect(replicas).toBe(3);
  });

  test("a node that has gone down again is not part of the first layout", async () => {
    await fixture.startNodes(1);
    await fixture.node(1).kill();
    await fixture.clock.advance(3000);
    await fixture.startNodes(2);
    expect(await fixture.condition()).toBe("the cluster is still forming: 2 of 3 DataNodes have joined");
    await fixture.startNodes(1);
    expect(await fixture.condition()).toBe(
      "ready; DataNode 1 is down and holds no files: if this lasts, run quorumfs doctor",
    );
    const { layout } = await fixture.cluster();
    expect(layout?.partitions.every(({ nodes }) => !nodes.includes(1))).toBe(true);
  });

  test("the first layout waits for all initial nodes, and uses all of them", async () => {
    const wider = new Fixture({ initialNodes: 5 });
    await wider.start();
    await wider.startNodes(4);
    expect(await wider.condition()).toBe("the cluster is still forming: 4 of 5 DataNodes have joined");
    await wider.startNodes(1);
    const { layout } = await wider.cluster();
    const held = [1, 2, 3, 4, 5].map((id) => layout?.partitions.filter(({ nodes }) => nodes.includes(id)).length ?? 0);
    for (const count of held) expect(count).toBeGreaterThan(500);
    expect(held.reduce((sum, count) => sum + count)).toBe(3 * 1024);
    await wider.stop();
  });
});

describe("health", () => {
  beforeEach(() => fixture.startNodes(3));

  test("a killed DataNode is suspect at once, and down within 3 s", async () => {
    await fixture.node(2).kill();
    await settle();
    expect(await fixture.health()).toEqual(["1 up", "2 suspect", "3 up"]);
    expect(await fixture.condition()).toBe("ready");
    await fixture.clock.advance(3000);
    expect(await fixture.health()).toEqual(["1 up", "2 down", "3 up"]);
    expect(await fixture.condition()).toBe("ready, but DataNode 2 is down");
  });

  test("a DataNode that hangs is down within 3 s", async () => {
    fixture.node(2).freeze();
    await fixture.clock.advance(1100);
    expect(await fixture.health()).toEqual(["1 up", "2 suspect", "3 up"]);
    await fixture.clock.advance(1900);
    expect(await fixture.health()).toEqual(["1 up", "2 down", "3 up"]);
  });

  const nodeTwo = async () => (await fixture.channel.unary(AdminServiceService.listNodes, {}, {})).nodes[1];

  test("a DataNode that reports a fault is down at once, with that reason, until it reports none", async () => {
    fixture.node(2).reports = { fault: "the disk of /data hangs" };
    await fixture.clock.advance(600);
    expect(await nodeTwo()).toMatchObject({ state: 3, fault: "the disk of /data hangs" });
    fixture.node(2).reports = {};
    await fixture.clock.advance(600);
    expect(await nodeTwo()).toMatchObject({ state: 1, fault: undefined });
  });

  test.each([
    { link: "refused", wasHeard: true, hangs: false },
    { link: "timed_out", wasHeard: true, hangs: true },
    { link: "refused", wasHeard: false, hangs: false },
    { link: "timed_out", wasHeard: false, hangs: false },
    { link: "silent", wasHeard: false, hangs: true },
  ])("a silent DataNode has a fault only if it may still run: %j", async ({ link, wasHeard, hangs }) => {
    let fault = "it has stopped answering";
    const state = {
      members: [{ id: 2, address: "n2:7001", role: "active" }],
      healthOf: () => "down",
      observations: { setWait: noop, faultOf: () => fault, clearFault: () => (fault = undefined) },
    };
    const stopping = new AbortController();
    const watching = new SilentNodes({
      ...{ state, clock: fixture.clock, stopping: stopping.signal, probePort: async () => link },
      dataNodes: { ask: async () => undefined },
      heartbeats: { hasHeardFrom: () => wasHeard },
    }).watch();
    await fixture.clock.advance(1500);
    stopping.abort();
    await watching;
    expect(fault !== undefined).toBe(hangs);
  });

  test("a DataNode that hangs has a fault until its process has ended", async () => {
    let link = "silent";
    fixture.probePort = async () => link;
    await fixture.restart();
    await fixture.reconnect();
    await fixture.clock.advance(600);
    fixture.node(2).freeze();
    await fixture.clock.advance(10_000);
    expect((await nodeTwo())?.fault).toContain("it has stopped answering");
    link = "refused";
    await fixture.clock.advance(10_000);
    expect(await nodeTwo()).toMatchObject({ state: 3, fault: undefined });
  });

  test("a DataNode's claim to be in sync does not count before it knows that it was away, or while votes miss it", async () => {
    const node = fixture.node(2);
    const syncAfterABeat = async () => fixture.clock.advance(1100).then(async () => (await nodeTwo())?.load?.sync);
    node.load = Load.fromPartial({ sync: { state: SyncState.SYNC_STATE_IN_SYNC } });
    node.reports = { revision: node.cluster?.revision };
    node.freeze();
    await fixture.clock.advance(3000);
    node.beat();
    expect(await syncAfterABeat()).toMatchObject({ state: SyncState.SYNC_STATE_COMPARING });
    node.reports = {};
    expect(await syncAfterABeat()).toMatchObject({ state: SyncState.SYNC_STATE_IN_SYNC });
    fixture.node(1).reports = { unreached: { ranges: [{ first: 2, last: 2 }] } };
    expect(await syncAfterABeat()).toMatchObject({
      state: SyncState.SYNC_STATE_COMPARING,
      obstacle: "DataNode 1 cannot reach it",
    });
  });

  test("a DataNode's claim to be in sync does not count before it knows that a peer has returned", async () => {
    const node = fixture.node(2);
    node.load = Load.fromPartial({ sync: { state: SyncState.SYNC_STATE_IN_SYNC } });
    fixture.node(1).freeze();
    await fixture.clock.advance(4000);
    expect((await nodeTwo())?.load?.sync?.state).toBe(SyncState.SYNC_STATE_IN_SYNC);
    node.reports = { revision: node.cluster?.revision };
    fixture.node(1).beat();
    await fixture.clock.advance(600);
    expect((await nodeTwo())?.load?.sync?.state).toBe(SyncState.SYNC_STATE_COMPARING);
  });

  test("the status reports the lost quorum when two of three nodes are down", async () => {
    await fixture.node(2).kill();
    await fixture.node(3).kill();
    await fixture.clock.advance(3000);
    expect(await fixture.condition()).toBe(
      "24 of 24 partitions of bucket files have no quorum: DataNodes 2, 3 are down",
    );
  });

  test("a DataNode that has been silent for 30 s is up at its new address, under its old number", async () => {
    await fixture.node(2).kill();
    await fixture.clock.advance(3000);
    const early = fixture.node(2).join({ address: "127.0.0.1:9" });
    await expect(early).rejects.toMatchObject({ code: "unavailable", details: { storeFault: "in_use" } });
    await fixture.clock.advance(27_000);
    fixture.node(2).port = 0;
    await fixture.node(2).start();
    await fixture.clock.advance(600);
    const { nodes } = await fixture.cluster();
    expect(nodes[1]).toMatchObject({ id: 2, state: 1, incarnation: 2, address: fixture.node(2).address });
    expect(fixture.node(1).cluster?.nodes[1]).toMatchObject({ address: fixture.node(2).address });
  });

  test("no node is marked down because the SuperNode was paused", async () => {
    await fixture.clock.sleep(60_000);
    expect(await fixture.health()).toEqual(["1 up", "2 up", "3 up"]);
    await fixture.clock.advance(5000);
    expect(await fixture.health()).toEqual(["1 up", "2 up", "3 up"]);
  });

  test("a DataNode that has joined has longer than usual for its first heartbeat", async () => {
    await fixture.node(2).kill();
    await fixture.clock.advance(3000);
    await fixture.node(2).join();
    await fixture.clock.advance(6000);
    expect(await fixture.health()).toEqual(["1 up", "2 suspect", "3 up"]);
    await fixture.clock.advance(1500);
    expect(await fixture.health()).toEqual(["1 up", "2 down", "3 up"]);
  });

  test("heartbeats from an earlier incarnation of a DataNode are ignored", async () => {
    const node = fixture.node(2);
    await node.kill();
    await fixture.clock.advance(30_000);
    node.incarnation += 1;
    await node.join({ address: "127.0.0.1:9" });
    node.incarnation -= 1;
    node.beat();
    await fixture.clock.advance(7500);
    expect(await fixture.health()).toEqual(["1 up", "2 down", "3 up"]);
  });
});

describe("restart of the SuperNode", () => {
  test("nothing is lost, nodes are suspect until they reconnect, and a missing node is down within 3 s", async () => {
    await fixture.startNodes(3);
    await fixture.createBucket("more", { read: 3, write: 1 });
    const before = await fixture.cluster();
    await fixture.node(3).kill();
    await fixture.stop();
    await fixture.start();
    expect(await fixture.health()).toEqual(["1 suspect", "2 suspect", "3 suspect"]);
    const after = await fixture.cluster();
    expect(after.revision).toBeGreaterThan(before.revision);
    const changing = { revision: 0, nodes: [], lineage: undefined };
    expect({ ...after, ...changing }).toEqual({ ...before, ...changing });
    expect(after.nodes.map(({ address }) => address)).toEqual(before.nodes.map(({ address }) => address));
    for (const number of [1, 2]) {
      await fixture.node(number).join();
      fixture.node(number).beat();
    }
    await fixture.clock.advance(3000);
    expect(await fixture.health()).toEqual(["1 up", "2 up", "3 down"]);
  });

  test("a DataNode's rolled-back store is refused, even if only heartbeats reported its commits", async () => {
    await fixture.startNodes(3);
    const node = fixture.node(2);
    node.commits = 500;
    await fixture.clock.advance(11_000);
    await fixture.restart();
    await fixture.reconnect([1, 3]);
    await node.kill();
    node.commits = 499;
    await expect(node.start()).rejects.toMatchObject({
      code: "permission_denied",
      details: { storeFault: "rolled_back" },
      message: expect.stringContaining("node 2 has made 500 commits, but this store has only 499"),
    });
    await node.kill();
    node.commits = 500;
    await node.start();
    await fixture.clock.advance(600);
    expect(await fixture.health()).toEqual(["1 up", "2 up", "3 up"]);
  });

  test("a SuperNode with an outdated store temporarily refuses nodes that know a newer layout", async () => {
    const older = new Fixture();
    await older.start();
    const node = older.newNode();
    await expect(node.start({ layout: 4 })).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringContaining("the SuperNode's store is out of date"),
    });
    await older.stop();
  });

  test("a join fails, and nothing is published, if the disk fails", async () => {
    await fixture.startNodes(2);
    const { revision } = await fixture.cluster();
    fixture.disk.fail();
    await expect(fixture.newNode().start()).rejects.toMatchObject({ code: "unavailable" });
    expect((await fixture.cluster()).revision).toBe(revision);
  });
});

describe("watch", () => {
  function watch(revision = 0, loads?: LoadDetail): AsyncIterator<WatchLayoutResponse> {
    const updates = fixture.channel.serverStream(ClusterServiceService.watchLayout, { revision, loads }, {});
    return updates[Symbol.asyncIterator]();
  }

  async function next(watcher: AsyncIterator<WatchLayoutResponse>): Promise<WatchLayoutResponse["update"]> {
    const result: IteratorResult<WatchLayoutResponse> = await watcher.next();
    return result.done ? undefined : result.value.update;
  }

  test("sends the cluster at first and after each change, and loads every second", async () => {
    await fixture.startNodes(3);
    const watcher = watch();
    expect(await next(watcher)).toMatchObject({ $case: "cluster", value: { layout: { number: 1 } } });
    expect(await next(watcher)).toMatchObject({
      $case: "loads",
      value: { nodes: [{ node: 1, load: { inFlight: 1 } }, {}, {}] },
    });
    const third = next(watcher);
    await fixture.clock.advance(900);
    await fixture.createBucket("more");
    expect(await third).toMatchObject({ $case: "cluster", value: { buckets: [{ name: "files" }, { name: "more" }] } });
    const fourth = next(watcher);
    await fixture.clock.advance(1000);
    expect(await fourth).toMatchObject({ $case: "loads" });
    await watcher.return?.();
  });

  test("a DataNode's load is passed on unchanged", async () => {
    const damage = { recordsDamaged: 1, recordsRepaired: 2, chunksDamaged: 3, chunksRepaired: 4 };
    const numbers = { chunks: 5, chunkBytes: 6, reclaimableBytes: 7, uploadingBytes: 8, records: 9 };
    const load = { ...numbers, full: true, damage };
    await fixture.startNodes(3);
    fixture.node(2).load = load;
    await fixture.clock.advance(1000);
    const watcher = watch((await fixture.cluster()).revision);
    expect(await next(watcher)).toMatchObject({ $case: "loads", value: { nodes: [{}, { node: 2, load }, {}] } });
    await watcher.return?.();
    const { cluster } = await fixture.channel.unary(AdminServiceService.getStatus, {}, { timeoutMs: 1000 });
    expect(cluster?.nodes[1]?.load).toMatchObject(load);
  });

  async function loadsFor(detail: LoadDetail) {
    await fixture.clock.advance(1000);
    const watcher = watch((await fixture.cluster()).revision, detail);
    const update = await next(watcher);
    await watcher.return?.();
    return update?.value;
  }

  test("a client gets only what it routes by, and a watcher of a later release everything", async () => {
    await fixture.startNodes(3);
    const routing = { inFlight: 7, eventLoopDelayMs: 1.5 };
    fixture.node(1).load = { ...routing, records: 9 };
    expect((await loadsFor(LoadDetail.LOAD_DETAIL_ROUTING)).nodes[0]).toEqual({ node: 1, load: Load.create(routing) });
    expect((await loadsFor(99)).nodes[0].load).toMatchObject({ ...routing, records: 9 });
  });

  test("a DataNode learns only who is full, and who is known to lack nothing", async () => {
    await fixture.startNodes(9);
    const sync = { state: SyncState.SYNC_STATE_IN_SYNC };
    const loads = [
      { sync },
      { sync, full: true },
      { sync: { state: SyncState.SYNC_STATE_CATCHING_UP } },
      { sync: { ...sync, joiningPartitions: 1 } },
      { sync, coding: { scanning: true } },
      { sync, coding: { degraded: [{ chunks: 1 }] } },
      { sync, coding: {} },
      { sync: undefined },
      { sync },
    ];
    for (const [index, load] of loads.entries()) fixture.node(index + 1).load = load;
    await fixture.clock.advance(1000);
    await fixture.node(9).kill();
    await fixture.clock.advance(2000);
    expect(await loadsFor(LoadDetail.LOAD_DETAIL_CONDITION)).toEqual({
      nodes: [{ node: 2, load: Load.create({ full: true }) }],
      inSync: {
        ranges: [
          { first: 1, last: 2 },
          { first: 7, last: 7 },
        ],
      },
    });
  });

  test("a DataNode hears of a change within a second, and of a full node every second", async () => {
    await fixture.startNodes(3);
    const watcher = watch((await fixture.cluster()).revision, LoadDetail.LOAD_DETAIL_CONDITION);
    await next(watcher);
    const inSync = { sync: { state: SyncState.SYNC_STATE_IN_SYNC } };
    for (const load of [inSync, {}, { full: true }, { full: true }]) {
      let report: WatchLayoutResponse["update"];
      fixture.node(1).load = load;
      void next(watcher).then((update) => (report = update));
      await fixture.clock.advance(1000);
      expect(report?.$case).toBe("loads");
    }
    await watcher.return?.();
  });

  test("a view and a report of the loads are encoded once for all watchers", async () => {
    await fixture.startNodes(3);
    const encoders = [jest.spyOn(Cluster, "encode"), jest.spyOn(Loads, "encode")];
    await fixture.createBucket("more");
    await fixture.clock.advance(1000);
    expect(fixture.nodes.map(({ cluster }) => cluster?.buckets.length)).toEqual([2, 2, 2]);
    expect(encoders.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
    for (const encoder of encoders) encoder.mockRestore();
  });

  test("a watcher that has the newest revision is not sent it again", async () => {
    await fixture.startNodes(3);
    const watcher = watch((await fixture.cluster()).revision);
    expect(await next(watcher)).toMatchObject({ $case: "loads" });
    await watcher.return?.();
  });

  test("a slow watcher gets only the newest revision", async () => {
    await fixture.startNodes(3);
    const watcher = watch();
    await next(watcher);
    await next(watcher);
    for (let index = 0; index < 20; index += 1) await fixture.createBucket(`bucket-${index}`);
    const { revision } = await fixture.cluster();
    expect(await next(watcher)).toMatchObject({ $case: "cluster", value: { revision } });
    const after = next(watcher);
    await fixture.clock.advance(1000);
    expect(await after).toMatchObject({ $case: "loads" });
    await watcher.return?.();
  });
});

describe("callers", () => {
  test("a caller from another cluster is refused", async () => {
    const identity = new Map([["quorumfs-cluster", "other"]]);
    const stranger = fixture.network.connect({ address: fixture.superNode.address, purpose: "control", identity });
    for (const method of [AdminServiceService.getStatus, AdminServiceService.listNotificationTargets])
      await expect(stranger.unary(method, {}, {})).rejects.toMatchObject({ code: "permission_denied" });
  });
});
