import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { ask, askJson } from "@quorumfs/test-support/console-requests";
import { chunkFiles, flipByte } from "@quorumfs/test-support/disks";
import { unzipSync } from "fflate";
import type { ArchiveTicket } from "../../src/api/index.js";

const large = Buffer.alloc(20 * 2 ** 20, "0123456");

let cluster: Cluster;
let client: QuorumFs;
let url: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, console: true });
  client = await cluster.client();
  url = cluster.consoleUrl ?? "";
  await client.put("files/large", large);
});

afterAll(() => cluster.close());

async function archiveUrl(...names: readonly string[]): Promise<string> {
  const { json } = await askJson(url, "/api/files/archive", "POST", { bucket: "files", names });
  return `${url}/api/files/archive?id=${(json as ArchiveTicket).id}`;
}

const unpack = async (address: string) => unzipSync(new Uint8Array(await (await fetch(address)).arrayBuffer()));

const statusOf = async (address: string) =>
  (await ask(url, `/api/files/archive/status${new URL(address).search}`)).json;

test("keeps archive entry names distinct and inside the archive's folder", async () => {
  const names = {
    "../up": "%2E%2E/up",
    "/top": "%2F/top",
    "C:": "C%3A",
    "a/%2F/b": "a/%2F/b",
    "a//b": "a/%2F (2)/b",
    "a/A: notes.txt": "a/A: notes.txt",
    "a/100%10.txt": "a/100%10.txt",
    "a/x\\y\n": "a/x%5Cy%0A",
    "a/50%": "a/50%",
    "a/marker/": "a/marker/",
  };
  for (const path of Object.keys(names)) await client.put(`files/${path}`, "");
  const address = await archiveUrl("../", "/", "C:", "a/");
  expect(Object.keys(await unpack(address)).sort()).toEqual(Object.values(names).sort());
  expect((await fetch(address)).status).toBe(404);
});

test("says beforehand which names will change", async () => {
  const paths = ["f/x", "f/x/a", "f/x/b", ...Array.from({ length: 9 }, (_, at) => `f/y\\${at}`)];
  await Promise.all(paths.map((path) => client.put(`files/${path}`, path)));
  const { json } = await askJson(url, "/api/files/archive", "POST", { bucket: "files", names: ["f/"] });
  const { changedCount, changedNames } = json as ArchiveTicket;
  expect([changedCount, changedNames.length]).toEqual([10, 8]);
  expect(changedNames.slice(0, 2)).toEqual([
    { path: "f/x/", name: "f/x (2)/" },
    { path: "f/y\\0", name: "f/y%5C0" },
  ]);
});

test("an archive that is sent whole or cancelled has not failed", async () => {
  const [whole, cancelled] = [await archiveUrl("f/"), await archiveUrl("large")];
  expect(await statusOf(whole)).toEqual({ state: "waiting" });
  await unpack(whole);
  await (await fetch(cancelled)).body?.cancel();
  await waitUntil("the console has noticed", async () => (await statusOf(cancelled)).state !== "sending");
  expect([await statusOf(whole), await statusOf(cancelled)]).toEqual([{ state: "ended" }, { state: "ended" }]);
});

test("an archive breaks off at a damaged file, and its ticket names the file and the reason", async () => {
  const chunks = () => chunkFiles(cluster.nodes[0].dataDir);
  const before = await chunks();
  await client.put("files/broken/b", Buffer.alloc(300_000, "b"));
  for (const path of await chunks()) if (!before.includes(path)) await flipByte(path, 200_000);
  for (const name of ["a", "c"]) await client.put(`files/broken/${name}`, Buffer.alloc(300_000, name));
  const address = await archiveUrl("broken/");
  await expect(unpack(address)).rejects.toThrow("terminated");
  const message = expect.stringMatching(/^cannot read broken\/b: .*damaged/);
  expect(await statusOf(address)).toEqual({ state: "failed", message });
});

test("delivers a large file whole, even after more cancelled downloads than the concurrency limit", async () => {
  for (let round = 0; round < 5; round += 1) await (await fetch(await archiveUrl("large"))).body?.cancel();
  expect(large.equals((await unpack(await archiveUrl("large")))["large"] ?? new Uint8Array())).toBe(true);
});

test("packs files of all sizes in their order, across the batches that are opened together", async () => {
  const sizes = [300_000, 1, 5 * 2 ** 20, 4 * 2 ** 20, ...Array(20).fill(140_000), 0];
  const files = sizes.map((size, at) => [`mixed/${100 + at}`, Buffer.alloc(size, `${at} `)] as const);
  await Promise.all(files.map(([path, bytes]) => client.put(`files/${path}`, bytes)));
  const unpacked = await unpack(await archiveUrl("mixed/"));
  expect(Object.keys(unpacked)).toEqual(files.map(([path]) => path));
  expect(files.every(([path, bytes]) => bytes.equals(unpacked[path]))).toBe(true);
});

test("an archive that is read slowly has nothing of those that are sent or cancelled meanwhile", async () => {
  await client.put("files/other", Buffer.alloc(6 * 2 ** 20, "other"));
  const slow = await fetch(await archiveUrl("large"));
  for (let round = 0; round < 2; round += 1) {
    await (await fetch(await archiveUrl("other"))).body?.cancel();
    expect(Buffer.alloc(6 * 2 ** 20, "other").equals((await unpack(await archiveUrl("other")))["other"])).toBe(true);
  }
  expect(large.equals(unzipSync(new Uint8Array(await slow.arrayBuffer()))["large"])).toBe(true);
});

test.each([
  ["files/archive", { bucket: "files", names: ["missing/"] }, 404],
  ["files/archive", { bucket: "files", names: [1] }, 400],
  ["files/delete", { bucket: "files", files: [{ path: "large" }] }, 400],
  ["files/delete", { bucket: "files", files: "large" }, 400],
  ["layout/plan", { nodes: [1] }, 400],
  ["layout/change", { nodes: [1], role: "active" }, 400],
  ["layout/change", { nodes: [1], role: "active", baseLayout: 99 }, 412],
])("POST /api/%s refuses %j", async (path, body, status) => {
  expect((await askJson(url, `/api/${path}`, "POST", body)).status).toBe(status);
});

test.each([
  ["files/delete", { bucket: "files", files: [{ path: "a".repeat(1025), version: 1 }] }],
  ["files/delete", { bucket: "a".repeat(100_000), files: [{ path: "a", version: 1 }] }],
  ["files/move", { bucket: "files", files: [{ path: "large", to: "a".repeat(1025) }] }],
  ["access/check", { who: "a", action: "s3:GetObject", context: { ["a".repeat(100_000)]: 1 } }],
])("POST /api/%s refuses a text that is too long, and does not repeat it", async (path, body) => {
  const { status, json } = await askJson(url, `/api/${path}`, "POST", body);
  expect(status).toBe(400);
  expect(JSON.stringify(json).length).toBeLessThan(5000);
});

test("refuses to download, preview or pack an encrypted object, and says why", async () => {
  const attributes = { "s3:envelope": '{"kind":"customer"}' };
  await client.put("files/sealed/a.txt", "ciphertext", { attributes, ciphertext: true });
  await client.put("files/sealed/b.txt", "plain");
  for (const { status, json } of [
    await askJson(url, "/api/files/content?bucket=files&path=sealed/a.txt", "GET"),
    await askJson(url, "/api/files/preview?bucket=files&path=sealed/a.txt", "GET"),
    await askJson(url, "/api/files/archive", "POST", { bucket: "files", names: ["sealed/"] }),
    await askJson(url, "/api/files/share?bucket=files&path=sealed/a.txt", "POST", { validMs: 60_000 }),
  ])
    expect([status, JSON.stringify(json)]).toEqual([403, expect.stringContaining("SSE-C")]);
});

test("a renamed file has the lock that it had", async () => {
  const lock = { retention: { mode: "governance", until: new Date("2090-01-01") }, legalHold: true };
  await client.buckets.create("vault", { versioning: "enabled", objectLock: {} });
  await client.put("vault/a", "x", { lock });
  const { json } = await askJson(url, "/api/files/move", "POST", { bucket: "vault", files: [{ path: "a", to: "b" }] });
  expect(json).toEqual({ failures: [] });
  expect((await client.stat("vault/b")).file.lock).toEqual(lock);
});
