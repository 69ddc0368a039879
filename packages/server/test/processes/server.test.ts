/** `quorumfs-server` on one machine, as a CI job starts it. */
import { execFileSync, spawnSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { chmod, chown, mkdtemp, open, readdir, readFile, rm, stat, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { logIn } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { isMemoryScarce, systemRandom, usableCores } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  clone,
  connectAs,
  Program,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { testIf, testOnLinux } from "@quorumfs/test-support/needs";

const credentials = { accessKeyId: "app", secretAccessKey: "change-this-secret" };
let directory: string;
let secretFile: string;
let secretMode: number;
let port: number;
let server: Program;

const serverArgs = () => [
  `--port=${port}`,
  `--s3-port=${port + 181}`,
  `--data-dir=${directory}/data`,
  `--secret-file=${secretFile}`,
];

function start(preload = "fast-paths.cjs"): void {
  server = new Program(binary("server"), serverArgs(), {
    QUORUMFS_ACCESS_KEY: credentials.accessKeyId,
    QUORUMFS_SECRET_KEY: credentials.secretAccessKey,
    QUORUMFS_BUCKETS: "uploads",
    NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ""} --require "${clone}packages/server/test/support/${preload}"`,
  });
}

beforeAll(async () => {
  buildOnce();
  directory = await mkdtemp(join(tmpdir(), "quorumfs-server-"));
  secretFile = join(directory, "secret");
  await using file = await open(secretFile, "w");
  await file.chmod(0o644);
  execFileSync(process.execPath, [`${clone}packages/cli/bin/quorumfs.js`, "secret"], { stdio: ["ignore", file.fd] });
  secretMode = (await stat(secretFile)).mode & 0o777;
  await chmod(secretFile, 0o644);
  // A secret from /dev/urandom has bytes that are no text.
  await writeFile(secretFile, Buffer.concat([Buffer.of(0xff), await readFile(secretFile)]));
  port = await freePorts({ host: "127.0.0.1", count: 182, random: systemRandom() });
  start();
}, buildTimeoutMs);

afterAll(async () => {
  await server[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
});

test("the first request after the gateway's health check succeeds", async () => {
  const endpoint = `http://127.0.0.1:${port + 181}`;
  const condition = () =>
    fetch(`${endpoint}/minio/health/live`).then(
      ({ ok }) => ok,
      () => false,
    );
  await waitUntil("the gateway is live", condition, 150_000);
  const client = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials, maxAttempts: 1 });
  const put = client.send(new PutObjectCommand({ Bucket: "uploads", Key: "a", Body: "x" }));
  await expect(put.finally(() => client.destroy())).resolves.toHaveProperty("ETag");
}, 180_000);

/** Stores and reads objects of several sizes at once. The first round still uses gRPC, and hashes on the main thread. */
async function transferObjects(rounds = 2): Promise<void> {
  const endpoint = `http://127.0.0.1:${port + 181}`;
  const client = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials });
  const transfer = async (size: number) => {
    const [object, content] = [{ Bucket: "uploads", Key: `large-${size}` }, randomBytes(size)];
    const { ETag } = await client.send(new PutObjectCommand({ ...object, Body: content }));
    expect(ETag).toBe(`"${createHash("md5").update(content).digest("hex")}"`);
    const { Body } = await client.send(new GetObjectCommand(object));
    expect(content.equals(await Body.transformToByteArray())).toBe(true);
  };
  for (let round = 0; round < rounds; round += 1) await Promise.all([140_000, 300_000, 9e6].map(transfer));
  client.destroy();
}

/** Linux lists the listener and each accepted connection under the socket's path. */
async function localConnections(): Promise<number> {
  return (await readFile("/proc/net/unix", "utf8")).split(`${directory}/data/sockets/`).length - 2;
}

const children = async () =>
  (await readFile(`/proc/${server.pid}/task/${server.pid}/children`, "utf8")).match(/\d+/g) ?? [];

testOnLinux("it is one process, whose gateway transfers chunks without a socket", async () => {
  await transferObjects();
  expect(await children()).toEqual([]);
  expect(await localConnections()).toBe(0);
});

test("the gateway sends chunks from the memory into which the DataNode has read them", async () => {
  await waitUntil("one is handed over", async () => {
    await transferObjects(1);
    return server.stdout.includes("sent from the DataNode's memory: /uploads/large-9000000");
  });
});

// Otherwise no threads are started.
const testThreads = testIf(usableCores() > 1 && !isMemoryScarce, "two cores and enough memory");

testThreads("the gateway computes the MD5 and the SHA-256 of large objects on other threads", async () => {
  await waitUntil("threads have returned both", async () => {
    await transferObjects(1);
    return [32, 64].every((digits) => new RegExp(`^hashed on a thread: \\w{${digits}}$`, "m").test(server.stdout));
  });
});

test("a new secret file is private, and the server closes one that is not", async () => {
  expect(secretMode).toBe(0o600);
  await server.said(/^ready /m);
  expect((await stat(secretFile)).mode & 0o777).toBe(0o600);
});

test("a login takes the secret as the server does, although it is no text", async () => {
  await server.said(/^ready /m);
  const args = [`${clone}packages/cli/bin/quorumfs.js`, "login", `127.0.0.1:${port}`, "--secret-file", secretFile];
  const env = { ...process.env, HOME: directory, XDG_CONFIG_HOME: directory };
  const { status, stderr } = spawnSync(process.execPath, args, { env, encoding: "utf8" });
  expect({ status, stderr }).toMatchObject({ status: 0 });
});

test("a separate service stops on a directory that is in use, before it changes anything", async () => {
  await server.said(/^ready /m);
  await writeFile(join(directory, "key"), randomBytes(32).toString("hex"), { mode: 0o600 });
  const dataDir = `${directory}/data/datanode`;
  const args = ["--port=0", `--data-dir=${dataDir}`, `--log-dir=${directory}/logs`, `--encrypt-with=${directory}/key`];
  await using second = new Program(binary("datanode"), args);
  expect(await second.ended).toMatchObject({ code: 5 });
  expect(second.stderr).toContain(`${dataDir} is in use by process`);
  expect(await readdir(dataDir)).not.toContain("data-keys.json");
});

test("the machines keep their key, even if there is another operator", async () => {
  await server.said(/^ready /m);
  await using admin = await connectAs(`127.0.0.1:${port}`, ClusterSecret.read(secretFile).key);
  await admin.keys.create("ada", { allow: ["all,operate:*"] });
  for (const change of ["disable", "delete", "revoke", "rotate"] as const) {
    await expect(admin.keys[change]("admin")).rejects.toThrow("the machines log in with access key admin");
  }
});

testOnLinux(
  "a DataNode that fails frees its store, and returns in its own process, which is reached over a socket",
  async () => {
    await server[Symbol.asyncDispose]();
    const drafts = `${directory}/data/datanode/chunks/drafts`;
    await rm(drafts, { recursive: true });
    await writeFile(drafts, "not a directory");
    start();
    await server.said("server.process-exited");
    await rm(drafts);
    await server.said(/^ready /m);
    await transferObjects();
    expect(await children()).toHaveLength(1);
    // The child holds none of the stores that the server has open.
    const openFiles = spawnSync("ls", ["-l", `/proc/${(await children())[0]}/fd`], { encoding: "utf8" }).stdout;
    expect(openFiles).toContain("socket:");
    expect(openFiles).not.toContain("control/data.mdb");
    expect(await localConnections()).toBeGreaterThan(0);
  },
);

test("a store that has to be checked as a whole is checked outside of the server's process", async () => {
  await server[Symbol.asyncDispose]();
  await writeFile(`${directory}/data/datanode/records/data.mdb.damaged`, "");
  start("small-limit.cjs");
  await server.said(/^ready /m);
  expect(server.stderr).toContain("it needs a process of its own");
  // The server no longer has the memory limit to itself.
  const [alone, shared] = server.stderr.match(/(?<=--heap-growing-percent=)\d+/g).slice(-2);
  expect(Number(shared)).toBeLessThan(Number(alone));
}, 180_000);

test("it outlives the session that has started it, and its log says why it stops", async () => {
  server.signal("SIGHUP");
  await transferObjects(1);
  server.signal("SIGTERM");
  await server.ended;
  expect(await readFile(`${directory}/data/logs/server.log`, "utf8")).toMatch(/process.stopping.*SIGTERM.*\n$/);
});

const testAsRoot = testIf(process.platform === "linux" && process.getuid() === 0, "root on Linux");

testAsRoot("it exits with advice if a part of its data belongs to another user", async () => {
  await server[Symbol.asyncDispose]();
  await chown(`${directory}/data/datanode/records/data.mdb`, 1234, 1234);
  // Without this capability, permissions hold for root too.
  const command = ["--bounding-set=-dac_override", "--inh-caps=-all", binary("server"), ...serverArgs()];
  expect(spawnSync("setpriv", command, { encoding: "utf8", timeout: 120_000 })).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/data.mdb: it belongs to user 1234.*chown -R 0:0/),
  });
});

test("a large store with a bad first sector is rebuilt outside of the server's process", async () => {
  await server[Symbol.asyncDispose]();
  const path = `${directory}/data/datanode/records/data.mdb`;
  await writeFile(path, Buffer.alloc(512), { flag: "r+" });
  await truncate(path, 33 * 2 ** 20);
  start();
  await server.said(/^ready /m);
  expect(server.stderr).toMatch(/it needs a process of its own.*store\.rebuilding/s);
}, 180_000);

test("the command's script passes on variables whose names a shell does not accept", () => {
  const hook = {
    "MINIO_NOTIFY_WEBHOOK_ENABLE_my-hook": "on",
    "MINIO_NOTIFY_WEBHOOK_ENDPOINT_my-hook": "http://127.0.0.1/",
  };
  const options = { env: { PATH: process.env["PATH"], ...hook }, encoding: "utf8" };
  const script = binary("server");
  const { minio } = JSON.parse(execFileSync(script, ["server", `${directory}/drive`, "--print-config"], options));
  expect(minio.webhooks).toMatchObject([{ name: "my-hook" }]);
});

test("a SuperNode without any operator enables the key of its secret, which the machines keep while it is down", async () => {
  await using cluster = await startCluster({ kind: "manual", nodes: 1 });
  const { key: pair } = ClusterSecret.read(secretFile);
  await cluster.startSuperNode("--replicas", "1");
  const { keys } = await cluster.client(false);
  await keys.create("admin", { allow: ["all,operate:*"], pair });
  await keys.disable("admin");
  await cluster.stop("supernode");
  await cluster.startSuperNode("--tls", "required", "--secret-file", secretFile);
  const login = await logIn(cluster.endpoint, pair);
  const operator = await cluster.client(login);
  expect(await operator.keys.list()).toMatchObject([{ name: "admin", enabled: true }]);

  await operator.keys.create("ada", { allow: ["all,operate:*"] });
  await cluster.startNode(1, "--join", cluster.joinToken);
  await cluster.ready(login);
  const admin = await cluster.client(login);
  await admin.put("files/a", "the DataNode knows the keys");
  await cluster.stop("supernode", "SIGKILL");
  await expect(admin.keys.revoke("admin")).rejects.toThrow("the machines log in with access key admin");
  expect(await admin.keys.revoke("ada")).toEqual({ unreached: [0] });
}, 180_000);
