/** MinIO's `metadata=true`: a listing also has each object's metadata and tags, by which `mc find` selects. */
import type { FileInfo } from "@quorumfs/client";
import { encodeWord, metaPrefix, reservedPrefix, standardHeaderSet } from "@quorumfs/platform";
import { onFile, onVersionId } from "../auth/authorize.js";
import { encryptionHeaders } from "../encryption/headers.js";
import { element, text } from "../http/xml.js";
import type { Call } from "../operations/call.js";
import { contentTypeDefault } from "./metadata.js";
import { lockHeaders } from "./object-lock.js";
import { tagsOf, tagsToHeader } from "./tags.js";

type Listed = FileInfo & { readonly isLatest?: boolean; readonly isDeleteMarker?: boolean };

/** A header's name becomes that of an element, for which XML allows fewer characters. */
const elementName = /^[a-z][\w.-]*$/;

/**
 * The further elements of each object, as far as the caller may read them.
 *
 * @returns undefined unless the request asks for them
 */
export async function listedMetadata(
  call: Call,
  files: readonly Listed[],
): Promise<ReadonlyMap<FileInfo, string> | undefined> {
  if (call.parameter("metadata") !== "true") return undefined;
  const objects = files.filter((file) => !file.isDeleteMarker);
  return new Map(await Promise.all(objects.map(async (file) => [file, await elementsOf(call, file)] as const)));
}

async function elementsOf(call: Call, file: Listed): Promise<string> {
  const versionId = file.isLatest === false ? (file.versionId ?? "null") : undefined;
  const may = (action: "s3:GetObject" | "s3:GetObjectTagging") =>
    call.access.allows(onVersionId(onFile({ action, bucket: call.bucket, path: file.path }, file), versionId));
  const tags = tagsOf(file);
  const metadata = (await may("s3:GetObject")) ? metadataXml(call, file, versionId) : "";
  return metadata + (tags.length > 0 && (await may("s3:GetObjectTagging")) ? text("UserTags", tagsToHeader(tags)) : "");
}

/** Clients look names up as MinIO spells them: `content-type`, but `X-Amz-Meta-Owner`. */
function metadataXml(call: Call, file: FileInfo, versionId: string | undefined): string {
  const headers = new Map<string, unknown>([
    ["content-type", contentTypeDefault],
    ...Object.entries({ ...encryptionHeaders(call, file), ...lockHeaders(call, file, versionId) }).filter(
      ([, value]) => value,
    ),
  ]);
  for (const [attribute, value] of Object.entries(file.attributes)) {
    const name = attribute.toLowerCase();
    if (attribute.startsWith(reservedPrefix)) continue;
    headers.set(standardHeaderSet.has(name) || name.startsWith(metaPrefix) ? name : metaPrefix + name, value);
  }
  const spelled = (name: string) =>
    standardHeaderSet.has(name) ? name : name.replace(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase());
  const named = [...headers].filter(([name]) => elementName.test(name));
  const elements = named.map(([name, value]) => text(spelled(name), inXml(String(value))));
  // An import takes this element for a sign of MinIO, whose objects have no ACL, unless it is told otherwise.
  return element("UserMetadata", ...elements) + text("Store", "QuorumFS");
}

/** XML 1.0 cannot carry control characters, and a client would refuse the whole page. */
function inXml(value: string): string {
  return /[\p{Cc}\ufffe\uffff]/u.test(value) ? encodeWord(value) : value;
}
