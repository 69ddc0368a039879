/**
 * `quorumfs-datanode --processes` with real processes, TLS and encryption. Each test continues where the last one
 * ended.
 */
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  type Cluster,
  isAlive,
  Program,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";

const files = Array.from({ length: 10 }, (_, index) => ({
  name: `files/${index}`,
  content: Buffer.alloc(index < 4 ? 200_000 : 100, index),
}));
const programs: Program[] = [];
let cluster: Cluster<"manual">;
let client: QuorumFs;
let basePort: number;
let a: Program;
let b: Program;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ kind: "manual" });
  writeFileSync(join(cluster.directory, "key"), randomBytes(32).toString("hex"), { mode: 0o600 });
  basePort = await freePorts({ host: "127.0.0.1", count: 9, random: systemRandom() });
  await cluster.startSuperNode("--tls", "required", "--replicas", "2");
  client = await cluster.client(await cluster.login());
}, buildTimeoutMs);

afterAll(async () => {
  await Promise.all(programs.map((program) => program[Symbol.asyncDispose]()));
  await cluster[Symbol.asyncDispose]();
});

function launch(name: "a" | "b" | "c", ...flags: readonly string[]): Program {
  const program = new Program(binary("datanode"), flags, {
    QUORUMFS_PORT: String(basePort + 3 * "abc".indexOf(name)),
    QUORUMFS_METRICS_PORT: "off",
    QUORUMFS_JOIN: cluster.joinToken,
    QUORUMFS_ENCRYPT_WITH: join(cluster.directory, "key"),
    QUORUMFS_DATA_DIR: join(cluster.directory, name),
    QUORUMFS_LOG_DIR: join(cluster.directory, "logs"),
  });
  programs.push(program);
  return program;
}

async function start(...args: Parameters<typeof launch>): Promise<Program> {
  const program = launch(...args);
  await program.said(/^ready /m);
  return program;
}

async function quorumfs(...args: readonly string[]): Promise<string> {
  const login = { QUORUMFS_LOGIN: join(cluster.directory, "supernode/admin-login.json") };
  const { code, stdout, stderr } = await runAsUser(cluster.directory, ["-e", cluster.endpoint, ...args], login);
  if (code !== 0) throw new Error(stderr);
  return stdout;
}

function pidsOf(machine: Program): number[] {
  return Array.from(machine.stderr.matchAll(/machine\.process-started .*pid=(\d+)/g), ([, pid]) => Number(pid));
}

function generatedName(): string {
  return readFileSync(join(cluster.directory, "b/machine"), "utf8").trim();
}

async function expectFilesOn(...machines: readonly (string | undefined)[]): Promise<void> {
  const machineOf = new Map((await client.nodes()).map(({ id, machine }) => [id, machine]));
  for (const { name, content } of files) {
    const { votes } = await client.explain(name);
    expect(new Set(votes.map(({ node }) => machineOf.get(node)))).toEqual(new Set(machines));
    expect(content.equals((await client.get(name)).content)).toBe(true);
  }
}

test("one machine cannot form a cluster with N=2, however many processes it runs", async () => {
  a = await start("a", "--processes", "2", "--machine", "a", "--capacity", "2GiB");
  const { condition, nodes } = await client.status();
  expect(condition).toContain("1 of 2 machines have joined");
  expect(nodes).toMatchObject(
    [0, 1].map((offset) => ({ machine: "a", address: `127.0.0.1:${basePort + offset}`, capacityBytes: 2 ** 30 })),
  );

  b = await start("b");
  await cluster.ready();
  client = await cluster.client(await cluster.login());
  for (const { name, content } of files) await client.put(name, content);
  await expectFilesOn("a", undefined);
});

test("a single DataNode that is restarted with a second process keeps its id and its files", async () => {
  await b[Symbol.asyncDispose]();
  b = await start("b", "--processes", "2");
  await expectFilesOn("a", generatedName());
  expect(await quorumfs("node", "list")).toMatch(new RegExp(`^${generatedName()} +3,4 `, "m"));
});

test("a process that is killed is restarted", async () => {
  for (const pid of pidsOf(a).slice(1)) process.kill(pid, "SIGKILL");
  await a.said(/datanode\.serving .*incarnation=2/);
  expect(pidsOf(a).map(isAlive)).toEqual([true, false, true]);
});

test("killing the main process ends its children; a restart runs them all even without --processes", async () => {
  const machine = generatedName();
  b.signal("SIGKILL");
  // The child processes share the parent's stderr, so this waits for them too.
  await b.ended;
  const fewer = launch("b", "--processes", "1");
  expect(await fewer.ended).toMatchObject({ code: 2 });
  expect(fewer.stderr).toContain("holds the stores of 2 processes");

  b = await start("b");
  await waitUntil(
    "DataNode 4 has restarted",
    async () => (await client.nodes()).find(({ id }) => id === 4)?.incarnation === 2,
  );
  expect((await client.nodes()).filter((node) => node.machine === machine).map(({ id }) => id)).toEqual([3, 4]);
});

test("a second service on the same directory fails before it adds a store", async () => {
  expect((await launch("a", "--processes", "3", "--machine", "a").ended).code).not.toBe(0);
  expect(existsSync(join(cluster.directory, "a/process-3"))).toBe(false);
});

test("a drain is refused if only one machine would be left, however many processes it runs", async () => {
  await expect(quorumfs("node", "drain", "a", "--yes")).rejects.toThrow("needs 2 machines, and only 1 would be left");
});

test("one of a machine's processes can be removed", async () => {
  await quorumfs("node", "remove", "4", "--yes");
  await b.said("datanode.left");
  b.signal("SIGTERM");
  expect(await b.ended).toMatchObject({ code: 0 });
  rmSync(join(cluster.directory, "b/process-2"), { recursive: true });
  await start("b", "--processes", "1");
  await waitUntil("the cluster is ready", async () => (await client.status()).ready);
});

test("a machine can be replaced by one with fewer processes, and the old machine's service then exits", async () => {
  await start("c", "--machine", "c");
  await quorumfs("node", "replace", "a", "c", "--yes");
  expect(await a.ended).toMatchObject({ code: 0 });
  await expectFilesOn("c", generatedName());
});
