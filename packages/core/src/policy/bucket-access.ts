/** What a bucket's settings mean for access, and the actions that read and change them. */
import { type BucketSettings, type BucketSettingsChange, grantsOf, type PublicAcl } from "../access/bucket-settings.js";
import { everyPath } from "../access/bucket-policy.js";
import type { Action } from "./actions.js";
import { noPolicy } from "./decide.js";
import { compileStoredPolicy } from "./policy.js";
import type { Policy } from "./question.js";
import { grantStatements } from "./shorthands.js";

/** The policy that every door enforces, without what the public access block takes away. */
export function enforcedPolicy(bucket: string, policy: string, restrictsPublic: boolean | undefined): Policy {
  const statements = compileStoredPolicy(policy, { title: `the policy of bucket ${bucket}`, bucket });
  return statements.filter(({ isPublic }) => !(restrictsPublic && isPublic));
}

/**
 * All that a bucket says to S3 clients: its policy, also one from an earlier release, and its ACL.
 *
 * @param honorsAcls whether ACLs count if the bucket has no public access block
 */
export function bucketAccessOf(
  settings: BucketSettings,
  options: { readonly bucket: string; readonly honorsAcls: boolean; readonly isPolicyForS3Only: boolean },
): { readonly statements: Policy; readonly honorsAcls: boolean } {
  const { bucket, isPolicyForS3Only } = options;
  const { policy, ...others } = settings;
  const { grants, honorsAcls } = grantsOf(others, options);
  const { publicAccessBlock } = settings;
  let statements = noPolicy;
  if (policy !== undefined && isPolicyForS3Only) {
    const { grants: policyGrants } = grantsOf({ policy, ...(publicAccessBlock && { publicAccessBlock }) }, options);
    statements = grantStatements(policyGrants, `the policy of bucket ${bucket} (S3 only)`);
  } else if (policy !== undefined) {
    statements = enforcedPolicy(bucket, policy, publicAccessBlock?.restrictPublicBuckets);
  }
  return {
    statements: [...statements, ...grantStatements(grants, `the ACL of bucket ${bucket} (S3 only)`)],
    honorsAcls,
  };
}

/** What an object's ACL allows. */
export function objectAclPolicy(acl: PublicAcl | undefined): Policy {
  if (acl === undefined) return noPolicy;
  const to = acl === "authenticated-read" ? "any key" : "everybody";
  return grantStatements([{ to, action: "GetObject", paths: everyPath }], "the object's ACL");
}

const settingActions: { readonly [Kind in keyof BucketSettings]-?: readonly [read: Action, change: Action] } = {
  versioning: ["s3:GetBucketVersioning", "s3:PutBucketVersioning"],
  objectLock: ["s3:GetBucketObjectLockConfiguration", "s3:PutBucketObjectLockConfiguration"],
  quotaBytes: ["s3:GetBucketLocation", "quorumfs:ConfigureBucket"],
  policy: ["s3:GetBucketPolicy", "s3:PutBucketPolicy"],
  acl: ["s3:GetBucketAcl", "s3:PutBucketAcl"],
  publicAccessBlock: ["s3:GetBucketPublicAccessBlock", "s3:PutBucketPublicAccessBlock"],
  cors: ["s3:GetBucketCORS", "s3:PutBucketCORS"],
  encryption: ["s3:GetEncryptionConfiguration", "s3:PutEncryptionConfiguration"],
  tags: ["s3:GetBucketTagging", "s3:PutBucketTagging"],
  lifecycle: ["s3:GetLifecycleConfiguration", "s3:PutLifecycleConfiguration"],
  notifications: ["s3:GetBucketNotification", "s3:PutBucketNotification"],
  leadingSlash: ["s3:GetBucketLocation", "quorumfs:ConfigureBucket"],
};

function kindsIn(documents: BucketSettingsChange): (keyof BucketSettings)[] {
  return (Object.keys(settingActions) as (keyof BucketSettings)[]).filter((kind) => documents[kind] !== undefined);
}

export function actionsToRead(settings: BucketSettings): Action[] {
  return kindsIn(settings).map((kind) => settingActions[kind][0]);
}

export function actionsToChange(change: BucketSettingsChange): Action[] {
  return kindsIn(change).map((kind) =>
    kind === "policy" && change.policy === null ? "s3:DeleteBucketPolicy" : settingActions[kind][1],
  );
}
