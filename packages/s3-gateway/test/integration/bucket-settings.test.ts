/** Policies, ACLs, CORS and tags, through gateways in this process. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { PutBucketPolicyCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { connect } from "@quorumfs/client";
import { createSnapshot, directoryBackend, restoreSnapshot } from "@quorumfs/connectors/backup";
import { CopyJudgement, AccessKeys, noop, publicAccessBlock, silentLog } from "@quorumfs/core";
import { privateFile, systemClock, systemRandom } from "@quorumfs/platform";
import { AdminServiceService } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";
import { startCluster } from "@quorumfs/test-support";
import { send } from "@quorumfs/test-support/s3";
import { changing } from "../support/changed-requests.js";

const rules = { admin: ["all:*"], guest: ["all:files"], writer: ["write:*"], creator: ["admin:*"] };
const credentials = new AccessKeys();
const pairs = {};
const logged = [];
const closers = [];
let cluster, fs, gateway, honoring;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  // Unlike the gateways' clients, this one is not affected by partitions.
  fs = await connect({ endpoints: cluster.endpoints });
  for (const [name, allow] of Object.entries(rules)) pairs[name] = await fs.keys.create(name, { allow });
  for await (const keys of fs.keys.watch()) {
    credentials.install(keys);
    break;
  }
  gateway = await startGateway();
  honoring = await startGateway({ publicAcls: "honor" });
});

afterAll(async () => {
  for (const close of closers) await close();
  await fs.close();
  await cluster.close();
});

async function startGateway(config = {}, more = {}) {
  const log = { ...silentLog, warn: (event, fields) => logged.push({ event, ...fields }) };
  const ports = { clock: systemClock(), random: systemRandom(), log };
  const options = {
    config: s3GatewayConfig(config),
    fs: more.fs ?? (await cluster.client()),
    credentials,
    ...ports,
    ...more,
  };
  const started = await startS3Gateway(options);
  const endpoint = `http://${started.address}`;
  const clients = Object.fromEntries(
    Object.entries(pairs).map(([name, { accessKey: accessKeyId, secretKey: secretAccessKey }]) => {
      const own = { credentials: { accessKeyId, secretAccessKey }, maxAttempts: 1 };
      return [name, new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, ...own })];
    }),
  );
  const close = async () => {
    for (const client of Object.values(clients)) client.destroy();
    await started.close();
  };
  closers.push(close);
  /** Sends an anonymous request, such as `GET /site/a`. */
  const anonymous = async (line, init = {}) => {
    const [method, path] = line.split(" ");
    const response = await fetch(endpoint + path, { method, ...init });
    return { status: response.status, headers: Object.fromEntries(response.headers), body: await response.text() };
  };
  return {
    close,
    clients,
    anonymous,
    fs: options.fs,
    s3: (operation, input, key = "admin") => send(clients[key], operation, input),
    /** Returns those of the anonymous requests that are not refused. */
    admitted: async (...lines) => {
      const answers = await Promise.all(lines.map((line) => anonymous(line)));
      return lines.filter((_line, index) => answers[index].status !== 403);
    },
  };
}

let buckets = 0;

/** A new bucket with the objects `open/a` and `secret`. */
async function newBucket(through = gateway) {
  const Bucket = `bucket-${(buckets += 1)}`;
  await through.s3("CreateBucket", { Bucket });
  for (const path of ["open/a", "secret"]) await fs.put(`${Bucket}/${path}`, path);
  return Bucket;
}

function policyOf(Bucket, Action, Principal = "*") {
  const Resource = [`arn:aws:s3:::${Bucket}`, `arn:aws:s3:::${Bucket}/open/*`];
  return JSON.stringify({ Statement: [{ Effect: "Allow", Principal, Action, Resource }] });
}

const denied = { name: "AccessDenied" };

describe("a policy", () => {
  test("that grants public access allows only reads under its prefix, until it is deleted", async () => {
    const { s3, admitted } = gateway;
    const Bucket = await newBucket();
    const Policy = policyOf(Bucket, "s3:GetObject");
    await s3("PutBucketPolicy", { Bucket, Policy });
    const reads = [`GET /${Bucket}/open/a`, `HEAD /${Bucket}/open/a`];
    const others = [
      ...["", "?prefix=open/", "?versions", "?uploads", "?policy", "?acl"].map((query) => `GET /${Bucket}${query}`),
      ...["secret", "absent", "open/a?tagging", "open/a?acl"].map((path) => `GET /${Bucket}/${path}`),
      ...[`PUT /${Bucket}/open/a`, `DELETE /${Bucket}/open/a`, `POST /${Bucket}/open/a?uploads`],
      ...[`POST /${Bucket}?delete`, `DELETE /${Bucket}?policy`, `HEAD /${Bucket}`],
    ];
    expect(await admitted(...reads, ...others)).toEqual(reads);
    expect((await gateway.anonymous("GET /")).body).not.toContain(Bucket);
    expect(await s3("GetBucketPolicy", { Bucket })).toMatchObject({ Policy });
    expect(await s3("GetBucketPolicyStatus", { Bucket })).toMatchObject({ PolicyStatus: { IsPublic: true } });
    const { events } = await fs.events({ kinds: ["bucket.settings-changed"], limit: 1 });
    expect(events[0].message).toContain("by access key admin through a gateway: policy (public)");

    await s3("DeleteBucketPolicy", { Bucket });
    expect(await admitted(...reads)).toEqual([]);
  });

  test("that names a key applies to copy sources, multipart uploads and each object in DeleteObjects", async () => {
    const Bucket = await newBucket();
    const actions = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"];
    await gateway.s3("PutBucketPolicy", { Bucket, Policy: policyOf(Bucket, actions, { AWS: "guest" }) });
    const guest = (operation, input) => gateway.s3(operation, { Bucket, Key: "open/b", ...input }, "guest");
    const { UploadId } = await guest("CreateMultipartUpload", {});
    for (const [operation, input] of [["CopyObject"], ["UploadPartCopy", { UploadId, PartNumber: 1 }]]) {
      await guest(operation, { ...input, CopySource: `${Bucket}/open/a` });
      await expect(guest(operation, { ...input, CopySource: `${Bucket}/secret` })).rejects.toMatchObject(denied);
    }
    const deleted = await guest("DeleteObjects", { Delete: { Objects: [{ Key: "open/b" }, { Key: "secret" }] } });
    expect(deleted).toMatchObject({ Deleted: [{ Key: "open/b" }], Errors: [{ Key: "secret", Code: "AccessDenied" }] });
    await expect(gateway.s3("GetObject", { Bucket, Key: "open/a" }, "writer")).rejects.toMatchObject(denied);
    expect(await gateway.admitted(`GET /${Bucket}/open/a`)).toEqual([]);
  });

  test("sees the source of a copy in one spelling", async () => {
    const Bucket = await newBucket();
    await fs.put(`${Bucket}/top secret`, "secret");
    const [statement] = JSON.parse(policyOf(Bucket, "s3:PutObject")).Statement;
    const Condition = { StringLike: { "s3:x-amz-copy-source": `${Bucket}/top secr*` } };
    const Policy = JSON.stringify({ Statement: { ...statement, Effect: "Deny", Condition } });
    await gateway.s3("PutBucketPolicy", { Bucket, Policy });
    const copy = (CopySource) => gateway.s3("CopyObject", { Bucket, Key: "open/copy", CopySource });
    await copy(`${Bucket}/open/a`);
    for (const source of [`/${Bucket}/top%20secret`, `${Bucket}/top+secret`, `${Bucket}%2F%74op%20secret`]) {
      await expect(copy(source)).rejects.toMatchObject(denied);
    }
  });

  test("can allow anonymous form uploads under its prefix", async () => {
    const Bucket = await newBucket();
    await gateway.s3("PutBucketPolicy", { Bucket, Policy: policyOf(Bucket, "s3:PutObject") });
    const post = async (fields) => {
      const body = new FormData();
      for (const [name, value] of Object.entries({ ...fields, file: new Blob(["x"]) })) body.append(name, value);
      return (await gateway.anonymous(`POST /${Bucket}`, { body })).status;
    };
    const forms = [{ key: "open/b" }, { key: "secret" }, { key: "open/c", acl: "public-read" }];
    expect(await Promise.all(forms.map(post))).toEqual([204, 403, 204]);
    expect((await fs.stat(`${Bucket}/open/c`)).file.attributes).not.toHaveProperty(["s3:acl"]);
  });

  test("is refused in Windows-1252, in which its Deny would name other files", async () => {
    const Bucket = await newBucket();
    const Policy = policyOf(Bucket, "s3:GetObject").replace("Statement", 'Id":"Vertr?ge","Statement');
    const client = changing((await startGateway()).clients.admin, (request) => {
      request.body = Buffer.from(Policy.replace("?", "ä"), "latin1");
      for (const name of Object.keys(request.headers)) if (name.includes("checksum")) delete request.headers[name];
    });
    await expect(client.send(new PutBucketPolicyCommand({ Bucket, Policy }))).rejects.toThrow(/not valid UTF-8/);
  });

  test("is refused if it cannot be enforced, or if the caller lacks a right that a policy could grant", async () => {
    const Bucket = await newBucket();
    const Policy = policyOf(Bucket, "s3:GetObject");
    const typo = gateway.s3("PutBucketPolicy", { Bucket, Policy: Policy.replace("GetObject", "GetObjekt") });
    await expect(typo).rejects.toMatchObject({ name: "MalformedPolicy", message: expect.stringContaining("Action") });
    await expect(gateway.s3("PutBucketPolicy", { Bucket, Policy }, "creator")).rejects.toMatchObject(denied);
    await expect(honoring.s3("CreateBucket", { Bucket, ACL: "public-read" }, "creator")).rejects.toMatchObject(denied);
    await gateway.s3("CreateBucket", { Bucket, ACL: "public-read" }, "creator");
    expect(await fs.buckets.settings(Bucket)).toMatchObject({ revision: 0 });
    await gateway.s3("PutBucketPolicy", { Bucket, Policy });
    await expect(gateway.s3("GetBucketPolicy", { Bucket }, "writer")).rejects.toMatchObject(denied);
  });
});

describe("a canned ACL", () => {
  const publish = (Bucket, Key = "open/a") => gateway.s3("PutObject", { Bucket, Key, Body: "a", ACL: "public-read" });

  test("can be read back, but grants nothing until the bucket allows it, and the log explains why", async () => {
    const { s3, admitted } = gateway;
    const Bucket = await newBucket();
    await publish(Bucket);
    await s3("PutBucketAcl", { Bucket, ACL: "public-read" });
    const { Grants } = await s3("GetObjectAcl", { Bucket, Key: "open/a" });
    expect(Grants).toMatchObject([{ Grantee: { Type: "Group" }, Permission: "READ" }, { Permission: "FULL_CONTROL" }]);
    const opened = [`GET /${Bucket}/open/a`, `GET /${Bucket}`];
    // The log is limited to a few lines a second.
    await cluster.waitUntil("the refusal is logged", async () => {
      expect(await admitted(...opened)).toEqual([]);
      return logged.some(({ bucket, reason }) => bucket === Bucket && reason.includes("--public-acls honor"));
    });

    await s3("PutPublicAccessBlock", { Bucket, PublicAccessBlockConfiguration: { IgnorePublicAcls: false } });
    const others = [`GET /${Bucket}/secret`, `PUT /${Bucket}/b`, `GET /${Bucket}/open/a?acl`];
    expect(await admitted(...opened, ...others)).toEqual(opened);
    await s3("PutObjectAcl", { Bucket, Key: "secret", AccessControlPolicy: { Grants } });
    await s3("PutObjectAcl", { Bucket, Key: "open/a", ACL: "authenticated-read" });
    expect(await admitted(`GET /${Bucket}/open/a`, `GET /${Bucket}/secret`)).toEqual([`GET /${Bucket}/secret`]);
    await s3("HeadObject", { Bucket, Key: "open/a" }, "guest");
  });

  test("from a caller who may not set one is dropped where ACLs are ignored, and refused elsewhere", async () => {
    const Bucket = await newBucket();
    const Policy = policyOf(Bucket, "s3:PutObject", { AWS: "guest" });
    await gateway.s3("PutBucketPolicy", { Bucket, Policy });
    const upload = { Bucket, Key: "open/b", Body: "b", ACL: "public-read" };
    await gateway.s3("PutObject", upload, "guest");
    expect((await fs.stat(`${Bucket}/open/b`)).file.attributes).not.toHaveProperty(["s3:acl"]);
    await gateway.s3("PutPublicAccessBlock", { Bucket, PublicAccessBlockConfiguration: { IgnorePublicAcls: false } });
    await expect(gateway.s3("PutObject", upload, "guest")).rejects.toMatchObject(denied);
  });

  test("makes the status of a bucket without a policy public, where it is honored", async () => {
    const Bucket = await newBucket(honoring);
    const isPublic = async ({ s3 }, key?) => (await s3("GetBucketPolicyStatus", { Bucket }, key)).PolicyStatus.IsPublic;
    expect(await isPublic(honoring)).toBe(false);
    await expect(isPublic(honoring, "writer")).rejects.toMatchObject(denied);
    await honoring.s3("PutBucketAcl", { Bucket, ACL: "public-read" });
    expect(await isPublic(honoring)).toBe(true);
    await cluster.waitUntil("the other gateway knows the ACL", async () => {
      return (await gateway.s3("GetBucketAcl", { Bucket })).Grants.length === 2;
    });
    expect(await isPublic(gateway)).toBe(false);
  });

  test("is turned off by CreateBucket with BucketOwnerEnforced, which never loosens the block", async () => {
    const { s3 } = honoring;
    const Bucket = "enforced";
    const create = async () => {
      await s3("CreateBucket", { Bucket, ObjectOwnership: "BucketOwnerEnforced" });
      return (await fs.buckets.settings(Bucket)).settings.publicAccessBlock;
    };
    const aclsOnly = { ...publicAccessBlock(false), blockPublicAcls: true, ignorePublicAcls: true };
    expect(await Promise.all([create(), create()])).toEqual([aclsOnly, aclsOnly]);
    const policiesOnly = { ...publicAccessBlock(false), blockPublicPolicy: true, restrictPublicBuckets: true };
    await fs.buckets.setSettings(Bucket, { publicAccessBlock: policiesOnly });
    expect(await create()).toEqual(publicAccessBlock(true));
  });

  test("is not inherited by a copy or a new version, and cannot be added without the read right", async () => {
    const { s3, admitted, clients } = honoring;
    const Bucket = await newBucket(honoring);
    await s3("PutObject", { Bucket, Key: "open/a", Body: "a", ACL: "public-read" });
    await s3("CopyObject", { Bucket, Key: "copy", CopySource: `${Bucket}/open/a` });
    const asWriter = s3("PutObjectAcl", { Bucket, Key: "secret", ACL: "public-read" }, "writer");
    await expect(asWriter).rejects.toMatchObject(denied);
    const url = await getSignedUrl(clients.admin, new PutObjectCommand({ Bucket, Key: "presigned" }));
    const unsigned = await fetch(url, { method: "PUT", body: "a", headers: { "x-amz-acl": "public-read" } });
    expect([unsigned.status, await unsigned.text()]).toEqual([403, expect.stringContaining("AccessDenied")]);
    const reads = ["open/a", "copy", "secret"].map((path) => `GET /${Bucket}/${path}`);
    expect(await admitted(...reads)).toEqual([reads[0]]);
    await s3("PutObject", { Bucket, Key: "open/a", Body: "private" });
    expect(await admitted(...reads)).toEqual([]);
  });

  test("public-read-write allows anonymous uploads with an ACL, and reveals which objects are missing", async () => {
    const { s3, anonymous } = honoring;
    const Bucket = await newBucket(honoring);
    await s3("PutBucketAcl", { Bucket, ACL: "public-read-write" });
    const headers = { "x-amz-acl": "public-read" };
    const answers = [
      await anonymous(`PUT /${Bucket}/new`, { headers, body: "x" }),
      await anonymous(`PUT /${Bucket}/secret?acl`, { headers }),
      await anonymous(`PUT /${Bucket}/new`, { headers: { ...headers, "x-amz-copy-source": `${Bucket}/secret` } }),
      ...(await Promise.all(["new", "secret", "absent"].map((path) => anonymous(`GET /${Bucket}/${path}`)))),
    ];
    expect(answers.map(({ status }) => status)).toEqual([200, 403, 403, 200, 403, 404]);
  });

  test("does not expose a private version that replaces the public one during the request", async () => {
    const Bucket = await newBucket();
    await publish(Bucket);
    const racing = await cluster.client();
    const read = racing.read.bind(racing);
    racing.read = async (name, options) => fs.put(name, "private").then(() => read(name, options));
    const { admitted } = await startGateway({ publicAcls: "honor" }, { fs: racing });
    expect(await admitted(`HEAD /${Bucket}/open/a`)).toHaveLength(1);
    expect(await admitted(`GET /${Bucket}/open/a`)).toEqual([]);
  });
});

test("a public access block revokes public access, and refuses new public policies and ACLs", async () => {
  const { s3, admitted } = honoring;
  const Bucket = await newBucket(honoring);
  const opening = [
    ["PutBucketPolicy", { Bucket, Policy: policyOf(Bucket, "s3:GetObject") }],
    ["PutBucketAcl", { Bucket, ACL: "public-read" }],
    ["PutObjectAcl", { Bucket, Key: "secret", ACL: "public-read" }],
    ["CreateMultipartUpload", { Bucket, Key: "parts", ACL: "public-read" }],
  ];
  const reads = [`GET /${Bucket}/open/a`, `GET /${Bucket}`, `GET /${Bucket}/secret`];
  for (const [operation, input] of opening) await s3(operation, input);
  expect(await admitted(...reads)).toEqual(reads);
  const all = { BlockPublicAcls: true, IgnorePublicAcls: true, BlockPublicPolicy: true, RestrictPublicBuckets: true };
  await s3("PutPublicAccessBlock", { Bucket, PublicAccessBlockConfiguration: all });
  expect(await s3("GetPublicAccessBlock", { Bucket })).toMatchObject({ PublicAccessBlockConfiguration: all });
  expect(await admitted(...reads)).toEqual([]);
  for (const [operation, input] of opening) await expect(s3(operation, input)).rejects.toMatchObject(denied);
});

test("a bucket's CORS rules replace the gateway's, and its tags read back", async () => {
  const { s3, anonymous } = gateway;
  const Bucket = await newBucket();
  const CORSRules = [
    { AllowedOrigins: ["https://*.example.com"], AllowedMethods: ["PUT"], AllowedHeaders: ["x-amz-*"] },
  ];
  const TagSet = [{ Key: "team", Value: "web" }];
  await s3("PutBucketCors", { Bucket, CORSConfiguration: { CORSRules } });
  await s3("PutBucketTagging", { Bucket, Tagging: { TagSet } });
  expect(await s3("GetBucketCors", { Bucket })).toMatchObject({ CORSRules });
  expect(await s3("GetBucketTagging", { Bucket })).toMatchObject({ TagSet });
  const allowed = async (origin, method = "PUT", names = "x-amz-date") => {
    const headers = { origin, "access-control-request-method": method, "access-control-request-headers": names };
    return (await anonymous(`OPTIONS /${Bucket}/a`, { headers })).headers["access-control-allow-origin"];
  };
  const app = "https://app.example.com";
  expect(await allowed(app)).toBe(app);
  const refused = [allowed(`${app}.org`), allowed(app, "DELETE"), allowed(app, "PUT", "x-amz-date, range")];
  expect(await Promise.all(refused)).toEqual([undefined, undefined, undefined]);
  await s3("DeleteBucketCors", { Bucket });
  expect(await allowed(`${app}.org`)).toBe("*");
});

test("a cheaper storage class reads back, and encryption is refused if a DataNode does not encrypt", async () => {
  const { s3 } = gateway;
  const object = { Bucket: await newBucket(), Key: "a" };
  const StorageClass = "REDUCED_REDUNDANCY";
  await s3("PutObject", { ...object, Body: "a", StorageClass });
  expect(await s3("HeadObject", object)).toMatchObject({ StorageClass, Metadata: {} });
  expect(await s3("ListObjectsV2", { ...object, Prefix: "a" })).toMatchObject({ Contents: [{ StorageClass }] });
  await s3("CreateMultipartUpload", { ...object, StorageClass });
  expect(await s3("ListMultipartUploads", object)).toMatchObject({ Uploads: [{ StorageClass }] });
  await s3("CopyObject", { ...object, CopySource: `${object.Bucket}/a`, StorageClass: "STANDARD" });
  expect(await s3("HeadObject", object)).not.toHaveProperty("StorageClass");
  await expect(s3("PutObject", { ...object, Body: "a", ServerSideEncryption: "AES256" })).rejects.toThrow("--encrypt");
});

test("a backup restores settings, but not public access if the bucket gets a different name", async () => {
  const bucket = await newBucket();
  await fs.buckets.setSettings(bucket, {
    policy: policyOf(bucket, "s3:GetObject"),
    tags: { a: "b" },
    website: { index: "index.html" },
  });
  const { settings } = await fs.buckets.setSettings(bucket, { publicAccessBlock: publicAccessBlock(true) });
  const run = {
    ...{ backend: directoryBackend(join(cluster.dataDir, "backup")), clock: systemClock(), random: systemRandom() },
    ...{ reporter: { note: noop, detail: noop, problem: noop }, progress: { files: 0, bytes: 0, skippedBytes: 0 } },
    ...{ parallel: 1, call: { timeoutMs: 30_000, signal: new AbortController().signal } },
  };
  const judgement = new CopyJudgement(new Set(), run.reporter);
  await createSnapshot(run, fs, { judgement, buckets: [bucket] });
  await removeBucket(bucket);
  for (const to of [bucket, "renamed"])
    await restoreSnapshot(run, fs, { judgement, part: { bucket, path: "", to }, files: true });
  expect((await fs.buckets.settings(bucket)).settings).toEqual(settings);
  expect((await fs.buckets.settings("renamed")).settings).toEqual({ ...settings, policy: undefined });
});

test("versioning and Object Lock are configured through S3, with S3's errors", async () => {
  const { s3 } = gateway;
  const Bucket = await newBucket();
  const setVersioning = (Status) => s3("PutBucketVersioning", { Bucket, VersioningConfiguration: { Status } });
  const setLock = (DefaultRetention) => {
    const ObjectLockConfiguration = { ObjectLockEnabled: "Enabled", Rule: { DefaultRetention } };
    return s3("PutObjectLockConfiguration", { Bucket, ObjectLockConfiguration });
  };
  const retention = { Mode: "GOVERNANCE", Days: 3 };
  await expect(setLock(retention)).rejects.toMatchObject({ name: "InvalidBucketState" });
  await setVersioning("Enabled");
  expect(await s3("GetBucketVersioning", { Bucket })).toMatchObject({ Status: "Enabled" });
  await expect(setLock({ ...retention, Years: 1 })).rejects.toMatchObject({ name: "MalformedXML" });
  await expect(setLock({ ...retention, Days: 0 })).rejects.toMatchObject({ name: "InvalidRetentionPeriod" });
  await setLock(retention);
  const { ObjectLockConfiguration } = await s3("GetObjectLockConfiguration", { Bucket });
  expect(ObjectLockConfiguration.Rule.DefaultRetention).toEqual(retention);
  await expect(setVersioning("Suspended")).rejects.toMatchObject({ name: "InvalidBucketState" });
});

test("a full bucket refuses small and large files at once, and still allows deletes", async () => {
  const Bucket = await newBucket();
  await fs.buckets.setSettings(Bucket, { quotaBytes: 10 });
  for (const size of [1, 200_000]) {
    const refusal = { code: "permission_denied", details: { quotaExceeded: true } };
    await expect(fs.put(`${Bucket}/new`, new Uint8Array(size))).rejects.toMatchObject(refusal);
  }
  const put = () => gateway.s3("PutObject", { Bucket, Key: "new", Body: "x" });
  await expect(put()).rejects.toMatchObject({ name: "QuotaExceeded" });
  await fs.delete(`${Bucket}/secret`);
  await fs.buckets.setSettings(Bucket, { quotaBytes: 9 });
  await put();
});

test("a full bucket confirms a repeated write that took effect, and refuses one that did not", async () => {
  const Bucket = await newBucket();
  const upload = async (name, uploadId) => {
    const parts = [await fs.uploads.part(name, { uploadId, number: 1, content: new Uint8Array(200_000) })];
    return () => fs.uploads.complete(name, { uploadId, parts, mayHaveRun: true });
  };
  const put = (name, requestId) => () => fs.put(name, "x", { requestId, mayHaveRun: true });
  const applied = [await upload(`${Bucket}/a`, "a1".repeat(16)), put(`${Bucket}/b`, "b1".repeat(16))];
  const refused = [await upload(`${Bucket}/a`, "a2".repeat(16)), put(`${Bucket}/c`, "c1".repeat(16))];
  const files = await Promise.all(applied.map(async (run) => (await run()).file));
  await fs.buckets.setSettings(Bucket, { quotaBytes: 10 });

  for (const run of refused) await expect(run()).rejects.toThrow("has reached its quota");
  for (const [index, run] of applied.entries()) expect((await run()).file).toEqual(files[index]);
});

test("a delete of a real path with a leading slash never removes the path without it", async () => {
  const Bucket = await newBucket();
  await fs.put(`${Bucket}//secret`, "slashed");
  // The SDK would refuse this setting now.
  const address = cluster.endpoints[0];
  const channel = grpcNetwork({ log: silentLog }).connect({ address, purpose: "files", identity: new Map() });
  const request = { name: Bucket, documents: JSON.stringify({ leadingSlash: "drop" }) };
  await channel.unary(AdminServiceService.setBucketSettings, request, {}).finally(() => channel.close());
  const read = async () => (await gateway.s3("GetObject", { Bucket, Key: "/secret" })).Body.transformToString();
  await cluster.waitUntil("the gateway drops slashes", async () => (await read()) === "secret");

  const { admin } = (await startGateway()).clients;
  const forcing = changing(admin, ({ headers }) => (headers["x-minio-force-delete"] = "true"));
  const deletes = [
    () => gateway.s3("DeleteObject", { Bucket, Key: "/secret" }),
    () => gateway.s3("DeleteObjects", { Bucket, Delete: { Objects: [{ Key: "/secret" }] } }),
    () => send(forcing, "DeleteObject", { Bucket, Key: "/secret" }),
  ];
  for (const run of deletes) await expect(run()).rejects.toMatchObject({ name: "InvalidRequest" });
  expect(await read()).toBe("secret");

  await fs.delete(`${Bucket}//secret`);
  await deletes[0]();
  await expect(read()).rejects.toMatchObject({ name: "NoSuchKey" });
});

describe("creating a bucket that exists", () => {
  const taken = { name: "BucketAlreadyOwnedByYou" };

  test("succeeds in us-east-1, but not in another region", async () => {
    const Bucket = await newBucket();
    await gateway.s3("CreateBucket", { Bucket });
    const { s3 } = await startGateway({ region: "eu-west-1" });
    await expect(s3("CreateBucket", { Bucket })).rejects.toMatchObject(taken);
  });

  test("is refused without changing the bucket, unless it is a retry of the request that created it", async () => {
    const { s3, clients } = await startGateway({ refusesExistingBuckets: true });
    const Bucket = "claimed";
    const retrying = changing(clients.admin, ({ headers }) => (headers["amz-sdk-invocation-id"] = "first"));
    await send(retrying, "CreateBucket", { Bucket });
    await send(retrying, "CreateBucket", { Bucket });
    await expect(s3("CreateBucket", { Bucket, ACL: "public-read" }, "creator")).rejects.toMatchObject(taken);
    expect((await fs.buckets.settings(Bucket)).settings).toEqual({});
  });
});

describe("a forced delete of a bucket", () => {
  let forcing;
  beforeAll(async () => {
    forcing = await startGateway();
    for (const client of Object.values(forcing.clients))
      changing(client, ({ headers }) => (headers["x-minio-force-delete"] = "true"));
  });
  const forceDelete = (Bucket, key = "admin") => forcing.s3("DeleteBucket", { Bucket }, key);
  const denying = (Action) => (Bucket) => {
    const Resource = [`arn:aws:s3:::${Bucket}`, `arn:aws:s3:::${Bucket}/secret`];
    const Policy = JSON.stringify({ Statement: [{ Effect: "Deny", Principal: "*", Action, Resource }] });
    return gateway.s3("PutBucketPolicy", { Bucket, Policy });
  };
  const locking = (name) => fs.buckets.setSettings(name, { versioning: "enabled", objectLock: {} });

  test("removes it with all versions and markers", async () => {
    const Bucket = await newBucket();
    await fs.buckets.setSettings(Bucket, { versioning: "enabled" });
    await fs.put(`${Bucket}/secret`, "newer");
    await fs.delete(`${Bucket}/open/a`);
    await forceDelete(Bucket);
    await expect(fs.buckets.info(Bucket)).rejects.toMatchObject({ code: "not_found" });
  });

  test.each([
    ["the caller may delete only the bucket", "AccessDenied", noop, "creator"],
    ["one object may not be deleted", "AccessDenied", denying("s3:DeleteObject"), "admin"],
    ["the bucket may not be deleted", "AccessDenied", denying("s3:DeleteBucket"), "admin"],
    ["forcing is denied", "AccessDenied", denying("s3:ForceDeleteBucket"), "admin"],
    ["the bucket has Object Lock", "MethodNotAllowed", locking, "admin"],
    ["the bucket has a snapshot", "BucketNotEmpty", (name) => fs.snapshots.create(name, { name: "kept" }), "admin"],
  ])("deletes nothing if %s", async (_, name, prepare, key) => {
    const Bucket = await newBucket();
    await prepare(Bucket);
    await expect(forceDelete(Bucket, key)).rejects.toMatchObject({ name });
    expect(await Array.fromAsync(fs.list(Bucket))).toHaveLength(2);
  });
});

async function removeBucket(bucket) {
  for (const path of ["open/a", "secret"]) await fs.delete(`${bucket}/${path}`);
  await fs.buckets.delete(bucket);
}

test("without the SuperNode, a gateway keeps a bucket public unless it was made private or replaced", async () => {
  const names = [await newBucket(), await newBucket(), await newBucket()];
  const [kept, closed, replaced] = names;
  for (const name of names) await fs.buckets.setSettings(name, { policy: policyOf(name, "s3:GetObject") });
  const settingsFile = privateFile(join(cluster.dataDir, "bucket-settings"));
  const first = await startGateway({}, { settingsFile });
  expect(await first.admitted(...names.map((name) => `GET /${name}/open/a`))).toHaveLength(3);
  await first.close();

  cluster.partition(["client"], ["supernode"]);
  await fs.buckets.setSettings(closed, { policy: null });
  await removeBucket(replaced);
  await fs.buckets.create(replaced);
  await fs.put(`${replaced}/open/a`, "private");
  const { anonymous } = await startGateway({}, { settingsFile, fs: first.fs });
  const answers = await Promise.all([kept, closed, replaced].map((name) => anonymous(`GET /${name}/open/a`)));
  expect(answers.map(({ status }) => status)).toEqual([200, 503, 403]);
  expect((await fs.buckets.settings(replaced)).settings).toEqual({});
});
