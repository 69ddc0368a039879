/**
 * Generates S3 operations as plain data. Both stores choose ids and times of their own, so a request has names in braces
 * for these, such as `{version1}`, which session.ts fills in.
 */
import * as fc from "fast-check";
import { type Headers, type Manner, manner, mostly, oneIn } from "./manners.js";

export interface Step {
  readonly name: string;
  readonly method: string;
  /** Which of the case's keys it is about. */
  readonly key: number;
  readonly level: "object" | "bucket" | "service";
  readonly query?: Readonly<Record<string, string | undefined>>;
  readonly headers?: Headers;
  /** A document, or the size of some content. */
  readonly body?: string | number;
  readonly manner?: Manner;
}

type Model = Readonly<Record<string, fc.Arbitrary<string | readonly string[] | undefined>>>;
interface Parts {
  readonly query?: Model;
  readonly headers?: Model;
  readonly body?: fc.Arbitrary<string | number>;
}

/** The key whose object a step reads or changes; for a copy, the source. */
export function sourceKeyOf({ key, headers }: Step): number {
  return Number(/escapedKey(\d)/.exec(headers?.["x-amz-copy-source"] ?? "")?.[1] ?? key);
}

export const keyCount = 3;
const { constant: always, constantFrom: anyOf } = fc;
const flag = always("");
const partBytesMin = 5 * 1024 * 1024;

/** @param line such as `GET object` */
function operation(name: string, line: string, { query = {}, headers = {}, body }: Parts = {}): fc.Arbitrary<Step> {
  const [method, level] = line.split(" ");
  const parts = { query: fc.record(query), headers: fc.record(headers), ...(body && { body }) };
  // The detour through JSON drops what is undefined, so that a failure prints briefly.
  return fc
    .record({ key: fc.nat(keyCount - 1), ...parts, manner })
    .map((step) => JSON.parse(JSON.stringify({ name, method, level, ...step })));
}

const xml = (name: string, ...content: string[]) => `<${name}>${content.join("")}</${name}>`;
const content = mostly(1, 10, anyOf(0, 1, 1000, 70_000, 300_000));
const versionId = oneIn(4, "{version0}", "{version1}", "{version2}", "null");
const uploadId = always("{upload}");
const etags = ['"{etag}"', "{etag}", '"0123"', "*", '"0123", "{etag}"', 'W/"{etag}"'];
const times = ["{modified}", "Mon, 01 Jan 2001 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT", "yesterday"];
const ranges = ["0-0", "2-5", "0-", "9-", "10-", "-3", "-0", "-99999999", "5-99999999", "5-2", "0-1,4-5", "x"];

const readConditions = (prefix = ""): Model => ({
  [`${prefix}if-match`]: oneIn(10, ...etags),
  [`${prefix}if-none-match`]: oneIn(10, ...etags),
  [`${prefix}if-modified-since`]: oneIn(10, ...times),
  [`${prefix}if-unmodified-since`]: oneIn(10, ...times),
});
const writeConditions = { "if-match": oneIn(30, ...etags), "if-none-match": oneIn(12, "*", '"{etag}"', '"0123"') };
const digests = {
  "content-md5": fc.oneof({ weight: 30, arbitrary: oneIn(4, "{md5}") }, anyOf("AAAAAAAAAAAAAAAAAAAAAQ==", "nonsense")),
  "x-amz-checksum-crc32": oneIn(8, "{crc32}", "{crc32}", "{crc32}", "AAAAAQ=="),
};
const attributes: Model = {
  "content-type": oneIn(2, "text/plain", "Text/HTML; charset=UTF-8", "application/x-www-form-urlencoded", ""),
  "cache-control": oneIn(8, "max-age=60, public", ["no-cache", "no-store"]),
  "content-disposition": oneIn(8, 'attachment; filename="a b.txt"', 'inline; filename="ü.txt"'),
  "content-encoding": oneIn(10, "gzip", "identity"),
  "content-language": oneIn(12, "de-CH"),
  expires: oneIn(12, "Fri, 01 Jan 2100 00:00:00 GMT", "0", "2100-01-01T00:00:00Z"),
  "x-amz-meta-note": oneIn(3, "plain", "two  spaces", "a,b;c=%20+", "", "grün", "=?UTF-8?B?w7w=?=", ["one", "two"]),
  "X-Amz-Meta-Mixed_Case.1": oneIn(8, "Value"),
  "x-amz-tagging": oneIn(6, "a=1", "b=x%20y&a=", "a=x+y", "a", "a=1&a=2"),
  "x-amz-storage-class": oneIn(15, "STANDARD", "STANDARD", "REDUCED_REDUNDANCY", "REDUCED_REDUNDANCY", "COLD"),
  "x-amz-acl": oneIn(12, "private", "public-read", "bucket-owner-full-control"),
};
const source = {
  "x-amz-copy-source": fc
    .tuple(anyOf("/", ""), fc.nat(keyCount - 1), oneIn(5, "{sourceVersion}", "null"))
    .map(([slash, key, version]) => `${slash}{bucket}/{escapedKey${key}}${version ? `?versionId=${version}` : ""}`),
  ...readConditions("x-amz-copy-source-"),
};
const read = {
  query: {
    versionId,
    partNumber: oneIn(12, "1", "2", "0"),
    "response-content-type": oneIn(15, "image/png"),
    "response-content-disposition": oneIn(15, 'attachment; filename="ü +.txt"'),
    v: oneIn(15, "3"),
  },
  headers: {
    ...readConditions(),
    range: oneIn(3, ...ranges.map((range) => `bytes=${range}`)),
    "if-range": oneIn(25, '"{etag}"', '"0123"'),
    "x-amz-checksum-mode": oneIn(4, "ENABLED"),
  },
};
const listing = {
  prefix: oneIn(2, "", "{key}", "{folder}", "{firstLetter}", "/"),
  delimiter: oneIn(2, "/", "/", "/", "", "-"),
  "max-keys": oneIn(3, "1", "1", "2", "2", "0", "5000", "-1"),
  "encoding-type": oneIn(2, "url"),
};
const after = oneIn(6, "{key}", "{folder}", "b");
const tagging = anyOf([], ["a=1"], ["b=x y", "a="], ["a=+-._:/@"], ["ü=é"], ["a=1", "a=2"]).map((tags) => {
  const pairs = tags.map((tag) => tag.split("="));
  return xml(
    "Tagging",
    xml("TagSet", ...pairs.map(([key, value]) => xml("Tag", xml("Key", key), xml("Value", value)))),
  );
});
const bypass = { "x-amz-bypass-governance-retention": oneIn(3, "true") };
const withMd5 = { "content-md5": mostly<string | undefined>(9, "{md5}", always(undefined)) };
const deletion = fc
  .tuple(fc.uniqueArray(fc.nat(keyCount - 1), { minLength: 1 }), versionId, oneIn(3, "true", "false"))
  .map(([keys, version, quiet]) => {
    const objects = keys.map((key) => xml("Object", xml("Key", `{xmlKey${key}}`)));
    if (version) objects[0] = xml("Object", xml("Key", "{xmlKey}"), xml("VersionId", version));
    return xml("Delete", quiet ? xml("Quiet", quiet) : "", ...(version ? objects.slice(0, 1) : objects));
  });

export const versioningOf = (status: string) => xml("VersioningConfiguration", xml("Status", status));
export const policyOf = (...actions: string[]) =>
  JSON.stringify({
    Version: "2012-10-17",
    Statement: actions.map((action) => ({
      Effect: "Allow",
      Principal: { AWS: ["*"] },
      Action: [`s3:${action}`],
      Resource: [`arn:aws:s3:::{bucket}${action.endsWith("Object") ? "/*" : ""}`],
    })),
  });

const putWith = (conditions: Model) =>
  operation("PutObject", "PUT object", { headers: { ...attributes, ...digests, ...conditions }, body: content });
const postObject = operation("PostObject", "POST bucket", {
  headers: {
    key: always("{key}"),
    "Content-Type": oneIn(2, "image/png"),
    "Cache-Control": oneIn(5, "max-age=60"),
    "x-amz-meta-note": oneIn(3, "plain", "two  spaces"),
    acl: oneIn(5, "private", "public-read"),
    success_action_status: oneIn(2, "200", "201", "204"),
  },
  body: content,
});
export const putNewObject = putWith({});

const onObjects = fc.oneof(
  { weight: 6, arbitrary: putWith(writeConditions) },
  { weight: 8, arbitrary: operation("GetObject", "GET object", read) },
  { weight: 4, arbitrary: operation("HeadObject", "HEAD object", read) },
  {
    weight: 4,
    arbitrary: operation("CopyObject", "PUT object", {
      headers: {
        ...source,
        ...attributes,
        "x-amz-metadata-directive": oneIn(2, "REPLACE", "REPLACE", "COPY"),
        "x-amz-tagging-directive": oneIn(4, "REPLACE", "COPY"),
      },
    }),
  },
  {
    weight: 3,
    arbitrary: operation("DeleteObject", "DELETE object", {
      query: { versionId },
      headers: { "if-match": oneIn(20, '"{etag}"', '"{etag}"', '"0123"'), ...bypass },
    }),
  },
  postObject,
  operation("PutObjectTagging", "PUT object", { query: { tagging: flag, versionId }, headers: withMd5, body: tagging }),
  operation("GetObjectTagging", "GET object", { query: { tagging: flag, versionId } }),
  operation("DeleteObjectTagging", "DELETE object", { query: { tagging: flag, versionId } }),
);

const listings = fc.oneof(
  operation("ListObjects", "GET bucket", { query: { ...listing, marker: after } }),
  operation("ListObjectsV2", "GET bucket", { query: { ...listing, "list-type": always("2"), "start-after": after } }),
  operation("ListObjectVersions", "GET bucket", { query: { ...listing, versions: flag, "key-marker": after } }),
);

const settings = ["location", "versioning", "tagging", "policy", "lifecycle", "encryption", "object-lock", "cors"];
const onBuckets = fc.oneof(
  operation("HeadBucket", "HEAD bucket"),
  operation("CreateBucket", "PUT bucket"),
  operation("ListBuckets", "GET service"),
  operation("HAProxy's check", "OPTIONS service"),
  operation("PutBucketVersioning", "PUT bucket", {
    query: { versioning: flag },
    body: anyOf("Enabled", "Suspended").map(versioningOf),
  }),
  operation("PutBucketTagging", "PUT bucket", { query: { tagging: flag }, headers: withMd5, body: tagging }),
  operation("PutBucketPolicy", "PUT bucket", {
    query: { policy: flag },
    body: fc
      .subarray(["GetObject", "PutObject", "DeleteObject", "ListBucket"], { minLength: 1 })
      .map((actions) => policyOf(...actions)),
  }),
  anyOf("tagging", "policy").chain((name) => operation(`Delete ${name}`, "DELETE bucket", { query: { [name]: flag } })),
  anyOf(...settings).chain((name) => operation(`Get ${name}`, "GET bucket", { query: { [name]: flag } })),
  operation("Preflight", "OPTIONS object", {
    headers: {
      origin: always("https://app.example"),
      "access-control-request-method": anyOf("GET", "PUT", "DELETE"),
      "access-control-request-headers": oneIn(2, "content-type", "authorization,x-amz-date"),
    },
  }),
);

const lockMode = anyOf("GOVERNANCE", "GOVERNANCE", "COMPLIANCE");
const lockEnd = anyOf("2100-01-01T00:00:00Z", "2100-01-01T00:00:00.000Z", "2101-01-01T00:00:00Z");
const hold = anyOf("ON", "OFF");
export const onLocks = fc.oneof(
  putWith({ "content-md5": always("{md5}"), "x-amz-object-lock-legal-hold": hold }),
  putWith({
    "content-md5": always("{md5}"),
    "x-amz-object-lock-mode": lockMode,
    "x-amz-object-lock-retain-until-date": lockEnd,
  }),
  operation("PutObjectRetention", "PUT object", {
    query: { retention: flag, versionId },
    headers: { "content-md5": always("{md5}"), ...bypass },
    body: fc
      .tuple(lockMode, lockEnd)
      .map(([mode, end]) => xml("Retention", xml("Mode", mode), xml("RetainUntilDate", end))),
  }),
  operation("PutObjectLegalHold", "PUT object", {
    query: { "legal-hold": flag, versionId },
    headers: { "content-md5": always("{md5}") },
    body: hold.map((status) => xml("LegalHold", xml("Status", status))),
  }),
  operation("GetObjectRetention", "GET object", { query: { retention: flag, versionId } }),
  operation("GetObjectLegalHold", "GET object", { query: { "legal-hold": flag, versionId } }),
  operation("DeleteObject", "DELETE object", { query: { versionId: always("{version0}") }, headers: bypass }),
);

const createUpload = operation("CreateMultipartUpload", "POST object", {
  query: { uploads: flag },
  headers: attributes,
});
const uploadPart = (partNumber: fc.Arbitrary<string>, body: fc.Arbitrary<number>) =>
  fc.oneof(
    {
      weight: 4,
      arbitrary: operation("UploadPart", "PUT object", { query: { uploadId, partNumber }, headers: digests, body }),
    },
    operation("UploadPartCopy", "PUT object", {
      query: { uploadId, partNumber },
      headers: {
        ...source,
        "x-amz-copy-source-range": oneIn(2, "bytes=0-0", "bytes=2-5", "bytes=5-99999999", "bytes=2-"),
      },
    }),
  );
const completeUpload = operation("CompleteMultipartUpload", "POST object", {
  query: { uploadId },
  headers: writeConditions,
  body: mostly(2, [1], anyOf([1, 2], [1, 2], [1, 2], [2], [2, 1], [1, 1], [1, 3], [])).map((numbers) =>
    xml(
      "CompleteMultipartUpload",
      ...numbers.map((number) => xml("Part", xml("PartNumber", `${number}`), xml("ETag", `{part${number}}`))),
    ),
  ),
});
const onUploads = fc.oneof(
  uploadPart(anyOf("1", "2", "3", "0", "10001"), content),
  completeUpload,
  operation("AbortMultipartUpload", "DELETE object", { query: { uploadId } }),
  // Only further pages have a marker: MinIO crashes if that names the last part.
  operation("ListParts", "GET object", { query: { uploadId, "max-parts": oneIn(2, "1") } }),
  operation("ListMultipartUploads", "GET bucket", { query: { uploads: flag, prefix: always("{key}") } }),
);

/** Steps at random would hardly ever make an object of parts. */
const upload = fc
  .tuple(
    createUpload,
    uploadPart(always("1"), mostly(3, 10, always(partBytesMin))),
    uploadPart(always("2"), content),
    fc.array(onUploads, { maxLength: 2 }),
    completeUpload,
    operation("GetObject", "GET object", read),
  )
  .map((steps) => steps.flat().map((step) => ({ ...step, key: steps[0].key })));

export const createBucket: Step = { name: "CreateBucket", method: "PUT", level: "bucket", key: 0 };
export const listAllVersions: Step = {
  name: "ListObjectVersions",
  method: "GET",
  level: "bucket",
  key: 0,
  query: { versions: "", "encoding-type": "url" },
};
/** A quiet one does not tell what it has done. */
const batchDelete = fc.tuple(
  operation("DeleteObjects", "POST bucket", { query: { delete: flag }, headers: withMd5, body: deletion }),
  always(listAllVersions),
);

/** The bucket comes back, so that the rest of the case has one. */
const withoutBucket = fc.tuple(
  operation("DeleteBucket", "DELETE bucket", { headers: { "x-minio-force-delete": oneIn(4, "true") } }),
  fc.oneof(onObjects, listings, onBuckets),
  always(createBucket),
);

/** One step, or a few that belong together. */
export const steps: fc.Arbitrary<Step | readonly Step[]> = fc.oneof(
  { weight: 100, arbitrary: onObjects },
  { weight: 30, arbitrary: listings },
  { weight: 15, arbitrary: onBuckets },
  { weight: 6, arbitrary: upload },
  { weight: 3, arbitrary: onUploads },
  { weight: 3, arbitrary: batchDelete },
  withoutBucket,
  onLocks,
);
