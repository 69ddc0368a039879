import { afterEach, describe, expect, it } from "@jest/globals";
import { ErrorCode, type FileRequest } from "@quorumfs/proto";
import type { QuorumFs } from "../../src/index.js";
import { errorResult, FakeCluster, fileOf, resultOf } from "../fakes/fake-cluster.js";

let client: QuorumFs | undefined;

afterEach(async () => {
  await client?.close();
  client = undefined;
});

async function open(cluster: FakeCluster): Promise<QuorumFs> {
  client = await cluster.connect();
  return client;
}

function mutationOf(request: FileRequest | undefined) {
  const operation = request?.operation;
  return operation?.$case === "put" || operation?.$case === "delete" ? operation.value.mutation : undefined;
}

const precondition = errorResult(ErrorCode.ERROR_CODE_PRECONDITION_FAILED, { currentVersion: 3 });

const notFound = errorResult(ErrorCode.ERROR_CODE_NOT_FOUND);

describe("outcome of a mutation", () => {
  it("a failed precondition on the first attempt is final, and reports the current version", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => precondition;
    await expect(cluster.clock.settle(fs.put("files/x", "1", { ifVersion: 2 }))).rejects.toMatchObject({
      code: "precondition_failed",
      details: { currentVersion: 3 },
    });
    expect(cluster.operations).toHaveLength(1);
  });

  it("a failed precondition after a lost attempt is definite, since the retry set may_have_run", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => (cluster.operations.length === 1 ? "break" : precondition);
    await expect(cluster.clock.settle(fs.put("files/x", "1", { ifAbsent: true }))).rejects.toMatchObject({
      code: "precondition_failed",
    });
    expect(mutationOf(cluster.operations[1]?.request)?.mayHaveRun).toBe(true);
  });

  it("delete: not found after a lost attempt is definite", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => (cluster.operations.length === 1 ? "break" : notFound);
    await expect(cluster.clock.settle(fs.delete("files/x"))).rejects.toMatchObject({ code: "not_found" });
  });

  it("put: a missing bucket after a lost attempt leaves the outcome unknown", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => (cluster.operations.length === 1 ? "break" : notFound);
    await expect(cluster.clock.settle(fs.put("files/x", "1"))).rejects.toMatchObject({ code: "unknown_outcome" });
  });

  it.each([
    ["quorum unavailable", ErrorCode.ERROR_CODE_QUORUM_UNAVAILABLE, "quorum_unavailable"],
    ["unavailable", ErrorCode.ERROR_CODE_UNAVAILABLE, "unavailable"],
    ["overload", ErrorCode.ERROR_CODE_RESOURCE_EXHAUSTED, "resource_exhausted"],
  ])("has no effect if every attempt until the deadline fails with %s", async (_name, wire, code) => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => errorResult(wire);
    await expect(cluster.clock.settle(fs.put("files/x", "1", { timeoutMs: 5000 }))).rejects.toMatchObject({ code });
    expect(cluster.operations.length).toBeGreaterThan(3);
    expect(cluster.operations.every(({ request }) => mutationOf(request)?.mayHaveRun === false)).toBe(true);
  });

  it("is unknown if a lost attempt is followed by no quorum until the deadline", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () =>
      cluster.operations.length === 1 ? "break" : errorResult(ErrorCode.ERROR_CODE_QUORUM_UNAVAILABLE);
    await expect(cluster.clock.settle(fs.put("files/x", "1", { timeoutMs: 5000 }))).rejects.toMatchObject({
      code: "unknown_outcome",
      details: { requestId: expect.stringMatching(/^[0-9a-f]{32}$/) },
    });
  });

  it("is resolved by the next coordinator if the first reports it as unknown", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) =>
      cluster.operations.length === 1 ? errorResult(ErrorCode.ERROR_CODE_UNKNOWN_OUTCOME) : resultOf(request);
    const { file } = await cluster.clock.settle(fs.put("files/x", "1"));
    expect(file.version).toBe(7);
    expect(mutationOf(cluster.operations[1]?.request)?.mayHaveRun).toBe(true);
  });

  it("is reported as unknown once several coordinators cannot determine it", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => errorResult(ErrorCode.ERROR_CODE_UNKNOWN_OUTCOME);
    await expect(cluster.clock.settle(fs.put("files/x", "1"))).rejects.toMatchObject({ code: "unknown_outcome" });
    expect(cluster.operations.length).toBeLessThan(6);
  });

  it("is retried while coordinators keep losing races for the file", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    const lostRace = errorResult(ErrorCode.ERROR_CODE_UNKNOWN_OUTCOME, { retryAfterMs: 20 });
    cluster.react = (_node, request) => (cluster.operations.length <= 6 ? lostRace : resultOf(request));
    const { file } = await cluster.clock.settle(fs.put("files/x", "1"));
    expect(file.version).toBe(7);
  });

  it("is reported as unknown at the deadline if every node hangs", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => "hang";
    const startedAtMs = cluster.clock.nowMs();
    await expect(cluster.clock.settle(fs.put("files/x", "1", { timeoutMs: 4000 }))).rejects.toMatchObject({
      code: "unknown_outcome",
    });
    expect(cluster.clock.nowMs() - startedAtMs).toBeLessThanOrEqual(4010);
  });

  it("is a definite failure if no node is reachable", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    for (const id of [1, 2, 3]) cluster.killNode(id);
    await expect(cluster.clock.settle(fs.put("files/x", "1", { timeoutMs: 2000 }))).rejects.toMatchObject({
      code: "unavailable",
    });
  });

  it("is unknown after a coordinator's internal error", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => errorResult(ErrorCode.ERROR_CODE_INTERNAL);
    await expect(cluster.clock.settle(fs.put("files/x", "1"))).rejects.toMatchObject({ code: "unknown_outcome" });
    expect(cluster.operations).toHaveLength(3);
  });

  it("is unknown if aborted in flight, and the coordinator is notified", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => "hang";
    const abort = new AbortController();
    const write = fs.put("files/x", "1", { signal: abort.signal });
    const outcome = expect(write).rejects.toMatchObject({ code: "unknown_outcome" });
    await cluster.clock.quiet();
    abort.abort();
    await outcome;
    await cluster.clock.quiet();
    expect(cluster.seen.at(-1)?.request.operation?.$case).toBe("cancel");
  });

  it("is cancelled, with nothing sent, if aborted beforehand", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    await expect(fs.put("files/x", "1", { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: "cancelled" });
    expect(cluster.operations).toHaveLength(0);
  });

  it("is unknown if the client is closed before the answer, whereas a read fails as cancelled", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = () => "hang";
    const write = expect(fs.put("files/x", "1")).rejects.toMatchObject({ code: "unknown_outcome" });
    const read = expect(fs.get("files/y")).rejects.toMatchObject({ code: "cancelled" });
    await cluster.clock.quiet();
    await fs.close();
    await Promise.all([write, read]);
  });

  it("every attempt carries the highest version that the client knew before the first one", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => {
      if (request.operation?.$case !== "stat") return cluster.operations.length === 3 ? "break" : resultOf(request);
      const vote = { nodes: [1], replicas: [1, 2, 3], durability: 1 } as const;
      return {
        $case: "stat",
        value: { file: fileOf("x", Buffer.from("1"), 41), vote: { ...vote, nodes: [1], replicas: [1] } },
      };
    };
    await cluster.clock.settle(fs.stat("files/x"));
    await cluster.clock.settle(fs.get("files/x"));
    await cluster.clock.settle(fs.put("files/x", "1"));
    const puts = cluster.operations.filter(({ request }) => request.operation?.$case === "put");
    expect(puts.map(({ request }) => mutationOf(request)?.seenVersion)).toEqual([41, 41]);
  });

  it("a mutation that the caller repeats with mayHaveRun carries no seen version", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    cluster.react = (_node, request) => resultOf(request);
    await cluster.clock.settle(fs.put("files/x", "1"));
    const requestId = "ab".repeat(16);
    await cluster.clock.settle(fs.put("files/x", "2", { requestId, mayHaveRun: true }));
    await cluster.clock.settle(fs.delete("files/x", { requestId, mayHaveRun: true }));
    const mutations = cluster.operations.flatMap(({ request }) => mutationOf(request) ?? []);
    expect(mutations.map(({ seenVersion }) => seenVersion)).toEqual([0, 0, 0]);
  });
});
