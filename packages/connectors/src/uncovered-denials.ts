/**
 * Finds the Deny statements that hide files in one scope, and would not hide their copies in another. It compares
 * texts, so it may also find one that does.
 */
import type { OperationOptions, QuorumFs } from "@quorumfs/client";
import {
  actionNeeds,
  compileStoredPolicy,
  elementOf,
  isCovered,
  isDenial,
  withStatements,
  type WrittenStatement,
  writtenStatements,
} from "@quorumfs/core";
import type { BucketPrefix } from "./replicate/cluster-bucket.js";
import { inBucket } from "./site/bucket-scope.js";
import { unlessDenied } from "./unless-missing.js";

type Route = Record<"from" | "to", BucketPrefix>;

/** Stands for both scopes, so that their statements can be compared. */
const scopeArn = "arn:aws:s3:::place";
const wholeScope = [scopeArn, `${scopeArn}/*`];

/** Whether the policy at `from` denies a read or a listing which the one at `to` does not. */
export function leavesUncovered(policies: Record<"from" | "to", string | undefined>, { from, to }: Route): boolean {
  const written = writtenStatements(policies.to);
  const isSameScope = from.bucket === to.bucket && from.prefix === to.prefix;
  const atTarget = written
    .flatMap((one) => narrowed(one, to, { inDoubt: [] }))
    // Only a star covers a NotResource.
    .map((one) =>
      wholeScope.every((part) => elementOf(one, "Resource").includes(part)) ? { ...one, Resource: "*" } : one,
    );
  return writtenStatements(policies.from)
    .filter((one) => hidesFiles(one) && !(isSameScope && isCovered(one, written)))
    .flatMap((one) => narrowed(one, from, { inDoubt: wholeScope }))
    .some((one) => !isCovered(one, atTarget));
}

/**
 * The cluster's named policies, and its keys with a limit, whose Deny covers only `from`.
 *
 * @returns undefined unless the caller is an operator, since nobody else can read them
 */
export async function uncoveredInCluster(cluster: QuorumFs, route: Route, call: OperationOptions) {
  const all = await unlessDenied(Promise.all([cluster.access.policies(call), cluster.keys.list(call)]));
  if (!all) return undefined;
  const [policies, keys] = all;
  const isUncovered = (policy: string | undefined) => leavesUncovered({ from: policy, to: policy }, route);
  const limited = keys.filter(({ limit }) => isUncovered(limit)).map(({ name }) => name);
  const titles = [
    ...policies.filter(({ policy }) => isUncovered(policy)).map(({ name }) => `policy ${name}`),
    ...limited.map((name) => `the limit of key ${name}`),
  ];
  return { titles, limited, policies, keys };
}

function hidesFiles(statement: WrittenStatement): boolean {
  if (!isDenial(statement)) return false;
  const { Sid, Effect, Action, NotAction } = statement;
  const everywhere = withStatements(undefined, [{ Sid, Effect, Action, NotAction, Resource: "*" }]);
  return compileStoredPolicy(everywhere, { title: "the policy" })
    .flatMap((one) => one.reach({ kind: "anonymous", rules: [] }, "any")?.actions ?? [])
    .some((action) => actionNeeds[action] === "read" || actionNeeds[action] === "list");
}

/**
 * What a statement says about one scope, with paths that are relative to it.
 *
 * @param options.inDoubt what it is about if a variable or a wildcard leaves that open
 */
function narrowed(
  statement: WrittenStatement,
  where: BucketPrefix,
  { inDoubt }: { readonly inDoubt: readonly string[] },
): WrittenStatement[] {
  const { Resource: _, NotResource: _not, ...rest } = statement;
  if (!("NotResource" in statement)) {
    const Resource = elementOf(statement, "Resource").flatMap((one) => relativeTo(where, one) ?? inDoubt);
    return Resource.length > 0 ? [{ ...rest, Resource }] : [];
  }
  const exceptedInDoubt = wholeScope.filter((one) => !inDoubt.includes(one));
  const excepted = elementOf(statement, "NotResource").flatMap((one) => relativeTo(where, one) ?? exceptedInDoubt);
  const Resource = wholeScope.filter((one) => !excepted.includes(one));
  if (Resource.length === 0) return [];
  return [excepted.length === 0 ? { ...rest, Resource } : { ...rest, NotResource: excepted }];
}

function relativeTo({ bucket, prefix }: BucketPrefix, resource: string): string[] | undefined {
  const arn = `arn:aws:s3:::${bucket}`;
  const parts = inBucket(resource, bucket)?.map((one) => {
    if (one === arn) return [scopeArn];
    const path = one.slice(arn.length + 1);
    if (path.startsWith(prefix)) return [`${scopeArn}/${path.slice(prefix.length)}`];
    const [start = ""] = path.split(/[*?$]/, 1);
    if (start === path || !prefix.startsWith(start)) return [];
    return path === `${start}*` ? [`${scopeArn}/*`] : undefined;
  });
  return parts?.every((part) => part !== undefined) ? parts.flat() : undefined;
}
