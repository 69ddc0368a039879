/**
 * Users, service accounts and roles as a file declares them: how they are read and written, and which steps make the
 * cluster match.
 */
import { dirname, resolve } from "node:path";
import type { AccessKeyInfo, KeyGrants, SetAccessKeyOptions } from "@quorumfs/client";
import {
  anonymousName,
  checkAnonymousRules,
  checkKeyName,
  checkKeyPair,
  isAccessKeyOfClusterSecret,
  isAllowedInCluster,
  isGatewayKeyName,
  parseAccessRule,
  refused,
  sitePolicyName,
  storedRules,
  writtenAllow,
} from "@quorumfs/core";
import { readSecret } from "../adapters/read-text.js";
import type { Context } from "../context.js";
import { parseExpiry } from "../options/moment.js";
import type { DeclaredBucket } from "./buckets.js";
import { isSameJson, isSameSet, parseJsonText, readAllow, readPolicyText, readTexts } from "./documents.js";
import type { Planning } from "./endings.js";
import type { Entry } from "./entry.js";
import type { Lists } from "./given.js";
import type { PlanContext, Step } from "./step.js";
import { changedTrustFields, declaredTrust, readTrust, trustFields } from "./trust.js";

const fieldOfOption = { allow: "allow", expiresAt: "expires", pair: "secretKey", grants: "clientSecret" } as const;
const commonFields = ["name", "allow", "groups", "policies", "limit", "expires", "enabled"] as const;

export interface DeclaredKey extends Pick<SetAccessKeyOptions, "expiresAt"> {
  readonly entry: Entry;
  readonly name: string;
  readonly allow: readonly string[] | undefined;
  /** Only those that the file names. An empty `limit` stands for none. */
  readonly grants: KeyGrants;
  readonly pair?: SetAccessKeyOptions["pair"];
  readonly clientSecret?: string | undefined;
  readonly enabled: boolean | undefined;
}

/** Where secrets are read from. Paths of secret files are relative to `file`, the declaration. */
export type Sources = Pick<Context, "environment" | "terminal" | "clock"> & { readonly file: string };

/** @throws QuorumError `invalid_argument`, and what reading a local file throws */
export async function readKey(entry: Entry, sources: Sources): Promise<DeclaredKey> {
  const fields = entry.fields([...commonFields, "parent", "accessKey", "secretKey"]);
  const { allow, groups, policies, limit, parent, accessKey, secretKey, expires } = fields;
  const key = readCommonFields(entry, fields, sources);
  const { name } = key;
  if (!key.allow?.length && !(groups ?? policies ?? parent))
    throw entry.error(`key ${name} needs allow, such as ["read,write:BUCKET"], or groups, policies or a parent`);
  const ownRights = parent && (allow ?? groups ?? policies);
  if (ownRights) throw ownRights.error("a service account has the rights of its parent and none of its own");
  const forbiddenField =
    name === anonymousName && (accessKey ?? secretKey ?? expires ?? groups ?? policies ?? limit ?? parent);
  if (forbiddenField)
    throw forbiddenField.error(`${name} is for requests without a key, so it has only rules, no secret and no expiry`);
  if (accessKey && !secretKey) throw accessKey.error("accessKey needs its secretKey");
  const pair = secretKey && {
    accessKey: accessKey ? await readValue(accessKey, sources) : name,
    secretKey: await readSecretValue(secretKey, sources),
  };
  const grants = { ...key.grants, ...(parent && { parent: parent.text() }) };
  return { ...key, grants, pair: pair && entry.check(() => checkKeyPair(pair)) };
}

/** @throws QuorumError as {@link readKey} */
export async function readRole(entry: Entry, sources: Sources): Promise<DeclaredKey> {
  const fields = entry.fields([...commonFields, ...trustFields, "clientSecret"]);
  const key = readCommonFields(entry, fields, sources);
  const grants = { ...key.grants, trust: readTrust(entry, fields) };
  return { ...key, grants, clientSecret: fields.clientSecret && (await readSecretValue(fields.clientSecret, sources)) };
}

function readCommonFields(
  entry: Entry,
  fields: Partial<Record<(typeof commonFields)[number], Entry>>,
  { clock }: Sources,
): DeclaredKey {
  const { name: nameEntry, allow, limit, expires, enabled } = fields;
  if (!nameEntry) throw entry.error("a key needs a name");
  const name = nameEntry.check(() => checkKeyName(nameEntry.text()));
  const rules = readAllow(allow, name === anonymousName ? checkAnonymousRules : undefined);
  if (expires && !/^(never$|\d{4}-)/.test(expires.word())) {
    throw expires.error("expires must be a time like 2027-01-31T00:00:00Z, or never");
  }
  const [groups, policies] = [readTexts(fields.groups), readTexts(fields.policies)];
  return {
    entry,
    name,
    allow: rules?.map(parseAccessRule).flatMap(storedRules),
    grants: {
      ...(groups && { groups }),
      ...(policies && { policies }),
      ...(limit && { limit: limit.value === "none" ? "" : readPolicyText(limit) }),
    },
    expiresAt: expires?.check(() => parseExpiry(expires.word(), clock)),
    enabled: enabled?.flag(),
  };
}

function readSecretValue(entry: Entry, sources: Sources): Promise<string> {
  if (!entry.isMap) throw entry.error("keep the secret out of this file: write {env: VARIABLE} or {file: PATH}");
  return readValue(entry, sources);
}

async function readValue(entry: Entry, { environment, terminal, file: declarationFile }: Sources): Promise<string> {
  if (!entry.isMap) return entry.text();
  const { env, file } = entry.fields(["env", "file"]);
  if (file && !env) {
    return readSecret(resolve(dirname(declarationFile), file.text()), terminal).catch((thrown: unknown) => {
      throw file.withLocation(thrown);
    });
  }
  if (!env || file) throw entry.error("give either env or file");
  const value = environment[env.text()];
  if (value) return value;
  throw env.error(`the environment variable ${env.text()} is not set`);
}

/** The policies by which this cluster confines the keys from other sites, also after a promotion. */
export function sitePolicies({ fs }: Pick<PlanContext, "fs">): string[] {
  return fs.buckets.known().flatMap(({ site }) => (site ? sitePolicyName(site.peer) : []));
}

/** @param declared with all the rules, groups and policies that the key is to have */
export async function planKey(
  declared: DeclaredKey,
  key: AccessKeyInfo | undefined,
  { fs, options, prune }: PlanContext,
): Promise<Step[]> {
  const { entry, name, allow, grants, pair, clientSecret, expiresAt, enabled } = declared;
  const kind = grants.trust ? "role" : "key";
  const trust = grants.trust && { ...grants.trust, clientSecret };
  const keyOptions = { ...options, allow, expiresAt, ...(pair && { pair }) };
  const isToggled = enabled !== undefined && enabled !== (key?.enabled ?? true);
  const toggle = async () => isToggled && fs.keys[enabled ? "enable" : "disable"](name, options);
  if (!key) {
    const run: Step["run"] = async () => {
      const { accessKey, secretKey } = await fs.keys.create(name, { ...keyOptions, ...grants, trust });
      await toggle();
      // Only a generated secret is shown. Roles and the key `anonymous` have none.
      return pair || secretKey === "" ? undefined : { accessKey, secretKey };
    };
    return [{ action: "create", kind, name, entry, run }];
  }
  if (key.parent !== grants.parent || !key.trust !== !trust) {
    const what = key.trust ? "a role" : key.parent ? `a service account of ${key.parent}` : "a user";
    throw entry.error(`${name} is ${what}, which cannot be changed; delete it first`, "precondition_failed");
  }
  // Compared here, since the SuperNode would refuse groups and policies that only earlier steps create.
  const { groups = [], policies: named = [], limit = prune ? "" : (key.limit ?? "") } = grants;
  // A file that is applied at both sites must not open this one's own buckets to the other's keys.
  const policies = [...new Set([...named, ...sitePolicies({ fs }).filter((one) => key.policies?.includes(one))])];
  const change = {
    ...(!isSameSet(groups, key.groups) && { groups }),
    ...(!isSameSet(policies, key.policies) && { policies }),
    ...(!isSameJson(limit, key.limit) && { limit }),
  };
  // Only the SuperNode can compare the secrets. The SDK clears the rules only together with some change of grants.
  const request = {
    ...keyOptions,
    ...(allow?.length === 0 && { groups: {} }),
    ...(key.trust?.login && { trust: { ...key.trust, clientSecret } }),
  };
  const { changed } = await fs.keys.set(name, { ...request, dryRun: true });
  const fields = [
    ...changed.map((option) => fieldOfOption[option]),
    ...Object.keys(change),
    ...(key.trust && trust ? changedTrustFields(key.trust, trust) : []),
    ...(isToggled ? ["enabled"] : []),
  ];
  const run = async (): Promise<void> => {
    await fs.keys.set(name, { ...request, ...change, trust });
    await toggle();
  };
  return fields.length === 0 ? [] : [{ action: "change", kind, name, fields, entry, run }];
}

/** `public: none` also takes a bucket out of the rules of the key `anonymous`. */
export async function planAnonymousRules(
  { name, entry, access }: DeclaredBucket,
  anonymous: DeclaredKey | undefined,
  { fs, options, claims }: Planning,
): Promise<Step[]> {
  if (access !== "none" || anonymous?.enabled === false) return [];
  const opens = ({ allow }: Lists) => allow?.some((rule) => parseAccessRule(rule).bucket === name);
  if (anonymous && opens(anonymous))
    throw entry.error(`bucket ${name} has public: none, but the key ${anonymousName} opens it`);
  if ((await fs.keys.removeAnonymousRules(name, { ...options, dryRun: true })).length === 0) return [];
  const other = claims.others.find((one) => one.kind === "key" && one.name === anonymousName && opens(one.given));
  if (other) throw refused(`the file ${other.file} declares access to ${name}; remove it there first`);
  const run = async (): Promise<void> => void (await fs.keys.removeAnonymousRules(name, options));
  return [{ action: "change", kind: "key", name: anonymousName, fields: ["allow"], entry, run }];
}

/** The cluster manages these keys itself. */
export function isInternalKey({ name, isGateway }: AccessKeyInfo): boolean {
  return isGateway === true || isGatewayKeyName(name) || name === "share-links";
}

/** The servers' own settings give these keys their access, so they outlast any file that lists them, as an export does. */
export function isKeyOfCluster(key: AccessKeyInfo | undefined): boolean {
  if (!key) return false;
  const isRootUser = key.name === "root" && isAllowedInCluster(key.allow.map(parseAccessRule), "operate");
  return isRootUser || isInternalKey(key) || key.pairs.some(({ accessKey }) => isAccessKeyOfClusterSecret(accessKey));
}

/** The inverse of {@link readKey} and {@link readRole}, without secrets. */
export function declaredKey(key: AccessKeyInfo): object {
  const { name, allow, groups, policies, parent, limit, trust, expiresAt, enabled } = key;
  const hasNoRights = allow.length === 0 && !(groups ?? policies ?? parent ?? trust);
  return {
    name,
    ...(trust && declaredTrust(trust)),
    ...(parent ? { parent } : { allow: writtenAllow(allow) }),
    // An empty `allow` alone would be refused as a mistake.
    ...((groups || hasNoRights) && { groups: groups ?? [] }),
    ...(policies && { policies }),
    ...(limit && { limit: parseJsonText(limit) }),
    ...(expiresAt && { expires: expiresAt.toISOString() }),
    ...(!enabled && { enabled }),
  };
}
