/** `quorumfs salvage` on what three real DataNodes have left, with their records in a metadata directory. */
import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { binary, hashesIn, hashOf, salvaged, startCluster, stateOf, waitUntil } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { testIf } from "@quorumfs/test-support/needs";

const root = mkdtempSync(join(tmpdir(), "quorumfs-salvage-"));
const [source, ssd] = [join(root, "source"), join(root, "source", "ssd")];
const [big, coded] = [randomBytes(5_000_000), randomBytes(4_700_001)];
const chunked = randomBytes(200_000);
const plain = { "files/big": big, "files/dir/small": "small", "files/empty": "", "coded/big": coded, "history/a": "3" };
const oddNames = ["../../escaped", "a", "a//b", "./c", `long/${"x".repeat(300)}`, "folder/"].map(
  (path) => `files/${path}`,
);
const expected = Object.fromEntries(
  Object.entries({ ...plain, "files/a/b": "below a" }).map(([name, content]) => [name, hashOf(content)]),
);
const mayMount = spawnSync("unshare", ["-m", "mount", "--bind", root, root]).status === 0;
let nodes: readonly string[];
let firstVersion: number;
let modifiedAtMs: number;
let outputs = 0;

const newOutput = () => join(root, `out-${(outputs += 1)}`);
const named = (written: Record<string, string>) =>
  Object.fromEntries(Object.entries(written).filter(([file]) => !file.startsWith("_")));

function chunkFilesOf(node: string, bytes: (size: number) => boolean): readonly string[] {
  const files = Object.keys(hashesIn(join(node, "chunks"))).map((file) => join(node, "chunks", file));
  return files.filter((file) => bytes(statSync(file).size));
}

/** Runs an action while a block of a file is garbled. */
async function whileDamaged<T>(damage: readonly (readonly [string, number])[], action: () => Promise<T>): Promise<T> {
  const originals = damage.map(([file]) => [file, readFileSync(file)] as const);
  for (const [file, at] of damage) writeFileSync(file, readFileSync(file).fill(0, at, at + 512));
  return action().finally(() => originals.forEach(([file, bytes]) => writeFileSync(file, bytes)));
}

beforeAll(async () => {
  mkdirSync(ssd, { recursive: true });
  const options = { nodes: 3, dataDir: join(source, "cluster"), dataNodeArgs: ["--metadata-dir", ssd] };
  await using cluster = await startCluster({ kind: "processes", ...options });
  const client = cluster.admin;
  nodes = cluster.dataNodes.map(({ directory }) => directory);
  await client.buckets.create("history", { versioning: "enabled" });
  await client.buckets.create("coded", { store: { scheme: "2+1", afterMs: 0 } });
  firstVersion = (await client.put("history/a", "1")).file.version;
  await client.delete("history/a", { versionId: String((await client.put("history/a", "purged")).file.version) });
  for (const name of ["files/dir/small", "files/deleted"]) await client.put(name, "old");

  await waitUntil("all nodes have the last file", async () => {
    for await (const { holders } of client.state({ bucket: "files", prefix: "deleted" })) return holders.length === 3;
  });
  await cluster.dataNode(1).stop();
  const [storeId] = /[0-9a-f]{32}/.exec(readFileSync(join(nodes[0], "records"), "utf8"));
  for (const path of [nodes[0], join(ssd, storeId)])
    cpSync(path, path.replace(source, join(root, "earlier")), { recursive: true });
  await cluster.start(cluster.dataNode(1));
  await cluster.ready();

  for (const [name, content] of Object.entries(plain)) await client.put(name, content);
  for (const name of oddNames) await client.put(name, name);
  await client.put("files/a/b", "below a", { attributes: { mtime: "1000000000.5" } });
  await client.delete("files/deleted");
  modifiedAtMs = Number((await client.stat("files/big")).file.modifiedAt);
  // Each node ends with the two chunks of the plain file, and a shard of each of the other two.
  const isCoded = () => nodes.every((node) => chunkFilesOf(node, (size) => size > 4_000_000).length === 1);
  const isDone = async () => isCoded() && nodes.every((node) => chunkFilesOf(node, (size) => size > 1000).length === 4);
  const condition = () => isDone().catch(() => false);
  await waitUntil("the shards have replaced the copies", condition, 120_000);
});

afterAll(() => rmSync(root, { recursive: true, force: true }));

test("all files arrive with their times, odd names stay inside the output, and the source is unchanged", async () => {
  const [before, output] = [stateOf(source), newOutput()];
  const { code, findings, written } = await salvaged([join(source, "cluster")], output, "--versions");
  expect(code).toBe(0);
  expect(named(written)).toEqual(expected);
  expect(findings.map(({ kind, name = "", file = "" }) => [kind, name, written[file]]).sort()).toEqual(
    oddNames.map((name) => ["renamed", name, hashOf(name)]).sort(),
  );
  const versions = Object.entries(written).filter(([file]) => file.startsWith("_versions/"));
  expect(versions).toEqual([[`_versions/history/a@${firstVersion}`, hashOf("1")]]);
  expect(statSync(join(output, "files/big")).mtimeMs).toBeCloseTo(modifiedAtMs, -1);
  expect(statSync(join(output, "files/a/b")).mtimeMs).toBe(1_000_000_000_500);
  expect(stateOf(source)).toBe(before);
});

test("a file that only a snapshot has counts as an older version", async () => {
  const dataDir = join(root, "snapshot");
  {
    await using cluster = await startCluster({ nodes: 1, dataDir, superNode: { partitions: 8 } });
    await using client = await connect({ endpoints: cluster.endpoints });
    await client.put("files/gone", chunked);
    await client.snapshots.create("files");
    await client.delete("files/gone");
  }
  const { written } = await salvaged([dataDir], newOutput(), "--versions");
  expect(written["_versions/files/gone@snapshot-2"]).toBe(hashOf(chunked));
});

test("an encrypted object is kept apart with its envelope, and put --salvaged brings it back", async () => {
  const [dataDir, output] = [join(root, "encrypted"), newOutput()];
  const attributes = { "s3:envelope": '{"kind":"customer","wrapped":"a"}', "s3:sealed": "{}", note: "two\nlines" };
  await using cluster = await startCluster({ nodes: 1, dataDir, superNode: { partitions: 8 } });
  await (await cluster.client()).put("files/dir/secret", chunked, { attributes, ciphertext: true });
  await cluster.close();
  const { code, findings, written } = await salvaged([dataDir], output);
  expect([code, Object.keys(written)]).toEqual([0, ["_encrypted/files/dir/secret"]]);
  expect(findings).toMatchObject([{ kind: "note", reason: expect.stringContaining("--salvaged") }]);

  await using fresh = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  const run = (...args: string[]) => runInProcess([...args, "--endpoint", fresh.endpoints.join()]);
  expect(await run("put", "-r", "--salvaged", join(output, "_encrypted/files/dir"), "files/back")).toMatchObject({
    code: 0,
  });
  expect(await run("mv", "files/back/secret", "files/moved")).toMatchObject({ code: 0 });
  expect(await run("cat", "files/moved")).toMatchObject({ stdout: "", stderr: expect.stringContaining("SSE-C") });
  const { file } = await (await fresh.client()).stat("files/moved");
  expect(file).toMatchObject({ etag: hashOf(chunked), attributes });
});

testIf(mayMount, "the right to mount in a namespace of its own")("it works on a read-only mount", () => {
  const output = newOutput();
  const script = 'mount --bind -o ro "$1" "$1" && ! touch "$1/probe" 2>/dev/null && exec "$2" "$3" salvage "$1" "$4"';
  const args = ["-m", "sh", "-c", script, "sh", source, process.execPath, binary("client"), output];
  expect(execFileSync("unshare", args, { encoding: "utf8" })).toContain("nothing is lost");
  expect(named(hashesIn(output))).toEqual(expected);
});

test("any two nodes are enough to decode the shards, also after the metadata directory has moved", async () => {
  renameSync(ssd, `${ssd}-moved`);
  try {
    // At least one of two nodes has a data shard, whose absence needs decoding.
    for (const absent of nodes.slice(0, 2)) {
      const present = nodes.filter((node) => node !== absent);
      const { code, written } = await salvaged(present, newOutput(), "--metadata-dir", `${ssd}-moved`);
      expect([code, named(written)]).toEqual([0, expected]);
    }
  } finally {
    renameSync(`${ssd}-moved`, ssd);
  }
});

test("one node of three yields what it has, and says what it cannot know", async () => {
  const { code, findings, written } = await salvaged(nodes.slice(0, 1), newOutput());
  expect(code).toBe(9);
  expect(findings).toContainEqual(expect.objectContaining({ kind: "lost", name: "coded/big" }));
  expect(findings).toContainEqual({ kind: "possibly old", reason: expect.stringContaining("DataNode 2, 3") });
  expect(written).not.toHaveProperty(["coded/big"]);
});

test("the newest version wins over that of a node which was behind", async () => {
  const behind = (nodes[0] ?? "").replace(source, join(root, "earlier"));
  const metadata = ["--metadata-dir", join(root, "earlier", "ssd")];
  const alone = await salvaged([behind], newOutput(), ...metadata);
  expect(alone.written["files/deleted"]).toBe(hashOf("old"));
  const link = readFileSync(join(behind, "records"), "utf8");
  writeFileSync(join(behind, "records"), link.replace(ssd, join(root, "earlier", "ssd")));
  expect(named((await salvaged([behind, ...nodes.slice(1)], newOutput())).written)).toEqual(expected);
});

test("damaged copies are pieced together, and a file that stays damaged does not get its name", async () => {
  const copies = nodes.flatMap((node) => chunkFilesOf(node, (size) => size > 4_000_000));
  const run = (output: string) => () => salvaged(nodes, output);
  const apart = await whileDamaged(
    copies.map((file, at) => [file, at * 100_000]),
    run(newOutput()),
  );
  expect([apart.code, named(apart.written)]).toEqual([0, expected]);

  const output = newOutput();
  const { code, findings, written } = await whileDamaged(
    copies.map((file) => [file, 70_000]),
    run(output),
  );
  expect(code).toBe(9);
  expect(written).not.toHaveProperty(["files/big"]);
  expect(written["_damaged/files/big"]).toBe(hashOf(Buffer.from(big).fill(0, 65_536, 131_072)));
  const finding = { kind: "damaged", name: "files/big", reason: expect.stringContaining("65536-131071") };
  expect(findings).toContainEqual(expect.objectContaining(finding));
  expect(readFileSync(join(output, "_report.jsonl"), "utf8")).toContain("65536-131071");
});

test("it refuses an output that is in use or inside the source, and a directory without data", async () => {
  const refusal = (text: string) => ({ code: 2, error: expect.stringContaining(text) });
  expect(await salvaged([source], join(source, "out"))).toMatchObject(refusal("is inside"));
  expect(await salvaged([source], join(root, "earlier"))).toMatchObject(refusal("is not empty"));
  mkdirSync(join(root, "nothing"));
  expect(await salvaged([join(root, "nothing")], newOutput())).toMatchObject(refusal("holds no data"));
});
