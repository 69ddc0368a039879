import { afterEach, describe, expect, it } from "@jest/globals";
import { ErrorCode, NodeState } from "@quorumfs/proto";
import type { QuorumFs } from "../../src/index.js";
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

function coordinatorsOf(cluster: FakeCluster): readonly number[] {
  return cluster.operations.map(({ node }) => node);
}

describe("failover", () => {
  it("put: goes to the file's first replica", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    await cluster.clock.settle(Promise.all([fs.put("files/x", "1"), fs.put("files/x", "2")]));
    const [first, second] = coordinatorsOf(cluster);
    expect(first).toBe(second);
  });

  it("put: fails over at once if the connection is refused", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    await cluster.clock.settle(fs.put("files/x", "1"));
    const [first = 0] = coordinatorsOf(cluster);
    cluster.killNode(first);
    const startedAtMs = cluster.clock.nowMs();
    await cluster.clock.settle(fs.put("files/x", "2"));
    expect(cluster.clock.nowMs()).toBe(startedAtMs);
    expect(coordinatorsOf(cluster)[1]).not.toBe(first);
  });

  it("names the DataNodes' ports if only the SuperNode was ever reached", async () => {
    const cluster = new FakeCluster();
    const early = await open(cluster);
    await cluster.clock.settle(
      Promise.all(["a", "b", "c", "d", "e", "f"].map((name) => early.put(`files/${name}`, "1"))),
    );
    for (const node of [1, 2, 3]) cluster.killNode(node);
    await using late = await cluster.connect();
    const failureOf = (work) => cluster.clock.settle(work.catch(({ message }) => message));
    expect(await failureOf(late.get("files/a"))).toMatch(/DataNodes' ports .* forwarded/);
    expect(await failureOf(late.put("files/large", new Uint8Array(1_000_000)))).toMatch(/DataNodes' ports/);
    expect(await failureOf(early.get("files/a"))).not.toMatch(/ports/);
  });

  it("put: retries with the same request id and may_have_run after a lost connection", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => (cluster.operations.length === 1 ? "break" : resultOf(request));
    await cluster.clock.settle(fs.put("files/x", "1"));
    const [first, second] = cluster.operations.map(({ request }) =>
      request.operation?.$case === "put" ? request.operation.value.mutation : undefined,
    );
    expect(first?.mayHaveRun).toBe(false);
    expect(second?.mayHaveRun).toBe(true);
    expect(second?.requestId).toEqual(first?.requestId);
  });

  it("put: fails over if its coordinator leaves the cluster", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => (cluster.operations.length === 1 ? "hang" : resultOf(request));
    const put = fs.put("files/x", "1");
    await cluster.clock.quiet();
    const [first] = coordinatorsOf(cluster);
    cluster.removeNode(first ?? 0);
    await cluster.clock.settle(put);
    expect(coordinatorsOf(cluster)).toHaveLength(2);
    expect(coordinatorsOf(cluster)[1]).not.toBe(first);
  });

  it("put: abandons a hung coordinator within a second", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => (cluster.operations.length === 1 ? "hang" : resultOf(request));
    const startedAtMs = cluster.clock.nowMs();
    await cluster.clock.settle(fs.put("files/x", "1"));
    expect(cluster.clock.nowMs() - startedAtMs).toBeLessThanOrEqual(1000);
    expect(new Set(coordinatorsOf(cluster)).size).toBe(2);
    // If the node recovers, it must not start the put.
    await cluster.clock.quiet();
    const cancelled = cluster.seen.find(({ request }) => request.operation?.$case === "cancel");
    expect(cancelled?.node).toBe(coordinatorsOf(cluster)[0]);
  });

  it("put: keeps waiting for a slow node that still answers other requests", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => ({
      afterMs: cluster.operations.length === 1 ? 1500 : 10,
      result: resultOf(request),
    });
    const slow = fs.put("files/x", "1");
    const others = Promise.all(
      Array.from({ length: 20 }, async (_, index) => {
        await new Promise<void>((resolve) => cluster.clock.after(index * 80, resolve));
        await fs.put("files/x", "2");
      }),
    );
    await cluster.clock.settle(Promise.all([slow, others]));
    expect(new Set(coordinatorsOf(cluster)).size).toBe(1);
  });

  it("get: keeps waiting if the whole cluster is slow", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => ({ afterMs: 2000, result: resultOf(request) });
    const { file } = await cluster.clock.settle(fs.get("files/x"));
    expect(file.version).toBe(7);
  });

  it("put: all puts waiting for a hung node fail over together", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    await cluster.clock.settle(fs.put("files/x", "1"));
    const [hanging] = coordinatorsOf(cluster);
    cluster.hanging.add(hanging ?? 0);
    const startedAtMs = cluster.clock.nowMs();
    const writes = [0, 200, 400, 600].map(async (delayMs) => {
      await new Promise<void>((resolve) => cluster.clock.after(delayMs, resolve));
      await fs.put("files/x", "2");
    });
    await cluster.clock.settle(Promise.all(writes));
    expect(cluster.clock.nowMs() - startedAtMs).toBeLessThanOrEqual(1000);
  });

  it("put: later puts avoid a hung node until it recovers", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    await cluster.clock.settle(fs.put("files/x", "1"));
    const [first = 0] = coordinatorsOf(cluster);
    cluster.hanging.add(first);
    await cluster.clock.settle(fs.put("files/x", "1"));
    const asked = cluster.operations.length;
    for (let round = 0; round < 50; round += 1) {
      const startedAtMs = cluster.clock.nowMs();
      await cluster.clock.settle(fs.put("files/x", "1"));
      expect(cluster.clock.nowMs()).toBe(startedAtMs);
      await cluster.clock.advance(200);
    }
    expect(coordinatorsOf(cluster).slice(asked)).not.toContain(first);
    cluster.hanging.clear();
    await cluster.clock.advance(10_000);
    await cluster.clock.settle(fs.put("files/x", "1"));
    expect(coordinatorsOf(cluster).at(-1)).toBe(first);
  });

  it("put: uses a node again once it has reconnected", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    await cluster.clock.settle(fs.put("files/x", "1"));
    const [first = 0] = coordinatorsOf(cluster);
    cluster.killNode(first);
    await cluster.clock.settle(fs.put("files/x", "1"));
    cluster.startNode(first);
    await cluster.clock.advance(2000);
    await cluster.clock.settle(fs.put("files/x", "1"));
    expect(coordinatorsOf(cluster).at(-1)).toBe(first);
  });

  it("put: skips a node that the SuperNode reports as down", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    await cluster.clock.settle(fs.put("files/x", "1"));
    const [first = 0] = coordinatorsOf(cluster);
    cluster.setState(first, NodeState.NODE_STATE_DOWN);
    await cluster.clock.quiet();
    await cluster.clock.settle(fs.put("files/x", "1"));
    expect(coordinatorsOf(cluster)[1]).not.toBe(first);
  });

  it("get: works while the SuperNode is down", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.killSuperNode();
    await cluster.clock.advance(5000);
    const { file } = await cluster.clock.settle(fs.get("files/x"));
    expect(file.version).toBe(7);
  });

  it("get: damaged content is read from another replica", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => {
      const result = resultOf(request);
      if (cluster.operations.length === 1 && result.$case === "get") result.value.content = Buffer.from("damaged");
      return result;
    };
    const { content } = await cluster.clock.settle(fs.get("files/x"));
    expect(Buffer.from(content).toString()).toBe("content");
    expect(new Set(coordinatorsOf(cluster)).size).toBe(2);
  });

  it("get: fails with corrupt if all copies are damaged", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => errorResult(ErrorCode.ERROR_CODE_CORRUPT);
    await expect(cluster.clock.settle(fs.get("files/x"))).rejects.toMatchObject({ code: "corrupt" });
  });

  it("put: retries a contended file at the same coordinator", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) =>
      cluster.operations.length < 4
        ? errorResult(ErrorCode.ERROR_CODE_UNAVAILABLE, { retryAfterMs: 20 })
        : resultOf(request);
    await cluster.clock.settle(fs.put("files/x", "1"));
    expect(coordinatorsOf(cluster)).toHaveLength(4);
    expect(new Set(coordinatorsOf(cluster)).size).toBe(1);
  });

  it("put: runs at most four puts of one file at a time, in order", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => ({ afterMs: 10, result: resultOf(request) });
    const writes = Array.from({ length: 10 }, (_, index) => fs.put("files/x", String(index)));
    const other = fs.put("files/y", "y");
    await cluster.clock.quiet();
    expect(cluster.operations).toHaveLength(5);
    await cluster.clock.settle(Promise.all([...writes, other]));
    const contents = cluster.operations.flatMap(({ request: { operation } }) =>
      operation?.$case === "put" && operation.value.path === "x"
        ? [Buffer.from(operation.value.content).toString()]
        : [],
    );
    expect(contents).toEqual(["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]);
  });

  it("put: switches to a better coordinator only when the current one is done with the file", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    await cluster.clock.settle(fs.put("files/x", "1"));
    const [first = 0] = coordinatorsOf(cluster);
    cluster.setState(first, NodeState.NODE_STATE_DOWN);
    await cluster.clock.quiet();
    cluster.react = (_node, request) => ({ afterMs: 100, result: resultOf(request) });
    const early = fs.put("files/x", "2");
    await cluster.clock.quiet();
    cluster.setState(first, NodeState.NODE_STATE_UP);
    await cluster.clock.quiet();
    await cluster.clock.settle(Promise.all([early, fs.put("files/x", "3")]));
    await cluster.clock.settle(fs.put("files/x", "4"));
    const [, second, third, fourth] = coordinatorsOf(cluster);
    expect(second).not.toBe(first);
    expect(third).toBe(second);
    expect(fourth).toBe(first);
  });

  it("put: holds back later puts of a file while one is in doubt", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    const contents: string[] = [];
    cluster.react = (_node, request) => {
      const { operation } = request;
      if (operation?.$case !== "put") return "hang";
      const content = Buffer.from(operation.value.content).toString();
      contents.push(content);
      if (content !== "0") return { afterMs: 10, result: resultOf(request) };
      const attempts = contents.filter((each) => each === "0").length;
      return attempts < 4 ? errorResult(ErrorCode.ERROR_CODE_UNKNOWN_OUTCOME) : resultOf(request);
    };
    await cluster.clock.settle(Promise.all(Array.from({ length: 20 }, (_, index) => fs.put("files/x", String(index)))));
    const last = contents.lastIndexOf("0");
    expect(contents.slice(0, last).filter((content) => content !== "0")).toEqual(["1", "2", "3"]);
  });

  it("put: times out while waiting for its turn", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => "hang";
    const writes = Promise.allSettled(Array.from({ length: 4 }, () => fs.put("files/x", "1", { timeoutMs: 9000 })));
    const fifth = fs.put("files/x", "1", { timeoutMs: 100 });
    await expect(cluster.clock.settle(fifth)).rejects.toMatchObject({ code: "resource_exhausted" });
    await cluster.clock.settle(writes);
  });

  it("get: sends fewer requests to a slow node", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (node, request) => ({ afterMs: node === 1 ? 100 : 1, result: resultOf(request) });
    for (let round = 0; round < 60; round += 1) await cluster.clock.settle(fs.get("files/x"));
    const slow = coordinatorsOf(cluster).filter((node) => node === 1).length;
    expect(slow).toBeLessThan(10);
  });

  it("put: says how many nodes are missing while the cluster is forming", async () => {
    const cluster = new FakeCluster({ formed: false, nodes: 2 });
    const fs = await open(cluster);
    await expect(fs.put("files/x", "1")).rejects.toMatchObject({
      code: "unavailable",
      message: "the cluster is still forming: 2 of 3 DataNodes have joined",
    });
  });
});
