/**
 * Starts `quorumfs-server` with every flag of its help, and checks each one's effect. Flags that go together share a
 * start, and each start continues on the data of the one before. Where the effect takes days or needs load, the check is
 * that the running process has the setting; that process's own tests cover the rest.
 */
import { execFileSync } from "node:child_process";
import { randomBytes, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { networkInterfaces, tmpdir } from "node:os";
import { basename, join } from "node:path";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import * as aws from "@aws-sdk/client-s3";
import { type QuorumFs } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { commandScript, installedVersion, systemRandom } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { parseSettings } from "@quorumfs/service/settings";
import { binary, buildOnce, buildTimeoutMs, clone, connectAs, Program, waitUpTo } from "@quorumfs/test-support";
import { describeOnLinux } from "@quorumfs/test-support/needs";
import { serverConfigOf } from "../../src/config.js";
import { flags } from "../../src/flags.js";
import { dataNodeSettings, superNodeSettings } from "../../src/role-settings.js";

const until = waitUpTo(240_000);

/** A function is called once the ports are known. `true`: the flag takes no value. */
type Value = string | true | (() => string);
type Cases = Readonly<Record<string, readonly [value: Value, check: () => unknown]>>;

const script = binary("server");
const directory = mkdtempSync(join(tmpdir(), "quorumfs-flags-"));
const at = (name: string) => join(directory, name);
const credentials = { accessKeyId: "app", secretAccessKey: "change-this-secret" };
const namedKey = randomBytes(32).toString("base64");
const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
/** A request to this machine's own outer address is treated like one from another machine. */
const outerHost =
  Object.values(networkInterfaces())
    .flatMap((all = []) => all)
    .find(({ family, internal }) => family === "IPv4" && !internal)?.address ?? "127.0.0.2";

let help: string;
let port: number;
let server: Program;
let peer: Program | undefined;
let cluster: QuorumFs;
let s3: aws.S3Client;
const s3Port = () => port + 181;
const consolePort = () => port + 80;
const peerPort = () => port + 200;
const peers = () => `localhost:${port},127.0.0.1:${peerPort()}`;

const oneMachine: Cases = {
  host: ["localhost", () => expect(server.stdout).toContain(`ready localhost:${port}`)],
  listen: ["0.0.0.0", () => expectStatus(200, { host: outerHost, port: port + 90, path: "/healthz" })],
  port: [() => String(port), () => expectNodes({ address: `localhost:${port + 1}` })],
  "s3-port": [() => String(s3Port()), () => expectStatus(200, { path: "/minio/health/cluster" })],
  "data-dir": [at("data"), () => expect(readdirSync(at("data"))).toContain("cluster-id")],
  "secret-file": [at("secret"), () => expect(readdirSync(at("data"))).not.toContain("secret")],
  "access-key": [
    "app",
    async () =>
      expect(await cluster.keys.list()).toContainEqual(
        expect.objectContaining({ name: "default", pairs: [expect.objectContaining({ accessKey: "app" })] }),
      ),
  ],
  "secret-key": [credentials.secretAccessKey, () => put("small", "Bring milk.")],
  buckets: [
    "uploads,other",
    async () => expect(await bucketNames()).toEqual(expect.arrayContaining(["uploads", "other"])),
  ],
  "first-bucket": ["false", async () => expect(await bucketNames()).not.toContain("files")],
  "tls-name": [
    "store.test",
    async () => {
      for (const served of [s3Port(), consolePort()])
        expect((await certificateAt(served)).subjectAltName).toContain("DNS:store.test");
    },
  ],
  "log-dir": [
    at("logs"),
    () =>
      expect(readdirSync(at("logs"))).toEqual(
        expect.arrayContaining([
          "server.log",
          `supernode-${port}.log`,
          `datanode-${port + 1}.log`,
          `s3-${s3Port()}.log`,
        ]),
      ),
  ],
  "log-level": ["debug", () => expectSettings("s3", { logLevel: "debug" })],
  "log-format": ["json", () => expect(server.stderr.split("\n").filter((line) => !/^(\{|$)/.test(line))).toEqual([])],
  config: [at("settings.json"), () => expectNodes({ zone: "from-the-file" })],
  processes: ["2", async () => expect(await cluster.nodes()).toHaveLength(2)],
  machine: ["box", () => expectNodes({ machine: "box" })],
  capacity: [
    "10GiB",
    async () => expect((await cluster.nodes()).reduce((sum, node) => sum + node.capacityBytes, 0)).toBe(10 * 2 ** 30),
  ],
  "metadata-dir": [
    at("metadata"),
    () => expect(readdirSync(at("metadata"), { recursive: true }).join()).toContain("data.mdb"),
  ],
  "encrypt-with": [at("key"), () => expect(existsSync(at("data/datanode/data-keys.json"))).toBe(true)],
  "direct-io": ["false", () => expectSettings("datanode", { directIo: false })],
  "blocking-journal": ["false", () => expectSettings("datanode", { blockingJournal: false })],
  "witness-wait": ["5s", () => expectSettings("datanode", { node: { witnessWaitMs: 5000 } })],
  "scrub-period": ["3d", () => expectSettings("datanode", { node: { scrubPeriodMs: 3 * dayMs } })],
  "upload-lease": ["2h", () => expectSettings("datanode", { node: { uploadLeaseMs: 2 * hourMs } })],
  "retire-after": ["3m", () => expectSettings("datanode", { node: { retireAfterMs: 3 * minuteMs } })],
  "quarantine-period": ["2d", () => expectSettings("datanode", { node: { quarantineMs: 2 * dayMs } })],
  "full-below": ["1%", () => expectSettings("datanode", { node: { fullBelow: 0.01 } })],
  "link-copies": ["false", () => expectSettings("datanode", { node: { linksCopies: false } })],
  "audit-keep": ["30d", () => expectSettings("datanode", { node: { auditKeepMs: 30 * dayMs } })],
  "audit-size": ["1GiB", () => expectSettings("datanode", { node: { auditBytesMax: 2 ** 30 } })],
  "dead-after": ["1h", () => expectSettings("supernode", { superNode: { deadAfterMs: hourMs } })],
  "lifecycle-day": ["1h", () => expectSettings("supernode", { superNode: { lifecycleDayMs: hourMs } })],
  "allow-http": [true, () => expectStatus(403, { host: outerHost, path: "/uploads/small" })],
  "public-url": [
    "https://files.test",
    () =>
      until("the gateway reports its URL", async () =>
        (await cluster.gateways.list()).some(({ url }) => url === "https://files.test"),
      ),
  ],
  region: [
    "eu-west-1",
    async () =>
      expect(await s3.send(new aws.GetBucketLocationCommand({ Bucket: "uploads" }))).toMatchObject({
        LocationConstraint: "eu-west-1",
      }),
  ],
  "refuse-existing-buckets": [
    true,
    () => expect(s3.send(new aws.CreateBucketCommand({ Bucket: "uploads" }))).rejects.toThrow("exists already"),
  ],
  "minio-metrics": ["public", () => expectStatus(200, { path: "/minio/v2/metrics/cluster" })],
  "public-acls": [
    "honor",
    async () => {
      await put("public", "x", { ACL: "public-read" });
      await expectStatus(200, { path: "/uploads/public" });
    },
  ],
  domain: ["s3.test", () => expectStatus(200, { path: "/public", headers: { host: "uploads.s3.test" } })],
  "website-port": [
    () => String(port + 182),
    async () => {
      await cluster.buckets.setSettings("uploads", { website: { index: "public" } });
      await untilSiteAnswers({ port: port + 182, headers: { host: "uploads.localhost" } });
    },
  ],
  "website-domain": ["web.test", () => untilSiteAnswers({ headers: { host: "uploads.web.test" } })],
  "cors-origin": [
    "https://app.test",
    async () => {
      const allowed = async (origin: string) =>
        (await request({ path: "/uploads/public", headers: { origin } })).headers["access-control-allow-origin"];
      expect([await allowed("https://app.test"), await allowed("https://other.test")]).toEqual([
        "https://app.test",
        undefined,
      ]);
    },
  ],
  "trusted-proxy": [
    "127.0.0.1",
    async () => {
      const Condition = { IpAddress: { "aws:SourceIp": "192.0.2.7/32" } };
      const Statement = [
        { Effect: "Allow", Principal: "*", Action: "s3:ListBucket", Resource: "arn:aws:s3:::other", Condition },
      ];
      await s3.send(
        new aws.PutBucketPolicyCommand({
          Bucket: "other",
          Policy: JSON.stringify({ Version: "2012-10-17", Statement }),
        }),
      );
      await until(
        "the policy holds",
        async () => (await request({ path: "/other", headers: { "x-forwarded-for": "192.0.2.7" } })).statusCode === 200,
      );
      await expectStatus(403, { path: "/other" });
    },
  ],
  "abandon-uploads": ["2d", () => expectSettings("s3", { gateway: { uploadsAbandonedAfterMs: 2 * dayMs } })],
  "kms-key-file": [
    at("kms.keys"),
    async () =>
      expect(await put("named", "x", { ServerSideEncryption: "aws:kms" })).toMatchObject({ SSEKMSKeyId: "in-file" }),
  ],
  "max-transfers": ["50", () => expectSettings("s3", { gateway: { transfersMax: 50 } })],
  "pin-writes": ["false", () => expectSettings("s3", { pinWrites: false })],
  "cache-size": ["1GiB", () => expectSettings("s3", { chunkCache: { bytesMax: 2 ** 30 } })],
  "cache-dir": [
    at("cache"),
    async () => {
      await put("large", randomBytes(300_000));
      await until("a read is cached", async () => {
        await read("large");
        return (
          existsSync(at("cache")) &&
          readdirSync(at("cache"), { recursive: true, withFileTypes: true }).some((entry) => entry.isFile())
        );
      });
    },
  ],
  "console-allow-http": [
    true,
    () => expectStatus(200, { host: outerHost, port: consolePort(), headers: { host: "console.test" } }),
  ],
  "console-name": ["console.test", () => expectStatus(403, { port: consolePort(), headers: { host: "other.test" } })],
};

const twoMachines: Cases = {
  peers: [peers, () => expectNodes({ address: `127.0.0.1:${peerPort() + 1}`, state: "up" })],
  supernodes: ["1", async () => expect(await cluster.superNodes.list()).toHaveLength(1)],
  replicas: ["2", () => until("there are two copies", async () => (await cluster.status()).replicas === 2)],
  rebalance: [
    true,
    () =>
      until("the new machine has its share", async () => {
        const [{ shares }, { change }] = [await cluster.layout.show(), await cluster.status()];
        return !change && shares.some(({ node, partitions }) => node === 3 && partitions > 0);
      }),
  ],
  // The console stands in for a Vault with a wrong certificate. The gateway's own tests use a real Vault.
  "kms-vault": [
    () => `https://127.0.0.1:${consolePort()}`,
    () => expect(put("named", "x", { ServerSideEncryption: "aws:kms" })).rejects.toThrow("key service is unavailable"),
  ],
  "kms-vault-token-file": [at("token"), () => expectKms({ token: { file: at("token") } })],
  "kms-vault-ca": [at("s3/public.crt"), () => expectKms({ caFile: at("s3/public.crt") })],
  "kms-vault-timeout": ["2s", () => expectKms({ timeoutMs: 2000 })],
  "kms-default-key": ["main", () => expectKms({ defaultKeyName: "main" })],
  zone: ["rack-1", () => expectNodes({ zone: "rack-1" })],
  "old-key": [at("key"), async () => expect(await read("small")).toBe("Bring milk.")],
  "tls-cert": [at("s3/public.crt"), () => expectCertificate(s3Port(), "s3")],
  "tls-key": [at("s3/private.key"), () => expectCertificate(s3Port(), "s3")],
  "tls-cert-dir": [at("s3"), () => expectCertificate(s3Port(), "other.test", "other.test")],
  "console-cert-dir": [at("s3"), () => expectCertificate(consolePort(), "other.test", "other.test")],
  "console-cert": [at("console/public.crt"), () => expectCertificate(consolePort(), "console")],
  "console-key": [at("console/private.key"), () => expectCertificate(consolePort(), "console")],
};

const secondMachine: Cases = {
  disks: [at("disk"), () => expectNodes({ disk: at("disk") })],
  // The first machine encrypts, and this one has joined it.
  "allow-plaintext": [true, () => expectNodes({ disk: at("disk"), state: "up" })],
};

// `only-copy.test.ts` reseeds a real server, and the simulator plays lost and forgiven stores.
const afterALoss: Cases = {
  "reseed-from": ["n1:7001", () => expectPassedOn(superNodeSettings, { "reseed-from": ["n1:7001"] })],
  "reseed-lost": ["3", () => expectPassedOn(superNodeSettings, { "reseed-lost": "3" })],
  generation: ["2", () => expectPassedOn(superNodeSettings, { generation: 2 })],
  "forgive-store": [true, () => expectPassedOn(dataNodeSettings, { "forgive-store": true })],
};

const likeMinio: Cases = {
  address: [() => `127.0.0.1:${s3Port()}`, () => expectStatus(200, { path: "/minio/health/cluster" })],
  "console-address": [() => `127.0.0.1:${port + 182}`, () => expectStatus(200, { port: port + 182 })],
  "certs-dir": [
    at("s3"),
    async () => {
      await expectCertificate(s3Port(), "s3");
      for (const served of [s3Port(), port + 182]) await expectCertificate(served, "other.test", "other.test");
    },
  ],
  json: [true, () => expect(server.stderr).toMatch(/^\{.*server\.minio-setting/m)],
  "kms-auto-encryption": [
    true,
    async () => {
      await s3.send(new aws.CreateBucketCommand({ Bucket: "uploads" }));
      expect(await put("auto", "x")).toMatchObject({ SSEKMSKeyId: "of-minio" });
      expect(server.stdout + server.stderr).not.toContain(namedKey);
    },
  ],
  "minio-rules": [
    true,
    async () => {
      await put("/slashed", "x");
      const { Contents } = await s3.send(new aws.ListObjectsV2Command({ Bucket: "uploads" }));
      expect(Contents.map(({ Key }) => Key)).toContain("slashed");
    },
  ],
  "one-process": [true, () => expect(childrenOf(server)).toEqual([])],
  quiet: [true, () => expect(server.stderr).not.toContain('"level":"info"')],
};

const withoutAStart: Cases = {
  help: [true, () => expect(help).toContain("Options:")],
  // `minio.test.ts` follows it to the SuperNode, whose own tests found clusters with it.
  survive: ["2", () => expect(configOf("--survive=2")).rejects.toThrow("needs 5 machines")],
  // `threads.test.ts` runs them.
  "s3-threads": ["2", () => expect(configOf("--s3-threads=2", "--one-process")).rejects.toThrow("cannot be combined")],
  "kms-secret-key": ["a", () => expect(configOf("--kms-secret-key=a")).rejects.toThrow("QUORUMFS_KMS_SECRET_KEY")],
  "kms-secret-key-file": [
    at("kms.keys"),
    () => expect(configOf("--kms-secret-key-file=a", "--kms-key-file=b")).rejects.toThrow("not both"),
  ],
  "kms-vault-token": ["a", () => expect(configOf("--kms-vault-token=a")).rejects.toThrow("QUORUMFS_KMS_VAULT_TOKEN")],
  version: [true, () => expect(output("--version")).toContain(installedVersion())],
  "print-config": [
    true,
    () => expect(JSON.parse(output("--print-config", "--port=8000"))).toMatchObject({ self: { port: 8000 } }),
  ],
};

beforeAll(async () => {
  buildOnce();
  help = output("--help");
  port = await freePorts({ host: "127.0.0.1", count: 382, random: systemRandom() });
  const endpoint = `http://127.0.0.1:${s3Port()}`;
  s3 = new aws.S3Client({ endpoint, region: "eu-west-1", forcePathStyle: true, credentials });
  for (const name of ["metadata", "disk", "s3", "console"]) mkdirSync(at(name));
  for (const name of ["key", "new-key"]) writeFileSync(at(name), randomBytes(32).toString("hex"), { mode: 0o600 });
  writeFileSync(at("secret"), ClusterSecret.generate(systemRandom()), { mode: 0o600 });
  writeFileSync(at("kms.keys"), `in-file:${namedKey}`, { mode: 0o600 });
  writeFileSync(at("token"), "token");
  // Marks a plain directory as a disk.
  writeFileSync(at("disk/join"), "");
  writeFileSync(at("settings.json"), JSON.stringify({ zone: "from-the-file" }));
  for (const name of ["s3", "console", "s3/other.test"]) {
    mkdirSync(at(name), { recursive: true });
    const key = [
      "-newkey",
      "ec",
      "-pkeyopt",
      "ec_paramgen_curve:P-256",
      "-nodes",
      "-keyout",
      at(`${name}/private.key`),
    ];
    execFileSync(
      "openssl",
      ["req", "-x509", ...key, "-subj", `/CN=${basename(name)}`, "-out", at(`${name}/public.crt`)],
      {
        stdio: "ignore",
      },
    );
  }
}, buildTimeoutMs);

afterAll(() => rmSync(directory, { recursive: true, force: true }));

test("every flag in the help, and every flag of MinIO's that the manual lists as honored, has a case", () => {
  const minioTable =
    readFileSync(`${clone}docs/reference/MINIO-COMPATIBILITY.md`, "utf8").match(/^\| `--[^|]*/gm) ?? [];
  const documented = [
    ...Array.from(help.matchAll(/^ {2}(?:-\w,| {3}) --([\w-]+)/gm), ([, name]) => name),
    ...Array.from(minioTable.join().matchAll(/`--([\w-]+)/g), ([, name]) => name),
  ];
  const cases = [oneMachine, twoMachines, secondMachine, afterALoss, likeMinio, withoutAStart].flatMap(Object.keys);
  expect(cases.sort()).toEqual(documented.sort());
});

describe("without a start", () => testEach({ ...withoutAStart, ...afterALoss }));

// The checks read /proc, and use more loopback addresses than macOS has.
describeOnLinux("a running server", () => {
  const sameMachine = () => [
    ...argumentsOf(oneMachine, ["host", "port", "s3-port", "data-dir", "secret-file", "metadata-dir", "machine"]),
    `--encrypt-with=${at("new-key")}`,
  ];

  describeStart("on one machine", oneMachine, () => launch(argumentsOf(oneMachine)));

  describeStart("with a second machine and new keys", { ...twoMachines, ...secondMachine }, () => {
    const shared = [
      ...argumentsOf(twoMachines, ["peers", "supernodes", "replicas", "rebalance"]),
      `--secret-file=${at("secret")}`,
    ];
    const own = [
      "--host=127.0.0.1",
      `--port=${peerPort()}`,
      `--s3-port=${peerPort() + 181}`,
      `--data-dir=${at("peer")}`,
    ];
    peer = new Program(script, [...shared, ...own, ...argumentsOf(secondMachine)]);
    return launch([...sameMachine(), ...argumentsOf(twoMachines), "--no-one-process"]);
  });

  describeStart("with MinIO's command", likeMinio, () =>
    launch([
      "server",
      at("drive"),
      ...argumentsOf(likeMinio),
      ...argumentsOf(oneMachine, ["port", "secret-file", "access-key", "secret-key"]),
    ]),
  );
});

function describeStart(title: string, cases: Cases, start: () => Promise<void>): void {
  describe(title, () => {
    beforeAll(start);
    afterAll(async () => {
      s3.destroy();
      await cluster.close();
      await Promise.all([server[Symbol.asyncDispose](), peer?.[Symbol.asyncDispose]()]);
    });
    testEach(cases);
    test("none of its processes has failed", () => expect(server.stderr).not.toMatch(/process-exited/));
  });
}

function testEach(cases: Cases): void {
  for (const [name, [, check]] of Object.entries(cases))
    test(`--${name} has its effect`, async () => void (await check()));
}

function argumentsOf(cases: Cases, names = Object.keys(cases)): readonly string[] {
  return Object.entries(cases)
    .filter(([name]) => names.includes(name))
    .map(([name, [value]]) =>
      value === true ? `--${name}` : `--${name}=${typeof value === "string" ? value : value()}`,
    );
}

async function launch(args: readonly string[]): Promise<void> {
  server = new Program(script, args, {
    NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ""} --require "${join(import.meta.dirname, "../support/note-settings.cjs")}"`,
    TEST_SETTINGS: at("settings"),
    ...(args[0] === "server" && { MINIO_KMS_SECRET_KEY: `of-minio:${namedKey}` }),
  });
  await Promise.race([
    server.said(/^ready /m),
    server.said(/(process-exited[^]*?){6}/).then(() => Promise.reject(new Error(server.stderr))),
  ]);
  await peer?.said(/^ready /m);
  cluster = await connectAs(`127.0.0.1:${port}`, ClusterSecret.read(at("secret")).key);
}

function output(...args: readonly string[]): string {
  return execFileSync(process.execPath, [script, ...args], { encoding: "utf8" });
}

async function configOf(...args: readonly string[]) {
  const command = { name: "server", description: "", version: "", settings: flags, examples: [] };
  return serverConfigOf((await parseSettings(command, args, {})).values, { name: "n1", addresses: [] });
}

async function expectPassedOn(settingsOf, expected: Record<string, unknown>): Promise<void> {
  expect(settingsOf(await configOf(...argumentsOf(afterALoss)), {})).toMatchObject(expected);
}

function childrenOf({ pid }: Program): readonly string[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [];
}

const printedSettings = new Map<string, unknown>();

/** Compares with what the settings that the server has sent to its running process mean to that. */
function expectSettings(role: "supernode" | "datanode" | "s3", expected: Record<string, unknown>): void {
  const pid = childrenOf(server).find((one) =>
    readFileSync(`/proc/${one}/cmdline`, "utf8").includes(`/quorumfs-${role}.js\0`),
  );
  const file = at(`settings.${pid}`);
  if (!printedSettings.has(file)) {
    const args = [commandScript(`quorumfs-${role}`), `--config=${file}`, "--print-config"];
    printedSettings.set(file, JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" })));
  }
  expect(printedSettings.get(file)).toMatchObject(expected);
}

function expectKms(kms: Record<string, unknown>) {
  return expectSettings("s3", { gateway: { kms } });
}

async function expectNodes(expected: Record<string, unknown>): Promise<void> {
  expect(await cluster.nodes()).toContainEqual(expect.objectContaining(expected));
}

async function bucketNames(): Promise<readonly string[]> {
  return (await cluster.buckets.list()).map(({ name }) => name);
}

function put(Key: string, Body: string | Buffer, options = {}) {
  return s3.send(new aws.PutObjectCommand({ Bucket: "uploads", Key, Body, ...options }));
}

async function read(Key: string): Promise<string | undefined> {
  return (await s3.send(new aws.GetObjectCommand({ Bucket: "uploads", Key }))).Body?.transformToString();
}

/** An anonymous GET over plain HTTP; by default to the gateway. */
async function request(options: Record<string, unknown>): Promise<IncomingMessage> {
  const [response] = await once(get({ host: "127.0.0.1", port: s3Port(), agent: false, ...options }), "response");
  return response.resume();
}

async function expectStatus(status: number, options: Record<string, unknown>): Promise<void> {
  expect((await request(options)).statusCode).toBe(status);
}

function untilSiteAnswers(options: Record<string, unknown>) {
  return until("the site has its index", async () => (await request(options)).statusCode === 200);
}

async function certificateAt(servedPort: number, servername?: string): Promise<X509Certificate> {
  const socket = connectTls({ host: "127.0.0.1", port: servedPort, servername, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const certificate = new X509Certificate(socket.getPeerCertificate().raw);
  socket.destroy();
  return certificate;
}

async function expectCertificate(servedPort: number, name: string, servername?: string): Promise<void> {
  expect((await certificateAt(servedPort, servername)).subject).toBe(`CN=${name}`);
}
