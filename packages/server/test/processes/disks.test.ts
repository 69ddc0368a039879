/**
 * `quorumfs-datanode --disks` with real processes, TLS and encryption. Each test continues where the last one ended.
 */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  type Cluster,
  Program,
  startCluster,
  waitUpTo,
} from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";

jest.setTimeout(600_000);
// Some of these waits include a whole layout change.
const waitUntil = waitUpTo(500_000);

const files = Array.from({ length: 20 }, (_, index) => ({
  name: `files/${index}`,
  content: Buffer.alloc(index < 2 ? 200_000 : 100, index),
}));
const programs: Program[] = [];
let cluster: Cluster<"manual">;
let client: QuorumFs;
let basePort: number;
let service: Program;

const pathOf = (...names: string[]) => join(cluster.directory, ...names);
const disks = (...names: string[]) => ["--disks", names.map((name) => pathOf(name)).join(",")];

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ kind: "manual" });
  writeFileSync(pathOf("key"), randomBytes(32).toString("hex"), { mode: 0o600 });
  basePort = await freePorts({ host: "127.0.0.1", count: 3, random: systemRandom() });
  await cluster.startSuperNode("--tls", "required", "--dead-after", "5s");
  await Promise.all([11, 12].map((id) => cluster.startNode(id, "--join", cluster.joinToken, "--machine", `n${id}`)));
  client = await cluster.client(await cluster.login());
}, buildTimeoutMs);

afterAll(async () => {
  await Promise.all(programs.map((program) => program[Symbol.asyncDispose]()));
  await cluster[Symbol.asyncDispose]();
});

function launch(...flags: readonly string[]): Program {
  const program = new Program(binary("datanode"), flags, {
    QUORUMFS_SUPERNODE: cluster.endpoint,
    QUORUMFS_MACHINE: "n1",
    QUORUMFS_PORT: String(basePort),
    QUORUMFS_METRICS_PORT: "off",
    QUORUMFS_ENCRYPT_WITH: pathOf("key"),
    QUORUMFS_DATA_DIR: pathOf("n1"),
    QUORUMFS_LOG_DIR: pathOf("logs"),
  });
  programs.push(program);
  return program;
}

async function quorumfs(...args: readonly string[]): Promise<string> {
  const login = { QUORUMFS_LOGIN: pathOf("supernode/admin-login.json") };
  const { code, stdout, stderr } = await runAsUser(cluster.directory, ["-e", cluster.endpoint, ...args], login);
  if (code !== 0) throw new Error(stderr);
  return stdout;
}

async function nodesOn(disk: string) {
  return (await client.nodes()).filter((node) => node.disk === pathOf(disk));
}

/** The number of partitions of each node on a disk; undefined while partitions are moving. */
async function sharesOn(disk: string): Promise<number[] | undefined> {
  const ids = (await nodesOn(disk)).map(({ id }) => id);
  const { change, shares } = await client.layout.show();
  return change ? undefined : shares.filter(({ node }) => ids.includes(node)).map(({ partitions }) => partitions);
}

test("a cluster forms although one disk is missing, and the nodes show their disks", async () => {
  for (const disk of ["a", "b"]) {
    mkdirSync(pathOf(disk));
    writeFileSync(pathOf(disk, "join"), "");
  }
  service = launch("--join", cluster.joinToken, "--capacity", "2GiB", ...disks("a", "b", "missing"));
  await service.said(/^ready /m);
  await service.said(/machine\.process-exited .*cannot use \S+missing/);
  await waitUntil("the cluster is ready", async () => (await client.status()).ready);
  client = await cluster.client(await cluster.login());
  for (const { name, content } of files) await client.put(name, content);

  // The two directories are on one volume.
  expect(await nodesOn("b")).toMatchObject([{ address: `127.0.0.1:${basePort + 1}`, capacityBytes: 2 ** 30 }]);
  expect(await sharesOn("b")).toEqual([512]);
  expect(await quorumfs("node", "list")).toMatch(new RegExp(`^\\d +n1 +\\S+/b +127.0.0.1:${basePort + 1} `, "m"));
  expect(existsSync(pathOf("missing"))).toBe(false);
});

test("the service refuses to start without its disks", async () => {
  await service[Symbol.asyncDispose]();
  const without = launch();
  expect(await without.ended).toMatchObject({ code: 2 });
  expect(without.stderr).toContain("last ran with --disks");
});

test("the data of a wiped disk is rebuilt on the other disk, which keeps its port although --disks is reordered", async () => {
  rmSync(pathOf("a"), { recursive: true });
  mkdirSync(pathOf("a"));
  service = launch(...disks("b", "a"));
  await service.said("a had a store and has none now");
  await waitUntil("the other disk has all partitions", async () => (await sharesOn("b"))?.[0] === 1024);

  expect(readdirSync(pathOf("a"))).not.toContain("records");
  expect(await nodesOn("a")).toMatchObject([{ state: "down" }]);
  expect(await nodesOn("b")).toMatchObject([{ address: `127.0.0.1:${basePort + 1}`, incarnation: 2 }]);
});

test("one command swaps the disk: the new node gets a share, and the old one leaves", async () => {
  const [old] = await nodesOn("a");
  writeFileSync(pathOf("a", "join"), await quorumfs("token"));
  await waitUntil(
    "a new node has replaced the old one",
    async () => (await client.nodes()).every(({ id }) => id !== old.id) && (await sharesOn("a"))?.[0],
  );

  expect(await nodesOn("a")).toMatchObject([{ address: `127.0.0.1:${basePort}` }]);
  expect((await sharesOn("a"))?.[0]).toBeGreaterThan(0);
  expect(readdirSync(pathOf("a"))).toContain("data-keys.json");
  expect(readdirSync(pathOf("a"))).not.toContain("join");
  for (const { name, content } of files) expect(content.equals((await client.get(name)).content)).toBe(true);
});
