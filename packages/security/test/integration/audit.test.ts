import { readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { AuditEntry, AuditQuery, QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 32 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

/**
 * A busy machine makes the client retry and hedge, and each attempt is logged. Those with the same result count as one,
 * and those that the client has cancelled do not count.
 */
async function entries(query: AuditQuery = {}): Promise<readonly AuditEntry[]> {
  const found: AuditEntry[] = [];
  const resultOf = (entry: AuditEntry) => `${entry.requestId} ${entry.version} ${summaryOf(entry)}`;
  for await (const entry of client.audit.entries(query)) {
    const isRepeated = !!entry.requestId && found.map(resultOf).includes(resultOf(entry));
    if (!isRepeated && entry.outcome !== "cancelled") found.push(entry);
  }
  return found;
}

/** After a restart, the client may take up to a second to connect again. */
const untilAllAnswer = () => cluster.waitUntil("all nodes answer", async () => (await entries()).length > 0);

const summaryOf = ({ operation, path, outcome }: AuditEntry): string => `${operation} ${path} ${outcome}`;
const operations = async (bucket: string, more: AuditQuery = {}) =>
  (await entries({ bucket, ...more })).filter(({ operation }) => operation !== "note").map(summaryOf);

const directoryOf = (node: number): string => join(cluster.dataDir, `datanode-${node}`, "audit");

test("each bucket has its own audit level, which can be changed", async () => {
  await client.buckets.create("builds", { audit: "writes" });
  await client.buckets.create("notes");
  await client.put("builds/a", "one");
  await client.get("builds/a");
  await client.checkPut("builds/a");
  await client.put("notes/a", "one");
  await client.delete("builds/a");
  await client.delete("builds/a").catch(() => undefined);
  expect(await operations("builds")).toEqual(["put a ok", "delete a ok", "delete a not_found"]);
  expect(await operations("notes")).toEqual([]);
  const [put] = await entries({ bucket: "builds", outcome: "ok", newest: 2 });
  expect(put).toMatchObject({ version: expect.any(Number), size: 3, address: expect.stringContaining("127.0.0.1") });

  expect(await client.buckets.setAudit("builds", "all")).toMatchObject({ audit: "all" });
  const levelChanges = async () => (await entries({ bucket: "builds" })).filter(({ note }) => note?.endsWith("to all"));
  await cluster.waitUntil("every node has logged the new audit level", async () => (await levelChanges()).length === 3);
  await client.put("builds/b", "two");
  await client.get("builds/b");
  for await (const _entry of client.list("builds"));
  const since = (await levelChanges())[0]?.at.getTime() ?? 0;
  expect(await operations("builds", { since })).toEqual(["put b ok", "get b ok", "list  ok"]);
});

test("the log continues across restarts, and an entry edited on disk is detected", async () => {
  for (let count = 0; count < 20; count += 1) await client.put(`builds/c${count}`, "three");
  expect(await operations("builds", { prefix: "c" })).toHaveLength(20);
  // Stop gracefully, so that each node tells the SuperNode where its log ends.
  for (const node of [1, 2, 3]) {
    await cluster.stop(node);
    await cluster.restart(node);
  }
  await untilAllAnswer();
  const before = await client.audit.verify();
  const vouched = expect.objectContaining({ findings: [], provedUntil: expect.anything() });
  expect(before).toEqual([vouched, vouched, vouched]);
  const [edited = 0] = [1, 2, 3].filter((node) => {
    const path = join(directoryOf(node), readdirSync(directoryOf(node))[0] ?? "");
    const text = readFileSync(path, "utf8");
    writeFileSync(path, text.replace(/"path":"c\d/, '"path":"d0'));
    return text.includes('"path":"c');
  });
  const after = await client.audit.verify({ nodes: [edited] });
  expect(after).toEqual([expect.objectContaining({ findings: [expect.objectContaining({ kind: "edited" })] })]);
});

test("a node's entries are reported as missing while it is down", async () => {
  await cluster.stop(3);
  const found: AuditEntry[] = [];
  const reading = async () => {
    for await (const entry of client.audit.entries({ timeoutMs: 3000 })) found.push(entry);
  };
  await expect(reading()).rejects.toMatchObject({ code: "unavailable", details: { nodes: [{ node: 3 }] } });
  expect(found.length).toBeGreaterThan(0);
  const checks = await client.audit.verify({ timeoutMs: 3000 });
  expect(checks[2]).toMatchObject({ node: 3, error: { code: "unavailable" } });
  await cluster.restart(3);
  await untilAllAnswer();
});

test("a node that hangs is named, and does not hold up the entries of the others", async () => {
  const hang = cluster.delayMessages({ from: [3], to: ["client"], delayMs: 3_600_000 });
  const found: AuditEntry[] = [];
  const reading = async () => {
    for await (const entry of client.audit.entries()) found.push(entry);
  };
  const nodes = expect.arrayContaining([expect.objectContaining({ node: 3 })]);
  await expect(reading()).rejects.toMatchObject({ code: "unavailable", details: { nodes } });
  expect(found.length).toBeGreaterThan(0);
  hang.end();
  await untilAllAnswer();
});

test("a proxy can name the user that it acts for", async () => {
  let user: string | undefined = "alice";
  const gateway = await cluster.client({ actsFor: () => user });
  await gateway.put("builds/for-alice", "hers");
  user = undefined;
  await gateway.put("builds/for-nobody", "its own");
  const found = await entries({ bucket: "builds", prefix: "for-", outcome: "ok" });
  expect(found.flatMap(({ path, key }) => (path === undefined ? [] : [[path, key]]))).toEqual([
    ["for-alice", "alice"],
    ["for-nobody", undefined],
  ]);
  const hers = await entries({ key: "alice" });
  expect(hers.filter(({ operation }) => operation !== "note").map(summaryOf)).toEqual(["put for-alice ok"]);
});

test("if one node cannot write its log, the others serve audited buckets and no entry is lost", async () => {
  const directory = directoryOf(1);
  const count = 60;
  const putAll = (prefix: string) =>
    Promise.all(Array.from({ length: count }, (_, index) => client.put(`builds/${prefix}${index}`, "four")));
  const writtenBy = async (prefix: string) =>
    (await entries({ bucket: "builds", prefix })).flatMap(({ path, node }) => (path === undefined ? [] : [node]));
  // An attempt that a busy machine has made the client give up has an entry too.
  const loggedPuts = async (prefix: string) =>
    new Set((await entries({ bucket: "builds", prefix, outcome: "ok" })).flatMap(({ path }) => path ?? [])).size;
  renameSync(directory, `${directory}-away`);
  await putAll("before-");
  // Makes every node flush its log, so the first one discovers that it cannot write.
  await entries();
  await putAll("after-");
  renameSync(`${directory}-away`, directory);
  await cluster.waitUntil("all entries have been written", async () => (await loggedPuts("before-")) === count);
  expect(await writtenBy("before-")).toContain(1);
  expect(await loggedPuts("after-")).toBe(count);
  expect(await writtenBy("after-")).not.toContain(1);
});
