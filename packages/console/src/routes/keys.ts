import type { AccessKeyInfo, NewAccessKey, QuorumFs, RoleTrustOptions } from "@quorumfs/client";
import {
  anonymousName,
  clusterRights,
  everyBucket,
  formatAccessRule,
  ignore,
  invalidArgument,
  rights,
  storedAllow,
} from "@quorumfs/core";
import { wallDate } from "@quorumfs/platform";
import { Fields } from "@quorumfs/service/http";
import type { KeyList, KeySecret, KeyView } from "../api/index.js";
import type { ConsoleConfig } from "../config.js";
import { withReadyMade } from "../ready-made-policies.js";
import { isUser, keyViews, withPublicBlocks } from "../views/key-view.js";
import { ifUnchanged, readFields, required, textList, textMap } from "./fields.js";
import type { RequestContext, Routes } from "./route.js";

const rulesMax = 1000;
const passwordCharsMin = 8;
/** Time to copy a new secret before the session ends with the old one. */
const ownGraceMsMin = 60_000;
const allRights = [...rights, "bypass", ...clusterRights] as const;

interface ServerKeys {
  readonly login: ConsoleConfig["login"];
  readonly machinesAccessKey: string | undefined;
}

export const keyRoutes = ({ login, machinesAccessKey }: ServerKeys): Routes => ({
  "GET /api/keys": async (context): Promise<KeyList> => {
    const setBy = ({ name, pairs }: KeyView): KeyView["setBy"] =>
      pairs.some(({ accessKey }) => accessKey === machinesAccessKey) ? "the cluster secret" : settingOf(name, login);
    const keys = await listKeys(await context.client(), context);
    const blocked = await bucketsThatBlockAnonymous(keys, context);
    return { keys: keys.map((key) => ({ ...withPublicBlocks(key, blocked), setBy: setBy(key) })) };
  },
  "POST /api/keys": async (context): Promise<KeySecret> => {
    const { name, allow, expiresAt, grants, password } = await readKeyRequest(context);
    const cluster = await context.client();
    const pair = password !== undefined && { pair: { accessKey: name, secretKey: password } };
    // "never" is the default for a new key, so only a date is passed on.
    const options = {
      allow,
      ...grants,
      ...pair,
      ...(typeof expiresAt === "object" && { expiresAt }),
      signal: context.signal,
    };
    const created = await withReadyMade(context, grants.policies, () => cluster.keys.create(name, options));
    context.response.statusCode = 201;
    return secretOf(created);
  },
  "POST /api/keys/change": async (context) => {
    const { name, allow, expiresAt, grants, password } = await readKeyRequest(context);
    if (password !== undefined) refuseIfInSettings(name, login);
    const cluster = await context.client();
    const change = {
      allow,
      ...grants,
      // The SDK removes all rules only together with a change of the grants, even an empty one.
      ...(allow?.length === 0 && { groups: grants.groups ?? {} }),
      ...(expiresAt && { expiresAt }),
      ...(password !== undefined && { pair: { accessKey: await accessKeyOf(name, context), secretKey: password } }),
    };
    await withReadyMade(context, grants.policies, () => cluster.keys.set(name, { ...change, ...ifUnchanged(context) }));
    context.response.statusCode = 204;
  },
  "POST /api/keys/enabled": async (context) => {
    const fields = await readFields(context, ["name", "enabled"]);
    const action = required(fields.flag("enabled"), "enabled") ? "enable" : "disable";
    await (await context.client()).keys[action](required(fields.text("name"), "name"), ifUnchanged(context));
    context.response.statusCode = 204;
  },
  "POST /api/keys/rotate": async (context): Promise<KeySecret> => {
    const fields = await readFields(context, ["name", "graceMs"]);
    const options = { graceMs: required(fields.number("graceMs"), "graceMs"), ...ifUnchanged(context) };
    const name = required(fields.text("name"), "name");
    refuseIfInSettings(name, login);
    const key = await findKey(name, context);
    if (key && isUser(key))
      throw invalidArgument("a rotation would replace the user's name and password; give it a new password instead");
    if (key && options.graceMs < ownGraceMsMin && isOwnKey(key, context)) {
      throw invalidArgument(
        "that would log you out before you could save the new secret; let the old one work for a while",
      );
    }
    return secretOf(await (await context.client()).keys.rotate(name, options));
  },
  "DELETE /api/keys": async (context) => {
    await (await context.client()).keys.delete(context.query.required("name"), ifUnchanged(context));
    context.response.statusCode = 204;
  },
});

/** The setting from which each start of the server sets this key's secret. */
function settingOf(name: string, login: ServerKeys["login"]): KeyView["setBy"] {
  if (login === "root-user" && name === "root") return "MINIO_ROOT_PASSWORD";
  return login === "first-key" && name === "default" ? "--secret-key" : undefined;
}

function refuseIfInSettings(name: string, login: ServerKeys["login"]): void {
  const setting = settingOf(name, login);
  if (setting)
    throw invalidArgument(`the next start would undo that; change ${setting} on all machines, and restart them`);
}

export async function listKeys(client: QuorumFs, { clock, signal }: RequestContext): Promise<readonly KeyView[]> {
  const [keys, groups] = await Promise.all([client.keys.list({ signal }), client.access.groups({ signal })]);
  return keyViews(
    keys.filter(({ isGateway }) => !isGateway),
    groups,
    clock.wallMs(),
  );
}

async function bucketsThatBlockAnonymous(
  keys: readonly KeyView[],
  { client, signal }: RequestContext,
): Promise<readonly string[]> {
  const { buckets } = await client();
  const names = new Set(keys.find(({ name }) => name === anonymousName)?.rules.map(({ bucket }) => bucket));
  const blocked = [...names].map(async (name) => {
    const stored = await buckets.settings(name, { signal }).catch(ignore("not_found", "permission_denied"));
    return stored?.settings.publicAccessBlock?.restrictPublicBuckets ? [name] : [];
  });
  return (await Promise.all(blocked)).flat();
}

async function findKey(name: string, { client, signal }: RequestContext): Promise<AccessKeyInfo | undefined> {
  return (await (await client()).keys.list({ signal })).find((key) => key.name === name);
}

function isOwnKey({ pairs }: AccessKeyInfo, { viewer }: RequestContext): boolean {
  const own = viewer().connection.login?.key?.accessKey;
  return pairs.some(({ accessKey }) => accessKey === own);
}

async function accessKeyOf(name: string, context: RequestContext): Promise<string> {
  const key = await findKey(name, context);
  if (key?.trust) throw invalidArgument("a role has no password");
  return key?.pairs[0]?.accessKey ?? name;
}

/** @throws QuorumError `invalid_argument`; the cluster checks the rest */
export function passwordOf(fields: Fields): string | undefined {
  const password = fields.text("password");
  // The login drops such blanks, since they often come with a pasted secret.
  if (password === undefined || (password.length >= passwordCharsMin && password === password.trim())) return password;
  throw invalidArgument(`a password has at least ${passwordCharsMin} characters, and no blank at either end`);
}

/** 0 means that the key never expires. It is read separately, because `whole` accepts only numbers from 1. */
export function validMsOf(fields: Fields): number | undefined {
  return fields.number("validMs") === 0 ? 0 : fields.whole("validMs", Number.MAX_SAFE_INTEGER);
}

function secretOf({ name, accessKey, secretKey }: NewAccessKey): KeySecret {
  return { name, accessKey, secretKey };
}

async function readKeyRequest(context: RequestContext) {
  const fields = await readFields(context, [
    "name",
    "rules",
    "validMs",
    "groups",
    "policies",
    "parent",
    "limit",
    "trust",
    "password",
  ]);
  const validMs = validMsOf(fields);
  const expiresAt = validMs ? wallDate(context.clock.wallMs() + validMs) : ("never" as const);
  return {
    name: required(fields.text("name"), "name"),
    password: passwordOf(fields),
    allow: ruleTexts(fields),
    grants: {
      groups: textList(fields, "groups"),
      policies: textList(fields, "policies"),
      parent: fields.text("parent"),
      limit: fields.text("limit"),
      trust: fields.unchecked("trust") === undefined ? undefined : trustOf(fields.unchecked("trust")),
    },
    expiresAt: validMs === undefined ? undefined : expiresAt,
  };
}

function trustOf(value: unknown): RoleTrustOptions {
  const names = ["issuer", "audience", "subjects", "jwks", "groupsClaim", "groupByClaim", "login", "scopes"];
  const trust = new Fields(value, [...names, "clientSecret"]);
  const subjects = textList(trust, "subjects");
  return {
    issuer: required(trust.text("issuer"), "issuer"),
    audience: required(trust.text("audience"), "audience"),
    ...(subjects && { subjects }),
    jwks: trust.text("jwks"),
    groupsClaim: trust.text("groupsClaim") ?? "",
    groupByClaim: textMap(trust, "groupByClaim"),
    login: trust.flag("login") ?? false,
    scopes: textList(trust, "scopes") ?? [],
    clientSecret: trust.text("clientSecret"),
  };
}

/** @returns undefined if the field is missing */
export function ruleTexts(fields: Fields): readonly string[] | undefined {
  if (fields.unchecked("rules") === undefined) return undefined;
  return storedAllow(fields.list("rules", rulesMax).map(ruleText));
}

function ruleText(item: unknown): string {
  const rule = new Fields(item, ["rights", "bucket", "prefix"]);
  const requestedRights = rule.list("rights", allRights.length);
  const validRights = allRights.filter((right) => requestedRights.includes(right));
  if (validRights.length === 0 || validRights.length < requestedRights.length) {
    throw invalidArgument(`each rule needs one or more of the rights ${allRights.join(", ")}`);
  }
  const bucket = required(rule.text("bucket"), "bucket");
  const prefix = rule.text("prefix") ?? "";
  if (bucket === everyBucket && prefix !== "")
    throw invalidArgument("a rule for every bucket cannot name a folder or file; choose a bucket, or empty that field");
  return formatAccessRule({ rights: validRights, bucket, prefix });
}
