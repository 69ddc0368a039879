import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { askJson } from "@quorumfs/test-support/console-requests";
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

test("keeps archive entry names distinct and inside the archive's folder", async () => {
  const names = {
    "../up": "%2E%2E/up",
    "/top": "%2F/top",
    "C:": "C%3A",
    "a/%2F/b": "a/%2F/b",
    "a//b": "a/%252F/b",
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
