/** What a bucket's settings mean for access. */
import { type BucketSettings, grantsOf, type PublicAcl } from "../access/bucket-settings.js";
import { noPolicy } from "./decide.js";
import { everyPath } from "./grants.js";
import { compileStoredPolicy } from "./policy.js";
import type { Policy } from "./question.js";
import { grantStatements } from "./shorthands.js";

/** The policy that every door enforces, without what the public access block takes away. */
export function enforcedPolicy(bucket: string, policy: string, restrictsPublic: boolean | undefined): Policy {
  const statements = compileStoredPolicy(policy, { title: `the policy of bucket ${bucket}`, bucket });
  return statements.filter(({ isPublic }) => !(restrictsPublic && isPublic));
}

/**
 * All that a bucket says to S3 clients: its policy and its ACL.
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
