/** A bucket's lifecycle rules, translated between S3's document and the cluster's. The SuperNode applies them. */
import { hash } from "node:crypto";
import { type LifecycleRule, s3BucketRules, storedS3BucketRules, withoutUndefined } from "@quorumfs/core";
import { isoTime } from "@quorumfs/platform";
import { secondsOfDate } from "../http/adapters/http-date.js";
import type { Answer, AnswerHeaders } from "../http/answer.js";
import { element, text } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { operationsFor, requireOnlyChildren, settingsOf, xmlAnswer } from "./settings-operations.js";

/** Only relevant to transitions, which are unsupported, but Terraform waits until it can read the value back. */
export const transitionMinimumHeader = "x-amz-transition-default-minimum-object-size";
export const transitionMinimums = { fixed: "all_storage_classes_128K", varying: "varies_by_storage_class" };

function asksForVaryingMinimum(call: Call): boolean {
  return call.header(transitionMinimumHeader)?.toLowerCase() === transitionMinimums.varying;
}

function minimumHeaders(varies: boolean): AnswerHeaders {
  return { [transitionMinimumHeader]: varies ? transitionMinimums.varying : transitionMinimums.fixed };
}

/** @throws S3Error if the document is malformed, or has something that is not supported */
export function lifecycleRulesOfXml(body: Uint8Array): LifecycleRule[] {
  // MinIO adds the time of the last change to the documents that it returns.
  const rules = requireOnlyChildren(parseXml(body, "LifecycleConfiguration"), ["Rule", "ExpiryUpdatedAt"]).all("Rule");
  if (rules.length === 0) throw malformed();
  return rules.map(ruleOf);
}

const operations = operationsFor("lifecycle", {
  parse: async (body, call) =>
    storedS3BucketRules(
      lifecycleRulesOfXml(body).map((rule) =>
        asksForVaryingMinimum(call) ? { ...rule, s3MinimumVaries: true } : rule,
      ),
      (await settingsOf(call)).lifecycle ?? [],
    ),
  answer: (rules) => ({
    ...xmlAnswer("LifecycleConfiguration", s3BucketRules(rules).map(ruleXml)),
    headers: minimumHeaders(rules.some((rule) => rule.s3MinimumVaries)),
  }),
  invalid: "InvalidArgument",
  missing: ["NoSuchLifecycleConfiguration", "The lifecycle configuration does not exist"],
  putStatus: 200,
});

export const bucketLifecycle = {
  ...operations,
  put: async (call: Call): Promise<Answer> => ({
    ...(await operations.put(call)),
    headers: minimumHeaders(asksForVaryingMinimum(call)),
  }),
};

const actionElements = [
  "Expiration",
  "NoncurrentVersionExpiration",
  "AbortIncompleteMultipartUpload",
  "DelMarkerExpiration",
];
const filterElements = ["Prefix", "Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan"];

function ruleOf(rule: XmlElement, index: number): LifecycleRule {
  if (rule.nonEmptyChildNames.some((name) => name.endsWith("Transition"))) {
    throw new S3Error(
      "InvalidStorageClass",
      "Transitions are not supported; copy objects to change their storage class.",
    );
  }
  requireOnlyChildren(rule, ["ID", "Status", "Prefix", "Filter", ...actionElements]);
  const status = singleChild(rule, "Status")?.value;
  if (status !== "Enabled" && status !== "Disabled") throw malformed();
  const content = withoutUndefined({
    ...filterOf(rule),
    ...actionsOf(rule),
    disabled: status === "Disabled" || undefined,
  });
  return { id: singleChild(rule, "ID")?.value || generatedId(content, index), ...content };
}

/** Generates the id from the rule and its position, so that storing the same document again changes nothing. */
export function generatedId(rule: object, index: number): string {
  return hash("sha256", JSON.stringify([index, rule])).slice(0, 16);
}

function actionsOf(rule: XmlElement) {
  const actionElement = (name: string, children: readonly string[]) => {
    const child = singleChild(rule, name);
    return child && requireOnlyChildren(child, children);
  };
  if (!actionElements.some((name) => rule.nonEmptyChildNames.includes(name))) {
    throw new S3Error("InvalidRequest", "At least one action needs to be specified in a rule.");
  }
  const expiration = actionElement("Expiration", [
    "Days",
    "Date",
    "ExpiredObjectDeleteMarker",
    "ExpiredObjectAllVersions",
  ]);
  const noncurrent = actionElement("NoncurrentVersionExpiration", ["NoncurrentDays", "NewerNoncurrentVersions"]);
  const uploads = actionElement("AbortIncompleteMultipartUpload", ["DaysAfterInitiation"]);
  const [date, markers, allVersions] = ["Date", "ExpiredObjectDeleteMarker", "ExpiredObjectAllVersions"].map((name) =>
    singleChild(expiration, name)?.value.trim(),
  );
  const expireDays = numberIn(expiration, "Days");
  if (![markers, allVersions].every((flag) => [undefined, "true", "false"].includes(flag))) throw malformed();
  if ([expireDays !== undefined, date !== undefined, markers === "true"].filter(Boolean).length > 1) throw malformed();
  if (date !== undefined && !/^\d{4}-\d\d-\d\d(T.*(Z|[+-]\d\d:\d\d))?$/.test(date)) throw malformed();
  return {
    expireDays,
    // An impossible date becomes NaN, which the validation of the rule rejects.
    expireAtMs: date === undefined ? undefined : (secondsOfDate(date) ?? NaN) * 1000,
    expireMarkers: markers === undefined ? undefined : markers === "true",
    expireOlderDays: numberIn(noncurrent, "NoncurrentDays"),
    keepOlder: numberIn(noncurrent, "NewerNoncurrentVersions"),
    abortUploadsDays: numberIn(uploads, "DaysAfterInitiation"),
    expireAllVersions: allVersions === "true" || undefined,
    expireDeletedDays: numberIn(actionElement("DelMarkerExpiration", ["Days"]), "Days"),
  };
}

/** Like Ceph, this also accepts several conditions without `And`; all of them must match. */
function filterOf(rule: XmlElement) {
  const [legacyPrefix, filter] = [singleChild(rule, "Prefix"), singleChild(rule, "Filter")];
  // `s3Form` records how the client wrote the filter, so that it reads back the same.
  // Until 2024, MinIO stored an empty filter beside the prefix of a rule that had none.
  if (!filter || (legacyPrefix?.value && filter.nonEmptyChildNames.length === 0))
    return { prefix: legacyPrefix?.value ?? "", s3Form: "prefix" as const };
  const and = singleChild(requireOnlyChildren(filter, [...filterElements, "And"]), "And");
  const groups = and ? [filter, requireOnlyChildren(and, filterElements)] : [filter];
  const all = (name: string) => groups.flatMap((group) => group.all(name));
  const filterPrefixes = all("Prefix").map(({ value }) => value);
  // MinIO takes a prefix beside a filter that has only other conditions.
  if (legacyPrefix?.value && filterPrefixes.some(Boolean)) throw malformed();
  const prefixes = legacyPrefix?.value ? [legacyPrefix.value] : filterPrefixes;
  // A key can match several prefixes only if the longest starts with all the others; that one is then enough.
  const prefix = prefixes.find((longest) => prefixes.every((other) => longest.startsWith(other)));
  if (prefix === undefined && prefixes.length > 0) throw malformed();
  const tags = all("Tag").map((tag) => [tag.text("Key") ?? "", tag.text("Value") ?? ""] as const);
  if (new Set(tags.map(([key]) => key)).size < tags.length) {
    throw new S3Error("InvalidRequest", "Duplicate Tag Keys are not allowed.");
  }
  const size = (name: string) => {
    if (all(name).length > 1) throw malformed();
    return numberIn(and, name) ?? numberIn(filter, name);
  };
  return {
    prefix,
    tags: tags.length > 0 ? Object.fromEntries(tags) : undefined,
    largerThan: size("ObjectSizeGreaterThan"),
    smallerThan: size("ObjectSizeLessThan"),
    s3Form: and && ("and" as const),
  };
}

function singleChild(parent: XmlElement | undefined, name: string): XmlElement | undefined {
  const [first, second] = parent?.all(name) ?? [];
  if (second) throw malformed();
  return first;
}

function numberIn(parent: XmlElement | undefined, name: string): number | undefined {
  const digits = singleChild(parent, name)?.value.trim();
  if (digits !== undefined && !/^-?\d+$/.test(digits)) throw malformed();
  return digits === undefined ? undefined : Number(digits);
}

function ruleXml(rule: LifecycleRule): string {
  const { expireAtMs } = rule;
  const unlessEmpty = (name: string, ...content: string[]) => (content.join("") ? element(name, ...content) : "");
  return element(
    "Rule",
    text("ID", rule.id),
    filterXml(rule),
    text("Status", rule.disabled ? "Disabled" : "Enabled"),
    unlessEmpty(
      "Expiration",
      text("Date", expireAtMs === undefined ? undefined : isoTime(expireAtMs)),
      text("Days", rule.expireDays),
      text("ExpiredObjectDeleteMarker", rule.expireMarkers),
      text("ExpiredObjectAllVersions", rule.expireAllVersions || undefined),
    ),
    unlessEmpty("DelMarkerExpiration", text("Days", rule.expireDeletedDays)),
    unlessEmpty(
      "NoncurrentVersionExpiration",
      text("NoncurrentDays", rule.expireOlderDays),
      text("NewerNoncurrentVersions", rule.keepOlder),
    ),
    unlessEmpty("AbortIncompleteMultipartUpload", text("DaysAfterInitiation", rule.abortUploadsDays)),
  );
}

function filterXml({ prefix, tags = {}, largerThan, smallerThan, s3Form }: LifecycleRule): string {
  if (s3Form === "prefix") return text("Prefix", prefix ?? "");
  const conditions = [
    text("Prefix", prefix),
    ...Object.entries(tags).map(([key, value]) => element("Tag", text("Key", key), text("Value", value))),
    text("ObjectSizeGreaterThan", largerThan),
    text("ObjectSizeLessThan", smallerThan),
  ].filter((condition) => condition !== "");
  return element(
    "Filter",
    ...(s3Form === "and" || conditions.length > 1 ? [element("And", ...conditions)] : conditions),
  );
}
