/**
 * Storage classes. An attribute keeps an object's class for S3 clients. DataNodes do not read attributes, so the id of the
 * upload, which names its chunks, is marked with the class too.
 */
import type { FileInfo } from "@quorumfs/client";
import { withStorageClass } from "@quorumfs/core";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { ownPrefix } from "./content-facts.js";

type Described = Pick<FileInfo, "attributes">;

const classAttribute = `${ownPrefix}class`;
const classPattern = /^[A-Z][A-Z0-9_]{0,31}$/;

/**
 * What a bucket accepts until it has classes of its own. These only ask for something cheaper, so `STANDARD` fulfills
 * them. Archive classes would also demand a restore.
 */
const cheaperClasses = ["REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR"];

/** @throws S3Error `InvalidStorageClass` */
export async function checkStorageClass(call: Call, storageClass: string): Promise<void> {
  if (storageClass === "STANDARD") return;
  const mapped = Object.keys((await call.bucketInfo()).store?.classes ?? {});
  const accepted = mapped.length > 0 ? mapped : cheaperClasses;
  if (accepted.includes(storageClass)) return;
  throw new S3Error("InvalidStorageClass", `The storage class is not valid; use STANDARD, ${accepted.join(", ")}.`);
}

export function classAttributeOf(storageClass: string): FileInfo["attributes"] {
  return storageClass === "STANDARD" ? {} : { [classAttribute]: storageClass };
}

export function storageClassOf({ attributes }: Described): string {
  const stored = attributes[classAttribute];
  return stored !== undefined && classPattern.test(stored) ? stored : "STANDARD";
}

/** The id under which an object's content is uploaded. The same request id always gives the same one. */
export function uploadIdFor(object: Described, requestId: string): string {
  const storageClass = storageClassOf(object);
  if (storageClass === "STANDARD") return requestId;
  return Buffer.from(withStorageClass(Buffer.from(requestId, "hex"), storageClass)).toString("hex");
}
