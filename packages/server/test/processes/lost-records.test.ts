/** A lone, encrypted server that loses `records/`. Each test continues where the last one ended. */
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { type QuorumFs } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import {
  adminKeyIn,
  binary,
  buildOnce,
  buildTimeoutMs,
  connectAs,
  hashesIn,
  hashOf,
  Program,
  salvaged,
  stateOf,
  waitUpTo,
} from "@quorumfs/test-support";

const until = waitUpTo(150_000);

const root = mkdtempSync(join(tmpdir(), "quorumfs-lost-records-"));
const [data, keyFile] = [join(root, "data"), join(root, "key")];
const node = join(data, "_quorumfs", "datanode");
const large = (bytes = 200_000) => randomBytes(bytes);
/** The hashes of the current versions that must survive. */
const survivors: Record<string, string> = {};
let oldVersion: { readonly id: string; readonly hash: string };
let port: number;
let server: Program;
let client: QuorumFs;

beforeAll(async () => {
  buildOnce();
  writeFileSync(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  port = await freePorts({ host: "127.0.0.1", count: 183, random: systemRandom() });
}, buildTimeoutMs);

afterAll(async () => {
  await stop();
  rmSync(root, { recursive: true, force: true });
});

async function launch(): Promise<void> {
  await stop();
  const addresses = ["--address", `127.0.0.1:${port + 181}`, "--console-address", `127.0.0.1:${port + 182}`];
  const environment = { QUORUMFS_PORT: String(port), QUORUMFS_ENCRYPT_WITH: keyFile };
  server = new Program(binary("server"), ["server", data, ...addresses], environment);
}

async function start(): Promise<void> {
  await launch();
  const loggedIn = async () => {
    client = await connectAs(`127.0.0.1:${port}`, await adminKeyIn(join(data, "_quorumfs", "secret"), keyFile));
  };
  await until("the server lets a client in", () => loggedIn().then(() => true));
  await until("the cluster is ready", async () => (await client.status()).ready);
}

async function stop(): Promise<void> {
  await client?.close();
  await server?.[Symbol.asyncDispose]();
}

async function put(name: string, content: Uint8Array | string) {
  survivors[name] = hashOf(content);
  return client.put(name, content, { attributes: { "content-type": "image/png" } });
}

async function expectSurvivors(): Promise<void> {
  for (const [name, hash] of Object.entries(survivors)) {
    expect([name, hashOf((await client.get(name)).content)]).toEqual([name, hash]);
  }
  expect(hashOf((await client.get("history/a", { versionId: oldVersion.id })).content)).toBe(oldVersion.hash);
  expect((await client.stat("photos/secret-name")).file.attributes).toMatchObject({ "content-type": "image/png" });
  // These are lost, or were deleted; nothing says which any more.
  for (const name of ["photos/small", "photos/deleted", "photos/now-small"]) {
    await expect(client.get(name)).rejects.toMatchObject({ code: "corrupt" });
  }
  await expect(client.get("history/deleted")).rejects.toMatchObject({ code: "not_found" });
}

test("salvage writes every file of a stopped server, given its key, and changes nothing", async () => {
  await start();
  await client.buckets.create("photos");
  await client.buckets.create("history", { versioning: "enabled" });
  await put("photos/secret-name", large(9_000_000));
  await client.copy("photos/secret-name", "photos/copy");
  survivors["photos/copy"] = survivors["photos/secret-name"] ?? "";
  const [first, second, uploadId] = [large(5_300_000), large(), "ab".repeat(16)];
  const parts = await Promise.all(
    [first, second].map((content, at) => client.uploads.part("photos/parts", { uploadId, number: at + 1, content })),
  );
  await client.uploads.complete("photos/parts", { uploadId, parts });
  await client.put("photos/appended", first);
  await client.append("photos/appended", second);
  survivors["photos/parts"] = survivors["photos/appended"] = hashOf(Buffer.concat([first, second]));
  for (const name of ["photos/replaced", "photos/deleted", "photos/now-small", "history/deleted"])
    await client.put(name, large());
  const old = large();
  oldVersion = { id: String((await client.put("history/a", old)).file.version), hash: hashOf(old) };
  await until("the spare has caught up", async () =>
    (await client.jobs.list()).jobs.some(({ name, state }) => name === "spare-records" && state === "idle"),
  );
  await put("history/a", "a small version on top of a large one");
  await put("photos/replaced", large());
  for (const name of ["photos/deleted", "history/deleted"]) await client.delete(name);
  for (const name of ["photos/small", "photos/now-small"]) await client.put(name, name);
  await stop();

  const before = stateOf(data);
  expect(await salvaged([data], join(root, "no-key"))).toMatchObject({
    code: 8,
    error: expect.stringContaining("--encrypt-with"),
  });
  const { code, findings, written } = await salvaged([data], join(root, "all"), "--encrypt-with", keyFile);
  expect({ code, findings }).toEqual({ code: 0, findings: [] });
  const small = { "photos/small": hashOf("photos/small"), "photos/now-small": hashOf("photos/now-small") };
  expect(written).toEqual({ ...survivors, ...small });
  expect(stateOf(data)).toBe(before);
});

test("the spare records are encrypted", () => {
  const spare = join(node, "spare-records");
  const files = Object.keys(hashesIn(spare));
  expect(files).toContain("encrypted/data.mdb");
  expect(files.filter((file) => readFileSync(join(spare, file)).includes("secret-name"))).toEqual([]);
});

test("without records/, salvage writes the large files, and says that the small ones are gone", async () => {
  rmSync(join(node, "records"), { recursive: true });
  const flags = ["--encrypt-with", keyFile, "--versions"];
  const { code, findings, written } = await salvaged([data], join(root, "large"), ...flags);
  expect(code).toBe(9);
  expect(findings).toContainEqual({ kind: "lost", reason: expect.stringContaining("128 KiB") });
  expect(Object.fromEntries(Object.entries(written).filter(([file]) => !file.startsWith("_")))).toEqual(survivors);
  expect(written[`_versions/history/a@${oldVersion.id}`]).toBe(oldVersion.hash);
});

test("an empty records/ may be a volume that is not mounted, so the server says what to do", async () => {
  mkdirSync(join(node, "records"));
  await launch();
  await server.said(`rm -d ${node}/records`);
  await server[Symbol.asyncDispose]();
  rmSync(join(node, "records"), { recursive: true });
});

test("without records/, the server starts by itself with its large files, and reports the loss", async () => {
  const chunks = hashesIn(join(node, "chunks"));
  await start();
  await expectSurvivors();
  await until("the loss is reported", async () =>
    (await client.events()).events.some(({ kind, message }) => kind === "records.restored" && /128 KiB/.test(message)),
  );
  await server.said(/^ready /m);
  expect((await client.nodes()).map(({ id }) => id)).toEqual([1]);
  await stop();
  expect(Object.values(hashesIn(join(node, "chunks")))).toEqual(expect.arrayContaining(Object.values(chunks)));
});

test("without the spare too, the server stops and names salvage, which joins the chunks of each upload", async () => {
  const setAside = readdirSync(node).filter((name) => name.startsWith("set-aside-"));
  for (const name of ["records", "spare-records", ...setAside]) renameSync(join(node, name), join(root, name));
  await launch();
  await server.said(/quorumfs salvage/);
  await server[Symbol.asyncDispose]();
  const { code, written } = await salvaged([data], join(root, "chunks"), "--encrypt-with", keyFile);
  expect(code).toBe(9);
  expect(Object.keys(written).filter((file) => !file.startsWith("_unverified/"))).toEqual([]);
  expect(written[`_unverified/photos/parts@${"ab".repeat(16)}`]).toBe(survivors["photos/parts"]);
});
