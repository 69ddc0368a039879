/** Tests `quorumfs-datanode --encrypt-with`, from encrypting a plaintext store to changing its key. */
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect, type QuorumFs } from "@quorumfs/client";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  type Cluster,
  localPorts,
  Program,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { isSoak, soakTest } from "@quorumfs/test-support/suite";

const host = "127.0.0.1";
const secret = "secret-of-the-test";
const hexKeys = ["1a", "2b"].map((byte) => byte.repeat(32));

let directory: TemporaryDirectory;
let port: number;

beforeAll(async () => {
  buildOnce();
  directory = await temporaryDirectory("quorumfs-test-");
  port = await localPorts(2);
  for (const [index, key] of hexKeys.entries()) await writeFile(keyFile(index), `${key}\n`, { mode: 0o600 });
}, buildTimeoutMs);

afterAll(() => directory.remove());

const keyFile = (index: number): string => join(directory.path, `key-${index}`);
const nodeDirectory = (cluster: Cluster<"processes">): string => cluster.dataNodes[0]?.directory ?? "";

async function started(...dataNodeArgs: readonly string[]) {
  const dataDir = join(directory.path, "cluster");
  const cluster = await startCluster({ kind: "processes", nodes: 1, port, dataDir, dataNodeArgs });
  return { cluster, client: cluster.admin, close: () => cluster.close() };
}

/**
 * Several small files stored in their records, one file with a separate content row, and two files stored as chunks.
 */
const files = new Map([
  ...Array.from(
    { length: isSoak ? 300 : 60 },
    (_, index) => [`files/${secret}/${index}`, `${secret} ${index}`] as const,
  ),
  [`files/${secret}/medium`, `${secret} `.repeat(5000)],
  [`files/${secret}/large-1`, `${secret} 1 `.repeat(700_000)],
  [`files/${secret}/large-2`, `${secret} 2 `.repeat(700_000)],
]);

async function expectAllFiles(client: QuorumFs): Promise<void> {
  for (const [path, content] of files) {
    const found = Buffer.from((await client.get(path)).content).toString();
    expect(found === content).toBe(true);
  }
}

/** The parts of the node's store in which the test's contents or paths appear in plaintext. */
async function plaintextParts(cluster: Cluster<"processes">): Promise<readonly string[]> {
  const parts = new Set<string>();
  for (const entry of await readdir(nodeDirectory(cluster), { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    const content = await readFile(path).catch((error) =>
      error.code === "ENOENT" ? undefined : Promise.reject(error as Error),
    );
    // The running node has renamed the file. Start again, since its new name may not be in this listing.
    if (!content) return plaintextParts(cluster);
    if (!content.includes(secret)) continue;
    parts.add(path.slice(nodeDirectory(cluster).length + 1).split("/")[0] ?? "");
  }
  return [...parts].sort();
}

async function untilComplete(cluster: Cluster<"processes">): Promise<void> {
  const path = join(nodeDirectory(cluster), "data-keys.json");
  const condition = async (): Promise<boolean> => (await readFile(path, "utf8")).includes('"isComplete": true');
  await waitUntil("everything is encrypted", condition);
}

/** The error output of a DataNode that refuses to start on this store. */
async function refusal(cluster: Cluster<"processes">, ...args: readonly string[]) {
  await using node = new Program(binary("datanode"), [
    ...["--data-dir", nodeDirectory(cluster), "--log-dir", join(directory.path, "logs"), "--metrics-port", "off"],
    ...["--supernode", `${host}:${port}`, "--port", "0", ...args],
  ]);
  const { code } = await node.ended;
  const said = node.stdout + node.stderr;
  for (const key of hexKeys) expect(said).not.toContain(key);
  return { code, said };
}

describe("encryption at rest", () => {
  test("a running node encrypts its store even if it is killed midway, then refuses other keys and can change its key", async () => {
    const plain = await started();
    for (const [path, content] of files) await plain.client.put(path, content);
    await plain.close();
    expect(await plaintextParts(plain.cluster)).toEqual(["chunks", "records", "spare-records"]);

    const encrypted = await started("--encrypt-with", keyFile(0));
    const [node] = encrypted.cluster.dataNodes;
    for (let kills = 0; node && kills < (isSoak ? 3 : 1); kills += 1) {
      await encrypted.client.put(`files/${secret}/0`, `${secret} 0`);
      await node.kill();
      await encrypted.cluster.start(node);
    }
    await expectAllFiles(encrypted.client);
    await untilComplete(encrypted.cluster);
    expect(await plaintextParts(encrypted.cluster)).toEqual([]);
    await expectAllFiles(encrypted.client);
    await encrypted.close();

    const { cluster } = encrypted;
    const refusals = [
      // The DataNode's open-encryption.test.ts checks the first in process.
      [[], "--encrypt-with"],
      [["--encrypt-with", keyFile(1)], "another key"],
      [["--encrypt-with", join(directory.path, "missing")], "cannot read the key file"],
    ] as const;
    for (const [args, hint] of isSoak ? refusals : refusals.slice(1)) {
      const { code, said } = await refusal(cluster, ...args);
      expect(said).toContain(hint);
      expect(code).not.toBe(0);
    }

    const rotated = await started("--encrypt-with", `cat ${keyFile(1)}`, "--old-key", keyFile(0));
    await untilComplete(rotated.cluster);
    await expectAllFiles(rotated.client);
    await rotated.close();
    // The tests of storage/test/encryption check that a rotation ends the need for the old key.
    if (isSoak) {
      expect((await refusal(cluster, "--encrypt-with", keyFile(0))).said).toContain("another key");
      const last = await started("--encrypt-with", keyFile(1));
      await expectAllFiles(last.client);
      await last.close();
    }
    expect(await plaintextParts(cluster)).toEqual([]);
  });

  // df.test.ts makes shards on encrypted nodes, and the SDK's shard-reads.test.ts decodes a missing one.
  soakTest("each node encrypts its shards, and a missing one is decoded from the others", async () => {
    await using cluster = await startCluster({
      kind: "processes",
      nodes: 3,
      dataDir: join(directory.path, "coded"),
      dataNodeArgs: ["--encrypt-with", keyFile(0)],
    });
    await using client = await connect({ endpoints: cluster.endpoints });
    await client.buckets.create("coded", { store: { scheme: "2+1", afterMs: 0 } });
    const content = `${secret} `.repeat(20_000);
    const names = Array.from({ length: 6 }, (_, index) => `coded/${index}`);
    for (const name of names) await client.put(name, content);
    const condition = async () =>
      (await client.nodes()).every(({ load }) => load?.chunks === names.length && load.coding?.shards === names.length);
    await waitUntil("only shards are left", condition, 120_000);
    await cluster.dataNodes[0]?.kill();
    expect(await plaintextParts(cluster)).toEqual([]);
    for (const name of names) expect(Buffer.from((await client.get(name)).content).toString() === content).toBe(true);
  });
});
