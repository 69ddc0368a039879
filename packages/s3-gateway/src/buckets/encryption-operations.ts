/** A bucket's default encryption. */
import { type BucketEncryption, keyNameOfDefault, kmsKeyPrefix, parseKeyName } from "@quorumfs/core";
import { requireUsable } from "../encryption/requested.js";
import { element, text } from "../http/xml.js";
import { malformed, parseXml } from "../http/xml-request.js";
import { S3Error } from "../s3-error.js";
import type { ChangeOptions } from "./settings-cache.js";
import { operationsFor, requireOnlyChildren, xmlAnswer } from "./settings-operations.js";

export const bucketEncryption = operationsFor("encryption", {
  parse: async (body, call) => {
    const encryption = encryptionOfXml(body);
    await requireUsable(encryption, call);
    return encryption;
  },
  optionsOf: formOfXml,
  answer: (encryption, { context, knownBucket }) => {
    const { hasKeyPrefix, blocksNone } = context.settings.peek(knownBucket).encryptionForm ?? {};
    const name = keyNameOfDefault(encryption);
    const algorithm = text("SSEAlgorithm", encryption === "AES256" ? encryption : "aws:kms");
    const key = text("KMSMasterKeyID", name && hasKeyPrefix ? kmsKeyPrefix + name : name);
    const blocked = blocksNone ? element("BlockedEncryptionTypes", text("EncryptionType", "NONE")) : "";
    const rule = element("Rule", element("ApplyServerSideEncryptionByDefault", algorithm, key), blocked);
    return xmlAnswer("ServerSideEncryptionConfiguration", [rule]);
  },
  invalid: "MalformedXML",
  missing: ["ServerSideEncryptionConfigurationNotFoundError", "The server side encryption configuration was not found"],
  putStatus: 200,
});

function parseRule(body: Uint8Array) {
  const [rule, second] = requireOnlyChildren(parseXml(body, "ServerSideEncryptionConfiguration"), ["Rule"]).all("Rule");
  const byDefault = rule?.first("ApplyServerSideEncryptionByDefault");
  if (!rule || !byDefault || second) throw malformed();
  // `BucketKeyEnabled` only lowers the bill at AWS, so it is accepted and ignored.
  requireOnlyChildren(rule, ["ApplyServerSideEncryptionByDefault", "BucketKeyEnabled", "BlockedEncryptionTypes"]);
  requireOnlyChildren(byDefault, ["SSEAlgorithm", "KMSMasterKeyID"]);
  const [algorithm, keyId] = [byDefault.text("SSEAlgorithm")?.trim(), byDefault.text("KMSMasterKeyID")?.trim()];
  const blocked = rule
    .all("BlockedEncryptionTypes")
    .flatMap((list) => requireOnlyChildren(list, ["EncryptionType"]).all("EncryptionType"));
  if (blocked.some(({ value }) => value.trim() !== "NONE"))
    throw new S3Error("NotImplemented", "BlockedEncryptionTypes must be NONE. A bucket policy can deny SSE-C.");
  return { algorithm, keyId, blocksNone: blocked.length > 0 };
}

/** Terraform reports a change unless it reads back what it has written. */
function formOfXml(body: Uint8Array): ChangeOptions {
  const { keyId = "", blocksNone } = parseRule(body);
  const hasKeyPrefix = keyId.startsWith(kmsKeyPrefix);
  return hasKeyPrefix || blocksNone ? { encryptionForm: { hasKeyPrefix, blocksNone } } : {};
}

function encryptionOfXml(body: Uint8Array): BucketEncryption {
  const { algorithm, keyId } = parseRule(body);
  if (algorithm === "aws:kms") return keyId ? `aws:kms:${parseKeyName(keyId)}` : algorithm;
  if (algorithm !== "AES256") throw new S3Error("NotImplemented", "SSEAlgorithm must be AES256 or aws:kms.");
  if (keyId) throw new S3Error("InvalidArgument", "KMSMasterKeyID needs the SSEAlgorithm aws:kms.");
  return algorithm;
}
