/** Reads one version from the source, and describes it as the gateway would have stored it. */
import {
  s3AclAttribute,
  s3ClassAttribute,
  s3ClassPattern,
  s3EncryptionAttribute,
  s3RedirectAttribute,
  s3TagsAttribute,
  type VersionLock,
} from "@quorumfs/core";
import { type Checksum, checksumAlgorithms, partRunsOf } from "@quorumfs/platform";
import { childrenOf, type S3Stream, textOf } from "../s3/adapters/s3-connection.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import { cannedAclOf } from "./acl.js";
import type { WantedEncryption } from "./encryption.js";
import { ifDenied, type Lack, reasonOf } from "./finding.js";
import { longRetentionLoss } from "./messages.js";
import type { SourceBucket } from "./source-bucket.js";
import { changedError, contentOf, openStored, requireListed } from "./source-content.js";
import { attributesOf, isMinioMetadata, lockOf } from "./source-listing.js";
import { partsCountOf, partSizesOf } from "./source-parts.js";
import { type Copy, isRetainedTooLong, sortedTags, type SourceVersion } from "../history/version.js";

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
  /** What the cluster cannot keep, or the source has refused to show. */
  readonly losses: readonly Lack[];
  /** Each follows a number of versions. */
  readonly remarks: readonly string[];
  readonly refused: ReadonlySet<Detail>;
}

/** What takes a request and a right of its own, and what is lost without it. */
const details = {
  // Also the policy of a user may test them, and the import need not know that policy.
  tags: { part: "denials", title: "its tags, on which a Deny may depend,", right: "s3:GetObjectTagging" },
  acl: { part: "acl", title: "its ACL", right: "s3:GetObjectAcl" },
  lock: { part: "locks", title: "its lock", right: "s3:GetObjectRetention and s3:GetObjectLegalHold" },
} as const;
type Detail = keyof typeof details;

type Headers = S3Stream["headers"];

/**
 * Opens a version, and passes it to `use`. With `HEAD`, the content is empty. Its fragments are only lent.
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
    // First, since the download must not wait for thousands of requests.
    const partSizes = await partSizesOf(source, version);
    stream = await openStored(source, version, method);
    requireListed(version, stream);
    const description = await describe(source, version, { headers: stream.headers, partSizes });
    return await use(description, contentOf(source, version, stream));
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

/** What a copy is to have. It keeps what it has of the things that the source has refused to show. */
export function wantedFor(copy: Copy, { attributes, lock, refused }: Description): Pick<Copy, "attributes" | "lock"> {
  const kept = Object.entries(copy.attributes).filter(
    ([name]) => (name === s3TagsAttribute && refused.has("tags")) || (name === s3AclAttribute && refused.has("acl")),
  );
  return { attributes: { ...attributes, ...Object.fromEntries(kept) }, lock: refused.has("lock") ? copy.lock : lock };
}

async function describe(
  source: SourceBucket,
  version: SourceVersion,
  { headers, partSizes }: { readonly headers: Headers; readonly partSizes: Description["partSizes"] },
): Promise<Description> {
  const attributes = attributesOf(headers);
  const [losses, remarks, refused] = [new Array<Lack>(), new Array<string>(), new Set<Detail>()];
  const lose = (message: string, part: Lack["part"] = "metadata") => void losses.push({ part, message });
  const unlessRefused = <Result>(detail: Detail, reading: Promise<Result>) =>
    reading.catch((thrown: unknown) => {
      const refusal = S3Refusal.of(thrown);
      if (!refusal?.isDenial && !refusal?.isUnsupported) throw thrown;
      refused.add(detail);
      const { part, title, right } = details[detail];
      return void losses.push({
        part,
        message: `${title} cannot be read: ${reasonOf(thrown)}`,
        right: ifDenied(thrown, right),
      });
    });
  if (Object.keys(headers).some(isMinioMetadata))
    lose("its header x-minio-meta-NAME is stored as x-amz-meta-x-minio-meta-NAME");
  const tags = await unlessRefused("tags", tagsOf(source, version, headers));
  if (tags) attributes[s3TagsAttribute] = tags;
  if (version.storageClass !== "STANDARD") attributes[s3ClassAttribute] = version.storageClass;
  if (!s3ClassPattern.test(version.storageClass))
    remarks.push(`of the class ${version.storageClass}, which S3 clients see as STANDARD`);
  if (headers["x-amz-server-side-encryption"]) attributes[s3EncryptionAttribute] = "AES256";
  // MinIO has no ACLs for objects.
  const grants = source.isMinio || version.extras ? undefined : await unlessRefused("acl", source.ask(version, "acl"));
  const acl = cannedAclOf(grants, lose);
  if (acl) attributes[s3AclAttribute] = acl;
  const redirect = headers["x-amz-website-redirect-location"];
  if (redirect) attributes[s3RedirectAttribute] = redirect;
  if (headers["x-amz-missing-meta"]) lose("it has metadata that the source cannot send as headers");
  const partsCount = partsCountOf(version);
  if (partsCount > 1 && !partSizes) remarks.push("without the sizes of the parts, which the source does not tell");
  if (partSizes && !partRunsOf(partSizes)) lose("the sizes of its parts change too often to be stored");
  const { lock = {}, hasEventHold = false } = (await unlessRefused("lock", locksOf(source, version, headers))) ?? {};
  if (hasEventHold)
    lose(
      "it has a legal hold here in place of an event hold; before you release it, set the retention that is to follow",
    );
  if (isRetainedTooLong(lock)) losses.push(longRetentionLoss);
  const [checksums, encryption] = [checksumsOf(headers, partsCount), encryptionOf(headers)];
  return { attributes, lock, hasEventHold, checksums, partSizes, encryption, losses, remarks, refused };
}

function encryptionOf(headers: Headers): WantedEncryption | undefined {
  const header = (suffix: string) => headers[`x-amz-server-side-encryption${suffix}`] || undefined;
  const algorithm = header("");
  if (algorithm === undefined) return undefined;
  if (algorithm === "AES256") return { kind: "s3" };
  return { kind: "kms", keyId: header("-aws-kms-key-id"), context: header("-context") };
}

async function tagsOf(source: SourceBucket, version: SourceVersion, headers: Headers): Promise<string> {
  const listed = source.hidden.has("tagging") ? undefined : version.extras?.tags;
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
