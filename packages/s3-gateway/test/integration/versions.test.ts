/** Tests object versions and locks through a gateway in this process. */
import { hash, randomBytes } from "node:crypto";
import { Readable } from "node:stream";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";
import { changing } from "../support/changed-requests.js";

const rules = {
  officer: ["all,bypass:*"],
  admin: ["all:*"],
  minio: ["all:*"],
  app: ["read,write,delete,list:*"],
  guest: ["read:files"],
};
const clients = {};
let cluster, fs, gateway;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  fs = await cluster.client();
  const pairs = [];
  for (const [name, allow] of Object.entries(rules)) pairs.push(await fs.keys.create(name, { allow }));
  gateway = await startInProcessGateway(fs, { publicAcls: "honor" });
  for (const pair of pairs) clients[pair.name] = gateway.client(pair);
  await fs.buckets.create("docs", { versioning: "enabled" });
  await fs.buckets.create("vault", { objectLock: {} });
});

afterAll(async () => {
  await gateway.close();
  await cluster.close();
});

const s3 = (operation, input, key = "admin") => send(clients[key], operation, input);
const put = async (object, Body, more = {}) => (await s3("PutObject", { ...object, Body, ...more })).VersionId;
const text = async (object, VersionId) => (await s3("GetObject", { ...object, VersionId })).Body.transformToString();
const anonymous = async (path, init) => (await fetch(`${gateway.url}/${path}`, init)).status;
const denied = { name: "AccessDenied" };

/** The status and headers of a request that fails. */
const failure = (operation, input) =>
  s3(operation, input).then(
    () => "no failure",
    ({ $response: { statusCode, headers } }) => ({ status: statusCode, ...headers }),
  );

async function history({ Bucket, Key }) {
  const { Versions = [], DeleteMarkers = [] } = await s3("ListObjectVersions", { Bucket, Prefix: Key });
  const idsOf = (entries) => entries.map(({ VersionId }) => VersionId);
  return { versions: idsOf(Versions), markers: idsOf(DeleteMarkers) };
}

async function startUpload(object, more = {}) {
  const { UploadId } = await s3("CreateMultipartUpload", { ...object, ...more });
  const { ETag } = await s3("UploadPart", { ...object, UploadId, PartNumber: 1, Body: "in parts" });
  return { ...object, UploadId, MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] } };
}

describe("in a versioned bucket", () => {
  test("a large part gets a SHA-256 if it is the first, or for a signature or a checksum, and else its own etag", async () => {
    const object = { Bucket: "docs", Key: "hashed" };
    const content = randomBytes(200_000);
    const unsigned = () => ({ Body: Readable.from([content]), ContentLength: content.length });
    const etagAfter = async (part, PartNumber = 2) => {
      const { UploadId } = await s3("CreateMultipartUpload", object);
      const { ETag } = await s3("UploadPart", { ...object, UploadId, PartNumber, ...part });
      expect(ETag).toBe(`"${hash("md5", content)}"`);
      await s3("CompleteMultipartUpload", {
        ...object,
        UploadId,
        MultipartUpload: { Parts: [{ PartNumber, ETag }] },
      });
      const read = await fs.get("docs/hashed");
      expect(content.equals(read.content)).toBe(true);
      return read.file.etag;
    };

    expect(await etagAfter({ Body: content })).toBe(hash("sha256", content));
    expect(await etagAfter({ ...unsigned(), ChecksumAlgorithm: "SHA256" })).toBe(hash("sha256", content));
    expect(await etagAfter(unsigned(), 1)).toBe(hash("sha256", content));
    const etag = await etagAfter(unsigned());
    expect(etag).toMatch(/^0{16}[0-9a-f]{48}$/);
    expect(await etagAfter(unsigned())).not.toBe(etag);
  });

  test("a delete adds a marker, and deleting the marker brings the object back", async () => {
    const object = { Bucket: "docs", Key: "marked" };
    const first = await put(object, "one");
    const second = await put(object, "two");
    const { VersionId: marker, DeleteMarker } = await s3("DeleteObject", object);

    expect(DeleteMarker).toBe(true);
    expect(await history(object)).toEqual({ versions: [second, first], markers: [marker] });
    const named = { "x-amz-delete-marker": "true", "x-amz-version-id": marker };
    expect(await failure("HeadObject", object)).toMatchObject({ status: 404, ...named });
    expect(await failure("GetObject", { ...object, VersionId: marker })).toMatchObject({ status: 405, ...named });
    expect(await text({ ...object, Range: "bytes=-2" }, first)).toBe("ne");
    for (const id of ["999999", "of-another-store"]) {
      await expect(text(object, id)).rejects.toMatchObject({ name: "NoSuchVersion" });
    }

    expect(await s3("DeleteObject", { ...object, VersionId: marker })).toMatchObject({ DeleteMarker: true });
    expect(await s3("HeadObject", object)).toMatchObject({ VersionId: second });
    expect(await s3("DeleteObject", { ...object, VersionId: marker })).toMatchObject({ VersionId: marker });
  });

  test("conditions treat a marker as no object, and apply to the version that a delete names", async () => {
    const object = { Bucket: "docs", Key: "conditional" };
    const { VersionId, ETag } = await s3("PutObject", { ...object, Body: "one" });
    await s3("DeleteObject", object);

    await expect(put(object, "two", { IfMatch: ETag })).rejects.toMatchObject({ name: "NoSuchKey" });
    const second = await put(object, "two", { IfNoneMatch: "*" });
    expect(await failure("DeleteObject", { ...object, VersionId: second, IfMatch: ETag })).toMatchObject({
      status: 412,
    });
    await s3("DeleteObject", { ...object, VersionId, IfMatch: ETag });
    expect((await history(object)).versions).toEqual([second]);
  });

  test("tags and ACLs change a version in place, and a copy onto the object adds one", async () => {
    const object = { Bucket: "docs", Key: "amended" };
    const first = await put(object, "one");
    const second = await put(object, "two");
    const TagSet = [{ Key: "a", Value: "b" }];
    await s3("PutObjectTagging", { ...object, VersionId: first, Tagging: { TagSet } });
    await s3("PutObjectAcl", { ...object, ACL: "public-read" });

    expect(await s3("GetObjectTagging", { ...object, VersionId: first })).toMatchObject({ VersionId: first, TagSet });
    expect(await s3("GetObjectTagging", object)).toMatchObject({ VersionId: second, TagSet: [] });
    const renamed = await s3("CopyObject", { ...object, CopySource: "docs/amended", MetadataDirective: "REPLACE" });
    const restored = await s3("CopyObject", { ...object, CopySource: `docs/amended?versionId=${String(first)}` });
    expect([renamed.CopySourceVersionId, restored.CopySourceVersionId]).toEqual([second, first]);
    expect((await history(object)).versions).toEqual([restored.VersionId, renamed.VersionId, second, first]);
    expect(await text(object)).toBe("one");
  });

  test("the tags and the ACL of an older version can change at the same moment", async () => {
    const object = { Bucket: "docs", Key: "raced" };
    const older = { ...object, VersionId: await put(object, "one") };
    await put(object, "two");
    await Promise.all([
      s3("PutObjectTagging", { ...older, Tagging: { TagSet: [{ Key: "a", Value: "b" }] } }),
      s3("PutObjectAcl", { ...older, ACL: "public-read" }),
    ]);
    expect((await s3("GetObjectTagging", older)).TagSet).toHaveLength(1);
    expect((await s3("GetObjectAcl", older)).Grants).toHaveLength(2);
  });

  test("the id that a version had in another store names the source of a copy, encoded or not", async () => {
    const versionId = "from+another/store=";
    await fs.put("docs/imported", "old", { origin: { versionId, modifiedAt: new Date(0) } });
    await fs.put("docs/imported", "new");
    for (const id of [versionId, encodeURIComponent(versionId)]) {
      const copy = { Bucket: "docs", Key: "copied", CopySource: `docs/imported?versionId=${id}` };
      expect(await s3("CopyObject", copy)).toMatchObject({ CopySourceVersionId: versionId });
    }
  });

  test("a repeated CompleteMultipartUpload names the same version, even after an overwrite", async () => {
    const object = { Bucket: "docs", Key: "completed" };
    const completion = await startUpload(object);
    const { VersionId } = await s3("CompleteMultipartUpload", completion);

    expect(await s3("CompleteMultipartUpload", completion)).toMatchObject({ VersionId });
    const later = await put(object, "later");
    expect(await s3("CompleteMultipartUpload", completion)).toMatchObject({ VersionId });
    expect((await history(object)).versions).toEqual([later, VersionId]);
  });

  test("a client can delete each page of a listing before it requests the next", async () => {
    const Bucket = "paged";
    const object = { Bucket, Key: "a" };
    await s3("CreateBucket", { Bucket });
    await s3("PutBucketVersioning", { Bucket, VersioningConfiguration: { Status: "Enabled" } });
    const first = await put(object, "one");
    await s3("PutBucketVersioning", { Bucket, VersioningConfiguration: { Status: "Suspended" } });
    expect([await put(object, "two"), await put(object, "three")]).toEqual([undefined, undefined]);

    const seen = [];
    for (let page = { IsTruncated: true }; page.IsTruncated;) {
      const position = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
      page = await s3("ListObjectVersions", { Bucket, MaxKeys: 1, ...position });
      const Objects = page.Versions.map(({ Key, VersionId }) => ({ Key, VersionId }));
      seen.push(...(await s3("DeleteObjects", { Bucket, Delete: { Objects } })).Deleted);
    }
    expect(seen.map(({ VersionId }) => VersionId)).toEqual(["null", first]);
    await s3("DeleteBucket", { Bucket });
  });

  test("a listing with a delimiter names each prefix once, wherever its pages end", async () => {
    for (const path of ["a", "a", "b/", "b/", "b/c", "d"]) await fs.put(`docs/tree/${path}`, "x");
    const seen = [];
    for (let page = { IsTruncated: true }; page.IsTruncated && seen.length < 10;) {
      const position = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
      page = await s3("ListObjectVersions", {
        Bucket: "docs",
        Prefix: "tree/",
        Delimiter: "/",
        MaxKeys: 1,
        ...position,
      });
      seen.push(page.Versions?.[0].Key ?? page.CommonPrefixes[0].Prefix);
    }
    expect(seen).toEqual(["tree/a", "tree/a", "tree/b/", "tree/d"]);
  });

  test("one request deletes many versions of a key, also from a client that sends no invocation id", async () => {
    const object = { Bucket: "docs", Key: "many" };
    const Objects = [];
    // More versions than a DataNode queues for one file.
    while (Objects.length < 70)
      Objects.unshift({ Key: "many", VersionId: (await fs.put("docs/many", "x")).file.versionId });
    changing(clients.minio, ({ headers }) => delete headers["amz-sdk-invocation-id"]);

    expect(await s3("DeleteObjects", { Bucket: "docs", Delete: { Objects } }, "minio")).toMatchObject({
      Deleted: Objects,
    });
    expect(await history(object)).toEqual({ versions: [], markers: [] });
  });

  test("deleting a version needs the `purge` right", async () => {
    const object = { Bucket: "docs", Key: "kept" };
    const VersionId = await put(object, "one");
    await expect(s3("DeleteObject", { ...object, VersionId }, "app")).rejects.toMatchObject(denied);
    const Objects = [{ Key: "kept", VersionId }, { Key: "kept" }];
    expect(await s3("DeleteObjects", { Bucket: "docs", Delete: { Objects } }, "app")).toMatchObject({
      Errors: [{ VersionId, Code: "AccessDenied" }],
      Deleted: [{ DeleteMarker: true, DeleteMarkerVersionId: expect.any(String) }],
    });
    expect(await text(object, VersionId)).toBe("one");
  });

  test("policies and ACLs grant access only to current versions", async () => {
    const Bucket = "public";
    const object = { Bucket, Key: "a" };
    await s3("CreateBucket", { Bucket, ObjectLockEnabledForBucket: true });
    const Action = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:ListBucket"];
    const Statement = {
      Effect: "Allow",
      Principal: "*",
      Action,
      Resource: ["arn:aws:s3:::public", "arn:aws:s3:::public/*"],
    };
    await s3("PutBucketPolicy", { Bucket, Policy: JSON.stringify({ Statement }) });
    const id = String(await put(object, "withdrawn", { ACL: "public-read" }));
    await put(object, "current");

    expect(await anonymous("public/a")).toBe(200);
    const refused = [
      anonymous(`public/a?versionId=${id}`),
      anonymous(`public/a?versionId=${id}`, { method: "DELETE" }),
      anonymous("public?versions"),
      anonymous("public/b", { method: "PUT", headers: { "x-amz-copy-source": `public/a?versionId=${id}` } }),
      anonymous("public/b", { method: "PUT", headers: { "x-amz-object-lock-legal-hold": "ON" } }),
    ];
    expect(await Promise.all(refused)).toEqual([403, 403, 403, 403, 403]);
    await expect(s3("GetObject", { ...object, VersionId: id }, "guest")).rejects.toMatchObject(denied);
  });
});

test("if versioning was never enabled, deleting the null version needs only the `delete` right", async () => {
  const object = { Bucket: "files", Key: "plain" };
  expect(await put(object, "one")).toBeUndefined();
  await s3("DeleteObject", { ...object, VersionId: "null" }, "app");
  expect(await history(object)).toEqual({ versions: [], markers: [] });
});

describe("in a bucket with Object Lock", () => {
  const until = new Date("2101-01-01");
  const retained = (ObjectLockMode) => ({ ObjectLockMode, ObjectLockRetainUntilDate: until });

  test("uploads and copies store the requested lock", async () => {
    const object = { Bucket: "vault", Key: "stored" };
    const lock = { ...retained("COMPLIANCE"), ObjectLockLegalHoldStatus: "ON" };
    const ids = [
      await put(object, "one", lock),
      (await s3("CompleteMultipartUpload", await startUpload(object, lock))).VersionId,
      (await s3("CopyObject", { ...object, CopySource: "vault/stored", ...lock })).VersionId,
    ];
    for (const VersionId of ids) expect(await s3("HeadObject", { ...object, VersionId })).toMatchObject(lock);
    await s3("CopyObject", { ...object, CopySource: "vault/stored", MetadataDirective: "REPLACE" });
    await expect(s3("GetObjectRetention", object)).rejects.toMatchObject({ name: "NoSuchObjectLockConfiguration" });
  });

  test.each([
    ["a mode without a date", { ObjectLockMode: "GOVERNANCE" }, "InvalidArgument"],
    ["a date in the past", { ...retained("GOVERNANCE"), ObjectLockRetainUntilDate: new Date(0) }, "InvalidArgument"],
    ["a lock on an append", { ...retained("GOVERNANCE"), WriteOffsetBytes: 0 }, "NotImplemented"],
    ["a lock in another bucket", { ...retained("GOVERNANCE"), Bucket: "docs" }, "InvalidRequest"],
  ])("%s is refused", async (_, input, name) => {
    await expect(put({ Bucket: "vault", Key: "refused" }, "one", input)).rejects.toMatchObject({ name });
  });

  test("governance mode can be overridden on request with the `bypass` right, and compliance mode never", async () => {
    const object = { Bucket: "vault", Key: "retained" };
    const governed = { ...object, VersionId: await put(object, "one", retained("GOVERNANCE")) };
    const compliant = { ...object, VersionId: await put(object, "two", retained("COMPLIANCE")) };
    const bypass = { BypassGovernanceRetention: true };

    for (const [operation, input] of Object.entries({ DeleteObject: {}, PutObjectRetention: { Retention: {} } })) {
      await expect(s3(operation, { ...governed, ...input, ...bypass }, "admin")).rejects.toMatchObject(denied);
      await expect(s3(operation, { ...governed, ...input }, "officer")).rejects.toMatchObject(denied);
      await expect(s3(operation, { ...compliant, ...input, ...bypass }, "officer")).rejects.toMatchObject(denied);
    }
    const Retention = { Mode: "COMPLIANCE", RetainUntilDate: new Date("2102-01-01") };
    await s3("PutObjectRetention", { ...compliant, Retention }, "app");
    expect(await s3("GetObjectRetention", object)).toMatchObject({ Retention });
    await s3("DeleteObject", { ...governed, ...bypass }, "officer");
    expect((await history(object)).versions).toEqual([compliant.VersionId]);
  });

  test("a legal hold lasts until a key with the `purge` right lifts it", async () => {
    const object = { Bucket: "vault", Key: "held" };
    const version = { ...object, VersionId: await put(object, "one") };
    const hold = (Status, key) => s3("PutObjectLegalHold", { ...version, LegalHold: { Status } }, key);
    await hold("ON", "app");

    await expect(hold("OFF", "app")).rejects.toMatchObject(denied);
    await expect(s3("DeleteObject", version)).rejects.toMatchObject(denied);
    expect(await s3("GetObjectLegalHold", object)).toMatchObject({ LegalHold: { Status: "ON" } });
    await hold("OFF", "admin");
    await s3("DeleteObject", version);
  });
});

test("a locked version keeps its metadata and its ETag, but can be tagged", async () => {
  const held = { Bucket: "vault", Body: "x", Metadata: { owner: "ada" }, ObjectLockLegalHoldStatus: "ON" };
  await s3("PutObject", { ...held, Key: "by-s3" });
  await fs.put("vault/by-sdk", "x", { attributes: { owner: "ada" }, lock: { legalHold: true } });
  for (const Key of ["by-s3", "by-sdk"]) {
    const object = { Bucket: "vault", Key };
    const { ETag, Metadata, VersionId: versionId } = await s3("HeadObject", object);
    await expect(fs.setAttributes(`vault/${Key}`, {}, { versionId })).rejects.toThrow("only its tags and its ACL");
    await s3("PutObjectTagging", { ...object, Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });
    await s3("PutObjectAcl", { ...object, ACL: "public-read" });
    expect(await s3("HeadObject", object)).toMatchObject({ ETag, Metadata, VersionId: versionId });
  }
});

test("a retention of more than 100 years is refused", async () => {
  const years = (count) => ({ mode: "compliance", until: new Date(Date.now() + count * 365 * 86_400_000) });
  await fs.put("vault/long", "x", { lock: { retention: years(100) } });
  await expect(fs.put("vault/long", "x", { lock: { retention: years(101) } })).rejects.toThrow("at most 100 years");
  await expect(fs.lock("vault/long", { retention: years(56_000) })).rejects.toThrow("at most 100 years");
  const lock = { ObjectLockMode: "COMPLIANCE", ObjectLockRetainUntilDate: years(101).until };
  const upload = s3("CreateMultipartUpload", { Bucket: "vault", Key: "long", ...lock });
  await expect(upload).rejects.toMatchObject({ name: "InvalidArgument" });
});
