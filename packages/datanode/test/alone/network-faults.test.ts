import { afterAll, afterEach, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { type Cluster, startCluster, Workers } from "@quorumfs/test-support";

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 }, seed: Number(process.env["SEED"] ?? 1) });
  client = await cluster.client();
});

afterEach(async () => {
  cluster.heal();
  await cluster.ready();
});

afterAll(() => cluster.close());

const stateOf = async (id: number) => (await client.nodes()).find((node) => node.id === id)?.state;

const read = async (name: string, options = {}) =>
  new TextDecoder().decode((await client.get(name, { timeoutMs: 5_000, ...options })).content);

describe("partition", () => {
  test("no operation fails while a DataNode is isolated", async () => {
    const workers = new Workers({ client, count: 2 });
    await cluster.waitUntil("the workload has started", () => workers.operations > 20);
    cluster.partition([2], [1, 3, "supernode"]);
    const before = workers.operations;
    await cluster.waitUntil("the isolated node is reported down", async () => (await stateOf(2)) === "down");
    await cluster.waitUntil("the workload has made progress", () => workers.operations > before + 100);
    cluster.heal();
    await cluster.waitUntil("the node acknowledges a write", async () =>
      (await client.put("files/healed", "x")).acknowledged.includes(2),
    );
    await workers.stop();
    expect(workers.failures).toEqual([]);
  });

  test("operations survive a one-way partition in either direction", async () => {
    for (const [from, to] of [
      [[1], [2, 3]],
      [[2, 3], [1]],
    ] as const) {
      const workers = new Workers({ client, count: 8 });
      const cut = cluster.partition(from, to, { oneWay: true });
      await cluster.waitUntil(
        "messages have been lost and the workload has made progress",
        () => cut.hits > 0 && workers.operations > 100,
      );
      cluster.heal();
      await workers.stop();
      expect(workers.failures).toEqual([]);
    }
  });

  test("the minority side serves no stale read, except in relaxed mode", async () => {
    await client.put("files/both-sides", "old");
    // A lane may still be down from the test before. Its replica then has to catch up.
    await cluster.waitUntil(
      "all three nodes have the file",
      async () => (await cluster.replicaCount("files/both-sides")) === 3,
    );
    // The client still reaches every node, so it may ask the one with stale data.
    cluster.partition([1], [2, 3]);
    await client.put("files/both-sides", "new", { timeoutMs: 10_000 });
    for (let round = 0; round < 20; round += 1) expect(await read("files/both-sides")).toBe("new");
    const relaxed = new Set<string>();
    for (let round = 0; round < 40; round += 1) {
      relaxed.add(await read("files/both-sides", { consistency: "relaxed" }));
    }
    for (const content of relaxed) expect(["old", "new"]).toContain(content);
    cluster.heal();
    expect(await read("files/both-sides")).toBe("new");
  });

  test("the third DataNode coordinates when the client cannot reach the other two", async () => {
    cluster.partition(["client"], [1, 2]);
    for (let round = 0; round < 10; round += 1) {
      await client.put(`files/by-the-third-${round}`, "x", { timeoutMs: 10_000 });
      expect(await read(`files/by-the-third-${round}`)).toBe("x");
    }
  });

  test("operations fail with quorum_unavailable and do no harm when no side has a quorum", async () => {
    await client.put("files/split", "before");
    cluster.partition([1], [2]);
    cluster.partition([2], [3]);
    cluster.partition([1], [3]);
    const error = await client.put("files/split", "x", { timeoutMs: 1_500 }).then(
      () => undefined,
      (thrown: unknown) => QuorumError.from(thrown),
    );
    expect(["quorum_unavailable", "unknown_outcome"]).toContain(error?.code);
    cluster.heal();
    await cluster.waitUntil("a write succeeds again", async () => {
      await client.put("files/split", "after", { timeoutMs: 3_000 });
      return true;
    });
    expect(await read("files/split")).toBe("after");
  });

  test("no operation fails while the SuperNode is isolated", async () => {
    cluster.partition(["supernode"], [1, 2, 3, "client"]);
    const workers = new Workers({ client, count: 8 });
    await cluster.waitUntil("the workload has made progress", () => workers.operations > 300);
    await workers.stop();
    expect(workers.failures).toEqual([]);
  });
});

describe("lost and delayed messages", () => {
  test("no operation fails when 2 % of all messages are lost", async () => {
    const fault = cluster.dropMessages({ fraction: 0.02 });
    const workers = new Workers({ client, count: 16 });
    await cluster.waitUntil("messages have been lost", () => fault.hits > 15 && workers.operations > 100);
    fault.end();
    await workers.stop();
    expect(workers.failures).toEqual([]);
  });

  test("a put whose response is lost takes effect once", async () => {
    const before = await client.put("files/answered-late", "1");
    const fault = cluster.dropMessages({ from: [1, 2, 3], to: "client", count: 1 });
    const put = await client.put("files/answered-late", "2", { ifVersion: before.file.version, timeoutMs: 20_000 });
    expect(fault.hits).toBe(1);
    expect(put.file.version).toBeGreaterThan(before.file.version);
    expect(await read("files/answered-late")).toBe("2");
  });

  test("operations succeed with a delay of 30 ms in each direction", async () => {
    cluster.delayMessages({ delayMs: 30, jitterMs: 10 });
    const workers = new Workers({ client, count: 32 });
    await cluster.waitUntil("the workload has made progress", () => workers.operations > 100);
    cluster.heal();
    await workers.stop();
    expect(workers.failures).toEqual([]);
  });
});
