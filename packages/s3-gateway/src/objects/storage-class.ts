/**
 * An object's storage class is stored in an attribute for S3 clients. DataNodes do not read attributes, so the class is
 * also encoded in the upload id, which is part of each chunk's name.
 */
import type { BucketInfo, FileInfo } from "@quorumfs/client";
import { s3ClassAttribute as classAttribute, s3ClassPattern as classPattern, withStorageClass } from "@quorumfs/core";
import { S3Error } from "../s3-error.js";

type HasAttributes = Pick<FileInfo, "attributes">;

/**
 * The classes that a bucket accepts unless it defines its own. They only ask for cheaper storage, so `STANDARD`
 * satisfies them. Archive classes are excluded because they imply a restore step.
 */
const cheaperClasses = ["REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR"];

/** @throws S3Error `InvalidStorageClass` */
export function checkStorageClass(bucket: BucketInfo, storageClass: string): void {
  if (storageClass === "STANDARD") return;
  const bucketClasses = Object.keys(bucket.store?.classes ?? {});
  const accepted = bucketClasses.length > 0 ? bucketClasses : cheaperClasses;
  if (accepted.includes(storageClass)) return;
  throw new S3Error("InvalidStorageClass", `The storage class is not valid; use STANDARD, ${accepted.join(", ")}.`);
}

export function classAttributeOf(storageClass: string): FileInfo["attributes"] {
  return storageClass === "STANDARD" ? {} : { [classAttribute]: storageClass };
}

export function storageClassOf({ attributes }: HasAttributes): string {
  const stored = attributes[classAttribute];
  return stored !== undefined && classPattern.test(stored) ? stored : "STANDARD";
}

/** The id under which an object's content is uploaded. The same request id always gives the same one. */
export function uploadIdFor(object: HasAttributes, requestId: string): string {
  const storageClass = storageClassOf(object);
  if (storageClass === "STANDARD") return requestId;
  return Buffer.from(withStorageClass(Buffer.from(requestId, "hex"), storageClass)).toString("hex");
}
