import { createHmac, hash, randomBytes } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import {
  CopyObjectCommand,
  CreateBucketCommand,
  DeleteObjectCommand,
  DeleteObjectsCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
} from "@aws-sdk/client-s3";
import type { AuditEntry } from "@quorumfs/client";
import { type Cluster, otlpReceiver, startCluster, waitUntil } from "@quorumfs/test-support";
import { startInProcessGateway } from "@quorumfs/test-support/s3";
import { changing } from "../support/changed-requests.js";

let cluster: Cluster<"processes">;

beforeAll(async () => {
  cluster = await startCluster({ kind: "processes", s3: true, nodes: 1 });
});

afterAll(() => cluster[Symbol.asyncDispose]());

test("the audit log names the S3 user, not the gateway", async () => {
  await cluster.admin.buckets.create("builds", { audit: "all" });
  const alice = await cluster.s3ClientThatMay("alice", "all:builds");
  const file = { Bucket: "builds", Key: "a" };
  await alice.send(new PutObjectCommand({ ...file, Body: "hers" }));
  await (await alice.send(new GetObjectCommand(file))).Body?.transformToString();
  await cluster.s3Client().send(new DeleteObjectCommand(file));

  const told: string[] = [];
  for await (const { operation, key, outcome } of cluster.admin.audit.entries({ bucket: "builds", prefix: "a" })) {
    if (outcome === "ok") told.push(`${key} ${operation}`);
  }
  expect(told[0]).toBe("alice put");
  expect(told).toContain("alice get");
  expect(told.at(-1)).toMatch(/^(?!alice|undefined).* delete$/);
});

async function entriesOf(bucket: string): Promise<readonly AuditEntry[]> {
  const entries: AuditEntry[] = [];
  for await (const entry of cluster.admin.audit.entries({ bucket })) entries.push(entry);
  return entries;
}

test("the audit log has the client's address, and believes only a trusted proxy about it", async () => {
  await cluster.admin.buckets.create("origins", { audit: "all" });
  await cluster.admin.put("origins/a", "x");
  const { url, program } = await cluster.startGateway("proxied", "--trusted-proxy=127.0.0.9");
  await using _ = program;
  for (const localAddress of ["127.0.0.8", "127.0.0.9"]) {
    const s3 = cluster.s3Client({ endpoint: url, requestHandler: { httpAgent: { localAddress } } });
    const forwarded = changing(s3, ({ headers }) => (headers["x-forwarded-for"] = "198.51.100.1, 192.0.2.7"));
    await (await forwarded.send(new GetObjectCommand({ Bucket: "origins", Key: "a" }))).Body?.transformToString();
  }
  const gets = (await entriesOf("origins")).filter(({ operation }) => operation === "get");
  expect([...new Set(gets.map(({ address }) => address))]).toEqual([
    expect.stringMatching(/^127.0.0.8:\d+$/),
    "192.0.2.7",
  ]);
});

test("a form upload is logged under the key that signed the form", async () => {
  await cluster.admin.buckets.create("forms", { audit: "writes" });
  const { accessKey, secretKey } = await cluster.admin.keys.create("signer", { allow: ["write:forms"] });
  await cluster.admin.keys.confirm();
  const document = { expiration: "2100-01-01T00:00:00Z", conditions: [{ bucket: "forms" }, { key: "a" }] };
  const policy = Buffer.from(JSON.stringify(document)).toString("base64");
  const signature = createHmac("sha1", secretKey).update(policy).digest("base64");
  const body = new FormData();
  const fields = { key: "a", AWSAccessKeyId: accessKey, policy, signature, file: new Blob(["x"]) };
  for (const [name, value] of Object.entries(fields)) body.append(name, value);
  expect((await fetch(`${cluster.s3Url}/forms`, { method: "POST", body })).status).toBe(204);
  const puts = (await entriesOf("forms")).filter(({ operation }) => operation === "put");
  expect(puts).toMatchObject([{ key: "signer", path: "a", outcome: "ok" }]);
});

test("each request that the gateway refuses is logged once", async () => {
  const owner = await cluster.s3ClientThatMay("owner", "all:vault");
  await owner.send(new CreateBucketCommand({ Bucket: "vault" }));
  await cluster.admin.buckets.setAudit("vault", "writes");
  const [created] = (await cluster.admin.events({ kinds: ["bucket.created"] })).events.filter(({ message }) =>
    message.includes("vault"),
  );
  expect(created?.message).toContain("was created by access key owner through a gateway");

  const intern = await cluster.s3ClientThatMay("intern", "read,write:vault/public/");
  const credentials = { accessKeyId: cluster.adminKey.accessKey, secretAccessKey: "not the secret" };
  const file = { Bucket: "vault", Key: "plans" };
  const denied = { $metadata: { httpStatusCode: 403 } };
  await expect(intern.send(new GetObjectCommand(file))).rejects.toMatchObject(denied);
  await expect(intern.send(new PutObjectCommand({ ...file, Body: "x" }))).rejects.toMatchObject(denied);
  await expect(intern.send(new ListObjectsV2Command({ Bucket: "vault", Prefix: "p" }))).rejects.toMatchObject(denied);
  const copy = new CopyObjectCommand({ Bucket: "vault", Key: "public/copy", CopySource: "vault/plans" });
  await expect(intern.send(copy)).rejects.toMatchObject(denied);
  await intern.send(new DeleteObjectsCommand({ Bucket: "vault", Delete: { Objects: [{ Key: "plans" }] } }));
  await expect(cluster.s3Client({ credentials }).send(new DeleteObjectCommand(file))).rejects.toMatchObject(denied);
  expect((await fetch(`${cluster.s3Url}/vault/plans`, { method: "HEAD" })).status).toBe(403);

  const refusals = async () => (await entriesOf("vault")).filter(({ outcome }) => outcome === "permission_denied");
  await waitUntil("all refusals are recorded", async () => (await refusals()).length >= 7);
  const entries = await refusals();
  expect(entries.map(({ key, operation, path, reason }) => `${key} ${operation} ${path} ${reason}`)).toEqual([
    "intern get plans AccessDenied",
    "intern put plans AccessDenied",
    "intern list p AccessDenied",
    "intern get plans AccessDenied",
    "intern delete plans AccessDenied",
    "undefined delete plans SignatureDoesNotMatch",
    "undefined stat plans AccessDenied",
  ]);
  expect(entries[0]).toMatchObject({ by: "gateway", address: expect.stringContaining("127.0.0.1:") });
});

test("unauthenticated callers get a limited number of entries, and further requests are only counted", async () => {
  await cluster.admin.buckets.create("flooded", { audit: "writes" });
  const gateway = await startInProcessGateway(await cluster.client());
  await Promise.all(
    Array.from({ length: 100 }, (_, index) => fetch(`${gateway.url}/flooded/${index}`, { method: "HEAD" })),
  );
  await gateway.close();
  const entries = await entriesOf("flooded");
  expect(entries.filter(({ operation }) => operation === "stat")).toHaveLength(60);
  expect(entries.at(-1)?.note).toBe(
    "too many requests of callers without a valid key were refused; 40 more have no entry",
  );
});

test("no audit entry, trace or debug log has a customer's key, whether its request succeeds or fails", async () => {
  await cluster.admin.buckets.create("keyed", { audit: "all" });
  await using collector = await otlpReceiver();
  process.env["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.endpoint;
  const { url, program } = await cluster
    .startGateway("traced", "--trusted-proxy=127.0.0.1", "--log-level=debug")
    .finally(() => delete process.env["OTEL_EXPORTER_OTLP_ENDPOINT"]);
  const viaProxy = (options = {}) =>
    changing(
      cluster.s3Client({ endpoint: url, ...options }),
      ({ headers }) => (headers["x-forwarded-proto"] = "https"),
    );
  const [right, wrong] = [randomBytes(32), randomBytes(32)];
  const withKey = (SSECustomerKey) => ({ Bucket: "keyed", Key: "a", SSECustomerAlgorithm: "AES256", SSECustomerKey });
  const read = async (client, key) => (await client.send(new GetObjectCommand(withKey(key)))).Body.transformToString();
  await viaProxy().send(new PutObjectCommand({ ...withKey(right), Body: "hidden" }));
  expect(await read(viaProxy(), right)).toBe("hidden");
  await expect(read(viaProxy(), wrong)).rejects.toThrow("another key");
  const credentials = { accessKeyId: cluster.adminKey.accessKey, secretAccessKey: "mistyped" };
  await expect(read(viaProxy({ credentials }), right)).rejects.toMatchObject({ name: "SignatureDoesNotMatch" });
  await program[Symbol.asyncDispose]();

  const logs = join(cluster.directory, "traced/logs");
  const logged = readdirSync(logs).map((name) => readFileSync(join(logs, name), "utf8"));
  const secrets = [right, wrong].flatMap((key) => [
    key.toString("base64"),
    key.toString("hex"),
    hash("md5", key, "base64"),
  ]);
  for (const [place, control] of [
    [await entriesOf("keyed"), "SignatureDoesNotMatch"],
    [collector.spans, "keyed/a"],
    [[...logged, program.stdout, program.stderr], "s3.stopped"],
  ]) {
    const text = inspect(place, { depth: null, maxArrayLength: null, maxStringLength: null });
    expect([control, ...secrets].filter((wanted) => text.includes(wanted))).toEqual([control]);
  }
});
