/**
 * The first formats of encrypted data, the audit log, access keys and files in parts must stay readable. The sample is
 * a cluster of one DataNode, which was killed while its last write was only in the journal. Never regenerate it; add
 * another sample instead.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { buildTimeoutMs, type Cluster, startCluster } from "@quorumfs/test-support";

let directory: TemporaryDirectory;
let cluster: Cluster<"processes">;
let client: QuorumFs;

beforeAll(async () => {
  directory = await temporaryDirectory("quorumfs-test-");
  execFileSync("tar", ["xzf", fileURLToPath(new URL("encrypted-store.tar.gz", import.meta.url)), "-C", directory.path]);
  cluster = await startCluster({
    kind: "processes",
    nodes: 1,
    dataDir: join(directory.path, "cluster"),
    dataNodeArgs: ["--encrypt-with", join(directory.path, "key"), "--audit-keep", "3650d"],
  });
  client = cluster.admin;
}, buildTimeoutMs);

afterAll(async () => {
  await cluster.close();
  await directory.remove();
});

test.each([
  ["kept/dir//small", "small"],
  ["kept/medium", "m".repeat(5000)],
  ["kept/parts", "a".repeat(70_000) + "b".repeat(70_000)],
  ["files/in-journal", "last"],
])("%s can still be read from a store in the first format", async (name, content) => {
  expect(Buffer.from((await client.get(name)).content).toString()).toBe(content);
});

test("the access key can still be read from a store in the first format", async () => {
  expect(await client.keys.list()).toMatchObject([{ name: "reader" }]);
});

test("an audit log in the first format can still be read and verified", async () => {
  const paths = [];
  for await (const { operation, path } of client.audit.entries({ bucket: "kept" })) {
    if (operation === "put") paths.push(path);
  }
  expect(paths).toEqual(["dir//small", "medium", "parts"]);
  expect(await client.audit.verify()).toMatchObject([{ findings: [] }]);
});
