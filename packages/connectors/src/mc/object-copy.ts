/**
 * What `mc cp` and `mc mirror` carry from one bucket to another: the current content, its metadata, its tags and its
 * encryption. As with S3's CopyObject, the copy gets the ACL and the locks of its new place.
 */
import { isDeepStrictEqual } from "node:util";
import {
  assert,
  type ByteSource,
  type CopyPart,
  type LossVerdict,
  parseS3Tags,
  QuorumError,
  s3TagsAttribute,
} from "@quorumfs/core";
import { copiedAttribute, decodeWords, followSource, metaPrefix, standardHeaderSet } from "@quorumfs/platform";
import { sourceOfBody } from "../s3/content.js";
import type { S3Headers } from "../s3/s3-client.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import { checkTags, taggingHeader } from "../s3/s3-tags.js";
import { unlessDenied } from "../unless-missing.js";
import type { Invocation } from "./command.js";
import type { Remote } from "./remote.js";

const encryptionHeader = "x-amz-server-side-encryption";
const keyHeader = `${encryptionHeader}-aws-kms-key-id`;
const tagCountHeader = "x-amz-tagging-count";
const redirectHeader = "x-amz-website-redirect-location";
/** See `copiedAttribute`. */
const noteHeader = `${metaPrefix}quorumfs-copied`;

export interface RemoteObject {
  readonly remote: Remote;
  readonly key: string;
}

export interface ObjectCopy {
  readonly from: RemoteObject;
  readonly to: RemoteObject;
  readonly size: number;
  /** The headers of the copy, given the metadata of its source. */
  readonly headersOf: (ofSource: S3Headers) => S3Headers;
  /** Set by `mirror`: the tags that the target has with this content, if any, and their note. */
  readonly mirrored?: Tagging | undefined;
}

/** Has `s3TagsAttribute` and `copiedAttribute`. */
type Tagging = Readonly<Record<string, string | undefined>>;

/** The tags, for the sake of a Deny, and the encryption. */
type Protection = Extract<CopyPart, "denials" | "encryption">;

type Answered = Readonly<Record<string, string | undefined>>;

/** A refusal does not say which header it is about, so each attempt goes without other ones. */
const attempts: readonly (readonly Protection[])[] = [[], ["denials"], ["encryption"], ["denials", "encryption"]];

const refusalTexts: Readonly<Record<Protection, string>> = {
  denials: "a Deny may test its tags, and the target refuses it with them",
  encryption: "it is encrypted, and the target refuses to encrypt it",
};

const ignoredText = "it is encrypted, and the target does not encrypt it";

/** @returns false if the object was left out */
export async function copyObject(job: ObjectCopy, { judgement }: Invocation): Promise<boolean> {
  const { from, to, size, mirrored } = job;
  const subject = `\`${from.remote.nameOf(from.key)}\``;
  const lose = (part: CopyPart, message: string): LossVerdict => judgement.lose({ part, subject, message });
  const isAllowed = (part: Protection): boolean =>
    judgement.verdictOn(part) === "allowed" && !(part === "denials" && mirrored?.[s3TagsAttribute]);
  let present: readonly Protection[] = [];
  let refusal: QuorumError | undefined;
  for (const without of attempts) {
    if (!without.every((part) => present.includes(part) && isAllowed(part))) continue;
    // A refusal uses up the download.
    const { body, headers, discard } = await from.remote.connection.open({ method: "GET", key: from.key });
    try {
      const ofSource = await tagsOf(from, headers[tagCountHeader]);
      const unread = "a Deny may test its tags; this key needs s3:GetObjectTagging";
      if (ofSource === undefined && lose("denials", unread) === "left out") return false;
      const { [s3TagsAttribute]: tags, [copiedAttribute]: note } = mirrored
        ? follow(from, ofSource, mirrored).attributes
        : { [s3TagsAttribute]: ofSource };
      const protections: Record<Protection, S3Headers> = {
        denials: { ...(tags && { [taggingHeader]: tags }), ...(note && { [noteHeader]: note }) },
        encryption: await encryptionFor(job, headers),
      };
      present = (["denials", "encryption"] as const).filter((part) => Object.keys(protections[part]).length > 0);
      const kept = present
        .filter((part) => !without.includes(part))
        .flatMap((part) => Object.entries(protections[part]));
      const all = job.headersOf({ ...metadataOf(headers), ...Object.fromEntries(kept) });
      const kind = isAllowed("encryption") ? undefined : all[encryptionHeader];
      if (kind && (await wouldReplaceByPlaintext(to, kind)) && lose("encryption", ignoredText) === "left out")
        return false;
      refusal = await uploadOrRefusal(to, { content: sourceOfBody(body), headers: all, size });
      if (refusal) continue;
      for (const part of without) lose(part, refusalTexts[part]);
      return await checkCopy(to, { tags: all[taggingHeader], encryption: all[encryptionHeader] }, lose);
    } finally {
      discard();
    }
  }
  assert(refusal !== undefined, "the first attempt is always made");
  // Tags usually fail for want of a right, and encryption for want of a key.
  const suspects = present.filter((part) => judgement.verdictOn(part) !== "allowed");
  const suspect = suspects.at(refusal.code === "permission_denied" ? 0 : -1);
  if (suspect === undefined) throw refusal;
  lose(suspect, `${refusalTexts[suspect]}: ${refusal.message}`);
  return false;
}

/** @param tags undefined if the key may not read them; those of the copy then stay as they are */
function follow({ remote, key }: RemoteObject, tags: string | undefined, copy: Tagging) {
  if (tags === undefined) return { attributes: copy, withheld: [] };
  return followSource(`${remote.bucket}/${key}`, { source: { [s3TagsAttribute]: tags }, copy });
}

/**
 * Compares an object with a copy that has its content, and lists what the copy may lack and cannot get.
 *
 * @returns the tags of the copy if it is to be written again, for the metadata, tags or encryption of its source
 */
export async function tagsIfOutdated(
  { from, to, headersOf }: ObjectCopy,
  { judgement }: Invocation,
): Promise<Tagging | undefined> {
  const [source, copy] = await Promise.all([describe(from), describe(to)]);
  const subject = `\`${to.remote.nameOf(to.key)}\``;
  const lose = (part: CopyPart, message: string) => void judgement.lose({ part, subject, message, isWritten: true });
  const matters = (part: CopyPart): boolean => judgement.verdictOn(part) !== "allowed";
  if (source?.tags === undefined || (copy?.tags === undefined && source.tags !== ""))
    lose("denials", "its tags were not compared; this key needs s3:GetObject and s3:GetObjectTagging");
  if (source?.isEncrypted && !copy) lose("encryption", "its encryption was not compared; this key needs s3:GetObject");
  // A key that may only write and list sees nothing of the copy but its ETag.
  if (!source || !copy) return undefined;
  const present = { [s3TagsAttribute]: copy.tags, [copiedAttribute]: copy.note };
  const { attributes, withheld } = follow(from, copy.tags === undefined ? undefined : source.tags, present);
  if (withheld.length > 0)
    lose("tags", "it keeps its own tags, which the store may have dropped, or its owner changed to hide it");
  const isSame = isDeepStrictEqual(decoded(headersOf(source.metadata)), decoded(copy.metadata));
  const lacks = { encryption: source.isEncrypted && !copy.isEncrypted, metadata: !isSame };
  const parts = (["encryption", "metadata"] as const).filter((part) => lacks[part] && matters(part));
  const [wanted, had] = [attributes, present].map((one) => new Map(parseS3Tags(one[s3TagsAttribute] ?? "")));
  const needsTags = !isDeepStrictEqual(wanted, had) && (matters("denials") || matters("tags"));
  if (copy.tags !== undefined) return parts.length > 0 || needsTags ? present : undefined;
  for (const part of parts)
    lose(part, `it keeps its ${part}, since a new copy would lose tags that this key may not read`);
  return undefined;
}

async function describe(object: RemoteObject) {
  const head = await unlessDenied(object.remote.connection.open({ method: "HEAD", key: object.key }));
  if (!head) return undefined;
  const { headers, discard } = head;
  discard();
  const tags = await tagsOf(object, headers[tagCountHeader]);
  return { metadata: metadataOf(headers), isEncrypted: encryptionHeader in headers, tags, note: headers[noteHeader] };
}

/** Stores return text beyond ASCII either as it is or as RFC 2047. */
function decoded(headers: S3Headers): Map<string, string> {
  const metadata = Object.entries(headers).filter(([name]) => isMetadata(name));
  return new Map(metadata.map(([name, value]) => [name, decodeWords(value)]));
}

function isMetadata(name: string): boolean {
  if (name === noteHeader) return false;
  return standardHeaderSet.has(name) || name.startsWith(metaPrefix) || name === redirectHeader;
}

/** @returns undefined if the object has tags, or may have, and the key cannot read them */
async function tagsOf({ remote, key }: RemoteObject, count: string | undefined): Promise<string | undefined> {
  // MinIO and QuorumFS tell every reader how many tags there are. Amazon S3 tells only those who may read them.
  if (!count && (await remote.isLikeMinio())) return "";
  return unlessDenied(remote.objects.tags(key).then((tags) => tags ?? ""));
}

function metadataOf(headers: Answered): S3Headers {
  const kept = Object.entries(headers)
    .filter(([name]) => isMetadata(name))
    .map(([name, value = ""]) => [name, Buffer.from(value, "latin1").toString()] as const);
  return Object.fromEntries(kept);
}

/** The default of the target's bucket comes first. The name of a key means something only on its own server. */
async function encryptionFor({ from, to }: ObjectCopy, headers: Answered): Promise<S3Headers> {
  const { [encryptionHeader]: kind, [keyHeader]: key } = headers;
  if (kind === undefined || (await to.remote.hasDefaultEncryption())) return {};
  const isSameServer = new URL(from.remote.alias.url).origin === new URL(to.remote.alias.url).origin;
  return { [encryptionHeader]: kind, ...(isSameServer && key !== undefined && { [keyHeader]: key }) };
}

/** @returns the error if the target has refused the request for what it asks */
async function uploadOrRefusal(
  { remote, key }: RemoteObject,
  { content, headers, size }: { readonly content: ByteSource; readonly headers: S3Headers; readonly size: number },
): Promise<QuorumError | undefined> {
  try {
    await remote.upload(key, content, headers, size);
    return undefined;
  } catch (thrown) {
    const refusal = S3Refusal.of(thrown);
    if (!refusal || refusal.isFull || refusal.isOfToken || ![400, 403, 501].includes(refusal.status)) throw thrown;
    return QuorumError.from(thrown);
  }
}

/** {@link checkCopy} would delete the new object, and the old one would be gone too. So the store is tried first. */
async function wouldReplaceByPlaintext({ remote, key }: RemoteObject, kind: string): Promise<boolean> {
  const isPlain = (await unlessDenied(remote.objects.head(key)))?.header(encryptionHeader) === "";
  return isPlain && !(await remote.probeBeside(key).keepsHeader(encryptionHeader, kind));
}

/** Some stores accept these headers and ignore them. @returns false if the copy had to be removed again */
async function checkCopy(
  { remote: { objects }, key }: RemoteObject,
  sent: Readonly<Record<"tags" | "encryption", string | undefined>>,
  lose: (part: CopyPart, message: string) => LossVerdict,
): Promise<boolean> {
  const isPlain = sent.encryption && (await unlessDenied(objects.head(key)))?.header(encryptionHeader) === "";
  if (isPlain && lose("encryption", ignoredText) === "left out") {
    await objects.delete(key);
    return false;
  }
  if (sent.tags && ["untagged", "lacking"].includes(await checkTags(objects, key, sent.tags)))
    lose("tags", "its copy lacks the tags, which the target does not keep");
  return true;
}
