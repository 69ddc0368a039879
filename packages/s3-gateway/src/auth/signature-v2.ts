/**
 * Signature Version 2, in the `Authorization` header or in the URL: boto3 still signs URLs with it unless it is
 * configured with a region other than us-east-1.
 *
 * https://docs.aws.amazon.com/AmazonS3/latest/API/RESTAuthentication.html
 */
import { createHmac } from "node:crypto";
import type { AccessCredential } from "@quorumfs/core";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";
import { isoTimeOf } from "./adapters/time-text.js";
import { headerValue } from "./canonical-request.js";
import { latin1OfUtf8 } from "./hoisted-headers.js";
import { expired, missingDate, unknownAccessKey, wrongSignature } from "./refusals.js";
import { checkSkew, parseTime } from "./request-time.js";
import { isSameText } from "./same-text.js";
import type { VerifyOptions } from "./signature-v4.js";

export interface VerifyV2Options extends VerifyOptions {
  /** The bucket of a virtual-hosted request. The signature always includes the bucket. */
  readonly hostBucket?: string | undefined;
}

/** Parameters that select a subresource. Others, such as `prefix`, are not signed. */
const signedParameters = new Set([
  "accelerate",
  "acl",
  "analytics",
  "cors",
  "defaultObjectAcl",
  "delete",
  "inventory",
  "lifecycle",
  "location",
  "logging",
  "metrics",
  "notification",
  "object-lock",
  "partNumber",
  "policy",
  "replication",
  "requestPayment",
  "response-cache-control",
  "response-content-disposition",
  "response-content-encoding",
  "response-content-language",
  "response-content-type",
  "response-expires",
  "restore",
  "select",
  "select-type",
  "storageClass",
  "tagging",
  "torrent",
  "uploadId",
  "uploads",
  "versionId",
  "versioning",
  "versions",
  "website",
]);

/** MinIO and its clients have another list. It does not count for URLs, whose holder could add `object-lock`. */
const signedByMinio = signedParameters.symmetricDifference(
  new Set(["encryption", "legal-hold", "retention", "object-lock"]),
);

interface SignatureV2 {
  readonly accessKey: string;
  readonly signature: string;
  readonly date: string;
  /** The signer has used one of these lists of parameters. */
  readonly lists: readonly ReadonlySet<string>[];
}

export function isSignedV2(authorization: string): boolean {
  return authorization.startsWith("AWS ");
}

export function isPresignedV2(head: RequestHead): boolean {
  return head.query.some(([name]) => name === "AWSAccessKeyId" || name === "Signature");
}

/** @throws S3Error */
export function verifyHeaderV2(head: RequestHead, authorization: string, options: VerifyV2Options): AccessCredential {
  const [, accessKey, signature] = /^(.*):([^:]*)$/.exec(authorization.slice("AWS ".length).trim()) ?? [];
  if (!accessKey || !signature) {
    throw new S3Error("InvalidArgument", "AWS authorization header is invalid.  Expected AwsAccessKeyId:signature");
  }
  const { headers } = head;
  const amzDate = headers["x-amz-date"];
  const date = headers["date"] ?? "";
  const atMs = parseTime(amzDate ?? date);
  if (atMs === undefined) throw missingDate();
  checkSkew(atMs, options.nowMs);
  // `x-amz-date` is already signed with the x-amz headers, and must not be included twice.
  const signedDate = amzDate === undefined ? date : "";
  return verify(head, { accessKey, signature, date: signedDate, lists: [signedParameters, signedByMinio] }, options);
}

/**
 * @param head includes the headers hoisted into the URL, which are signed like real headers
 * @throws S3Error
 */
export function verifyPresignedV2(head: RequestHead, options: VerifyV2Options): AccessCredential {
  const accessKey = parameterOf(head, "AWSAccessKeyId");
  const signature = parameterOf(head, "Signature");
  const expires = parameterOf(head, "Expires");
  if (!accessKey || !signature || !expires || !/^\d{1,12}$/.test(expires)) {
    throw new S3Error(
      "AccessDenied",
      "Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters",
    );
  }
  const untilMs = Number(expires) * 1000;
  if (options.nowMs >= untilMs) throw expired(isoTimeOf(untilMs), isoTimeOf(options.nowMs));
  // Base64 has no spaces, so these are unescaped plus signs.
  const given = { accessKey, signature: signature.replaceAll(" ", "+"), date: expires, lists: [signedParameters] };
  return verify(head, given, options);
}

/**
 * Clients do not sign the parameters of newer operations, such as `retention`, so whoever holds a URL could add one.
 *
 * @param parameter the one that selects the request's operation
 * @throws S3Error `AccessDenied`
 */
export function checkSelectorV2(parameter: string | undefined): void {
  // boto3 presigns ListObjectsV2 without signing `list-type`, which only changes the format of the same listing.
  if (parameter === undefined || parameter === "list-type" || signedParameters.has(parameter)) return;
  throw new S3Error(
    "AccessDenied",
    `Signature Version 2 does not cover the parameter ${parameter}; sign this URL with Signature Version 4.`,
  );
}

function verify(
  head: RequestHead,
  { accessKey, signature, date, lists }: SignatureV2,
  { credentials, nowMs, hostBucket }: VerifyV2Options,
): AccessCredential {
  const credential = credentials.find(accessKey, nowMs);
  if (!credential) throw unknownAccessKey(accessKey);
  const start = startOfStringToSign(head, date) + (hostBucket === undefined ? "" : `/${hostBucket}`);
  const isValid = (resource: string): boolean =>
    isSameText(
      signature,
      createHmac("sha1", credential.secretKey)
        .update(start + resource, "latin1")
        .digest("base64"),
    );
  const isSigned = (path: string): boolean => lists.some((list) => isValid(path + signedQuery(head, list)));
  // Scripts sign a name beyond ASCII as it is typed.
  if (isSigned(head.path) || isSigned(withPlainUtf8(head.path))) return credential;
  // boto3 signs `/bucket/` where it sends `/bucket`.
  if (hostBucket === undefined && /^\/[^/]+$/.test(head.path) && isSigned(`${head.path}/`)) return credential;
  throw wrongSignature(accessKey, start + head.path + signedQuery(head, signedParameters));
}

/** Unlike Version 4, this keeps the spaces within a value. */
function startOfStringToSign(head: RequestHead, date: string): string {
  const names = Object.keys(head.headers).filter((name) => name.startsWith("x-amz-"));
  const amzHeaders = names.sort().map((name) => `${name}:${headerValue(head, name)}\n`);
  return `${head.method}\n${headerValue(head, "content-md5")}\n${headerValue(head, "content-type")}\n${date}\n${amzHeaders.join("")}`;
}

/** One character for each byte. */
function withPlainUtf8(path: string): string {
  return path.replaceAll(/%[89a-f][\da-f]/gi, (code) => String.fromCharCode(Number.parseInt(code.slice(1), 16)));
}

function signedQuery({ query }: RequestHead, signed: ReadonlySet<string>): string {
  const pairs = query
    .filter(([name]) => signed.has(name))
    .sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))
    .map(([name, value]) => (value === "" ? name : `${name}=${latin1OfUtf8(value)}`));
  return pairs.length === 0 ? "" : `?${pairs.join("&")}`;
}
