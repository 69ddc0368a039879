import { afterEach, describe, expect, it } from "@jest/globals";
import type { QuorumFs } from "../../src/index.js";
import { FakeCluster, resultOf } from "../fakes/fake-cluster.js";

let client: QuorumFs | undefined;

afterEach(async () => {
  await client?.close();
  client = undefined;
});

async function open(cluster: FakeCluster): Promise<QuorumFs> {
  client = await cluster.connect();
  return client;
}

/** Every node answers in 2 ms, the slow one in `delayMs`. */
function slowNode(cluster: FakeCluster, node: number, delayMs: number): void {
  cluster.slow.clear();
  cluster.slow.set(node, delayMs);
  cluster.react = (at, request) => ({ afterMs: at === node ? delayMs : 2, result: resultOf(request) });
}

async function perform(cluster: FakeCluster, count: number, operation: (index: number) => Promise<unknown>) {
  const tookMs: number[] = [];
  for (let index = 0; index < count; index += 1) {
    const startedAtMs = cluster.clock.nowMs();
    await cluster.clock.settle(operation(index));
    tookMs.push(cluster.clock.nowMs() - startedAtMs);
  }
  return tookMs;
}

const waited = (tookMs: readonly number[], delayMs: number): number => tookMs.filter((ms) => ms >= delayMs).length;

describe("a node that is slow, not dead", () => {
  it("reads are hedged to a second node, and the first answer wins", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    slowNode(cluster, 0, 0);
    await perform(cluster, 200, (index) => fs.get(`files/${index}`));
    slowNode(cluster, 1, 500);
    const tookMs = await perform(cluster, 200, (index) => fs.get(`files/${index}`));
    expect(waited(tookMs, 500)).toBe(0);
    expect(Math.max(...tookMs)).toBeLessThan(100);
  });

  it("reads are hedged only once if all nodes are slow", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => ({ afterMs: 400, result: resultOf(request) });
    await perform(cluster, 1, (index) => fs.get(`files/${index}`));
    expect(cluster.operations.length).toBeLessThanOrEqual(2);
  });

  it.each(["get", "put"])("a client that keeps stalling sends a slow %s only once", async (verb) => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    const operation = (index) => (verb === "get" ? fs.get(`files/${index}`) : fs.put(`files/${index}`, "text"));
    slowNode(cluster, 0, 0);
    await perform(cluster, 100, operation);
    cluster.clock.keepStalling();
    cluster.react = (_node, request) => ({ afterMs: 3000, result: resultOf(request) });
    const before = cluster.operations.length;
    expect(await perform(cluster, 1, operation)).toEqual([3000]);
    expect(cluster.operations.length - before).toBe(1);
  });

  it.each([
    ["get", 100],
    ["put", 1000],
  ])("a second after a single pause, a %s leaves a hung node as soon as ever", async (verb, limitMs) => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    const operation = (index) => (verb === "get" ? fs.get(`files/${index}`) : fs.put(`files/${index}`, "text"));
    slowNode(cluster, 0, 0);
    await perform(cluster, 100, operation);
    cluster.clock.keepStalling()();
    await cluster.clock.advance(1000);
    slowNode(cluster, 1, 3_600_000);
    expect(Math.max(...(await perform(cluster, 30, operation)))).toBeLessThan(limitMs);
    expect(cluster.operations.length).toBeGreaterThan(130);
  });

  it("the losing request of a hedged read is cancelled", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    slowNode(cluster, 1, 500);
    await perform(cluster, 30, (index) => fs.get(`files/${index}`));
    await cluster.clock.quiet();
    const cancelled = cluster.seen.filter(({ request }) => request.operation?.$case === "cancel");
    expect(cancelled.length).toBeGreaterThan(0);
    expect(new Set(cancelled.map(({ node }) => node))).toEqual(new Set([1]));
  });

  it("reads try a third node in time if both requests are lost at responsive nodes", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    let lost = 0;
    cluster.react = (_node, request) => {
      const { operation } = request;
      const isLost = operation?.$case === "get" && operation.value.path === "unlucky" && lost < 2;
      if (isLost) lost += 1;
      return { afterMs: isLost ? 3_600_000 : 2, result: resultOf(request) };
    };
    await perform(cluster, 100, (index) => fs.get(`files/${index}`));
    const startedAtMs = cluster.clock.nowMs();
    let tookMs: number | undefined;
    const reading = fs.get("files/unlucky").then(() => (tookMs = cluster.clock.nowMs() - startedAtMs));
    while (tookMs === undefined) await perform(cluster, 1, (index) => fs.get(`files/${index}`));
    await reading;
    expect(lost).toBe(2);
    expect(tookMs).toBeLessThan(10_000);
  });

  it("only the first few writes wait for the slow node", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    slowNode(cluster, 0, 0);
    await perform(cluster, 200, (index) => fs.put(`files/${index}`, "1"));
    slowNode(cluster, 1, 500);
    const tookMs = await perform(cluster, 200, (index) => fs.put(`files/${index}`, "2"));
    expect(waited(tookMs, 300)).toBeLessThanOrEqual(4);
  });

  it("writes return to the node once it has recovered", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    slowNode(cluster, 0, 0);
    await perform(cluster, 200, (index) => fs.put(`files/${index}`, "1"));
    slowNode(cluster, 1, 500);
    await perform(cluster, 200, (index) => fs.put(`files/${index}`, "2"));
    const before = cluster.operations.length;
    slowNode(cluster, 0, 0);
    for (let second = 0; second < 5; second += 1) {
      await cluster.clock.advance(1000);
      await perform(cluster, 50, (index) => fs.put(`files/${index}`, "3"));
    }
    const share = cluster.operations.slice(before).filter(({ node }) => node === 1).length;
    expect(share).toBeGreaterThan(30);
  });

  it("writes rarely wait for a node that flaps between slow and fast", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    slowNode(cluster, 0, 0);
    await perform(cluster, 200, (index) => fs.put(`files/${index}`, "1"));
    let waitedInAll = 0;
    for (let round = 0; round < 30; round += 1) {
      slowNode(cluster, round % 2 === 0 ? 1 : 0, 500);
      const tookMs = await perform(cluster, 100, (index) => fs.put(`files/${index}`, "2"));
      waitedInAll += waited(tookMs, 300);
      await cluster.clock.advance(1000);
    }
    expect(waitedInAll).toBeLessThanOrEqual(20);
  });

  it("no node is avoided if the whole cluster is slow", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => ({ afterMs: 100, result: resultOf(request) });
    await perform(cluster, 100, (index) => fs.put(`files/${index}`, "1"));
    const nodes = cluster.operations.map(({ node }) => node);
    for (const node of [1, 2, 3]) expect(nodes.filter((each) => each === node).length).toBeGreaterThan(15);
  });
});

describe("a write that waits behind other clients' writes", () => {
  /** @returns the nodes that were asked */
  async function putQueued(cluster: FakeCluster, count = 1): Promise<number[]> {
    const fs = await open(cluster);
    cluster.react = (_node, request) => ({ afterMs: 1500, result: resultOf(request) });
    await perform(cluster, count, () => fs.put("files/busy", "1"));
    return cluster.operations.map(({ node }) => node);
  }

  it("stays at a node that is still completing writes, and probes it only occasionally", async () => {
    const cluster = new FakeCluster();
    cluster.lastWriteAgoMs = () => 5;
    expect(await putQueued(cluster)).toHaveLength(1);
    expect(cluster.seen.length).toBeLessThan(12);
  });

  it("goes to another node if this one answers probes, but has stopped completing writes", async () => {
    const cluster = new FakeCluster();
    const stoppedAtMs = cluster.clock.nowMs() + 300;
    cluster.lastWriteAgoMs = () => Math.max(5, cluster.clock.nowMs() - stoppedAtMs);
    expect(new Set(await putQueued(cluster)).size).toBeGreaterThan(1);
  });

  it("on a slow link, the next writes go to the same node", async () => {
    const cluster = new FakeCluster();
    cluster.lastWriteAgoMs = () => 5;
    for (const node of [1, 2, 3]) cluster.slow.set(node, 80);
    expect(new Set(await putQueued(cluster, 5)).size).toBe(1);
  });
});
