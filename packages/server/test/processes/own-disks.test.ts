/** One `quorumfs-server` whose disks are its failure domains. In each group, a test continues where the last one ended. */
import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { type QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import { diskToleranceText, emptyDownNodes } from "@quorumfs/diagnostics";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { binary, buildOnce, buildTimeoutMs, clone, connectAs, Program, waitUpTo } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { isSoak, soakTest } from "@quorumfs/test-support/suite";

jest.setTimeout(600_000);

const root = { accessKey: "admin", secretKey: "root password" };
const policy = JSON.stringify({
  Version: "2012-10-17",
  Statement: [{ Effect: "Allow", Action: ["s3:*"], Resource: ["arn:aws:s3:::data/*"] }],
});
let directory: string;
let port: number;
let programs: Program[] = [];
let cluster: QuorumFs | undefined;
let files: Map<string, Buffer>;
let appKey: KeyPair;

const pathOf = (...names: string[]) => join(directory, ...names);
const until = waitUpTo(300_000);

beforeAll(async () => {
  buildOnce();
  directory = await mkdtemp(join(tmpdir(), "quorumfs-own-disks-"));
  await mkdir(pathOf("home"));
  port = await freePorts({ host: "127.0.0.1", count: 182, random: systemRandom() });
}, buildTimeoutMs);

afterAll(async () => {
  await stop();
  await rm(directory, { recursive: true, force: true });
});

function launch(args: readonly string[], environment = {}): Program {
  const program = new Program(binary("server"), [...args, `--port=${port}`, `--s3-port=${port + 181}`], {
    HOME: pathOf("home"),
    MINIO_ROOT_USER: root.accessKey,
    MINIO_ROOT_PASSWORD: root.secretKey,
    ...environment,
  });
  programs.push(program);
  return program;
}

async function start(args: readonly string[], key: () => KeyPair = () => root, environment = {}): Promise<Program> {
  const server = launch(args, environment);
  await server.said(/^ready /m);
  cluster = await connectAs(`127.0.0.1:${port}`, key());
  return server;
}

async function stop(): Promise<void> {
  await cluster?.close();
  await Promise.all(programs.map((program) => (program.signal("SIGTERM"), program.ended)));
  [cluster, programs] = [undefined, []];
}

/** As a container that is created anew, which has nothing but its drives. */
async function startAnew(drives: string): Promise<Program> {
  await rm(pathOf("home", ".local"), { recursive: true, force: true });
  return start(["server", pathOf(drives), "--address", `127.0.0.1:${port + 181}`]);
}

async function fill(): Promise<void> {
  files = new Map(Array.from({ length: 8 }, (_, index) => [`${index}`, randomBytes(index < 3 ? 300_000 : 100)]));
  await untilWhole();
  await cluster.buckets.create("data");
  for (const [key, content] of files) await until(`${key} is stored`, () => cluster.put(`data/${key}`, content));
  await cluster.access.setPolicy("app", policy);
  appKey = await cluster.keys.create("app", { policies: ["app"] });
}

/** Writes one more object, and reads them all, with a key whose only rights come from a policy. */
async function expectAllServed(): Promise<void> {
  const credentials = { accessKeyId: appKey.accessKey, secretAccessKey: appKey.secretKey };
  const endpoint = `http://127.0.0.1:${port + 181}`;
  const s3 = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials });
  const added = { Bucket: "data", Key: `${files.size}`, Body: randomBytes(200_000) };
  await until("the gateway takes an object", () => s3.send(new PutObjectCommand(added)));
  files.set(added.Key, added.Body);
  for (const [Key, content] of files) {
    const { Body } = await s3.send(new GetObjectCommand({ Bucket: "data", Key }));
    expect(content.equals(await Body.transformToByteArray())).toBe(true);
  }
  s3.destroy();
}

function untilTolerance(text: string): Promise<unknown> {
  return until(`the status says ${text}`, async () =>
    diskToleranceText(await cluster.status(), await cluster.layout.placement())?.includes(text),
  );
}

function untilWhole(): Promise<unknown> {
  return until("all copies are on disks that are up and in sync", async () => {
    const status = await cluster.status();
    const gone = await emptyDownNodes(cluster, status, {});
    const nodes = status.nodes.filter((node) => !gone.includes(node));
    return !status.change && nodes.every(({ state, load }) => state === "up" && load?.sync?.state === "in_sync");
  });
}

function untilSwapped(disk: string): Promise<unknown> {
  return until("a second node has joined at the disk's path", async () => {
    return (await cluster.nodes()).filter((node) => node.disk === pathOf(disk)).length === 2;
  });
}

async function empty(disk: string): Promise<void> {
  for (const name of await readdir(pathOf(disk))) await rm(pathOf(disk, name), { recursive: true, maxRetries: 10 });
}

/** Runs the server while a disk is dead: its path leads to a file. */
async function without(disk: string, drives: string, check: () => Promise<void>): Promise<void> {
  await stop();
  await rename(pathOf(disk), pathOf("unplugged"));
  await writeFile(pathOf(disk), "");
  try {
    await startAnew(drives);
    await check();
  } finally {
    await stop();
    await rm(pathOf(disk));
    await rename(pathOf("unplugged"), pathOf(disk));
  }
}

// `supernode/test/layout/own-disks.test.ts` places the copies on more disks than that.
describe("three drives", () => {
  const drives = "disk{1...3}";

  test("the server says how many may fail", async () => {
    const server = await startAnew(drives);
    await fill();
    expect(server.stdout).toMatch(/^storage 3 disks, 3 copies of each file: .*may fail$/m);
    await untilTolerance("3 disks, 3 copies of each file: 1 disk may fail");
  });

  testOnLinux("only the disks have processes, and the others serve while one of those hangs", async () => {
    const [{ pid, stderr }] = programs;
    const children = (await readFile(`/proc/${pid}/task/${pid}/children`, "utf8")).match(/\d+/g);
    expect(new Set(children)).toEqual(new Set(stderr.match(/(?<=machine\.process-started .*pid=)\d+/g)));
    expect(children).toHaveLength(3);
    process.kill(Number(children[0]), "SIGSTOP");
    try {
      await expectAllServed();
    } finally {
      process.kill(Number(children[0]), "SIGCONT");
    }
    await untilWhole();
  });

  test("without the first, a new container serves all objects and keys", () =>
    without("disk1", drives, async () => {
      await untilTolerance("1 down or not refilled yet; no other disk may fail");
      await expectAllServed();
      // The disk that is missing now must not take this key back when it returns.
      appKey = await cluster.keys.create("later-app", { policies: ["app"] });
    }));

  test("a disk that is emptied while the server runs refills by itself", async () => {
    await startAnew(drives);
    await untilWhole();
    await empty("disk1");
    await untilSwapped("disk1");
    await untilWhole();
    expect(await readdir(pathOf("disk1", "_server"))).toEqual(expect.arrayContaining(["files", "rows"]));
    await expectAllServed();
  });

  soakTest("the refilled disk stands in for another", () => without("disk2", drives, expectAllServed));

  test("a second pool gets its share of the objects by itself", async () => {
    await stop();
    const pools = [drives, "pool{1...1}"].map((pool) => pathOf(pool));
    await start(["server", ...pools, "--address", `127.0.0.1:${port + 181}`]);
    await until("the new drive holds partitions", async () => {
      const added = (await cluster.nodes()).find(({ disk }) => disk === pathOf("pool1"));
      return (await cluster.layout.show()).shares.some(({ node, partitions }) => node === added?.id && partitions > 0);
    });
    await expectAllServed();
  });
});

test("of two drives, an empty one refills by itself, and so does the one that it stood in for", async () => {
  await stop();
  await startAnew("mirror{1...2}");
  await untilTolerance("2 disks, 2 copies of each file: if 1 disk fails, nothing is lost");
  await fill();
  const disk = pathOf("mirror2");
  const changes = [
    () => empty("mirror1"),
    () => rename(disk, pathOf("unmounted")).then(() => mkdir(disk)),
    () => rm(disk, { recursive: true }).then(() => rename(pathOf("unmounted"), disk)),
  ];
  // `mirror.test.ts` has the rules for a disk that comes back.
  for (const change of isSoak ? changes : changes.slice(0, 1)) {
    await stop();
    await change();
    await startAnew("mirror{1...2}");
    await untilTolerance("if 1 disk fails, nothing is lost");
    await untilWhole();
    await until("the recovery is finished", async () => (await cluster.recovery.status()) === undefined);
    await expectAllServed();
  }
  if (isSoak) expect(await readdir(disk)).toContain("set-aside-1");
});

// `mirror.test.ts` has the rule, and `bad-sectors.test.ts` rebuilds a real store.
soakTest("of two drives, one with bad sectors gets its records back from the other", async () => {
  const names = Array.from({ length: 200 }, (_, index) => `needle-${100 + index}`);
  await Promise.all(names.map((name) => cluster.put(`data/${name}`, name)));
  for (const name of names) files.set(name, Buffer.from(name));
  await stop();
  const stores = await readdir(pathOf("mirror1"), { recursive: true });
  const path = pathOf(
    "mirror1",
    stores.find((name) => /(^|\/)records\/data\.mdb$/.test(name)),
  );
  const bytes = await readFile(path);
  // The first sector takes names with it. Behind the second name, only the record is damaged.
  for (const { index } of bytes.toString("latin1").matchAll(/needle-150/g))
    bytes.fill(0, index - (index % 512), index - (index % 512) + 512);
  for (const { index } of bytes.toString("latin1").matchAll(/needle-250/g)) bytes.fill(0, index + 10, index + 14);
  await writeFile(path, bytes);

  await startAnew("mirror{1...2}");
  await until("the store is rebuilt", async () => (await cluster.events({ kinds: ["store.rebuilt"] })).events[0]);
  await until("nothing is lost", async () => (await cluster.nodes()).every(({ load }) => !load?.damage.lost));
  await expectAllServed();
  const listed: string[] = [];
  for await (const { path } of cluster.list("data", { prefix: "needle-" })) listed.push(path);
  expect(listed).toEqual(names);
});

describe("--disks with one copy, as 0.3.0 set it up", () => {
  const disks = () => ["a", "b"].map((name) => pathOf(name));
  const args = () => ["--data-dir", pathOf("old"), "--disks", disks().join(",")];
  const secretKey = () => ClusterSecret.read(pathOf("old", "secret")).key;
  let server: Program;

  test("the server says that no disk may fail", async () => {
    await stop();
    for (const disk of disks()) await mkdir(disk).then(() => writeFile(join(disk, "join"), ""));
    server = await start([...args(), "--replicas", "1"], secretKey);
    expect(server.stdout).toContain("no disk may fail");
    await stop();
    for (const path of [...disks(), pathOf("old")]) await rm(join(path, "_server"), { recursive: true, force: true });
  });

  test("a disk whose process cannot be spawned is tried again alone", async () => {
    const preload = `--require "${clone}packages/server/test/support/unlucky-parent.cjs"`;
    server = await start(args(), secretKey, { NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ""} ${preload}` });
    await server.said(/machine\.process-exited.*ENOMEM/);
    await until("both disks serve", () => server.stderr.match(/datanode\.serving/g)?.length >= 2);
    await untilWhole();
    expect(server.stderr).not.toContain("server.process-exited");
  });

  // `supernode/test/layout/own-disks.test.ts` has the layouts that follow this advice.
  test("doctor tells how to get copies on different disks", async () => {
    const login = { QUORUMFS_LOGIN: pathOf("old", "supernode", "admin-login.json") };
    const { stdout } = await runAsUser(pathOf("home"), ["doctor", "--no-disk"], login);
    expect(stdout).toMatch(/put copies on different disks[^]*--replicas 2/);
  });

  test("all disks close their stores if the server exits", async () => {
    server.signal("SIGUSR2");
    // The children share its output, so this waits for them too.
    await server.ended;
    const names = await Promise.all(disks().map((disk) => readdir(disk, { recursive: true })));
    expect(names.flat().filter((name) => name.endsWith("LOCK"))).toEqual([]);
  });
});
