import { describe, expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";

describe("addNode", () => {
  test("starts a DataNode in the next zone with the requested capacity", async () => {
    await using cluster = await startCluster({ nodes: 3, zones: ["a", "b"], superNode: { partitions: 16 } });
    const client = await cluster.client();
    await client.put("files/before", "x");
    const added = await cluster.addNode({ capacityBytes: 12_345 });
    expect(added).toMatchObject({ id: 4, nodeId: 4, running: true });
    const byId = new Map((await client.nodes()).map((node) => [node.id, node]));
    expect([1, 2, 3, 4].map((id) => byId.get(id)?.zone)).toEqual(["a", "b", "a", "b"]);
    expect(byId.get(4)).toMatchObject({ state: "up", address: added.address, capacityBytes: 12_345 });
    await cluster.kill(4);
    await cluster.restart(4);
    await cluster.ready();
    expect((await client.get("files/before")).file.size).toBe(1);
  });
});
