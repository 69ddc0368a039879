/**
 * An object's canned ACL, storage class and encryption. Each is stored as an attribute, omitted if it has the default
 * value.
 */
import type { BucketInfo, FileInfo } from "@quorumfs/client";
import { isPublicAcl, type PublicAcl, s3AclAttribute, s3EncryptionAttribute } from "@quorumfs/core";
import { factsOfHeaders } from "../auth/authorize.js";
import { encryptionHeaders } from "../encryption/headers.js";
import { requestedEncryption } from "../encryption/requested.js";
import type { AnswerHeaders } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { redirectAttributeOf } from "../website/object-redirect.js";
import { checkStorageClass, classAttributeOf, storageClassOf } from "./storage-class.js";

type Attributes = FileInfo["attributes"];
type HasAttributes = Pick<FileInfo, "attributes">;

/**
 * Returns the attributes for the ACL, storage class and encryption that a request asks for, except for an envelope.
 *
 * @param headers must already have passed `checkHeaders`
 * @throws S3Error `AccessDenied`; `InvalidStorageClass`; `InvalidRequest` if encryption is requested but not provided
 */
export async function optionAttributes(
  call: Call,
  { key, headers }: Pick<Call, "key"> & Pick<RequestHead, "headers">,
): Promise<Attributes> {
  const bucket = call.knownBucket ?? (await call.bucketInfo());
  const { "x-amz-acl": acl, "x-amz-storage-class": storageClass = "STANDARD" } = headers;
  checkStorageClass(bucket, storageClass);
  const encryption = requestedEncryption(call, headers);
  const keepsAcl = isPublicAcl(acl) && (await mayStoreAcl(call, bucket, { key, headers }));
  return {
    ...redirectAttributeOf(headers),
    ...(keepsAcl && { [s3AclAttribute]: acl }),
    ...classAttributeOf(storageClass),
    ...(encryption === "stores" && { [s3EncryptionAttribute]: "AES256" }),
  };
}

/**
 * Where ACLs are ignored, a caller who may not set one can still upload, as in MinIO. Its ACL is dropped, or it would
 * open the object once the bucket honors ACLs.
 *
 * @throws S3Error `AccessDenied`
 */
async function mayStoreAcl(
  call: Call,
  bucket: BucketInfo,
  { key, headers }: Pick<Call, "key"> & Pick<RequestHead, "headers">,
): Promise<boolean> {
  const { access, context } = call;
  const { honorsAcls, settings } = await context.settings.of(bucket);
  const request = {
    action: "s3:PutObjectAcl",
    bucket: call.bucket,
    path: key,
    facts: factsOfHeaders(headers),
    existing: { tags: "" },
  } as const;
  await checkNotBlocked(call);
  if (!honorsAcls) return access.allows(request);
  // As in S3, the bucket's ACL lets writers choose the ACL of what they upload.
  if (settings.acl !== "public-read-write" || access.decideNow(request).outcome !== "not allowed")
    await access.require(request);
  return true;
}

/** @throws S3Error `AccessDenied` */
export async function checkNotBlocked(call: Call): Promise<void> {
  if ((await call.context.settings.of(await call.bucketInfo())).settings.publicAccessBlock?.blockPublicAcls) {
    throw new S3Error("AccessDenied", "The public access block of this bucket forbids public ACLs.");
  }
}

export function withAcl(attributes: Attributes, acl: PublicAcl | undefined): Attributes {
  const { [s3AclAttribute]: _replaced, ...others } = attributes;
  return acl === undefined ? others : { ...others, [s3AclAttribute]: acl };
}

/** The storage class and encryption headers, for responses to both reads and writes. */
export function optionHeaders(call: Call, file: HasAttributes, headers = call.headers): AnswerHeaders {
  const storageClass = storageClassOf(file);
  return {
    ...(storageClass !== "STANDARD" && { "x-amz-storage-class": storageClass }),
    ...encryptionHeaders(call, file, headers),
  };
}
