import { QuorumError } from "quorumfs";
import { startCluster } from "quorumfs/local-cluster";
import { expect, test } from "vitest";

test("a cluster runs inside the test's process", { timeout: 60_000 }, async () => {
  const cluster = await startCluster({ nodes: 3 });
  const fs = await cluster.client();
  await fs.put("files/a", "hello");
  const { content } = await fs.get("files/a");
  expect(Buffer.from(content).toString()).toBe("hello");
  await expect(fs.get("files/missing")).rejects.toBeInstanceOf(QuorumError);
  await cluster.close();
});
