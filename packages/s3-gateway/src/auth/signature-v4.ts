/** Signature Version 4, in the `Authorization` header or in the URL. */
import { createHmac, hash } from "node:crypto";
import type { AccessCredential } from "@quorumfs/core";
import { bucketOfHost } from "../http/address.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import { harmlessHeaders } from "../http/harmless-headers.js";
import { S3Error } from "../s3-error.js";
import { basicTimeOf, isoTimeOf } from "./adapters/time-text.js";
import { canonicalRequest, type UrlForm, urlForms } from "./canonical-request.js";
import { hoistedHeaders } from "./hoisted-headers.js";
import type { Credentials } from "./identity.js";
import { expired, missingDate, unknownAccessKey, wrongSignature } from "./refusals.js";
import { checkSkew, parseBasicTime, parseTime, skewMsMax } from "./request-time.js";
import { isSameText } from "./same-text.js";
import { cacheSigningKey, signingKeyOf } from "./signing-keys.js";

/** A verified signature. Body chunks are signed with the same key, seeded with this signature. */
export interface VerifiedSignature {
  readonly credential: AccessCredential;
  /** `20130524/us-east-1/s3/aws4_request` */
  readonly scope: string;
  readonly key: Buffer;
  /** `20130524T000000Z` */
  readonly time: string;
  readonly signature: string;
}

interface SignatureV4 {
  readonly signer: Signer;
  readonly signedHeaders: readonly string[];
  readonly signature: string;
}

export interface Signer {
  readonly accessKey: string;
  /** The credential scope: `20130524/us-east-1/s3/aws4_request`, with any region. */
  readonly scope: string;
}

/** The signed values that are not taken directly from the request head. */
interface SignedFacts {
  /** `20130524T000000Z` */
  readonly time: string;
  /** The payload's hash in hex, or a keyword such as `UNSIGNED-PAYLOAD`. */
  readonly payload: string;
}

const algorithm = "AWS4-HMAC-SHA256";
const payloadHeader = "x-amz-content-sha256";
const emptySha256 = hash("sha256", "");
const presignedSecondsMax = 7 * 24 * 3600;
const signatureParameters = [
  "X-Amz-Algorithm",
  "X-Amz-Credential",
  "X-Amz-Signature",
  "X-Amz-Date",
  "X-Amz-SignedHeaders",
  "X-Amz-Expires",
] as const;

// These only describe the body, and may be unsigned like harmless ones. Any other unsigned header would let the holder
// of a presigned URL do more than intended; `x-amz-copy-source`, for example, turns an upload into a copy.
const bodyHeaders = /^x-amz-(content-sha256|date|checksum-.*|sdk-checksum-algorithm|trailer|decoded-content-length)$/;
const customerAlgorithmHeader = "x-amz-server-side-encryption-customer-algorithm";
const customerKeyHeaders = /^x-amz-server-side-encryption-customer-(algorithm|key|key-md5)$/;

export interface VerifyOptions {
  readonly credentials: Credentials;
  /** Wall-clock time. */
  readonly nowMs: number;
}

export interface VerifyV4Options extends VerifyOptions {
  /** In lower case; `BUCKET.DOMAIN` names a bucket. */
  readonly domains: readonly string[];
}

export function isSignedV4(authorization: string): boolean {
  return authorization.startsWith(algorithm);
}

export function isPresignedV4(head: RequestHead): boolean {
  return head.query.some(
    ([name]) => name === "X-Amz-Algorithm" || name === "X-Amz-Signature" || name === "X-Amz-Credential",
  );
}

/**
 * @param stsBody the body of a request to STS, whose clients sign its hash without sending that
 * @throws S3Error
 */
export function verifyHeaderV4(
  head: RequestHead,
  authorization: string,
  options: VerifyV4Options,
  stsBody?: Uint8Array,
): VerifiedSignature {
  const signature = parseAuthorization(authorization, stsBody ? "sts" : "s3");
  const payload = stsBody ? hash("sha256", stsBody) : head.headers[payloadHeader];
  const amzDate = head.headers["x-amz-date"];
  const atMs = amzDate === undefined ? parseTime(head.headers["date"] ?? "") : parseBasicTime(amzDate);
  if (atMs === undefined) throw missingDate();
  checkSkew(atMs, options.nowMs);
  const time = amzDate ?? basicTimeOf(atMs);
  if (!isSameDay(signature.signer, time))
    throw malformedHeader("the credential's date does not match the request's date");
  try {
    // Older versions of curl send no hash, and sign that of an empty body even if they upload a file. As in MinIO, the
    // body then counts as unsigned.
    return verify(head, signature, { time, payload: payload ?? emptySha256 }, options);
  } catch (cause) {
    const hasBody = Number(head.headers["content-length"]) > 0 || head.headers["transfer-encoding"] !== undefined;
    if (payload !== undefined || !hasBody || S3Error.from(cause).code !== "SignatureDoesNotMatch") throw cause;
    const advice = `Either the secret is wrong, or the signature covers the body: then send ${payloadHeader}`;
    const message = `The signature does not match. ${advice}, for example with the value UNSIGNED-PAYLOAD.`;
    throw new S3Error("SignatureDoesNotMatch", message, { cause });
  }
}

/** @throws S3Error */
export function verifyPresignedV4(head: RequestHead, options: VerifyV4Options): VerifiedSignature {
  const [name, credential, signature, time, signedHeaders, expires] = signatureParameters.map((parameter) =>
    parameterOf(head, parameter),
  );
  if (!name || !credential || !signature || !time || !signedHeaders || !expires) {
    throw malformedQuery(
      `Query-string authentication version 4 requires the parameters ${signatureParameters.join(", ")}.`,
    );
  }
  if (name !== algorithm) throw malformedQuery(`X-Amz-Algorithm only supports "${algorithm}".`);
  const signer = parseCredential(credential);
  if (!signer) throw malformedQuery('X-Amz-Credential must be "KEY/DATE/REGION/s3/aws4_request".');
  const atMs = parseBasicTime(time);
  if (atMs === undefined || !isSameDay(signer, time)) {
    throw malformedQuery('X-Amz-Date must be in the format "yyyyMMddTHHmmssZ", on the date of X-Amz-Credential.');
  }
  checkExpiry(atMs, expires, options.nowMs);
  // The payload hash comes from the URL, or else from a signed header.
  const names = signedHeaders.split(";");
  const signedHash = names.includes(payloadHeader) ? head.headers[payloadHeader] : undefined;
  const payload = parameterOf(head, "X-Amz-Content-Sha256") ?? signedHash ?? "UNSIGNED-PAYLOAD";
  return verify(head, { signer, signature, signedHeaders: names }, { time, payload }, options);
}

function checkExpiry(atMs: number, expires: string, nowMs: number): void {
  if (!/^-?\d{1,12}$/.test(expires)) throw malformedQuery("X-Amz-Expires must be a number of seconds.");
  const seconds = Number(expires);
  if (seconds < 0 || seconds > presignedSecondsMax) {
    throw new S3Error(
      "AccessDenied",
      `X-Amz-Expires must be from 0 to ${presignedSecondsMax} seconds, which is a week.`,
    );
  }
  if (atMs - nowMs > skewMsMax) throw new S3Error("AccessDenied", "Request is not yet valid");
  const untilMs = atMs + seconds * 1000;
  if (nowMs >= untilMs) throw expired(isoTimeOf(untilMs), isoTimeOf(nowMs));
}

function verify(
  head: RequestHead,
  { signer: { accessKey, scope }, signedHeaders, signature }: SignatureV4,
  { time, payload }: SignedFacts,
  { credentials, nowMs, domains }: VerifyV4Options,
): VerifiedSignature {
  const credential = credentials.find(accessKey, nowMs);
  if (!credential) throw unknownAccessKey(accessKey);
  checkSignedHeaders(head, signedHeaders);
  const key = signingKeyOf(credential, scope);
  const stringToSign = (originals?: ReadonlyMap<string, string>, urlForm?: UrlForm): string => {
    const request = canonicalRequest(head, { signedHeaders, payload, originals, urlForm });
    return `${algorithm}\n${time}\n${scope}\n${sha256OfLatin1(request)}`;
  };
  const isValid = (text: string): boolean =>
    isSameText(signature, createHmac("sha256", key).update(text).digest("hex"));
  const defaultStringToSign = stringToSign();
  if (!isValid(defaultStringToSign)) {
    const isValidWith = (originals: ReadonlyMap<string, string>): boolean =>
      urlForms.some((urlForm) => isValid(stringToSign(originals, urlForm)));
    if (!possibleOriginals(head, signedHeaders, domains).some(isValidWith))
      throw wrongSignature(accessKey, defaultStringToSign);
  }
  cacheSigningKey(credential, scope, key);
  return { credential, scope, key, time, signature };
}

const ascii = /^[\0-\x7f]*$/;

function sha256OfLatin1(text: string): string {
  // Node.js hashes strings as UTF-8. For ASCII that gives the same bytes as Latin-1, so no copy is needed.
  return hash("sha256", ascii.test(text) ? text : Buffer.from(text, "latin1"), "hex");
}

/** @throws S3Error `AccessDenied` */
function checkSignedHeaders(head: RequestHead, signedHeaders: readonly string[]): void {
  const unsigned = signedHeaders.includes("host") ? [] : ["host"];
  for (const name in head.headers) {
    const isInstruction = name.startsWith("x-amz-") || name.startsWith("x-minio-");
    if (!isInstruction || signedHeaders.includes(name) || bodyHeaders.test(name) || harmlessHeaders.has(name)) continue;
    if (!repeatsLink(name, head) && !isKeyLeftToHolder(name, head, signedHeaders)) unsigned.push(name);
  }
  if (unsigned.length === 0) return;
  throw new S3Error("AccessDenied", "There were headers present in the request which were not signed", {
    elements: { HeadersNotSigned: unsigned.join(", ") },
  });
}

/** Pages send a header although the SDK has moved it into the link. With the same value, the signature covers it. */
function repeatsLink(name: string, head: RequestHead): boolean {
  return isPresignedV4(head) && hoistedHeaders(head)[name] === head.headers[name];
}

/** A link that signs the algorithm of SSE-C asks for a customer's key, which its signer need not know. */
function isKeyLeftToHolder(name: string, head: RequestHead, signedHeaders: readonly string[]): boolean {
  if (!isPresignedV4(head) || !customerKeyHeaders.test(name)) return false;
  return signedHeaders.includes(customerAlgorithmHeader) || customerAlgorithmHeader in hoistedHeaders(head);
}

type Originals = readonly (readonly [name: string, value: string])[];

/** What the client may have sent before a proxy changed its headers, beginning with no change at all. */
function possibleOriginals(
  head: RequestHead,
  signedHeaders: readonly string[],
  domains: readonly string[],
): readonly ReadonlyMap<string, string>[] {
  const { headers } = head;
  const isDropped = (name: string): boolean => signedHeaders.includes(name) && headers[name] === undefined;
  const dropped: [string, string][] = [];
  // A proxy answers `Expect` itself, and omits the length of no body. A body in chunks may have any length.
  if (isDropped("expect")) dropped.push(["expect", "100-continue"]);
  if (isDropped("content-length") && headers["transfer-encoding"] === undefined) dropped.push(["content-length", "0"]);
  const hosts = forwardedHosts(head, domains).map((host): Originals => [["host", host]]);
  // Go's SDK signs `Accept-Encoding`, which CDNs replace. The gateway never acts on that header.
  const encodings = (signedHeaders.includes("accept-encoding") ? ["identity", "gzip"] : []).map(
    (encoding): Originals => [["accept-encoding", encoding]],
  );
  let combinations: Originals[] = [[]];
  for (const choices of [hosts, dropped.length > 0 ? [dropped] : [], encodings])
    combinations = combinations.flatMap((others) => [others, ...choices.map((choice) => [...others, ...choice])]);
  return combinations.map((originals) => new Map(originals));
}

/**
 * Host names that the client may have used before a proxy rewrote the header. The request goes to the bucket in `Host`,
 * and anybody can set these headers, so a name counts only if it has the same bucket as `Host`, or neither has one.
 */
function forwardedHosts({ headers }: RequestHead, domains: readonly string[]): readonly string[] {
  const host = headers["x-forwarded-host"];
  if (host === undefined) return [];
  const port = headers["x-forwarded-port"];
  const hosts = port === undefined ? [host] : [host, `${host}:${port}`];
  const bucket = bucketOfHost(headers["host"] ?? "", domains);
  return hosts.filter((name) => bucketOfHost(name, domains) === bucket);
}

const authorizationPattern =
  /^AWS4-HMAC-SHA256\s+Credential=([^,\s]+)[,\s]+SignedHeaders=([^,\s]+)[,\s]+Signature=(\S+)\s*$/;

function parseAuthorization(authorization: string, service: string): SignatureV4 {
  const [, credential, signedHeaders, signature] = authorizationPattern.exec(authorization) ?? [];
  if (!credential || !signedHeaders || !signature) {
    throw malformedHeader(
      "it needs Credential, SignedHeaders and Signature, in this order and with commas between them",
    );
  }
  const signer = parseCredential(credential, service);
  if (!signer && /\/s3(express|-[a-z-]+)\/aws4_request$/.test(credential)) {
    throw new S3Error("NotImplemented", "Directory buckets, Object Lambda and Outposts are not supported.");
  }
  if (!signer) throw malformedHeader(`the credential must be "KEY/DATE/REGION/${service}/aws4_request"`);
  return { signer, signedHeaders: signedHeaders.split(";"), signature };
}

const credentialPattern = /^(.{1,128})\/(\d{8}\/[^/]*\/(s3|sts)\/aws4_request)$/;

/** `KEY/20130524/us-east-1/s3/aws4_request`, with any region. */
export function parseCredential(text: string, service = "s3"): Signer | undefined {
  const [, accessKey, scope, signedService] = credentialPattern.exec(text) ?? [];
  return accessKey === undefined || scope === undefined || signedService !== service ? undefined : { accessKey, scope };
}

function isSameDay({ scope }: Signer, time: string): boolean {
  return time.slice(0, 8) === scope.slice(0, 8);
}

function malformedHeader(fault: string): S3Error {
  return new S3Error("AuthorizationHeaderMalformed", `The authorization header is malformed; ${fault}.`);
}

function malformedQuery(message: string): S3Error {
  return new S3Error("AuthorizationQueryParametersError", message);
}
