/** A bucket's policy, public access block, CORS rules and tags, translated between S3's documents and the cluster's. */
import { isUtf8 } from "node:buffer";
import {
  type AccessRule,
  actionsToChange,
  auditNameOf,
  type BucketSettings,
  type BucketSettingsChange,
  cappedBucketPolicy,
  checkSettingsChange,
  type CorsRule,
  fromMinioBucketPolicy,
  isBasicPolicy,
  isPolicyPublic,
  isPublicAcl,
  isRecord,
  type PublicAccessBlock,
  publicAccessBlock,
  QuorumError,
  takesMinioPolicy,
  toMinioBucketPolicy,
  tryParseJson,
  uncappedBucketPolicy,
  withAnonymousRules,
} from "@quorumfs/core";
import { type Answer, noContent } from "../http/answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import { tagsOfXml, tagsToXml } from "../objects/tags.js";
import type { Call } from "../operations/call.js";
import { S3Error, type S3ErrorCode } from "../s3-error.js";
import type { ChangeOptions } from "./settings-cache.js";

/** Room for 50 tags, or 100 notification rules, of the greatest length. */
export const documentBytesMax = 512 * 1024;
const lifecycleBytesMax = 4 * 1024 * 1024;

interface Translation<Document> {
  /** `null` removes the setting. */
  readonly parse: (body: Uint8Array, call: Call) => Document | Promise<Document | null>;
  /** What is stored beside the document, from a body that `parse` has accepted. */
  readonly optionsOf?: (body: Uint8Array) => ChangeOptions;
  readonly answer: (document: Document, call: Call, settings: BucketSettings) => Answer;
  /** The error for a document that the cluster does not accept. */
  readonly invalid: S3ErrorCode;
  /** The error for a GET if the bucket does not have this setting. */
  readonly missing: readonly [code: S3ErrorCode, message: string];
  /** The status of a successful PUT, which is 200 for some settings and 204 for others. */
  readonly putStatus: number | ((call: Call) => number);
}

/** Builds the GET, PUT and DELETE operations for one kind of bucket setting. */
export function operationsFor<Kind extends keyof BucketSettings>(
  kind: Kind,
  { parse, optionsOf, answer, invalid, missing, putStatus }: Translation<NonNullable<BucketSettings[Kind]>>,
) {
  return {
    get: async (call: Call): Promise<Answer> => {
      const { access, bucket } = call;
      const settings = await settingsOf(call);
      const document = settings[kind];
      if (document === undefined) throw new S3Error(...missing, { elements: { BucketName: bucket } });
      // Settings reveal access key names and path prefixes, so it is not enough that the caller can see the bucket.
      await access.require(access.request({}));
      return answer(document, call, settings);
    },
    put: async (call: Call): Promise<Answer> => {
      await call.bucketInfo();
      const body = await call.readDocument({ bytesMax: kind === "lifecycle" ? lifecycleBytesMax : documentBytesMax });
      const change = { [kind]: await parse(body, call) };
      checkChange(call, change, invalid);
      await changeSettings(call, change, optionsOf?.(body));
      return { status: typeof putStatus === "number" ? putStatus : putStatus(call) };
    },
    delete: async (call: Call): Promise<Answer> => {
      await changeSettings(call, { [kind]: null });
      return noContent;
    },
  };
}

/** @throws S3Error `invalid` if the cluster would not accept the change */
export function checkChange({ bucket }: Call, change: BucketSettingsChange, invalid: S3ErrorCode): void {
  try {
    checkSettingsChange(change, bucket);
  } catch (thrown) {
    throw new S3Error(invalid, messageAsSentence(thrown));
  }
}

export async function settingsOf(call: Call): Promise<BucketSettings> {
  return (await call.context.settings.of(await call.bucketInfo())).settings;
}

/** Whether the bucket was created under MinIO's rules, or imported from MinIO, which sets only `leadingSlash`. */
export function followsMinio({ policyMeaning, leadingSlash }: BucketSettings): boolean {
  return (policyMeaning ?? leadingSlash) !== undefined;
}

/** @throws S3Error `AccessDenied`, `NoSuchBucket`; `InvalidRequest` if the condition fails */
export async function changeSettings(
  call: Call,
  change: BucketSettingsChange,
  options: ChangeOptions = {},
): Promise<void> {
  const { fs, context, identity } = call;
  const bucket = await call.bucketInfo();
  try {
    // If the bucket has never had settings, a removal is a no-op. It needs no further rights.
    const isRemoval = Object.values(change).every((document) => document === null);
    if (isRemoval && (await fs.buckets.info(bucket.name)).settingsRevision === undefined) return;
    await checkMayChange(call, change);
    await context.settings.change(bucket, change, { actsFor: auditNameOf(identity), ...options });
    await context.buckets.spread({ name: bucket.name, settingsRevision: context.settings.peek(bucket).revision });
  } catch (thrown) {
    const code = thrown instanceof QuorumError && s3CodeOf[thrown.code];
    throw code ? new S3Error(code, messageAsSentence(thrown), { cause: thrown }) : thrown;
  }
}

const s3CodeOf: Partial<Record<QuorumError["code"], S3ErrorCode>> = {
  not_found: "NoSuchBucket",
  precondition_failed: "InvalidRequest",
};

/** The cluster trusts gateways, so this is the only check of the caller's rights. @throws S3Error `AccessDenied` */
export async function checkMayChange({ access, bucket }: Call, change: BucketSettingsChange): Promise<void> {
  const facts = { acl: change.acl === null ? "private" : change.acl };
  for (const action of actionsToChange(change)) {
    if (await access.allows({ action, bucket, facts })) continue;
    throw new S3Error("AccessDenied", `To change this setting, a key needs ${action}, or the rule all:${bucket}.`);
  }
}

export function messageAsSentence(thrown: unknown): string {
  const { message } = QuorumError.from(thrown);
  return `${message.charAt(0).toUpperCase()}${message.slice(1)}.`;
}

/** `mc` and MinIO's SDKs. A client that only claims to be one makes its own policy stricter. */
export function isClientOfMinio({ access }: Call): boolean {
  return access.origin.userAgent?.startsWith("MinIO ") === true;
}

async function policyToStore(body: Uint8Array, call: Call): Promise<string | null> {
  if (!isUtf8(body)) throw new S3Error("MalformedPolicy", "The policy is not valid UTF-8; save it as UTF-8.");
  const policy = Buffer.from(body).toString("utf8");
  if (isEmptyPolicy(policy)) return null;
  checkChange(call, { policy }, "MalformedPolicy");
  // The gateway's cache may not have the latest Deny yet.
  const { settings } = await call.fs.buckets.settings(call.bucket);
  if (!takesMinioPolicy(settings)) return isClientOfMinio(call) ? cappedBucketPolicy(policy) : policy;
  // As in an import, one that just makes files public gets no condition, so that every tool can still edit it.
  return isBasicPolicy(policy, call.bucket)
    ? cappedBucketPolicy(policy)
    : fromMinioBucketPolicy(policy, call.bucket, settings);
}

/** Applications close a bucket by saving its policy without the last statement. */
function isEmptyPolicy(policy: string): boolean {
  // A second list may hide a first one from the parser.
  if (policy.includes('"Effect"')) return false;
  const document = tryParseJson(policy.trim());
  return isRecord(document) && Array.isArray(document["Statement"]) && document["Statement"].length === 0;
}

/** The policy as its client has saved it, if saving that again gives it the same meaning. */
function policyAsSaved(policy: string, call: Call, settings: BucketSettings): string {
  if (takesMinioPolicy(settings)) return toMinioBucketPolicy(uncappedBucketPolicy(policy));
  return isClientOfMinio(call) ? uncappedBucketPolicy(policy) : policy;
}

const storedPolicy = operationsFor("policy", {
  parse: policyToStore,
  answer: (policy, call, settings) => policyAnswer(policyAsSaved(policy, call, settings)),
  invalid: "MalformedPolicy",
  missing: ["NoSuchBucketPolicy", "The bucket policy does not exist"],
  putStatus: 204,
});

function policyAnswer(policy: string): Answer {
  return { status: 200, headers: { "Content-Type": "application/json" }, body: Buffer.from(policy) };
}

/** S3 clients know no key `anonymous`. So they see its rules as a part of the policy, and replace them with it. */
export const bucketPolicy: typeof storedPolicy = {
  async get(call) {
    const rules = anonymousRulesFor(call);
    if (rules.length === 0) return storedPolicy.get(call);
    const settings = await settingsOf(call);
    await call.access.require(call.access.request({}));
    const saved = settings.policy && policyAsSaved(settings.policy, call, settings);
    return policyAnswer(withAnonymousRules(saved, call.bucket, rules));
  },
  put: (call) => endingAnonymousRules(call, storedPolicy.put),
  delete: (call) => endingAnonymousRules(call, storedPolicy.delete),
};

async function endingAnonymousRules(call: Call, change: (call: Call) => Promise<Answer>): Promise<Answer> {
  const answer = await change(call);
  if (anonymousRulesFor(call).length === 0) return answer;
  await call.access.require(call.access.request({}));
  await call.fs.keys.removeAnonymousRules(call.bucket);
  return answer;
}

/** The SuperNode has left out those that a public access block overrides. */
function anonymousRulesFor({ context, bucket }: Call): readonly AccessRule[] {
  return context.credentials.anonymousRules.filter((rule) => rule.bucket === bucket);
}

/** Like Ceph and MinIO, this also answers for a bucket without a policy, which may be public in another way. */
export async function getBucketPolicyStatus(call: Call): Promise<Answer> {
  const { access, bucket, context } = call;
  const { settings, honorsAcls } = await context.settings.of(await call.bucketInfo());
  await access.require(access.request({}));
  const { policy, acl } = settings;
  const isPublic =
    (policy !== undefined && isPolicyPublic(policy, bucket)) ||
    (honorsAcls && isPublicAcl(acl)) ||
    anonymousRulesFor(call).length > 0;
  return xmlAnswer("PolicyStatus", [text("IsPublic", isPublic)]);
}

export function bucketTagsOfXml(body: Uint8Array): Record<string, string> {
  return Object.fromEntries(tagsOfXml(body, { countMax: Infinity }));
}

export const bucketTagging = operationsFor("tags", {
  parse: bucketTagsOfXml,
  answer: (tags) => ({ status: 200, body: tagsToXml(Object.entries(tags)) }),
  invalid: "InvalidTag",
  missing: ["NoSuchTagSet", "The TagSet does not exist"],
  // S3 answers 204. MinIO answers 200, and minio-js accepts nothing else.
  putStatus: (call) => (call.header("user-agent")?.includes("minio-js") ? 200 : 204),
});

const blockElements = {
  BlockPublicAcls: "blockPublicAcls",
  IgnorePublicAcls: "ignorePublicAcls",
  BlockPublicPolicy: "blockPublicPolicy",
  RestrictPublicBuckets: "restrictPublicBuckets",
} as const;

export function publicAccessBlockOfXml(body: Uint8Array): PublicAccessBlock {
  const root = requireOnlyChildren(parseXml(body, "PublicAccessBlockConfiguration"), Object.keys(blockElements));
  const block = { ...publicAccessBlock(false) };
  for (const [name, flag] of Object.entries(blockElements)) {
    const value = root.text(name)?.trim().toLowerCase() ?? "false";
    if (value !== "true" && value !== "false") throw malformed();
    block[flag] = value === "true";
  }
  return block;
}

export const bucketPublicAccessBlock = operationsFor("publicAccessBlock", {
  parse: publicAccessBlockOfXml,
  answer: (block) =>
    xmlAnswer(
      "PublicAccessBlockConfiguration",
      Object.entries(blockElements).map(([name, flag]) => text(name, block[flag])),
    ),
  invalid: "MalformedXML",
  missing: ["NoSuchPublicAccessBlockConfiguration", "The public access block configuration was not found"],
  putStatus: 200,
});

export const bucketCors = operationsFor("cors", {
  parse: corsRulesOfXml,
  answer: (rules) => xmlAnswer("CORSConfiguration", rules.map(corsRuleXml)),
  invalid: "InvalidRequest",
  missing: ["NoSuchCORSConfiguration", "The CORS configuration does not exist"],
  putStatus: 200,
});

export function corsRulesOfXml(body: Uint8Array): CorsRule[] {
  return requireOnlyChildren(parseXml(body, "CORSConfiguration"), ["CORSRule"]).all("CORSRule").map(corsRuleOf);
}

function corsRuleOf(rule: XmlElement): CorsRule {
  requireOnlyChildren(rule, ["ID", "AllowedOrigin", "AllowedMethod", "AllowedHeader", "ExposeHeader", "MaxAgeSeconds"]);
  const all = (name: string) => rule.all(name).map(({ value }) => value.trim());
  const [[id], [maxAge], headers, exposeHeaders] = [
    all("ID"),
    all("MaxAgeSeconds"),
    all("AllowedHeader"),
    all("ExposeHeader"),
  ];
  return {
    ...(id !== undefined && { id }),
    origins: all("AllowedOrigin"),
    methods: all("AllowedMethod"),
    ...(headers.length > 0 && { headers }),
    ...(exposeHeaders.length > 0 && { exposeHeaders }),
    ...(maxAge !== undefined && { maxAgeSeconds: Number(maxAge) }),
  };
}

function corsRuleXml({ id, origins, methods, headers, exposeHeaders, maxAgeSeconds }: CorsRule): string {
  const all = (name: string, values: readonly string[] = []) => values.map((value) => text(name, value)).join("");
  return element(
    "CORSRule",
    text("ID", id),
    all("AllowedHeader", headers),
    all("AllowedMethod", methods),
    all("AllowedOrigin", origins),
    all("ExposeHeader", exposeHeaders),
    text("MaxAgeSeconds", maxAgeSeconds),
  );
}

/** Rejects children other than `names`. An unknown element may be a restriction, so ignoring it is unsafe. */
export function requireOnlyChildren(parent: XmlElement, names: readonly string[]): XmlElement {
  const unknown = parent.nonEmptyChildNames.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new S3Error("NotImplemented", `The element ${unknown} is not supported.`);
  return parent;
}

export function xmlAnswer(root: string, content: readonly string[]): Answer {
  return { status: 200, body: xmlDocument(root, ...content) };
}
