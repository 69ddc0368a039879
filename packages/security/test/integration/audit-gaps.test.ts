import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { moved, startCluster } from "@quorumfs/test-support";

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
    const { warnings } = await client.layout.plan([{ node, role: "lost" }]);
    expect(warnings).toContain(`the audit log of DataNode ${node} will be lost`);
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

test("a node that leaves hands its log over, also one that it has inherited, and the check still proves them", async () => {
  await using cluster = await startCluster({ nodes: 3, replicas: 1, superNode: { partitions: 6 } });
  const client = await cluster.client();
  await client.buckets.create("builds", { audit: "writes" });
  const puts = async () => (await Array.fromAsync(client.audit.entries({ outcome: "ok" }))).filter(({ path }) => path);
  for (let index = 0; index < 30; index += 1) await client.put(`builds/${index}`, "x");
  const before = await puts();
  expect(new Set(before.map(({ node }) => node)).size).toBe(3);
  const keeperOf = async (node: number) => (await client.audit.verify({ nodes: [node] }))[0]?.keptBy;
  const remove = async (node: number) => {
    await client.layout.remove(node);
    await cluster.waitUntil(`node ${node} has left`, async () => (await keeperOf(node)) !== undefined, 120_000);
  };

  // While no other node can take the log, the node stays. If its removal is called off, it records again.
  await client.layout.drain(3);
  await moved(client);
  const cut = cluster.partition([3], [1, 2]);
  await client.layout.remove(3);
  for await (const { obstacles } of client.layout.watch({ timeoutMs: 120_000 })) {
    if (obstacles.join().includes("DataNode 3 cannot hand over its audit log")) break;
  }
  await client.layout.stop();
  await client.layout.apply([{ node: 3, role: "draining" }]);
  cut.end();
  await client.buckets.setAudit("builds", "all");
  const hasNote = ({ node, note }) => node === 3 && note?.endsWith("to all");
  await cluster.waitUntil("node 3 records again", async () =>
    (await Array.fromAsync(client.audit.entries())).some(hasNote),
  );
  await moved(client);

  await remove(3);
  const heir = await keeperOf(3);
  await remove(heir);
  const last = 3 - heir;
  await cluster.stop(last);
  await cluster.restart(last);
  await cluster.waitUntil("no gap is reported", async () => (await puts()) && (await client.audit.gap()) === undefined);

  const linesOf = (entries) => entries.map(({ node, path }) => `${node} ${path}`).sort();
  expect(linesOf(await puts())).toEqual(linesOf(before));
  const proved = { findings: [], provedUntil: expect.anything() };
  expect(await client.audit.verify()).toMatchObject([1, 2, 3].map((node) => ({ node, ...proved })));

  const directory = join(cluster.dataDir, `datanode-${last}`, "audit");
  const [path] = globSync(join(directory, "from-3-*-audit-*.log"));
  writeFileSync(path, readFileSync(path, "utf8").replace('"op":"put"', '"op":"get"'));
  expect(await client.audit.verify({ nodes: [3] })).toMatchObject([{ keptBy: last, findings: [{ kind: "edited" }] }]);
});
