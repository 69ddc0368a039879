/** ListObjects, ListObjectsV2, and ListObjectVersions: one listing, three XML formats. */
import type { FileInfo, ListEntry } from "@quorumfs/client";
import { isoSecondsOf } from "../http/adapters/http-date.js";
import type { Answer } from "../http/answer.js";
import { element, escaped, text, xmlDocument } from "../http/xml.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { factsOf } from "./content-facts.js";
import { storageClassOf } from "./object-options.js";
import { ownerXml } from "./owner.js";

const keysMax = 1000;
/** Clients send it to say "as many as possible". */
const integerMax = 2 ** 31 - 1;

interface ListRequest {
  readonly prefix: string;
  readonly delimiter: string;
  readonly maxKeys: number;
  /** Encodes a key as the client requested. */
  readonly name: (key: string) => string;
  readonly encodingType: string | undefined;
}

interface ListPage {
  readonly files: readonly FileInfo[];
  readonly prefixes: readonly string[];
  /** The last name on the page, if there are more. */
  readonly next: string | undefined;
}

export async function listObjectsV1(call: Call): Promise<Answer> {
  const type = call.parameter("list-type") || "1";
  if (type !== "1") throw new S3Error("NotImplemented", `The list-type ${type} is not supported.`);
  const request = requestOf(call);
  const marker = call.parameter("marker") ?? "";
  const page = await pageOf(call, request, marker);
  const { name } = request;
  return answer(call, { root: "ListBucketResult", isPrefixEncoded: false }, request, [
    text("Marker", name(marker)),
    text("IsTruncated", page.next !== undefined),
    text("NextMarker", page.next === undefined ? undefined : name(page.next)),
    contents(page, { name, hasOwner: true }),
    ...commonPrefixes(page, name),
  ]);
}

export async function listObjectsV2(call: Call): Promise<Answer> {
  const request = requestOf(call);
  const startAfter = call.parameter("start-after");
  const token = call.parameter("continuation-token");
  const page = await pageOf(call, request, token ? placeOfToken(token) : (startAfter ?? ""));
  const { name } = request;
  const hasOwner = call.parameter("fetch-owner") === "true";
  return answer(call, { root: "ListBucketResult" }, request, [
    text("KeyCount", page.files.length + page.prefixes.length),
    text("StartAfter", startAfter && name(startAfter)),
    text("ContinuationToken", token),
    text("IsTruncated", page.next !== undefined),
    text("NextContinuationToken", page.next === undefined ? undefined : tokenOfPlace(page.next)),
    contents(page, { name, hasOwner }),
    ...commonPrefixes(page, name),
  ]);
}

/** Each object has one version, named `null`. */
export async function listObjectVersions(call: Call): Promise<Answer> {
  const request = requestOf(call);
  const marker = call.parameter("key-marker") ?? "";
  const page = await pageOf(call, request, marker);
  const { name } = request;
  return answer(call, { root: "ListVersionsResult" }, request, [
    text("KeyMarker", name(marker)),
    text("VersionIdMarker", call.parameter("version-id-marker") ?? ""),
    text("IsTruncated", page.next !== undefined),
    text("NextKeyMarker", page.next === undefined ? undefined : name(page.next)),
    text("NextVersionIdMarker", page.next === undefined ? undefined : "null"),
    ...page.files.map((file) =>
      element("Version", text("VersionId", "null"), text("IsLatest", true), fields(file, { name, hasOwner: true })),
    ),
    ...commonPrefixes(page, name),
  ]);
}

function answer(
  call: Call,
  { root, isPrefixEncoded = true }: { readonly root: string; readonly isPrefixEncoded?: boolean },
  request: ListRequest,
  content: readonly string[],
): Answer {
  const { prefix, delimiter, maxKeys, name, encodingType } = request;
  const body = xmlDocument(
    root,
    text("Name", call.bucket),
    // S3 does not encode the prefix in ListObjects V1, and SDKs rely on that.
    text("Prefix", isPrefixEncoded ? name(prefix) : prefix),
    delimiter === "" ? "" : text("Delimiter", name(delimiter)),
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
    name: encodingType === undefined ? (key) => key : urlEncoded,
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

async function pageOf(call: Call, request: ListRequest, after: string): Promise<ListPage> {
  await call.bucketInfo();
  const { prefix, delimiter, maxKeys } = request;
  const files: FileInfo[] = [];
  const prefixes: string[] = [];
  if (maxKeys === 0) return { files, prefixes, next: undefined };
  let last: ListEntry | undefined;
  // One extra entry shows whether the listing is truncated.
  const entries = call.fs.list(call.bucket, { prefix, delimiter, after, pageSize: maxKeys + 1, signal: call.signal });
  for await (const entry of entries) {
    if (files.length + prefixes.length === maxKeys) return { files, prefixes, next: last?.path };
    if (entry.kind === "file") files.push(entry);
    else prefixes.push(entry.path);
    last = entry;
  }
  return { files, prefixes, next: undefined };
}

interface WrittenAs {
  readonly name: ListRequest["name"];
  readonly hasOwner: boolean;
}

function contents({ files }: ListPage, as: WrittenAs): string {
  let xml = "";
  for (const file of files) xml += `<Contents>${fields(file, as)}</Contents>`;
  return xml;
}

function fields(file: FileInfo, { name, hasOwner }: WrittenAs): string {
  const { etag, checksum } = factsOf(file);
  const key = escaped(name(file.path));
  const time = isoSecondsOf(file.modifiedAt);
  const sum = checksum
    ? `<ChecksumAlgorithm>${checksum.algorithm}</ChecksumAlgorithm><ChecksumType>${checksum.type}</ChecksumType>`
    : "";
  const owner = hasOwner ? ownerXml : "";
  // One template: each further piece is a string that has to be allocated and later copied.
  return `<Key>${key}</Key><LastModified>${time}</LastModified><ETag>&quot;${etag}&quot;</ETag>${sum}<Size>${file.size}</Size><StorageClass>${storageClassOf(file)}</StorageClass>${owner}`;
}

function commonPrefixes({ prefixes }: ListPage, name: ListRequest["name"]): readonly string[] {
  return prefixes.map((prefix) => element("CommonPrefixes", text("Prefix", name(prefix))));
}

export function urlEncoded(key: string): string {
  if (/^[\w./~-]*$/.test(key)) return key;
  return encodeURIComponent(key)
    .replaceAll("%2F", "/")
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

function tokenOfPlace(place: string): string {
  return Buffer.from(place).toString("base64url");
}

function placeOfToken(token: string): string {
  const place = Buffer.from(token, "base64url");
  if (place.toString("base64url") === token) return place.toString("utf8");
  throw new S3Error("InvalidArgument", "The continuation token provided is incorrect");
}
