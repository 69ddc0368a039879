/**
 * Query parameters that the gateway does not understand. S3 adds operations as parameters without a value, such as
 * `?annotation`: ignoring one would return, overwrite or delete the whole object. But people also add their own
 * parameters to links, to bypass a cache or to tag a log line. So the handling depends on the request:
 *
 * | an unknown parameter in                       | without a value | with a value |
 * | --------------------------------------------- | --------------- | ------------ |
 * | a read by a public or presigned link          | ignored         | ignored      |
 * | a read by an S3 client, or a change by a link | refused         | ignored      |
 * | a change by an S3 client                      | refused         | refused      |
 *
 * S3's existing operations are recognized before this check. SDKs also name many operations in `x-id`, even in links.
 */
import { hasSignatureHeader } from "../auth/authenticate.js";
import type { RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";
import { extractOperation } from "./request-headers.js";

/** Parameters of listings and reads. Clients also send them empty, and with reads that do not use them. */
const readParameters: ReadonlySet<string> = new Set([
  ...["prefix", "suffix", "delimiter", "encoding-type", "fetch-owner", "bucket-region", "list-type"],
  ...["marker", "start-after", "continuation-token", "key-marker", "version-id-marker"],
  ...["upload-id-marker", "part-number-marker", "max-keys", "max-uploads", "max-parts", "max-buckets"],
]);

/** Presigned URL parameters, hoisted headers, and the names that S3 leaves to applications. */
const linkParameters = /^(x-|content-|response-|AWSAccessKeyId$|Signature$|Expires$)/i;
/** MinIO's own operations. They are refused in any request, although some have a value. */
const minioParameters = /^(lambdaArn$|replication-(check|metrics|reset)|minio-inventory$|qos(-metrics)?$|x-minio-)/i;
/** What SDKs put into `x-id` for these operations. A URL for a GET also serves for a HEAD. */
const sdkNames: Readonly<Record<string, string>> = { HeadObject: "GetObject", [extractOperation]: "PutObject" };
const versionChangingOperations = /^(DeleteObject|DeleteObjectTagging|PutObject(Tagging|Acl|Retention|LegalHold))$/;
/** Names that look like those with which S3 selects an operation, such as `acl` or `legal-hold`. */
const subresourcePattern = /^[a-z][A-Za-z-]*$/;

export interface ChosenOperation {
  readonly name: string;
  /** The parameter that selects it, if any. */
  readonly parameter: string | undefined;
}

/** @throws S3Error `NotImplemented` */
export function checkParameters(operation: ChosenOperation, head: RequestHead, isPresigned: boolean): void {
  const { method, query, headers } = head;
  const isRead = method === "GET" || method === "HEAD";
  // A presigned URL, or a public one: the request has no signature in a header, and no sign of an SDK.
  const isLink = isPresigned || (!hasSignatureHeader(head) && headers["amz-sdk-invocation-id"] === undefined);
  const isAccepted = (name: string, value: string): boolean => {
    if (name === operation.parameter) return true;
    if (minioParameters.test(name)) return false;
    if (name === "versionId") return isRead || value === "" || versionChangingOperations.test(operation.name);
    if (name === "x-id") return value === operation.name || value === sdkNames[operation.name];
    if (name === "partNumber") return /^(UploadPart|UploadPartCopy|GetObject|HeadObject)$/.test(operation.name);
    if (isRead)
      return (
        isLink ||
        value !== "" ||
        !subresourcePattern.test(name) ||
        readParameters.has(name) ||
        linkParameters.test(name)
      );
    // Only a presigned URL can carry headers in its query.
    if (!isPresigned && value !== "" && name.toLowerCase().startsWith("x-amz-")) return false;
    return linkParameters.test(name) || (isLink && (value !== "" || !subresourcePattern.test(name)));
  };
  for (const [name, value] of query) {
    if (isAccepted(name, value)) continue;
    const what = name === "x-id" ? `The operation ${value}` : `The query parameter ${name}`;
    throw new S3Error("NotImplemented", `${what} is not supported in this request.`);
  }
}
