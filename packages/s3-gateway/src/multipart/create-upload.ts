import { attributeOfEnvelope, checkAttributes, s3FactsAttribute, s3SealedAttribute } from "@quorumfs/core";
import { type Checksum, type ChecksumAlgorithm, checksumAlgorithms, partsKeyOf } from "@quorumfs/platform";
import { ObjectKey } from "../encryption/object-key.js";
import { requestedKey } from "../encryption/requested.js";
import type { Answer } from "../http/answer.js";
import { text, xmlDocument } from "../http/xml.js";
import { lockOfRequest } from "../objects/object-lock.js";
import { optionHeaders } from "../objects/object-options.js";
import { uploadIdFor } from "../objects/storage-class.js";
import { attributesOfRequest } from "../objects/store-object.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";

export async function createMultipartUpload(call: Call): Promise<Answer> {
  const { id: bucketId } = await call.bucketInfo();
  const { headers, bucket, key, context } = call;
  const checksum = checksumOf(headers["x-amz-checksum-algorithm"], headers["x-amz-checksum-type"]);
  const requested = await attributesOfRequest(call);
  const wrapping = requestedKey(call);
  const objectKey = wrapping && (await ObjectKey.wrap(call, wrapping));
  const attributes = { ...requested, ...(objectKey && attributeOfEnvelope(objectKey.envelope)) };
  // Refuse too much metadata now, and not after the last part. The completion adds these attributes.
  const added = { [s3FactsAttribute]: "", ...(objectKey && { [s3SealedAttribute]: "" }) };
  checkAttributes(new Map(Object.entries({ ...attributes, ...added })));
  // A new id for each attempt, as in S3: parts of two uploads must never mix, and an empty upload costs nothing.
  // The storage class in `attributes` is encoded in the id, which is how the DataNodes learn it.
  const uploadId = uploadIdFor({ attributes }, call.requestId);
  await context.uploads.open(
    { bucketId, key },
    {
      key,
      uploadId,
      attributes,
      ...(await lockOfRequest(call)),
      checksum,
      partsKey: objectKey && partsKeyOf(objectKey.dataKey),
      initiatedAtMs: context.clock.wallMs(),
    },
  );
  return {
    status: 200,
    headers: {
      "x-amz-checksum-algorithm": checksum?.algorithm,
      "x-amz-checksum-type": checksum?.type,
      ...optionHeaders(call, { attributes }),
    },
    body: xmlDocument(
      "InitiateMultipartUploadResult",
      text("Bucket", bucket),
      text("Key", key),
      text("UploadId", uploadId),
    ),
  };
}

/** CRCs of parts can be combined into the whole object's CRC; other hashes only into a hash of hashes. */
function checksumOf(
  name: string | undefined,
  type: string | undefined,
): { readonly algorithm: ChecksumAlgorithm; readonly type: Checksum["type"] } | undefined {
  if (name === undefined) {
    if (type === undefined) return undefined;
    throw invalid("The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header.");
  }
  const algorithm = checksumAlgorithms.find((known) => known === name.toUpperCase());
  if (algorithm === undefined) throw invalid("Checksum algorithm provided is unsupported.");
  const isFullObject = (type ?? (algorithm === "CRC64NVME" ? "FULL_OBJECT" : "COMPOSITE")) === "FULL_OBJECT";
  const isTypeSupported = isFullObject ? algorithm.startsWith("CRC") : algorithm !== "CRC64NVME";
  if (!isTypeSupported || (type !== undefined && type !== "FULL_OBJECT" && type !== "COMPOSITE")) {
    throw invalid(`The ${type} checksum type cannot be used with the ${algorithm.toLowerCase()} checksum algorithm.`);
  }
  return { algorithm, type: isFullObject ? "FULL_OBJECT" : "COMPOSITE" };
}

function invalid(message: string): S3Error {
  return new S3Error("InvalidRequest", message);
}
