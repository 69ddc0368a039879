/** A bucket's versioning and Object Lock configuration. */
import {
  type BucketSettingsChange,
  checkObjectLock,
  type DefaultRetention,
  type ObjectLockSettings,
} from "@quorumfs/core";
import type { Answer } from "../http/answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { changeSettings, documentBytesMax, messageAsSentence, requireOnlyChildren } from "./settings-operations.js";

const statusOf = { enabled: "Enabled", suspended: "Suspended" } as const;

export async function getBucketVersioning(call: Call): Promise<Answer> {
  const { versioning } = await call.bucketInfo();
  const status = text("Status", versioning && statusOf[versioning]);
  return { status: 200, body: xmlDocument("VersioningConfiguration", status) };
}

export async function putBucketVersioning(call: Call): Promise<Answer> {
  const { objectLock } = await call.bucketInfo();
  const root = await readConfiguration(call, "VersioningConfiguration", ["Status", "MfaDelete", "MFADelete"]);
  if (["MfaDelete", "MFADelete"].some((name) => root.text(name)?.trim() === "Enabled")) {
    throw new S3Error("NotImplemented", "MFA delete is not supported.");
  }
  const status = root.text("Status")?.trim();
  if (status !== "Enabled" && status !== "Suspended") {
    throw new S3Error("IllegalVersioningConfigurationException", "The Status must be Enabled or Suspended.");
  }
  if (objectLock && status === "Suspended") {
    throw new S3Error("InvalidBucketState", "The bucket has Object Lock, so versioning cannot be suspended.");
  }
  return changeAndWait(call, { versioning: status === "Enabled" ? "enabled" : "suspended" });
}

export async function getObjectLockConfiguration(call: Call): Promise<Answer> {
  const { name, objectLock } = await call.bucketInfo();
  if (!objectLock) {
    const message = "Object Lock configuration does not exist for this bucket";
    throw new S3Error("ObjectLockConfigurationNotFoundError", message, { elements: { BucketName: name } });
  }
  const rule = objectLock.defaultRetention ? ruleXml(objectLock.defaultRetention) : "";
  return { status: 200, body: xmlDocument("ObjectLockConfiguration", text("ObjectLockEnabled", "Enabled"), rule) };
}

export async function putObjectLockConfiguration(call: Call): Promise<Answer> {
  await call.bucketInfo();
  const objectLock = objectLockOfXml(await call.readDocument({ bytesMax: documentBytesMax }));
  // Another gateway may have enabled versioning a moment ago.
  if ((await call.fs.buckets.info(call.bucket)).versioning !== "enabled") {
    throw new S3Error("InvalidBucketState", "Versioning must be enabled on the bucket before Object Lock.");
  }
  return changeAndWait(call, { objectLock });
}

export function objectLockOfXml(body: Uint8Array): ObjectLockSettings {
  const root = requireOnlyChildren(parseXml(body, "ObjectLockConfiguration"), ["ObjectLockEnabled", "Rule"]);
  if (root.text("ObjectLockEnabled")?.trim() !== "Enabled") throw malformed();
  const rule = root.first("Rule");
  return rule ? lockOf(requireOnlyChildren(rule, ["DefaultRetention"])) : {};
}

function lockOf(rule: XmlElement): ObjectLockSettings {
  const retention = rule.first("DefaultRetention");
  if (!retention) throw malformed();
  requireOnlyChildren(retention, ["Mode", "Days", "Years"]);
  const [mode, days, years] = ["Mode", "Days", "Years"].map((name) => retention.text(name)?.trim());
  const hasOnePeriod = (days === undefined) !== (years === undefined);
  if ((mode !== "GOVERNANCE" && mode !== "COMPLIANCE") || !hasOnePeriod) throw malformed();
  const defaultRetention: DefaultRetention = {
    mode: mode === "GOVERNANCE" ? "governance" : "compliance",
    ...(days === undefined ? { years: Number(years) } : { days: Number(days) }),
  };
  try {
    checkObjectLock({ defaultRetention });
  } catch (thrown) {
    throw new S3Error("InvalidRetentionPeriod", messageAsSentence(thrown));
  }
  return { defaultRetention };
}

function ruleXml({ mode, days, years }: DefaultRetention): string {
  const content = [text("Mode", mode.toUpperCase()), text("Days", days), text("Years", years)];
  return element("Rule", element("DefaultRetention", ...content));
}

async function readConfiguration(call: Call, root: string, names: readonly string[]): Promise<XmlElement> {
  return requireOnlyChildren(parseXml(await call.readDocument({ bytesMax: documentBytesMax }), root), names);
}

/** Object requests rely on the gateway's cluster view, so this responds only once the view includes the change. */
async function changeAndWait(call: Call, settings: BucketSettingsChange): Promise<Answer> {
  await changeSettings(call, settings);
  const { revision } = await call.context.settings.of(await call.bucketInfo());
  await call.context.buckets.untilKnown(call.bucket, revision);
  return { status: 200 };
}
