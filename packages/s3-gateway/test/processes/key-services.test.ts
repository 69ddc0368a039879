/** Server-side encryption with other people's programs: S3 clients, Vault, and MinIO as the source of an import. */
import { type ChildProcess, spawn } from "node:child_process";
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Agent, request } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { text } from "node:stream/consumers";
import { GetObjectCommand, PutObjectCommand } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { envelopeOf } from "@quorumfs/core";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { clone, type Program, waitUntil } from "@quorumfs/test-support";
import { askRaw } from "@quorumfs/test-support/console-requests";
import { describeWith } from "@quorumfs/test-support/needs";
import { type OtherStore, S3Program, send, startOtherStore } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { runCommand } from "../support/command.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const keyLine = `main:${randomBytes(32).toString("base64")}`;
const customerKey = randomBytes(32);
/** Two parts, for the clients that are told to use the smallest. */
const content = randomBytes(5 * 2 ** 20 + 1000);
const kms = { ServerSideEncryption: "aws:kms" };
let cluster: GatewayCluster;
let url: string;
const at = (name: string) => join(cluster.directory, name);
const secureUrl = () => url.replace("http:", "https:");

beforeAll(async () => {
  cluster = await startGatewayCluster();
  writeFileSync(at("keys"), keyLine, { mode: 0o600 });
  writeFileSync(at("content"), content);
  await new S3Program(cluster, "openssl").run(
    ..."req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3".split(" "),
    ...["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", at("key.pem"), "-out", at("cert.pem")],
  );
  const tls = ["--tls-cert", at("cert.pem"), "--tls-key", at("key.pem")];
  ({ url } = await cluster.startGateway("with-file", "--kms-key-file", at("keys"), ...tls));
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

async function quorumfs(args: readonly string[], environment = {}): Promise<string> {
  const { code, out, err } = await runCommand(cluster, args, environment);
  if (code !== 0) throw new Error(out + err);
  return out;
}

/** @param roundTrip uploads the file `content` as `files/NAME`, and downloads it as the file `NAME` */
function testClient(client: string, roundTrip: (kind: "kms" | "customer", name: string) => Promise<unknown>): void {
  // One client is enough for CI, where integration/encryption.test.ts has uploads in parts.
  if (!isSoak && client !== "mc") return;
  describeWith(client)(client, () => {
    test.each(["kms", "customer"] as const)("uploads and downloads with a %s key", async (kind) => {
      const name = `${client}-${kind}`;
      await roundTrip(kind, name);
      expect(readFileSync(at(name)).equals(content)).toBe(true);
      expect(envelopeOf((await cluster.admin.stat(`files/${name}`)).file)).toMatchObject({ kind });
    });
  });
}

testClient("rclone", async (kind, name) => {
  const encryption = {
    kms: ["--s3-server-side-encryption=aws:kms", "--s3-sse-kms-key-id=main"],
    customer: ["--s3-sse-customer-algorithm=AES256", `--s3-sse-customer-key-base64=${customerKey.toString("base64")}`],
  }[kind];
  const key = [
    `--s3-access-key-id=${cluster.adminKey.accessKey}`,
    `--s3-secret-access-key=${cluster.adminKey.secretKey}`,
  ];
  const args = [
    "--s3-provider=Minio",
    `--s3-endpoint=${secureUrl()}`,
    `--ca-cert=${at("cert.pem")}`,
    ...key,
    ...encryption,
  ];
  const rclone = new S3Program(cluster, "rclone", { args });
  await rclone.run("copyto", "--s3-upload-cutoff=5M", at("content"), `:s3:files/${name}`);
  await rclone.run("copyto", `:s3:files/${name}`, at(name));
});

testClient("mc", async (kind, name) => {
  const host = secureUrl().replace("//", `//${cluster.adminKey.accessKey}:${cluster.adminKey.secretKey}@`);
  const mc = new S3Program(cluster, "mc", { environment: { MC_HOST_q: host, SSL_CERT_FILE: at("cert.pem") } });
  const flags = kind === "kms" ? ["--enc-kms", "q/files=main"] : ["--enc-c", `q/files=${customerKey.toString("hex")}`];
  await mc.run("cp", ...flags, at("content"), `q/files/${name}`);
  await mc.run("cp", ...flags, `q/files/${name}`, at(name));
  if (kind === "customer") return;
  await cluster.admin.buckets.create("by-mc");
  await mc.run("encrypt", "set", "sse-kms", "main", "q/by-mc");
  expect(await mc.run("encrypt", "info", "q/by-mc")).toContain("main");
});

testClient("python@boto3", (kind, name) => {
  const script = `import boto3, boto3.s3.transfer, os
s3 = boto3.client("s3", endpoint_url="${secureUrl()}", verify="${at("cert.pem")}")
parts = boto3.s3.transfer.TransferConfig(multipart_threshold=5 << 20, multipart_chunksize=5 << 20)
key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": os.urandom(32)} if "${kind}" == "customer" else {}
s3.upload_file("${at("content")}", "files", "${name}", dict(key) or {"ServerSideEncryption": "aws:kms"}, Config=parts)
s3.download_file("files", "${name}", "${at(name)}", key, Config=parts)`;
  return new S3Program(cluster, "python@boto3").run("-c", script);
});

test("a presigned link takes a customer's key from its holder only if it signs the algorithm", async () => {
  const prefix = "x-amz-server-side-encryption-customer";
  const headers = {
    [`${prefix}-algorithm`]: "AES256",
    [`${prefix}-key`]: customerKey.toString("base64"),
    [`${prefix}-key-md5`]: hash("md5", customerKey, "base64"),
  };
  const use = async (command, how = {}, signing = {}) => {
    const link = new URL(await getSignedUrl(cluster.s3Client({ endpoint: secureUrl() }), command, signing));
    return askRaw(link.origin, link.pathname + link.search, {
      headers,
      ca: readFileSync(at("cert.pem"), "utf8"),
      ...how,
    });
  };
  const [object, upload] = [
    { Bucket: "files", Key: "linked" },
    { method: "PUT", body: "hidden" },
  ];
  const signed = { ...object, SSECustomerAlgorithm: "AES256" };
  expect(await use(new PutObjectCommand(object), upload)).toMatchObject({ status: 403 });
  expect(await use(new PutObjectCommand(signed), upload)).toMatchObject({ status: 200 });
  for (const signing of [{}, { hoistableHeaders: new Set([`${prefix}-algorithm`]) }])
    expect(await use(new GetObjectCommand(signed), {}, signing)).toMatchObject({ status: 200, text: "hidden" });
  expect(envelopeOf((await cluster.admin.stat("files/linked")).file)).toMatchObject({ kind: "customer" });
});

describeWith("minio")("an import from MinIO", () => {
  let minio: OtherStore;
  beforeAll(async () => void (minio = await startOtherStore("minio", { MINIO_KMS_SECRET_KEY: keyLine })));
  afterAll(() => minio?.[Symbol.asyncDispose]());

  test("encrypts again what was encrypted, keeps the bucket's default, and verifies", async () => {
    const Bucket = minio.bucket;
    const objects = [
      { Key: "kms", Body: content.subarray(0, 600_000), ...kms, SSEKMSKeyId: "main", ChecksumAlgorithm: "CRC32" },
      { Key: "s3", Body: Buffer.from("small"), ServerSideEncryption: "AES256" },
      { Key: "earlier", Body: Buffer.from("plain") },
    ];
    for (const object of objects) await send(minio.s3, "PutObject", { Bucket, ...object });
    const inParts = { Bucket, Key: "parts" };
    const { UploadId } = await send(minio.s3, "CreateMultipartUpload", { ...inParts, ...kms });
    const Parts = [];
    for (const [index, Body] of [content, "last"].entries()) {
      const { ETag } = await send(minio.s3, "UploadPart", { ...inParts, UploadId, PartNumber: index + 1, Body });
      Parts.push({ PartNumber: index + 1, ETag });
    }
    await send(minio.s3, "CompleteMultipartUpload", { ...inParts, UploadId, MultipartUpload: { Parts } });
    const Rules = [{ ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "aws:kms", KMSMasterKeyID: "main" } }];
    await send(minio.s3, "PutBucketEncryption", { Bucket, ServerSideEncryptionConfiguration: { Rules } });

    const run = (...flags: string[]) => quorumfs(["import", minio.url, Bucket, ...flags], minio.environment);
    await expect(run()).rejects.toThrow("--allow-plaintext");
    const withKey = (line: string) =>
      quorumfs(["import", minio.url, Bucket], { ...minio.environment, MINIO_KMS_SECRET_KEY: line });
    await expect(withKey(`main:${randomBytes(32).toString("base64")}`)).rejects.toThrow("no S3 gateway has");
    await expect(cluster.admin.buckets.info(Bucket)).rejects.toMatchObject({ code: "not_found" });
    await withKey(keyLine);
    await run("--kms-key-file", at("keys"), "--verify");
    expect(await cluster.admin.buckets.info(Bucket)).toMatchObject({ encryption: "aws:kms:main" });
    const s3 = cluster.s3Client({ endpoint: url });
    for (const { Key, Body, ServerSideEncryption = "aws:kms" } of objects) {
      const copy = await send(s3, "GetObject", { Bucket, Key });
      expect(Body.equals(await copy.Body.transformToByteArray())).toBe(true);
      expect(copy.ServerSideEncryption).toBe(ServerSideEncryption);
    }
    expect(await (await send(s3, "GetObject", { ...inParts, PartNumber: 2 })).Body.transformToString()).toBe("last");
  });

  test("stores plaintext only if that is allowed, and its advice encrypts such a copy", async () => {
    const object = { Bucket: "no-default", Key: "a" };
    await send(minio.s3, "CreateBucket", object);
    await send(minio.s3, "PutObject", { ...object, Body: "hidden", ...kms });
    const run = (...flags: string[]) => quorumfs(["import", minio.url, object.Bucket, ...flags], minio.environment);
    const keyFlag = `--kms-key-file=${at("keys")}`;
    await expect(run("--dry-run")).rejects.toThrow("would be plaintext");
    await expect(run()).rejects.toThrow("left out");
    await expect(cluster.admin.stat("no-default/a")).rejects.toMatchObject({ code: "not_found" });
    await run("--again", "--allow-plaintext");
    await run("--verify", "--allow-plaintext");
    await expect(run("--verify")).rejects.toThrow("imported as plaintext");
    await expect(run("--again", keyFlag)).rejects.toThrow("rm --all-versions");
    await quorumfs(["rm", "--all-versions", "--yes", "no-default/a"]);
    await run("--again", keyFlag);
    expect(envelopeOf((await cluster.admin.stat("no-default/a")).file)).toMatchObject({ key: "main" });
  });
});

describeWith("vault")("Vault", () => {
  const rootToken = randomBytes(16).toString("hex");
  const object = { Bucket: "in-vault", Key: "a" };
  let vault: ChildProcess, gateway: Program, address: string, flags: string[], s3, token: string;
  let output = "";

  async function post(path: string, body = {}, method = "POST") {
    const agent = new Agent({ ca: readFileSync(at("vault-ca.pem")) });
    const sent = request(`https://${address}/v1/${path}`, {
      method,
      headers: { "X-Vault-Token": rootToken },
      agent,
    });
    const [response] = await once(sent.end(method === "POST" ? JSON.stringify(body) : ""), "response");
    const answer = await text(response);
    if (response.statusCode >= 300) throw new Error(answer);
    return JSON.parse(answer || "{}");
  }

  async function renewToken(): Promise<void> {
    token = (await post("auth/token/create", { policies: ["gateway"] })).auth.client_token;
    // As PowerShell saves it.
    writeFileSync(at("token"), `\uFEFF${token}\r\n`, "utf16le");
  }

  const read = async () => (await send(s3, "GetObject", object)).Body.transformToString();
  const untilReadable = () =>
    waitUntil("the object is readable", async () => (await read().catch(String)) === "hidden");

  beforeAll(async () => {
    address = `127.0.0.1:${await freePorts({ host: "127.0.0.1", count: 2, random: systemRandom() })}`;
    const args = ["server", "-dev-tls", `-dev-tls-cert-dir=${cluster.directory}`, `-dev-listen-address=${address}`];
    const env = { PATH: process.env["PATH"], HOME: cluster.directory, VAULT_DEV_ROOT_TOKEN_ID: rootToken };
    vault = spawn("vault", args, { env, stdio: ["ignore", "pipe", "ignore"] });
    vault.stdout.on("data", (fragment) => (output += fragment));
    await waitUntil("Vault has started", () => output.includes("Root Token"));
    await post("sys/mounts/transit", { type: "transit" });
    await post("transit/keys/main");
    const manual = readFileSync(`${clone}docs/guides/ENCRYPTION.md`, "utf8");
    await post("sys/policies/acl/gateway", { policy: /```hcl\n([^`]*)/.exec(manual)[1] });
    await renewToken();
    flags = [`--kms-vault=https://${address}`, `--kms-vault-ca=${at("vault-ca.pem")}`, "--kms-default-key=main"];
    const started = await cluster.startGateway(
      "with-vault",
      ...flags,
      `--kms-vault-token-file=${at("token")}`,
      "--kms-vault-timeout=3s",
    );
    gateway = started.program;
    s3 = cluster.s3Client({ endpoint: started.url, maxAttempts: 1 });
    await send(s3, "CreateBucket", object);
    await send(s3, "PutObject", { ...object, Body: "hidden", ...kms, SSEKMSEncryptionContext: btoa('{"a":"b"}') });
  });

  afterAll(async () => {
    if (vault?.kill("SIGKILL")) await once(vault, "exit");
  });

  test("a key that is missing, unfit or from elsewhere is refused with the reason", async () => {
    await post("transit/keys/signing", { type: "ed25519" });
    const put = (SSEKMSKeyId: string) => send(s3, "PutObject", { ...object, Body: "x", ...kms, SSEKMSKeyId });
    for (const name of ["typo", "main.", "main-"])
      await expect(put(name)).rejects.toMatchObject({ name: "KMS.NotFoundException" });
    await expect(put("signing")).rejects.toThrow("aes256-gcm96");
    await expect(send(cluster.s3Client({ endpoint: url }), "GetObject", object)).rejects.toThrow(
      "from Vault, but a different key",
    );
  });

  test("while it hangs or is sealed, requests for a key get 503, others work, the gateway stays ready, and nothing is lost", async () => {
    const expectOutage = (reason: string) => {
      const error = { name: "ServiceUnavailable", message: expect.stringContaining(reason) };
      const requests = [read(), send(s3, "PutObject", { ...object, Body: "lost", ...kms })];
      return Promise.all(requests.map((one) => expect(one).rejects.toMatchObject(error)));
    };
    vault.kill("SIGSTOP");
    await expectOutage("key service is unavailable (no answer in 3000 ms)").finally(() => vault.kill("SIGCONT"));
    const sinceMs = performance.now();
    await post("sys/seal");
    await expectOutage("sealed");
    // Writes of three objects that fail for five seconds count as an outage, if the DataNodes are the reason.
    await waitUntil(
      "writes have failed for long enough",
      async () => {
        const isLate = performance.now() - sinceMs > 5000;
        for (const Key of ["x", "y", "z"])
          await expect(send(s3, "PutObject", { ...object, Key, Body: "lost", ...kms })).rejects.toThrow("sealed");
        return isLate || sleep(500, false);
      },
      60_000,
    );
    expect((await fetch(`http://${gateway.address}/minio/health/ready`)).status).toBe(200);
    await send(s3, "PutObject", { ...object, Key: "plain", Body: "x" });
    await post("sys/unseal", { key: /Unseal Key: (\S+)/.exec(output)[1] });
    await untilReadable();
  });

  test("requests, the log and doctor name a revoked token, and a new one in the file takes effect", async () => {
    await post("auth/token/revoke", { token });
    await expect(read()).rejects.toThrow("its token has expired");
    await gateway.said("kms.token-refused");
    const isReported = async () => (await cluster.admin.gateways.list()).some((one) => one.keyServiceFault);
    await waitUntil("the gateway has reported it", isReported, 60_000);
    await expect(quorumfs(["doctor"])).rejects.toThrow(/Vault\s+refuses\s+the\s+token/);
    expect(gateway.stdout + gateway.stderr).not.toContain(token);
    await renewToken();
    await untilReadable();
    await waitUntil("the report is withdrawn", async () => !(await isReported()), 60_000);
  });

  test("an idle gateway renews its token, and warns when that is near its maximum lifetime", async () => {
    const { auth } = await post("auth/token/create", { policies: ["gateway"], ttl: "1h" });
    const own = { token: auth.client_token };
    // This makes the token look old.
    await post("auth/token/renew", { ...own, increment: "5m" });
    await post("sys/auth/token/tune", { max_lease_ttl: "20m" });
    writeFileSync(at("old-token"), own.token);
    const started = await cluster.startGateway("idle", ...flags, `--kms-vault-token-file=${at("old-token")}`);
    await using program = started.program;
    await program.said("near its maximum lifetime");
    expect((await post("auth/token/lookup", own)).data.ttl).toBeGreaterThan(600);
  });

  test("an old version of a key is needed until the rewrap, and not after it", async () => {
    const retireBelow = (version: number) => post("transit/keys/main/config", { min_decryption_version: version });
    await post("transit/keys/main/rotate");
    await retireBelow(2);
    await expect(read()).rejects.toThrow("version v1 of the key main");
    await retireBelow(1);
    const said = await quorumfs(["kms", "rewrap", object.Bucket, ...flags], { QUORUMFS_KMS_VAULT_TOKEN: token });
    expect(said).toContain("1 rewrapped; nothing in in-vault needs an old key");
    await retireBelow(2);
    expect(await read()).toBe("hidden");
  });

  test("a key that was deleted and made again wraps nothing, until the first is declared lost", async () => {
    const put = () => send(s3, "PutObject", { Bucket: "files", Key: "again", Body: "x", ...kms, SSEKMSKeyId: "again" });
    await post("transit/keys/again");
    await put();
    await post("transit/keys/again/config", { deletion_allowed: true });
    await post("transit/keys/again", undefined, "DELETE");
    await post("transit/keys/again");
    const { keys } = JSON.parse(await quorumfs(["kms", "status", "-o", "json"]));
    expect(keys[0]).toMatchObject({ key: "again", version: "v1", neededBy: 1, heldBy: [] });
    await expect(put()).rejects.toThrow("quorumfs kms forget again v1");
    await quorumfs(["kms", "forget", "again", "v1", "--yes"]);
    await put();
  });

  test("a rewrap waits for a rate limit, and a request that cannot wait any longer gets SlowDown", async () => {
    const Bucket = "throttled";
    await send(s3, "CreateBucket", { Bucket });
    for (let index = 0; index < 30; index += 1)
      await send(s3, "PutObject", { Bucket, Key: `${index}`, Body: "a", ...kms });
    await post("transit/keys/main/rotate");
    await post("sys/quotas/rate-limit/transit", { path: "transit/", rate: 20 });
    const said = await quorumfs(["kms", "rewrap", Bucket, ...flags], { QUORUMFS_KMS_VAULT_TOKEN: token });
    expect(said).toContain("30 rewrapped");
    await post("sys/quotas/rate-limit/transit", { path: "transit/", rate: 1, interval: "1h" });
    await expect(read().then(read)).rejects.toMatchObject({ name: "SlowDown" });
  });
});
