/** Grants: what an ACL or a basic statement allows, in a form that people can be shown exactly. */
import type { Right } from "../access/access-rule.js";
import { actionNamed } from "./actions.js";
import type { Condition } from "./conditions.js";
import type { Pattern } from "./pattern.js";

/**
 * The actions that a grant can allow, each with the right that includes it. Those under `list` apply to the bucket,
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

/** As in S3, a grant is public unless it names the keys. */
export function isPublicGrant({ to }: Grant): boolean {
  return typeof to === "string";
}

/** The parsed elements of an Allow in a bucket's policy. */
interface Elements {
  readonly bucket: string;
  readonly principals: readonly string[];
  readonly actionNames: readonly string[];
  readonly resources: readonly { readonly text: string; readonly path: Pattern | undefined }[];
  readonly conditions: readonly Condition[];
}

/** @returns undefined if the elements say more than grants can */
export function grantsIn({ bucket, principals, actionNames, resources, conditions }: Elements): Grant[] | undefined {
  const keys = principals.map((name) => /^user\/(.*)/.exec(name)?.[1]);
  const to = principals.includes("*") ? "everybody" : allOrNone(keys);
  const actions = allOrNone(actionNames.map(policyActionNamed));
  const files = pathsOf(resources.flatMap(({ path }) => path ?? []));
  const [condition] = conditions;
  const listed = condition ? condition.listPatterns && pathsOf(condition.listPatterns) : everyPath;
  if (!to || !actions || !files || !listed || conditions.length > 1) return undefined;
  if (!resources.every(({ text }) => `${text}/`.startsWith(`${bucket}/`))) return undefined;
  if (condition && actions.some((one) => one !== "ListBucket" && one !== "ListBucketVersions")) return undefined;
  const prefixes = resources.some(({ text }) => text === bucket) ? listed : [];
  return actions
    .map((action): Grant => ({ to, action, paths: policyActions[action] === "list" ? prefixes : files }))
    .filter(({ paths }) => paths.length > 0);
}

function policyActionNamed(name: string): PolicyAction | undefined {
  const action = actionNamed(name);
  return (Object.keys(policyActions) as PolicyAction[]).find((one) => `s3:${one}` === action);
}

function pathsOf(patterns: readonly Pattern[]): PathPattern[] | undefined {
  const paths = patterns.map((pattern) => {
    const start = pattern.start();
    return start?.isWhole || start?.isExact ? { text: start.prefix, isPrefix: start.isWhole } : undefined;
  });
  return allOrNone(paths);
}

function allOrNone<Item>(items: readonly (Item | undefined)[]): Item[] | undefined {
  const present = items.filter((item) => item !== undefined);
  return present.length === items.length ? present : undefined;
}
