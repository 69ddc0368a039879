import { expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";

test("a lost node's audit log is reported as missing until an operator accepts the gap", async () => {
  await using cluster = await startCluster({ nodes: 5, superNode: { partitions: 8 } });
  const client = await cluster.client();
  await client.buckets.create("builds", { audit: "writes" });
  await cluster.waitUntil("every node has started its log", async () =>
    (await client.audit.verify()).every((check) => !check.error && check.entries > 0),
  );
  const findings = async () =>
    (await client.audit.verify()).flatMap((check) =>
      check.error ? ["no answer"] : check.findings.map(({ message }) => `${check.node}: ${message}`),
    );
  const lose = async (node: number) => {
    const isDown = async () => (await client.status()).nodes.some(({ id, state }) => id === node && state === "down");
    await cluster.waitUntil(`node ${node} is down`, isDown);
    await client.layout.apply([{ node, role: "lost" }]);
    await cluster.waitUntil(`node ${node} has left`, async () => !(await findings()).includes("no answer"));
  };
  // A node that is killed this early has usually not reported on its log. A node that stops gracefully reports where
  // its log ends.
  await cluster.kill(5);
  await lose(5);
  await cluster.stop(4);
  await lose(4);
  expect(await findings()).toEqual([
    "4: the node has left the cluster, and its log of 1 entry or more is missing",
    expect.stringMatching(/^5: the node has left the cluster.* missing$/),
  ]);

  await expect(client.audit.accept(4, { reason: " " })).rejects.toMatchObject({ code: "invalid_argument" });
  expect(await client.audit.accept(4, { reason: "disk failed" })).toHaveLength(1);
  expect(await findings()).toHaveLength(1);
  await client.audit.accept(5, { reason: "stolen" });
  expect(await findings()).toEqual([]);
  expect((await client.audit.verify()).slice(3)).toMatchObject([
    { node: 4, accepted: [{ reason: "disk failed", message: expect.stringContaining("1 entry") }] },
    { node: 5, accepted: [{ reason: "stolen" }] },
  ]);
  expect((await client.events({ kinds: ["audit.gap-accepted"] })).events).toHaveLength(2);
});
