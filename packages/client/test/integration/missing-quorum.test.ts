import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";

// Enough for each DataNode to have coordinated one, and kept its promise.
const names = Array.from({ length: 12 }, (_, index) => `write-all/${index}`);
const call = { timeoutMs: 5_000 };
let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 } });
  client = await cluster.client();
  await client.buckets.create("write-all", { readQuorum: 1, writeQuorum: 3 });
  await client.buckets.create("read-all", { readQuorum: 3, writeQuorum: 1 });
  for (const name of [...names, "read-all/a"]) await client.put(name, "old");
  for (const name of names) await client.get(name);
  await cluster.kill(3);
  await cluster.waitUntil("it is down", async () => (await client.nodes()).some(({ state }) => state === "down"));
});
afterAll(() => cluster.close());

test("a write that cannot reach W, or a read that cannot reach R, names the node; the file stays readable", async () => {
  const lacks = (kind: string) => new RegExp(`no ${kind} quorum: needed 3 answers, got (at most )?2 \\(node 3: `);
  const writes = names.map((name, index) => (index % 3 ? client.put(name, "new", call) : client.delete(name, call)));
  await Promise.all([
    ...writes.map((write) => expect(write).rejects.toThrow(lacks("write"))),
    expect(client.get("read-all/a", call)).rejects.toThrow(lacks("read")),
  ]);
  for (const name of names) expect(Buffer.from((await client.get(name)).content).toString()).toBe("old");
});
