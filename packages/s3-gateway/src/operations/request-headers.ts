/**
 * The headers that the gateway understands. S3 adds features as `x-amz-` headers on existing operations: ignoring
 * `x-amz-write-offset-bytes`, for example, would turn an append into an overwrite. So every `x-amz-` header that is not
 * listed here is refused, and so is every `x-minio-` header. Other headers belong to HTTP, to proxies or to the client,
 * and are ignored unless they are listed.
 */
import { isPublicAcl } from "@quorumfs/core";
import { checksumAlgorithms } from "@quorumfs/platform";
import { checksumHeaderOf } from "../body/claimed-digests.js";
import { transitionMinimumHeader, transitionMinimums } from "../buckets/lifecycle-operations.js";
import {
  contextHeader,
  customerHeaders,
  encryptionHeader,
  invalidHeader,
  keyIdHeader,
  sourceCustomerHeaders,
} from "../encryption/headers.js";
import { harmlessHeaders } from "../http/harmless-headers.js";
import type { RequestHead } from "../http/request-head.js";
import { lockHeaderNames } from "../objects/object-lock.js";
import { owner } from "../objects/owner.js";
import { S3Error } from "../s3-error.js";
import { redirectHeader } from "../website/object-redirect.js";

type Headers = RequestHead["headers"];

/** @returns undefined to accept the header; otherwise an error, or words to append to "The header is not supported" */
type Rule = (value: string, operation: string) => S3Error | string | undefined;

export const forceDeleteHeader = "x-minio-force-delete";
export const extractHeader = "x-amz-meta-snowball-auto-extract";
/** MinIO's name for a Snowball upload. */
export const extractOperation = "PutObjectExtract";

const acceptAny: Rule = () => undefined;

/** Accepts only the listed values, which describe what the gateway does anyway. */
function oneOf(values: readonly string[], advice = ""): Rule {
  return (value) => (values.includes(value) ? undefined : `with the value ${value}${advice}`);
}

function onlyIn(...operations: readonly string[]): Rule {
  return (_value, operation) => (operations.includes(operation) ? undefined : `in ${operation}`);
}

/** Accepts the header in all reads, where ignoring it is harmless, but only in the listed writes, if any. */
function conditionalHeaderIn(...writeOperations: readonly string[]): Rule {
  const onlyInWrites = onlyIn(...writeOperations);
  return (value, operation) => (/^(Get|Head|List)/.test(operation) ? undefined : onlyInWrites(value, operation));
}

/** For a header that is `true` or `false`, and that only these operations honor if it is `true`. */
function flagOf(...operations: readonly string[]): Rule {
  return (value, operation) => {
    const flag = value.toLowerCase();
    return flag === "true" ? onlyIn(...operations)(value, operation) : oneOf(["false"])(flag, operation);
  };
}

const mustBeOwner: Rule = (value) =>
  value === owner ? undefined : new S3Error("AccessDenied", `The owner of all buckets is ${owner}.`);

const objectCreations = ["PutObject", "PostObject", "CopyObject", "CreateMultipartUpload"];
const creations = [...objectCreations, extractOperation];
// Some clients repeat a multipart upload's conditions in each of its requests. They are only checked on completion.
const writes = [...objectCreations, "UploadPart", "UploadPartCopy", "CompleteMultipartUpload"];

/** Operations read these where they apply. Elsewhere they mean nothing, as in S3. */
const understoodHeaders = [
  ...["algorithm", "content-sha256", "credential", "date", "expires", "security-token", "signature"],
  ...["decoded-content-length", "trailer", "sdk-checksum-algorithm", "mp-object-size"],
  ...["checksum-algorithm", "checksum-mode", "checksum-type"],
  ...["copy-source-if-match", "copy-source-if-none-match"],
  ...["copy-source-if-modified-since", "copy-source-if-unmodified-since"],
  ...["metadata-directive", "tagging", "tagging-directive", "bypass-governance-retention"],
  ...["max-parts", "object-attributes", "part-number-marker"],
];

const rules: ReadonlyMap<string, Rule> = new Map<string, Rule>([
  ...[...harmlessHeaders].map((name) => [name, acceptAny] as const),
  ...understoodHeaders.map((name) => [`x-amz-${name}`, acceptAny] as const),
  ...checksumAlgorithms.map((algorithm) => [checksumHeaderOf(algorithm), acceptAny] as const),
  ...lockHeaderNames.map((name) => [name, onlyIn(...creations)] as const),
  ["content-range", conditionalHeaderIn()],
  ["if-match", conditionalHeaderIn(...writes, "DeleteObject")],
  ["if-none-match", conditionalHeaderIn(...writes)],
  ["if-unmodified-since", conditionalHeaderIn()],
  // Clients that copy in parts also send the copy headers when they create the upload.
  ["x-amz-copy-source", onlyIn("CopyObject", "UploadPartCopy", "CreateMultipartUpload")],
  ["x-amz-copy-source-range", onlyIn("UploadPartCopy")],
  ["x-amz-if-match-last-modified-time", onlyIn("DeleteObject")],
  ["x-amz-if-match-size", onlyIn("DeleteObject")],
  [redirectHeader, onlyIn(...objectCreations)],
  ["x-amz-write-offset-bytes", onlyIn("PutObject")],
  [
    "x-amz-acl",
    (value, operation) =>
      isPublicAcl(value)
        ? onlyIn(...writes, extractOperation, "PutObjectAcl", "PutBucketAcl", "CreateBucket")(value, operation)
        : oneOf(["private", "bucket-owner-full-control", "bucket-owner-read"])(value, operation),
  ],
  ...[encryptionHeader, keyIdHeader, contextHeader].map((name): [string, Rule] => [
    name,
    (_value, operation) =>
      [...writes, extractOperation].includes(operation)
        ? undefined
        : invalidHeader(name, `is not valid in ${operation}`),
  ]),
  // Every operation that reads or writes content checks these. Some clients send them with all their requests.
  ...[...Object.values(customerHeaders), ...Object.values(sourceCustomerHeaders)].map(
    (name) => [name, acceptAny] as const,
  ),
  // Safe to ignore: it only lowers what AWS charges for its key service.
  [`${encryptionHeader}-bucket-key-enabled`, flagOf(...creations)],
  // Safe to ignore: a bucket policy cannot take rights away from a key.
  ["x-amz-confirm-remove-self-bucket-access", onlyIn("PutBucketPolicy")],
  // Safe to ignore: the target must always be registered, and no test event is ever sent.
  ["x-amz-skip-destination-validation", onlyIn("PutBucketNotificationConfiguration")],
  [transitionMinimumHeader, oneOf(Object.values(transitionMinimums))],
  ["x-amz-bucket-namespace", oneOf(["global"])],
  [
    "x-amz-bucket-object-lock-enabled",
    (value, operation) =>
      oneOf(operation === "CreateBucket" ? ["true", "false"] : ["false"])(value.toLowerCase(), operation),
  ],
  ["x-amz-expected-bucket-owner", mustBeOwner],
  ["x-amz-source-expected-bucket-owner", mustBeOwner],
  // Objects have no annotations, were never restored from an archive, and all have the same owner.
  ["x-amz-object-annotation-directive", oneOf(["COPY", "EXCLUDE"])],
  ["x-amz-optional-object-attributes", oneOf(["RestoreStatus"])],
  ["x-amz-object-ownership", oneOf(["BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter"])],
  [forceDeleteHeader, flagOf("DeleteObject", "DeleteBucket")],
  ["x-minio-extract", flagOf()],
  ["x-minio-force-create", flagOf()],
  // Elsewhere it is plain metadata. But these two would store the archive instead of its files.
  [
    extractHeader,
    (value, operation) =>
      value.toLowerCase() === "true" && (operation === "CreateMultipartUpload" || operation === "PostObject")
        ? `in ${operation}; send the archive in a single PUT`
        : undefined,
  ],
  // Which classes are valid depends on the bucket.
  ["x-amz-storage-class", acceptAny],
]);

/**
 * Headers that are kept even if empty. Empty metadata is valid, and dropping any of the others could make a request
 * overwrite data by mistake.
 */
const keptWhenEmpty = /^(x-amz-(meta-.*|copy-source|write-offset-bytes|if-match-.*)|if-match|content-md5)$/;

/** SDKs send an empty header for a setting that the application has left empty. It counts as absent. */
export function withoutEmptyHeaders(headers: Headers): Headers {
  let kept: Record<string, string | undefined> | undefined;
  for (const name in headers) {
    if (headers[name] !== "" || keptWhenEmpty.test(name)) continue;
    kept ??= { ...headers };
    delete kept[name];
  }
  return kept ?? headers;
}

/** @throws S3Error `NotImplemented`, or the error that S3 has for the header */
export function checkHeaders(operation: string, headers: Headers): void {
  for (const name in headers) {
    const rule = rules.get(name);
    if (rule) {
      const refusal = rule(headers[name] ?? "", operation);
      if (refusal instanceof S3Error) throw refusal;
      if (refusal !== undefined) throw notSupported(name, ` ${refusal}`);
    } else if (name.startsWith("x-amz-") && !name.startsWith("x-amz-meta-")) throw notSupported(name);
    else if (name.startsWith("x-minio-")) throw notSupported(name);
  }
}

function notSupported(name: string, detail = ""): S3Error {
  const message = `The header ${name} is not supported${detail}.`;
  return new S3Error("NotImplemented", message, { elements: { Header: name } });
}
