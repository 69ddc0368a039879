import { expect, test } from "@jest/globals";
import { isCursorExpired } from "@quorumfs/client";
import { changesSince, moved, startCluster } from "@quorumfs/test-support";

const patienceMs = 120_000;

test("a backlog too big for one page or message arrives in full, and expires after its retention", async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const client = await cluster.client();
  const since = await client.watchCursor("files");
  const large = { attributes: { note: "x".repeat(15_000) } };
  const paths = Array.from({ length: 1100 }, (_, index) => `file-${index}`);
  await Promise.all(
    paths.map((path, index) => client.put(`files/${path}`, "", { timeoutMs: patienceMs, ...(index < 300 && large) })),
  );
  const { lines, cursor } = await changesSince(client, "files", { since, timeoutMs: patienceMs });
  expect(lines).toEqual(paths.map((path) => `put ${path}`).sort());

  await client.buckets.setFeed("files", 1000);
  const hasExpired = () => changesSince(client, "files", { since, prefix: "none" }).then(() => false, isCursorExpired);
  await cluster.waitUntil("the old cursor has expired", hasExpired, patienceMs);
  expect((await changesSince(client, "files", { since: cursor })).lines).toEqual([]);
}, 300_000);

test("a delete is reported even after its tombstone is gone, and files that only move between nodes are not reported", async () => {
  await using cluster = await startCluster({
    nodes: 1,
    superNode: { partitions: 64 },
    dataNode: { tombstoneGraceMs: 200 },
  });
  const client = await cluster.client();
  for (let index = 0; index < 20; index += 1) await client.put(`files/${index}`, "x");
  const holds = (records: number) => async () => (await client.nodes())[0]?.load?.records === records;
  await cluster.waitUntil("all files are counted", holds(20), patienceMs);
  const since = await client.watchCursor("files");
  const { version } = await client.delete("files/0");
  await cluster.waitUntil("the tombstone is collected", holds(19), patienceMs);
  await cluster.addNode();
  await client.layout.apply();
  await moved(client);
  expect((await changesSince(client, "files", { since })).changes).toMatchObject([
    { type: "delete", path: "0", version },
  ]);
}, 300_000);
