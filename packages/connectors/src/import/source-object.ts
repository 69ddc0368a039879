/** Reads one version from the source, and describes it as the gateway would have stored it. */
import {
  QuorumError,
  s3AclAttribute,
  s3ClassAttribute,
  s3ClassPattern,
  s3EncryptionAttribute,
  s3RedirectAttribute,
  s3TagsAttribute,
  type VersionLock,
} from "@quorumfs/core";
import { type Checksum, checksumAlgorithms, free, partRunsOf } from "@quorumfs/platform";
import { dateOf } from "../backup/adapters/host.js";
import { childrenOf, type S3Stream, textOf } from "../s3/adapters/s3-connection.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import type { WantedEncryption } from "./encryption.js";
import { eventHoldRemark, longRetentionRemark } from "./messages.js";
import type { SourceBucket } from "./source-bucket.js";
import { attributesOf, etagOf, isMinioMetadata, lockOf } from "./source-listing.js";
import { isRetainedTooLong, sortedTags, type SourceVersion } from "../history/version.js";

export interface Description {
  readonly encryption?: WantedEncryption | undefined;
  /** All but the one with the ETag, which depends on the content. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly lock: VersionLock;
  /** Such a hold becomes a legal hold. The end of its retention is not fixed until it is released. */
  readonly hasEventHold: boolean;
  /** None, one, or two readings of the same checksum if the source does not tell its type. */
  readonly checksums: readonly Checksum[];
  /** Undefined unless it was uploaded in parts, and the store tells their sizes. */
  readonly partSizes: readonly number[] | undefined;
  /** What the cluster cannot keep, each as a remark that follows a number of versions. */
  readonly losses: readonly string[];
}

type Headers = S3Stream["headers"];

/**
 * Opens a version, and passes it to `use`. With `HEAD`, the content is empty. Its pieces are only lent.
 *
 * @throws QuorumError `unavailable` if the version has been replaced or purged since it was listed
 */
export async function withObject<Result>(
  source: SourceBucket,
  version: SourceVersion,
  method: "GET" | "HEAD",
  use: (description: Description, content: AsyncIterable<Uint8Array>) => Promise<Result>,
): Promise<Result> {
  let stream: S3Stream | undefined;
  try {
    stream = await source.open(version, { method, headers: { "x-amz-checksum-mode": "ENABLED" } });
    requireListed(version, stream.headers);
    return await use(await describe(source, version, stream.headers), contentOf(source, version, stream));
  } catch (thrown) {
    throw S3Refusal.of(thrown)?.status === 404 ? changedError(thrown) : thrown;
  } finally {
    stream?.discard();
  }
}

/** Whether a GET has failed because the version is encrypted with a key that only its owner has (SSE-C). */
export function needsClientKey(thrown: unknown): boolean {
  const refusal = S3Refusal.of(thrown);
  return refusal?.status === 400 && refusal.code === "InvalidRequest";
}

function requireListed({ etag, size, modifiedMs }: SourceVersion, headers: Headers): void {
  // The header has whole seconds, and stores round in either direction.
  const isOfOtherTime = Math.abs(dateOf(headers["last-modified"] ?? "").getTime() - modifiedMs) > 1000;
  if (etagOf(headers["etag"] ?? "", size) !== etag || isOfOtherTime) throw changedError();
}

function changedError(cause?: unknown): QuorumError {
  return new QuorumError({ code: "unavailable", message: "the source does not return it as it has listed it", cause });
}

/** Continues a broken download where it stopped, for as long as each attempt makes progress. */
async function* contentOf(source: SourceBucket, version: SourceVersion, first: S3Stream): AsyncGenerator<Uint8Array> {
  for (let stream = first, offset = 0; ;) {
    const offsetBefore = offset;
    try {
      for await (const bytes of stream.body) {
        offset += bytes.length;
        yield bytes;
        free(bytes);
      }
      return;
    } catch (thrown) {
      if (offset === offsetBefore || offset >= version.size) throw thrown;
      const headers = { range: `bytes=${offset}-`, "if-match": `"${version.etag}"` };
      stream = await source.open(version, { method: "GET", headers });
      if (stream.status === 206) continue;
      stream.discard();
      throw thrown;
    }
  }
}

async function describe(source: SourceBucket, version: SourceVersion, headers: Headers): Promise<Description> {
  const attributes = attributesOf(headers);
  const losses: string[] = [];
  if (Object.keys(headers).some(isMinioMetadata))
    losses.push("with the header x-minio-meta-NAME as x-amz-meta-x-minio-meta-NAME");
  const tags = await tagsOf(source, version, headers);
  if (tags !== "") attributes[s3TagsAttribute] = tags;
  if (version.storageClass !== "STANDARD") attributes[s3ClassAttribute] = version.storageClass;
  if (!s3ClassPattern.test(version.storageClass))
    losses.push(`of the class ${version.storageClass}, which S3 clients see as STANDARD`);
  if (headers["x-amz-server-side-encryption"]) attributes[s3EncryptionAttribute] = "AES256";
  // MinIO has no ACLs for objects.
  const acl = source.isMinio || version.extras ? undefined : await aclOf(source, version);
  if (acl?.canned) attributes[s3AclAttribute] = acl.canned;
  if (acl?.hasOtherGrants) losses.push("without the grants of the ACL to other accounts");
  const redirect = headers["x-amz-website-redirect-location"];
  if (redirect) attributes[s3RedirectAttribute] = redirect;
  if (headers["x-amz-missing-meta"]) losses.push("without the metadata that the source cannot send as headers");
  const partsCount = Number(/-(\d+)$/.exec(version.etag)?.[1] ?? 0);
  const partSizes = partsCount > 0 ? await partSizesOf(source, version, partsCount) : undefined;
  if (partsCount > 1 && !partSizes) losses.push("without the sizes of the parts, which the source does not tell");
  if (partSizes && !partRunsOf(partSizes)) losses.push("without the sizes of the parts, which change too often");
  const { lock, hasEventHold } = await locksOf(source, version, headers);
  if (hasEventHold) losses.push(eventHoldRemark);
  if (isRetainedTooLong(lock)) losses.push(longRetentionRemark);
  const checksums = checksumsOf(headers, partsCount);
  return { attributes, lock, hasEventHold, checksums, partSizes, losses, encryption: encryptionOf(headers) };
}

function encryptionOf(headers: Headers): WantedEncryption | undefined {
  const header = (suffix: string) => headers[`x-amz-server-side-encryption${suffix}`] || undefined;
  const algorithm = header("");
  if (algorithm === undefined) return undefined;
  if (algorithm === "AES256") return { kind: "s3" };
  return { kind: "kms", keyId: header("-aws-kms-key-id"), context: header("-context") };
}

async function tagsOf(source: SourceBucket, version: SourceVersion, headers: Headers): Promise<string> {
  const listed = version.extras?.tags;
  const listedCount = listed ? listed.split("&").length : 0;
  if (listed !== undefined && listedCount === Number(headers["x-amz-tagging-count"] ?? 0)) return listed;
  const tags = childrenOf(childrenOf(await source.ask(version, "tagging"), "TagSet")[0], "Tag");
  return sortedTags(
    new URLSearchParams(tags.map((tag): [string, string] => [textOf(tag, "Key"), textOf(tag, "Value")])).toString(),
  );
}

/** A missing header proves nothing: it is also missing if the key may not read the lock. */
async function locksOf(source: SourceBucket, version: SourceVersion, headers: Headers) {
  const { hasObjectLock } = source.facts;
  let { "x-amz-object-lock-mode": mode = "", "x-amz-object-lock-retain-until-date": until = "" } = headers;
  let { "x-amz-object-lock-legal-hold": hold = "", "x-amz-object-lock-event-hold": eventHold = "" } = headers;
  if (hasObjectLock && mode === "") {
    const retention = await source.ask(version, "retention");
    [mode, until] = [textOf(retention, "Mode"), textOf(retention, "RetainUntilDate")];
    eventHold ||= textOf(retention, "EventHold");
  }
  if (hasObjectLock && hold === "") hold = textOf(await source.ask(version, "legal-hold"), "Status");
  const hasEventHold = eventHold.toUpperCase() === "ON";
  return { lock: lockOf({ mode, until, hold: hasEventHold ? "ON" : hold }), hasEventHold };
}

async function aclOf(source: SourceBucket, version: SourceVersion) {
  const policy = await source.ask(version, "acl");
  const owner = textOf(childrenOf(policy, "Owner")[0], "ID");
  const publicRights = new Set<string>();
  let hasOtherGrants = false;
  for (const grant of childrenOf(childrenOf(policy, "AccessControlList")[0], "Grant")) {
    const [grantee] = childrenOf(grant, "Grantee");
    const [group, right] = [textOf(grantee, "URI"), textOf(grant, "Permission")];
    if (group.endsWith("/AllUsers") && (right === "READ" || right === "WRITE")) publicRights.add(right);
    else hasOtherGrants ||= group !== "" || textOf(grantee, "ID") !== owner;
  }
  const ifReadable = publicRights.has("WRITE") ? "public-read-write" : "public-read";
  return { canned: publicRights.has("READ") ? ifReadable : undefined, hasOtherGrants };
}

function checksumsOf(headers: Headers, partsCount: number): readonly Checksum[] {
  for (const algorithm of checksumAlgorithms) {
    const value = headers[`x-amz-checksum-${algorithm.toLowerCase()}`];
    if (!value) continue;
    if (/-\d+$/.test(value)) return [{ algorithm, value, type: "COMPOSITE" }];
    const ofWhole = { algorithm, value, type: "FULL_OBJECT" } as const;
    if (partsCount === 0 || headers["x-amz-checksum-type"] === "FULL_OBJECT") return [ofWhole];
    // Garage tells neither the type nor the number of parts.
    return [ofWhole, { algorithm, value: `${value}-${partsCount}`, type: "COMPOSITE" }];
  }
  return [];
}

async function partSizesOf(source: SourceBucket, version: SourceVersion, count: number) {
  if (count === 1) return [version.size];
  const isComplete = (sizes: readonly number[]): boolean =>
    sizes.length === count && sizes.reduce((sum, size) => sum + size, 0) === version.size;
  const unlessUnsupported = (thrown: unknown): undefined => {
    const refusal = S3Refusal.of(thrown);
    if (!refusal?.isUnsupported && refusal?.status !== 416) throw thrown;
    return undefined;
  };
  // MinIO tells all sizes at once, also where the part numbers have gaps. Amazon S3 does so only with checksums.
  if (source.isMinio || version.extras) {
    const headers = { "x-amz-object-attributes": "ObjectParts", "x-amz-max-parts": "10000" };
    const answer = await source.ask(version, "attributes", headers).catch(unlessUnsupported);
    const sizes = childrenOf(childrenOf(answer, "ObjectParts")[0], "Part").map((part) => Number(textOf(part, "Size")));
    if (isComplete(sizes)) return sizes;
  }
  const sizes: number[] = [];
  while (sizes.length < count) {
    const query = { partNumber: String(sizes.length + 1) };
    const part = await source.open(version, { method: "HEAD", query }).catch(unlessUnsupported);
    part?.discard();
    if (part?.headers["x-amz-mp-parts-count"] === undefined) return undefined;
    sizes.push(Number(part.headers["content-length"]));
  }
  return isComplete(sizes) ? sizes : undefined;
}
