/**
 * The real bucket decides access to `BUCKET--NAME`: as on the DataNodes, a file there counts as an older version. A
 * snapshot keeps the tags of its moment, so where tags decide, the file's present tags must allow the request too.
 * Content that the bucket no longer has may have been tagged before it went, so conditions on its tags count against the
 * caller.
 */
import { s3TagsAttribute } from "../content/s3-facts.js";
import { actionOnVersion, scopeOf } from "../policy/actions.js";
import { decide, type Decision } from "../policy/decide.js";
import { type Attributes, tagsOf, unknownTags } from "../policy/existing-tags.js";
import type { ActionRequest, Policy, Question } from "../policy/question.js";
import { parseSnapshotBucket } from "./snapshot-name.js";

interface Original {
  readonly name: string;
  readonly versioning?: unknown;
}

/** @param options.policy that of the real bucket @param options.presentTags from {@link presentTagsOf} */
export function decideInSnapshot(
  question: Question,
  options: { readonly original: Original; readonly policy: Policy; readonly presentTags?: string | undefined },
): Decision {
  const { original, policy, presentTags } = options;
  const request = requestOnOriginal(question.request, original);
  const decision = decideOnVersion({ ...question, request }, original, policy);
  if (decision.outcome !== "allowed" || presentTags === undefined || typeof request.existing !== "object")
    return decision;
  const present = { ...request, existing: { ...request.existing, tags: presentTags } };
  const today = decideOnVersion({ ...question, request: present }, original, policy);
  return today.outcome === "allowed" && !today.isByBucket ? decision : today;
}

function decideOnVersion(question: Question, original: Original, policy: Policy): Decision {
  const { request } = question;
  const onVersion = decide(question, policy);
  if (onVersion.outcome !== "allowed" || original.versioning || request.action !== "s3:GetObjectVersion")
    return onVersion;
  // Without versioning, a policy that hides a file has no reason to name its versions.
  const facts = { ...request.facts, versionId: undefined, snapshot: undefined };
  const onFile = decide({ ...question, request: { ...request, action: "s3:GetObject", facts } }, policy);
  return onFile.outcome === "allowed" && !onFile.isByBucket ? onVersion : onFile;
}

function requestOnOriginal(request: ActionRequest, { name: bucket }: Original): ActionRequest {
  // With a version among the facts, neither ACLs nor the key `anonymous` allow it.
  const versionId = scopeOf(request.action) === "object" ? "snapshot" : "";
  const snapshot = parseSnapshotBucket(request.bucket ?? "")?.snapshot ?? "";
  const action =
    request.action === "s3:ListBucket" ? "s3:ListBucketVersions" : actionOnVersion(request.action, versionId);
  return { ...request, action, bucket, facts: { ...request.facts, versionId, snapshot } };
}

interface StoredFile {
  readonly etag: string | Uint8Array;
  readonly versionId?: string | undefined;
  readonly attributes: Attributes;
}

/**
 * The tags that the bucket has today for the content of a snapshot's file: those of the same version while that exists,
 * and else those of the current one if it has that content.
 *
 * @param find reads a version, or the current one, from the real bucket; undefined if it is missing
 * @returns `unknownTags` if the content has been deleted or overwritten
 */
export async function presentTagsOf(
  shown: Omit<StoredFile, "attributes">,
  { versioning }: Pick<Original, "versioning">,
  find: (versionId?: string) => Promise<StoredFile | undefined>,
): Promise<string> {
  for (const versionId of versioning && shown.versionId ? [shown.versionId, undefined] : [undefined]) {
    const present = await find(versionId);
    if (present && hexOf(present.etag) === hexOf(shown.etag)) return tagsOf(present.attributes);
  }
  return unknownTags;
}

function hexOf(etag: StoredFile["etag"]): string {
  return typeof etag === "string" ? etag : etag.toHex();
}

/** A snapshot's file with the tags that it has today. */
export function withPresentTags(
  { attributes }: { readonly attributes: Iterable<readonly [string, string]> },
  tags: string,
): { readonly attributes: ReadonlyMap<string, string> } {
  return { attributes: new Map(attributes).set(s3TagsAttribute, tags) };
}
