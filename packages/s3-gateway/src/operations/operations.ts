/** Every supported S3 operation, with the right that it requires. Only operations in this table can run. */
import type { Right } from "@quorumfs/core";
import { getBucketAcl, getObjectAcl, putBucketAcl, putObjectAcl } from "../buckets/acl-operations.js";
import {
  createBucket,
  deleteBucket,
  getBucketLocation,
  getBucketRequestPayment,
  headBucket,
  listBuckets,
} from "../buckets/bucket-operations.js";
import { bucketLifecycle } from "../buckets/lifecycle-operations.js";
import { getBucketNotification, putBucketNotification } from "../buckets/notification-operations.js";
import {
  bucketCors,
  bucketEncryption,
  bucketPolicy,
  bucketPublicAccessBlock,
  bucketTagging,
  getBucketPolicyStatus,
} from "../buckets/settings-operations.js";
import {
  getBucketVersioning,
  getObjectLockConfiguration,
  putBucketVersioning,
  putObjectLockConfiguration,
} from "../buckets/versioning-operations.js";
import { type Answer, noContent } from "../http/answer.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import { abortMultipartUpload } from "../multipart/abort-upload.js";
import { completeMultipartUpload } from "../multipart/complete-upload.js";
import { createMultipartUpload } from "../multipart/create-upload.js";
import { listMultipartUploads, listParts } from "../multipart/list-uploads.js";
import { uploadPart, uploadPartCopy } from "../multipart/upload-part.js";
import { copyObject } from "../objects/copy-object.js";
import { deleteObject } from "../objects/delete-object.js";
import { deleteObjects } from "../objects/delete-objects.js";
import { listObjectsV1, listObjectsV2, listObjectVersions } from "../objects/list-objects.js";
import { getObjectAttributes } from "../objects/object-attributes.js";
import {
  getObjectLegalHold,
  getObjectRetention,
  putObjectLegalHold,
  putObjectRetention,
} from "../objects/object-lock.js";
import { deleteObjectTagging, getObjectTagging, putObjectTagging } from "../objects/object-tagging.js";
import { postObject } from "../objects/post-object.js";
import { putObject } from "../objects/put-object.js";
import { getObject, headObject } from "../objects/read-object.js";
import { S3Error, type S3ErrorCode } from "../s3-error.js";
import type { Call } from "./call.js";

/** `visible`: any rule for the bucket is enough. `own`: the operation checks permissions itself. */
export type Permission = Right | "visible" | "own";

export interface Operation {
  /** The name in S3's documentation, also used in metrics. */
  readonly name: string;
  /** The query parameter that selects it, if any. */
  readonly parameter: string | undefined;
  readonly permission: Permission;
  readonly run: (call: Call) => Promise<Answer>;
}

export type Level = "service" | "bucket" | "object";

/** Distinguishes operations that share an HTTP method. */
interface Selector {
  /** A query parameter that must be present, with `value` if that is set. */
  readonly parameter?: string;
  readonly value?: string;
  /** A header that must be present. */
  readonly header?: string;
}

type Row = readonly [method: string, selector: Selector, name: string, permission: Permission, run: Operation["run"]];

function neverConfigured(parameter: string, name: string, code: S3ErrorCode, message: string): Row {
  return ["GET", { parameter }, name, "visible", missingConfiguration(code, message)];
}

function unsupported(method: string, parameter: string, name: string): Row {
  return [method, { parameter }, name, "visible", notImplemented(name)];
}

function setting(parameter: string, name: string, run: Record<"get" | "put" | "delete", Operation["run"]>): Row[] {
  return [
    ["GET", { parameter }, `Get${name}`, "visible", run.get],
    ["PUT", { parameter }, `Put${name}`, "admin", run.put],
    ["DELETE", { parameter }, `Delete${name}`, "admin", run.delete],
  ];
}

const bucketConfigurations = [
  ...["abac", "accelerate", "analytics", "default-storage-class", "intelligent-tiering"],
  ...["inventory", "logging", "metadataConfiguration", "metadataTable", "metrics", "notification"],
  ...["object-lock", "ownershipControls", "replication", "requestPayment", "versioning", "website"],
];

/** The first match wins. The rest of the request is then checked by `checkParameters` and `checkHeaders`. */
const tables: Readonly<Record<Level, readonly Row[]>> = {
  service: [unsupported("GET", "events", "ListenNotification"), ["GET", {}, "ListBuckets", "own", listBuckets]],
  bucket: [
    ["GET", { parameter: "location" }, "GetBucketLocation", "visible", getBucketLocation],
    ["GET", { parameter: "versioning" }, "GetBucketVersioning", "visible", getBucketVersioning],
    ["PUT", { parameter: "versioning" }, "PutBucketVersioning", "admin", putBucketVersioning],
    ["GET", { parameter: "object-lock" }, "GetObjectLockConfiguration", "visible", getObjectLockConfiguration],
    ["PUT", { parameter: "object-lock" }, "PutObjectLockConfiguration", "admin", putObjectLockConfiguration],
    ["GET", { parameter: "requestPayment" }, "GetBucketRequestPayment", "visible", getBucketRequestPayment],
    ["GET", { parameter: "acl" }, "GetBucketAcl", "visible", getBucketAcl],
    ["PUT", { parameter: "acl" }, "PutBucketAcl", "admin", putBucketAcl],
    ["GET", { parameter: "uploads" }, "ListMultipartUploads", "list", listMultipartUploads],
    ["GET", { parameter: "versions" }, "ListObjectVersions", "list", listObjectVersions],
    ["POST", { parameter: "delete" }, "DeleteObjects", "visible", deleteObjects],
    ...setting("policy", "BucketPolicy", bucketPolicy),
    ["GET", { parameter: "policyStatus" }, "GetBucketPolicyStatus", "visible", getBucketPolicyStatus],
    ...setting("publicAccessBlock", "PublicAccessBlock", bucketPublicAccessBlock),
    ...setting("cors", "BucketCors", bucketCors),
    ...setting("tagging", "BucketTagging", bucketTagging),
    ...setting("encryption", "BucketEncryption", bucketEncryption),
    ["GET", { parameter: "lifecycle" }, "GetBucketLifecycleConfiguration", "visible", bucketLifecycle.get],
    ["PUT", { parameter: "lifecycle" }, "PutBucketLifecycleConfiguration", "admin", bucketLifecycle.put],
    ["DELETE", { parameter: "lifecycle" }, "DeleteBucketLifecycle", "admin", bucketLifecycle.delete],
    ["GET", { parameter: "notification" }, "GetBucketNotificationConfiguration", "visible", getBucketNotification],
    ["PUT", { parameter: "notification" }, "PutBucketNotificationConfiguration", "admin", putBucketNotification],
    neverConfigured(
      "website",
      "GetBucketWebsite",
      "NoSuchWebsiteConfiguration",
      "The specified bucket has no website configuration",
    ),
    neverConfigured(
      "ownershipControls",
      "GetBucketOwnershipControls",
      "OwnershipControlsNotFoundError",
      "The bucket ownership controls were not found",
    ),
    neverConfigured(
      "replication",
      "GetBucketReplication",
      "ReplicationConfigurationNotFoundError",
      "The replication configuration was not found",
    ),
    ...Object.entries({
      ownershipControls: "DeleteBucketOwnershipControls",
      replication: "DeleteBucketReplication",
      website: "DeleteBucketWebsite",
    }).map(([parameter, name]): Row => ["DELETE", { parameter }, name, "admin", deleteMissingConfiguration]),
    ...bucketConfigurations.flatMap((parameter) => [
      unsupported("GET", parameter, "GetBucketConfiguration"),
      unsupported("PUT", parameter, "PutBucketConfiguration"),
      unsupported("DELETE", parameter, "DeleteBucketConfiguration"),
    ]),
    unsupported("GET", "session", "CreateSession"),
    unsupported("GET", "events", "ListenBucketNotification"),
    ["GET", { parameter: "list-type", value: "2" }, "ListObjectsV2", "list", listObjectsV2],
    ["GET", {}, "ListObjects", "list", listObjectsV1],
    ["POST", {}, "PostObject", "own", postObject],
    ["PUT", {}, "CreateBucket", "admin", createBucket],
    ["HEAD", {}, "HeadBucket", "visible", headBucket],
    ["DELETE", {}, "DeleteBucket", "admin", deleteBucket],
  ],
  object: [
    // These select an operation only if they have no value. With a value, they are an application's own parameters in a
    // link.
    ...Object.entries({ annotation: "GetObjectAnnotation", part: "GetPart" }).map(([parameter, name]): Row => [
      "GET",
      { parameter, value: "" },
      name,
      "visible",
      notImplemented(name),
    ]),
    ["GET", { parameter: "uploadId" }, "ListParts", "write", listParts],
    ["PUT", { parameter: "uploadId", header: "x-amz-copy-source" }, "UploadPartCopy", "write", uploadPartCopy],
    ["PUT", { parameter: "uploadId" }, "UploadPart", "write", uploadPart],
    ["POST", { parameter: "uploadId" }, "CompleteMultipartUpload", "write", completeMultipartUpload],
    ["DELETE", { parameter: "uploadId" }, "AbortMultipartUpload", "write", abortMultipartUpload],
    ["POST", { parameter: "uploads" }, "CreateMultipartUpload", "write", createMultipartUpload],
    ["GET", { parameter: "tagging" }, "GetObjectTagging", "read", getObjectTagging],
    ["PUT", { parameter: "tagging" }, "PutObjectTagging", "write", putObjectTagging],
    ["DELETE", { parameter: "tagging" }, "DeleteObjectTagging", "write", deleteObjectTagging],
    ["GET", { parameter: "attributes" }, "GetObjectAttributes", "read", getObjectAttributes],
    ["GET", { parameter: "acl" }, "GetObjectAcl", "read", getObjectAcl],
    ["PUT", { parameter: "acl" }, "PutObjectAcl", "write", putObjectAcl],
    ["GET", { parameter: "retention" }, "GetObjectRetention", "read", getObjectRetention],
    ["PUT", { parameter: "retention" }, "PutObjectRetention", "write", putObjectRetention],
    ["GET", { parameter: "legal-hold" }, "GetObjectLegalHold", "read", getObjectLegalHold],
    ["PUT", { parameter: "legal-hold" }, "PutObjectLegalHold", "write", putObjectLegalHold],
    unsupported("GET", "torrent", "GetObjectTorrent"),
    unsupported("PUT", "torrent", "PutObjectTorrent"),
    unsupported("POST", "select", "SelectObjectContent"),
    unsupported("POST", "restore", "RestoreObject"),
    ["GET", {}, "GetObject", "read", getObject],
    ["HEAD", {}, "HeadObject", "read", headObject],
    ["PUT", { header: "x-amz-copy-source" }, "CopyObject", "write", copyObject],
    ["PUT", {}, "PutObject", "write", putObject],
    ["DELETE", {}, "DeleteObject", "delete", deleteObject],
  ],
};

interface Choice {
  readonly selector: Selector;
  readonly operation: Operation;
}

const choices = indexOperations();

function indexOperations(): ReadonlyMap<string, readonly Choice[]> {
  const byMethodAndLevel = new Map<string, Choice[]>();
  for (const level of ["service", "bucket", "object"] as const) {
    for (const [method, selector, name, permission, run] of tables[level]) {
      const key = `${method} ${level}`;
      const choice = { selector, operation: { name, parameter: selector.parameter, permission, run } };
      const others = byMethodAndLevel.get(key);
      if (others) others.push(choice);
      else byMethodAndLevel.set(key, [choice]);
    }
  }
  return byMethodAndLevel;
}

/** @returns undefined if no row of the table matches. An `unsupported` row matches, and throws when it is run */
export function operationOf(
  method: string,
  level: Level,
  request: {
    readonly query: RequestHead["query"];
    readonly header: (name: string) => string | undefined;
  },
): Operation | undefined {
  const matchesRequest = ({ selector: { parameter, value, header } }: Choice): boolean => {
    if (header !== undefined && request.header(header) === undefined) return false;
    if (parameter === undefined) return true;
    const given = parameterOf(request, parameter);
    return given !== undefined && (value === undefined || value === given);
  };
  return choices.get(`${method} ${level}`)?.find(matchesRequest)?.operation;
}

export const operationNames: readonly string[] = [
  "Health",
  "Preflight",
  ...new Set(Object.values(tables).flatMap((rows) => rows.map(([, , name]) => name))),
];

// Responses for unsupported features, chosen so that clients carry on.

/** Returns the error that S3 gives for a bucket without this configuration. */
function missingConfiguration(code: S3ErrorCode, message: string): (call: Call) => Promise<Answer> {
  return async (call) => {
    await call.bucketInfo();
    throw new S3Error(code, message, { elements: { BucketName: call.bucket } });
  };
}

/** S3 deletes a configuration that does not exist without complaint. */
async function deleteMissingConfiguration(call: Call): Promise<Answer> {
  await call.bucketInfo();
  return noContent;
}

function notImplemented(name: string): (call: Call) => Promise<Answer> {
  return async () => {
    throw new S3Error(
      "NotImplemented",
      `A header or query you provided implies functionality that is not implemented: ${name}`,
    );
  };
}
