/** Reads the listings of an S3 store. */
import { attributesMax, checkPath, comparePaths, invalidArgument, QuorumError, type VersionLock } from "@quorumfs/core";
import { metaPrefix, parseObjectHeaders } from "@quorumfs/platform";
import { XmlElement } from "../s3/xml.js";
import { dateOf } from "../backup/adapters/host.js";
import { childrenOf, type S3Connection, textOf } from "../s3/adapters/s3-connection.js";
import { sortedTags, type SourceVersion } from "../history/version.js";

const emptyMd5 = "d41d8cd98f00b204e9800998ecf8427e";

export interface ListedBucket {
  readonly name: string;
  readonly createdMs: number | undefined;
}

export interface Page {
  readonly versions: readonly SourceVersion[];
  /** If the request had a delimiter. */
  readonly folders: readonly string[];
  /** The query parameters that continue the listing. */
  readonly next: Readonly<Record<string, string>> | undefined;
}

export async function listBuckets(connection: S3Connection): Promise<readonly ListedBucket[]> {
  const buckets: ListedBucket[] = [];
  for (let query = {}; ;) {
    const { document } = await connection.call({ method: "GET", query });
    if (document?.name !== "ListAllMyBucketsResult")
      throw invalidArgument("the source does not answer like an S3 store; give the URL of its API, not of its console");
    buckets.push(...bucketsOf(document));
    const token = textOf(document, "ContinuationToken");
    if (token === "") return buckets;
    query = { "continuation-token": token };
  }
}

/** Reads an answer to ListBuckets. */
function bucketsOf(document: XmlElement | undefined): readonly ListedBucket[] {
  return childrenOf(childrenOf(document, "Buckets")[0], "Bucket").map((bucket) => ({
    name: textOf(bucket, "Name"),
    createdMs: dateOf(textOf(bucket, "CreationDate")).getTime() || undefined,
  }));
}

/** Reads an answer to ListObjectVersions or ListObjectsV2. */
export function pageOf(document: XmlElement, { isMinio }: { readonly isMinio: boolean }): Page {
  const isEncoded = textOf(document, "EncodingType") === "url";
  const decoded = (text: string): string => (isEncoded ? decodeURIComponent(text.replaceAll("+", " ")) : text);
  const elements = document.children
    .filter((child) => child instanceof XmlElement)
    .filter(({ name }) => name === "Version" || name === "DeleteMarker" || name === "Contents");
  const listed = elements.map((element) => versionOf(element, decoded));
  const versions = isMinio ? listed : interleaved(listed);
  const folders = childrenOf(document, "CommonPrefixes").map((folder) => decoded(textOf(folder, "Prefix")));
  if (textOf(document, "IsTruncated") !== "true") return { versions, folders, next: undefined };
  const token = textOf(document, "NextContinuationToken");
  if (token !== "") return { versions, folders, next: { "continuation-token": token } };
  const [key, id] = [textOf(document, "NextKeyMarker"), textOf(document, "NextVersionIdMarker")];
  if (key === "") throw invalidArgument("the source has cut a listing short, and does not say where it continues");
  const after = (marker: { key: string; id: string }): Page => ({
    versions,
    folders,
    next: { "key-marker": marker.key, ...(marker.id && { "version-id-marker": marker.id }) },
  });
  const last = versions.at(-1);
  if (!isEncoded || isMinio || !last || last.keyFault !== undefined) return after({ key: decoded(key), id });
  // Ceph encodes the keys but not the marker, so the marker counts only as a name for the last key.
  const isOfLast = key === last.key || key === textOf(elements[listed.indexOf(last)], "Key");
  return after(isOfLast ? { key: last.key, id } : last);
}

/** @throws QuorumError `invalid_argument` rather than drop a retention that it cannot read */
export function lockOf({ mode, until, hold }: Readonly<Record<"mode" | "until" | "hold", string>>): VersionLock {
  const legalHold = hold.toUpperCase() === "ON" || undefined;
  if (mode === "") return { legalHold };
  const [known, untilMs] = [mode.toLowerCase(), dateOf(until).getTime()];
  if ((known !== "governance" && known !== "compliance") || Number.isNaN(untilMs))
    throw invalidArgument(`the source has a retention that S3 does not define: ${mode} until ${until}`);
  return { retention: { mode: known, untilMs }, legalHold };
}

/** Without quotes, and without the mark that a CDN adds to what it has unpacked. SeaweedFS leaves out the ETag of an empty object in some answers. */
export function etagOf(text: string, size: number): string {
  return text.replaceAll(/^W\/|"/g, "") || (size === 0 ? emptyMd5 : "");
}

/** MinIO's second kind of metadata keeps its whole name, behind the prefix of the first. */
export function attributesOf(headers: Readonly<Record<string, string | undefined>>): Record<string, string> {
  const renamed = Object.entries(headers).map(
    ([name, value]) => [isMinioMetadata(name) ? metaPrefix + name : name, value] as const,
  );
  return parseObjectHeaders(Object.fromEntries(renamed)).attributes;
}

export function isMinioMetadata(header: string): boolean {
  return header.startsWith("x-minio-meta-");
}

function versionOf(element: XmlElement, decoded: (text: string) => string): SourceVersion {
  const isMarker = element.name === "DeleteMarker";
  const size = isMarker ? 0 : Number(textOf(element, "Size"));
  let key = textOf(element, "Key");
  let keyFault: string | undefined;
  try {
    key = decoded(key);
    checkPath(key);
  } catch (thrown) {
    keyFault = thrown instanceof URIError ? "it is not valid UTF-8" : QuorumError.from(thrown).message;
  }
  return {
    key,
    keyFault,
    id: textOf(element, "VersionId") || "null",
    isLatest: element.name === "Contents" || textOf(element, "IsLatest") === "true",
    isMarker,
    modifiedMs: dateOf(textOf(element, "LastModified")).getTime(),
    size,
    etag: isMarker ? "" : etagOf(textOf(element, "ETag"), size),
    storageClass: textOf(element, "StorageClass") || "STANDARD",
    extras: extrasOf(element),
  };
}

function extrasOf(element: XmlElement): SourceVersion["extras"] {
  const [metadata] = childrenOf(element, "UserMetadata");
  if (!metadata || textOf(element, "Store") === "QuorumFS") return undefined;
  const entries = metadata.children.filter((child) => child instanceof XmlElement);
  const value = (name: string): string => entries.find((entry) => entry.name.toLowerCase() === name)?.text ?? "";
  const byStore = value("x-amz-server-side-encryption") === "" ? "none" : "by the store";
  const tags = sortedTags(textOf(element, "UserTags"));
  return {
    tags,
    metadataFault: metadataFaultOf(entries, { tags, isEncrypted: byStore !== "none" }),
    lock: lockOf({
      mode: value("x-amz-object-lock-mode"),
      until: value("x-amz-object-lock-retain-until-date"),
      hold: value("x-amz-object-lock-legal-hold"),
    }),
    encryption: value("x-amz-server-side-encryption-customer-algorithm") === "" ? byStore : "by the client's key",
  };
}

function metadataFaultOf(
  entries: readonly XmlElement[],
  { tags, isEncrypted }: { readonly tags: string; readonly isEncrypted: boolean },
): string | undefined {
  const attributes = attributesOf(Object.fromEntries(entries.map(({ name, text }) => [name.toLowerCase(), text])));
  // The copy also gets the import's mark and its ETag; if it is encrypted, up to three attributes for that.
  const count = Object.keys(attributes).length + Number(tags !== "") + (isEncrypted ? 5 : 2);
  if (count <= attributesMax) return undefined;
  return `it has ${count - attributesMax} more metadata entries than the cluster can store; remove some in the source`;
}

/** Some stores list a page's markers apart from its versions. Then only the times tell their order. */
function interleaved(listed: readonly SourceVersion[]): readonly SourceVersion[] {
  const changes = listed.filter(({ isMarker }, index) => index > 0 && isMarker !== listed[index - 1]?.isMarker);
  if (changes.length !== 1) return listed;
  const markers = listed.filter(({ isMarker }) => isMarker);
  const isBefore = (a: SourceVersion, b: SourceVersion): boolean =>
    (comparePaths(a.key, b.key) ||
      Number(b.isLatest) - Number(a.isLatest) ||
      b.modifiedMs - a.modifiedMs ||
      listed.indexOf(a) - listed.indexOf(b)) < 0;
  const merged: SourceVersion[] = [];
  for (const version of listed.filter(({ isMarker }) => !isMarker)) {
    while (markers[0] && isBefore(markers[0], version)) merged.push(...markers.splice(0, 1));
    merged.push(version);
  }
  return [...merged, ...markers];
}
