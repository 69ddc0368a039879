/** No slip with a named key loses an object: real gateways, whose files the tests change while they run. */
import { createHmac, randomBytes } from "node:crypto";
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { S3 } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { attributeOfEnvelope, envelopeOf, keyVersionOf, silentLog } from "@quorumfs/core";
import { binaryScript } from "@quorumfs/local-cluster";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { grpcNetwork } from "@quorumfs/rpc";
import { binary, localPorts, Program, startCluster, waitUntil } from "@quorumfs/test-support";
import { CliBench, runInProcess } from "@quorumfs/test-support/cli";
import { awsCredentials, send } from "@quorumfs/test-support/s3";

function newKey() {
  const secret = randomBytes(32);
  const version = createHmac("sha256", secret).update("quorumfs-kms-version").digest("hex").slice(0, 12);
  return { line: `main:${secret.toString("base64")}`, version };
}

const [first, second, wrong] = [newKey(), newKey(), newKey()];
const Bucket = "files";
const encrypted = { Bucket, ServerSideEncryption: "aws:kms" };
const gateways: Program[] = [];
let cluster: Site;
let a, b;

const at = (name: string) => join(cluster.dataDir, name);
const versionOf = async (Key) => keyVersionOf(envelopeOf((await cluster.admin.stat(`files/${Key}`)).file).wrapped);
const page = async (path: string) => (await fetch(new URL(path, cluster.consoleUrl))).text();

function keyFile(name: string, ...keys): string {
  writeFileSync(at(`${name}.keys`), keys.map(({ line }) => line).join("\n"), { mode: 0o600 });
  return at(`${name}.keys`);
}

async function quorumfs(line: string, { endpoints } = cluster) {
  const { code, stdout, stderr } = await runInProcess([...line.split(" "), "-e", endpoints.join()]);
  return { code, out: stdout, err: stderr };
}

const json = async (line: string) => JSON.parse((await quorumfs(`${line} -o json`)).out);
const rewrapWith = (...keys) => `kms rewrap --kms-key-file ${keyFile("command", ...keys)}`;

/** A cluster in this process, with a client and a key for S3. */
async function startSite(options = {}) {
  const site = await startCluster({ nodes: 1, superNode: { partitions: 8 }, ...options });
  const admin = await site.client();
  return Object.assign(site, { admin, s3Key: await admin.keys.create("app", { allow: ["all:*"] }) });
}

type Site = Awaited<ReturnType<typeof startSite>>;

/** Reusing a name reuses the data. */
async function startGateway(name: string, keys, site = cluster) {
  const program = new Program(binaryScript("s3"), [
    ...["--endpoint", ...site.endpoints, "--host", "127.0.0.1", "--port", "0", "--metrics-port", "off"],
    ...["--data-dir", at(name), "--log-dir", at(`${name}/logs`), "--kms-key-file", keyFile(name, ...keys)],
  ]);
  gateways.push(program);
  await program.said(/^ready .*\n/m);
  const s3 = new S3({
    endpoint: `http://${program.address}`,
    region: "us-east-1",
    forcePathStyle: true,
    credentials: awsCredentials(site.s3Key),
    maxAttempts: 1,
    requestChecksumCalculation: "WHEN_REQUIRED",
    requestHandler: { httpAgent: { keepAlive: false } },
  });
  return {
    program,
    send: (operation, input) => send(s3, operation, { Bucket, ...input }),
    put: (Key) => send(s3, "PutObject", { ...encrypted, Key, Body: Key }),
    read: async (Key, more = {}) => (await send(s3, "GetObject", { Bucket, Key, ...more })).Body.transformToString(),
    async give(...wanted) {
      keyFile(name, ...wanted);
      await waitUntil("the gateway reports its new keys", async () => {
        const report = (await site.admin.gateways.keys()).find(({ address }) => address === program.address);
        const held = report?.keys?.versions.filter(({ isHeld }) => isHeld) ?? [];
        return held.length === wanted.length && held.every((one) => wanted.some((key) => key.version === one.version));
      });
    },
  };
}

beforeAll(async () => {
  cluster = await startSite({ console: true });
  a = await startGateway("a", [first]);
  await a.put("early");
});

afterAll(async () => {
  await Promise.all(gateways.map((program) => program.stop()));
  await cluster?.close();
});

test("without TLS, the command replaces an encrypted file with plain text only if it is told to", async () => {
  await a.put("replaced");
  writeFileSync(at("plain"), "plain");
  const put = `put ${at("plain")} files/replaced`;
  expect(await quorumfs(put)).toMatchObject({ code: 8, err: expect.stringContaining("--encryption default") });
  expect(await quorumfs(`${put} --encryption default`)).toMatchObject({ code: 0 });
  await a.put("replaced");
  await a.send("PutObject", { Key: "replaced", Body: "plain" });
  expect((await cluster.admin.get("files/replaced")).file.size).toBe(5);
  await cluster.admin.delete("files/replaced");
});

test("a wrong key stops only encrypted writes, also in a store without a record, and everybody says so", async () => {
  await a.program.stop();
  await cluster.admin.delete(".named-keys/record");
  b = await startGateway("b", [wrong]);
  await b.program.said("kms.key-missing");
  await expect(b.put("refused")).rejects.toThrow(`quorumfs kms forget main ${first.version}`);
  await b.send("PutObject", { Key: "plain", Body: "plain" });

  await waitUntil("the alert's metric rises", async () => /gateways_lacking_keys\S* 1/.test(await page("/metrics")));
  const name = `version ${first.version} of the key main`;
  expect((await quorumfs("doctor")).out).toContain(`objects need ${name}`);
  await waitUntil("the console says so", async () => (await page("/api/cluster")).includes(`lacks ${name}`));
});

test("while no SuperNode is up, a gateway that starts still tells the right key from a wrong one", async () => {
  await cluster.stop("supernode");
  try {
    a = await startGateway("a", [second, first]);
    await a.put("meanwhile");
    await expect(b.put("refused")).rejects.toMatchObject({ name: "KMS.KMSInvalidStateException" });
  } finally {
    await cluster.restart("supernode");
  }
  expect(await versionOf("meanwhile")).toBe(first.version);
});

test("neither a write nor a rewrap goes to a version that a gateway lacks", async () => {
  await b.give(first);
  await a.put("halfway");
  expect(await quorumfs(rewrapWith(second, first))).toMatchObject({
    code: 4,
    err: expect.stringContaining(`${b.program.address} lacks version ${second.version}`),
  });
  for (const Key of ["early", "halfway"]) expect(await b.read(Key)).toBe(Key);
});

test("a version becomes unneeded after its last snapshot, and uploads that began under it do without it", async () => {
  const { UploadId } = await b.send("CreateMultipartUpload", { ...encrypted, Key: "parts" });
  const { ETag } = await b.send("UploadPart", { Key: "parts", UploadId, PartNumber: 1, Body: "parts" });
  await cluster.admin.snapshots.create(Bucket, { name: "then" });
  const [Body, content] = [new PassThrough(), "x".repeat(500_000)];
  const slow = b.send("PutObject", { ...encrypted, Key: "slow", Body, ContentLength: content.length });
  let sent = 0;
  const trickle = setInterval(() => Body.write(content.slice(sent, (sent += 1000))), 500);
  try {
    // This gateway's file never gets the new version at its top.
    await b.give(first, second);
    expect(await json(rewrapWith(second, first))).toMatchObject({ rewrapped: 4, left: 3, unneeded: [] });
    const heldBy = [a.program.address, b.program.address].sort();
    expect((await json("kms status")).keys).toMatchObject([
      { version: first.version, state: "needed", neededBy: 3, inSnapshots: 3, heldBy },
      { version: second.version, state: "current", neededBy: 4, inSnapshots: 0, heldBy },
    ]);
    await cluster.admin.snapshots.delete(Bucket, "then");
    expect(await json(rewrapWith(second, first))).toMatchObject({ left: 0, unneeded: [{ version: first.version }] });
  } finally {
    clearInterval(trickle);
    Body.end(content.slice(sent));
  }
  await slow;
  const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
  await b.send("CompleteMultipartUpload", { Key: "parts", UploadId, MultipartUpload });
  await b.send("CopyObject", { ...encrypted, Key: "early", CopySource: "files/early" });

  await Promise.all([a.give(second), b.give(first)]);
  expect(await a.read("slow")).toBe(content);
  for (const Key of ["early", "parts"]) expect(await a.read(Key)).toBe(Key);
  await expect(b.put("refused")).rejects.toThrow(`needs version ${second.version}`);
  await b.program.stop();
  expect((await quorumfs("doctor")).out).toContain("no S3 gateway lacks a named key");
});

test("a restore mends versions that were rewrapped to a key which no gateway holds", async () => {
  await cluster.admin.buckets.create("kept", { versioning: "enabled" });
  const put = (Body) => a.send("PutObject", { ...encrypted, Bucket: "kept", Key: "a", Body });
  const ids = [(await put("0")).VersionId, (await put("1")).VersionId];
  await quorumfs(`backup create ${at("backup")} kept`);
  for (const versionId of ids) {
    const { file } = await cluster.admin.stat("kept/a", { versionId });
    const envelope = attributeOfEnvelope({ ...envelopeOf(file), wrapped: `local:${wrong.version}:AAAA` });
    await cluster.admin.setAttributes("kept/a", { ...file.attributes, ...envelope }, { versionId, rewrap: true });
  }
  expect(await json(`backup restore ${at("backup")} kept --overwrite`)).toMatchObject({ restored: 2, unchanged: 0 });
  for (const [index, VersionId] of ids.entries())
    expect(await a.read("a", { Bucket: "kept", VersionId })).toBe(`${index}`);
});

test("a restore and a replication to a site without the key say so, until it is declared lost there", async () => {
  await using site = await startSite({ s3: true });
  const name = `version ${second.version} of the key main`;
  const restored = await quorumfs(`backup restore ${at("backup")} kept --to restored`, site);
  expect(restored).toMatchObject({ code: 9, err: expect.stringContaining(`files need ${name}: it is missing`) });
  await site.admin.buckets.create("replicated");
  const replicate = (state: string, more = "") =>
    quorumfs(
      `replicate kept quorumfs://${site.endpoints[0]}/replicated --once --overwrite --state-file ${at(state)}${more}`,
    );
  // The second run finds the copies in place.
  for (const state of ["first.json", "second.json"])
    expect(await replicate(state)).toMatchObject({ code: 9, err: expect.stringContaining(`its copy needs ${name}`) });
  expect(await replicate("second.json", " --allow-loss settings")).toMatchObject({ code: 0 });

  for (const [here, there] of [
    [cluster, site],
    [site, cluster],
  ])
    await here.admin.sites.add({
      name: "other",
      clusterId: (await there.admin.status()).clusterId,
      endpoints: there.endpoints,
    });
  await waitUntil("the command warns", async () => (await quorumfs("site replicate kept")).err.includes(name));
  for (const one of [cluster, site]) expect((await quorumfs("doctor", one)).out).toContain(`the copy needs ${name}`);

  const gateway = await startGateway("c", [wrong], site);
  await expect(gateway.put("anew")).rejects.toThrow(name);
  const forget = `kms forget main ${second.version} --yes`;
  expect(await Promise.all([quorumfs(forget), quorumfs(forget, site)])).toMatchObject([
    { code: 4, err: expect.stringContaining("is not lost") },
    { code: 0 },
  ]);
  await gateway.put("anew");
  expect(await gateway.read("anew")).toBe("anew");
  await gateway.program.stop();
});

describe("in a cluster that has rotated away from a key", () => {
  const [third, fourth] = [newKey(), newKey()];
  const large = "x".repeat(300_000);
  let site: Site;
  let gateway;
  const run = (line: string) => quorumfs(line, site);
  const retire = async (old, next) =>
    expect(await run(rewrapWith(next, old))).toMatchObject({
      code: 0,
      out: expect.stringMatching(`${old.version} .* is unneeded`),
    });

  beforeAll(async () => {
    site = await startSite();
    await site.stop("supernode");
    cpSync(join(site.dataDir, "supernode"), at("before-the-record"), { recursive: true });
    await site.restart("supernode");
    gateway = await startGateway("d", [second, third, fourth], site);
    await gateway.send("PutObject", { ...encrypted, Key: "large", Body: large });
    await gateway.put("small");
    const { file, content } = await site.admin.get("files/small", { ciphertext: true });
    await cluster.admin.buckets.create("replica");
    await cluster.admin.put("replica/a", content, { ciphertext: true, attributes: file.attributes });
  });

  afterAll(async () => {
    await gateway?.program.stop();
    await site?.close();
  });

  test("a copy that outlasts the rewrap replaces nothing, and can be repeated", async () => {
    let rewrap;
    const network = grpcNetwork({ clock: systemClock(), random: systemRandom(), log: silentLog });
    const connectDelayed = (options) => {
      const channel = network.connect(options);
      const unary = async (method, request, call) => {
        if (method.path.endsWith("/CopyChunk")) await (rewrap ??= retire(second, third));
        return channel.unary(method, request, call);
      };
      return new Proxy(channel, { get: (_, name) => (name === "unary" ? unary : channel[name]?.bind(channel)) });
    };
    await using slow = await connect({ endpoints: site.endpoints, network: { connect: connectDelayed } });
    const copy = () => slow.copy("files/large", "files/copy", { timeoutMs: 200_000 });
    await gateway.put("copy");
    await expect(copy()).rejects.toMatchObject({ code: "permission_denied", details: { keyUnneeded: true } });
    expect(await gateway.read("copy")).toBe("copy");
    await copy();
    expect(await gateway.read("copy")).toBe(large);
  });

  test("replicate brings nothing under the unneeded version, until an operator keeps it", async () => {
    await site.admin.buckets.create("mirror");
    const line = `replicate replica quorumfs://${site.endpoints[0]}/mirror --state-file ${at("mirror.json")}`;
    await using replicator = new Program(binary("client"), [...line.split(" "), "-e", cluster.endpoints.join()]);
    const keep = `kms keep main ${second.version}`;
    await waitUntil("it names the way out", async () => replicator.stderr.includes(keep));
    await expect(site.admin.stat("mirror/a")).rejects.toMatchObject({ code: "not_found" });
    expect(await run(keep)).toMatchObject({ code: 0 });
    await waitUntil(
      "it arrives",
      async () => (await gateway.read("a", { Bucket: "mirror" }).catch(String)) === "small",
    );
  });

  test("a rewrap does not put the old key back after a copy onto itself", async () => {
    const client = await site.client();
    const setAttributes = client.setAttributes.bind(client);
    const object = { Bucket: "mirror", Key: "a" };
    jest.spyOn(client, "setAttributes").mockImplementationOnce(async (...args) => {
      await gateway.send("CopyObject", {
        ...object,
        CopySource: "mirror/a",
        ServerSideEncryption: "aws:kms",
        SSEKMSEncryptionContext: btoa('{"a":"b"}'),
      });
      return setAttributes(...args);
    });
    const bench = new CliBench(client);
    const rewrap = bench.run(rewrapWith(third, second).split(" "), {
      connectTo: async () => client,
      clock: systemClock(),
    });
    expect(await rewrap.finally(() => bench.close())).toMatchObject({ code: 0 });
    expect(envelopeOf((await site.admin.stat("mirror/a")).file)).toHaveProperty("context");
  });

  test("a reseed from before the record keeps it, and the next rotation works", async () => {
    const store = join(site.dataDir, "supernode");
    await site.stop("supernode");
    rmSync(store, { recursive: true });
    cpSync(at("before-the-record"), store, { recursive: true });
    await site.restart("supernode");
    const reseeds = async () => (await site.admin.events({ kinds: ["supernode.reseeded"] })).events;
    await waitUntil("the single machine has reseeded itself", async () => (await reseeds()).length > 0);
    await gateway.give(wrong);
    await expect(gateway.put("refused")).rejects.toThrow(`needs version ${third.version}`);
    await gateway.give(third, fourth);
    await retire(third, fourth);
  });
});

test("a gateway that has crashed holds up a rewrap to a version that it did not have", async () => {
  await a.program.stop("SIGKILL");
  const third = newKey();
  b = await startGateway("b", [third, second]);
  expect(await quorumfs(rewrapWith(third, second))).toMatchObject({
    code: 4,
    err: expect.stringContaining(`${a.program.address} is down`),
  });
});

test("MINIO_KMS_SECRET_KEY_FILE is followed while the server runs, even as UTF-16 that others may read", async () => {
  const [file, port] = [at("minio.keys"), await localPorts(183)];
  writeFileSync(file, `\uFEFF${first.line}\r\n`, { mode: 0o644, encoding: "utf16le" });
  const address = `127.0.0.1:${port + 181}`;
  const args = ["server", at("minio"), `--port=${port}`, `--address=${address}`];
  await using server = new Program(binary("server"), args, { MINIO_KMS_SECRET_KEY_FILE: file, MINIO_BROWSER: "off" });
  await server.said("API:");
  const credentials = { accessKeyId: "minioadmin", secretAccessKey: "minioadmin" };
  const s3 = new S3({ endpoint: `http://${address}`, region: "us-east-1", forcePathStyle: true, credentials });
  const put = () => send(s3, "PutObject", { ...encrypted, Key: "a", Body: "a" });
  try {
    await s3.createBucket({ Bucket });
    await put();
    writeFileSync(file, wrong.line);
    await server.said("kms.key-missing");
    await expect(put()).rejects.toThrow(`needs version ${first.version}`);
  } finally {
    s3.destroy();
  }
});
