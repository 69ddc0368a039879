/**
 * A snapshot appears as the read-only bucket `BUCKET--NAME`. The SDK reads it under that name, but access is decided by
 * the real bucket: as on the DataNodes, a file in a snapshot counts as an older version.
 */
import type { BucketInfo } from "@quorumfs/client";
import {
  actionOnVersion,
  type ActionRequest,
  decide,
  type Decision,
  type Policy,
  type Question,
  scopeOf,
} from "@quorumfs/core";

/** @param policy that of the real bucket */
export function decideInSnapshot(question: Question, original: BucketInfo, policy: Policy): Decision {
  const request = requestOnOriginal(question.request, original);
  const onVersion = decide({ ...question, request }, policy);
  if (onVersion.outcome !== "allowed" || original.versioning || request.action !== "s3:GetObjectVersion")
    return onVersion;
  // Without versioning, a policy that hides a file has no reason to name its versions.
  const facts = { ...request.facts, versionId: undefined };
  const onFile = decide({ ...question, request: { ...request, action: "s3:GetObject", facts } }, policy);
  return onFile.outcome === "allowed" && !onFile.isByBucket ? onVersion : onFile;
}

function requestOnOriginal(request: ActionRequest, { name: bucket }: BucketInfo): ActionRequest {
  // With a version among the facts, neither ACLs nor the key `anonymous` allow it.
  const versionId = scopeOf(request.action) === "object" ? "snapshot" : "";
  const action =
    request.action === "s3:ListBucket" ? "s3:ListBucketVersions" : actionOnVersion(request.action, versionId);
  return { ...request, action, bucket, facts: { ...request.facts, versionId } };
}

/** No bucket has its id, so it has neither settings nor open uploads. */
export function snapshotBucketInfo(name: string, original: BucketInfo): BucketInfo {
  const { versioning: _versioning, objectLock: _objectLock, ...rest } = original;
  return { ...rest, name, id: -1, settingsRevision: 0 };
}
