import { afterEach, describe, expect, test } from "@jest/globals";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../support/small-cluster.js";

let cluster: SmallCluster;
afterEach(() => cluster.close());

const earlierEvents = [
  { kind: "node.set-aside", message: "set an old store aside", fields: { to: "aside-1" } },
] as const;

async function restart(index: number, more: Parameters<SmallCluster["startNode"]>[2]): Promise<void> {
  await cluster.nodes[index]?.close();
  await cluster.startNode(index, cluster.disks[index] ?? new MemoryDisk(), { ...more, keepsPort: true });
}

/** Events in arrival order, including repeats of unacknowledged ones. */
function arrived(): readonly string[] {
  return cluster.superNode.events.map(({ sequence, kind }) => `${sequence} ${kind}`);
}

describe("event delivery", () => {
  test("events from before the start are sent with the first heartbeat", async () => {
    cluster = await SmallCluster.start();
    await restart(1, { earlierEvents });
    await settle();
    expect(arrived()).toEqual(["1 node.set-aside"]);
    expect(cluster.superNode.events[0]?.fields).toEqual(new Map([["to", "aside-1"]]));
  });

  test("an event is sent with every heartbeat until it is acknowledged", async () => {
    cluster = await SmallCluster.start();
    cluster.superNode.acknowledgesEvents = false;
    await restart(1, { earlierEvents });
    await cluster.clock.advance(1600);
    expect(arrived()).toEqual(Array(4).fill("1 node.set-aside"));
    cluster.superNode.acknowledgesEvents = true;
    await cluster.clock.advance(5000);
    expect(arrived()).toHaveLength(5);
  });

  test("a backlog is delivered without waiting for regular heartbeats", async () => {
    cluster = await SmallCluster.start();
    const many = Array.from({ length: 200 }, (_, index) => ({ ...earlierEvents[0], message: `store ${index}` }));
    await restart(1, { earlierEvents: many });
    await settle();
    const messages = new Set(cluster.superNode.events.map(({ message }) => message));
    expect(messages.size).toBe(200);
    const beats = cluster.superNode.beats.filter(({ nodeId, events }) => nodeId === 2 && events.length > 0);
    expect(Math.max(...beats.map(({ events }) => events.length))).toBe(32);
  });

  test("events that occur during a SuperNode outage are delivered when the SuperNode is back", async () => {
    cluster = await SmallCluster.start();
    cluster.network.kill("super:1");
    await restart(1, { earlierEvents });
    await cluster.clock.advance(5000);
    expect(arrived()).toEqual([]);
    await cluster.network.listen({ host: "super", port: 1, routes: cluster.superNode.routes });
    await cluster.clock.advance(3000);
    expect(arrived()).toEqual(["1 node.set-aside"]);
  });

  test("a disk failure is reported before the node stops", async () => {
    cluster = await SmallCluster.start();
    cluster.disks[0]?.fail("no space, no fsync");
    await cluster
      .files(0)
      .put("a", "1")
      .catch(() => undefined);
    await settle();
    expect(cluster.fatal).toHaveLength(1);
    await cluster.nodes[0]?.close();
    expect(arrived()).toEqual(["1 node.disk-failed"]);
    expect(cluster.superNode.events[0]?.message).toContain("no space, no fsync");
  });

  test("a SuperNode that does not acknowledge events does not block shutdown", async () => {
    cluster = await SmallCluster.start();
    cluster.superNode.acknowledgesEvents = false;
    await restart(0, { earlierEvents });
    const closing = cluster.nodes[0]?.close();
    await cluster.clock.advance(5000);
    await closing;
    expect(arrived().length).toBeGreaterThan(1);
  });
});

describe("joining", () => {
  test("advertises the metrics address", async () => {
    cluster = await SmallCluster.start();
    await restart(2, { metricsAddress: "node:7103" });
    expect(cluster.superNode.joins.map(({ metricsAddress }) => metricsAddress)).toEqual(["", "", "", "node:7103"]);
  });
});
