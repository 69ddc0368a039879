import { expect, test } from "@jest/globals";
import { ErrorCode, NodeState } from "@quorumfs/proto";
import { errorResult, FakeCluster } from "../fakes/fake-cluster.js";

const noQuorum = errorResult(ErrorCode.ERROR_CODE_QUORUM_UNAVAILABLE, { needed: 2, got: 1 });

/** Puts a file whose coordinators find no quorum, while nodes 2 and 3 of five have been down for 11 s. */
async function failedPut(partition: { nodes: number[]; joining?: number[] }, { failFast = true, ...options } = {}) {
  const cluster = new FakeCluster({ nodes: 5 });
  const { clock } = cluster;
  const { layout } = cluster.cluster;
  layout.partitions = layout.partitions.map((one) => ({ ...one, ...partition }));
  await using fs = await cluster.connect({ failFast });
  cluster.react = () => noQuorum;
  for (const id of [2, 3]) {
    cluster.killNode(id);
    cluster.setState(id, NodeState.NODE_STATE_DOWN);
  }
  const beat = (): void => {
    cluster.publish({ $case: "loads", value: { nodes: [] } });
    clock.after(1000, beat);
  };
  beat();
  await clock.advance(11_000);
  const sinceMs = clock.nowMs();
  const { code } = await clock.settle(fs.put("files/x", "1", options)).catch((thrown) => thrown);
  return { code, hasWaited: clock.nowMs() - sinceMs > 2000 };
}

test("a write fails at once if its quorum needs nodes that are gone", async () => {
  expect(await failedPut({ nodes: [1, 2, 3] })).toEqual({ code: "quorum_unavailable", hasWaited: false });
});

test("one that may have run stays in doubt", async () => {
  const repeat = { requestId: "ab".repeat(16), mayHaveRun: true };
  expect((await failedPut({ nodes: [1, 2, 3] }, repeat)).code).toBe("unknown_outcome");
});

test.each([
  ["the client does not fail fast", { nodes: [1, 2, 3] }, { failFast: false }],
  ["the nodes that are left make a quorum", { nodes: [1, 2, 4] }, {}],
  ["the nodes that are gone were only taking the partition over", { nodes: [1, 4, 5], joining: [1, 2, 3] }, {}],
])("it waits until its deadline if %s", async (_when, partition, options) => {
  expect(await failedPut(partition, options)).toEqual({ code: "quorum_unavailable", hasWaited: true });
});

test("an error names the machines of the replicas that have failed its coordinator", async () => {
  const cluster = new FakeCluster({ nodes: 3 });
  for (const node of cluster.cluster.nodes) node.host = `n${4 - node.id}`;
  await using fs = await cluster.connect();
  const nodes = [1, 3].map((node) => ({ node, reason: "no answer" }));
  cluster.react = () => errorResult(ErrorCode.ERROR_CODE_QUORUM_UNAVAILABLE, { needed: 2, got: 1, nodes });
  await expect(cluster.clock.settle(fs.put("files/x", "1"))).rejects.toThrow("DataNodes 1, 3 on n3, n1");
});
