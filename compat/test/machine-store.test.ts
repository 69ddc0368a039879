/**
 * The volume of one machine of release 0.3.0 in MinIO's mode: users, groups, policies, and versions that an import has
 * brought from MinIO. `make-machine-store.ts` says what is in it.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import aws4 from "aws4";
import { buildOnce } from "@quorumfs/test-support";
import { compatDirectory, patienceMs } from "./clone.js";
import { contentsOf, makeMachineStore, root, startMachine } from "./make-machine-store.js";
import { readExpected, unpackStore } from "./old-store.js";
import { recording } from "./recorded.js";

jest.setTimeout(patienceMs);

const folder = "0.3.0/machine";
if (recording === "0.3.0" && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  await makeMachineStore(folder);
}

const old = readExpected(folder);
const directory = unpackStore(folder);
let machine: Awaited<ReturnType<typeof startMachine>>;

beforeAll(async () => {
  buildOnce();
  machine = await startMachine(directory);
});

afterAll(async () => {
  await machine.close();
  rmSync(directory, { recursive: true });
});

async function get(path: string, accessKeyId?: string, secretAccessKey?: string) {
  const host = `127.0.0.1:${machine.s3Port}`;
  const request = { service: "s3", region: "us-east-1", host, path };
  const { headers } = accessKeyId ? aws4.sign(request, { accessKeyId, secretAccessKey }) : { headers: {} };
  const response = await fetch(`http://${host}${path}`, { headers });
  return response.ok ? (await response.text()).trim() : response.status;
}

test("it has the same buckets, settings, versions, keys, groups and policies", async () => {
  expect(await contentsOf(machine.client)).toMatchObject(old);
});

test("users and policies allow what they allowed, and no more", async () => {
  expect(await get("/photos/notes", "ann", "ann-password")).toBe("third");
  expect(await get("/photos/notes", "ann-laptop", "laptop-password")).toBe("third");
  expect(await get("/photos/private/diary", "bob", "bob-password")).toBe("secret");
  expect(await get("/site/index.html")).toBe("Hello");
  expect(await get("/photos/private/diary", "ann", "ann-password")).toBe(403);
  expect(await get("/photos/private/diary", "ann-laptop", "laptop-password")).toBe(403);
  expect(await get("/photos/notes", "left", "left-password")).toBe(403);
  expect(await get("/photos/notes")).toBe(403);
});

test("an imported version is found by the id that MinIO gave it", async () => {
  const { versionId } = old.versions.findLast(({ name }) => name === "photos/notes");
  expect(versionId).toMatch(/^[0-9a-f-]{36}$/);
  expect(await get(`/photos/notes?versionId=${versionId}`, root.accessKey, root.secretKey)).toBe("first");
});

test("an imported legal hold still protects its version", async () => {
  const { name, versionId } = old.versions.find((version) => version.name === "locked/held");
  await expect(machine.client.delete(name, { versionId })).rejects.toMatchObject({ details: { locked: true } });
});

test("it takes new files, and has them after a restart", async () => {
  await machine.client.put("site/new", "new");
  await machine.close();
  machine = await startMachine(directory);
  expect(await get("/site/new")).toBe("new");
});
