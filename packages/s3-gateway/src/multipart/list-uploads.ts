/** ListMultipartUploads and ListParts. */
import { commonPrefixOf } from "@quorumfs/core";
import type { Answer } from "../http/answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import { urlEncoded, wholeNumber } from "../objects/list-objects.js";
import { storageClassOf } from "../objects/storage-class.js";
import { initiatorXml, ownerXml } from "../objects/owner.js";
import type { Call } from "../operations/call.js";
import { keyOfUpload, withOpenChecksum } from "./upload-key.js";
import { type ListedUpload, uploadIdOf } from "./upload-records.js";

const entriesMax = 1000;

export async function listMultipartUploads(call: Call): Promise<Answer> {
  const { id: bucketId } = await call.bucketInfo();
  const prefix = call.parameter("prefix") ?? "";
  const delimiter = call.parameter("delimiter") ?? "";
  const keyMarker = call.parameter("key-marker") ?? "";
  const idMarker = call.parameter("upload-id-marker") ?? "";
  const uploadsMax = Math.min(entriesMax, wholeNumber(call, "max-uploads", entriesMax));
  const encodingType = call.parameter("encoding-type");
  const encodeKey = encodingType === "url" ? urlEncoded : (key: string) => key;

  const uploads: ListedUpload[] = [];
  const prefixes = new Set<string>();
  let last = { key: "", uploadId: "" };
  let isTruncated = false;
  // Without an upload id, the marker skips all uploads of its key.
  const after = keyMarker === "" ? undefined : { key: keyMarker, uploadId: idMarker === "" ? "\u{10ffff}" : idMarker };
  for await (const upload of call.context.uploads.list(bucketId, { prefix, ...(after && { after }) })) {
    const { key, uploadId } = upload;
    const commonPrefix = commonPrefixOf(key, { prefix, delimiter });
    if (commonPrefix !== undefined && (prefixes.has(commonPrefix) || keyMarker.startsWith(commonPrefix))) continue;
    if (uploads.length + prefixes.size >= uploadsMax) {
      isTruncated = uploadsMax > 0;
      break;
    }
    if (commonPrefix === undefined) uploads.push(upload);
    else prefixes.add(commonPrefix);
    last = { key: commonPrefix ?? key, uploadId: commonPrefix === undefined ? uploadId : "" };
  }
  // Clients take the last upload of a key for the newest. Pages go by ids, so a key that may go on stays in that order.
  const ordered = [...Map.groupBy(uploads, ({ key }) => key)].flatMap(([key, ofKey]) =>
    isTruncated && key === last.key ? ofKey : ofKey.sort((a, b) => a.initiatedAt.getTime() - b.initiatedAt.getTime()),
  );
  const entriesXml = ordered.map(({ key, uploadId, storageClass, initiatedAt }) =>
    element(
      "Upload",
      text("Key", encodeKey(key)),
      text("UploadId", uploadId),
      initiatorXml,
      ownerXml,
      text("StorageClass", storageClass),
      text("Initiated", initiatedAt.toISOString()),
    ),
  );
  const body = xmlDocument(
    "ListMultipartUploadsResult",
    text("Bucket", call.bucket),
    text("KeyMarker", encodeKey(keyMarker)),
    text("UploadIdMarker", idMarker),
    text("NextKeyMarker", isTruncated ? encodeKey(last.key) : ""),
    text("NextUploadIdMarker", isTruncated ? last.uploadId : ""),
    delimiter === "" ? "" : text("Delimiter", encodeKey(delimiter)),
    text("Prefix", encodeKey(prefix)),
    text("EncodingType", encodingType),
    text("MaxUploads", uploadsMax),
    text("IsTruncated", isTruncated),
    ...entriesXml,
    ...[...prefixes].map((commonPrefix) => element("CommonPrefixes", text("Prefix", encodeKey(commonPrefix)))),
  );
  return { status: 200, body };
}

export async function listParts(call: Call): Promise<Answer> {
  const { id: bucketId } = await call.bucketInfo();
  const { uploads } = call.context;
  const uploadId = uploadIdOf(call);
  const upload = await uploads.find({ bucketId, key: call.key }, uploadId);
  const { checksum, attributes } = upload;
  const key = await keyOfUpload(call, upload, { isOptional: true });
  const partsMax = Math.min(entriesMax, wholeNumber(call, "max-parts", entriesMax));
  const after = wholeNumber(call, "part-number-marker", 0);
  const entriesXml: string[] = [];
  let last = after;
  let isTruncated = false;
  for await (const stored of uploads.parts(uploadId, { after })) {
    if (entriesXml.length === partsMax) {
      isTruncated = partsMax > 0;
      break;
    }
    const part = withOpenChecksum(stored, key);
    last = part.number;
    entriesXml.push(
      element(
        "Part",
        text("PartNumber", part.number),
        text("LastModified", part.modifiedAt.toISOString()),
        text("ETag", `"${part.md5}"`),
        text("Size", part.size),
        part.checksum ? text(`Checksum${part.checksum.algorithm}`, part.checksum.value) : "",
      ),
    );
  }
  const body = xmlDocument(
    "ListPartsResult",
    text("Bucket", call.bucket),
    text("Key", call.key),
    text("UploadId", uploadId),
    initiatorXml,
    ownerXml,
    text("StorageClass", storageClassOf({ attributes })),
    text("PartNumberMarker", after),
    text("NextPartNumberMarker", last),
    text("MaxParts", partsMax),
    text("IsTruncated", isTruncated),
    checksum ? text("ChecksumAlgorithm", checksum.algorithm) + text("ChecksumType", checksum.type) : "",
    ...entriesXml,
  );
  return { status: 200, body };
}
