/** Tests clients that start while the SuperNode is down. */
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";

test("a client with a cache file connects and works without a SuperNode", async () => {
  await using cluster = await startCluster({ nodes: 3, superNode: { partitions: 8 } });
  const cacheFile = join(cluster.dataDir, "cluster-view");
  const before = await cluster.client({ cacheFile });
  await before.put("files/small", "small");
  await before.buckets.create("more");
  await cluster.waitUntil("the bucket is known", () => before.buckets.known().some(({ name }) => name === "more"));
  await before.close();
  await cluster.stop("supernode");
  await expect(cluster.client({ timeoutMs: 500 })).rejects.toMatchObject({ code: "unavailable" });

  const client = await cluster.client({ cacheFile });
  expect(client.buckets.known().map(({ name }) => name)).toEqual(["files", "more"]);
  expect(Buffer.from((await client.get("files/small")).content).toString()).toBe("small");
  const large = Buffer.alloc(200_000, "large");
  await client.put("more/large", large);
  expect(Buffer.compare((await client.get("more/large")).content, large)).toBe(0);
  await cluster.kill(3);
  await client.put("files/small", "new");

  await cluster.restart("supernode");
  // Reads are retried until the SuperNode is reachable again; changes are not.
  await client.status();
  await client.buckets.create("newest");
  await cluster.waitUntil("the new bucket is known", () =>
    client.buckets.known().some(({ name }) => name === "newest"),
  );
  await client.put("newest/x", "x");
});
