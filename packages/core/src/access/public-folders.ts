/** Opens and closes single folders of a bucket to everybody, and leaves the rest of its policy as it is. */
import { invalidArgument } from "../errors/invalid-argument.js";
import { unlessThrown } from "../errors/unless-thrown.js";
import { fileOfPrefix, writtenPrefix } from "../file/path-scope.js";
import { bucketAccessOf } from "../policy/bucket-access.js";
import { reachIn } from "../policy/decide.js";
import type { PolicyAction } from "../policy/grants.js";
import { statementsOf } from "../policy/policy.js";
import type { AccessRule } from "./access-rule.js";
import { prefixPattern, publicPrefixes, withPublicAccess } from "./bucket-policy.js";
import type { BucketSettings, BucketSettingsChange } from "./bucket-settings.js";
import { isRecord } from "./document-checks.js";

type Statement = Readonly<Record<string, unknown>>;

interface Folder {
  readonly bucket: string;
  /** Empty for the whole bucket. */
  readonly prefix: string;
}

/** What `mc` adds to any access to objects, and is of no use without it. */
export const supportingActions = ["s3:GetBucketLocation", "s3:ListBucketMultipartUploads"];
const readingActions = ["s3:GetObject", "s3:ListBucket"];

/**
 * @param folders paths as people write them, and what everybody may do in each from now on; no actions close it
 * @throws QuorumError `invalid_argument` if a folder that is to be closed would stay public
 */
export function publicFoldersChange(
  settings: BucketSettings,
  bucket: string,
  folders: readonly { readonly prefix: string; readonly actions: readonly PolicyAction[] }[],
): BucketSettingsChange {
  const parts = folders.flatMap(({ prefix: path, actions }) =>
    // Closing a folder also closes the file of its name, which may have been opened with it.
    publicPrefixes(actions.length > 0 ? path : path.replace(/(?<=[^/*])\/\*?$/, "")).map((prefix) => ({
      prefix,
      actions,
    })),
  );
  const kept = parts.reduce((statements, { prefix, actions }) => {
    if (actions.length === 0) return withoutPublicFolder(statements, { bucket, prefix });
    // Opening a folder changes only how it may be read without a condition.
    return statements.flatMap((one) => (onlyReads(one) ? narrowed(one, { bucket, prefix }) : [one]));
  }, statementsIn(settings.policy));
  // The bucket's own ACL opens all of it.
  const dropsAcl = settings.acl !== undefined && parts.some(({ prefix }) => prefix === "");
  const { acl: _, ...withoutAcl } = settings;
  const left = rulesWith(kept, dropsAcl ? withoutAcl : settings, bucket);
  for (const { prefix } of parts.filter(({ actions }) => actions.length === 0)) {
    const wider = left.find((rule) => prefix.startsWith(rule.prefix));
    if (wider)
      throw invalidArgument(
        `${bucket}/${prefixPattern(prefix)} would stay public, since other rules open ${bucket}/${prefixPattern(wider.prefix)}`,
      );
  }
  const added = folders.flatMap(({ prefix, actions }) =>
    statementsIn(withPublicAccess(undefined, { bucket, actions, prefixes: [prefix] })),
  );
  return { policy: policyOf([...kept, ...added], settings.policy) ?? null, ...(dropsAcl && { acl: null }) };
}

export interface PublicFolder {
  /** As people write it. */
  readonly path: string;
  /** The most that the public may do there. */
  readonly rights: AccessRule["rights"];
  /** Everybody may read all of it, and perhaps list it. There is no other right, condition, pattern or ACL. */
  readonly isPlain: boolean;
}

/** The folders, and single files, that a bucket's policy and ACL open to the public. */
export function publicFolders(settings: BucketSettings, bucket: string): readonly PublicFolder[] {
  const statements = readableStatementsIn(settings.policy);
  const rules = statements ? rulesWith(statements, settings, bucket) : publicRules(settings, bucket);
  const unusual = statements?.filter((one) => !isPlainReading(one));
  const unusualRules = unusual ? rulesWith(unusual, settings, bucket) : rules;
  // The name `team` is stored as a rule for the folder, and one for the file.
  const folderOf = ({ prefix }: AccessRule) => fileOfPrefix(prefix)?.concat("/") ?? prefix;
  const isPartOfName = (rule: AccessRule) =>
    rule.prefix !== folderOf(rule) &&
    rules.some(({ prefix, rights }) => prefix === folderOf(rule) && rule.rights.every((one) => rights.includes(one)));
  const names = new Set(rules.filter(isPartOfName).map(folderOf));
  return rules
    .filter((rule) => !isPartOfName(rule))
    .map(({ prefix, rights }) => {
      const file = fileOfPrefix(prefix);
      const path = file ?? (names.has(prefix) ? prefix.slice(0, -1) : writtenPrefix(prefix));
      const isUnusual = file !== undefined || unusualRules.some((rule) => folderOf(rule) === prefix);
      return { path, rights, isPlain: rights.includes("read") && !isUnusual };
    });
}

/** @returns undefined for a policy that only its own release could parse */
function readableStatementsIn(policy: string | undefined): Statement[] | undefined {
  return unlessThrown(() => statementsIn(policy));
}

/** What the public may do under these statements. Those that only support an access to objects open no folder. */
function rulesWith(statements: readonly Statement[], { policy: _, ...settings }: BucketSettings, bucket: string) {
  const policy = policyOf(statements.filter((one) => !onlyAllows(one, supportingActions)));
  return publicRules({ ...settings, ...(policy && { policy }) }, bucket);
}

function isPlainReading(statement: Statement): boolean {
  const resources = listOf(statement["Resource"] ?? "*").map(String);
  // `${?}` is a literal question mark.
  const hasPattern = resources.some((one) => /[?*]|\$\{/.test(one.replaceAll(/\$\{[?$]\}|(?<=\/.*)\*$/g, "")));
  const hasLoneFile = resources.some((one) => /\/.*[^*]$/.test(one) && !resources.includes(`${one}/*`));
  return onlyReads(statement) && !hasPattern && !hasLoneFile;
}

/** It lets everybody read or list, without a condition. */
function onlyReads(statement: Statement): boolean {
  return onlyAllows(statement, [...readingActions, ...supportingActions]) && !hasCondition(statement);
}

/** A condition on the prefix of a listing only says which folder is meant. */
function hasCondition({ Condition = {} }: Statement): boolean {
  const namesFolder = ([operator, tests]: [string, unknown]) =>
    ["StringEquals", "StringLike"].includes(operator) && isRecord(tests) && Object.keys(tests).join() === "s3:prefix";
  return !isRecord(Condition) || !Object.entries(Condition).every(namesFolder);
}

/** The most that a bucket's policy and ACL allow to the public. */
export function publicRules(settings: BucketSettings, bucket: string): readonly AccessRule[] {
  // Without a public access block each gateway decides whether ACLs count, so assume that they do.
  const { statements } = bucketAccessOf(settings, { bucket, honorsAcls: true, isPolicyForS3Only: false });
  const open = statements.filter(({ isPublic }) => isPublic);
  // A caller with a key and no name gets what is for everybody, and what is for any key.
  return reachIn({ kind: "key", name: "", rules: [] }, bucket, open).rules;
}

/** Takes away what everybody may do with exactly this prefix, in our own form and in that of `mc`. */
export function withoutPublicFolder(statements: readonly Statement[], folder: Folder): Statement[] {
  const remaining = statements.flatMap((one) => (isForEverybody(one) ? narrowed(one, folder) : [one]));
  const isSupport = (one: Statement) => onlyAllows(one, supportingActions);
  return remaining.some((one) => isForEverybody(one) && !isSupport(one))
    ? remaining
    : remaining.filter((one) => !isSupport(one));
}

/** @returns the statement without the folder, or none if nothing else is left of it */
function narrowed(statement: Statement, { bucket, prefix }: Folder): Statement[] {
  const bucketArn = `arn:aws:s3:::${bucket}`;
  const patterns = [`${prefix}*`, prefixPattern(prefix)];
  const isFolder = (resource: unknown) => patterns.some((pattern) => resource === `${bucketArn}/${pattern}`);
  const Resource = listOf(statement["Resource"]).filter((resource) => !isFolder(resource));
  if (Resource.length === 0) return statement["Resource"] === undefined ? [statement] : [];
  const left = Resource.length === listOf(statement["Resource"]).length ? statement : { ...statement, Resource };
  if (!Resource.includes(bucketArn)) return [left];
  const { Condition } = statement;
  if (Condition === undefined && prefix === "" && statement["Action"] !== undefined) {
    const isGone = (action: unknown) =>
      action === "s3:ListBucket" || (action === "s3:GetObject" && Resource.length === 1);
    const Action = listOf(statement["Action"]).filter((action) => !isGone(action));
    return Action.length > 0 ? [{ ...statement, Action, Resource }] : [];
  }
  for (const [operator, values] of Object.entries({ StringEquals: [prefix], StringLike: patterns })) {
    const tests = isRecord(Condition) ? Condition[operator] : undefined;
    if (!isRecord(Condition) || !isRecord(tests)) continue;
    const listed = listOf(tests["s3:prefix"]);
    const others = listed.filter((value) => !values.some((one) => one === value));
    if (others.length === listed.length) continue;
    const rest = { ...Condition, [operator]: { ...tests, "s3:prefix": others } };
    return others.length > 0 ? [{ ...statement, Resource, Condition: rest }] : [];
  }
  return [left];
}

function onlyAllows(statement: Statement, actions: readonly string[]): boolean {
  return isForEverybody(statement) && listOf(statement["Action"] ?? "*").every((one) => actions.includes(String(one)));
}

export function isForEverybody({ Effect, Principal }: Statement): boolean {
  return Effect === "Allow" && listOf(isRecord(Principal) ? Principal["AWS"] : Principal).includes("*");
}

function statementsIn(policy: string | undefined): Statement[] {
  return policy === undefined ? [] : statementsOf(policy).filter(isRecord);
}

/** @param before gives its `Id` */
function policyOf(statements: readonly Statement[], before = "{}"): string | undefined {
  const document: unknown = JSON.parse(before);
  const Id = isRecord(document) ? document["Id"] : undefined;
  return statements.length === 0 ? undefined : JSON.stringify({ Version: "2012-10-17", Id, Statement: statements });
}

/** A policy may give one value where it could give a list. */
export function listOf(value: unknown): readonly unknown[] {
  return value === undefined ? [] : [value].flat();
}
