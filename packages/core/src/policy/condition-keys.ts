/** The keys that conditions and variables can name. */
import { withoutKeyPrefix } from "../access/named-keys.js";
import { parseS3Tags } from "../content/s3-facts.js";
import { existingTagPrefix, hasExistingTags } from "./existing-tags.js";
import { isLocalAddress } from "./ip-range.js";
import { type Identity, principalsOf, type Question, type RequestFacts } from "./question.js";

export interface ConditionKey {
  readonly name: string;
  readonly type: "string" | "number" | "date" | "boolean" | "address";
  /** A date is in seconds since 1970. Undefined if the request has no such value. */
  readonly valueOf: (question: Question) => string | readonly string[] | undefined;
  /** Further values that a reader could take for this key's. */
  readonly otherValuesOf?: (question: Question) => readonly string[];
}

export const jwtClaims = ["sub", "iss", "aud", "email", "preferred_username"] as const;

/** The keys about the caller. Only these can be variables. */
const callerKeys = new Map<string, (identity: Identity) => string | undefined>([
  ["aws:username", userNameOf],
  ["aws:userid", userIdOf],
  ["aws:PrincipalType", (identity) => (userNameOf(identity) ? "User" : identity.session ? "AssumedRole" : "Anonymous")],
  ["aws:PrincipalArn", (identity) => principalsOf(identity).map(principalArn)[0]],
  ...jwtClaims.map((claim) => [`jwt:${claim}`, ({ session }: Identity) => session?.claims?.[`jwt:${claim}`]] as const),
]);

/** Its values are compared without their optional prefix, or the other spelling would get around a Deny. */
export const kmsKeyIdName = "s3:x-amz-server-side-encryption-aws-kms-key-id";

const dayMs = 24 * 60 * 60 * 1000;
const tagFamilies = [
  ["s3:RequestObjectTag/", requestTagsOf],
  [existingTagPrefix, existingTagsOf],
] as const;

const fact =
  (name: Exclude<keyof RequestFacts, "retainUntilMs">) =>
  ({ request }: Question) =>
    request.facts?.[name];

const retention =
  (convert: (untilMs: number, wallMs: number) => number) =>
  ({ request, wallMs }: Question) =>
    request.facts?.retainUntilMs === undefined ? undefined : String(convert(request.facts.retainUntilMs, wallMs));

const keys: readonly (readonly [ConditionKey["name"], ConditionKey["type"], ConditionKey["valueOf"]])[] = [
  ...[...callerKeys].map(([name, read]) => [name, "string", ({ identity }: Question) => read(identity)] as const),
  ["aws:SourceIp", "address", ({ origin }) => origin.address],
  ["aws:SecureTransport", "boolean", ({ origin }) => String(origin.isEncrypted)],
  ["aws:CurrentTime", "date", ({ wallMs }) => String(wallMs / 1000)],
  ["aws:EpochTime", "date", ({ wallMs }) => String(Math.floor(wallMs / 1000))],
  ["aws:Referer", "string", ({ origin }) => origin.referer],
  ["aws:UserAgent", "string", ({ origin }) => origin.userAgent],
  ["s3:authType", "string", ({ origin }) => origin.authType],
  ["s3:prefix", "string", ({ request }) => (request.action.startsWith("s3:ListBucket") ? request.path : undefined)],
  ["s3:delimiter", "string", fact("delimiter")],
  ["s3:max-keys", "number", fact("maxKeys")],
  ["s3:VersionId", "string", versionIdOf],
  ["s3:x-amz-acl", "string", fact("acl")],
  ["s3:x-amz-copy-source", "string", fact("copySource")],
  ["s3:x-amz-metadata-directive", "string", fact("metadataDirective")],
  ["s3:x-amz-server-side-encryption", "string", fact("encryption")],
  [kmsKeyIdName, "string", ({ request: { facts } }) => facts?.kmsKeyId && withoutKeyPrefix(facts.kmsKeyId)],
  ["s3:x-amz-server-side-encryption-customer-algorithm", "string", fact("customerAlgorithm")],
  ["s3:x-amz-storage-class", "string", fact("storageClass")],
  ["s3:RequestObjectTagKeys", "string", (question) => requestTagsOf(question)?.map(([key]) => key)],
  ["s3:object-lock-mode", "string", fact("lockMode")],
  ["s3:object-lock-legal-hold", "string", fact("legalHold")],
  ["s3:object-lock-retain-until-date", "date", retention((untilMs) => untilMs / 1000)],
  [
    "s3:object-lock-remaining-retention-days",
    "number",
    retention((untilMs, nowMs) => Math.ceil((untilMs - nowMs) / dayMs)),
  ],
];

/** Finds a key by its name in any case. */
export function conditionKeyNamed(text: string): ConditionKey | undefined {
  for (const [tagKeyPrefix, tagsOf] of tagFamilies) {
    if (!text.toLowerCase().startsWith(tagKeyPrefix.toLowerCase())) continue;
    const tag = text.slice(tagKeyPrefix.length);
    const valueOf = (question: Question) => tagsOf(question)?.find(([key]) => key === tag)?.[1];
    // AWS ignores the case of the tag's name here, and MinIO does not. A native caller can also repeat a tag.
    const otherValuesOf = (question: Question) =>
      tagsOf(question)?.flatMap(([key, value]) => (key.toLowerCase() === tag.toLowerCase() ? value : [])) ?? [];
    return { name: tagKeyPrefix + tag, type: "string", valueOf, otherValuesOf };
  }
  const found = keys.find(([name]) => name.toLowerCase() === text.toLowerCase());
  const key = found && { name: found[0], type: found[1], valueOf: found[2] };
  return key?.type === "address" ? { ...key, otherValuesOf: clientsOfLocalProxy } : key;
}

/**
 * A proxy in an allowed network must not pass its address on to everybody. A public address is left alone: that is an
 * office's own proxy or a CDN, which a policy written for AWS names on purpose.
 */
function clientsOfLocalProxy({ origin }: Question): readonly string[] {
  const { claimedAddresses = [] } = origin;
  return claimedAddresses.length > 0 && isLocalAddress(origin.address ?? "") ? claimedAddresses : [];
}

/** In MinIO, some keys are empty instead of missing, and a service account or a session counts as a role. */
export function keyInMinio(key: ConditionKey): ConditionKey {
  if (["aws:Referer", "aws:UserAgent", "s3:VersionId"].includes(key.name))
    return { ...key, valueOf: (question) => key.valueOf(question) ?? "" };
  // MinIO goes by what any proxy says.
  if (key.type === "address") return { ...key, otherValuesOf: ({ origin }) => origin.claimedAddresses ?? [] };
  if (key.name !== "aws:PrincipalType") return key;
  const isDerived = (identity: Identity) =>
    identity.kind === "key" &&
    (identity.session !== undefined || principalsOf(identity)[0] !== `user/${identity.name}`);
  return { ...key, valueOf: (question) => (isDerived(question.identity) ? "AssumedRole" : key.valueOf(question)) };
}

export const variableNames: readonly string[] = [...callerKeys.keys()];

export function variableOf(identity: Identity, name: string): string | undefined {
  return callerKeys.get(name)?.(identity);
}

/** @param principal `user/NAME`, `role/NAME` or `group/NAME` */
export function principalArn(principal: string): string {
  return `arn:aws:iam:::${principal}`;
}

function userNameOf(identity: Identity): string | undefined {
  if (identity.userName !== undefined) return identity.userName;
  const [principal] = principalsOf(identity);
  return principal?.startsWith("user/") ? principal.slice("user/".length) : undefined;
}

export function userIdOf(identity: Identity): string {
  const { name, session } = identity;
  return userNameOf(identity) ?? (session ? `${name}:${session.claims?.["jwt:sub"]}` : "anonymous");
}

/** A snapshot has two values, so that a condition can name all snapshots, or one. */
function versionIdOf({ request: { facts } }: Question): string | readonly string[] | undefined {
  return facts?.snapshot === undefined ? facts?.versionId || undefined : ["snapshot", `snapshot/${facts.snapshot}`];
}

function existingTagsOf({ request: { action, existing } }: Question): ReturnType<typeof parseS3Tags> | undefined {
  return typeof existing === "object" && hasExistingTags(action) ? parseS3Tags(existing.tags) : undefined;
}

function requestTagsOf({ request }: Question): ReturnType<typeof parseS3Tags> | undefined {
  return request.facts?.tags ? parseS3Tags(request.facts.tags) : undefined;
}
