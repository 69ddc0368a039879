/**
 * CopyObject. Clients use it to rename, chmod and touch, mostly by copying an object onto itself with new metadata. No
 * content is copied in that case, unless the storage class changes: a chunk keeps the class that it was written with.
 * An encrypted object gets a new envelope for its data key, and is rewritten only if the kind of its ETag changes.
 *
 * A copy to another name is left to the DataNodes, which share the bytes where they can. Content passes through the
 * gateway only if it has to be encrypted, decrypted, hashed or coded.
 */
import {
  attributeOfEnvelope,
  envelopeOf,
  hasEnvelope,
  inlineBytesMax,
  noop,
  s3EnvelopeAttribute,
  s3SealedAttribute,
  withExistingTags,
} from "@quorumfs/core";
import type { FileInfo, ReadResult } from "@quorumfs/client";
import {
  downloading,
  attributeOfFacts,
  type Checksum,
  type ChecksumAlgorithm,
  type ContentFacts,
  factsOf,
} from "@quorumfs/platform";
import { onFile, onVersionId } from "../auth/authorize.js";
import { bodyOfSource } from "../body/checked-body.js";
import { type ContentHashes, contentHashes } from "../body/content-hashes.js";
import { factsOfBody } from "../body/request-body.js";
import { encryptionHeader } from "../encryption/headers.js";
import { keyOfObject, ObjectKey } from "../encryption/object-key.js";
import { requestedKey, type WrappingKey } from "../encryption/requested.js";
import type { Answer } from "../http/answer.js";
import { isoSecondsOf } from "../http/adapters/http-date.js";
import { slowAnswer } from "../http/slow-answer.js";
import { text, xmlDocument } from "../http/xml.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { redirectHeader } from "../website/object-redirect.js";
import { replaceAttributes, retryOnConflict } from "./change-attributes.js";
import { checkReadConditions } from "./conditions.js";
import { copySourceOf, findSource, readSource, sourceHeaders, sourceKeyOf } from "./copy-source.js";
import { attributesOfHeaders } from "./metadata.js";
import { type Lock, lockOfRequest } from "./object-lock.js";
import { optionAttributes, optionHeaders } from "./object-options.js";
import { newVersionHeaders, type ObjectVersion } from "./object-version.js";
import { ownUploadOf } from "./own-upload.js";
import { storageClassOf, uploadIdFor } from "./storage-class.js";
import { putEncrypted, type Written } from "./store-encrypted.js";
import { requestedChecksum } from "./store-object.js";
import { tagsAttribute, tagsOf, tagsOfHeader, tagsToHeader } from "./tags.js";
import { checkWriteConditions, runConditional, type WriteOptions } from "./write-condition.js";

const sourceConditions = { prefix: "x-amz-copy-source-" };

export async function copyObject(call: Call): Promise<Answer> {
  await call.bucketInfo();
  const source = await copySourceOf(call);
  const replacesMetadata = isReplaceDirective(call, "x-amz-metadata-directive");
  const replacesTags = isReplaceDirective(call, "x-amz-tagging-directive");
  const algorithm = requestedChecksum(call.headers);
  // As in S3, a copy does not inherit the source's ACL, storage class or encryption.
  const options = await optionAttributes(call, call);
  const wrapping = requestedKey(call);
  const hasOption =
    (call.header("x-amz-storage-class") ?? call.header(encryptionHeader) ?? wrapping ?? sourceKeyOf(call)) !==
    undefined;
  const lock = await lockOfRequest(call);
  // A copy onto the same object is a new upload if it sets a lock, or restores a version by naming it as the source.
  const isInPlace = source.name === call.name && source.versionId === undefined && !lock.lock;
  const hasChange = replacesMetadata || replacesTags || algorithm || hasOption || call.header(redirectHeader);
  // Tools that restore a version also name `null` in a bucket without versions.
  if (isInPlace && !hasChange && !call.header("x-amz-copy-source")?.endsWith("?versionId=null")) {
    throw new S3Error(
      "InvalidRequest",
      "This copy request is illegal because it is trying to copy an object to itself without changing the object's " +
        "metadata, storage class, website redirect location or encryption attributes.",
    );
  }
  const attributesFrom = (file: FileInfo): Record<string, string> => {
    const tags = replacesTags ? tagsOfHeader(call.header("x-amz-tagging")) : tagsOf(file);
    const put = call.access.request({ tags: tagsToHeader(tags) || undefined });
    const readTags = onVersionId(
      { action: "s3:GetObjectTagging", bucket: source.bucket, path: source.path },
      source.versionId,
    );
    const withTags = [
      withExistingTags({ ...put, action: "s3:PutObjectTagging" }),
      ...(replacesTags ? [] : [onFile(readTags, file)]),
    ];
    for (const request of [put, ...(tags.length > 0 ? withTags : [])]) {
      if (call.access.decideNow(request).outcome !== "allowed") throw call.access.refuse(request);
    }
    const metadata = replacesMetadata ? attributesOfHeaders(call.headers) : withoutReserved(file);
    return { ...metadata, ...tagsAttribute(tags), ...options };
  };
  // Set by the callback below, for the response header that names the version that was copied.
  let sourceFile: Pick<FileInfo, "versionId"> = {};
  const checkSourceAndGetAttributes = (file: FileInfo): Record<string, string> => {
    call.access.checkTags(source, file);
    checkReadConditions(file, call.headers, sourceConditions);
    if (isInPlace) {
      checkWriteConditions(file, { ifMatch: call.header("if-match"), ifNoneMatch: call.header("if-none-match") });
    }
    sourceFile = file;
    return attributesFrom(file);
  };
  return slowAnswer(call, async () => {
    const copy = await (isInPlace
      ? copyInPlace(
          call,
          { source, algorithm, wrapping, storageClass: storageClassOf({ attributes: options }) },
          checkSourceAndGetAttributes,
        )
      : copyToOtherName(call, { source, algorithm, wrapping, ...lock }, checkSourceAndGetAttributes));
    return {
      headers: {
        // minio-js takes it from here, and not from the document.
        ETag: `"${copy.facts.etag}"`,
        ...newVersionHeaders(copy.file),
        ...sourceHeaders(sourceFile),
        ...optionHeaders(call, copy.file),
      },
      body: xmlDocument("CopyObjectResult", copyResult(copy)),
    };
  });
}

function copyResult({ file, facts: { etag, checksum } }: Written): string {
  return text("LastModified", isoSecondsOf(file.modifiedAt)) + text("ETag", `"${etag}"`) + checksumXml(checksum);
}

export function checksumXml(checksum: Checksum | undefined): string {
  return checksum ? text(`Checksum${checksum.algorithm}`, checksum.value) + text("ChecksumType", checksum.type) : "";
}

/** Whether the client requests a checksum that the object lacks. */
function lacksChecksum(file: FileInfo, algorithm: ChecksumAlgorithm | undefined): algorithm is ChecksumAlgorithm {
  const checksum = algorithm && factsOf(file).checksum;
  return algorithm !== undefined && (checksum?.algorithm !== algorithm || checksum.type !== "FULL_OBJECT");
}

function hashesForMissingChecksum(file: FileInfo, algorithm: ChecksumAlgorithm | undefined): ContentHashes | undefined {
  if (!lacksChecksum(file, algorithm)) return undefined;
  return contentHashes({ checksum: algorithm, sha256: algorithm === "SHA256" });
}

/** @param hashes must have processed all of the content */
function withChecksum(facts: ContentFacts, hashes: ContentHashes | undefined): ContentFacts {
  const checksum = hashes?.digest().checksum;
  return checksum ? { ...facts, checksum: { ...checksum, type: "FULL_OBJECT" }, partSums: undefined } : facts;
}

/** Reading by name is safe: if the object has been replaced meanwhile, the conditional write that follows fails. */
async function factsInPlace(
  { fs, name, signal }: Call,
  file: FileInfo,
  algorithm: ChecksumAlgorithm | undefined,
): Promise<ContentFacts> {
  const hashes = hashesForMissingChecksum(file, algorithm);
  if (hashes) await downloading(await fs.read(name, { signal }), (content) => hashes.through(content).writeTo(noop));
  return withChecksum({ ...factsOf(file), upload: undefined }, hashes);
}

interface Copy {
  readonly source: ObjectVersion;
  readonly algorithm: ChecksumAlgorithm | undefined;
  readonly wrapping: WrappingKey | undefined;
  readonly lock?: Lock;
}

/** Computes the copy's attributes from the source. May throw to reject the copy. */
type AttributesFrom = (file: FileInfo) => Record<string, string>;

/** Rewrites the content only if it must. Either write is conditional on the version that was read. */
function copyInPlace(
  call: Call,
  { storageClass, ...copy }: Copy & { readonly storageClass: string },
  attributesFrom: AttributesFrom,
): Promise<Written> {
  return retryOnConflict(async () => {
    const { file } = await call.fs.stat(call.name, { signal: call.signal });
    const { wrapping, algorithm } = copy;
    if (storageClassOf(file) !== storageClass || !keepsStoredBytes(file, copy))
      return putCopy(call, copy, attributesFrom, { ifVersion: file.version });
    const attributes = attributesFrom(file);
    const key = await keyOfObject(call, file, sourceKeyOf(call));
    const rewrapped = key &&
      wrapping && {
        ...attributeOfEnvelope((await ObjectKey.wrap(call, wrapping, key.dataKey)).envelope),
        [s3SealedAttribute]: file.attributes[s3SealedAttribute] ?? "",
      };
    const facts = await factsInPlace(call, file, algorithm);
    const shown = key?.factsOf(file) ?? facts;
    const copied = await replaceAttributes(call, file, { ...attributes, ...rewrapped }, facts);
    return { file: copied, facts: shown };
  });
}

function keepsStoredBytes(file: FileInfo, { wrapping, algorithm }: Copy): boolean {
  if (!hasEnvelope(file)) return !wrapping;
  return wrapping !== undefined && !algorithm && (wrapping.kind === "s3") === (envelopeOf(file)?.kind === "s3");
}

function copyToOtherName(call: Call, copy: Copy, attributesFrom: AttributesFrom): Promise<Written> {
  const { name, headers } = call;
  return runConditional(call, {
    name,
    ifMatch: headers["if-match"],
    ifNoneMatch: headers["if-none-match"],
    mutation: call.mutation(),
    isRepeatable: true,
    run: (writeOptions) => putCopy(call, copy, attributesFrom, writeOptions),
  });
}

async function putCopy(
  call: Call,
  copy: Copy,
  attributesFrom: AttributesFrom,
  writeOptions: Partial<WriteOptions>,
): Promise<Written> {
  const [found, { store }] = [await findSource(call, copy.source), await call.bucketInfo()];
  const { file } = found;
  // A gateway can write shards at once, where the DataNodes would write whole copies first.
  const mayCode = store !== undefined && file.size > inlineBytesMax;
  return mayCode || !keepsStoredBytes(file, copy) || lacksChecksum(file, copy.algorithm)
    ? streamCopy(call, copy, attributesFrom, writeOptions)
    : copyStored(call, { ...copy, found }, attributesFrom, writeOptions);
}

async function copyStored(
  call: Call,
  { source, found, wrapping, lock }: Copy & { readonly found: ReadResult },
  attributesFrom: AttributesFrom,
  writeOptions: Partial<WriteOptions>,
): Promise<Written> {
  const { file } = found;
  const key = await keyOfObject(call, file, sourceKeyOf(call));
  const facts = { ...factsOf(file), upload: undefined };
  // Before anything is written, since it proves that the data key fits.
  const shown = key?.factsOf(file) ?? facts;
  const attributes = attributesFrom(file);
  const rewrapped =
    key && wrapping && attributeOfEnvelope((await ObjectKey.wrap(call, wrapping, key.dataKey)).envelope);
  const result = await call.fs.copy(found, call.name, {
    ...writeOptions,
    ...(lock && { lock }),
    ...idsOfCopy(call, { source, file, attributes }),
    signal: call.signal,
    envelope: rewrapped?.[s3EnvelopeAttribute],
    attributes: { ...attributes, ...attributeOfFacts(file.etag, facts) },
  });
  // Describe the copy itself: if an earlier attempt made it, the object may have been replaced since.
  return { file: { ...result.file, attributes: { ...attributes, ...rewrapped } }, facts: shown };
}

/** If the source changed since an earlier attempt, this is a different copy. */
function requestIdOfCopy(call: Call, { name, versionId }: ObjectVersion, { version }: FileInfo): string {
  return call.mutation(name, versionId, version).requestId;
}

function idsOfCopy(call: Call, copy: { source: ObjectVersion; file: FileInfo; attributes: FileInfo["attributes"] }) {
  return {
    requestId: uploadIdFor(copy, requestIdOfCopy(call, copy.source, copy.file)),
    ownUpload: call.invocationId === undefined ? undefined : ownUploadOf(call, copy),
  };
}

async function streamCopy(
  call: Call,
  { source, algorithm, wrapping, lock }: Copy,
  attributesFrom: AttributesFrom,
  writeOptions: Partial<WriteOptions>,
): Promise<Written> {
  const { name, fs, signal } = call;
  const { download, facts: sourceFacts } = await readSource(call, source);
  const { file, length } = download;
  return downloading(download, async (content) => {
    const attributes = attributesFrom(file);
    const hashedBody = () =>
      bodyOfSource(content, { size: length, checksum: algorithm ?? sourceFacts.checksum?.algorithm });
    if (wrapping) {
      const key = await ObjectKey.wrap(call, wrapping);
      return await putEncrypted(call, name, {
        ...writeOptions,
        ...(lock && { lock }),
        key,
        body: hashedBody(),
        attributes,
        requestId: requestIdOfCopy(call, source, file),
      });
    }
    // The S3 facts of a source that is not encrypted carry over, even if the cluster's hash of the copy differs.
    const decrypted = hasEnvelope(file) ? hashedBody() : undefined;
    const hashes = decrypted ? undefined : hashesForMissingChecksum(file, algorithm);
    const facts = () =>
      decrypted ? factsOfBody(decrypted.check()) : withChecksum({ ...sourceFacts, upload: undefined }, hashes);
    const result = await fs.put(name, decrypted ?? hashes?.through(content) ?? content, {
      ...writeOptions,
      ...(lock && { lock }),
      ...idsOfCopy(call, { source, file, attributes }),
      size: length,
      keepOnFailure: false,
      signal,
      attributes: ({ etag }) => ({ ...attributes, ...attributeOfFacts(etag, facts()) }),
    });
    // Describe the copy itself: if an earlier attempt made it, the object may have been replaced since.
    return { file: { ...result.file, attributes }, facts: facts() };
  });
}

/** @returns true for `REPLACE` */
function isReplaceDirective(call: Call, name: string): boolean {
  const value = call.header(name) ?? "COPY";
  if (value === "REPLACE" || value === "COPY") return value === "REPLACE";
  throw new S3Error("InvalidArgument", `Unknown ${name}: use COPY or REPLACE`);
}

/** Drops all of the gateway's own attributes: ETag, checksum, part sizes, tags, ACL, storage class and encryption. */
function withoutReserved({ attributes }: FileInfo): Record<string, string> {
  return Object.fromEntries(Object.entries(attributes).filter(([name]) => !name.startsWith("s3:")));
}
