/**
 * Browsers upload with a form that someone else has signed. Its policy restricts the other fields.
 *
 * https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-HTTPPOSTConstructPolicy.html
 */
import { createHmac } from "node:crypto";
import { type AccessCredential, quoteJson } from "@quorumfs/core";
import type { SizeRange } from "../body/checked-body.js";
import { S3Error } from "../s3-error.js";
import { tokenHeader } from "./authenticate.js";
import { anonymousIdentity, type Credentials, type Identity, identityOf, withSession } from "./identity.js";
import { unknownAccessKey, wrongSignature } from "./refusals.js";
import { parseTime } from "./request-time.js";
import { isSameText } from "./same-text.js";
import { parseCredential } from "./signature-v4.js";
import { signingKeyOf } from "./signing-keys.js";

export interface PostPolicyOptions {
  readonly credentials: Credentials;
  /** Wall-clock time. */
  readonly nowMs: number;
  /** The bucket that the form was posted to. */
  readonly bucket: string;
}

export interface AllowedPost {
  readonly identity: Identity;
  /** The allowed file size; undefined if unrestricted. */
  readonly sizeRange: SizeRange | undefined;
}

/** These fields form the signature or are checked against the content. All others must appear in the policy. */
const exemptFields =
  /^(policy|signature|awsaccesskeyid|x-amz-(algorithm|credential|date|signature|checksum-.*)|x-ignore-.*)$/;

/**
 * @param fields lower-case names, excluding the file. A form without a policy is anonymous
 * @throws S3Error `AccessDenied` if the policy forbids the upload; `InvalidPolicyDocument`, `InvalidArgument`,
 * `InvalidAccessKeyId`, `SignatureDoesNotMatch`
 */
export function checkPostPolicy(
  fields: ReadonlyMap<string, string>,
  { credentials, nowMs, bucket }: PostPolicyOptions,
): AllowedPost {
  if (!fields.has("key")) throw missingField("key");
  const policy = fields.get("policy");
  if (policy === undefined) return { identity: anonymousIdentity(credentials), sizeRange: undefined };
  const verifySignature = fields.has("x-amz-signature") || fields.has("x-amz-credential") ? verifyV4 : verifyV2;
  const signers = withSession(credentials, fields.get(tokenHeader));
  const identity = identityOf(verifySignature(fields, policy, { credentials: signers, nowMs }), credentials);
  const { expiresAtMs, conditions } = parsePolicy(policy);
  if (nowMs >= expiresAtMs) throw notAllowed("Policy expired.");
  return { identity, sizeRange: checkConditions(conditions, new Map([...fields, ["bucket", bucket]])) };
}

type Verify = (
  fields: ReadonlyMap<string, string>,
  policy: string,
  options: Pick<PostPolicyOptions, "credentials" | "nowMs">,
) => AccessCredential;

const verifyV4: Verify = (fields, policy, { credentials, nowMs }) => {
  const signature = requiredField(fields, "x-amz-signature");
  const parsed = parseCredential(requiredField(fields, "x-amz-credential"));
  if (!parsed || requiredField(fields, "x-amz-algorithm") !== "AWS4-HMAC-SHA256") {
    throw new S3Error("InvalidArgument", "X-Amz-Credential or X-Amz-Algorithm of the form is not valid.");
  }
  const credential = credentials.find(parsed.accessKey, nowMs);
  if (!credential) throw unknownAccessKey(parsed.accessKey);
  const expected = createHmac("sha256", signingKeyOf(credential, parsed.scope)).update(policy).digest("hex");
  if (!isSameText(signature, expected)) throw wrongSignature(parsed.accessKey, policy);
  return credential;
};

const verifyV2: Verify = (fields, policy, { credentials, nowMs }) => {
  const signature = requiredField(fields, "signature");
  const accessKey = requiredField(fields, "awsaccesskeyid");
  const credential = credentials.find(accessKey, nowMs);
  if (!credential) throw unknownAccessKey(accessKey);
  const expected = createHmac("sha1", credential.secretKey).update(policy).digest("base64");
  if (!isSameText(signature, expected)) throw wrongSignature(accessKey, policy);
  return credential;
};

function requiredField(fields: ReadonlyMap<string, string>, name: string): string {
  const value = fields.get(name);
  if (value === undefined) throw missingField(name);
  return value;
}

interface Policy {
  readonly expiresAtMs: number;
  readonly conditions: readonly Condition[];
}

type Condition =
  | { readonly kind: "eq" | "starts-with"; readonly field: string; readonly value: string }
  | { readonly kind: "size"; readonly range: SizeRange };

const expirationPattern = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/;

/** @throws S3Error `InvalidPolicyDocument` */
function parsePolicy(base64: string): Policy {
  let document: unknown;
  try {
    document = JSON.parse(Buffer.from(base64, "base64").toString("utf8"));
  } catch (cause) {
    throw invalidPolicy("it is not JSON in Base64", cause);
  }
  if (typeof document !== "object" || document === null) throw invalidPolicy("it is not a JSON object");
  const { expiration, conditions } = document as Readonly<Record<string, unknown>>;
  const isTime = typeof expiration === "string" && expirationPattern.test(expiration);
  const expiresAtMs = isTime ? parseTime(expiration) : undefined;
  if (expiresAtMs === undefined) throw invalidPolicy("it needs an expiration such as 2030-12-31T12:00:00.000Z");
  if (!Array.isArray(conditions)) throw invalidPolicy("it needs a list of conditions");
  return { expiresAtMs, conditions: conditions.flatMap(parseCondition) };
}

/**
 * `{"acl": "private"}`, `["eq", "$acl", "private"]`, `["starts-with", "$key", "a/"]` or `["content-length-range", 0,
 * 9]`
 */
function parseCondition(condition: unknown): readonly Condition[] {
  if (Array.isArray(condition)) return [parseOperation(condition)];
  const entries = typeof condition === "object" && condition !== null ? Object.entries(condition) : [];
  if (entries.length === 0) throw invalidPolicy("a condition is empty");
  return entries.map(([field, value]: [string, unknown]) => {
    if (typeof value !== "string") throw invalidPolicy(`the value of ${field} is not a string`);
    return { kind: "eq", field: field.toLowerCase(), value };
  });
}

function parseOperation([name, first, second, ...rest]: readonly unknown[]): Condition {
  const kind = typeof name === "string" ? name.toLowerCase() : "";
  if (rest.length === 0 && kind === "content-length-range") {
    const [min, max] = [numberOf(first), numberOf(second)];
    if (Number.isSafeInteger(min) && Number.isSafeInteger(max) && min >= 0 && max >= min) {
      return { kind: "size", range: { min, max } };
    }
  }
  const isText = typeof first === "string" && first.startsWith("$") && typeof second === "string";
  if (rest.length === 0 && isText && (kind === "eq" || kind === "starts-with")) {
    return { kind, field: first.slice(1).toLowerCase(), value: second };
  }
  throw invalidPolicy(`this is not a valid condition: ${quoteJson([name, first, second, ...rest])}`);
}

/** Some clients send sizes as strings. Converting an object could throw. */
function numberOf(value: unknown): number {
  return typeof value === "number" || typeof value === "string" ? Number(value) : Number.NaN;
}

/** @returns the sizes that all conditions allow */
function checkConditions(conditions: readonly Condition[], fields: ReadonlyMap<string, string>): SizeRange | undefined {
  const uncoveredFields = new Set([...fields.keys()].filter((name) => !exemptFields.test(name)));
  let sizeRange: SizeRange | undefined;
  for (const condition of conditions) {
    if (condition.kind === "size") {
      const { min, max } = condition.range;
      sizeRange = { min: Math.max(min, sizeRange?.min ?? 0), max: Math.min(max, sizeRange?.max ?? max) };
      continue;
    }
    const { kind, field, value } = condition;
    const fieldValue = fields.get(field) ?? "";
    if (kind === "eq" ? fieldValue !== value : !itemsOf(field, fieldValue).every((item) => item.startsWith(value))) {
      throw notAllowed(`Policy Condition failed: ["${kind}", "$${field}", "${value}"]`);
    }
    uncoveredFields.delete(field);
  }
  if (uncoveredFields.size > 0) throw notAllowed(`Extra input fields: ${[...uncoveredFields].join(", ")}`);
  return sizeRange;
}

/** A browser reads a Content-Type as a list, and obeys its last entry. So each entry must be allowed, as in Amazon S3. */
function itemsOf(field: string, value: string): readonly string[] {
  return field === "content-type" ? value.split(",").map((type) => type.trimStart()) : [value];
}

function missingField(name: string): S3Error {
  return new S3Error(
    "InvalidArgument",
    `Bucket POST must contain a field named '${name}'.  If it is specified, please check the order of the fields.`,
  );
}

function notAllowed(reason: string): S3Error {
  return new S3Error("AccessDenied", `Invalid according to Policy: ${reason}`);
}

function invalidPolicy(fault: string, cause?: unknown): S3Error {
  return new S3Error("InvalidPolicyDocument", `Invalid Policy: ${fault}.`, { cause });
}
