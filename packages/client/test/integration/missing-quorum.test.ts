import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";

// Enough for each DataNode to have coordinated one, and kept its promise.
const names = Array.from({ length: 12 }, (_, index) => `write-all/${index}`);
const call = { timeoutMs: 5_000 };
let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3 });
  client = await cluster.client();
  await client.buckets.create("write-all", { readQuorum: 1, writeQuorum: 3 });
  await client.buckets.create("read-all", { readQuorum: 3, writeQuorum: 1 });
  for (const name of [...names, "read-all/a"]) await client.put(name, "old");
  for (const name of names) await client.get(name);
  await cluster.kill(3);
  await cluster.waitUntil("it is down", async () => (await client.nodes()).some(({ state }) => state === "down"));
});
afterAll(() => cluster.close());

test("a write that cannot reach W names the node, and leaves its file readable", async () => {
  const message = /no write quorum: needed 3 answers, got (at most )?2 \(node 3: /;
  await Promise.all(
    names.map((name, index) =>
      expect(index % 3 ? client.put(name, "new", call) : client.delete(name, call)).rejects.toThrow(message),
    ),
  );
  for (const name of names) expect(Buffer.from((await client.get(name)).content).toString()).toBe("old");
});

test("a read that cannot reach R names the node, and counts those that are alive", async () => {
  const message = /no read quorum: needed 3 answers, got (at most )?2 \(node 3: /;
  await expect(client.get("read-all/a", call)).rejects.toThrow(message);
});
