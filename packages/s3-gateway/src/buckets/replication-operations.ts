/** A bucket's second site as S3's replication configuration. It copies everything, so a rule that asks for less is refused. */
import { auditNameOf, type BucketSite, QuorumError } from "@quorumfs/core";
import type { Answer } from "../http/answer.js";
import { element, escaped, text } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { documentBytesMax, messageAsSentence, requireOnlyChildren, xmlAnswer } from "./settings-operations.js";

const arnPattern = /^arn:(?:aws:s3::|(?:quorumfs|minio):replication:[\w-]*:([\w-]+)):([^:]+)$/;
const alwaysOn = ["DeleteMarkerReplication", "DeleteReplication", "ExistingObjectReplication"];
const ruleElements = ["ID", "Priority", "Status", "Prefix", "Filter", "Destination", ...alwaysOn];
const knownElements = ["Role", "Rule", ...ruleElements, "Bucket"];

export const bucketReplication = {
  async get(call: Call): Promise<Answer> {
    const { name } = await call.bucketInfo();
    const site = call.access.originalOf(name) ? undefined : (await call.fs.buckets.info(name)).site;
    if (site?.role !== "source" && site?.role !== "demoted")
      throw new S3Error("ReplicationConfigurationNotFoundError", "The replication configuration was not found");
    return xmlAnswer("ReplicationConfiguration", configurationOf(name, site));
  },

  async put(call: Call): Promise<Answer> {
    const { name } = await call.bucketInfo();
    const root = parseXml(await call.readDocument({ bytesMax: documentBytesMax }), "ReplicationConfiguration");
    const [rule, second] = requireOnlyChildren(root, ["Role", "Rule"]).all("Rule");
    if (!rule) throw malformed();
    if (second) throw unsupported("A bucket can have one replication rule");
    const options = {
      peer: siteOfRule(rule, name),
      ruleId: rule.text("ID"),
      ruleDocument: contentOf(root),
      actsFor: auditNameOf(call.identity),
    };
    await call.fs.sites.replicate(name, options).catch(rethrow);
    return { status: 200 };
  },

  async delete(call: Call): Promise<Answer> {
    const { name, site } = await call.fs.buckets.info((await call.bucketInfo()).name);
    if (site && site.role !== "copy")
      await call.fs.sites.stop(name, { actsFor: auditNameOf(call.identity) }).catch(rethrow);
    return { status: 204 };
  },
};

/** What was put, and for each element that was left out, the value that is in effect. */
function configurationOf(bucket: string, { ruleDocument = "", ruleId, peer }: BucketSite): readonly string[] {
  const root = parseXml(Buffer.from(element("Stored", ruleDocument)), "Stored");
  const rule = root.first("Rule");
  const defaults = {
    ID: escaped(ruleId),
    Status: "Enabled",
    Priority: "1",
    ...(rule?.first("Prefix") ? { Prefix: "" } : { Filter: text("Prefix", "") }),
    ...Object.fromEntries(alwaysOn.map((kind) => [kind, text("Status", "Enabled")])),
    Destination: text("Bucket", `arn:quorumfs:replication::${peer}:${bucket}`),
  };
  const elements = Object.entries(defaults).map(([name, content]) => {
    const given = rule?.first(name);
    return element(name, given ? contentOf(given) : content);
  });
  return [text("Role", root.text("Role") ?? ""), element("Rule", ...elements)];
}

/** Writes the known elements anew, so that an answer is well-formed whatever was sent. */
function contentOf(parent: XmlElement): string {
  const children = knownElements.flatMap((name) => parent.all(name).map((child) => element(name, contentOf(child))));
  return children.join("") || (parent.value.trim() && escaped(parent.value));
}

/** @returns undefined if the rule names no site */
function siteOfRule(rule: XmlElement, bucket: string): string | undefined {
  requireOnlyChildren(rule, ruleElements);
  if (!/^\d{1,9}$/.test(rule.text("Priority")?.trim() ?? "0")) throw malformed();
  const [filter, destination] = [rule.first("Filter"), rule.first("Destination")];
  if (!destination) throw malformed();
  if (rule.text("Prefix") || filter?.text("Prefix") || filter?.first("And") || filter?.first("Tag"))
    throw unsupported("A bucket is replicated as a whole, without a filter");
  if ([rule, ...alwaysOn.flatMap((kind) => rule.all(kind))].some((one) => one.text("Status") !== "Enabled"))
    throw unsupported(
      "Existing objects, delete markers and deletes are always replicated, so each Status must be Enabled",
    );
  const [, site, name] =
    arnPattern.exec(requireOnlyChildren(destination, ["Bucket"]).text("Bucket")?.trim() ?? "") ?? [];
  if (name === bucket) return site;
  throw new S3Error("InvalidArgument", `The destination must be arn:quorumfs:replication::SITE:${bucket}.`);
}

function unsupported(reason: string): S3Error {
  return new S3Error("NotImplemented", `${reason}.`);
}

function rethrow(cause: unknown): never {
  if (QuorumError.from(cause).code !== "precondition_failed") throw cause;
  throw new S3Error("InvalidRequest", messageAsSentence(cause), { cause });
}
