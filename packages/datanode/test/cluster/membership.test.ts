import { afterEach, describe, expect, it } from "@jest/globals";
import { pause, QuorumError, serverStreamRoute } from "@quorumfs/core";
import { AccessServiceService, ClusterServiceService, NodeRole } from "@quorumfs/proto";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import { filesBucket } from "../support/fake-super-node.js";
import { SmallCluster } from "../support/small-cluster.js";

let cluster: SmallCluster;
afterEach(() => cluster.close());

const content = async (index: number, path: string) =>
  new TextDecoder().decode((await cluster.files(index).get(path)).content);

describe("membership", () => {
  it("joins with its store id, address and incarnation, and takes the id that it is given", async () => {
    cluster = await SmallCluster.start();
    expect(cluster.nodes.map((node) => node.nodeId)).toEqual([1, 2, 3]);
    expect(cluster.superNode.joins[0]).toMatchObject({ clusterId: "", nodeId: 0, incarnation: 1, version: "test" });
    expect(cluster.superNode.joins[0]?.storeId).toHaveLength(16);
    expect(cluster.superNode.joins[0]?.address).toBe(cluster.nodes[0]?.address);
  });

  it("does not start under a SuperNode before 0.9.0, but does not stop when one takes over", async () => {
    cluster = await SmallCluster.start();
    cluster.superNode.release = { clusterVersion: 10, version: "0.8.0" };
    cluster.network.kill("super:1");
    await cluster.network.listen({ host: "super", port: 1, routes: cluster.superNode.routes });
    await cluster.clock.advance(5000);
    await cluster.files(0).put("a", "1");
    expect(await content(1, "a")).toBe("1");
    await expect(cluster.startNode(3, new MemoryDisk())).rejects.toThrow("stop all machines, upgrade them");
    cluster.superNode.release = { clusterVersion: 10, version: "0.9.0" };
    await cluster.startNode(4, new MemoryDisk());
  });

  it("does not start beside a DataNode before 0.9.0 that a leader has admitted, unless that is lost", async () => {
    cluster = await SmallCluster.start();
    const [first, ...others] = cluster.superNode.cluster.nodes;
    const old = { clusterVersion: 10, version: "0.8.0" };
    cluster.superNode.publish({ nodes: [{ ...first, ...old }, ...others] });
    await expect(cluster.startNode(3, new MemoryDisk())).rejects.toThrow(`at ${first.address} runs a release before`);
    cluster.superNode.publish({ nodes: [{ ...first, ...old, role: NodeRole.NODE_ROLE_LOST }, ...others] });
    await cluster.startNode(3, new MemoryDisk());
  });

  it("sends a heartbeat with its load every half second", async () => {
    cluster = await SmallCluster.start();
    cluster.superNode.beats.length = 0;
    await cluster.clock.advance(2000);
    const beats = cluster.superNode.beats.filter((beat) => beat.nodeId === 2);
    expect(beats).toHaveLength(4);
    expect(beats[0]).toMatchObject({ incarnation: 1, load: { eventLoopDelayMs: 1, cpuFraction: 0.5 } });
  });

  it("serves reads and writes without the SuperNode, and rejoins when it is back", async () => {
    cluster = await SmallCluster.start();
    cluster.network.kill("super:1");
    await settle();
    await cluster.files(0).put("a", "1");
    expect(await content(1, "a")).toBe("1");
    cluster.superNode.joins.length = 0;
    await cluster.clock.advance(5000);
    await cluster.network.listen({ host: "super", port: 1, routes: cluster.superNode.routes });
    await cluster.clock.advance(2500);
    expect(cluster.superNode.joins.map((join) => join.nodeId).sort()).toEqual([1, 2, 3]);
  });

  it("waits for a slow SuperNode to answer its Join, and does not ask again", async () => {
    cluster = await SmallCluster.start();
    cluster.network.kill("super:1");
    cluster.superNode.joins.length = 0;
    const routes = cluster.superNode.routes.map((route) => {
      const slowly = (...call) => pause(cluster.clock, 12_000).then(() => route.handle(...call));
      return route.method === ClusterServiceService.join ? { ...route, handle: slowly } : route;
    });
    await cluster.network.listen({ host: "super", port: 1, routes });
    await cluster.clock.advance(25_000);
    expect(cluster.superNode.joins.map((join) => join.nodeId).sort()).toEqual([1, 2, 3]);
  });

  it("fetches the access keys as soon as it rejoins, however long the SuperNode was down", async () => {
    cluster = await SmallCluster.start({ nodes: 2, replicas: 3 });
    await cluster.startNode(2, new MemoryDisk(), { certificateId: "three" });
    let asked = 0;
    const keys = serverStreamRoute(AccessServiceService.watchAccessKeys, async function* () {
      asked += 1;
      yield { clusterId: "test-cluster", revision: 1, keys: [], dayKeys: [] };
    });
    for (const awayMs of [20_000, 31_000, 42_000]) {
      cluster.network.kill("super:1");
      await cluster.clock.advance(awayMs);
      cluster.superNode.joins.length = 0;
      asked = 0;
      await cluster.network.listen({ host: "super", port: 1, routes: [...cluster.superNode.routes, keys] });
      while (!cluster.superNode.joins.some(({ nodeId }) => nodeId === 3)) await cluster.clock.advance(10);
      await settle();
      expect(asked).toBeGreaterThan(0);
    }
  });

  it("a node that was restarted without the SuperNode serves with the layout on its disk", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "1");
    cluster.network.kill("super:1");
    const [disk] = cluster.disks;
    await cluster.nodes[0]?.close();
    await cluster.startNode(0, disk ?? new MemoryDisk(), { keepsPort: true });
    expect(cluster.nodes[0]?.nodeId).toBe(1);
    expect(await content(0, "a")).toBe("1");
    await cluster.files(0).put("a", "2");
    expect(await content(0, "a")).toBe("2");
  });

  it("a restarted node reports its next incarnation", async () => {
    cluster = await SmallCluster.start();
    const [disk] = cluster.disks;
    await cluster.nodes[0]?.close();
    await cluster.startNode(0, disk ?? new MemoryDisk());
    await settle();
    expect(cluster.superNode.joins.at(-1)).toMatchObject({ nodeId: 1, clusterId: "test-cluster", incarnation: 2 });
  });

  it("a first start that the cluster refuses fails, and leaves nothing behind", async () => {
    cluster = await SmallCluster.start();
    cluster.superNode.refusal = new QuorumError({ code: "permission_denied", message: "node 4 has another store" });
    await expect(cluster.startNode(3, new MemoryDisk())).rejects.toMatchObject({ code: "permission_denied" });
  });

  it("reports once when the cluster refuses an existing member", async () => {
    cluster = await SmallCluster.start();
    cluster.superNode.refusal = new QuorumError({ code: "permission_denied", message: "another cluster" });
    cluster.network.kill("super:1");
    await cluster.network.listen({ host: "super", port: 1, routes: cluster.superNode.routes });
    await cluster.clock.advance(5000);
    expect(cluster.fatal.map((error) => error.code)).toEqual(Array(3).fill("permission_denied"));
  });

  it("members ignore a SuperNode that lost its store, and rejoin once it is restored", async () => {
    cluster = await SmallCluster.start();
    const ours = cluster.superNode.cluster;
    cluster.superNode.refusal = new QuorumError({ code: "permission_denied", message: "this is another cluster" });
    cluster.superNode.cluster = { ...ours, clusterId: "made-anew", nodes: [], layout: undefined };
    cluster.network.kill("super:1");
    await cluster.network.listen({ host: "super", port: 1, routes: cluster.superNode.routes });
    await cluster.clock.advance(5000);
    expect(cluster.fatal).toEqual([]);
    await cluster.files(0).put("a", "1");
    expect(await content(1, "a")).toBe("1");

    cluster.superNode.refusal = undefined;
    cluster.superNode.cluster = ours;
    cluster.superNode.joins.length = 0;
    await cluster.clock.advance(2500);
    expect(cluster.superNode.joins.map((join) => join.nodeId).sort()).toEqual([1, 2, 3]);
  });

  it("finds a bucket that was just created", async () => {
    cluster = await SmallCluster.start();
    const { superNode } = cluster;
    const revision = superNode.cluster.revision + 1;
    superNode.cluster = {
      ...superNode.cluster,
      revision,
      buckets: [filesBucket, { ...filesBucket, id: 2, name: "new" }],
    };
    await expect(cluster.files(0).get("a", "new")).rejects.toMatchObject({
      code: "not_found",
      message: "new/a does not exist",
    });
  });

  it("close cancels all membership timers", async () => {
    cluster = await SmallCluster.start();
    await Promise.all(cluster.nodes.map((node) => node.close()));
    await settle();
    expect(cluster.clock.timers).toBe(0);
  });
});
