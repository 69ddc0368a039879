/** Access keys as a file declares them: how they are read and written, and which steps make the cluster match. */
import { dirname, resolve } from "node:path";
import type { AccessKeyInfo, SetAccessKeyOptions } from "@quorumfs/client";
import {
  anonymousName,
  checkAnonymousRules,
  checkKeyName,
  checkKeyPair,
  isAllowedInCluster,
  parseAccessRule,
} from "@quorumfs/core";
import { readSecret } from "../adapters/read-text.js";
import type { Context } from "../context.js";
import { parseExpiry } from "../options/moment.js";
import type { DeclaredBucket } from "./buckets.js";
import type { Entry } from "./entry.js";
import type { PlanContext, Step } from "./step.js";

const fieldOfOption = { allow: "allow", expiresAt: "expires", pair: "secretKey", grants: "policies" } as const;

export interface DeclaredKey extends Pick<SetAccessKeyOptions, "expiresAt"> {
  readonly entry: Entry;
  readonly name: string;
  readonly allow: readonly string[];
  readonly pair: SetAccessKeyOptions["pair"];
  readonly enabled: boolean | undefined;
}

/** Where secrets are read from. Paths of secret files are relative to `file`, the declaration. */
export type Sources = Pick<Context, "environment" | "terminal" | "clock"> & { readonly file: string };

/** @throws QuorumError `invalid_argument`, and what reading a local file throws */
export async function readKey(entry: Entry, sources: Sources): Promise<DeclaredKey> {
  const fields = entry.fields(["name", "allow", "accessKey", "secretKey", "expires", "enabled"]);
  const { name: nameEntry, allow: rules, accessKey, secretKey, expires, enabled } = fields;
  if (!nameEntry) throw entry.error("a key needs a name");
  const name = nameEntry.check(() => checkKeyName(nameEntry.text()));
  if (!rules || rules.items().length === 0) throw entry.error(`key ${name} needs allow, such as ["read,write:BUCKET"]`);
  for (const rule of rules.items()) {
    const parsed = rule.check(() => parseAccessRule(rule.text()));
    if (name === anonymousName) rule.check(() => checkAnonymousRules([parsed]));
  }
  const forbiddenField = name === anonymousName && (accessKey ?? secretKey ?? expires);
  if (forbiddenField)
    throw forbiddenField.error(`${name} is for requests without a key, so it has no secret and no expiry`);
  if (accessKey && !secretKey) throw accessKey.error("accessKey needs its secretKey");
  if (secretKey && !secretKey.isMap) {
    throw secretKey.error("keep the secret out of this file: write {env: VARIABLE} or {file: PATH}");
  }
  if (expires && !/^(never$|\d{4}-)/.test(expires.word())) {
    throw expires.error("expires must be a time like 2027-01-31T00:00:00Z, or never");
  }
  const pair = secretKey && {
    accessKey: accessKey ? await readValue(accessKey, sources) : name,
    secretKey: await readValue(secretKey, sources),
  };
  return {
    entry,
    name,
    allow: rules.items().map((rule) => rule.text()),
    pair: pair && entry.check(() => checkKeyPair(pair)),
    expiresAt: expires?.check(() => parseExpiry(expires.word(), sources.clock)),
    enabled: enabled?.flag(),
  };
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

export async function planKey(
  { entry, name, allow, pair, expiresAt, enabled }: DeclaredKey,
  key: AccessKeyInfo | undefined,
  { fs, options }: PlanContext,
): Promise<Step[]> {
  const keyOptions = { ...options, allow, expiresAt, ...(pair && { pair }) };
  const isToggled = enabled !== undefined && enabled !== (key?.enabled ?? true);
  const toggle = async () => isToggled && fs.keys[enabled ? "enable" : "disable"](name, options);
  if (!key) {
    const run: Step["run"] = async () => {
      const { accessKey, secretKey } = await fs.keys.create(name, keyOptions);
      await toggle();
      // Only a generated secret is shown. The key `anonymous` has none.
      return pair || secretKey === "" ? undefined : { accessKey, secretKey };
    };
    return [{ action: "create", kind: "key", name, entry, run }];
  }
  const { changed } = await fs.keys.set(name, { ...keyOptions, dryRun: true });
  const fields = [...changed.map((option) => fieldOfOption[option]), ...(isToggled ? ["enabled"] : [])];
  const run = async (): Promise<void> => {
    await fs.keys.set(name, keyOptions);
    await toggle();
  };
  return fields.length === 0 ? [] : [{ action: "change", kind: "key", name, fields, entry, run }];
}

/** `public: none` also takes a bucket out of the rules of the key `anonymous`. */
export async function planAnonymousRules(
  { name, entry, access }: DeclaredBucket,
  anonymous: DeclaredKey | undefined,
  { fs, options }: PlanContext,
): Promise<Step[]> {
  if (access !== "none" || anonymous?.enabled === false) return [];
  if (anonymous?.allow.some((rule) => parseAccessRule(rule).bucket === name)) {
    throw entry.error(`bucket ${name} has public: none, but the key ${anonymousName} opens it`);
  }
  // A declared key has its rules replaced anyway.
  if (anonymous || (await fs.keys.removeAnonymousRules(name, { ...options, dryRun: true })).length === 0) return [];
  const run = async (): Promise<void> => void (await fs.keys.removeAnonymousRules(name, options));
  return [{ action: "change", kind: "key", name: anonymousName, fields: ["allow"], entry, run }];
}

/** The cluster manages these keys itself. */
export function isInternalKey({ name, isGateway }: AccessKeyInfo): boolean {
  // Keys of gateways that joined with an earlier release are not marked.
  return isGateway === true || /^gateway-[\da-f]{16}$/.test(name) || name === "share-links";
}

/** Deleting a key that can operate the cluster might lock its administrators out. */
export function mayPrune(key: AccessKeyInfo): boolean {
  return !isInternalKey(key) && !isAllowedInCluster(key.allow.map(parseAccessRule), "operate");
}

/** The inverse of {@link readKey}, without the secret. */
export function declaredKey({ name, allow, expiresAt, enabled }: AccessKeyInfo): object {
  return { name, allow, ...(expiresAt && { expires: expiresAt.toISOString() }), ...(!enabled && { enabled }) };
}
