/**
 * Basic bucket policies: the part of the policy language that release 0.2.0 knows, in which statements only allow. A
 * policy that such a release has saved keeps this reading until it is saved again. `policy/policy.ts` reads all others.
 */
import { invalidArgument } from "../errors/invalid-argument.js";
import { fileOfPrefix, storedPrefixes } from "../file/path-scope.js";
import { quoteJson } from "../file/quote.js";
import { compilePolicy } from "../policy/policy.js";
import { anonymousName } from "./access-key.js";
import type { Right } from "./access-rule.js";

/**
 * The actions that a policy can allow, each with the right that includes it. Those under `list` apply to the bucket,
 * and the others to its files.
 */
export const policyActions = {
  GetObject: "read",
  GetObjectAcl: "read",
  GetObjectTagging: "read",
  PutObject: "write",
  PutObjectAcl: "write",
  PutObjectTagging: "write",
  DeleteObjectTagging: "write",
  AbortMultipartUpload: "write",
  ListMultipartUploadParts: "write",
  DeleteObject: "delete",
  ListBucket: "list",
  ListBucketVersions: "list",
  ListBucketMultipartUploads: "list",
  GetBucketLocation: "list",
} as const satisfies Record<string, Right>;
export type PolicyAction = keyof typeof policyActions;

/** A path, or all paths that begin with it. */
interface PathPattern {
  readonly text: string;
  readonly isPrefix: boolean;
}

export interface Grant {
  /** Whom the grant applies to: `everybody` (even without a key), `any key`, or the named keys. */
  readonly to: "everybody" | "any key" | readonly string[];
  readonly action: PolicyAction;
  /** The paths of files, or the prefixes that may be listed. */
  readonly paths: readonly PathPattern[];
}

export const everyPath: readonly PathPattern[] = [{ text: "", isPrefix: true }];

export interface GrantRequest {
  /** The name of the caller's key; undefined if it has none. */
  readonly key: string | undefined;
  readonly action: PolicyAction;
  /** The path to check. If undefined, the question is whether the action is allowed on at least one path. */
  readonly path: string | undefined;
}

export function isGranted(grants: readonly Grant[], { key, action, path }: GrantRequest): boolean {
  return grants.some(
    ({ to, action: grantedAction, paths }) =>
      grantedAction === action &&
      (to === "everybody" || (key !== undefined && (to === "any key" || to.includes(key)))) &&
      paths.some(({ text, isPrefix }) => path === undefined || (isPrefix ? path.startsWith(text) : path === text)),
  );
}

/** As in S3, a grant is public unless it names the keys. */
export function isPublicGrant({ to }: Grant): boolean {
  return typeof to === "string";
}

/** S3's limit. */
const policyLengthMax = 20 * 1024;
const resourcePrefix = "arn:aws:s3:::";
const keyPrincipal = /^(?:arn:aws:iam::(?:quorumfs)?:user\/)?([A-Za-z0-9][A-Za-z0-9._@-]{0,63})$/;

/** @throws QuorumError `invalid_argument` */
export function parsePolicy(policy: string, bucket: string): Grant[] {
  return statementsOf(policy).flatMap((statement) => grantsOfStatement(statement, bucket));
}

export function isBasicPolicy(policy: string, bucket: string): boolean {
  try {
    parsePolicy(policy, bucket);
    // Release 0.2.0 knows neither of these.
    return !/^\uFEFF|"ID"\s*:/.test(policy);
  } catch {
    return false;
  }
}

/**
 * Replaces what a policy allows to everybody, and keeps its other statements.
 *
 * @param access.prefixes as people write them
 * @returns undefined if no statement is left
 */
export function withPublicAccess(
  policy: string | undefined,
  access: { readonly bucket: string; readonly actions: readonly PolicyAction[]; readonly prefixes: readonly string[] },
): string | undefined {
  const { bucket, actions } = access;
  const prefixes = access.prefixes.flatMap(publicPrefixes);
  const patterns = prefixes.map(prefixPattern);
  const listed = prefixes.filter((prefix) => fileOfPrefix(prefix) === undefined).map(prefixPattern);
  const keptStatements = (policy === undefined ? [] : statementsOf(policy)).filter(
    (statement) => !isPolicyForEverybody(JSON.stringify({ Statement: statement }), bucket),
  );
  const addedStatements = actions.map((action) => ({
    Effect: "Allow",
    Principal: { AWS: ["*"] },
    Action: [`s3:${action}`],
    ...(policyActions[action] === "list"
      ? { Resource: [resourcePrefix + bucket], Condition: { StringLike: { "s3:prefix": listed } } }
      : { Resource: patterns.map((pattern) => `${resourcePrefix}${bucket}/${pattern}`) }),
  }));
  const statements = [...keptStatements, ...addedStatements];
  return statements.length === 0 ? undefined : JSON.stringify({ Version: "2012-10-17", Statement: statements });
}

/** @throws QuorumError `invalid_argument` */
export function publicPrefixes(path: string): readonly string[] {
  if (path.slice(0, -1).includes("*")) throw invalidArgument("a public path can have a * only at its end");
  return storedPrefixes(path);
}

/** The pattern for the paths that a stored prefix stands for. */
export function prefixPattern(prefix: string): string {
  const file = fileOfPrefix(prefix);
  const literal = (file ?? prefix).replaceAll(/\?|\$(?=\{)/g, "${$&}");
  return file === undefined ? `${literal}*` : literal;
}

function isPolicyForEverybody(policy: string, bucket: string): boolean {
  const nobody = { kind: "anonymous", rules: [] } as const;
  const statements = compilePolicy(policy, { title: "the policy", bucket });
  return statements.some((statement) => statement.effect === "Allow" && statement.reach(nobody, bucket));
}

export function statementsOf(policy: string): unknown[] {
  if (policy.length > policyLengthMax) throw policyError(`is longer than ${policyLengthMax} characters`);
  const { Version = "2012-10-17", Statement = [] } = fieldsOf(parseJson(policy), ["Version", "Id", "ID", "Statement"]);
  if (Version !== "2012-10-17" && Version !== "2008-10-17") throw unsupported("the Version", Version, "2012-10-17");
  const statements = [Statement].flat();
  if (statements.length === 0) throw policyError("has no Statement");
  return statements;
}

function parseJson(policy: string): unknown {
  try {
    return JSON.parse(policy.replace(/^\uFEFF/, ""));
  } catch {
    throw policyError("is not valid JSON");
  }
}

function grantsOfStatement(statement: unknown, bucket: string): Grant[] {
  const fields = fieldsOf(statement, ["Sid", "Effect", "Principal", "Action", "Resource", "Condition"]);
  const { Effect, Principal, Action, Resource, Condition = {} } = fields;
  if (Effect !== "Allow") throw unsupported("the Effect", Effect, "Allow; whatever is not allowed is refused");
  const to = principalsOf(Principal);
  const arn = resourcePrefix + bucket;
  const resources = stringsOf(Resource, "Resource");
  const foreignResource = resources.find((resource) => resource !== arn && !resource.startsWith(`${arn}/`));
  if (foreignResource !== undefined) throw unsupported("the Resource", foreignResource, `${arn} or ${arn}/PREFIX*`);
  const files = resources.filter((resource) => resource !== arn).map((file) => patternOf(file.slice(arn.length + 1)));
  const prefixes = prefixesOf(Condition);
  const grants = stringsOf(Action, "Action").flatMap((name): Grant[] => {
    const action = actionOf(name);
    if (prefixes && action !== "ListBucket" && action !== "ListBucketVersions") {
      throw policyError(`has a Condition for ${name}; only s3:ListBucket and s3:ListBucketVersions can have one`);
    }
    if (policyActions[action] !== "list") return files.length > 0 ? [{ to, action, paths: files }] : [];
    return resources.includes(arn) ? [{ to, action, paths: prefixes ?? everyPath }] : [];
  });
  if (grants.length > 0) return grants;
  throw policyError(`has an Action that does not apply to its Resource; lists need ${arn}, and objects ${arn}/PREFIX*`);
}

function principalsOf(principal: unknown): Grant["to"] {
  if (principal === "*") return "everybody";
  if (principal === undefined) throw policyError("has a Statement without a Principal");
  const names = stringsOf(fieldsOf(principal, ["AWS"]).AWS, "Principal");
  if (names.includes("*")) return "everybody";
  return names.map((text) => {
    const name = keyPrincipal.exec(text)?.[1];
    if (name !== undefined && name !== anonymousName) return name;
    throw unsupported("the Principal", text, '"*" for everybody, or arn:aws:iam:::user/NAME for an access key');
  });
}

function actionOf(name: string): PolicyAction {
  const all = Object.keys(policyActions) as PolicyAction[];
  const action = all.find((candidate) => `s3:${candidate}`.toLowerCase() === name.toLowerCase());
  if (action) return action;
  throw unsupported("the Action", name, all.map((candidate) => `s3:${candidate}`).join(", "));
}

/** @returns undefined if there is no condition */
function prefixesOf(condition: unknown): PathPattern[] | undefined {
  const [first, second] = Object.entries(fieldsOf(condition, ["StringEquals", "StringLike"]));
  if (!first) return undefined;
  if (second) throw policyError("has a Condition with two operators; use one");
  const [operator, values] = first;
  // A text with a policy variable goes to `patternOf` under either operator, to be refused there.
  return stringsOf(fieldsOf(values, ["s3:prefix"])["s3:prefix"], "s3:prefix").map((text) =>
    operator === "StringLike" || text.includes("${") ? patternOf(text) : { text, isPrefix: false },
  );
}

function patternOf(pattern: string): PathPattern {
  const text = pattern.replace(/\*$/, "");
  if (/[*?]|\$\{/.test(text)) throw unsupported("the pattern", pattern, "a path, or a prefix with one * at its end");
  return { text, isPrefix: text !== pattern };
}

function fieldsOf<Name extends string>(value: unknown, names: readonly Name[]): Partial<Record<Name, unknown>> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw unsupported("the value", value, `an object with ${names.join(", ")}`);
  }
  const unknown = Object.keys(value).find((name) => !names.some((candidate) => candidate === name));
  if (unknown !== undefined) throw unsupported("the element", unknown, names.join(", "));
  return value;
}

function stringsOf(value: unknown, name: string): string[] {
  const texts: unknown[] = [value].flat();
  if (texts.length > 0 && texts.every((text) => typeof text === "string")) return texts;
  throw policyError(`needs a string or a list of strings as ${name}`);
}

function unsupported(what: string, value: unknown, instead: string): Error {
  return policyError(`has ${what} ${quoteJson(value)}, which is not supported; use ${instead}`);
}

function policyError(fault: string): Error {
  return invalidArgument(`the policy ${fault}`);
}
