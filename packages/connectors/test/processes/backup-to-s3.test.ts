/** Runs the backup command between two clusters with keys, one of them with TLS, and stores the backup in real S3 stores. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { Agent } from "node:https";
import { join } from "node:path";
import { promisify } from "node:util";
import { S3, type S3ClientConfig } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { formatLogin, type QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import { binaryScript } from "@quorumfs/local-cluster";
import { binary, clone, Program, startCluster, waitUntil } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { describeWith } from "@quorumfs/test-support/needs";
import { CuttingProxy, startInProcessGateway, startOtherStore } from "@quorumfs/test-support/s3";

const mebibyte = 1024 * 1024;

const started: AsyncDisposable[] = [];
const clients: S3[] = [];

/** A cluster with TLS, one DataNode and a gateway. */
async function startSite() {
  const cluster = await startCluster({ kind: "manual" });
  started.push(cluster);
  await cluster.startSuperNode("--tls", "required", "--replicas", "1");
  await cluster.startNode(1, "--join", cluster.joinToken);
  const login = await cluster.login();
  const fs = await cluster.client(login);
  await waitUntil("the cluster is ready", async () => (await fs.status()).ready);
  const directory = join(cluster.directory, "s3");
  const gateway = new Program(binaryScript("s3"), [
    ...["--join", cluster.joinToken, "--port", "0", "--metrics-port", "off"],
    ...["--data-dir", directory, "--log-dir", join(directory, "logs")],
  ]);
  started.push(gateway);
  await gateway.said(/^ready /m);
  const url = `https://localhost:${/^ready \S+:(\d+)$/m.exec(gateway.stdout)?.[1]}`;
  const authority = join(directory, "tls/authority.pem");
  const loginFile = join(cluster.directory, "login.json");
  writeFileSync(loginFile, formatLogin(login), { mode: 0o600 });
  return {
    fs,
    login,
    directory: cluster.directory,
    /** The environment in which the command uses this site as its cluster. */
    asCluster: { QUORUMFS_ENDPOINT: cluster.endpoint, QUORUMFS_LOGIN: loginFile, XDG_CONFIG_HOME: cluster.directory },
    /** The environment in which the command uses this site as its backup store. */
    asStore: ({ accessKey, secretKey }: KeyPair) => ({
      AWS_ENDPOINT_URL_S3: `http://${gateway.address}`,
      AWS_ACCESS_KEY_ID: accessKey,
      AWS_SECRET_ACCESS_KEY: secretKey,
      AWS_SESSION_TOKEN: "",
    }),
    /** Only a new process can be told to trust the gateway's authority. */
    overTls: { AWS_ENDPOINT_URL_S3: url, NODE_EXTRA_CA_CERTS: authority },
    s3: (key: KeyPair) =>
      clientWith(key, { endpoint: url, requestHandler: { httpsAgent: new Agent({ ca: readFileSync(authority) }) } }),
  };
}

/** The cluster that is backed up. It runs in this process, which costs less. */
async function startSource() {
  const cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  started.push(cluster);
  const fs = await cluster.client();
  const admin = await fs.keys.create("admin", { allow: ["all:*", "operate:*"] });
  await fs.buckets.create("photos");
  const app = await fs.keys.create("app", { allow: ["all:photos"] });
  const gateway = await startInProcessGateway(fs);
  started.push({ [Symbol.asyncDispose]: () => gateway.close() });
  return {
    fs,
    admin,
    app,
    directory: cluster.dataDir,
    asCluster: { QUORUMFS_ENDPOINT: cluster.endpoints.join(), XDG_CONFIG_HOME: cluster.dataDir },
    s3: (key: KeyPair) => clientWith(key, { endpoint: gateway.url }),
  };
}

async function clientWith({ accessKey, secretKey }: KeyPair, config: S3ClientConfig): Promise<S3> {
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const client = new S3({ region: "us-east-1", forcePathStyle: true, credentials, ...config });
  clients.push(client);
  await waitUntil("the gateway knows the key", () => client.listBuckets());
  return client;
}

let old: Awaited<ReturnType<typeof startSource>>;
let fresh: Awaited<ReturnType<typeof startSite>>;
let vault: Record<string, string>;

beforeAll(async () => {
  old = await startSource();
  fresh = await startSite();
  await fresh.fs.buckets.create("vault");
  const keeper = await fresh.fs.keys.create("keeper", { allow: ["read,write,list,delete:vault"] });
  await fresh.s3(keeper);
  vault = fresh.asStore(keeper);
});

afterAll(async () => {
  for (const client of clients) client.destroy();
  for (const each of started.reverse()) await each[Symbol.asyncDispose]();
});

async function backup(environment: Record<string, string>, ...args: string[]) {
  const { code, stdout, stderr } = await runAsUser(old.directory, ["backup", ...args, "-o", "json"], environment);
  return { code, stderr, ...(JSON.parse(stdout || "{}") as { addedBytes?: number }) };
}

async function etagsOf(fs: QuorumFs, bucket: string): Promise<string[]> {
  const lines: string[] = [];
  for await (const entry of fs.list(bucket)) if (entry.kind === "file") lines.push(`${entry.path} ${entry.etag}`);
  return lines;
}

/** Everything that an S3 client can see of an object, except its modification time. */
async function describeObject(s3: S3, Key: string) {
  const object = { Bucket: "photos", Key };
  const {
    $metadata: _,
    LastModified: _time,
    Body,
    ...headers
  } = await s3.getObject({ ...object, ChecksumMode: "ENABLED" });
  const content = await Body?.transformToString("base64");
  const { ObjectParts } = await s3.getObjectAttributes({ ...object, ObjectAttributes: ["ObjectParts"] });
  return { ...headers, content, ObjectParts, tags: (await s3.getObjectTagging(object)).TagSet };
}

test("after a restore, S3 clients find the same objects in the new cluster with their old keys", async () => {
  const before = await old.s3(old.app);
  const details = {
    Bucket: "photos",
    ContentType: "image/png",
    CacheControl: "no-cache",
    Metadata: { owner: "ada" },
    Tagging: "a=b",
  };
  await before.putObject({ ...details, Key: "a//b", Body: "small", ChecksumAlgorithm: "SHA256" });
  const { UploadId } = await before.createMultipartUpload({ ...details, Key: "parts", ChecksumAlgorithm: "CRC32" });
  const upload = { Bucket: "photos", Key: "parts", UploadId };
  const Parts = [];
  for (const [index, size] of [5 * mebibyte, 1000].entries()) {
    const { ETag, ChecksumCRC32 } = await before.uploadPart({
      ...upload,
      PartNumber: index + 1,
      Body: randomBytes(size),
    });
    Parts.push({ PartNumber: index + 1, ETag, ChecksumCRC32 });
  }
  await before.completeMultipartUpload({ ...upload, MultipartUpload: { Parts } });
  const key = join(old.directory, "backup.key");
  writeFileSync(key, randomBytes(32).toString("hex"), { mode: 0o600 });
  const args = ["s3://vault/all", "--secrets-key", key];

  expect(await backup({ ...old.asCluster, ...vault }, "create", ...args)).toMatchObject({ code: 0, files: 2 });
  await using verify = new Program(binary("client"), ["backup", "verify", ...args], { ...vault, ...fresh.overTls });
  expect(await verify.ended).toMatchObject({ code: 0 });
  const restore = () => backup({ ...fresh.asCluster, ...vault }, "restore", ...args);
  expect(await restore()).toMatchObject({ code: 0, restored: 2, keys: ["admin-restored", "app"] });
  expect(await restore()).toMatchObject({ code: 0, unchanged: 2, keys: [] });

  const after = await fresh.s3(old.app);
  for (const name of ["a//b", "parts"])
    expect(await describeObject(after, name)).toEqual(await describeObject(before, name));
  expect(await after.headObject({ Bucket: "photos", Key: "parts", ChecksumMode: "ENABLED" })).toMatchObject({
    ETag: expect.stringMatching(/-2"$/),
    ChecksumCRC32: expect.stringMatching(/-2$/),
  });
  await fresh.s3(old.admin);
});

test("backup create refuses to back up a bucket into itself", async () => {
  const outcome = await backup({ ...fresh.asCluster, ...vault }, "create", "s3://vault/self");
  expect(outcome).toMatchObject({ code: 2, stderr: expect.stringContaining("this same cluster") });
});

test("a key that is limited to one bucket can back up that bucket, but not the secrets", async () => {
  const login = join(old.directory, "app-login.json");
  writeFileSync(login, formatLogin({ ...fresh.login, key: old.app }), { mode: 0o600 });
  const create = (...args: string[]) =>
    backup({ ...fresh.asCluster, QUORUMFS_LOGIN: login }, "create", join(old.directory, "by-app"), ...args);
  expect(await create("--plain-secrets")).toMatchObject({ code: 8, stderr: expect.stringContaining("--no-keys") });
  expect(await create("photos")).toMatchObject({ code: 0, secrets: "no keys" });
});

describeWith("jq")("docs/guides/BACKUP.md", () => {
  test("the commands in the manual work, and recover a file with standard tools", async () => {
    await Promise.all(["a", "index.html", "z"].map((name) => fresh.fs.put(`files/www/${name}`, `in ${name}`)));
    const manual = readFileSync(join(clone, "docs/guides/BACKUP.md"), "utf8");
    const blocks = [...manual.matchAll(/```sh\n([^]*?)```/g)].map(([, block]) => block);
    const options = { cwd: fresh.directory, env: { PATH: process.env["PATH"] } };
    const shell = async (script: string) => (await promisify(execFile)("sh", ["-ec", script], options)).stdout;
    const recovery = blocks.pop();
    for (const line of blocks.join("").trim().split("\n")) {
      if (!line.startsWith("quorumfs ")) {
        await shell(line);
        continue;
      }
      const [, ...words] = line.replace(/ +#.*/, "").split(" ");
      const args = words.map((word) => (/^\.\/|\.key$/.test(word) ? join(fresh.directory, word) : word));
      expect({ line, ...(await runAsUser(fresh.directory, args, fresh.asCluster)) }).toMatchObject({ line, code: 0 });
    }
    expect(await shell(recovery)).toMatch(/restored: OK\n$/);
    expect(readFileSync(join(fresh.directory, "restored"), "utf8")).toBe("in index.html");
  });
});

describeWith("minio")("in MinIO", () => {
  test("after kill -9, the next run stores only the remainder, even if a response is lost", async () => {
    await using store = await startOtherStore("minio");
    await old.fs.buckets.create("logs");
    const paths = ["a", "a//b", "a/b"];
    for (const path of paths) await old.fs.put(`logs/${path}`, randomBytes(5 * mebibyte));
    const [place, environment] = [`s3://${store.bucket}/logs`, { ...old.asCluster, ...store.environment }];

    const killed = new Program(
      binary("client"),
      ["backup", "create", place, "logs", "--parallel", "1", "-v"],
      environment,
    );
    await killed.said("copied logs/");
    killed.signal("SIGKILL");
    await killed.ended;

    await using proxy = await CuttingProxy.start(store.url);
    proxy.loseAnswers(1);
    const { code, addedBytes } = await backup(
      { ...environment, AWS_ENDPOINT_URL_S3: proxy.url },
      "create",
      place,
      "logs",
    );
    expect([code, proxy.lost]).toEqual([0, 1]);
    expect(addedBytes).toBeLessThanOrEqual(10 * mebibyte);
    // The killed run's lock does not block this.
    expect(await backup(store.environment, "prune", place, "--keep-last", "1")).toMatchObject({ code: 0, kept: 1 });
    expect(await backup({ ...fresh.asCluster, ...store.environment }, "restore", place)).toMatchObject({
      code: 0,
      restored: 3,
    });
    expect(await etagsOf(fresh.fs, "logs")).toEqual(await etagsOf(old.fs, "logs"));
  });
});
