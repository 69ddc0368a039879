/** The data key of an encrypted upload. All its parts share it, and its envelope is on the upload's record. */
import { envelopeOf } from "@quorumfs/core";
import { customerKeyOf, encryptionHeader, encryptionHeaders, invalidHeader } from "../encryption/headers.js";
import { keyOfObject, type ObjectKey } from "../encryption/object-key.js";
import type { Call } from "../operations/call.js";
import type { OpenUpload, StoredPart } from "./upload-records.js";

/**
 * @param options.isOptional the request may lack the customer's key, and then gets no data key
 * @throws S3Error `InvalidRequest`, `InvalidArgument`: the request names another encryption than the upload's
 */
export async function keyOfUpload(
  call: Call,
  upload: OpenUpload,
  { isOptional = false } = {},
): Promise<ObjectKey | undefined> {
  const repeated = call.header(encryptionHeader);
  if (repeated !== undefined && repeated !== encryptionHeaders(call, upload)?.[encryptionHeader]) {
    throw invalidHeader(encryptionHeader, "differs from that of CreateMultipartUpload");
  }
  const customerKey = customerKeyOf(call);
  if (isOptional && !customerKey && envelopeOf(upload)?.kind === "customer") return undefined;
  return await keyOfObject(call, upload, customerKey);
}

export function withOpenChecksum(part: StoredPart, key: ObjectKey | undefined): StoredPart {
  return key ? { ...part, checksum: key.open(part.sealed, `part ${part.number}`).checksum } : part;
}
