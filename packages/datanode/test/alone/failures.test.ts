import { afterAll, afterEach, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { type Cluster, startCluster, Workers } from "@quorumfs/test-support";

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 } });
  client = await cluster.client();
});

afterEach(async () => {
  const down = cluster.nodes.filter(({ running }) => !running);
  await Promise.all(down.map(({ id }) => cluster.restart(id)));
  await cluster.restart("supernode");
  await cluster.ready();
});

afterAll(() => cluster.close());

const stateOf = async (id: number) => (await client.nodes()).find((node) => node.id === id)?.state;

const text = async (name: string) => new TextDecoder().decode((await client.get(name)).content);

async function errorOf(operation: Promise<unknown>): Promise<QuorumError> {
  try {
    await operation;
  } catch (error) {
    return QuorumError.from(error);
  }
  throw new Error("it succeeded");
}

describe("one DataNode of three killed", () => {
  test("no operation fails under load, and the node votes again after a restart", async () => {
    const workers = new Workers({ client, count: 16 });
    await cluster.waitUntil("the workload has started", () => workers.operations > 50);
    await cluster.kill(1);
    const before = workers.operations;
    await cluster.waitUntil("the workload has made progress", () => workers.operations > before + 150);
    await cluster.restart(1);
    await cluster.waitUntil("the node is up", async () => (await stateOf(1)) === "up");
    await workers.stop();
    expect(workers.failures).toEqual([]);
    expect(workers.longestMs).toBeLessThan(10_000);
    await cluster.waitUntil("the node acknowledges a write", async () => {
      const { acknowledged, replicas } = await client.put("files/votes-again", "x");
      expect(replicas).toContain(1);
      return acknowledged.includes(1);
    });
  });

  test("a graceful restart raises the node's incarnation", async () => {
    const incarnation = async () => (await client.nodes()).find(({ id }) => id === 1)?.incarnation ?? 0;
    const before = await incarnation();
    await cluster.stop(1);
    await client.put("files/while-stopped", "x");
    await cluster.restart(1);
    await cluster.waitUntil("node 1 has a higher incarnation", async () => (await incarnation()) > before);
    expect(await text("files/while-stopped")).toBe("x");
  });

  test("W=3 writes fail and R=1 reads succeed until the node returns", async () => {
    await client.buckets.create("needs-all", { writeQuorum: 3 });
    await client.put("needs-all/a", "1");
    await cluster.kill(3);
    const refused = await errorOf(client.put("needs-all/a", "2", { timeoutMs: 1_500 }));
    expect(["quorum_unavailable", "unknown_outcome"]).toContain(refused.code);
    await cluster.restart(3);
    await cluster.waitUntil("all three nodes vote again", async () => {
      const { acknowledged } = await client.put("needs-all/a", "3", { timeoutMs: 2_000 });
      return acknowledged.length === 3;
    });
    expect(await text("needs-all/a")).toBe("3");
  });
});

describe("two DataNodes of three killed", () => {
  test("the quorum_unavailable error reports the votes needed, the votes received and the causes", async () => {
    // The relaxed read below asks node 3 alone, which has just restarted and may still miss a write.
    await cluster.waitUntil("a write reaches all nodes", async () => {
      await client.put("files/kept", "before");
      return (await cluster.replicaCount("files/kept")) === 3;
    });
    await Promise.all([cluster.kill(1), cluster.kill(2)]);
    // Until the failures are detected, a put may go to a dead node and end with an unknown outcome.
    await cluster.waitUntil(
      "both nodes are down",
      async () => (await stateOf(1)) === "down" && (await stateOf(2)) === "down",
    );
    for (const operation of [
      client.get("files/kept", { timeoutMs: 2_000 }),
      client.stat("files/kept", { timeoutMs: 2_000 }),
      client.put("files/another", "x", { timeoutMs: 2_000 }),
    ]) {
      const { code, details } = await errorOf(operation);
      expect(code).toBe("quorum_unavailable");
      expect(details.needed).toBe(2);
      // The third node's own vote may still be waiting for the disk when the quorum is known to be impossible.
      expect(details.got).toBeLessThanOrEqual(1);
      expect(details.nodes?.map(({ node }) => node).sort()).toEqual([1, 2]);
      for (const { reason } of details.nodes ?? []) expect(reason).not.toBe("");
    }
    const { content } = await client.get("files/kept", { consistency: "relaxed", timeoutMs: 2_000 });
    expect(new TextDecoder().decode(content)).toBe("before");

    await Promise.all([cluster.restart(1), cluster.restart(2)]);
    await cluster.ready();
    expect(await text("files/kept")).toBe("before");
    await client.put("files/kept", "after");
    expect(await text("files/kept")).toBe("after");
  });
});

describe("the SuperNode killed", () => {
  test("no operation fails although a DataNode dies with it, and it restarts with its state", async () => {
    await client.buckets.create("remembered");
    const { clusterId } = await client.status();
    const workers = new Workers({ client, count: 8 });
    await cluster.waitUntil("the workload has started", () => workers.operations > 50);
    await Promise.all([cluster.kill("supernode"), cluster.kill(1)]);
    const before = workers.operations;
    await cluster.waitUntil("the workload has made progress", () => workers.operations > before + 300);
    expect((await errorOf(client.status({ timeoutMs: 500 }))).code).toBe("unavailable");
    await cluster.restart("supernode");
    await workers.stop();
    await cluster.restart(1);
    await cluster.ready();
    expect(workers.failures).toEqual([]);
    expect(await client.status()).toMatchObject({ clusterId, ready: true, layout: 1 });
    expect(await client.buckets.info("remembered")).toMatchObject({ name: "remembered" });
  });

  test("a DataNode restarts and serves requests while the SuperNode is down", async () => {
    await cluster.kill("supernode");
    await cluster.kill(2);
    await cluster.restart(2);
    await cluster.kill(3);
    // Only nodes 1 and 2 are left, so a quorum needs the node that started without a SuperNode.
    await cluster.waitUntil("two nodes vote", async () => {
      const { acknowledged } = await client.put("files/without-supernode", "x", { timeoutMs: 2_000 });
      return acknowledged.length === 2;
    });
    expect(await text("files/without-supernode")).toBe("x");
  });
});

describe("all nodes killed", () => {
  test("every acknowledged write survives", async () => {
    const acknowledged = new Map<string, string>();
    const allDead = new AbortController();
    const writing = Array.from({ length: 32 }, async (_, index) => {
      for (let round = 0; ; round += 1) {
        const name = `files/crash-${index}-${round % 5}`;
        const content = `${index} ${round}`;
        try {
          await client.put(name, content, { signal: allDead.signal });
          acknowledged.set(name, content);
        } catch {
          acknowledged.delete(name);
          return;
        }
      }
    });
    await cluster.waitUntil("writes are acknowledged", () => acknowledged.size >= 100);
    await Promise.all([1, 2, 3, "supernode" as const].map((member) => cluster.kill(member)));
    allDead.abort();
    await Promise.all(writing);
    await cluster.restart("supernode");
    await Promise.all([1, 2, 3].map((id) => cluster.restart(id)));
    await cluster.ready();
    for (const [name, content] of acknowledged) expect([name, await text(name)]).toEqual([name, content]);
  });
});
