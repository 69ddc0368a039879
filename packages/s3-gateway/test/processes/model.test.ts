/**
 * Tests every operation, header and query parameter in the AWS SDK's model. Each must either be listed here, with an
 * effect that shows that it is honored, or be answered with 501 and change nothing. Additions in a newer SDK are
 * covered automatically.
 */
import { createHash } from "node:crypto";
import { text } from "node:stream/consumers";
import { Readable } from "node:stream";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { ChecksumAlgorithm, type S3Client } from "@aws-sdk/client-s3";
import { modelOperations, type Output, send } from "@quorumfs/test-support/s3";
import { changing } from "../support/changed-requests.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "model";
const content = "0123456789";
const ETag = `"${createHash("md5").update(content).digest("hex")}"`;
const past = new Date("2001-01-01");
const future = new Date("2101-01-01");
const clientOptions = { maxAttempts: 1, disableHostPrefix: true, requestChecksumCalculation: "WHEN_REQUIRED" } as const;

let cluster: GatewayCluster;
let client: S3Client;
/** Each adds something that a later release of S3 might. */
let laterClients: S3Client[];

beforeAll(async () => {
  cluster = await startGatewayCluster();
  client = cluster.s3Client(clientOptions);
  laterClients = [
    ({ query }) => (query.futureThing = ""),
    ({ query }) => (query["x-id"] = "Future"),
    ({ headers }) => (headers["x-amz-future"] = "1"),
  ].map((addition) => changing(cluster.s3Client(clientOptions), addition));
  await send(client, "CreateBucket", { Bucket });
  await send(client, "CreateBucket", { Bucket: "configured", ObjectLockEnabledForBucket: true });
  await send(client, "PutObject", { Bucket, Key: "source", Body: content, Tagging: "from=source" });
  for (const Key of ["list/a", "list/b/1", "list/c d"]) {
    await send(client, "PutObject", { Bucket, Key, Body: content });
    await send(client, "CreateMultipartUpload", { Bucket, Key });
  }
});

afterAll(() => cluster[Symbol.asyncDispose]());

/** The supported operations, with the inputs that a minimal request needs besides bucket, key and upload. */
const supported: Record<string, object> = {
  AbortMultipartUpload: {},
  CompleteMultipartUpload: { MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] } },
  CopyObject: { CopySource: `${Bucket}/source` },
  CreateBucket: {},
  CreateMultipartUpload: {},
  DeleteBucket: { Bucket: "disposable" },
  DeleteObject: {},
  DeleteObjects: { Delete: { Objects: [{ Key: "absent" }] } },
  DeleteObjectTagging: {},
  GetBucketAcl: {},
  GetBucketLocation: {},
  GetBucketNotificationConfiguration: {},
  GetBucketPolicyStatus: {},
  GetBucketRequestPayment: {},
  GetBucketVersioning: {},
  GetObject: {},
  GetObjectAcl: {},
  GetObjectAttributes: { ObjectAttributes: ["ObjectParts"] },
  GetObjectTagging: {},
  HeadBucket: {},
  HeadObject: {},
  ListBuckets: {},
  ListMultipartUploads: { Prefix: "list/" },
  ListObjects: { Prefix: "list/" },
  ListObjectsV2: { Prefix: "list/" },
  ListObjectVersions: { Prefix: "list/" },
  ListParts: {},
  PutBucketAcl: { ACL: "private" },
  PutBucketCors: {
    Bucket: "configured",
    CORSConfiguration: { CORSRules: [{ AllowedOrigins: ["*"], AllowedMethods: ["GET"] }] },
  },
  PutBucketLifecycleConfiguration: {
    Bucket: "configured",
    LifecycleConfiguration: { Rules: [{ Status: "Enabled", Filter: {}, Expiration: { Days: 1 } }] },
  },
  PutBucketNotificationConfiguration: { Bucket: "configured", NotificationConfiguration: {} },
  PutBucketPolicy: {
    Bucket: "configured",
    Policy: JSON.stringify({
      Statement: { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::configured/*" },
    }),
  },
  PutBucketTagging: { Bucket: "configured", Tagging: { TagSet: [] } },
  PutBucketVersioning: { Bucket: "configured", VersioningConfiguration: { Status: "Enabled" } },
  PutBucketWebsite: { Bucket: "configured", WebsiteConfiguration: { IndexDocument: { Suffix: "index.html" } } },
  PutObjectLockConfiguration: { Bucket: "configured", ObjectLockConfiguration: { ObjectLockEnabled: "Enabled" } },
  PutPublicAccessBlock: { Bucket: "configured", PublicAccessBlockConfiguration: {} },
  PutObject: { Body: "abc" },
  PutObjectAcl: { ACL: "private" },
  PutObjectTagging: { Tagging: { TagSet: [] } },
  UploadPart: { PartNumber: 1, Body: "abc" },
  UploadPartCopy: { PartNumber: 1, CopySource: `${Bucket}/source` },
};

/** The test's bucket has none of these configurations: a read returns 404 and a delete returns 204. */
const absentConfiguration =
  /^(Get|Delete)(Bucket(Cors|Encryption|Lifecycle(Configuration)?|OwnershipControls|Policy|Replication|Tagging|Website)|PublicAccessBlock|ObjectLockConfiguration)$/;

/** These operations need Object Lock or encrypting DataNodes, and are tested on clusters that have them. */
const unavailable: Record<string, object> = {
  GetObjectLegalHold: {},
  GetObjectRetention: {},
  PutObjectLegalHold: {},
  PutObjectRetention: {},
  PutBucketEncryption: {
    ServerSideEncryptionConfiguration: { Rules: [{ ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "AES256" } }] },
  },
};

/** A value and its expected effect: an error name, or parts of the response and of the resulting object. */
interface Effect {
  readonly value: unknown;
  readonly with?: object;
  readonly error?: string;
  readonly answer?: object;
  readonly object?: object;
}

const fails = (value: unknown, error: string): Effect => ({ value, error });
const answers = (value: unknown, answer: object): Effect => ({ value, answer });
/** A value that requests the gateway's default behavior. */
const holds = (value: unknown): Effect => ({ value });
const stores = (name: string, value: unknown, object = { [name]: value }): [string, Effect] => [
  name,
  { value, with: { MetadataDirective: "REPLACE" }, object },
];
const listed = (...Keys: string[]) => Keys.map((Key) => ({ Key }));
const standardHeaders = ["CacheControl", "ContentDisposition", "ContentEncoding", "ContentLanguage", "ContentType"];
const sha256 = (of: string) => createHash("sha256").update(of).digest("base64");

/** Keyed by `Operation.Member`, or else by `Member`. */
const effects: Record<string, Effect> = {
  ...Object.fromEntries<Effect>([
    ...standardHeaders.map((name) => stores(name, "a/b")),
    ...standardHeaders.map((name): [string, Effect] => [`Response${name}`, answers("a/b", { [name]: "a/b" })]),
    stores("Expires", future, { ExpiresString: future.toUTCString() }),
    stores("WebsiteRedirectLocation", "/elsewhere"),
    stores("Metadata", { owner: "ann" }),
    ...Object.values(ChecksumAlgorithm).flatMap((name): [string, Effect][] => [
      [`Checksum${name}`, fails("AAAAAQ==", "BadDigest")],
      [`CompleteMultipartUpload.Checksum${name}`, fails("AAAAAQ==", "BadDigest")],
    ]),
  ]),
  ResponseExpires: answers(future, { ExpiresString: expect.stringContaining("2101") }),
  Tagging: { value: "a=b&c=d", with: { TaggingDirective: "REPLACE" }, object: { TagCount: 2 } },
  TaggingDirective: { value: "COPY", with: { Tagging: "a=b&c=d" }, object: { TagCount: 1 } },
  MetadataDirective: { value: "COPY", with: { ContentLanguage: "de" }, object: { body: content, Metadata: {} } },
  WriteOffsetBytes: { value: 10, object: { body: `${content}abc` } },
  ContentLength: { value: 3 },
  ContentMD5: fails(createHash("md5").update("other").digest("base64"), "BadDigest"),
  ChecksumAlgorithm: holds("SHA256"),
  "PutObject.ChecksumAlgorithm": { value: "SHA256", object: { ChecksumSHA256: sha256("abc") } },
  "CopyObject.ChecksumAlgorithm": { value: "SHA256", object: { ChecksumSHA256: sha256(content) } },
  "CreateMultipartUpload.ChecksumAlgorithm": answers("SHA512", { ChecksumAlgorithm: "SHA512" }),
  ChecksumType: { ...answers("FULL_OBJECT", { ChecksumType: "FULL_OBJECT" }), with: { ChecksumAlgorithm: "CRC32" } },
  "CompleteMultipartUpload.ChecksumType": fails("FULL_OBJECT", "InvalidRequest"),
  ChecksumMode: answers("ENABLED", { ChecksumSHA256: sha256(content) }),
  MpuObjectSize: fails(11, "InvalidRequest"),

  IfMatch: fails('"other"', "412"),
  IfNoneMatch: fails("*", "412"),
  "GetObject.IfNoneMatch": fails(ETag, "304"),
  "HeadObject.IfNoneMatch": fails(ETag, "304"),
  IfModifiedSince: fails(future, "304"),
  IfUnmodifiedSince: fails(past, "412"),
  IfMatchLastModifiedTime: fails(past, "412"),
  IfMatchSize: fails(11, "412"),
  CopySource: fails(`${Bucket}/absent`, "NoSuchKey"),
  CopySourceIfMatch: fails('"other"', "412"),
  CopySourceIfNoneMatch: fails(ETag, "412"),
  CopySourceIfModifiedSince: fails(future, "412"),
  CopySourceIfUnmodifiedSince: fails(past, "412"),
  CopySourceRange: fails("bytes=5-10", "InvalidRange"),
  Range: answers("bytes=1-2", { ContentLength: 2 }),
  VersionId: fails("other", "404"),
  UploadId: fails("0".repeat(32), "NoSuchUpload"),
  PartNumber: fails(10_001, "400"),
  ObjectAttributes: answers(["ObjectSize"], { ObjectSize: 10 }),
  "GetObjectAttributes.MaxParts": answers(7, { ObjectParts: { MaxParts: 7 } }),
  "GetObjectAttributes.PartNumberMarker": answers("1", { ObjectParts: { PartNumberMarker: "1" } }),

  Prefix: answers("list/c", { Contents: listed("list/c d") }),
  "ListObjectVersions.Prefix": answers("list/c", { Versions: listed("list/c d") }),
  "ListMultipartUploads.Prefix": answers("list/c", { Uploads: listed("list/c d") }),
  "ListBuckets.Prefix": answers("mod", { Buckets: [{ Name: Bucket }] }),
  Delimiter: answers("/", { CommonPrefixes: [{ Prefix: "list/b/" }] }),
  EncodingType: { ...answers("url", { Delimiter: "%20" }), with: { Delimiter: " " } },
  Marker: answers("list/c", { Contents: listed("list/c d") }),
  StartAfter: answers("list/c", { Contents: listed("list/c d") }),
  ContinuationToken: answers(Buffer.from("list/c").toString("base64url"), { Contents: listed("list/c d") }),
  "ListBuckets.ContinuationToken": answers("files", { Buckets: [{ Name: Bucket }] }),
  KeyMarker: answers("list/c", { Versions: listed("list/c d") }),
  "ListMultipartUploads.KeyMarker": answers("list/c", { Uploads: listed("list/c d") }),
  VersionIdMarker: { ...answers("null", { Versions: listed("list/c d") }), with: { KeyMarker: "list/b/1" } },
  UploadIdMarker: { ...answers("0", { Uploads: listed("list/c d") }), with: { KeyMarker: "list/c d" } },
  PartNumberMarker: answers("7", { NextPartNumberMarker: "7" }),
  MaxKeys: answers(1, { IsTruncated: true }),
  MaxUploads: answers(1, { IsTruncated: true }),
  MaxParts: answers(7, { MaxParts: 7 }),
  MaxBuckets: answers(1, { Buckets: [expect.anything()] }),
  BucketRegion: answers("eu-west-1", { Buckets: [] }),
  FetchOwner: { ...answers(true, { Contents: [{ Owner: { ID: "quorumfs" } }] }), with: { MaxKeys: 1 } },

  // This gateway has neither TLS nor named keys.
  ...Object.fromEntries(
    ["Algorithm", "Key", "KeyMD5"].flatMap((name) =>
      ["", "CopySource"].map((side) => [`${side}SSECustomer${name}`, fails("sample", "400")]),
    ),
  ),
  ServerSideEncryption: fails("aws:kms", "NotImplemented"),
  SSEKMSKeyId: fails("sample", "InvalidArgument"),
  SSEKMSEncryptionContext: fails("e30=", "InvalidArgument"),
  BucketKeyEnabled: holds(true),
  StorageClass: fails("GLACIER", "InvalidStorageClass"),
  ConfirmRemoveSelfBucketAccess: holds(true),
  ObjectLockEnabledForBucket: fails(true, "BucketAlreadyOwnedByYou"),
  SkipDestinationValidation: holds(true),
  TransitionDefaultMinimumObjectSize: holds("all_storage_classes_128K"),
  ObjectLockMode: fails("GOVERNANCE", "InvalidRequest"),
  ObjectLockRetainUntilDate: fails(future, "InvalidRequest"),
  ObjectLockLegalHoldStatus: fails("ON", "InvalidRequest"),
  ExpectedBucketOwner: fails("other", "403"),
  ExpectedSourceBucketOwner: fails("other", "403"),
  RequestPayer: holds("requester"),
  BypassGovernanceRetention: holds(true),
};

/** These members are honored with the given value, and rejected with any other. */
const onlyValues: Record<string, unknown> = {
  ACL: "private",
  AnnotationDirective: "EXCLUDE",
  BucketNamespace: "global",
  ExpectedBucketOwner: "quorumfs",
  ExpectedSourceBucketOwner: "quorumfs",
  ObjectOwnership: "BucketOwnerEnforced",
  OptionalObjectAttributes: ["RestoreStatus"],
};

let keys = 0;

/** Builds a minimal request for an operation, with its own object and upload. */
async function prepare(operation: string, member = ""): Promise<Record<string, unknown>> {
  const target = { Bucket, Key: `object-${(keys += 1)}` };
  await send(client, "PutObject", { ...target, Body: content, ChecksumAlgorithm: "SHA256" });
  if (operation === "DeleteBucket") await send(client, "CreateBucket", supported[operation] ?? {});
  if (!/^(Abort|Complete|UploadPart|ListParts|GetObjectAttributes)/.test(operation)) {
    return { ...target, ...supported[operation] };
  }
  const isCompletedWithSum = operation === "CompleteMultipartUpload" && member.startsWith("Checksum");
  const algorithm = isCompletedWithSum ? member.replace("Checksum", "").replace("Type", "SHA1") : undefined;
  const { UploadId } = await send(client, "CreateMultipartUpload", { ...target, ChecksumAlgorithm: algorithm });
  await send(client, "UploadPart", { ...target, UploadId, PartNumber: 1, Body: content });
  if (operation === "GetObjectAttributes") await complete({ ...target, UploadId }, { isUploaded: true });
  return { ...target, UploadId, ...supported[operation] };
}

async function complete(upload: object, { isUploaded = false } = {}): Promise<void> {
  if (!isUploaded) await send(client, "UploadPart", { ...upload, PartNumber: 1, Body: content });
  await send(client, "CompleteMultipartUpload", { ...upload, ...supported["CompleteMultipartUpload"] });
}

/** The answer with its body as text, or the name and status of the error. */
async function outcome(operation: string, input: object, by = client): Promise<Output> {
  try {
    const answer = await send(by, operation, input);
    return { ...answer, error: "", body: answer["Body"] instanceof Readable ? await text(answer["Body"]) : "" };
  } catch (thrown) {
    const { name, message, $metadata } = thrown as Error & { $metadata?: { httpStatusCode: number } };
    return { error: `${$metadata?.httpStatusCode} ${name}`, message };
  }
}

async function expectRefused(operation: string, input: Record<string, unknown>, by = client): Promise<void> {
  const name = `${Bucket}/${String(input["Key"])}`;
  const before = await cluster.admin.stat(name);
  expect([input, await outcome(operation, input, by)]).toMatchObject([input, { error: expect.stringMatching(/^501/) }]);
  expect((await cluster.admin.stat(name)).file).toEqual(before.file);
}

/** @param plain a minimal request that is shared with others, and so serves only if nothing is to change */
async function expectEffect(operation: string, member: string, effect: Effect, plain: object): Promise<void> {
  const isRead = /^(Get|Head|List)/.test(operation);
  const mayShare = isRead || (effect.error !== undefined && !member.startsWith("Checksum"));
  const request = mayShare ? plain : await prepare(operation, member);
  const input: Record<string, unknown> = { ...request, ...effect.with, [member]: effect.value };
  const answer = await outcome(operation, input);
  const error = effect.error === undefined ? "" : expect.stringContaining(effect.error);
  expect({ [member]: answer }).toMatchObject({ [member]: { ...effect.answer, error } });
  if (!effect.object) return;
  const target = { Bucket, Key: input["Key"] };
  if (operation === "CreateMultipartUpload") await complete({ ...target, UploadId: answer["UploadId"] });
  const object = await outcome("GetObject", { ...target, ChecksumMode: "ENABLED" });
  expect({ [member]: object }).toMatchObject({ [member]: effect.object });
}

test("the AWS SDK's model of the S3 API is loaded, with its operations and their parameters", () => {
  const names = modelOperations.map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining([...Object.keys(supported), "GetObjectAnnotation"]));
  const put = modelOperations.find(({ name }) => name === "PutObject");
  expect(put?.members).toContainEqual({
    name: "WriteOffsetBytes",
    wire: "x-amz-write-offset-bytes",
    isRequired: false,
    sample: 1,
  });
});

test.each(modelOperations.filter(({ name }) => name in supported))(
  "$name honors each header and query parameter, or answers 501, as it does to unknown ones",
  async ({ name: operation, members }) => {
    const plain = await prepare(operation);
    for (const { name, sample } of members.filter(({ wire }) => wire !== undefined)) {
      const effect = effects[`${operation}.${name}`] ?? effects[name];
      if (effect) await expectEffect(operation, name, effect, plain);
      else await expectRefused(operation, { ...plain, [name]: sample });
      if (name in onlyValues) await expectEffect(operation, name, holds(onlyValues[name]), plain);
    }
    for (const later of laterClients) await expectRefused(operation, plain, later);
    expect(await outcome(operation, await prepare(operation))).toMatchObject({ error: "" });
  },
);

describe("all other operations", () => {
  test.each(modelOperations.filter(({ name }) => !(name in supported)))(
    "$name is refused, or reports that its setting is absent",
    async ({ name, members }) => {
      const required = members
        .filter(({ isRequired }) => isRequired)
        .map((member) => [member.name, member.sample] as const);
      const input = { ...Object.fromEntries(required), Bucket, Key: "source" };
      // It needs a second site, and is tested with one.
      if (name === "PutBucketReplication") {
        const Rules = [{ Status: "Enabled", Destination: { Bucket: `arn:aws:s3:::${Bucket}` } }];
        const refusal = await outcome(name, { ...input, ReplicationConfiguration: { Role: "", Rules } });
        return expect(refusal).toMatchObject({ error: "400 InvalidArgument" });
      }
      if (name in unavailable) {
        return expect(await outcome(name, { ...input, ...unavailable[name] })).toMatchObject({
          error: "400 InvalidRequest",
        });
      }
      if (!absentConfiguration.test(name)) return expectRefused(name, input);
      const error = name.startsWith("Get") ? expect.stringMatching(/^404 (NoSuch(?!Bucket$|Key)|.*NotFound)/) : "";
      expect(await outcome(name, input)).toMatchObject({ error });
      for (const member of members.filter(({ wire }) => wire !== undefined && wire !== "x-amz-expected-bucket-owner")) {
        await expectRefused(name, { ...input, [member.name]: member.sample });
      }
    },
  );

  test("an unsupported setting in the body of CreateBucket or PutObjectAcl is refused too", async () => {
    const CreateBucketConfiguration = { Bucket: { Type: "Directory" } };
    await expectRefused("CreateBucket", { ...(await prepare("CreateBucket")), CreateBucketConfiguration });
    const AccessControlPolicy = { Grants: [{ Grantee: { Type: "Group", URI: "all" }, Permission: "READ" }] };
    await expectRefused("PutObjectAcl", { ...(await prepare("PutObjectAcl")), AccessControlPolicy });
    const elsewhere = { Bucket, CreateBucketConfiguration: { LocationConstraint: "eu-west-1" } };
    expect(await outcome("CreateBucket", elsewhere)).toMatchObject({ error: "" });
  });
});
