/** The real bucket decides access to `BUCKET--NAME`: as on the DataNodes, a file there counts as an older version. */
import { actionOnVersion, scopeOf } from "../policy/actions.js";
import { decide, type Decision } from "../policy/decide.js";
import type { ActionRequest, Policy, Question } from "../policy/question.js";

interface Original {
  readonly name: string;
  readonly versioning?: unknown;
}

/** @param policy that of the real bucket */
export function decideInSnapshot(question: Question, original: Original, policy: Policy): Decision {
  const request = requestOnOriginal(question.request, original);
  const onVersion = decide({ ...question, request }, policy);
  if (onVersion.outcome !== "allowed" || original.versioning || request.action !== "s3:GetObjectVersion")
    return onVersion;
  // Without versioning, a policy that hides a file has no reason to name its versions.
  const facts = { ...request.facts, versionId: undefined };
  const onFile = decide({ ...question, request: { ...request, action: "s3:GetObject", facts } }, policy);
  return onFile.outcome === "allowed" && !onFile.isByBucket ? onVersion : onFile;
}

function requestOnOriginal(request: ActionRequest, { name: bucket }: Original): ActionRequest {
  // With a version among the facts, neither ACLs nor the key `anonymous` allow it.
  const versionId = scopeOf(request.action) === "object" ? "snapshot" : "";
  const action =
    request.action === "s3:ListBucket" ? "s3:ListBucketVersions" : actionOnVersion(request.action, versionId);
  return { ...request, action, bucket, facts: { ...request.facts, versionId } };
}
