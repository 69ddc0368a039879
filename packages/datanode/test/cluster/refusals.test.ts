import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { QuorumError, type StoreFault } from "@quorumfs/core";
import { MaintenanceServiceService, NodeRole, NodeState } from "@quorumfs/proto";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import { openIdentity } from "../../src/cluster/identity.js";
import { type DataNode, isStoreUseless } from "../../src/index.js";
import { CountingRandom, SmallCluster } from "../support/small-cluster.js";

let cluster: SmallCluster;

beforeEach(async () => {
  cluster = await SmallCluster.start();
});
afterEach(() => cluster.close());

const refusal = (
  storeFault: StoreFault,
  code: "permission_denied" | "unavailable" = "permission_denied",
): QuorumError => new QuorumError({ code, message: `the store is ${storeFault}`, details: { storeFault } });

/** The observed outcome of a start. */
interface Watched {
  ended: "pending" | "serves" | "refused";
  error: unknown;
}

/** Starts node `index` again on its disk. */
function restart(index: number, disk = cluster.disks[index] ?? new MemoryDisk()): Watched {
  const watched: Watched = { ended: "pending", error: undefined };
  cluster.startNode(index, disk, { keepsPort: true }).then(
    () => (watched.ended = "serves"),
    (error: unknown) => {
      watched.ended = "refused";
      watched.error = error;
    },
  );
  return watched;
}

function setState(id: number, state: NodeState): void {
  const { superNode } = cluster;
  superNode.publish({ nodes: superNode.cluster.nodes.map((node) => (node.id === id ? { ...node, state } : node)) });
}

async function stopNode(index: number): Promise<DataNode> {
  const node = cluster.nodes[index];
  if (!node) throw new Error("no such node");
  await node.close();
  setState(index + 1, NodeState.NODE_STATE_DOWN);
  await settle();
  return node;
}

describe.each(["rolled_back", "retired"] as const)("a store that is %s", (fault) => {
  it("may be set aside, on this and every later start, if the other nodes have all data", async () => {
    await stopNode(0);
    cluster.superNode.refusal = refusal(fault);
    const first = restart(0);
    await settle();
    expect(first.ended).toBe("refused");
    expect(isStoreUseless(first.error)).toBe(true);

    // After enough starts the SuperNode would accept the store, so the node no longer asks.
    cluster.superNode.refusal = undefined;
    const joins = cluster.superNode.joins.length;
    const second = restart(0);
    await settle();
    expect(isStoreUseless(second.error)).toBe(true);
    expect(cluster.superNode.joins).toHaveLength(joins);
    const disk = cluster.disks[0] ?? new MemoryDisk();
    expect((await openIdentity({ disk, random: new CountingRandom() })).incarnation).toBe(2);
  });

  it("is kept, without serving, until another node that is down has returned", async () => {
    await stopNode(0);
    setState(2, NodeState.NODE_STATE_SUSPECT);
    cluster.superNode.refusal = refusal(fault);
    const start = restart(0);
    await cluster.clock.advance(5000);
    expect(start.ended).toBe("pending");
    const { address = "" } = cluster.superNode.joins.at(-1) ?? {};
    expect(cluster.network.host(address)).toBeDefined();
    const channel = cluster.network.connect({ address, purpose: "control", identity: new Map() });
    await expect(channel.unary(MaintenanceServiceService.getScrub, {}, { timeoutMs: 1000 })).rejects.toMatchObject({
      code: "unavailable",
    });
    setState(2, NodeState.NODE_STATE_UP);
    await cluster.clock.advance(2000);
    expect(isStoreUseless(start.error)).toBe(true);
  });

  it.each([
    ["of another cluster", { clusterId: "other" }],
    ["with an older view than this node has", { revision: 0 }],
  ])("is kept if the refusal comes from a SuperNode %s", async (_what, change) => {
    await stopNode(0);
    cluster.superNode.refusal = refusal(fault);
    const ours = cluster.superNode.cluster;
    cluster.superNode.cluster = { ...ours, ...change };
    const start = restart(0);
    await cluster.clock.advance(5000);
    expect(start.ended).toBe("pending");
    cluster.superNode.cluster = ours;
    await cluster.clock.advance(2000);
    expect(start.ended).toBe("refused");
  });

  it("stops a serving node and reports the reason", async () => {
    cluster.superNode.refusal = refusal(fault);
    cluster.network.kill("super:1");
    await cluster.network.listen({ host: "super", port: 1, routes: cluster.superNode.routes });
    await cluster.clock.advance(5000);
    expect(cluster.fatal.map(({ details }) => details.storeFault)).toEqual([fault, fault, fault]);
  });
});

it("an old store that had to wait is reported again, so that a reseeded SuperNode passes its certificate on", async () => {
  const { superNode, clock } = cluster;
  await stopNode(0);
  setState(2, NodeState.NODE_STATE_SUSPECT);
  superNode.refusal = refusal("rolled_back");
  const refused = cluster.startNode(0, cluster.disks[0], { certificateId: "n1" }).catch(isStoreUseless);
  await clock.advance(5000);
  superNode.joins.length = 0;
  setState(2, NodeState.NODE_STATE_UP);
  await clock.advance(2000);
  expect(await refused).toBe(true);
  expect(superNode.joins).toMatchObject([{ nodeId: 1, wentBack: true }]);
});

it("a node that was asked to leave shuts down cleanly when its store is refused as retired", async () => {
  const { superNode } = cluster;
  const [first, ...others] = superNode.cluster.nodes;
  if (!first) throw new Error("no nodes");
  superNode.publish({ nodes: [{ ...first, role: NodeRole.NODE_ROLE_LEAVING }, ...others] });
  await settle();
  superNode.refusal = refusal("retired");
  cluster.network.kill("super:1");
  await cluster.network.listen({ host: "super", port: 1, routes: superNode.routes });
  await cluster.clock.advance(5000);
  expect(cluster.left).toEqual([0]);
  expect(cluster.fatal).toHaveLength(2);
});

describe("a node id that belongs to another store", () => {
  it("makes a new node ask for any id instead", async () => {
    cluster.superNode.refusal = refusal("number_taken");
    cluster.superNode.joins.length = 0;
    cluster.wantedNodeId = 2;
    const start = restart(3, new MemoryDisk());
    await settle();
    expect(cluster.superNode.joins.map(({ nodeId }) => nodeId)).toEqual([2, 0]);
    expect(start.ended).toBe("refused");
  });

  it("does not stop an existing member, because the SuperNode must be wrong", async () => {
    await stopNode(0);
    cluster.superNode.refusal = refusal("number_taken");
    const start = restart(0);
    await cluster.clock.advance(5000);
    expect(start.ended).toBe("serves");
    expect(cluster.fatal).toEqual([]);
  });
});

it("a copy of a store in use waits without voting until the original is gone", async () => {
  await stopNode(0);
  cluster.superNode.refusal = refusal("in_use", "unavailable");
  const start = restart(0);
  await cluster.clock.advance(5000);
  expect(start.ended).toBe("pending");
  cluster.superNode.refusal = undefined;
  await cluster.clock.advance(2000);
  expect(start.ended).toBe("serves");
});

it("GetMemory returns the node's identity and its last known cluster", async () => {
  const { address = "", nodeId } = cluster.nodes[1] ?? {};
  const channel = cluster.network.connect({ address, purpose: "control", identity: new Map() });
  const memory = await channel.unary(MaintenanceServiceService.getMemory, {}, { timeoutMs: 1000 });
  expect(memory).toMatchObject({ clusterId: "test-cluster", nodeId, incarnation: 1 });
  expect(memory.storeId).toHaveLength(16);
  expect(memory.cluster).toEqual(cluster.superNode.cluster);
});
