import { afterEach, describe, expect, it } from "@jest/globals";
import { ErrorCode, NodeState } from "@quorumfs/proto";
import type { QuorumFs } from "../../src/index.js";
import { jitteredHintMs } from "../../src/retry/backoff.js";
import { errorResult, FakeCluster, resultOf } from "../fakes/fake-cluster.js";

let client: QuorumFs | undefined;

afterEach(async () => {
  await client?.close();
  client = undefined;
});

async function open(cluster: FakeCluster): Promise<QuorumFs> {
  client = await cluster.connect();
  return client;
}

const refusal = (retryAfterMs: number) => errorResult(ErrorCode.ERROR_CODE_RESOURCE_EXHAUSTED, { retryAfterMs });

describe("overload", () => {
  it("tries another node at once if one is overloaded", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => (cluster.operations.length === 1 ? refusal(3000) : resultOf(request));
    const startedAtMs = cluster.clock.nowMs();
    await cluster.clock.settle(fs.put("files/x", "1"));
    expect(cluster.clock.nowMs()).toBe(startedAtMs);
    const [first, second] = cluster.operations;
    expect(second?.node).not.toBe(first?.node);
    // A refused request was not executed.
    const mutation = second?.request.operation?.$case === "put" ? second.request.operation.value.mutation : undefined;
    expect(mutation?.mayHaveRun).toBe(false);
  });

  it("waits for each node's retry-after hint if all are overloaded", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    let refusals = 0;
    const startedAtMs = cluster.clock.nowMs();
    const asked: { readonly node: number; readonly atMs: number }[] = [];
    cluster.react = (node, request) => {
      asked.push({ node, atMs: cluster.clock.nowMs() - startedAtMs });
      return (refusals += 1) <= 3 ? refusal(800) : resultOf(request);
    };
    await cluster.clock.settle(fs.put("files/x", "1"));
    expect(new Set(asked.slice(0, 3).map(({ node }) => node)).size).toBe(3);
    expect(asked.slice(0, 3).map(({ atMs }) => atMs)).toEqual([0, 0, 0]);
    expect(asked[3]?.atMs).toBeGreaterThanOrEqual(800);
    expect(asked[3]?.atMs).toBeLessThanOrEqual(1200);
  });

  it("blames overload for an unknown outcome if the write has spent most of its timeout in a queue", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    const startedAtMs = cluster.clock.nowMs();
    const afterMs = () => (cluster.clock.nowMs() - startedAtMs < 600 ? 100 : 5000);
    cluster.react = (_node, request) => ({ afterMs: afterMs(), result: resultOf(request) });
    const puts = Array.from({ length: 60 }, () => fs.put("files/x", "1", { timeoutMs: 1000 }).catch((error) => error));
    const unknown = (await cluster.clock.settle(Promise.all(puts))).filter(({ code }) => code === "unknown_outcome");
    expect(new Set(unknown.map(({ cause }) => cause.code))).toEqual(new Set(["resource_exhausted"]));
  });

  it("adds jitter to retry-after hints, so that refused clients do not all retry at once", () => {
    const fractions = [0, 0.5, 0.999];
    const waits = fractions.map((fraction) =>
      jitteredHintMs(100, { fraction: () => fraction, bytes: () => new Uint8Array() }),
    );
    expect(waits.map(Math.round)).toEqual([100, 125, 150]);
  });

  it.each([4, 64])("the client slows down to the nodes' capacity of %d requests, and no further", async (capacity) => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    let underWay = 0;
    cluster.react = (_node, request) => {
      if (underWay >= capacity) return refusal(25);
      underWay += 1;
      cluster.clock.after(10, () => (underWay -= 1));
      return { afterMs: 10, result: resultOf(request) };
    };
    const count = capacity * 60;
    const startedAtMs = cluster.clock.nowMs();
    await cluster.clock.settle(Promise.all(Array.from({ length: count }, (_, index) => fs.get(`files/${index % 50}`))));
    const elapsedMs = cluster.clock.nowMs() - startedAtMs;
    // Each full window takes ten milliseconds.
    expect(elapsedMs).toBeLessThan(60 * 10 * 3);
    expect(cluster.operations.length).toBeLessThan(count * 10);
  });

  it.each([
    ["let others pass while a node is down", NodeState.NODE_STATE_DOWN, "fulfilled"],
    ["hold others back while all nodes are up, and so only slow", NodeState.NODE_STATE_UP, "rejected"],
  ])("after a refusal, operations without a quorum %s", async (_, state, status) => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.setState(3, state);
    cluster.react = (_node, request) => (cluster.operations.length === 1 ? refusal(25) : resultOf(request));
    await cluster.clock.settle(fs.get("files/x"));
    cluster.react = (_node, request) =>
      request.operation?.$case === "put" ? errorResult(ErrorCode.ERROR_CODE_QUORUM_UNAVAILABLE) : resultOf(request);
    const stuck = Promise.allSettled(Array.from({ length: 8 }, (_, index) => fs.put(`files/${index}`, "1")));
    await cluster.clock.advance(1000);
    const read = Promise.allSettled([fs.get("files/x", { timeoutMs: 1000 })]);
    expect(await cluster.clock.settle(read)).toMatchObject([{ status }]);
    await cluster.clock.settle(stuck);
  });

  it("after a refusal, writes whose coordinator goes down let others pass at once", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => (cluster.operations.length === 1 ? refusal(25) : resultOf(request));
    await cluster.clock.settle(fs.get("files/x"));
    cluster.react = (_node, request) =>
      request.operation?.$case === "put" ? { afterMs: 200, result: resultOf(request) } : resultOf(request);
    const writes = Promise.allSettled(["1", "2", "3"].map((content) => fs.put("files/slow", content)));
    await cluster.clock.advance(10);
    const read = fs.get("files/x", { timeoutMs: 100 });
    cluster.setState(cluster.operations.at(-1).node, NodeState.NODE_STATE_DOWN);
    await expect(cluster.clock.settle(read)).resolves.toBeDefined();
    await cluster.clock.settle(writes);
  });

  it.each([
    ["moves on at once, under its request id", [], [false, true]],
    ["stays there if the other nodes are in doubt too", [1, 2, 3], [false]],
  ])("a write whose coordinator goes down %s", async (_title, suspects, mayHaveRun) => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => ({ afterMs: 500, result: resultOf(request) });
    const write = Promise.allSettled([fs.put("files/a", "a")]);
    await cluster.clock.advance(10);
    for (const node of suspects) cluster.setState(node, NodeState.NODE_STATE_SUSPECT);
    cluster.setState(cluster.operations[0].node, NodeState.NODE_STATE_DOWN);
    await cluster.clock.advance(10);
    const mutations = cluster.operations.map(({ request }) => request.operation.value.mutation);
    expect(mutations).toMatchObject(
      mayHaveRun.map((flag) => ({ mayHaveRun: flag, requestId: mutations[0].requestId })),
    );
    expect(new Set(cluster.operations.map(({ node }) => node)).size).toBe(mutations.length);
    expect(await cluster.clock.settle(write)).toMatchObject([{ status: "fulfilled" }]);
  });

  it("immediately refuses what would queue too long, with a hint, and a retry at once starves no event loop", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => ({ afterMs: 500, result: resultOf(request) });
    const options = { timeoutMs: 4000 };
    const many = (count: number) => Promise.allSettled(Array.from({ length: count }, () => fs.get("files/x", options)));
    const first = many(4096);
    await cluster.clock.advance(1100);
    const startedAtMs = cluster.clock.nowMs();
    const line = many(8192);

    let gaveUp = false;
    const insisting = insist(fs, options, 1000).then(() => (gaveUp = true));
    for (let count = 0; count < 100_000; count += 1) await Promise.resolve();
    expect(gaveUp).toBe(false);

    const refusals = (await cluster.clock.settle(line)).flatMap((one) => (one.status === "rejected" ? one.reason : []));
    expect((await cluster.clock.settle(first)).filter(({ status }) => status === "rejected")).toEqual([]);
    expect(cluster.clock.nowMs() - startedAtMs).toBeLessThan(4000);
    expect(refusals.length).toBeGreaterThan(4000);
    const kinds = refusals.map(({ code, details }) => `${code} ${details.mayHaveRun} ${typeof details.retryAfterMs}`);
    expect(new Set(kinds)).toEqual(new Set(["resource_exhausted false number"]));
    await cluster.clock.settle(insisting);
  });
});

/** Acts like a program that ignores hints: retries as soon as it is refused, up to `times` times. */
async function insist(fs: QuorumFs, options: { readonly timeoutMs: number }, times: number): Promise<void> {
  for (let count = 0; count < times; count += 1) {
    try {
      return void (await fs.get("files/x", options));
    } catch {
      // Retry.
    }
  }
}
