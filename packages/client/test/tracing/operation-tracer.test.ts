import { afterEach, describe, expect, it } from "@jest/globals";
import { type OperationTrace, QuorumError } from "@quorumfs/core";
import { ErrorCode, TraceKind } from "@quorumfs/proto";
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

const failed = (thrown: unknown) => QuorumError.from(thrown);

const kindsOf = (trace: OperationTrace | undefined) => trace?.steps.map(({ kind }) => kind);

describe("tracing an operation", () => {
  it("asks the coordinator for its steps, and adds the client's own attempts", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    let attempts = 0;
    cluster.react = (_node, request) => {
      attempts += 1;
      return attempts === 1 ? errorResult(ErrorCode.ERROR_CODE_UNAVAILABLE) : resultOf(request);
    };
    const { trace } = await cluster.clock.settle(fs.stat("files/x", { trace: true }));
    expect(cluster.operations.map(({ request }) => request.trace)).toEqual([true, true]);
    expect(kindsOf(trace)).toEqual(["attempt", "answered", "attempt", "answered", "decided"]);
    expect(trace?.steps[2]?.detail).toBe("stat, attempt 2");
  });

  it("requests and returns no trace by default", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    const result = await cluster.clock.settle(fs.stat("files/x"));
    expect(cluster.operations.map(({ request }) => [request.trace, request.traceparent])).toEqual([[false, ""]]);
    expect("trace" in result).toBe(false);
  });

  it("attaches the trace to an error, including unreachable nodes", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    for (const id of [1, 2, 3]) cluster.killNode(id);
    const error = await cluster.clock
      .settle(fs.get("files/x", { trace: true, timeoutMs: 500 }).catch(failed))
      .then(failed);
    expect(kindsOf(error.details.trace)).toEqual(expect.arrayContaining(["attempt", "failed", "waited", "decided"]));
  });

  it("times a coordinator's steps from the start of the attempt, and labels them with its node id", async () => {
    const cluster = new FakeCluster();
    const fs = await open(cluster);
    const step = {
      atUs: 1500,
      kind: TraceKind.TRACE_KIND_ASKED,
      node: 2,
      tookUs: 0,
      ballot: undefined,
      detail: "read",
    };
    cluster.trace = { steps: [step], leftOut: 3 };
    const { trace } = await cluster.clock.settle(fs.stat("files/x", { trace: true }));
    const told = trace?.steps.find(({ kind }) => kind === "asked");
    expect(told).toMatchObject({ coordinator: trace?.steps[0]?.node, node: 2, detail: "read" });
    expect(told?.atMs).toBeCloseTo((trace?.steps[0]?.atMs ?? 0) + 1.5);
    expect(trace?.leftOut).toBe(3);
  });
});
