/** SSE-C, SSE-KMS and SSE-S3 with a data key for each object, through a gateway in this process and at other doors. */
import { hash, randomBytes } from "node:crypto";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { inspect } from "node:util";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { GetObjectCommand } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { createSnapshot, directoryBackend, restoreSnapshot } from "@quorumfs/connectors/backup";
import { CopyJudgement, envelopeOf, noop, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom, unwrapForCustomer } from "@quorumfs/platform";
import { FileServiceService, GetRequest, PutRequest } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { startCluster } from "@quorumfs/test-support";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";
import { ClusterBucket, clusterTarget, Repository, s3Target } from "@quorumfs/test-support/connectors-internals";
import { s3Event } from "../../src/buckets/event-records.js";
import { changing } from "../support/changed-requests.js";

const Bucket = "files";
const segment = 256 * 1024;
const [customerKey, otherKey, namedKey] = [randomBytes(32), randomBytes(32), randomBytes(32)];
const keyed = (key) => ({
  SSECustomerAlgorithm: "AES256",
  SSECustomerKey: key.toString("base64"),
  SSECustomerKeyMD5: hash("md5", key, "base64"),
});
const customer = keyed(customerKey);
const customerHeaders = {
  "x-amz-server-side-encryption-customer-algorithm": "AES256",
  "x-amz-server-side-encryption-customer-key": customer.SSECustomerKey,
  "x-amz-server-side-encryption-customer-key-md5": customer.SSECustomerKeyMD5,
};
const asSource = (input) =>
  Object.fromEntries(Object.entries(input).map(([name, value]) => [`CopySource${name}`, value]));
const kms = { ServerSideEncryption: "aws:kms", SSEKMSKeyId: "second" };
/** What a write sends, what a read sends, and what the answers show. */
const kinds = {
  "SSE-C": [customer, customer, { SSECustomerAlgorithm: "AES256", SSECustomerKeyMD5: customer.SSECustomerKeyMD5 }],
  "SSE-KMS": [{ ...kms, SSEKMSEncryptionContext: btoa('{"a":"b"}') }, {}, kms],
  "SSE-S3": [{ ServerSideEncryption: "AES256" }, {}, { ServerSideEncryption: "AES256" }],
};
const https = { "x-forwarded-proto": "https" };
const logged = [];
let cluster, fs, gateway, adminKey, s3;

beforeAll(async () => {
  const note = (...entry) => void logged.push(inspect(entry, { depth: 8 }));
  const log = { ...silentLog, debug: note, info: note, warn: note, error: note, child: () => log };
  cluster = await startCluster({ nodes: 1, log, superNode: { partitions: 4 } });
  fs = await cluster.client({ keepEncryption: false });
  await fs.buckets.create("history", { versioning: "enabled" });
  adminKey = await fs.keys.create("admin", { allow: ["all:*"] });
  const randomKey = randomBytes(32).toString("hex");
  const text = { reveal: () => `first:${randomKey}\nsecond:${namedKey.toString("hex")}` };
  const config = { trustedProxies: ["127.0.0.1"], kms: { kind: "local", keys: { text } } };
  gateway = await startInProcessGateway(fs, config, { log });
  s3 = sending(https);
});

afterAll(async () => {
  await gateway.close();
  await cluster.close();
});

function sending(headers) {
  const client = changing(gateway.client(adminKey), (request) => Object.assign(request.headers, headers));
  return (operation, input) => send(client, operation, { Bucket, ...input });
}

const sha256 = (bytes) => hash("sha256", bytes, "base64");

async function expectContent(input, content, shown = {}) {
  const { Body, ...answer } = await s3("GetObject", input);
  expect({ ...answer, sum: sha256(await buffer(Body)) }).toMatchObject({
    ...shown,
    ContentLength: content.length,
    sum: sha256(content),
  });
}

/** The parts get the numbers 1, 3, 5 and so on. @returns the input for the completion */
async function uploadParts(object, [write, read], bodies, more = {}) {
  const { UploadId } = await s3("CreateMultipartUpload", { ...object, ...write, ...more });
  const Parts = [];
  for (const [index, Body] of bodies.entries()) {
    const PartNumber = 2 * index + 1;
    const { ETag, ChecksumSHA256 } = await s3("UploadPart", {
      ...object,
      ...read,
      ...more,
      UploadId,
      PartNumber,
      Body,
    });
    Parts.push({ PartNumber, ETag, ChecksumSHA256 });
  }
  return { ...object, UploadId, MultipartUpload: { Parts } };
}

function storedFiles() {
  const entries = readdirSync(cluster.dataDir, { recursive: true, withFileTypes: true });
  return entries.flatMap(({ parentPath, name }) => {
    try {
      return [readFileSync(join(parentPath, name))];
    } catch {
      // A directory, or a file that was just deleted.
      return [];
    }
  });
}

const firstPart = randomBytes(5 * 1024 * 1024 + 7);

// The kinds differ in where their key comes from, and not in how they cut content into segments.
test.each([
  ["SSE-C", 0],
  ["SSE-C", 2 * segment + 1],
  ["SSE-KMS", 1],
  ["SSE-KMS", segment],
  ["SSE-S3", 0],
  ["SSE-S3", 128 * 1024],
])("with %s, %d bytes read back, and show their own size", async (Key, size) => {
  const [write, read, shown] = kinds[Key];
  const Body = randomBytes(size);
  const put = await s3("PutObject", { Key, Body, ChecksumAlgorithm: "SHA256", ...write });
  const facts = { ...shown, ETag: put.ETag, ChecksumSHA256: sha256(Body) };
  expect(put).toMatchObject(facts);
  expect(put.ETag.includes(hash("md5", Body))).toBe(Key === "SSE-S3");
  await expectContent({ Key, ...read }, Body, facts);
  expect(await s3("HeadObject", { Key, ChecksumMode: "ENABLED", ...read })).toMatchObject({
    ...facts,
    ContentLength: size,
  });
  expect(await s3("GetObjectAttributes", { Key, ObjectAttributes: ["ObjectSize", "Checksum"], ...read })).toMatchObject(
    { ObjectSize: size, Checksum: { ChecksumSHA256: sha256(Body) } },
  );
  expect((await s3("ListObjectsV2", { Prefix: Key })).Contents).toMatchObject([{ Size: size, ETag: put.ETag }]);
  const { file } = await fs.stat(`files/${Key}`);
  expect(s3Event([{ ...file, type: "put" }]).Records[0].s3.object.size).toBe(size);
  await expect(s3("GetObject", { Key, Range: `bytes=${size + 1}-`, ...read })).rejects.toMatchObject({
    name: "InvalidRange",
  });
});

test.each(["SSE-C", "SSE-S3"])("with %s, an upload in parts is read whole, by range and by part", async (Key) => {
  const [write, read, shown] = kinds[Key];
  const last = randomBytes(segment + 5);
  const whole = Buffer.concat([firstPart, last]);
  const upload = await uploadParts({ Key }, [write, read], [firstPart, last], { ChecksumAlgorithm: "SHA256" });
  expect((await s3("ListParts", { ...upload, ...read })).Parts[1]).toMatchObject({
    Size: last.length,
    ChecksumSHA256: sha256(last),
  });
  await s3("CompleteMultipartUpload", { ...upload, ...read });
  await expectContent({ Key, ...read }, whole, shown);
  await expectContent({ Key, PartNumber: 2, ...read }, last, { PartsCount: 2, ChecksumSHA256: sha256(last) });
  await expectContent({ Key, Range: "bytes=-9", ...read }, whole.subarray(-9));
  const [from, to] = [firstPart.length - 10, firstPart.length + 10];
  await expectContent({ Key, Range: `bytes=${from}-${to}`, ...read }, whole.subarray(from, to + 1), {
    ContentRange: `bytes ${from}-${to}/${whole.length}`,
  });
});

const withPlain = { ...kinds, plain: [{}, {}, {}] };

test.each([
  ["SSE-C", "SSE-C", 100],
  ["SSE-C", "plain", segment + 100],
  ["SSE-KMS", "SSE-KMS", segment + 100],
  ["SSE-KMS", "SSE-S3", 100],
  ["SSE-S3", "SSE-C", 100],
  ["plain", "SSE-KMS", segment + 100],
])("a source with %s is copied to %s: whole, as a part and onto itself", async (sourceKind, kind, size) => {
  const [[sourceWrite, sourceRead], [write, read, shown]] = [withPlain[sourceKind], withPlain[kind]];
  const from = { CopySource: "files/source", ...asSource(sourceRead) };
  const Body = randomBytes(size);
  await s3("PutObject", { Key: "source", Body, ...sourceWrite });
  const upload = await uploadParts({ Key: "parts" }, [write], []);
  const { CopyPartResult } = await s3("UploadPartCopy", {
    ...upload,
    ...from,
    ...read,
    PartNumber: 1,
    CopySourceRange: "bytes=3-50",
  });
  await s3("CompleteMultipartUpload", {
    ...upload,
    MultipartUpload: { Parts: [{ PartNumber: 1, ETag: CopyPartResult.ETag }] },
  });
  await expectContent({ Key: "parts", ...read }, Body.subarray(3, 51), shown);
  for (const Key of ["copy", "source"]) {
    const copy = await s3("CopyObject", { Key, ...from, ...write, MetadataDirective: "REPLACE" });
    expect(copy).toMatchObject(shown);
    const { ETag } = copy.CopyObjectResult;
    expect(ETag.includes(hash("md5", Body))).toBe(kind === "plain" || kind === "SSE-S3");
    await expectContent({ Key, ...read }, Body, { ...shown, ETag });
  }
});

test("a part whose checksum has no room beside long tags gets that of its plaintext", async () => {
  const object = { Bucket, Key: "long-tags" };
  const Tagging = Array.from({ length: 10 }, (_, key) => `${key}${"%2F".repeat(127)}=${"%2F".repeat(256)}`).join("&");
  const options = [{ ...customer, Tagging }, customer];
  const upload = await uploadParts(object, options, ["plain"], { ChecksumAlgorithm: "SHA256" });
  await s3("CompleteMultipartUpload", { ...upload, ...customer });
  const part = await s3("GetObject", { ...object, ...customer, PartNumber: 1, ChecksumMode: "ENABLED" });
  expect([part.ChecksumSHA256, await part.Body.transformToString()]).toEqual([
    hash("sha256", "plain", "base64"),
    "plain",
  ]);
});

test("a copy onto itself changes the customer's key without rewriting the content", async () => {
  const Key = "rekeyed";
  await s3("PutObject", { Key, Body: "abc", ...customer });
  const { etag } = (await fs.stat("files/rekeyed")).file;
  await s3("CopyObject", { Key, CopySource: "files/rekeyed", ...asSource(customer), ...keyed(otherKey) });
  expect((await fs.stat("files/rekeyed")).file.etag).toBe(etag);
  await expectContent({ Key, ...keyed(otherKey) }, "abc");
  await expect(s3("GetObject", { Key, ...customer })).rejects.toThrow("another key");
});

test("every operation refuses a missing, wrong or malformed key, and one that came without TLS", async () => {
  const Key = "guarded";
  await s3("PutObject", { Key, Body: "abc", ...customer });
  const upload = await uploadParts({ Key }, kinds["SSE-C"], ["abc"], { ChecksumAlgorithm: "SHA256" });
  const wrongMd5 = sending({
    ...https,
    "x-amz-server-side-encryption-customer-key-md5": hash("md5", "", "base64"),
    "x-amz-copy-source-server-side-encryption-customer-key-md5": "",
  });
  const cases = [
    [s3, {}],
    [s3, keyed(otherKey)],
    [s3, keyed(randomBytes(16))],
    [s3, { ...customer, SSECustomerAlgorithm: "AES192" }],
    [wrongMd5, customer],
    [sending({}), customer],
  ];
  const refused = { $metadata: { httpStatusCode: 400 } };
  for (const [by, key] of cases) {
    const input = {
      ...upload,
      ...key,
      ObjectAttributes: ["ETag"],
      PartNumber: 1,
      Body: "x",
      ChecksumAlgorithm: "SHA256",
    };
    for (const operation of ["GetObject", "HeadObject", "GetObjectAttributes", "UploadPart", "CompleteMultipartUpload"])
      await expect(by(operation, input)).rejects.toMatchObject(refused);
    for (const to of [Key, "other"])
      await expect(
        by("CopyObject", { Key: to, CopySource: "files/guarded", ...asSource(key), ...kms }),
      ).rejects.toMatchObject(refused);
  }
  for (const input of [
    { ...customer, ...kms },
    { SSEKMSKeyId: "first" },
    { ServerSideEncryption: "aes" },
    { ...kms, SSEKMSEncryptionContext: btoa("[]") },
    { ...customer, ContentMD5: hash("md5", "", "base64") },
  ])
    await expect(s3("PutObject", { Key, Body: "x", ...input })).rejects.toMatchObject(refused);
  for (const key of [customer, {}])
    await expect(s3("PutObject", { Key, Body: "x", WriteOffsetBytes: 3, ...key })).rejects.toThrow(
      "cannot be appended",
    );
  await expectContent({ Key, ...customer }, "abc");
  const plain = await uploadParts({ Key }, [{}], []);
  await expect(s3("UploadPart", { ...plain, PartNumber: 1, Body: "x", ...customer })).rejects.toThrow("not encrypted");
});

test("a form uploads with a customer's key, and a presigned URL reads with it", async () => {
  const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:PutObject", Resource: "arn:aws:s3:::files/form*" }];
  await s3("PutBucketPolicy", { Policy: JSON.stringify({ Version: "2012-10-17", Statement }) });
  const [body, content] = [new FormData(), randomBytes(2 * segment)];
  for (const field of Object.entries({ key: "form", ...customerHeaders, file: new Blob([content]) }))
    body.append(...field);
  expect((await fetch(`${gateway.url}/files`, { method: "POST", body, headers: https })).status).toBe(204);
  const url = await getSignedUrl(gateway.client(adminKey), new GetObjectCommand({ Bucket, Key: "form", ...customer }));
  const answer = await fetch(url, { headers: { ...https, ...customerHeaders } });
  expect(sha256(await buffer(answer.body))).toBe(sha256(content));
});

test("a retry finds the write of its first attempt, unless it has other content", async () => {
  const attempt = (number) =>
    sending({ ...https, "amz-sdk-invocation-id": "same", "amz-sdk-request": `attempt=${number}` });
  const put = { Bucket: "history", Key: "retried", Body: randomBytes(segment), IfNoneMatch: "*", ...customer };
  const copy = { ...put, Key: "retried-copy", CopySource: "history/retried", ...asSource(customer) };
  for (const request of [
    ["PutObject", put],
    ["CopyObject", copy],
  ]) {
    const { $metadata: _, ...first } = await attempt(1)(...request);
    expect(await attempt(2)(...request)).toMatchObject(first);
  }
  await expect(attempt(2)("PutObject", { ...put, Body: randomBytes(segment) })).rejects.toMatchObject({
    name: "PreconditionFailed",
  });
});

test.each([100, segment])("a retry of %d bytes gets its first answer, and does not undo an overwrite", async (size) => {
  const object = { Bucket: "history", Key: `overwritten-${size}` };
  const put = { ...object, Body: randomBytes(size), ...kms };
  const attempt = (number) =>
    sending({ ...https, "amz-sdk-invocation-id": "one", "amz-sdk-request": `attempt=${number}` })("PutObject", put);
  const { $metadata: _, ...first } = await attempt(1);
  await s3("PutObject", { ...object, Body: "newer" });
  expect(await attempt(2)).toMatchObject(first);
  await expectContent(object, Buffer.from("newer"));
  await expectContent({ ...object, VersionId: first.VersionId }, put.Body);
});

test.each([
  [100, "IfNoneMatch"],
  [100, "IfMatch"],
  [segment, "IfNoneMatch"],
  [segment, "IfMatch"],
])("a retry of %d bytes with %s succeeds if its first attempt overtakes it", async (size, condition) => {
  const Key = `overtaken-${size}-${condition}`;
  const value = condition === "IfMatch" ? (await s3("PutObject", { Key, Body: "old" })).ETag : "*";
  const put = { Key, Body: randomBytes(size), [condition]: value, ...customer };
  const attempt = (number, id = Key) =>
    sending({ ...https, "amz-sdk-invocation-id": id, "amz-sdk-request": `attempt=${number}` })("PutObject", put);
  let first;
  const stat = jest.spyOn(fs, "stat").mockImplementationOnce((...call) => {
    stat.mockRestore();
    return fs.stat(...call).finally(async () => (first = await attempt(1)));
  });
  expect((await attempt(2)).ETag).toBe(first.ETag);
  await expect(attempt(2, "another")).rejects.toMatchObject({ name: "PreconditionFailed" });
});

test("a flipped bit ends a download before the first byte of its segment", async () => {
  const Body = randomBytes(2 * segment);
  await s3("PutObject", { Key: "flipped", Body, ...customer });
  const { file, content } = await fs.get("files/flipped", { ciphertext: true });
  content[segment + 1000] ^= 1;
  await fs.put(file.name, content, { attributes: file.attributes, ciphertext: true });
  await expect(s3("GetObject", { Key: "flipped", Range: "bytes=-1", ...customer })).rejects.toThrow("damaged");
  let received = 0;
  const download = async () => {
    for await (const fragment of (await s3("GetObject", { Key: "flipped", ...customer })).Body)
      received += fragment.length;
  };
  await expect(download()).rejects.toThrow(/aborted|reset/i);
  expect(received).toBeLessThanOrEqual(segment);
  await expect(fs.get(file.name, { customerKey })).rejects.toMatchObject({ code: "corrupt" });
});

describe.each([100, segment + 1])("the SDK, with an object of %d bytes,", (size) => {
  const [Body, name, object] = [randomBytes(size), "history/native", { Bucket: "history", Key: "native", ...customer }];

  test("reads it with the key, and refuses it otherwise", async () => {
    const { VersionId: versionId } = await s3("PutObject", { ...object, Body });
    expect(sha256((await fs.get(name, { customerKey, versionId })).content)).toBe(sha256(Body));
    expect(await buffer((await fs.read(name, { customerKey, offset: size - 5 })).body)).toEqual(Body.subarray(-5));
    for (const use of [
      () => fs.get(name),
      () => fs.read(name, { versionId }),
      () => fs.open(name),
      () => fs.append(name, "x"),
    ])
      await expect(use()).rejects.toMatchObject({
        code: "permission_denied",
        message: expect.stringContaining("SSE-C"),
      });
    await expect(fs.get(name, { customerKey: otherKey })).rejects.toThrow("another key");
  });

  test("never parts the content from its envelope", async () => {
    const { VersionId: versionId } = await s3("PutObject", { ...object, Body });
    const { attributes } = (await fs.stat(name)).file;
    await s3("PutObjectTagging", { ...object, Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });
    await fs.setAttributes(name, {});
    await fs.copy(name, "files/moved", { attributes: {} });
    await expectContent({ Key: "moved", ...customer }, Body);
    await fs.setAttributes(name, { ...attributes, "s3:envelope": "other" }, { versionId });
    await fs.restore(name, { versionId });
    await expectContent(object, Body);
    await expect(fs.put(name, "plain", { attributes })).rejects.toThrow("belongs to encrypted content");
    await fs.put(name, "plain");
    for (const inPlace of [true, false]) await fs.setAttributes(name, attributes, { inPlace, rewrap: true });
    await expectContent({ Bucket: "history", Key: "native" }, "plain");
  });
});

test("a DataNode refuses callers that would take ciphertext for content, and the cluster remembers it", async () => {
  await s3("PutObject", { Key: "new", Body: "abc", ...kms });
  const file = { bucket: "files", path: "new" };
  const [{ address }] = (await fs.status()).nodes;
  const channel = grpcNetwork({ log: silentLog }).connect({ address, purpose: "files", identity: new Map() });
  const put = PutRequest.fromPartial({ ...file, attributes: new Map([["s3:envelope", "{}"]]) });
  try {
    await expect(channel.unary(FileServiceService.get, GetRequest.fromPartial(file), {})).rejects.toThrow("named key");
    await expect(channel.unary(FileServiceService.put, put, {})).rejects.toThrow("belongs to encrypted content");
  } finally {
    channel.close();
  }
  await cluster.waitUntil("it is stored", () => storedFiles().some((bytes) => bytes.includes('"hasEnvelopes":true')));
});

test("backup and replication carry an object to other buckets without its key, but not to an S3 store", async () => {
  await s3("CreateBucket", { Bucket: "saved" });
  await s3(
    "CompleteMultipartUpload",
    await uploadParts({ Bucket: "saved", Key: "a" }, kinds["SSE-C"], [firstPart, "end"]),
  );
  await s3("PutObject", { Bucket: "saved", Key: "b", Body: "abc", ...kms });
  const run = {
    ...{ backend: directoryBackend(join(cluster.dataDir, "backup")), clock: systemClock(), random: systemRandom() },
    ...{ reporter: { note: noop, detail: noop, problem: noop }, progress: { files: 0, bytes: 0, skippedBytes: 0 } },
    ...{ parallel: 1, call: { timeoutMs: 30_000, signal: new AbortController().signal } },
  };
  const judgement = new CopyJudgement(new Set(), run.reporter);
  await createSnapshot(run, fs, { judgement, buckets: ["saved"] });
  await restoreSnapshot(run, fs, { judgement, part: { bucket: "saved", path: "", to: "restored" }, files: true });
  const repository = await Repository.openOrCreate(run.backend);
  expect((await repository.readSnapshot((await repository.snapshots())[0])).requires).toEqual(["encrypted objects"]);
  const [source, copy] = ["saved", "files"].map((bucket) => new ClusterBucket(fs, { bucket, prefix: "" }, {}));
  const target = await clusterTarget(copy, run.random);
  for (const path of ["a", "b"]) {
    const content = await source.read(path);
    await target.put({ path }, { file: content.file, content });
  }
  for (const to of ["restored", "files"]) {
    await expectContent({ Bucket: to, Key: "a", ...customer }, Buffer.concat([firstPart, Buffer.from("end")]));
    await expectContent({ Bucket: to, Key: "b" }, "abc", kms);
  }
  await expect(s3Target({}, copy.scope, run).put({ path: "b" }, await source.read("b"))).rejects.toThrow("ciphertext");

  // A restore does not undo a rotation.
  const { file } = await fs.stat("saved/b");
  const envelope = JSON.stringify({ ...envelopeOf(file), wrapped: "local:newer:AAAA" });
  await fs.setAttributes("saved/b", { ...file.attributes, "s3:envelope": envelope }, { inPlace: true, rewrap: true });
  await restoreSnapshot(run, fs, {
    judgement,
    part: { bucket: "saved", path: "", to: "saved" },
    files: true,
    overwrite: true,
  });
  expect(envelopeOf((await fs.stat("saved/b")).file).wrapped).toBe("local:newer:AAAA");
});

test("neither the data directory nor the log holds content, a hash of it, or a key", async () => {
  const [marker, control] = [randomBytes(16).toString("hex"), randomBytes(16).toString("hex")];
  const bodies = [marker, marker.repeat(10_000)];
  writeFileSync(join(cluster.dataDir, "member"), marker);
  const archive = execFileSync("tar", ["-cf", "-", "-C", cluster.dataDir, "member"]);
  rmSync(join(cluster.dataDir, "member"));
  await s3("PutObject", { Key: "control", Body: control });
  for (const [write, read] of [kinds["SSE-KMS"], kinds["SSE-C"]]) {
    for (const Body of bodies) {
      const sum = { ChecksumAlgorithm: "SHA256" };
      await s3("PutObject", { Bucket: "history", Key: "secret", Body, ...write, ...sum });
      await uploadParts({ Key: "secret" }, [write, read], [Body], sum);
    }
    await s3("PutObject", { Key: "a.tar", Body: archive, Metadata: { "snowball-auto-extract": "true" }, ...write });
    await expectContent({ Key: "member", ...read }, marker);
  }
  const dataKey = unwrapForCustomer(envelopeOf((await fs.stat("history/secret")).file).wrapped, customerKey);
  await cluster.stop(1);
  const places = [Buffer.from(logged.join()), ...storedFiles()];
  const hashes = [...bodies, customerKey].flatMap((bytes) =>
    ["md5", "sha256"].map((name) => hash(name, bytes, "buffer")),
  );
  const secrets = [customerKey, namedKey, dataKey, ...hashes].flatMap((bytes) => [
    bytes,
    bytes.toString("hex"),
    bytes.toString("base64"),
  ]);
  expect([control, marker, ...secrets].filter((wanted) => places.some((bytes) => bytes.includes(wanted)))).toEqual([
    control,
  ]);
});
