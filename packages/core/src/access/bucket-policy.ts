/** Basic bucket policies, which only allow some actions on paths and prefixes: reads and writes them. */
import { invalidArgument } from "../errors/invalid-argument.js";
import { fileOfPrefix, storedPrefixes } from "../file/path-scope.js";
import { type Grant, type PolicyAction, policyActions } from "../policy/grants.js";
import { statementsIn } from "../policy/minio-policies.js";
import { compilePolicy, resourcePrefix, statementsOf } from "../policy/policy.js";
import { isRecord } from "./document-checks.js";
import type { AccessRule } from "./access-rule.js";

/**
 * Also the decoder for a policy that release 0.2.0 has stored. That release ignored the Id, each Sid, the first of two
 * elements with one name, and the names beside a `*`, so they are dropped before the parser can object to them.
 *
 * @returns undefined unless the policy is basic
 */
export function grantsOfPolicy(policy: string, bucket: string): readonly Grant[] | undefined {
  try {
    const statements = statementsIn(policy).flatMap(({ Sid: _, Principal, ...others }) => {
      const hasStar = isRecord(Principal) && [Principal["AWS"]].flat().includes("*");
      const Statement = { Principal: hasStar ? "*" : Principal, ...others };
      return compilePolicy(JSON.stringify({ Statement }), { title: "the policy", bucket });
    });
    const isBasic = statements.length > 0 && statements.every(({ grants }) => grants);
    return isBasic ? statements.flatMap(({ grants = [] }) => grants) : undefined;
  } catch {
    return undefined;
  }
}

export function isBasicPolicy(policy: string, bucket: string): boolean {
  return grantsOfPolicy(policy, bucket) !== undefined;
}

interface PublicAccess {
  readonly bucket: string;
  readonly actions: readonly PolicyAction[];
  readonly prefixes: readonly string[];
}

/**
 * Replaces what a policy allows to everybody, and keeps its other statements.
 *
 * @param access.prefixes as people write them
 * @returns undefined if no statement is left
 */
export function withPublicAccess(policy: string | undefined, access: PublicAccess): string | undefined {
  const { bucket } = access;
  const keptStatements = (policy === undefined ? [] : statementsOf(policy)).filter(
    (statement) => !isPolicyForEverybody(JSON.stringify({ Statement: statement }), bucket),
  );
  const statements = [
    ...keptStatements,
    ...publicStatements({ ...access, prefixes: access.prefixes.flatMap(publicPrefixes) }),
  ];
  return statements.length === 0 ? undefined : JSON.stringify({ Version: "2012-10-17", Statement: statements });
}

/** The policy with further statements that say what these rules of the key `anonymous` allow in the bucket. */
export function withAnonymousRules(policy: string | undefined, bucket: string, rules: readonly AccessRule[]): string {
  const added = rules.flatMap(({ rights, prefix }) => {
    const lists = rights.includes("list") && fileOfPrefix(prefix) === undefined;
    const actions = [
      ...(rights.includes("read") ? ["GetObject" as const] : []),
      ...(lists ? ["ListBucket" as const] : []),
    ];
    return publicStatements({ bucket, actions, prefixes: [prefix] });
  });
  return JSON.stringify({ Version: "2012-10-17", Statement: [...(policy ? statementsOf(policy) : []), ...added] });
}

/** @param access.prefixes as they are stored */
function publicStatements({ bucket, actions, prefixes }: PublicAccess): object[] {
  const patterns = prefixes.map(prefixPattern);
  const listed = prefixes.filter((prefix) => fileOfPrefix(prefix) === undefined).map(prefixPattern);
  return actions.map((action) => ({
    Effect: "Allow",
    Principal: { AWS: ["*"] },
    Action: [`s3:${action}`],
    ...(policyActions[action] === "list"
      ? { Resource: [resourcePrefix + bucket], Condition: { StringLike: { "s3:prefix": listed } } }
      : { Resource: patterns.map((pattern) => `${resourcePrefix}${bucket}/${pattern}`) }),
  }));
}

/** @throws QuorumError `invalid_argument` */
export function publicPrefixes(path: string): readonly string[] {
  if (path.slice(0, -1).includes("*")) throw invalidArgument("a public path can have a * only at its end");
  return storedPrefixes(path);
}

/** The pattern for the paths that a stored prefix stands for. */
export function prefixPattern(prefix: string): string {
  const file = fileOfPrefix(prefix);
  const literal = (file ?? prefix).replaceAll(/[?*]|\$(?=\{)/g, "${$&}");
  return file === undefined ? `${literal}*` : literal;
}

function isPolicyForEverybody(policy: string, bucket: string): boolean {
  const nobody = { kind: "anonymous", rules: [] } as const;
  const statements = compilePolicy(policy, { title: "the policy", bucket });
  return statements.some((statement) => statement.effect === "Allow" && statement.reach(nobody, bucket));
}
