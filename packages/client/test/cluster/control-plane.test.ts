import { expect, jest, test } from "@jest/globals";
import { FakeCluster, superNodeAddress } from "../fakes/fake-cluster.js";

async function withoutSuperNode() {
  const cluster = new FakeCluster();
  const client = await cluster.connect();
  cluster.killSuperNode();
  return { cluster, client };
}

test("an unsent command is delivered exactly once after the SuperNode returns", async () => {
  const { cluster, client } = await withoutSuperNode();
  const calls: string[] = [];
  const unary = async (path: string) => {
    calls.push(path);
    return { bucket: cluster.cluster.buckets[0] };
  };
  cluster.clock.after(300, () => cluster.network.servers.set(superNodeAddress, { unary }));
  await expect(cluster.clock.settle(client.buckets.create("files"))).resolves.toMatchObject({ name: "files" });
  expect(calls.filter((path) => path.endsWith("/CreateBucket"))).toHaveLength(1);
  await client.close();
});

test("a command fails with no effect if the SuperNode stays down", async () => {
  const { cluster, client } = await withoutSuperNode();
  await expect(cluster.clock.settle(client.buckets.create("files"))).rejects.toMatchObject({
    code: "unavailable",
    message: expect.stringContaining("no SuperNode answers"),
  });
  await client.close();
});

test("an earlier outage does not slow down reconnecting to the SuperNode", async () => {
  const cluster = new FakeCluster();
  const { clock, network } = cluster;
  const superNode = network.servers.get(superNodeAddress);
  const client = await cluster.connect();
  cluster.killSuperNode();
  await clock.advance(10_000);
  network.servers.set(superNodeAddress, superNode);
  for (let reports = 0; reports < 4; reports += 1) {
    await clock.advance(5000);
    cluster.publish({ $case: "cluster", value: cluster.cluster });
  }
  const serverStream = jest.fn((...call) => superNode.serverStream(...call));
  cluster.killSuperNode();
  network.servers.set(superNodeAddress, { serverStream });
  await clock.advance(20);
  expect(serverStream).toHaveBeenCalledTimes(1);
  await client.close();
});
