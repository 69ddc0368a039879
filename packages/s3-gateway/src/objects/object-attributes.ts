/** GetObjectAttributes: returns selected HEAD information as XML. */
import { plaintextSizeOf } from "@quorumfs/core";
import { factsOf } from "@quorumfs/platform";
import { onVersionId } from "../auth/authorize.js";
import { customerKeyOf } from "../encryption/headers.js";
import { keyOfObject } from "../encryption/object-key.js";
import type { Answer } from "../http/answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { checkReadConditions } from "./conditions.js";
import { checksumXml } from "./copy-object.js";
import { storageClassOf } from "./storage-class.js";
import { partsCountOf, locatePart } from "./object-parts.js";
import { requestedVersion, statVersion, versionHeaders } from "./object-version.js";
import { type FoundObject, withChecksum } from "./part-checksums.js";

const partsMax = 1000;
/** A page whose checksums have to be computed ends after this time. The least patient SDKs wait for 30 seconds. */
const pageMsMax = 20_000;
const attributeNames = ["ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"];
const partsInMinio = {
  ofObject: ["s3:GetObjectAttributes"],
  ofVersion: ["s3:GetObjectVersionAttributes", "s3:GetObjectVersion"],
} as const;

export async function getObjectAttributes(call: Call): Promise<Answer> {
  const version = await requestedVersion(call);
  const request = onVersionId(call.access.request(), version.versionId);
  for (const partInMinio of partsInMinio[version.versionId ? "ofVersion" : "ofObject"]) {
    await call.access.require({ ...request, partInMinio });
  }
  const requestedNames = new Set((call.header("x-amz-object-attributes") ?? "").split(",").map((name) => name.trim()));
  requestedNames.delete("");
  if (requestedNames.size === 0) throw new S3Error("InvalidArgument", "The x-amz-object-attributes header is missing.");
  const unknown = [...requestedNames].find((name) => !attributeNames.includes(name));
  if (unknown !== undefined) throw new S3Error("NotImplemented", `The object attribute ${unknown} is not supported.`);
  const file = await statVersion(call, version);
  checkReadConditions(file, call.headers);
  const facts = (await keyOfObject(call, file, customerKeyOf(call)))?.factsOf(file) ?? factsOf(file);
  const { etag, checksum } = facts;
  const body = xmlDocument(
    "GetObjectAttributesResponse",
    requestedNames.has("ETag") ? text("ETag", etag) : "",
    requestedNames.has("Checksum") && checksum ? element("Checksum", checksumXml(checksum)) : "",
    requestedNames.has("ObjectParts") ? await partsXml(call, { version, file, facts }) : "",
    requestedNames.has("StorageClass") ? text("StorageClass", storageClassOf(file)) : "",
    requestedNames.has("ObjectSize") ? text("ObjectSize", plaintextSizeOf(file)) : "",
  );
  return { status: 200, headers: { "Last-Modified": file.modifiedAt.toUTCString(), ...versionHeaders(file) }, body };
}

async function partsXml(call: Call, object: FoundObject): Promise<string> {
  const { clock } = call.context;
  const { file, facts } = object;
  const count = partsCountOf(facts);
  if (count === undefined) return "";
  const after = Number(call.header("x-amz-part-number-marker") ?? 0);
  const limit = Math.min(partsMax, Number(call.header("x-amz-max-parts") ?? partsMax));
  if (!Number.isInteger(after) || !Number.isInteger(limit) || after < 0 || limit < 0) {
    throw new S3Error("InvalidArgument", "x-amz-max-parts and x-amz-part-number-marker must be whole numbers.");
  }
  const deadlineMs = clock.nowMs() + pageMsMax;
  const parts: string[] = [];
  let last = Math.min(count, after);
  while (last < Math.min(count, after + limit) && clock.nowMs() < deadlineMs) {
    last += 1;
    const { length, checksum } = await withChecksum(call, object, locatePart(last, file, facts));
    const sum = checksum && text(`Checksum${checksum.algorithm}`, checksum.value);
    parts.push(element("Part", text("PartNumber", last), text("Size", length), sum));
  }
  return element(
    "ObjectParts",
    text("PartsCount", count),
    text("PartNumberMarker", after),
    text("NextPartNumberMarker", last),
    text("MaxParts", limit),
    text("IsTruncated", last < count),
    ...parts,
  );
}
