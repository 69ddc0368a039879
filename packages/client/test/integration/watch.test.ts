import { afterAll, beforeAll, beforeEach, expect, test } from "@jest/globals";
import { isCursorExpired, type QuorumFs } from "@quorumfs/client";
import { changesSince, type Cluster, startCluster } from "@quorumfs/test-support";
import { parseCursor } from "../../src/feed/cursor.js";

let cluster: Cluster;
let client: QuorumFs;
let buckets = 0;
let bucket: string;
let since: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 8 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

beforeEach(async () => {
  bucket = `watched-${(buckets += 1)}`;
  await client.buckets.create(bucket);
  since = await client.watchCursor(bucket);
});

const expired = { code: "precondition_failed", details: { cursorExpired: true } };

test("a live watch reports puts and deletes with their versions", async () => {
  const watch = client.watch(bucket, { since })[Symbol.asyncIterator]();
  const first = watch.next();
  const { file } = await client.put(`${bucket}/a\n/../é +`, "one", { attributes: { color: "red" } });
  expect((await first).value).toEqual({ type: "put", ...file, cursor: expect.any(String) });
  const second = watch.next();
  const { version } = await client.delete(file.name);
  expect((await second).value).toMatchObject({ type: "delete", name: file.name, version });
  await watch.return?.();
});

test("a bucket's feed is off until the bucket is first watched", async () => {
  expect((await client.buckets.info("files")).feedKeepMs).toBeUndefined();
  expect((await client.buckets.info(bucket)).feedKeepMs).toBe(7 * 86_400_000);
});

test("every version and delete marker that still exists is reported in order, also those that a node has missed", async () => {
  await client.buckets.setSettings(bucket, { versioning: "enabled" });
  const name = `${bucket}/a`;
  const written: string[] = [];
  const put = async (text: string) =>
    written.push(`put ${(await client.put(name, text)).file.versionId} ${text.length}`);
  await put("first");
  await cluster.stop(3);
  // More than fit into one response.
  for (let size = 1; size <= 140; size += 1) await put("x".repeat(size));
  written.push(`delete ${(await client.delete(name)).versionId} 0`);
  const purged = await client.put(name, "purged");
  await cluster.restart(3);
  await put("last");
  await client.delete(name, { versionId: purged.file.versionId });
  written.push(`delete ${(await client.delete(name)).versionId} 0`);

  const { changes } = await changesSince(client, bucket, { since, everyVersion: true });
  expect(changes.map(({ type, versionId, size = 0 }) => `${type} ${versionId} ${size}`)).toEqual(written);
  expect((await changesSince(client, bucket, { since })).lines).toEqual(["delete a"]);
});

test("a backlog shows the newest state of each file under the prefix", async () => {
  for (const path of ["in/a", "in/a", "in/b", "out"]) await client.put(`${bucket}/${path}`, path);
  await client.delete(`${bucket}/in/b`);
  const { lines, changes } = await changesSince(client, bucket, { since, prefix: "in/" });
  expect(lines).toEqual(["delete in/b", "put in/a"]);
  const resumed = await changesSince(client, bucket, { since: changes[0]?.cursor, prefix: "in/" });
  expect(resumed.changes.map(({ path }) => path)).toContain(changes[1]?.path);
});

test("turning the feed off expires its cursors permanently, and a watch does not turn it on again", async () => {
  await client.buckets.setFeed(bucket, 0);
  await cluster.waitUntil("the cursor has expired", () =>
    changesSince(client, bucket, { since }).then(() => false, isCursorExpired),
  );
  await cluster.waitUntil("new watches are refused", () =>
    client.watchCursor(bucket).then(
      () => false,
      (error: Error) => error.message.includes("quorumfs feed on"),
    ),
  );
  await client.buckets.setFeed(bucket, 60_000);
  await client.watchCursor(bucket);
  await expect(changesSince(client, bucket, { since })).rejects.toMatchObject(expired);
});

test("the audit log records a watch as a listing", async () => {
  await client.buckets.create("audited", { audit: "all" });
  since = await client.watchCursor("audited");
  await client.put("audited/in/a", "x");
  await changesSince(client, "audited", { since, prefix: "in/" });
  await cluster.waitUntil("the watch is in the audit log", async () => {
    for await (const { operation, path } of client.audit.entries({ bucket: "audited" })) {
      if (operation === "list" && path === "in/") return true;
    }
    return false;
  });
});

test("bad input is refused", async () => {
  const invalid = { code: "invalid_argument" };
  for (const text of ["", "yesterday", since.slice(0, -4)]) {
    await expect(changesSince(client, bucket, { since: text })).rejects.toMatchObject(invalid);
  }
  await expect(client.buckets.setFeed(bucket, -1)).rejects.toMatchObject(invalid);
  await expect(client.watchCursor("missing")).rejects.toMatchObject({ code: "not_found" });
  await expect(changesSince(client, "files", { since })).rejects.toMatchObject(expired);
});

test.each(["signal", "close"])("a waiting watch ends on %s", async (how) => {
  const other = await cluster.client();
  const stop = new AbortController();
  const next = other.watch(bucket, { since, signal: stop.signal })[Symbol.asyncIterator]().next();
  const ended = expect(next).rejects.toMatchObject({ code: "cancelled" });
  await other.watchCursor(bucket);
  if (how === "signal") stop.abort();
  else await other.close();
  await ended;
});

test("a watch fails while too few logs are reachable, and later reports a change that only one of them has", async () => {
  await cluster.waitUntil("a new cursor includes every node's log", async () => {
    since = await client.watchCursor(bucket);
    return parseCursor(since).gaps.length === 0;
  });
  await cluster.kill(3);
  await client.put(`${bucket}/voted-by-1-and-2`, "x");
  await cluster.kill(1);
  await expect(changesSince(client, bucket, { since, timeoutMs: 300 })).rejects.toMatchObject({ retryable: true });
  await cluster.kill(2);
  await Promise.all([cluster.restart(2), cluster.restart(3)]);
  await cluster.kill("supernode");
  expect((await changesSince(client, bucket, { since })).lines).toEqual(["put voted-by-1-and-2"]);
});
