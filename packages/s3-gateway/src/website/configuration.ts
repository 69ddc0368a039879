/** Put, Get and DeleteBucketWebsite. */
import { checkWebsite, type WebsiteRedirect, type WebsiteSettings } from "@quorumfs/core";
import { operationsFor, requireOnlyChildren, xmlAnswer } from "../buckets/settings-operations.js";
import { element, text } from "../http/xml.js";
import { parseXml, type XmlElement } from "../http/xml-request.js";

/** The field of a rule for each of S3's elements. */
type Fields = Readonly<Record<string, keyof WebsiteRedirect>>;

const conditionFields: Fields = { KeyPrefixEquals: "prefix", HttpErrorCodeReturnedEquals: "onStatus" };
const originFields: Fields = { HostName: "host", Protocol: "protocol" };
const redirectFields: Fields = {
  ...originFields,
  ReplaceKeyWith: "toPath",
  ReplaceKeyPrefixWith: "toPrefix",
  HttpRedirectCode: "status",
};

export const bucketWebsite = operationsFor("website", {
  parse: websiteOfXml,
  answer: ({ index, error, redirects, redirectAll = {} }) =>
    xmlAnswer("WebsiteConfiguration", [
      fieldsXml("RedirectAllRequestsTo", originFields, redirectAll),
      index ? element("IndexDocument", text("Suffix", index)) : "",
      error ? element("ErrorDocument", text("Key", error)) : "",
      redirects ? element("RoutingRules", ...redirects.map(ruleXml)) : "",
    ]),
  invalid: "InvalidArgument",
  missing: ["NoSuchWebsiteConfiguration", "The specified bucket has no website configuration"],
  putStatus: 200,
});

/** @throws S3Error `MalformedXML`, `NotImplemented`; QuorumError `invalid_argument` */
export function websiteOfXml(body: Uint8Array): WebsiteSettings {
  const root = parseXml(body, "WebsiteConfiguration");
  requireOnlyChildren(root, ["IndexDocument", "ErrorDocument", "RoutingRules", "RedirectAllRequestsTo"]);
  const index = root.first("IndexDocument")?.text("Suffix");
  const error = root.first("ErrorDocument")?.text("Key");
  const redirects = root
    .all("RoutingRules")
    .flatMap((rules) => requireOnlyChildren(rules, ["RoutingRule"]).all("RoutingRule").map(ruleOf));
  const redirectAll = root.first("RedirectAllRequestsTo");
  const website: unknown = {
    ...(index && { index }),
    ...(error && { error }),
    ...(redirects.length > 0 && { redirects }),
    ...(redirectAll && { redirectAll: fieldsOf(redirectAll, originFields) }),
  };
  checkWebsite(website);
  return website;
}

function ruleOf(rule: XmlElement): object {
  requireOnlyChildren(rule, ["Condition", "Redirect"]);
  return { ...fieldsOf(rule.first("Condition"), conditionFields), ...fieldsOf(rule.first("Redirect"), redirectFields) };
}

function fieldsOf(parent: XmlElement | undefined, fields: Fields): object {
  if (!parent) return {};
  requireOnlyChildren(parent, Object.keys(fields));
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, field]) => {
      const value = parent.text(name);
      return value === undefined ? [] : [[field, field === "status" || field === "onStatus" ? Number(value) : value]];
    }),
  );
}

function ruleXml(rule: WebsiteRedirect): string {
  return element(
    "RoutingRule",
    fieldsXml("Condition", conditionFields, rule),
    fieldsXml("Redirect", redirectFields, rule),
  );
}

function fieldsXml(parent: string, fields: Fields, rule: WebsiteRedirect): string {
  const content = Object.entries(fields)
    .map(([name, field]) => text(name, rule[field]))
    .join("");
  return content && element(parent, content);
}
