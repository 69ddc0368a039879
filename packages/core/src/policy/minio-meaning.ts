/**
 * What a statement means in MinIO. It has the same language as AWS, but asks for other actions and matches resources in
 * another way. Not all of that can be said in AWS's words, so such a statement is marked, and the evaluator follows
 * MinIO. Where MinIO ignores that a statement takes an action away, we still honor it.
 */
import { type Action } from "./actions.js";
import { patternAt } from "./conditions.js";
import type { Variables } from "./pattern.js";
import type { PolicyElement } from "./element.js";
import type { ActionRequest } from "./question.js";

/** A statement has MinIO's meaning if its Sid begins with this. */
export const minioSid = "FromMinIO";
/**
 * A bucket's policy whose Id begins with this allows everybody only what it also allows in MinIO. MinIO's meaning alone
 * would open older versions to the public, and lift each Deny from callers with a key.
 */
export const cappedId = "AlsoInMinIO";

/** MinIO decides these by another action. */
const decidedBy: { readonly [Name in Action]?: Action } = {
  "s3:GetObjectVersion": "s3:GetObject",
  "s3:DeleteObjectVersion": "s3:DeleteObject",
  "s3:GetObjectVersionTagging": "s3:GetObjectTagging",
  "s3:PutObjectVersionTagging": "s3:PutObjectTagging",
  "s3:DeleteObjectVersionTagging": "s3:DeleteObjectTagging",
  "admin:DisableUser": "admin:EnableUser",
  "admin:DisableGroup": "admin:EnableGroup",
  "admin:RemoveUserFromGroup": "admin:AddUserToGroup",
};

/** MinIO allows these if it allows either them or the other action. */
const alsoAllowedBy: { readonly [Name in Action]?: Action } = {
  "s3:ListBucketVersions": "s3:ListBucket",
  "admin:UpdatePolicyAssociation": "admin:AttachUserOrGroupPolicy",
};

/** MinIO has no such actions. They go with the action that it has for the job, unless they are spelled out. */
const partOf: { readonly [Name in Action]?: Action } = {
  "s3:GetBucketAcl": "s3:GetBucketPolicy",
  "s3:GetBucketWebsite": "s3:GetBucketPolicy",
  "s3:GetBucketRequestPayment": "s3:GetBucketPolicy",
  "s3:GetBucketPublicAccessBlock": "s3:GetBucketPolicy",
  "s3:PutBucketAcl": "s3:PutBucketPolicy",
  "s3:PutBucketPublicAccessBlock": "s3:PutBucketPolicy",
  "s3:GetObjectVersionAcl": "s3:GetObjectAcl",
  "s3:PutObjectVersionAcl": "s3:PutObjectAcl",
  "quorumfs:Observe": "admin:ServerInfo",
};

/** The Action or the NotAction of a statement. */
export interface WrittenActions {
  readonly isDenial: boolean;
  readonly isNegated: boolean;
  /** The actions that its patterns match. */
  readonly matched: readonly Action[];
  /** Those that it names without a wildcard. */
  readonly spelled: readonly Action[];
}

/** Whether the statement is about this action, whatever the resource. */
export function isAboutInMinio(action: Action, { isDenial, isNegated, matched, spelled }: WrittenActions): boolean {
  // In MinIO, this name stands for both, but a pattern that matches it does not.
  const isMatched = (one: Action) =>
    matched.includes(one) || (one === "s3:GetObject" && spelled.includes("s3:GetObjectVersion"));
  const selects = (one: Action) => isMatched(one) !== isNegated;
  const deciding = decidedBy[action] ?? partOf[action] ?? action;
  const other = alsoAllowedBy[action] ?? deciding;
  if (isDenial && isNegated) {
    if (action in partOf && spelled.includes(action)) return false;
    // MinIO looks for a Deny of this one, although it looks for no Allow.
    return selects(deciding) || selects(other) || (action === "s3:DeleteObjectVersion" && selects(action));
  }
  if (isDenial) return [action, deciding, other].some(selects);
  // A quota is for administrators there, so no pattern was meant to include it.
  if (action === "quorumfs:ConfigureBucket") return !isNegated && spelled.includes(action);
  if (action.startsWith("quorumfs:")) return selects(action);
  if (isNegated) return selects(action) && selects(deciding);
  return selects(deciding) || selects(other) || (action in partOf && spelled.includes(action));
}

/** MinIO decides S3's calls for an object's ACL as if they were about the bucket's policy. */
export function aclCallInMinio({ action, bucket }: ActionRequest): ActionRequest {
  return { action: action.startsWith("s3:Get") ? "s3:GetBucketPolicy" : "s3:PutBucketPolicy", bucket };
}

/** Undefined if a variable has no value. */
export type ResourceTest = (name: string, variables: Variables) => boolean | undefined;

/**
 * Tests `BUCKET/PATH`. In a user's policy, MinIO calls a bucket `BUCKET/`, and the cluster `/`. A `?` stands for one
 * byte. A name also matches if it equals the pattern but for a slash at its end.
 */
export function resourceTestInMinio(element: PolicyElement, text: string): ResourceTest {
  const hasBytes = text.includes("?");
  const pattern = patternAt(element, hasBytes ? bytesOf(text) : text);
  const literal = patternAt(element, text, false);
  return (name, variables) =>
    (/[^/]\/$/.test(name) && literal.matches(name.slice(0, -1), variables)) ||
    (hasBytes
      ? pattern.matches(bytesOf(name), (variable) => bytesOf(variables(variable) ?? ""))
      : pattern.matches(name, variables));
}

/** One character for each byte of UTF-8. */
function bytesOf(text: string): string {
  const byteOf = (escape: string) => String.fromCodePoint(Number.parseInt(escape.slice(1), 16));
  return text.replaceAll(/[^\p{ASCII}\p{Cs}]+/gu, (run) => encodeURIComponent(run).replaceAll(/%../g, byteOf));
}
