import { expect, test } from "@jest/globals";
import { same, sample, startCluster } from "@quorumfs/test-support";
import { pacedWorker } from "./paced-worker.js";

test("a cluster goes from one copy to three, five and three again, while clients read and write", async () => {
  await using cluster = await startCluster({ nodes: 1, replicas: 1, superNode: { partitions: 16 } });
  const client = await cluster.client();
  const large = sample(300_000, 1);
  await client.buckets.create("docs", { versioning: "enabled" });
  const { versionId } = (await client.put("docs/a", large)).file;
  await client.put("docs/a", "newer");
  const cursor = await client.watchCursor("files");
  await client.put("files/watched", "x");
  await expect(client.layout.plan([], { replicas: 3 })).rejects.toThrow("every file needs 3 DataNodes");

  const quorums = async (name) => {
    const { replicas, readQuorum, writeQuorum } = await client.buckets.info(name);
    return `${replicas}/${readQuorum}/${writeQuorum}`;
  };
  const resize = async (replicas) => {
    while (cluster.nodes.length < replicas) await cluster.addNode();
    const workers = pacedWorker(client);
    await client.layout.apply([], { replicas });
    await client.put(`files/large-${replicas}`, large);
    await cluster.waitUntil("the layout change has finished", async () => !(await client.layout.show()).change);
    await workers.stop();
    expect(workers.failures).toEqual([]);
    expect(new Set((await client.layout.partitions()).map(({ nodes }) => nodes.length))).toEqual(new Set([replicas]));
  };

  await resize(3);
  expect(await quorums("files")).toBe("3/2/2");
  await client.buckets.create("reads", { readQuorum: 1 });
  await cluster.addNode();
  await cluster.addNode();
  expect((await client.layout.plan([], { replicas: 5 })).warnings).toEqual(
    expect.arrayContaining([
      "buckets docs, files: R=2 W=2 become R=3 W=3, so that 2 replicas can be down",
      "bucket reads: R=1 W=3 become R=1 W=5, so that every replica has to be up",
    ]),
  );
  await resize(5);
  expect([await quorums("files"), await quorums("reads")]).toEqual(["5/3/3", "5/1/5"]);
  await resize(3);
  // The SuperNode restarts with the cluster's original N in its settings.
  await cluster.restart("supernode");
  await cluster.ready();
  expect([await quorums("files"), await quorums("reads")]).toEqual(["3/2/2", "3/1/3"]);

  const watched = [];
  for await (const { path } of client.watch("files", { since: cursor, follow: false })) watched.push(path);
  expect(watched).toContain("watched");
  // Node 1 originally held the only copy.
  await cluster.kill(1);
  expect(same((await client.get("docs/a", { versionId })).content, large)).toBe("same");
  for (const size of [3, 5]) expect(same((await client.get(`files/large-${size}`)).content, large)).toBe("same");
}, 240_000);
