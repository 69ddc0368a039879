const { QuorumError } = require("quorumfs");
const { startCluster } = require("quorumfs/local-cluster");

test("a cluster runs inside the test's process", async () => {
  const cluster = await startCluster({ nodes: 3, s3: true });
  expect((await fetch(`${cluster.s3.endpoint}/files/a`)).status).toBe(403);
  const fs = await cluster.client();
  await fs.put("files/a", "hello");
  const { content } = await fs.get("files/a");
  expect(Buffer.from(content).toString()).toBe("hello");
  await expect(fs.get("files/missing")).rejects.toBeInstanceOf(QuorumError);
  await cluster.close();
}, 60_000);
