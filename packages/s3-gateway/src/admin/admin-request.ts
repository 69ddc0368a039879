/** What the request handler knows of MinIO's admin API before it loads the rest. */
import type { Attempt } from "../auth/attempt.js";
import type { BucketNames } from "../buckets/bucket-names.js";
import type { Address } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import type { S3Error } from "../s3-error.js";

/** A bucket may be called `minio` here. Its objects then give way only to MinIO's library for these calls. */
export function isAdminRequest({ headers }: RequestHead, address: Address, buckets: BucketNames): boolean {
  const { bucket, key = "", isBucketInHost } = address;
  if (bucket !== "minio" || isBucketInHost || !/^(admin|kms)\/v\d+\//.test(key)) return false;
  return !buckets.find(bucket) || headers["user-agent"]?.includes("madmin-go") === true;
}

/** The calls for quotas, in the words of their bucket's audit log. */
export function quotaAttemptOf(head: RequestHead): Attempt | undefined {
  const verb = /\/([gs]et)-bucket-quota$/.exec(head.path)?.[1];
  const bucket = parameterOf(head, "bucket");
  return verb && bucket ? { operation: `${verb}-settings`, bucket, path: "", key: "" } : undefined;
}

export function adminErrorAnswer(
  { status, code, message }: S3Error,
  request: { resource: string; requestId: string },
): Answer {
  const error = { Code: code, Message: message, Resource: request.resource, RequestId: request.requestId };
  return { status, headers: { "Content-Type": "application/json" }, body: JSON.stringify(error) };
}
