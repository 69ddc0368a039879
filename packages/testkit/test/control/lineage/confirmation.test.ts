/** A SuperNode that starts while DataNodes are dead is not confirmed. That must not keep it from replacing them. */
import { expect, test } from "@jest/globals";
import { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";
import { World } from "../../../src/system/world/world.js";

/** Each DataNode has its own host, unless it names that of another. The last `dead` of them die. */
function afterLoss({ nodes, dead }, mend) {
  const world = new World({ seed: 1, readable: false });
  const superNode = { partitions: 8, initialNodes: nodes.length, deadAfterMs: 5000 };
  const cluster = new SimulatedCluster({ world, nodes: 0, superNode, dataNode: {} });
  const play = async () => {
    await cluster.superNode.start();
    for (const flags of nodes) await cluster.addDataNode(flags).start();
    const { client } = await cluster.connect();
    await world.sleep(1000);
    await client.put("files/a", "kept");
    await world.sleep(1000);
    for (const node of cluster.dataNodes.slice(-dead)) node.kill("power");
    await cluster.superNode.stop();
    await cluster.superNode.start();
    await world.sleep(15_000);
    await mend(client, cluster);
    await world.sleep(20_000);
    const { layout, change } = await client.status();
    expect(change).toBeUndefined();
    expect(layout).toBeGreaterThan(1);
    await client.append("files/a", "more");
    await client.lifecycle.run("files");
  };
  return world.run(play());
}

test("a dead DataNode is replaced if two machines have two each", () =>
  afterLoss({ nodes: [{}, { machine: "node1" }, {}, { machine: "node3" }], dead: 1 }, () => undefined));

test("a lost machine of two can be removed, but a leader that only waits does not advise that", () =>
  afterLoss({ nodes: [{}, { machine: "node1" }, {}], dead: 1 }, async (client, cluster) => {
    await expect(client.lifecycle.run("files")).rejects.toThrow(/up to date; if this lasts, run quorumfs doctor/);
    await cluster.addDataNode().start();
    await cluster.world.sleep(1000);
    await client.layout.remove(3, { lost: true });
  }));

test("a recovery needs only the surviving machine", () =>
  afterLoss({ nodes: [{}, {}, {}], dead: 2 }, async ({ recovery }) => {
    await recovery.start(await recovery.plan([2, 3]));
    await recovery.finish();
  }));
