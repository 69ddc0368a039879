/** ListObjects, ListObjectsV2, and ListObjectVersions: one listing, three XML formats. */
import type { FileInfo, ListEntry, VersionEntry } from "@quorumfs/client";
import { factsOf } from "@quorumfs/platform";
import { isoSecondsOf } from "../http/adapters/http-date.js";
import type { Answer } from "../http/answer.js";
import { element, escaped, text, xmlDocument } from "../http/xml.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { listedMetadata } from "./listed-metadata.js";
import { storageClassOf } from "./storage-class.js";
import { ownerXml } from "./owner.js";

const keysMax = 1000;
/** Clients send this value to mean "as many as possible". */
const integerMax = 2 ** 31 - 1;

interface ListRequest {
  readonly prefix: string;
  readonly delimiter: string;
  readonly maxKeys: number;
  /** Encodes a key as the client requested. */
  readonly encodeKey: (key: string) => string;
  readonly encodingType: string | undefined;
}

interface ListPage<File = FileInfo> {
  readonly files: readonly File[];
  readonly prefixes: readonly string[];
  /** The last entry on the page, if there are more. */
  readonly next: File | Prefix | undefined;
}

type Prefix = Extract<ListEntry, { kind: "prefix" }>;
type Version = FileInfo & Partial<Pick<Exclude<VersionEntry, Prefix>, "isLatest" | "isDeleteMarker" | "sequence">>;

export async function listObjectsV1(call: Call): Promise<Answer> {
  const type = call.parameter("list-type") || "1";
  if (type !== "1") throw new S3Error("NotImplemented", `The list-type ${type} is not supported.`);
  const request = requestOf(call);
  const marker = call.parameter("marker") ?? "";
  const page = await pageOf(call, request, marker);
  const { encodeKey } = request;
  return listAnswer(call, { root: "ListBucketResult", isPrefixEncoded: false }, request, [
    text("Marker", encodeKey(marker)),
    text("IsTruncated", page.next !== undefined),
    text("NextMarker", page.next === undefined ? undefined : encodeKey(page.next.path)),
    contentsXml(page, { encodeKey, hasOwner: true, metadata: await listedMetadata(call, page.files) }),
    ...commonPrefixesXml(page, encodeKey),
  ]);
}

export async function listObjectsV2(call: Call): Promise<Answer> {
  const request = requestOf(call);
  const startAfter = call.parameter("start-after");
  const token = call.parameter("continuation-token");
  const page = await pageOf(call, request, token ? pathOfToken(token) : (startAfter ?? ""));
  const { encodeKey } = request;
  const hasOwner = call.parameter("fetch-owner") === "true";
  return listAnswer(call, { root: "ListBucketResult" }, request, [
    text("KeyCount", page.files.length + page.prefixes.length),
    text("StartAfter", startAfter && encodeKey(startAfter)),
    text("ContinuationToken", token),
    text("IsTruncated", page.next !== undefined),
    text("NextContinuationToken", page.next === undefined ? undefined : tokenOfPath(page.next.path)),
    contentsXml(page, { encodeKey, hasOwner, metadata: await listedMetadata(call, page.files) }),
    ...commonPrefixesXml(page, encodeKey),
  ]);
}

export async function listObjectVersions(call: Call): Promise<Answer> {
  const request = requestOf(call);
  const marker = call.parameter("key-marker") ?? "";
  const idMarker = call.parameter("version-id-marker") ?? "";
  const page = await versionPageOf(call, request, { after: marker, afterVersionId: idMarker });
  const { encodeKey } = request;
  const { next } = page;
  const format = { encodeKey, hasOwner: true, metadata: await listedMetadata(call, page.files) };
  return listAnswer(call, { root: "ListVersionsResult" }, request, [
    text("KeyMarker", encodeKey(marker)),
    text("VersionIdMarker", idMarker),
    text("IsTruncated", next !== undefined),
    text("NextKeyMarker", next && encodeKey(next.path)),
    text("NextVersionIdMarker", next && versionMarkerOf(next)),
    ...page.files.map((version) => versionXml(version, format)),
    ...commonPrefixesXml(page, encodeKey),
  ]);
}

/**
 * Uses the sequence number, not the version id: clients delete a page before they request the next, and the id `null`
 * would then no longer identify a position.
 */
function versionMarkerOf(last: Version | Prefix): string {
  return "sequence" in last ? String(last.sequence) : "null";
}

function versionXml(version: Version, format: EntryFormat): string {
  const { encodeKey } = format;
  const { versionId = "null", isLatest = true, isDeleteMarker, path, modifiedAt } = version;
  const id = text("VersionId", versionId) + text("IsLatest", isLatest);
  // With milliseconds, since clients order the versions of an object by their times.
  const time = modifiedAt.toISOString();
  if (!isDeleteMarker) return element("Version", id, objectFieldsXml(version, time, format));
  return element("DeleteMarker", text("Key", encodeKey(path)), id, text("LastModified", time), ownerXml);
}

function listAnswer(
  call: Call,
  { root, isPrefixEncoded = true }: { readonly root: string; readonly isPrefixEncoded?: boolean },
  request: ListRequest,
  content: readonly string[],
): Answer {
  const { prefix, delimiter, maxKeys, encodeKey, encodingType } = request;
  const body = xmlDocument(
    root,
    text("Name", call.bucket),
    // S3 does not encode the prefix in ListObjects V1, and SDKs rely on that.
    text("Prefix", isPrefixEncoded ? encodeKey(prefix) : prefix),
    delimiter === "" ? "" : text("Delimiter", encodeKey(delimiter)),
    text("MaxKeys", maxKeys),
    text("EncodingType", encodingType),
    ...content,
  );
  return { status: 200, body };
}

function requestOf(call: Call): ListRequest {
  const encodingType = call.parameter("encoding-type") || undefined;
  if (encodingType !== undefined && encodingType !== "url") {
    throw new S3Error("InvalidArgument", "Invalid Encoding Method specified in Request");
  }
  return {
    prefix: call.parameter("prefix") ?? "",
    delimiter: call.parameter("delimiter") ?? "",
    maxKeys: Math.min(keysMax, wholeNumber(call, "max-keys", keysMax)),
    encodeKey: encodingType === undefined ? (key) => key : urlEncoded,
    encodingType,
  };
}

/** @throws S3Error `InvalidArgument` */
export function wholeNumber(call: Call, name: string, byDefault: number): number {
  const given = call.parameter(name);
  if (given === undefined || given === "") return byDefault;
  if (/^\d+$/.test(given) && Number(given) <= integerMax) return Number(given);
  throw new S3Error("InvalidArgument", `Provided ${name} not an integer or within integer range`);
}

async function pageOf(call: Call, { prefix, delimiter, maxKeys }: ListRequest, after: string): Promise<ListPage> {
  await call.bucketInfo();
  const options = { prefix, delimiter, after, pageSize: maxKeys + 1, signal: call.signal };
  return firstPage(call.fs.list(call.bucket, options), { maxKeys, after });
}

async function versionPageOf(
  call: Call,
  request: ListRequest,
  { after, afterVersionId }: Readonly<Record<"after" | "afterVersionId", string>>,
): Promise<ListPage<Version>> {
  await call.bucketInfo();
  const { bucket, identity, signal, fs, context } = call;
  // A bucket that was never versioned needs only a plain listing.
  if (call.access.originalOf(bucket) || !(await context.buckets.isVersioned(bucket)))
    return pageOf(call, request, after);
  // The key `anonymous` and ACLs show only what is current, and do not allow a request with a version among its facts.
  if (identity.kind === "anonymous") await call.access.require(call.access.request({ versionId: "" }));
  if (afterVersionId !== "" && after === "") {
    throw new S3Error("InvalidArgument", "A version-id marker cannot be specified without a key marker.");
  }
  const { prefix, delimiter, maxKeys } = request;
  const options = {
    prefix,
    delimiter,
    after,
    ...(afterVersionId && { afterVersionId }),
    pageSize: maxKeys + 1,
    signal,
  };
  return firstPage(fs.versions(bucket, options), { maxKeys, after });
}

/** Reads one extra entry, which shows whether the listing is truncated. */
async function firstPage<File extends FileInfo & { readonly kind: "file" | "version" }>(
  entries: AsyncIterable<File | Prefix>,
  { maxKeys, after }: { readonly maxKeys: number; readonly after: string },
): Promise<ListPage<File>> {
  const files: File[] = [];
  const prefixes: string[] = [];
  if (maxKeys === 0) return { files, prefixes, next: undefined };
  let last: File | Prefix | undefined;
  for await (const entry of entries) {
    // A common prefix that contains the marker sorts before it, even if some of its keys come after.
    if (entry.kind === "prefix" && after.startsWith(entry.path)) continue;
    if (files.length + prefixes.length === maxKeys) return { files, prefixes, next: last };
    if (entry.kind === "prefix") prefixes.push(entry.path);
    else files.push(entry);
    last = entry;
  }
  return { files, prefixes, next: undefined };
}

interface EntryFormat {
  readonly encodeKey: ListRequest["encodeKey"];
  readonly hasOwner: boolean;
  readonly metadata: ReadonlyMap<FileInfo, string> | undefined;
}

function contentsXml({ files }: ListPage, format: EntryFormat): string {
  let xml = "";
  for (const file of files)
    xml += `<Contents>${objectFieldsXml(file, isoSecondsOf(file.modifiedAt), format)}</Contents>`;
  return xml;
}

function objectFieldsXml(file: FileInfo, time: string, { encodeKey, hasOwner, metadata }: EntryFormat): string {
  const { etag, checksum } = factsOf(file);
  const key = escaped(encodeKey(file.path));
  const sum = checksum
    ? `<ChecksumAlgorithm>${checksum.algorithm}</ChecksumAlgorithm><ChecksumType>${checksum.type}</ChecksumType>`
    : "";
  const owner = hasOwner ? ownerXml : "";
  // Use a single template, because each extra fragment is a string that has to be allocated and later copied.
  return `<Key>${key}</Key><LastModified>${time}</LastModified><ETag>&quot;${etag}&quot;</ETag>${sum}<Size>${file.plaintextSize ?? file.size}</Size><StorageClass>${storageClassOf(file)}</StorageClass>${owner}${metadata?.get(file) ?? ""}`;
}

function commonPrefixesXml({ prefixes }: ListPage, encodeKey: ListRequest["encodeKey"]): readonly string[] {
  return prefixes.map((prefix) => element("CommonPrefixes", text("Prefix", encodeKey(prefix))));
}

export function urlEncoded(key: string): string {
  if (/^[\w./~-]*$/.test(key)) return key;
  return encodeURIComponent(key)
    .replaceAll("%2F", "/")
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

function tokenOfPath(path: string): string {
  return Buffer.from(path).toString("base64url");
}

function pathOfToken(token: string): string {
  const path = Buffer.from(token, "base64url");
  if (path.toString("base64url") === token) return path.toString("utf8");
  throw new S3Error("InvalidArgument", "The continuation token provided is incorrect");
}
