/**
 * What a key may do, as rules that only allow: `read,write:builds/ci/` is reading and writing all files of bucket
 * `builds` whose paths begin with `ci/`. Everything else is refused, so rules cannot contradict each other and their
 * order does not matter.
 */
import { invalidArgument } from "../errors/invalid-argument.js";
import { checkBucketName, isInternalBucket } from "../file/bucket-name.js";
import { fileOfPrefix, prefixCovers } from "../file/path-scope.js";
import { checkPrefix } from "../file/path.js";

/**
 * The rights that `all` includes. `read`: get files and their attributes. `write`: create and overwrite files.
 * `delete`: delete files. `list`: see which files there are. `admin`: create and delete buckets. `purge`: delete
 * versions for good.
 */
export const rights = ["read", "write", "delete", "list", "admin", "purge"] as const;
/** `bypass` overrides a retention in governance mode. It must be given by name. */
export type Right = (typeof rights)[number] | "bypass";
const bucketRights: readonly Right[] = [...rights, "bypass"];

/**
 * Rights on the cluster itself, always written `observe:*` or `operate:*`. `observe`: see nodes, events, load and the
 * state of files, which reveals their names. `operate`: also change nodes, layout and access keys, which amounts to
 * full control. `all` includes neither.
 */
export const clusterRights = ["observe", "operate"] as const;
export type ClusterRight = (typeof clusterRights)[number];

export interface AccessRule {
  /** In the order of {@link rights}, `bypass` and {@link clusterRights}; no duplicates. */
  readonly rights: readonly (Right | ClusterRight)[];
  /**
   * A bucket name, or `*` for every bucket, including those created later. `*` covers internal buckets only in a rule
   * with `operate`.
   */
  readonly bucket: string;
  /**
   * The prefix of the paths that the rule covers, or empty for the whole bucket. It may end in the middle of a name.
   */
  readonly prefix: string;
}

export interface AccessRequest {
  readonly right: Right;
  readonly bucket: string;
  /**
   * The path of a file, or the prefix that is listed. Undefined if the request is about the bucket itself, or about all
   * its files.
   */
  readonly path?: string | undefined;
}

/** The wildcard that matches every bucket in a rule. */
export const everyBucket = "*";

export function isAllowed(rules: readonly AccessRule[], { right, bucket, path = "" }: AccessRequest): boolean {
  const coversPath = ({ prefix }: AccessRule) =>
    right === "list" ? path.startsWith(prefix) : prefixCovers(prefix, path);
  return rules.some((rule) => rule.rights.includes(right) && coversBucket(rule, bucket) && coversPath(rule));
}

/** Whether the rules allow all that a rule with this right and prefix would. */
export function includesPrefix(
  rules: readonly AccessRule[],
  { right, bucket, prefix }: { readonly right: Right; readonly bucket: string; readonly prefix: string },
): boolean {
  const file = right === "list" ? undefined : fileOfPrefix(prefix);
  // A rule for the file `team` does not include the prefix `team`.
  const wider = rules.filter((rule) => prefix.startsWith(rule.prefix));
  return isAllowed(wider, { right, bucket, path: prefix }) && isAllowed(rules, { right, bucket, path: file ?? prefix });
}

export function isAllowedInCluster(rules: readonly AccessRule[], right: ClusterRight): boolean {
  return rules.some(({ rights: granted }) => granted.includes("operate") || granted.includes(right));
}

/** Whether any rule applies to the bucket; if so, the key may know that it exists. */
export function isBucketVisible(rules: readonly AccessRule[], bucket: string): boolean {
  return rules.some((rule) => coversBucket(rule, bucket) && bucketRights.some((right) => rule.rights.includes(right)));
}

function coversBucket(rule: AccessRule, bucket: string): boolean {
  if (rule.bucket !== everyBucket) return rule.bucket === bucket;
  // Internal buckets need `operate`. That grants nothing extra: such a key could create a key for them anyway.
  return !isInternalBucket(bucket) || rule.rights.includes("operate");
}

/**
 * Reads a rule as it is stored: `read,write:BUCKET/PREFIX`, `list:BUCKET` or `all:*`.
 *
 * @throws QuorumError `invalid_argument`
 */
export function parseAccessRule(text: string): AccessRule {
  const colon = text.indexOf(":");
  if (colon <= 0 || colon === text.length - 1) {
    throw ruleError(text, "needs rights and a bucket; write it as RIGHTS:BUCKET/PREFIX, for example read,write:builds");
  }
  const resource = text.slice(colon + 1);
  const slash = resource.indexOf("/");
  const bucket = slash < 0 ? resource : resource.slice(0, slash);
  const prefix = slash < 0 ? "" : checkPrefix(resource.slice(slash + 1));
  if (bucket !== everyBucket) checkBucketName(bucket);
  else if (prefix !== "")
    throw ruleError(text, "has a prefix for every bucket; name a bucket, or leave the prefix out");
  if (prefix.endsWith("*")) {
    throw ruleError(text, "ends in *, but covers everything that begins with its prefix anyway; leave the * out");
  }
  return { rights: parseRights(text, text.slice(0, colon), { bucket, prefix }), bucket, prefix };
}

function parseRights(text: string, list: string, { bucket, prefix }: Omit<AccessRule, "rights">): AccessRule["rights"] {
  const words = new Set(list.split(","));
  const clusterWide = clusterRights.filter((right) => words.delete(right));
  if (clusterWide.length > 0 && bucket !== everyBucket) {
    throw ruleError(
      text,
      `gives ${clusterWide[0]} for a bucket, but it is about the whole cluster; write ${clusterWide[0]}:*`,
    );
  }
  if (words.has("admin") && prefix !== "") {
    throw ruleError(text, "gives admin for a part of a bucket; admin is to create and delete whole buckets");
  }
  const unknown = [...words].find((word) => word !== "all" && !bucketRights.some((right) => right === word));
  if (unknown !== undefined) {
    const validRights = [...bucketRights, ...clusterRights].join(", ");
    throw ruleError(text, `has an unknown right ${JSON.stringify(unknown)}; use ${validRights} or all`);
  }
  if (words.has("all")) for (const right of rights) if (right !== "admin" || prefix === "") words.add(right);
  return [...bucketRights.filter((right) => words.has(right)), ...clusterWide];
}

/** The inverse of {@link parseAccessRule}. Writes `all` only if the rights include `admin`, so never with a prefix. */
export function formatAccessRule({ rights: granted, bucket, prefix }: AccessRule): string {
  const isAll = rights.every((right) => granted.includes(right));
  const words = isAll ? ["all", ...granted.filter((right) => !rights.some((included) => included === right))] : granted;
  return `${words.join(",")}:${bucket}${prefix === "" ? "" : `/${prefix}`}`;
}

function ruleError(text: string, fault: string): Error {
  return invalidArgument(`rule ${JSON.stringify(text.slice(0, 200))} ${fault}`);
}
