import { afterEach, describe, expect, test } from "@jest/globals";
import { NodeState, SyncServiceService, SyncState, type SyncStatus } from "@quorumfs/proto";
import { settle } from "@quorumfs/test-support/fakes";
import { ballot, tombstoneOf, valueOf } from "../../vote/replica/fixture.js";
import { askNode, recordsOf } from "../../support/node-records.js";
import { filesBucket } from "../../support/fake-super-node.js";
import { SmallCluster } from "../../support/small-cluster.js";

let cluster: SmallCluster;
afterEach(() => cluster.close());

async function start(): Promise<void> {
  cluster = await SmallCluster.start();
  await cluster.clock.advance(2000);
}

function publishState(index: number, state: NodeState, stateSinceMs = 0): void {
  const id = cluster.nodes[index]?.nodeId;
  cluster.superNode.publish({
    nodes: cluster.superNode.cluster.nodes.map((node) => (node.id === id ? { ...node, state, stateSinceMs } : node)),
  });
}

async function takeAway(index: number): Promise<void> {
  await cluster.nodes[index]?.close();
  publishState(index, NodeState.NODE_STATE_DOWN);
  await settle();
}

async function bringBack(index: number): Promise<void> {
  const disk = cluster.disks[index];
  if (disk) await cluster.startNode(index, disk);
}

/** The last sync status that node `index` reported. */
function statusOf(index: number): SyncStatus | undefined {
  const id = cluster.nodes[index]?.nodeId;
  return cluster.superNode.beats.findLast((beat) => beat.nodeId === id)?.load?.sync;
}

const sizes = [1, 1000, 5000];

async function change(count: number, mark: string): Promise<void> {
  for (let index = 0; index < count; index += 1) {
    const content = mark.repeat(sizes[index % sizes.length] ?? 1);
    await cluster.files(0).put(`file-${index}`, content);
    if (index % 5 === 4) await cluster.files(0).delete(`file-${index}`);
  }
}

describe("a node that was away (N=3 R=2 W=2)", () => {
  test("catches up soon after its start, without any client reads", async () => {
    await start();
    await change(40, "a");
    await takeAway(2);
    await change(60, "b");
    await bringBack(2);
    await cluster.clock.advance(3000);
    const records = await recordsOf(cluster, 0);
    expect(Object.keys(records)).toHaveLength(60);
    expect(await recordsOf(cluster, 2)).toEqual(records);
    const reply = await askNode(cluster, 2, { path: "file-2", request: { kind: "read", withContent: true } });
    expect(reply).toMatchObject({ value: { size: 5000, content: { kind: "inline" } } });
  });

  test("catches up on a bucket whose deletion is called off", async () => {
    await start();
    await takeAway(2);
    await change(3, "a");
    cluster.superNode.publish({ buckets: [{ ...filesBucket, deleting: true }] });
    await bringBack(2);
    await cluster.clock.advance(20_000);
    cluster.superNode.publish({ buckets: [filesBucket] });
    await cluster.clock.advance(90_000);
    expect(await recordsOf(cluster, 2)).toEqual(await recordsOf(cluster, 0));
  });

  test("reports its backlog, and is not in sync until it has compared and fetched", async () => {
    await start();
    await takeAway(2);
    await change(30, "a");
    // The others do not answer its comparisons yet.
    const third = String(cluster.nodes[2]?.nodeId);
    cluster.network.gate = ({ from, path }) => from !== third || !path.includes("SyncService");
    await bringBack(2);
    await cluster.clock.advance(2000);
    expect(statusOf(2)).toMatchObject({ state: SyncState.SYNC_STATE_COMPARING, inSyncAtMs: 0 });
    cluster.network.release();
    await cluster.clock.advance(15_000);
    expect(statusOf(2)).toMatchObject({ state: SyncState.SYNC_STATE_IN_SYNC, behindRecords: 0, behindBytes: 0 });
    expect(statusOf(2)?.inSyncAtMs).toBeGreaterThan(0);
  });

  test("never reports being in sync before comparing, even with stored digests", async () => {
    await start();
    await takeAway(2);
    await change(30, "a");
    const third = String(cluster.nodes[2]?.nodeId);
    cluster.network.gate = ({ from, path }) => from !== third || !path.includes("SyncService");
    const before = cluster.superNode.beats.length;
    await bringBack(2);
    await cluster.clock.advance(2000);
    const said = cluster.superNode.beats.slice(before).filter(({ nodeId }) => String(nodeId) === third);
    const states = new Set(said.map(({ load }) => load?.sync?.state));
    expect(states).toEqual(new Set([SyncState.SYNC_STATE_COMPARING]));
    cluster.network.release();
  });

  test("compares its records when it returns, even if it never stopped and was only considered down", async () => {
    await start();
    const third = cluster.nodes[2]?.address;
    cluster.network.gate = ({ to, path }) => to !== third || !path.endsWith("/Exchange");
    await change(10, "a");
    publishState(2, NodeState.NODE_STATE_DOWN);
    await cluster.clock.advance(5000);
    expect(await recordsOf(cluster, 2)).toEqual({});
    cluster.network.gate = () => true;
    publishState(2, NodeState.NODE_STATE_UP);
    await cluster.clock.advance(5000);
    expect(await recordsOf(cluster, 2)).toEqual(await recordsOf(cluster, 0));
  });

  test("compares again if it has missed the view in which it was down, as while its disk hangs", async () => {
    await start();
    await cluster.clock.advance(20_000);
    expect(statusOf(2)?.state).toBe(SyncState.SYNC_STATE_IN_SYNC);
    cluster.network.gate = ({ path }) => !path.includes("SyncService");
    publishState(2, NodeState.NODE_STATE_UP, 20_000);
    await cluster.clock.advance(1000);
    expect(statusOf(2)?.state).toBe(SyncState.SYNC_STATE_COMPARING);
    expect(statusOf(0)?.state).toBe(SyncState.SYNC_STATE_IN_SYNC);
    cluster.network.release();
    await cluster.clock.advance(2000);
    expect(statusOf(2)?.state).toBe(SyncState.SYNC_STATE_IN_SYNC);
  });
});

describe("votes that were lost (N=3 R=2 W=2)", () => {
  async function loseVotesTo(index: number): Promise<void> {
    const address = cluster.nodes[index]?.address;
    cluster.network.gate = ({ to, path }) => to !== address || !path.endsWith("/Exchange");
    await change(10, "a");
    cluster.network.gate = () => true;
  }

  test("are repaired within a minute or two, without a scan of the records on any node", async () => {
    await start();
    await cluster.clock.advance(20_000);
    const tables = cluster.disks.map((disk) => disk.table("records"));
    for (const table of tables) table.scannedRows = 0;
    await loseVotesTo(1);
    expect(tables[1].count()).toBe(0);
    await cluster.clock.advance(120_000);
    expect(tables.map((table) => [table.count(), table.scannedRows])).toEqual(Array(3).fill([10, 0]));
    expect(await recordsOf(cluster, 1)).toEqual(await recordsOf(cluster, 0));
    expect(statusOf(1)).toMatchObject({ state: SyncState.SYNC_STATE_IN_SYNC });
  });

  test("are found by a scan if the others remember only later changes", async () => {
    await start();
    await takeAway(1);
    await change(10, "a");
    for (const index of [0, 2]) await takeAway(index).then(() => bringBack(index));
    await change(3, "b");
    await bringBack(1);
    await cluster.clock.advance(10_000);
    expect(await recordsOf(cluster, 1)).toEqual(await recordsOf(cluster, 0));
  });

  test("are settled by a round if the node has since promised a higher ballot", async () => {
    await start();
    await loseVotesTo(1);
    const reply = await askNode(cluster, 1, {
      path: "file-0",
      request: { kind: "prepare", ballot: { counter: 50, node: 1, incarnation: 9 } },
    });
    expect(reply).toMatchObject({ kind: "state" });
    await cluster.clock.advance(150_000);
    const records = await recordsOf(cluster, 1);
    expect(records["file-0"]).toMatch(/^5\d\./);
    expect(await recordsOf(cluster, 0)).toEqual(records);
    expect(await recordsOf(cluster, 2)).toEqual(records);
  });
});

describe("a connection that broke for a moment (N=3 R=2 W=2)", () => {
  const addressOf = (index: number) => cluster.nodes[index]?.address ?? "";

  /** Waits until the startup comparisons are over, but well before the first periodic one. */
  async function startAndSettle(): Promise<void> {
    await start();
    await cluster.clock.advance(12_000);
  }

  function countComparisons(options: { readonly by: number; readonly with: number }): { count: number } {
    const [node, peer] = [String(cluster.nodes[options.by]?.nodeId), addressOf(options.with)];
    const comparisons = { count: 0 };
    cluster.network.gate = ({ from, to, path }) => {
      if (from === node && to === peer && path === SyncServiceService.compareDigests.path) comparisons.count += 1;
      return true;
    };
    return comparisons;
  }

  test("the node fetches the writes that it missed within seconds", async () => {
    await startAndSettle();
    cluster.network.gate = ({ to, path }) => to !== addressOf(1) || !path.endsWith("/Exchange");
    await change(10, "a");
    cluster.network.gate = () => true;
    cluster.network.interrupt(addressOf(1));
    expect(await recordsOf(cluster, 1)).toEqual({});
    await cluster.clock.advance(6000);
    expect(Object.keys(await recordsOf(cluster, 1))).toHaveLength(10);
    expect(await recordsOf(cluster, 1)).toEqual(await recordsOf(cluster, 0));
  });

  test.each([
    ["its peers stay up", undefined, undefined],
    ["its peers miss a heartbeat before the comparison", 500, NodeState.NODE_STATE_SUSPECT],
    ["its peers are down between the comparison and its recheck", 2500, NodeState.NODE_STATE_DOWN],
  ])("the node does not claim to be in sync before it has fetched them, if %s", async (_, flapAfterMs, away) => {
    await start();
    // The first difference with each of the two peers is pulled without a recheck.
    for (const files of [1, 2, 10]) {
      await cluster.clock.advance(12_000);
      cluster.network.gate = ({ to, path }) => to !== addressOf(1) || !path.endsWith("/Exchange");
      await change(files, "a");
      cluster.network.gate = () => true;
      cluster.network.interrupt(addressOf(1));
    }
    if (flapAfterMs !== undefined) {
      await cluster.clock.advance(flapAfterMs);
      for (const state of [away, NodeState.NODE_STATE_UP]) {
        for (const peer of [0, 2]) publishState(peer, state);
        await cluster.clock.advance(10);
      }
    }
    await cluster.clock.advance(1000);
    while (Object.keys(await recordsOf(cluster, 1)).length < 10) {
      expect(statusOf(1)?.state).not.toBe(SyncState.SYNC_STATE_IN_SYNC);
      await cluster.clock.advance(250);
    }
    await cluster.clock.advance(15_000);
    expect(statusOf(1)?.state).toBe(SyncState.SYNC_STATE_IN_SYNC);
  });

  test("the node also fetches them within seconds if the comparison before has met a write in flight", async () => {
    await startAndSettle();
    let [isCut, comparisons] = [false, 0];
    cluster.network.gate = ({ from, to, path }) => {
      if (path.endsWith("/Exchange")) return !isCut || to !== addressOf(1);
      if (from !== String(cluster.nodes[1]?.nodeId) || !path.endsWith("/CompareDigests")) return true;
      if (to !== addressOf(0)) throw new Error("the other peer would hide the fault");
      comparisons += 1;
      return true;
    };
    const put = (name) => Promise.all([cluster.files(0).put(name, "a"), cluster.clock.advance(50)]);
    const miss = async (name) => {
      isCut = true;
      await put(name);
      isCut = false;
    };
    // The first difference after a start is pulled at once, so wait for the second regular comparison.
    while (comparisons < 3) {
      await miss("in-flight");
      await cluster.clock.advance(900);
      await put("in-flight");
    }
    await miss("missed");
    cluster.network.interrupt(addressOf(1));
    await cluster.clock.advance(6000);
    expect(Object.keys(await recordsOf(cluster, 1))).toContain("missed");
  });

  test("a break every second causes only one comparison every ten seconds", async () => {
    await startAndSettle();
    const comparisons = countComparisons({ by: 1, with: 0 });
    for (let second = 0; second < 25; second += 1) {
      cluster.network.interrupt(addressOf(1));
      await cluster.clock.advance(1000);
    }
    expect(comparisons.count).toBe(3);
  });

  test("a peer whose heartbeats are often late is still compared with", async () => {
    await startAndSettle();
    const comparisons = countComparisons({ by: 1, with: 0 });
    for (let flap = 0; flap < 20; flap += 1) {
      for (const state of [NodeState.NODE_STATE_SUSPECT, NodeState.NODE_STATE_UP]) {
        publishState(0, state);
        await cluster.clock.advance(2000);
      }
    }
    expect(comparisons.count).toBeGreaterThan(0);
  });

  test("a node is not in sync until it has the votes that a returning peer alone had", async () => {
    await startAndSettle();
    await askNode(cluster, 2, { path: "a", request: { kind: "accept", ballot: ballot(1), value: valueOf(1) } });
    await takeAway(2);
    await bringBack(2);
    await cluster.clock.advance(600);
    while (!("a" in (await recordsOf(cluster, 0)))) {
      expect(statusOf(0)?.state).not.toBe(SyncState.SYNC_STATE_IN_SYNC);
      await cluster.clock.advance(250);
    }
    await cluster.clock.advance(5000);
    expect(statusOf(0)?.state).toBe(SyncState.SYNC_STATE_IN_SYNC);
  });

  test("a node that has missed nothing is in sync two seconds after a peer's return", async () => {
    await startAndSettle();
    await takeAway(2);
    await change(10, "a");
    await bringBack(2);
    await cluster.clock.advance(2000);
    expect(statusOf(0)?.state).toBe(SyncState.SYNC_STATE_IN_SYNC);
  });
});

test("a tombstone left on a node that missed the ERASE is not fetched again (N=3 R=2 W=2)", async () => {
  await start();
  for (const index of [0, 1, 2]) {
    await askNode(cluster, index, { path: "a", request: { kind: "accept", ballot: ballot(1), value: tombstoneOf(1) } });
    if (index < 2) await askNode(cluster, index, { path: "a", request: { kind: "erase", ballot: ballot(1) } });
  }
  await cluster.clock.advance(150_000);
  expect(await recordsOf(cluster, 0)).toEqual({});
  expect(await recordsOf(cluster, 2)).toEqual({ a: "-1.1" });
  for (const index of [0, 1, 2]) expect(statusOf(index)).toMatchObject({ state: SyncState.SYNC_STATE_IN_SYNC });
});

test("with five nodes, each partition is fetched from the nodes that hold it (N=3)", async () => {
  cluster = await SmallCluster.start({ nodes: 5, replicas: 3 });
  await cluster.clock.advance(2000);
  await takeAway(4);
  await change(60, "a");
  const holders = async (path: string) => {
    const found = await Promise.all(cluster.nodes.map((_, index) => recordsOf(cluster, index)));
    return found.filter((records) => records[path] !== undefined).length;
  };
  await bringBack(4);
  await cluster.clock.advance(10_000);
  for (let index = 0; index < 60; index += 1) expect(await holders(`file-${index}`)).toBe(3);
});
