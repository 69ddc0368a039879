/** Tests `quorumfs-datanode --encrypt-with`, on a plaintext store. The manual's tests change the key. */
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";

const secret = "secret-of-the-test";
const hexKeys = ["1a", "2b"].map((byte) => byte.repeat(32));

let cluster: Cluster<"manual">;
let client: QuorumFs;
let nodeDirectory: string;

beforeAll(async () => {
  cluster = await startCluster({ kind: "manual", nodes: 1 });
  nodeDirectory = join(cluster.directory, "node-1");
  for (const [index, key] of hexKeys.entries()) await writeFile(keyFile(index), `${key}\n`, { mode: 0o600 });
  await cluster.startSuperNode("--replicas", "1");
  await startNode();
  client = await cluster.client(false);
});

afterAll(() => cluster.close());

const keyFile = (index: number): string => join(cluster.directory, `key-${index}`);

async function startNode(...args: readonly string[]): Promise<void> {
  await cluster.startNode(1, ...args);
  await cluster.ready(false);
}

/** Small files that are stored in their records, one with a separate content row, and two in chunks. */
const files = new Map([
  ...Array.from({ length: 30 }, (_, index) => [`files/${secret}/${index}`, `${secret} ${index}`] as const),
  [`files/${secret}/medium`, `${secret} `.repeat(5000)],
  [`files/${secret}/one-chunk`, `${secret} 1 `.repeat(10_000)],
  [`files/${secret}/three-chunks`, `${secret} 2 `.repeat(400_000)],
]);

async function expectAllFiles(): Promise<void> {
  for (const [path, content] of files) {
    const found = Buffer.from((await client.get(path)).content).toString();
    expect(found === content).toBe(true);
  }
}

/** The parts of the node's store in which the test's contents or paths appear in plaintext. */
async function plaintextParts(): Promise<readonly string[]> {
  const parts = new Set<string>();
  for (const entry of await readdir(nodeDirectory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    const content = await readFile(path).catch((error) =>
      error.code === "ENOENT" ? undefined : Promise.reject(error as Error),
    );
    // The running node has renamed the file. Start again, since its new name may not be in this listing.
    if (!content) return plaintextParts();
    if (!content.includes(secret)) continue;
    parts.add(path.slice(nodeDirectory.length + 1).split("/")[0] ?? "");
  }
  return [...parts].sort();
}

async function untilComplete(): Promise<void> {
  const path = join(nodeDirectory, "data-keys.json");
  await waitUntil("everything is encrypted", async () => (await readFile(path, "utf8")).includes('"isComplete": true'));
}

test("a running node encrypts its store even if it is killed midway, and then refuses other keys", async () => {
  for (const [path, content] of files) await client.put(path, content);
  await cluster.stop(1);
  expect(await plaintextParts()).toEqual(["chunks", "records", "spare-records"]);

  await startNode("--encrypt-with", keyFile(0));
  await client.put(`files/${secret}/0`, `${secret} 0`);
  await cluster.stop(1, "SIGKILL");
  await startNode("--encrypt-with", keyFile(0));
  await expectAllFiles();
  await untilComplete();
  expect(await plaintextParts()).toEqual([]);
  await expectAllFiles();
  await cluster.stop(1);

  for (const [file, hint] of [
    [keyFile(1), "another key"],
    [join(cluster.directory, "missing"), "cannot read the key file"],
  ]) {
    await expect(cluster.startNode(1, "--encrypt-with", file)).rejects.toThrow(hint);
    const { ended, stdout, stderr } = cluster.program(1);
    expect((await ended).code).not.toBe(0);
    for (const key of hexKeys) expect(stdout + stderr).not.toContain(key);
  }
});
