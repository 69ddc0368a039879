import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { Cluster, MaintenanceServiceService } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { checkQuorums } from "../../src/admin/health.js";
import { ClusterView } from "../../src/cluster/cluster-view.js";
import { confirmKeys } from "../../src/admin/revocation.js";

const bug = new QuorumError({ code: "internal", message: "the handler has a bug" });
const nodesWith = (unary) => () => new Map([[1, { channel: { unary } }]]);

test("a DataNode whose health check ends in an internal error is unhealthy, although it answers other calls", async () => {
  const nodes = nodesWith(async (method) =>
    method === MaintenanceServiceService.checkHealth ? Promise.reject(bug) : {},
  );
  const layout = { number: 1, partitions: [{ nodes: [1] }] };
  const view = () => new ClusterView(Cluster.fromPartial({ replicas: 1, nodes: [{ id: 1 }], layout }));
  expect(await checkQuorums({ nodes, view, clock: new VirtualClock() }, {})).toMatchObject({
    canRead: false,
    canWrite: false,
    unhealthy: [{ node: 1, error: { code: "internal" } }],
  });
});

test("an internal error of the SuperNode fails the confirmation of keys as it is", async () => {
  await expect(confirmKeys({ control: { ask: () => Promise.reject(bug) } }, {})).rejects.toBe(bug);
});

test("a DataNode that answers the keys with an internal error has not confirmed them", async () => {
  const ask = async () => ({ rights: { revision: 2 }, nodes: [1], gateways: [], slowNodes: [1], slowGateways: [] });
  const nodes = nodesWith(() => Promise.reject(bug));
  expect(await confirmKeys({ control: { ask }, nodes }, {})).toEqual({ nodes: [1], gateways: [], isAnyUp: true });
});
