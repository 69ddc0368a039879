import { expect, test } from "@jest/globals";
import { dataNodeTrouble, peerObstacle, readinessObstacle } from "../src/readiness.js";

const inSync = { sync: { state: "in_sync", joiningPartitions: 0 }, coding: {} };
const lacksChunks = { sync: { state: "catching_up", behindChunks: 2, behindRecords: 0, joiningPartitions: 0 } };
const findsNoChunks = { sync: { ...lacksChunks.sync, obstacle: "no running DataNode has 2 of the chunks" } };
const up = (id: number, load = inSync) => ({ id, address: `n${id}:7001`, state: "up", load });
const down = (id: number, address = `n${id}:7001`) => ({ id, address, state: "down" });
const degraded = (spare: number) => ({ scanning: false, degraded: [{ spare }] });

/** What machine n1 waits for. Node 9 holds no files; all others do. */
function obstacleIn(status, superNodeState = "up") {
  const shares = status.nodes.map(({ id }) => ({ node: id, partitions: id === 9 ? 0 : 1024 }));
  const cluster = {
    layout: { show: async () => ({ shares }) },
    superNodes: { list: async () => [{ address: "n1:7000", state: superNodeState }] },
  };
  const own = { self: { host: "n1", port: 7000 }, hasSuperNode: true, hasDataNode: true };
  return readinessObstacle(cluster, { layout: 1, ...status }, own);
}

test.each([
  ["a peer is down", { nodes: [up(1), up(2), down(3)] }],
  ["the shards of a peer that is down are missing", { nodes: [up(1), down(2)], coding: degraded(0) }],
  ["the DataNode that it replaced is down and holds no files", { nodes: [up(1), down(9, "node-9.invalid:1")] }],
  [
    "the lost store of another machine is being rebuilt",
    { nodes: [up(1), up(2), { ...down(4, "node-4.invalid:1"), host: "n2" }] },
  ],
  ["it lacks chunks that only peers have which are down", { nodes: [up(1, findsNoChunks), down(2)], replicas: 3 }],
  ["it lacks chunks that had no other copy", { nodes: [up(1, lacksChunks)], replicas: 1 }],
  ["some chunks are beyond repair", { nodes: [up(1)], coding: degraded(-1) }],
])("a machine is ready although %s", async (_title, status) => {
  expect(await obstacleIn(status)).toBeUndefined();
});

test.each([
  ["to join", { nodes: [up(2)] }],
  ["DataNode 1 on n1 is comparing", { nodes: [up(1, { ...inSync, sync: { state: "comparing" } })] }],
  ["DataNode 1 on n1 is catching up", { nodes: [up(1, lacksChunks)], replicas: 3 }],
  ["DataNode 1 on n1 is catching up", { nodes: [up(1, lacksChunks), down(2)], replicas: 3 }],
  ["DataNode 1 on n1 is catching up", { nodes: [up(1, findsNoChunks), up(2)], replicas: 3 }],
  ["DataNode 4, whose store was lost", { nodes: [up(1), down(4, "node-4.invalid:1")] }],
  [
    "node remove 4 --lost",
    { nodes: [up(1), down(4, "node-4.invalid:1")], change: { obstacles: ["node remove 4 --lost"] } },
  ],
  ["shards to be repaired", { nodes: [up(1), up(2)], coding: degraded(0) }],
  ["to check their shards", { nodes: [up(1)], coding: { scanning: true, degraded: [] } }],
])("a machine waits with the reason %j", async (reason, status) => {
  expect(await obstacleIn(status)).toContain(reason);
});

test("a machine waits until its SuperNode follows the leader", async () => {
  expect(await obstacleIn({ nodes: [up(1)] }, "down")).toContain("follow the leader");
});

test("a machine stays ready when one of its DataNodes leaves the cluster, while another one works", async () => {
  const members = new Map([
    [1, {}],
    [2, { fault: "its disk hangs" }],
  ]);
  const health = async ({ nodes }) =>
    nodes.map((node) => {
      if (!members.has(node)) throw new Error(`there is no DataNode ${node}`);
      return { node, ...members.get(node) };
    });
  const obstacleOf = async (...nodes) => (await dataNodeTrouble({ checkup: { health } }, nodes))?.what;
  expect(await obstacleOf(1, 2, 3)).toBeUndefined();
  expect(await obstacleOf(2, 3)).toContain("its disk hangs");
  expect(await obstacleOf(3)).toContain("to join");
});

test("a machine that has returned waits for its peers to compare, but not for one with trouble of its own", () => {
  const obstacleWith = (peer, wallMs = 2000) =>
    peerObstacle({ nodes: [{ ...up(1), stateSince: new Date(0) }, peer] }, { host: "n1", port: 7000 }, wallMs);
  const comparing = up(2, { sync: { state: "comparing" } });
  expect(obstacleWith(comparing)).toContain("DataNode 2 on n2 is comparing");
  expect(obstacleWith(comparing, 60_000)).toBeUndefined();
  for (const peer of [up(2), down(2), up(2, { sync: { state: "catching_up", obstacle: "the disk is nearly full" } })])
    expect(obstacleWith(peer)).toBeUndefined();
});

test("a lost connection to its own DataNode makes a machine unready only if the next one fails too", async () => {
  const lost = {
    node: 1,
    error: { code: "unavailable", message: "no answer to a ping", details: { mayHaveRun: true } },
  };
  const obstacleAfter = (...answers) => dataNodeTrouble({ checkup: { health: async () => [answers.shift()] } }, [1]);
  expect(await obstacleAfter(lost, { node: 1 })).toBeUndefined();
  expect(await obstacleAfter(lost, lost)).toEqual({ what: "its DataNodes: no answer to a ping", isSilence: true });
});
