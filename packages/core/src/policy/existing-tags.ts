/**
 * `s3:ExistingObjectTag`. The evaluator looks nothing up: whoever serves a version passes its tags. Code that does not
 * gets the answer for the worst tags that the version could have, so forgetting them can only refuse too much.
 */
import type { Action } from "./actions.js";
import type { Decision } from "./decide.js";
import type { ActionRequest } from "./question.js";

export const existingTagPrefix = "s3:ExistingObjectTag/";

/** As in AWS, only reads and the calls for tags and ACLs have the key. For writes and deletes, it is missing. */
export function hasExistingTags(action: Action): boolean {
  return /^s3:GetObject(Version)?$|Object(Version)?(Tagging|Acl)$/.test(action);
}

/** @param tags left out for a version that has none, is missing, or is being created */
export function withExistingTags(request: ActionRequest, tags = ""): ActionRequest {
  return { ...request, existing: { tags } };
}

/** Whether the outcome is open until the version's tags are known. */
export function dependsOnTags(request: ActionRequest, decide: (request: ActionRequest) => Decision): boolean {
  if (request.existing || !hasExistingTags(request.action)) return false;
  const { outcome } = decide(request);
  return outcome !== "allowed" && outcome !== decide({ ...request, existing: "later" }).outcome;
}
