/**
 * `s3:ExistingObjectTag`. The evaluator looks nothing up: whoever serves a version passes its tags. Code that does not
 * gets the answer for the worst tags that the version could have, so forgetting them can only refuse too much.
 */
import { envelopeOf, s3EnvelopeAttribute } from "../content/envelope.js";
import { s3TagsAttribute } from "../content/s3-facts.js";
import type { Action } from "./actions.js";
import type { Decision } from "./decide.js";
import type { ActionRequest } from "./question.js";

export const existingTagPrefix = "s3:ExistingObjectTag/";

/** Stands in for tags that nobody knows any more. Every condition on them counts against the caller. */
export const unknownTags = "\0";

/** As in AWS, only reads and the calls for tags and ACLs have the key. For writes and deletes, it is missing. */
export function hasExistingTags(action: Action): boolean {
  return /^s3:GetObject(Version)?$|Object(Version)?(Tagging|Acl)$/.test(action);
}

export type Attributes = ReadonlyMap<string, string> | Readonly<Record<string, string>>;

/**
 * Also passes the version's named key, for a Deny of `kms:Decrypt`.
 *
 * @param attributes left out for a version that is missing, or is being created
 */
export function withExistingTags(request: ActionRequest, attributes: Attributes = {}): ActionRequest {
  const envelope = valueOf(attributes, s3EnvelopeAttribute);
  const namedKey = envelope && envelopeOf({ attributes: { [s3EnvelopeAttribute]: envelope } })?.key;
  return { ...request, existing: { tags: tagsOf(attributes), namedKey } };
}

export function tagsOf(attributes: Attributes): string {
  return valueOf(attributes, s3TagsAttribute) ?? "";
}

function valueOf(attributes: Attributes, name: string): string | undefined {
  return isMap(attributes) ? attributes.get(name) : attributes[name];
}

function isMap(attributes: Attributes): attributes is ReadonlyMap<string, string> {
  return typeof attributes.get === "function";
}

/** Whether the outcome is open until the version's tags are known. */
export function dependsOnTags(request: ActionRequest, decide: (request: ActionRequest) => Decision): boolean {
  if (request.existing || !hasExistingTags(request.action)) return false;
  const { outcome } = decide(request);
  return outcome !== "allowed" && outcome !== decide({ ...request, existing: "later" }).outcome;
}
