/** Generates policies as MinIO's users write them, and requests that look the same at any store. */
import { createHash } from "node:crypto";
import type { SigningKey } from "@quorumfs/core";
import { s3At } from "@quorumfs/test-support/s3";
import * as fc from "fast-check";
import type { Statement } from "./policy-cases.js";

/** Both have versions. */
export const buckets = ["payroll", "logs-prod"];
/** Its bucket has Object Lock. */
export const lockedObject = "payroll-sealed/a.txt";
/** The first two differ in one character. The last is no valid name of a key. */
export const userNames = ["ann+b@example.com", "ann_b@example.com", "_ci$job"];
/** The user, the group and the policy that administrative calls are about. */
export const bystander = "bystander";

const keys = ["a.txt", "é.txt", "pub/a.txt", "pub/", "x-prod", ...userNames.map((name) => `home/${name}/a`)];
const version = { versionId: "11111111-2222-4333-8444-555555555555" };
const tagging = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";
const lifecycle = `<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status><Filter><Prefix>none/</Prefix></Filter>
  <Expiration><Days>9999</Days></Expiration></Rule></LifecycleConfiguration>`;

interface Operation {
  readonly method: string;
  readonly query?: Record<string, string>;
  readonly headers?: Record<string, string>;
  readonly body?: string;
}

const get = (query = {}, headers = {}): Operation => ({ method: "GET", query, headers });
const put = (query = {}, body = "", headers = {}): Operation => ({ method: "PUT", query, body, headers });
const remove = (query = {}): Operation => ({ method: "DELETE", query });

const onObjects = {
  get: get(),
  getReferred: get({}, { referer: "https://example.com/" }),
  getVersion: get(version),
  put: put({}, "text"),
  putPublic: put({}, "text", { "x-amz-acl": "public-read" }),
  putTagged: put({}, "text", { "x-amz-tagging": "level=open&team=web" }),
  delete: remove(),
  deleteVersion: remove(version),
  getTags: get({ tagging: "" }),
  setVersionTags: put({ tagging: "", ...version }, tagging),
  getAttributes: get({ attributes: "" }, { "x-amz-object-attributes": "ETag" }),
  getVersionAttributes: get({ attributes: "" }, { "x-amz-object-attributes": "ETag" }),
  getAcl: get({ acl: "" }),
  setAcl: put({ acl: "" }, "", { "x-amz-acl": "private" }),
};
const onBuckets = {
  headBucket: { method: "HEAD" },
  /** Allowed if the list of buckets has the target. */
  listBuckets: get(),
  list: get({ "list-type": "2", prefix: "" }),
  listFolder: get({ "list-type": "2", prefix: "pub/", "max-keys": "5" }),
  listVersions: get({ versions: "", prefix: "" }),
  listUploads: get({ uploads: "", prefix: "" }),
  getLocation: get({ location: "" }),
  getPolicy: get({ policy: "" }),
  deletePolicy: remove({ policy: "" }),
  getBucketAcl: get({ acl: "" }),
  setBucketAcl: put({ acl: "" }, "", { "x-amz-acl": "private" }),
  setLifecycle: put({ lifecycle: "" }, lifecycle),
  setBucketTags: put({ tagging: "" }, tagging),
  getVersioning: get({ versioning: "" }),
};
/** Allowed if the answer has the header. */
const lockHeaders = { seeRetention: "x-amz-object-lock-mode", seeHold: "x-amz-object-lock-legal-hold" };
const onLocks = {
  seeRetention: get(),
  seeHold: get(),
  putLocked: put({}, "text", {
    "x-amz-object-lock-mode": "GOVERNANCE",
    "x-amz-object-lock-retain-until-date": new Date(Date.now() + 86_400_000).toISOString().replace(/\.\d+/, ""),
    "x-amz-object-lock-legal-hold": "ON",
  }),
};
/** By their paths. None of them changes anything. */
const onCluster = {
  groups: get(),
  group: get({ group: bystander }),
  "user-info": get({ accessKey: bystander }),
  "set-user-status": put({ accessKey: bystander, status: "disabled" }),
  "set-group-status": put({ group: bystander, status: "disabled" }),
  "update-group-members": put({}, JSON.stringify({ group: bystander, members: ["nobody"], isRemove: true })),
  "get-bucket-quota": get({ bucket: "payroll" }),
  "set-bucket-quota": put({ bucket: "payroll" }, JSON.stringify({ quota: 0, quotatype: "hard" })),
};

export interface Request {
  readonly operation: string;
  /** `BUCKET` or `BUCKET/KEY`; absent for an administrative call. */
  readonly target?: string;
  /** Signed by a service account of the user. */
  readonly byAccount?: boolean;
  /** Signed by a session that has the case's policy, of a user who may do everything. */
  readonly bySession?: boolean;
}

const clients = new Map<string, ReturnType<typeof s3At>>();

/** The version that was written last, at whichever store. MinIO refuses to give the attributes of a missing one. */
let lastVersionId: string;

function signerOf(url: string, key: SigningKey) {
  if (!clients.has(key.accessKey)) clients.set(key.accessKey, s3At(url, key));
  return clients.get(key.accessKey).config.signer();
}

/** @param key without it, the request is not signed. Any answer but a refusal counts, such as that a version is missing */
export async function isAllowed(
  url: string,
  key: SigningKey | undefined,
  { operation, target }: Request,
): Promise<boolean> {
  const {
    method,
    query: given = {},
    headers,
    body,
  }: Operation = { ...onObjects, ...onBuckets, ...onLocks, ...onCluster }[operation];
  const query = operation === "getVersionAttributes" ? { ...given, versionId: lastVersionId } : given;
  const name = operation === "listBuckets" ? "" : (target ?? `minio/admin/v3/${operation}`);
  const path = `/${name.split("/").map(encodeURIComponent).join("/")}`;
  const { host, hostname, protocol } = new URL(url);
  const md5 = body ? { "content-md5": createHash("md5").update(body).digest("base64") } : {};
  const unsigned = { method, protocol, hostname, path, query, body, headers: { host, ...md5, ...headers } };
  const signed = key ? await (await signerOf(url, key)).sign(unsigned) : unsigned;
  const response = await fetch(`${url}${path}?${new URLSearchParams(query).toString()}`, {
    method,
    body,
    headers: { ...signed.headers, connection: "close" },
  });
  const text = await response.text();
  if (operation === "put") lastVersionId = response.headers.get("x-amz-version-id") ?? "null";
  if (response.status === 403 && (method === "HEAD" || text.includes("AccessDenied"))) return false;
  if (response.ok && operation === "listBuckets") return text.includes(`<Name>${target}</Name>`);
  if (response.ok && operation in lockHeaders) return response.headers.has(lockHeaders[operation]);
  if (response.ok || response.status === 404) return true;
  throw new Error(`${operation} ${target} at ${url}: ${response.status} ${text}`);
}

const one = fc.constantFrom;
const some = (...items: string[]) => fc.subarray(items, { minLength: 1, maxLength: 2 });
const arn = (pattern: string) => `arn:aws:s3:::${pattern}`;
const either = (name: string, values: fc.Arbitrary<string[]>) =>
  fc.tuple(one(name, name, `Not${name}`), values).map(([element, list]) => ({ [element]: list }));
const merged = (...parts: fc.Arbitrary<object>[]) => fc.tuple(...parts).map((all) => Object.assign({}, ...all));

const s3Actions = fc.oneof(
  one(["s3:*"]),
  some(
    ...`GetObject GetObjectVersion GetObjectV* PutObject DeleteObject DeleteObjectVersion GetObjectTagging Get* Put* List*
    GetObjectVersionTagging PutObjectTagging *Object GetObject* ListBucket ListBucketVersions GetBucketPolicy
    PutBucketPolicy PutLifecycleConfiguration *Bucket* GetBucketLocation GetObjectRetention`
      .split(/\s+/)
      .map((name) => `s3:${name}`),
  ),
);
const adminActions = some(
  ...`* ListGroups GetUser EnableUser DisableUser EnableGroup DisableGroup AddUserToGroup RemoveUserFromGroup
  SetBucketQuota GetGroup`
    .split(/\s+/)
    .map((name) => `admin:${name}`),
);
const paths = ["*", "?.txt", "??.txt", "pub", "pub/", "pub/*", "*.txt"];
const resources = some(
  ...["*", "*/*", "*/", "*-prod", "*-prod/*", "pay*", "payroll", "payroll/", "payroll?", "payrol?", "logs-prod/*"].map(
    arn,
  ),
  ...[...paths, "home/${aws:username}/*"].map((path) => arn(`payroll/${path}`)),
);
const conditions = one<object>(
  ...Array(8).fill({}),
  ...[
    { StringEquals: { "aws:username": [userNames[0], userNames[2]] } },
    { StringEquals: { "aws:principaltype": ["User"] } },
    { StringLike: { "aws:Referer": ["*"] } },
    { Null: { "aws:Referer": [true] } },
    { Bool: { "aws:SecureTransport": ["false"] } },
  ].map((Condition) => ({ Condition })),
);
const effect = fc.record({ Effect: one("Allow", "Deny") });
const onTagKeys = one("ForAnyValue:StringNotEquals", "ForAllValues:StringNotEquals").map((operator) => ({
  Action: ["s3:PutObject"],
  Resource: [arn("*")],
  Condition: { [operator]: { "s3:RequestObjectTagKeys": ["team"] } },
}));
const onMaxKeys = {
  Action: ["s3:ListBucket"],
  Resource: [arn("*")],
  Condition: { NumericNotEquals: { "s3:max-keys": [7] } },
};
const onPrefix = {
  Action: ["s3:ListBucket"],
  Resource: [arn("payroll")],
  Condition: { StringLike: { "s3:prefix": ["pub/*"] } },
};
const statement: fc.Arbitrary<Statement> = merged(
  effect,
  fc.oneof(
    { arbitrary: merged(either("Action", s3Actions), either("Resource", resources), conditions), weight: 8 },
    { arbitrary: fc.record({ Action: adminActions }), weight: 2 },
    { arbitrary: fc.oneof(onTagKeys, one<object>(onMaxKeys, onPrefix)), weight: 1 },
  ),
);
export const everything = [
  { Effect: "Allow", Action: ["s3:*"], Resource: [arn("*")] },
  { Effect: "Allow", Action: ["admin:*"] },
];
/** A Deny shows only beside a wide grant. */
const policy = fc
  .array(statement, { minLength: 1, maxLength: 3 })
  .map((own) => (own.every(({ Effect }) => Effect === "Deny") ? [...own, ...everything] : own));

const objectRequest = (bucket: fc.Arbitrary<string>) =>
  fc.record({
    operation: one(...Object.keys(onObjects)),
    target: fc.tuple(bucket, one(...keys)).map((parts) => parts.join("/")),
  });
const directRequest: fc.Arbitrary<Request> = fc.oneof(
  {
    arbitrary: merged(objectRequest(one("payroll", ...buckets)), fc.record({ byAccount: one(false, false, true) })),
    weight: 4,
  },
  { arbitrary: fc.record({ operation: one(...Object.keys(onBuckets)), target: one(...buckets) }), weight: 3 },
  { arbitrary: fc.record({ operation: one(...Object.keys(onCluster)) }), weight: 1 },
  { arbitrary: fc.record({ operation: one(...Object.keys(lockHeaders)), target: one(lockedObject) }), weight: 1 },
);
const request = fc
  .tuple(directRequest, one(false, false, false, true))
  .map(([direct, bySession]) => (direct.target && !direct.byAccount ? { ...direct, bySession } : direct));

export interface MinioCase {
  readonly statements: readonly Statement[];
  readonly requests: readonly Request[];
}

const sample = <Value>(values: fc.Arbitrary<Value>, numRuns: number) =>
  fc.sample(values, { numRuns, plugins: [fc.unbiased()] });
const listOf = <Item>(item: fc.Arbitrary<Item>, length: number) =>
  fc.array(item, { minLength: length, maxLength: length });

/** Policies of users. The variable SEED chooses them. */
export function userCases(count: number, requestsEach: number): Promise<MinioCase[]> {
  return sample(fc.record({ statements: policy, requests: listOf(request, requestsEach) }), count);
}

/** Policies of the bucket `BUCKET`, for callers without a key. MinIO cannot save NotAction in these. */
export function bucketCases(count: number, requestsEach: number): Promise<MinioCase[]> {
  const Principal = { AWS: ["*"] };
  const Action = some("s3:*", "s3:GetObject", "s3:GetObjectVersion", "s3:PutObject", "s3:DeleteObject");
  const Resource = some(...paths.map((path) => arn(`BUCKET/${path}`)));
  const own = listOf(merged(effect, fc.record({ Action, Resource }), one({ Principal })), 2);
  const wide = {
    Effect: "Allow",
    Principal,
    Action: ["s3:GetObject", "s3:PutObjectTagging"],
    Resource: [arn("BUCKET/*")],
  };
  const statements = own.map((all) => [...all, wide]);
  return sample(fc.record({ statements, requests: listOf(objectRequest(one("BUCKET")), requestsEach) }), count);
}

/** Each of these once let a user do what MinIO refuses. */
export const knownCases: readonly MinioCase[] = [
  {
    statements: [{ Effect: "Allow", Action: ["s3:*"], NotResource: [arn("payroll/*")] }],
    requests: buckets.flatMap((target) =>
      ["list", "setLifecycle", "deletePolicy"].flatMap((operation) =>
        [false, true].map((bySession) => ({ operation, target, bySession })),
      ),
    ),
  },
  {
    statements: [...everything, { Effect: "Deny", NotAction: ["s3:GetObject"], Resource: [arn("*/*")] }],
    requests: [
      ...["get", "getVersion", "put"].map((operation) => ({ operation, target: "payroll/a.txt" })),
      ...[{ operation: "list", target: "payroll" }, { operation: "groups" }],
    ],
  },
  {
    statements: [
      ...everything,
      { Effect: "Deny", Action: ["s3:GetObjectVersion"], Resource: [arn("logs-prod/*")] },
      { Effect: "Deny", Action: ["s3:*"], Resource: [arn("payroll/"), arn("payroll/pub")] },
    ],
    requests: [
      ...["logs-prod/a.txt", "payroll/a.txt", "payroll/pub/"].map((target) => ({ operation: "get", target })),
      { operation: "list", target: "payroll" },
    ],
  },
  ...[
    [{ Effect: "Allow", ...onPrefix }],
    [{ Effect: "Allow", Action: ["s3:GetObject", "s3:GetObjectRetention"], Resource: [arn("pay*")] }],
    [
      { Effect: "Allow", Action: ["s3:GetObject", "s3:GetBucketLocation"], Resource: [arn("pay*")] },
      { Effect: "Allow", Action: ["s3:GetObjectAttributes", "s3:GetObjectVersionAttributes"], Resource: [arn("*")] },
    ],
  ].map((statements) => ({
    statements,
    requests: [
      ...["headBucket", "listBuckets"].map((operation) => ({ operation, target: "payroll" })),
      ...["getAttributes", "getVersionAttributes"].map((operation) => ({ operation, target: "payroll/a.txt" })),
      ...Object.keys(lockHeaders).map((operation) => ({ operation, target: lockedObject })),
    ],
  })),
  ...userNames.map(() => ({
    statements: [{ Effect: "Allow", Action: ["s3:PutObject"], Resource: [arn("payroll/home/${aws:username}/*")] }],
    requests: userNames.flatMap((name) =>
      [false, true].map((byAccount) => ({ operation: "putPublic", target: `payroll/home/${name}/a`, byAccount })),
    ),
  })),
];

/** In AWS, this opens both objects. */
export const knownBucketCase: MinioCase = {
  statements: [
    { Effect: "Allow", Action: ["s3:GetObject"], Resource: [arn("BUCKET/*")] },
    { Effect: "Deny", Action: ["s3:GetObjectVersion"], Resource: [arn("BUCKET/pub/*")] },
  ].map((statement) => ({ ...statement, Principal: { AWS: ["*"] } })),
  requests: ["get", "getAttributes"].flatMap((operation) =>
    ["BUCKET/a.txt", "BUCKET/pub/a.txt"].map((target) => ({ operation, target })),
  ),
};

const texts = (value: unknown) => [value ?? []].flat().map(String);
/** The statements that take something away: a Deny, or an exception. */
const takingAway = (statements: readonly Statement[]) =>
  statements.filter((one) => one.Effect === "Deny" || one.NotAction);

/** Why we may refuse what MinIO allows. docs/reference/MINIO-COMPATIBILITY.md has the same list. */
export const stricterCases: Record<string, (request: Request, statements: readonly Statement[]) => boolean> = {
  "an upload with tags needs PutObjectTagging": ({ operation }) => operation === "putTagged",
  "a Deny or a NotAction of an action for versions, ACLs or disabling counts": ({ operation }, statements) =>
    /Version|Acl|-status|-members/.test(operation) &&
    takingAway(statements).some(({ Action, NotAction }) =>
      texts(Action ?? NotAction).some(
        (name) => /Version|\*|Disable|Remove/.test(name) || (NotAction && /Acl/.test(operation)),
      ),
    ),
  "a Deny with NotAction takes quorumfs:ConfigureBucket away, and so the quota": ({ operation }, statements) =>
    operation.endsWith("-bucket-quota") && statements.some(({ Effect, NotAction }) => Effect === "Deny" && NotAction),
  "a listing of versions is refused if either action is denied": ({ operation }, statements) =>
    operation === "listVersions" && statements.some(({ Effect }) => Effect === "Deny"),
  "no buckets are listed if s3:ListAllMyBuckets is denied": ({ operation }, statements) =>
    operation === "listBuckets" && statements.some(({ Effect }) => Effect === "Deny"),
  "the attributes of a version need what reading it needs": ({ operation }, statements) =>
    operation === "getVersionAttributes" && /GetObjectV\*|NotAction|Deny/.test(JSON.stringify(statements)),
  "NotAction allows no administrative call": ({ target }, statements) =>
    target === undefined && statements.some(({ Effect, NotAction }) => Effect === "Allow" && NotAction),
};
