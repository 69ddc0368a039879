/** The console's work on files while one of four DataNodes is down, and then two. The tests build on each other. */
import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { ask, askJson } from "@quorumfs/test-support/console-requests";
import { soakTest } from "@quorumfs/test-support/suite";
import { unzipSync } from "fflate";

/** Enough names that the node holds some of them, and sizes that are stored in records and in chunks. */
const files = Object.fromEntries(
  Array.from({ length: 24 }, (_, at) => [`${100 + at}`, randomBytes(at % 3 === 0 ? 300_000 : 100)]),
);
const names = Object.keys(files);

let cluster, client;

const get = async (path: string) => (await ask(cluster.consoleUrl, `/api/${path}`)).json;
const post = async (path: string, body: object) =>
  (await askJson(cluster.consoleUrl, `/api/${path}`, "POST", body)).json;
const listed = async (query: string) => (await get(`files?bucket=team&${query}`)).entries;
const download = async ({ id }) => (await fetch(`${cluster.consoleUrl}/api/files/archive?id=${id}`)).arrayBuffer();
const ticketFor = (prefix: string) => post("files/archive", { bucket: "team", prefix, names });

async function expectWhole(prefix: string): Promise<void> {
  const unpacked = unzipSync(new Uint8Array(await download(await ticketFor(prefix))));
  expect(Object.keys(unpacked).filter((name) => files[name].equals(unpacked[name]))).toEqual(names);
}

async function untilDown(count: number): Promise<void> {
  const down = async () => (await client.nodes()).filter(({ state }) => state === "down");
  await waitUntil(`${count} DataNodes are down`, async () => (await down()).length === count);
}

beforeAll(async () => {
  cluster = await startCluster({ nodes: 4, console: true, superNode: { partitions: 16 } });
  client = await cluster.client();
  await client.buckets.create("team", { versioning: "enabled" });
  await Promise.all(names.map((name) => client.put(`team/old/${name}`, files[name])));
  await client.snapshots.create("team", { name: "monday" });
});

afterAll(() => cluster.close());

test("a ZIP file is whole if a node dies just before it, and the cluster has not noticed yet", async () => {
  await cluster.kill(2);
  await expectWhole("old/");
});

test("renames a folder", async () => {
  await untilDown(1);
  const moves = names.map((name) => ({ path: `old/${name}`, to: `new/${name}` }));
  expect(await post("files/move", { bucket: "team", files: moves })).toEqual({ failures: [] });
  expect(await listed("prefix=old/")).toEqual([]);
  await expectWhole("new/");
});

test("restores deleted files", async () => {
  const deleted = (await listed("prefix=old/&past=deleted")).map(({ path, past: { versionId, currentVersion } }) => ({
    path,
    versionId,
    currentVersion,
  }));
  expect(await post("files/restore", { bucket: "team", files: deleted })).toEqual({ failures: [] });
  await expectWhole("old/");
});

test("restores a snapshot, and then counts the bucket's files anew", async () => {
  await client.put("team/old/100", "ruined");
  const result = await post("snapshots/restore?bucket=team&name=monday", { prefix: "" });
  expect(result).toMatchObject({ deleted: names.length, skipped: 0 });
  await expectWhole("old/");
  const counted = async () => (await get("bucket/usage?bucket=team")).at(-1);
  await waitUntil("the files are counted", async () => (await counted())?.files === names.length);
  expect((await counted()).bytes).toBe(Buffer.concat(Object.values(files)).length);
});

// The console waits half a minute for the nodes to return.
soakTest("without a quorum, a ZIP file and a rename fail with the reason, and nothing is lost", async () => {
  const ticket = await ticketFor("old/");
  await cluster.kill(3);
  await untilDown(2);
  const moves = names.slice(0, 8).map((name) => ({ path: `old/${name}`, to: `last/${name}` }));
  const [{ failures }] = await Promise.all([
    post("files/move", { bucket: "team", files: moves }),
    expect(download(ticket)).rejects.toThrow(),
  ]);
  const status = await get(`files/archive/status?id=${ticket.id}`);
  expect(status).toEqual({ state: "failed", message: expect.stringContaining("node 3: it is down") });
  expect(new Set(failures.map(({ code }) => code))).toEqual(new Set(["quorum_unavailable"]));
  await Promise.all([cluster.restart(2), cluster.restart(3)]);
  await cluster.ready();
  for (const { path, to } of moves) {
    const { content } = await client.get(`team/${failures.some((one) => one.path === path) ? path : to}`);
    expect(files[path.slice("old/".length)].equals(content)).toBe(true);
  }
});
