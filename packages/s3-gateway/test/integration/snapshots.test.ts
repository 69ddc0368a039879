/** Snapshots as S3 clients see them. The simulator takes them under load and amid faults. */
import { hash } from "node:crypto";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { mebibyte, same, sample, startCluster } from "@quorumfs/test-support";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";
import { changing } from "../support/changed-requests.js";

const customerKey = Buffer.alloc(32, 1);
const customer = {
  SSECustomerAlgorithm: "AES256",
  SSECustomerKey: customerKey.toString("base64"),
  SSECustomerKeyMD5: hash("md5", customerKey, "base64"),
};
const large = sample(400_000, 1);
const parts = [sample(5 * mebibyte, 2), large];
/** `admin` takes the snapshots, so that they are news to the gateway's own client. */
let cluster, admin, gateway, client;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  admin = await cluster.client();
  const key = await admin.keys.create("app", { allow: ["all:*"] });
  gateway = await startInProcessGateway(await cluster.client({ keepEncryption: false }), {
    trustedProxies: ["127.0.0.1"],
    kms: { kind: "local", keys: { text: { reveal: () => `main:${"07".repeat(32)}` } } },
  });
  client = changing(gateway.client(key, { maxAttempts: 3 }), ({ headers }) => (headers["x-forwarded-proto"] = "https"));
});

afterAll(async () => {
  await gateway?.close();
  await cluster?.close();
});

const inBucket =
  (Bucket) =>
  (operation, input = {}) =>
    send(client, operation, { Bucket, ...input });
const bytesOf = async (s3, Key, input = {}) => (await s3("GetObject", { Key, ...input })).Body.transformToByteArray();
const textOf = async (s3, Key, input = {}) => Buffer.from(await bytesOf(s3, Key, input)).toString();
const listingOf = async (s3) => (await s3("ListObjectsV2")).Contents ?? [];
const etagsOf = async (s3) => (await listingOf(s3)).map(({ Key, ETag }) => `${Key} ${ETag}`);

async function putInParts(s3, Key, inputs) {
  const { UploadId } = await s3("CreateMultipartUpload", { Key });
  const Parts = [];
  for (const input of inputs) {
    const PartNumber = Parts.length + 1;
    const answer = await s3(input.Body ? "UploadPart" : "UploadPartCopy", { Key, UploadId, PartNumber, ...input });
    Parts.push({ PartNumber, ETag: (answer.CopyPartResult ?? answer).ETag });
  }
  return s3("CompleteMultipartUpload", { Key, UploadId, MultipartUpload: { Parts } });
}

async function expectFirstFiles(s3) {
  expect(await textOf(s3, "dir/small")).toBe("old");
  expect(same(await bytesOf(s3, "parts"), Buffer.concat(parts))).toBe("same");
  expect(same(await bytesOf(s3, "parts", { PartNumber: 2 }), large)).toBe("same");
  expect(same(await bytesOf(s3, "sse-s3", { Range: "bytes=-300000" }), large.subarray(-300_000))).toBe("same");
  expect(same(await bytesOf(s3, "sse-c", customer), large)).toBe("same");
  expect((await s3("GetObjectTagging", { Key: "dir/small" })).TagSet).toEqual([{ Key: "age", Value: "old" }]);
}

describe("a snapshot of a versioned bucket", () => {
  const bucket = "docs";
  const [live, then] = [inBucket(bucket), inBucket(`${bucket}--then`)];
  let listing;

  beforeAll(async () => {
    await admin.buckets.create(bucket, { versioning: "enabled" });
    await live("PutObject", { Key: "dir/small", Body: "old", Tagging: "age=old" });
    await live("PutObject", { Key: "sse-s3", Body: large, ServerSideEncryption: "AES256" });
    await live("PutObject", { Key: "sse-c", Body: large, ...customer });
    const { VersionId } = await putInParts(
      live,
      "parts",
      parts.map((Body) => ({ Body })),
    );
    listing = await listingOf(live);
    await admin.snapshots.create(bucket, { name: "then" });
    await live("DeleteObjectTagging", { Key: "dir/small" });
    await live("DeleteObject", { Key: "parts", VersionId });
    await live("DeleteObject", { Key: "sse-c" });
    for (const Key of ["dir/small", "sse-s3", "added"]) await live("PutObject", { Key, Body: "new" });
  });

  test("shows the objects as they were", async () => {
    await expectFirstFiles(then);
    expect(await listingOf(then)).toEqual(listing);
    const page = await then("ListObjects", { Delimiter: "/", MaxKeys: 2 });
    expect(page).toMatchObject({ CommonPrefixes: [{ Prefix: "dir/" }], NextMarker: "parts" });
    const { Versions } = await then("ListObjectVersions");
    for (const { VersionId } of [Versions[0], await then("HeadObject", { Key: "dir/small" })])
      expect(await textOf(then, "dir/small", { VersionId })).toBe("old");
    await expect(textOf(then, "dir/small", { VersionId: "999" })).rejects.toMatchObject({ name: "NoSuchVersion" });
    await expect(textOf(then, "added")).rejects.toMatchObject({ name: "NoSuchKey" });
    await expect(textOf(then, "sse-c")).rejects.toMatchObject({ name: "InvalidRequest" });
  });

  test("is a bucket without settings or uploads", async () => {
    await live("CreateMultipartUpload", { Key: "open" });
    await live("PutBucketTagging", { Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });
    for (const operation of ["HeadBucket", "GetBucketLocation", "GetBucketAcl"]) await then(operation);
    expect((await then("GetBucketVersioning")).Status).toBeUndefined();
    expect((await then("ListMultipartUploads")).Uploads).toBeUndefined();
    await expect(then("GetBucketTagging")).rejects.toMatchObject({ name: "NoSuchTagSet" });
    await expect(then("GetBucketReplication")).rejects.toThrow("configuration was not found");
  });

  test("is a source of copies", async () => {
    await live("CopyObject", { Key: "copy", CopySource: `${bucket}--then/dir/small` });
    expect(await textOf(live, "copy")).toBe("old");
    await putInParts(live, "copy", [{ CopySource: `${bucket}--then/sse-s3` }]);
    expect(same(await bytesOf(live, "copy"), large)).toBe("same");
  });

  test("is restored without the loss of a concurrent write, and that can be undone", async () => {
    const before = await etagsOf(live);
    const onUndo = () => live("PutObject", { Key: "sse-s3", Body: "meanwhile" });
    expect(await admin.snapshots.restore(bucket, "then", { onUndo })).toMatchObject({ restored: 3, skipped: 1 });
    expect(await textOf(live, "sse-s3")).toBe("meanwhile");
    await admin.snapshots.restore(bucket, "then");
    expect(await etagsOf(live)).toEqual(await etagsOf(then));
    await expectFirstFiles(live);
    await admin.snapshots.restore(bucket, "undo1-then");
    expect(await etagsOf(live)).toEqual(before);
  });
});

test.each([
  ["PutObject", { Key: "a", Body: "a" }],
  ["CopyObject", { Key: "a", CopySource: "docs/added" }],
  ["CreateMultipartUpload", { Key: "a" }],
  ["DeleteObject", { Key: "parts" }],
  ["DeleteObjects", { Delete: { Objects: [{ Key: "parts" }] } }],
  ["DeleteObjectTagging", { Key: "parts" }],
  ["PutBucketVersioning", { VersioningConfiguration: { Status: "Enabled" } }],
  ["CreateBucket", {}],
  ["DeleteBucket", {}],
])("a snapshot refuses %s", async (operation, input) => {
  const refusal = { name: "AccessDenied", message: expect.stringContaining("read-only") };
  await expect(inBucket("docs--then")(operation, input)).rejects.toMatchObject(refusal);
});

test("a name that no snapshot has is free for a real bucket", async () => {
  const s3 = inBucket("docs--real");
  await expect(listingOf(s3)).rejects.toMatchObject({ name: "NoSuchBucket" });
  await s3("CreateBucket");
  await s3("PutObject", { Key: "a", Body: "real" });
  await expect(admin.snapshots.create("docs", { name: "real" })).rejects.toMatchObject({
    code: "precondition_failed",
  });
  expect(await textOf(s3, "a")).toBe("real");
});

test("a bucket without versioning goes on as one, with a snapshot between any two writes", async () => {
  const [s3, Key] = [inBucket("plain"), "log"];
  await s3("CreateBucket");
  const etag = async () => (await s3("HeadObject", { Key })).ETag;
  const long = "x".repeat(400_000);
  const steps = [
    ["a", () => s3("PutObject", { Key, Body: "a", IfNoneMatch: "*" })],
    ["b", async () => s3("PutObject", { Key, Body: "b", IfMatch: await etag() })],
    ["bc", () => s3("PutObject", { Key, Body: "c", WriteOffsetBytes: 1 })],
    ["NoSuchKey", async () => s3("DeleteObject", { Key, IfMatch: await etag() })],
    ["d", () => s3("PutObject", { Key, Body: "d", IfNoneMatch: "*" })],
    [long, () => putInParts(s3, Key, [{ Body: long }])],
    [`${long}e`, async () => (await admin.append("plain/log", "e")).file],
    [`${long}e`, () => s3("CopyObject", { Key, CopySource: "plain/log", MetadataDirective: "REPLACE" })],
    ["NoSuchKey", () => s3("DeleteObject", { Key, VersionId: "null" })],
    ["f", async () => (await admin.put("plain/log", "f", { ifAbsent: true })).file],
    ["NoSuchKey", () => admin.delete("plain/log")],
  ];
  for (const [at, [content, write]] of steps.entries()) {
    const { VersionId, DeleteMarker, versionId, deleteMarker } = await write();
    expect([at, VersionId, DeleteMarker, versionId, deleteMarker].filter(Boolean)).toEqual(at ? [at] : []);
    await admin.snapshots.create("plain", { name: `s${at}` });
    const ids = [];
    for await (const version of admin.versions("plain")) ids.push(version.versionId);
    expect(ids).toEqual(content === "NoSuchKey" ? [] : ["null"]);
    const { $response, ...found } = await s3("HeadObject", { Key }).catch((error) => ({ $response: error.$response }));
    expect(found.VersionId ?? $response?.headers["x-amz-delete-marker"]).toBeUndefined();
    await expect(s3("PutObject", { Key, Body: "no", IfMatch: '"other"' })).rejects.toThrow();
  }
  expect((await s3("GetBucketVersioning")).Status).toBeUndefined();
  await expect(s3("DeleteBucket")).rejects.toMatchObject({ name: "BucketNotEmpty" });
  for (const [at, [content]] of steps.entries()) {
    expect(await textOf(inBucket(`plain--s${at}`), Key).catch(({ name }) => name)).toBe(content);
    await admin.snapshots.delete("plain", `s${at}`);
  }
  await s3("DeleteBucket");
});

test("a restored bucket outlives its snapshots", async () => {
  await admin.snapshots.restore("docs", "then");
  for (const { name } of await admin.snapshots.list("docs")) await admin.snapshots.delete("docs", name);
  await expectFirstFiles(inBucket("docs"));
});
