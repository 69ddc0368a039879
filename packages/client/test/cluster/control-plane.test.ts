import { expect, test } from "@jest/globals";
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
