import { describe, expect, test } from "@jest/globals";
import { nodeId, QuorumError, silentLog } from "@quorumfs/core";
import { NodeRole, NodeState } from "@quorumfs/proto";
import { MemoryDisk, settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { ClusterStore } from "../../src/cluster/cluster-store.js";
import { PeerViews, type PeerViewsOptions } from "../../src/cluster/peer-views.js";
import { FakeSuperNode } from "../support/fake-super-node.js";

const away = new QuorumError({ code: "unavailable", message: "could not reach the SuperNode" });

function clusterOf(revision: number, clusterId = "test-cluster") {
  const place = { address: "", zone: "", capacityBytes: 1, incarnation: 1, load: undefined, stateSinceMs: 0 };
  const node = {
    ...place,
    state: NodeState.NODE_STATE_UP,
    role: NodeRole.NODE_ROLE_ACTIVE,
    metricsAddress: "",
    clusterVersion: 1,
    certificateId: "",
    version: "",
  };
  const nodes = [1, 2, 3].map((id) => ({ ...node, id }));
  return { ...new FakeSuperNode({ replicas: 3 }).cluster, revision, clusterId, nodes };
}

type PeerView = ReturnType<typeof clusterOf> | undefined;

/** Node 1 at revision 4. Its peers 2 and 3 return the given views, or do not answer. */
async function subject(refresh: () => Promise<void>, ...peerViews: readonly PeerView[]) {
  const clock = new VirtualClock();
  const store = new ClusterStore({ disk: new MemoryDisk(), log: silentLog });
  await store.install(clusterOf(4));
  const channelTo = (node: number) => ({
    unary: async () => {
      const cluster = peerViews[node - 2];
      if (!cluster) throw away;
      return { clusterId: cluster.clusterId, nodeId: node, storeId: new Uint8Array(16), incarnation: 1, cluster };
    },
  });
  const peers: unknown = { find: (node: number) => (node === nodeId(1) ? undefined : { bulk: channelTo(node) }) };
  if (!isPeers(peers)) throw new Error("not peers");
  const views = new PeerViews({ store, peers, refresh, clock, log: silentLog });
  return { store, views, clock };
}

function isPeers(peers: unknown): peers is PeerViewsOptions["peers"] {
  return typeof peers === "object" && peers !== null && "find" in peers;
}

describe("fetching the newest view", () => {
  test("uses the SuperNode if it answers", async () => {
    const { store, views } = await subject(() => Promise.resolve(), clusterOf(9));
    await views.follow();
    expect(store.view.revision).toBe(4);
  });

  test("takes the newest view among the peers if the SuperNode is down", async () => {
    const { store, views } = await subject(() => Promise.reject(away), clusterOf(6), clusterOf(9));
    await views.follow();
    expect(store.view.revision).toBe(9);
  });

  test("asks the peers if the SuperNode hangs", async () => {
    const { store, views, clock } = await subject(() => new Promise(() => undefined), undefined, clusterOf(5));
    const following = views.follow();
    await settle();
    expect(store.view.revision).toBe(4);
    await clock.advance(100);
    await following;
    expect(store.view.revision).toBe(5);
  });

  test("fails with the SuperNode's error if no peer of this cluster is ahead", async () => {
    const { views } = await subject(() => Promise.reject(away), clusterOf(4), clusterOf(9, "another"));
    await expect(views.follow()).rejects.toBe(away);
  });
});
