/** Opens and closes single folders of a bucket to everybody, and leaves the rest of its policy as it is. */
import { invalidArgument } from "../errors/invalid-argument.js";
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
    // Opening a folder changes only how it may be read.
    const untouched = actions.length > 0 ? statements.filter((one) => !onlyAllows(one, readingActions)) : [];
    const others = statements.filter((one) => !untouched.includes(one));
    return [...untouched, ...withoutPublicFolder(others, { bucket, prefix })];
  }, statementsIn(settings.policy));
  // The bucket's own ACL opens all of it.
  const dropsAcl = settings.acl !== undefined && parts.some(({ prefix }) => prefix === "");
  const { policy: _before, acl, ...others } = settings;
  const policy = policyOf(kept);
  const left = publicRules({ ...others, ...(policy && { policy }), ...(acl && !dropsAcl && { acl }) }, bucket);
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
  return { policy: policyOf([...kept, ...added]) ?? null, ...(dropsAcl && { acl: null }) };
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
  if (!Resource.includes(bucketArn)) return [{ ...statement, Resource }];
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
  return [{ ...statement, Resource }];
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

function policyOf(statements: readonly Statement[]): string | undefined {
  return statements.length === 0 ? undefined : JSON.stringify({ Version: "2012-10-17", Statement: statements });
}

/** A policy may give one value where it could give a list. */
export function listOf(value: unknown): readonly unknown[] {
  return value === undefined ? [] : [value].flat();
}
