import { hash } from "node:crypto";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";
import { chunkSignerOf, type PayloadSignature } from "./payload-signature.js";
import { hoistedHeaders } from "./hoisted-headers.js";
import { anonymousIdentity, type Credentials, type Identity, identityOf, withSession } from "./identity.js";
import { disabledAccessKey } from "./refusals.js";
import { checkSelectorV2, isPresignedV2, isSignedV2, verifyHeaderV2, verifyPresignedV2 } from "./signature-v2.js";
import {
  isPresignedV4,
  isSignedV4,
  type VerifiedSignature,
  verifyHeaderV4,
  verifyPresignedV4,
} from "./signature-v4.js";

export const tokenHeader = "x-amz-security-token";

export interface AuthenticateOptions {
  readonly credentials: Credentials;
  /** Wall-clock time. */
  readonly nowMs: number;
  /** In lower case; `BUCKET.DOMAIN` names a bucket. */
  readonly domains: readonly string[];
  /** The bucket of a virtual-hosted request, which SigV2 needs. */
  readonly hostBucket?: string | undefined;
}

export interface Authentication {
  readonly identity: Identity;
  /** Whether the signature is in the URL, in which case the caller may not be the signer. */
  readonly isPresigned: boolean;
  readonly payload: PayloadSignature;
  /**
   * The request's headers, plus those that SDKs move into a presigned URL (`x-amz-meta-…`, `x-amz-acl`). Operations
   * read headers from here. Latin-1, as in the request head.
   */
  readonly headers: RequestHead["headers"];
}

/**
 * Identifies the signer of a request (SigV4 or SigV2, in the header or the URL), or treats it as anonymous.
 *
 * @throws S3Error
 */
export function authenticate(head: RequestHead, options: AuthenticateOptions): Authentication {
  try {
    return identify(head, options);
  } catch (thrown) {
    const isUnknown = thrown instanceof S3Error && thrown.code === "InvalidAccessKeyId";
    const accessKey = isUnknown ? disabledSignerOf(head, options) : undefined;
    throw accessKey === undefined ? thrown : disabledAccessKey(accessKey);
  }
}

/** @returns undefined unless the request has a valid signature of a disabled key */
function disabledSignerOf(head: RequestHead, options: AuthenticateOptions): string | undefined {
  const find: Credentials["find"] = (accessKey, wallMs) => options.credentials.findDisabled?.(accessKey, wallMs);
  try {
    return identify(head, { ...options, credentials: { find, anonymousRules: [] } }).identity.accessKey;
  } catch {
    return undefined;
  }
}

function identify(head: RequestHead, options: AuthenticateOptions): Authentication {
  const authorization = head.headers["authorization"] ?? "";
  const isPresigned = isPresignedV4(head) || isPresignedV2(head);
  if (isPresigned && hasSignatureHeader(head)) {
    throw new S3Error(
      "InvalidArgument",
      "Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter, Signature query string parameter or the " +
        "Authorization header should be specified",
    );
  }
  if (isPresigned) return authenticatePresigned(head, options);
  const { headers } = head;
  const { credentials } = options;
  const token = headers[tokenHeader];
  const checks = token === undefined ? options : { ...options, credentials: withSession(credentials, token) };
  const payloadOf = (signature?: VerifiedSignature): PayloadSignature =>
    payloadSignature(headers["x-amz-content-sha256"], signature);
  if (isSignedV4(authorization)) {
    const signature = verifyHeaderV4(head, authorization, checks);
    return {
      identity: identityOf(signature.credential, credentials),
      isPresigned,
      payload: payloadOf(signature),
      headers,
    };
  }
  if (isSignedV2(authorization)) {
    const credential = verifyHeaderV2(head, authorization, checks);
    return { identity: identityOf(credential, credentials), isPresigned, payload: payloadOf(), headers };
  }
  // Applications send their own token with every request, also for a public file. It gives no right here.
  // A form has its signature in its body, and may come with a proxy's password, as a link may.
  const isForm = head.method === "POST" && /^multipart\/form-data\b/i.test(headers["content-type"] ?? "");
  if (authorization !== "" && !isForm && !/^Bearer\b/i.test(authorization))
    throw new S3Error("InvalidArgument", "Unsupported Authorization Type");
  return { identity: anonymousIdentity(credentials), isPresigned, payload: payloadOf(), headers };
}

/** Any other `Authorization` header is meant for a proxy, or for the application that gave out a link. */
export function hasSignatureHeader({ headers: { authorization = "" } }: RequestHead): boolean {
  return isSignedV4(authorization) || isSignedV2(authorization);
}

/**
 * Refuses a presigned URL whose operation is selected by a query parameter that its signature does not cover.
 *
 * @throws S3Error `AccessDenied`
 */
export function checkOperationIsSigned(head: RequestHead, operation: { readonly parameter: string | undefined }): void {
  // SigV4 signs the whole query.
  if (isPresignedV2(head) && !isPresignedV4(head)) checkSelectorV2(operation.parameter);
}

function authenticatePresigned(head: RequestHead, options: AuthenticateOptions): Authentication {
  // These override the request's own headers: the signer put them in the URL, and the signature covers them.
  const hoisted = hoistedHeaders(head);
  const isV4 = isPresignedV4(head);
  const token = head.query.find(([name]) => name.toLowerCase() === tokenHeader)?.[1] ?? head.headers[tokenHeader];
  const checks = { ...options, credentials: withSession(options.credentials, token) };
  const signature = isV4 ? verifyPresignedV4(head, checks) : undefined;
  const headersV2 = () => ({ ...head.headers, ...hoisted, ...(token !== undefined && { [tokenHeader]: token }) });
  const credential = signature?.credential ?? verifyPresignedV2({ ...head, headers: headersV2() }, checks);
  return {
    identity: identityOf(credential, options.credentials),
    isPresigned: true,
    payload: payloadSignature(presignedPayload(head), signature),
    headers: { ...head.headers, ...withoutEmptyChecksum(hoisted) },
  };
}

/** A URL signed for a specific payload hash accepts no other. Otherwise the sender may supply the hash. */
function presignedPayload(head: RequestHead): string | undefined {
  const signedHash = parameterOf(head, "X-Amz-Content-Sha256") ?? unsignedPayload;
  return signedHash === unsignedPayload ? head.headers["x-amz-content-sha256"] : signedHash;
}

/** By header, for the algorithms that the JS SDK has. */
const emptyChecksums = Object.entries({
  crc32: "AAAAAA==",
  crc32c: "AAAAAA==",
  crc64nvme: "AAAAAAAAAAA=",
  ...Object.fromEntries(["md5", "sha1", "sha256", "sha512"].map((name) => [name, hash(name, "", "base64")])),
}).map(([name, value]) => [`x-amz-checksum-${name}`, value] as const);

/** The JS SDK presigns PUT URLs with the checksum of an empty body, since it does not know the content yet. */
function withoutEmptyChecksum(hoisted: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const [header] = emptyChecksums.find(([name, value]) => hoisted[name] === value) ?? [];
  if (header === undefined) return hoisted;
  const { [header]: _empty, "x-amz-sdk-checksum-algorithm": algorithm, ...others } = hoisted;
  // CRC32 is the SDK's default, which nobody has asked for.
  if (header === "x-amz-checksum-crc32") return others;
  // Without the algorithm, the application has given the value itself. With it, the object gets that kind of checksum.
  return algorithm === undefined ? hoisted : { ...others, "x-amz-sdk-checksum-algorithm": algorithm };
}

const unsignedPayload = "UNSIGNED-PAYLOAD";
const sha256Pattern = /^[0-9a-f]{64}$/i;

/** @param signature the seed for chunk signatures */
function payloadSignature(
  payload: string = unsignedPayload,
  signature: VerifiedSignature | undefined = undefined,
): PayloadSignature {
  switch (payload) {
    case unsignedPayload:
      return { kind: "unsigned" };
    case "STREAMING-UNSIGNED-PAYLOAD-TRAILER":
      return { kind: "chunked", hasTrailer: true, signer: undefined };
    case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD":
    case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER":
      if (!signature)
        throw new S3Error("InvalidRequest", `${payload} needs a request that is signed with Signature Version 4.`);
      return { kind: "chunked", hasTrailer: payload.endsWith("-TRAILER"), signer: chunkSignerOf(signature) };
    default:
      if (sha256Pattern.test(payload)) return { kind: "sha256", sha256: payload.toLowerCase() };
      throw new S3Error(
        "InvalidArgument",
        "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, STREAMING-UNSIGNED-PAYLOAD-TRAILER, " +
          "STREAMING-AWS4-HMAC-SHA256-PAYLOAD, STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER or a valid sha256 value.",
      );
  }
}
