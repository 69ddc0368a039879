/**
 * A bucket's notification rules, translated between S3's document and the cluster's. The notifications themselves
 * are sent by `quorumfs notify serve`.
 */
import { type NotificationRule, parseTargetArn, s3BucketRules, storedS3BucketRules, targetArn } from "@quorumfs/core";
import type { Answer } from "../http/answer.js";
import { element, text } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { generatedId } from "./lifecycle-operations.js";
import { changeSettings, documentBytesMax, settingsOf, requireOnlyChildren, xmlAnswer } from "./settings-operations.js";

export async function getBucketNotification(call: Call): Promise<Answer> {
  const { notifications = [] } = await settingsOf(call);
  // The rules reveal prefixes of paths, so it is not enough that the caller can see the bucket.
  if (notifications.length > 0) await call.access.require(call.access.request({}));
  return xmlAnswer("NotificationConfiguration", s3BucketRules(notifications).map(ruleXml));
}

/** An empty configuration removes the rules. */
export async function putBucketNotification(call: Call): Promise<Answer> {
  await call.bucketInfo();
  const given = notificationRulesOfXml(await call.readDocument({ bytesMax: documentBytesMax }));
  const rules = storedS3BucketRules(given, (await settingsOf(call)).notifications ?? []);
  await changeSettings(call, { notifications: rules.length > 0 ? rules : null });
  return { status: 200 };
}

/** @throws S3Error if the document is malformed, or names a target that is no webhook */
export function notificationRulesOfXml(body: Uint8Array): NotificationRule[] {
  const root = parseXml(body, "NotificationConfiguration");
  const unsupportedKinds = ["TopicConfiguration", "CloudFunctionConfiguration", "EventBridgeConfiguration"];
  if (unsupportedKinds.some((name) => root.first(name))) throw unknownTarget("Only a QueueConfiguration is supported");
  const queues = requireOnlyChildren(root, ["QueueConfiguration"]).all("QueueConfiguration");
  const rules = queues.map(ruleOf);
  // `mc event add` appends its rule without an id each time that a script runs.
  const contents = rules.map((rule) => JSON.stringify({ ...rule, id: "" }));
  return rules.filter((_rule, index) => queues[index]?.text("Id") || contents.indexOf(contents[index] ?? "") === index);
}

function ruleOf(queue: XmlElement, index: number): NotificationRule {
  requireOnlyChildren(queue, ["Id", "Queue", "Event", "Filter"]);
  const arn = queue.text("Queue")?.trim() ?? "";
  const target = parseTargetArn(arn);
  if (!target) throw unknownTarget(`The ARN ${arn} is not supported`);
  const filter = queue.first("Filter");
  const key = filter && requireOnlyChildren(filter, ["S3Key"]).first("S3Key");
  const filters: { prefix?: string; suffix?: string } = {};
  for (const entry of key ? requireOnlyChildren(key, ["FilterRule"]).all("FilterRule") : []) {
    const [name, value] = [entry.text("Name")?.toLowerCase(), entry.text("Value")];
    if (value === undefined) throw malformed();
    if ((name !== "prefix" && name !== "suffix") || name in filters) {
      throw new S3Error("InvalidArgument", "A filter can have one rule named prefix, and one named suffix.");
    }
    filters[name] = value;
  }
  // The cluster validates the event names.
  const events = queue.all("Event").map(({ value }) => value.trim()) as NotificationRule["events"];
  const content = { ...target, events, ...filters };
  return { id: queue.text("Id") || generatedId(content, index), ...content };
}

function unknownTarget(reason: string): S3Error {
  return new S3Error("InvalidArgument", `${reason}; name a webhook target as ${targetArn({ target: "NAME" })}.`);
}

function ruleXml(rule: NotificationRule): string {
  const filters = (["prefix", "suffix"] as const)
    .filter((name) => rule[name] !== undefined)
    .map((name) => element("FilterRule", text("Name", name), text("Value", rule[name])));
  return element(
    "QueueConfiguration",
    text("Id", rule.id),
    text("Queue", targetArn(rule)),
    ...rule.events.map((event) => text("Event", event)),
    filters.length > 0 ? element("Filter", element("S3Key", ...filters)) : "",
  );
}
