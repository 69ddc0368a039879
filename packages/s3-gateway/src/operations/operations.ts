/** Every supported S3 operation, with the action that it requires. Only operations in this table can run. */
import { type Action, actionNeeds, groupBy } from "@quorumfs/core";
import type { GuardedOperation, Permission } from "../auth/authorize.js";
import { getBucketAcl, getObjectAcl, putBucketAcl, putObjectAcl } from "../buckets/acl-operations.js";
import {
  createBucket,
  deleteBucket,
  forceDeleteBucket,
  getBucketLocation,
  getBucketRequestPayment,
  headBucket,
  listBuckets,
} from "../buckets/bucket-operations.js";
import { bucketEncryption } from "../buckets/encryption-operations.js";
import { bucketLifecycle } from "../buckets/lifecycle-operations.js";
import { listenToBucket } from "../buckets/listen.js";
import { getBucketNotification, putBucketNotification } from "../buckets/notification-operations.js";
import {
  bucketCors,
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
import { extractArchive } from "../objects/extract-archive.js";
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
import { purgeTree } from "../objects/purge-tree.js";
import { putObject } from "../objects/put-object.js";
import { getObject, headObject } from "../objects/read-object.js";
import { S3Error, type S3ErrorCode } from "../s3-error.js";
import { stsOperationNames } from "../sts/sts.js";
import { bucketWebsite } from "../website/configuration.js";
import type { Call } from "./call.js";
import { extractHeader, extractOperation, forceDeleteHeader } from "./request-headers.js";
import { bucketReplication } from "../buckets/replication-operations.js";

export interface Operation extends GuardedOperation {
  /** The query parameter that selects it, if any. */
  readonly parameter: string | undefined;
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
  /** A header that must be `true`. */
  readonly flag?: string;
}

type Row = readonly [method: string, selector: Selector, name: string, permission: Permission, run: Operation["run"]];

function neverConfigured(parameter: string, name: string, action: Action, code: S3ErrorCode, message: string): Row {
  return ["GET", { parameter }, name, action, missingConfiguration(code, message)];
}

function unsupported(method: string, parameter: string, name: string): Row {
  return [method, { parameter }, name, "visible", notImplemented(name)];
}

function setting(
  parameter: string,
  name: string,
  [get, put, remove = put]: readonly [Action, Action, Action?],
  run: Record<"get" | "put" | "delete", Operation["run"]>,
): Row[] {
  return [
    ["GET", { parameter }, `Get${name}`, get, run.get],
    ["PUT", { parameter }, `Put${name}`, put, run.put],
    ["DELETE", { parameter }, `Delete${name}`, remove, run.delete],
  ];
}

/**
 * The parts of an upload were decided with its creation. HeadBucket asks about any prefix. All others ask again, once
 * they have read their body, the source of their copy, or the setting.
 */
function isPartial(name: string, permission: Permission): boolean {
  if (permission === "visible" || permission === "own") return false;
  const isSetting = actionNeeds[permission] === "settings" || actionNeeds[permission] === "all";
  return (
    isSetting || /^(UploadPart(Copy)?|CompleteMultipartUpload|HeadBucket|CopyObject|PutObject[A-Z]\w+)$/.test(name)
  );
}

const bucketConfigurations = [
  ...["abac", "accelerate", "analytics", "default-storage-class", "intelligent-tiering"],
  ...["inventory", "logging", "metadataConfiguration", "metadataTable", "metrics", "notification"],
  ...["object-lock", "ownershipControls", "requestPayment", "versioning"],
];

/** The first match wins. The rest of the request is then checked by `checkParameters` and `checkHeaders`. */
const tables: Readonly<Record<Level, readonly Row[]>> = {
  service: [unsupported("GET", "events", "ListenNotification"), ["GET", {}, "ListBuckets", "own", listBuckets]],
  bucket: [
    ["GET", { parameter: "location" }, "GetBucketLocation", "s3:GetBucketLocation", getBucketLocation],
    ["GET", { parameter: "versioning" }, "GetBucketVersioning", "s3:GetBucketVersioning", getBucketVersioning],
    ["PUT", { parameter: "versioning" }, "PutBucketVersioning", "s3:PutBucketVersioning", putBucketVersioning],
    [
      "GET",
      { parameter: "object-lock" },
      "GetObjectLockConfiguration",
      "s3:GetBucketObjectLockConfiguration",
      getObjectLockConfiguration,
    ],
    [
      "PUT",
      { parameter: "object-lock" },
      "PutObjectLockConfiguration",
      "s3:PutBucketObjectLockConfiguration",
      putObjectLockConfiguration,
    ],
    [
      "GET",
      { parameter: "requestPayment" },
      "GetBucketRequestPayment",
      "s3:GetBucketRequestPayment",
      getBucketRequestPayment,
    ],
    ["GET", { parameter: "acl" }, "GetBucketAcl", "s3:GetBucketAcl", getBucketAcl],
    ["PUT", { parameter: "acl" }, "PutBucketAcl", "s3:PutBucketAcl", putBucketAcl],
    ["GET", { parameter: "uploads" }, "ListMultipartUploads", "s3:ListBucketMultipartUploads", listMultipartUploads],
    ["GET", { parameter: "versions" }, "ListObjectVersions", "s3:ListBucketVersions", listObjectVersions],
    ["POST", { parameter: "delete" }, "DeleteObjects", "visible", deleteObjects],
    ...setting(
      "policy",
      "BucketPolicy",
      ["s3:GetBucketPolicy", "s3:PutBucketPolicy", "s3:DeleteBucketPolicy"],
      bucketPolicy,
    ),
    ["GET", { parameter: "policyStatus" }, "GetBucketPolicyStatus", "s3:GetBucketPolicyStatus", getBucketPolicyStatus],
    ...setting(
      "publicAccessBlock",
      "PublicAccessBlock",
      ["s3:GetBucketPublicAccessBlock", "s3:PutBucketPublicAccessBlock"],
      bucketPublicAccessBlock,
    ),
    ...setting("cors", "BucketCors", ["s3:GetBucketCORS", "s3:PutBucketCORS"], bucketCors),
    ...setting("tagging", "BucketTagging", ["s3:GetBucketTagging", "s3:PutBucketTagging"], bucketTagging),
    ...setting(
      "encryption",
      "BucketEncryption",
      ["s3:GetEncryptionConfiguration", "s3:PutEncryptionConfiguration"],
      bucketEncryption,
    ),
    [
      "GET",
      { parameter: "lifecycle" },
      "GetBucketLifecycleConfiguration",
      "s3:GetLifecycleConfiguration",
      bucketLifecycle.get,
    ],
    [
      "PUT",
      { parameter: "lifecycle" },
      "PutBucketLifecycleConfiguration",
      "s3:PutLifecycleConfiguration",
      bucketLifecycle.put,
    ],
    [
      "DELETE",
      { parameter: "lifecycle" },
      "DeleteBucketLifecycle",
      "s3:PutLifecycleConfiguration",
      bucketLifecycle.delete,
    ],
    [
      "GET",
      { parameter: "notification" },
      "GetBucketNotificationConfiguration",
      "s3:GetBucketNotification",
      getBucketNotification,
    ],
    [
      "PUT",
      { parameter: "notification" },
      "PutBucketNotificationConfiguration",
      "s3:PutBucketNotification",
      putBucketNotification,
    ],
    ...setting(
      "website",
      "BucketWebsite",
      ["s3:GetBucketWebsite", "s3:PutBucketWebsite", "s3:DeleteBucketWebsite"],
      bucketWebsite,
    ),
    neverConfigured(
      "ownershipControls",
      "GetBucketOwnershipControls",
      "s3:GetBucketOwnershipControls",
      "OwnershipControlsNotFoundError",
      "The bucket ownership controls were not found",
    ),
    ...setting(
      "replication",
      "BucketReplication",
      ["s3:GetReplicationConfiguration", "s3:PutReplicationConfiguration"],
      bucketReplication,
    ),
    [
      "DELETE",
      { parameter: "ownershipControls" },
      "DeleteBucketOwnershipControls",
      "s3:PutBucketOwnershipControls",
      deleteMissingConfiguration,
    ],
    ...bucketConfigurations.flatMap((parameter) => [
      unsupported("GET", parameter, "GetBucketConfiguration"),
      unsupported("PUT", parameter, "PutBucketConfiguration"),
      unsupported("DELETE", parameter, "DeleteBucketConfiguration"),
    ]),
    unsupported("GET", "session", "CreateSession"),
    ["GET", { parameter: "events" }, "ListenBucketNotification", "own", listenToBucket],
    ["GET", { parameter: "list-type", value: "2" }, "ListObjectsV2", "s3:ListBucket", listObjectsV2],
    ["GET", {}, "ListObjects", "s3:ListBucket", listObjectsV1],
    ["POST", {}, "PostObject", "own", postObject],
    ["PUT", {}, "CreateBucket", "s3:CreateBucket", createBucket],
    ["HEAD", {}, "HeadBucket", "s3:ListBucket", headBucket],
    ["DELETE", { flag: forceDeleteHeader }, "DeleteBucket", "s3:DeleteBucket", forceDeleteBucket],
    ["DELETE", {}, "DeleteBucket", "s3:DeleteBucket", deleteBucket],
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
    ["GET", { parameter: "uploadId" }, "ListParts", "s3:ListMultipartUploadParts", listParts],
    ["PUT", { parameter: "uploadId", header: "x-amz-copy-source" }, "UploadPartCopy", "s3:PutObject", uploadPartCopy],
    ["PUT", { parameter: "uploadId" }, "UploadPart", "s3:PutObject", uploadPart],
    ["POST", { parameter: "uploadId" }, "CompleteMultipartUpload", "s3:PutObject", completeMultipartUpload],
    ["DELETE", { parameter: "uploadId" }, "AbortMultipartUpload", "s3:AbortMultipartUpload", abortMultipartUpload],
    ["POST", { parameter: "uploads" }, "CreateMultipartUpload", "s3:PutObject", createMultipartUpload],
    ["GET", { parameter: "tagging" }, "GetObjectTagging", "s3:GetObjectTagging", getObjectTagging],
    ["PUT", { parameter: "tagging" }, "PutObjectTagging", "s3:PutObjectTagging", putObjectTagging],
    ["DELETE", { parameter: "tagging" }, "DeleteObjectTagging", "s3:DeleteObjectTagging", deleteObjectTagging],
    ["GET", { parameter: "attributes" }, "GetObjectAttributes", "s3:GetObject", getObjectAttributes],
    ["GET", { parameter: "acl" }, "GetObjectAcl", "s3:GetObjectAcl", getObjectAcl],
    ["PUT", { parameter: "acl" }, "PutObjectAcl", "s3:PutObjectAcl", putObjectAcl],
    ["GET", { parameter: "retention" }, "GetObjectRetention", "s3:GetObjectRetention", getObjectRetention],
    ["PUT", { parameter: "retention" }, "PutObjectRetention", "s3:PutObjectRetention", putObjectRetention],
    ["GET", { parameter: "legal-hold" }, "GetObjectLegalHold", "s3:GetObjectLegalHold", getObjectLegalHold],
    ["PUT", { parameter: "legal-hold" }, "PutObjectLegalHold", "s3:PutObjectLegalHold", putObjectLegalHold],
    unsupported("GET", "torrent", "GetObjectTorrent"),
    unsupported("PUT", "torrent", "PutObjectTorrent"),
    unsupported("POST", "select", "SelectObjectContent"),
    unsupported("POST", "restore", "RestoreObject"),
    ["GET", {}, "GetObject", "s3:GetObject", getObject],
    ["HEAD", {}, "HeadObject", "s3:GetObject", headObject],
    ["PUT", { header: "x-amz-copy-source" }, "CopyObject", "s3:PutObject", copyObject],
    ["PUT", { flag: extractHeader }, extractOperation, "own", extractArchive],
    ["PUT", {}, "PutObject", "s3:PutObject", putObject],
    ["DELETE", { flag: forceDeleteHeader }, "DeleteObject", "s3:DeleteObject", purgeTree],
    ["DELETE", {}, "DeleteObject", "s3:DeleteObject", deleteObject],
  ],
};

interface Choice {
  readonly selector: Selector;
  readonly operation: Operation;
}

const choices = indexOperations();

function indexOperations(): ReadonlyMap<string, readonly Choice[]> {
  const choices = (["service", "bucket", "object"] as const).flatMap((level) =>
    tables[level].map(([method, selector, name, permission, run]) => ({
      key: `${method} ${level}`,
      selector,
      operation: { name, parameter: selector.parameter, permission, isPartial: isPartial(name, permission), run },
    })),
  );
  return groupBy(choices, ({ key }) => [key]);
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
  const matchesRequest = ({ selector: { parameter, value, header, flag } }: Choice): boolean => {
    if (flag !== undefined && request.header(flag)?.toLowerCase() !== "true") return false;
    if (header !== undefined && request.header(header) === undefined) return false;
    if (parameter === undefined) return true;
    const given = parameterOf(request, parameter);
    return given !== undefined && (value === undefined || value === given);
  };
  return choices.get(`${method} ${level}`)?.find(matchesRequest)?.operation;
}

export const operationNames: readonly string[] = [
  "Health",
  "Metrics",
  "Preflight",
  "ConsoleRedirect",
  "Admin",
  "Website",
  ...stsOperationNames,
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
