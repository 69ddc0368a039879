/** An object's canned ACL, storage class and encryption. Each is an attribute, which an object with the default lacks. */
import type { FileInfo } from "@quorumfs/client";
import { isPublicAcl, type PublicAcl } from "@quorumfs/core";
import type { AnswerHeaders } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { ownPrefix } from "./content-facts.js";

type Attributes = FileInfo["attributes"];
type Described = Pick<FileInfo, "attributes">;

const aclAttribute = `${ownPrefix}acl`;
const classAttribute = `${ownPrefix}class`;
const encryptionAttribute = `${ownPrefix}encryption`;
export const encryptionHeader = "x-amz-server-side-encryption";

/** These only ask for something cheaper, so `STANDARD` fulfills them. Archive classes would also demand a restore. */
export const storageClasses = [
  ...["STANDARD", "REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR"],
];

/**
 * @param headers have passed `checkHeaders`
 * @throws S3Error `AccessDenied`; `InvalidRequest` if encryption is requested but not provided
 */
export async function optionAttributes(
  call: Call,
  { key, headers, identity }: Pick<Call, "key" | "identity"> & Pick<RequestHead, "headers">,
): Promise<Attributes> {
  const {
    "x-amz-acl": acl,
    "x-amz-storage-class": storageClass = "STANDARD",
    [encryptionHeader]: encryption,
  } = headers;
  if (encryption !== undefined && !call.fs.buckets.areEncrypted()) {
    throw new S3Error(
      "InvalidRequest",
      "Server-side encryption needs all DataNodes to encrypt their data. Start each with --encrypt-with KEYFILE, " +
        "or a local cluster with npm start -- --encrypt.",
    );
  }
  if (isPublicAcl(acl)) await checkMayPublish(call, { key, identity });
  return {
    ...(isPublicAcl(acl) && { [aclAttribute]: acl }),
    ...(storageClass !== "STANDARD" && { [classAttribute]: storageClass }),
    ...(encryption !== undefined && { [encryptionAttribute]: encryption }),
  };
}

/** @throws S3Error `AccessDenied` */
export async function checkMayPublish(call: Call, { key, identity }: Pick<Call, "key" | "identity">): Promise<void> {
  const { authorizer, settings } = call.context;
  const object = { bucket: call.bucket, path: key };
  if (!(await authorizer.allows({ identity, action: "PutObjectAcl", ...object }))) {
    throw call.refuse({ right: "write", ...object }, identity);
  }
  if ((await settings.of(await call.bucketInfo())).settings.publicAccessBlock?.blockPublicAcls) {
    throw new S3Error("AccessDenied", "The public access block of this bucket forbids public ACLs.");
  }
}

/** @returns undefined if the object is private */
export function aclOf({ attributes }: Described): PublicAcl | undefined {
  const acl = attributes[aclAttribute];
  return isPublicAcl(acl) ? acl : undefined;
}

export function withAcl(attributes: Attributes, acl: PublicAcl | undefined): Attributes {
  const { [aclAttribute]: _replaced, ...others } = attributes;
  return acl === undefined ? others : { ...others, [aclAttribute]: acl };
}

export function storageClassOf({ attributes }: Described): string {
  const stored = attributes[classAttribute];
  return stored !== undefined && storageClasses.includes(stored) ? stored : "STANDARD";
}

/** For GET and HEAD. An object no longer counts as encrypted once a DataNode without encryption has joined. */
export function optionHeaders({ fs }: Call, file: Described): AnswerHeaders {
  const storageClass = storageClassOf(file);
  const isEncrypted = encryptionAttribute in file.attributes && fs.buckets.areEncrypted();
  return {
    ...(storageClass !== "STANDARD" && { "x-amz-storage-class": storageClass }),
    ...(isEncrypted && { [encryptionHeader]: "AES256" }),
  };
}

/** For the response to a write. */
export function encryptionEcho(headers: RequestHead["headers"]): AnswerHeaders | undefined {
  return headers[encryptionHeader] === undefined ? undefined : { [encryptionHeader]: "AES256" };
}
