/** Stores an uploaded object, whichever way the client sends it. */
import { crc32 } from "node:zlib";
import type { ByteSink, FileInfo } from "@quorumfs/client";
import { inlineBytesMax } from "@quorumfs/core";
import { attributeOfFacts, type ChecksumAlgorithm, type ContentFacts } from "@quorumfs/platform";
import { factsOfHeaders } from "../auth/authorize.js";
import { algorithmOf } from "../body/claimed-digests.js";
import { factsOfBody, type RequestBody } from "../body/request-body.js";
import { ObjectKey } from "../encryption/object-key.js";
import { requestedKey, type WrappingKey } from "../encryption/requested.js";
import type { AnswerHeaders } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import type { Call, RepeatableMutation } from "../operations/call.js";
import { attributesOfHeaders } from "./metadata.js";
import { type Lock, lockOfRequest } from "./object-lock.js";
import { optionAttributes, optionHeaders } from "./object-options.js";
import { newVersionHeaders } from "./object-version.js";
import { ownUploadOf } from "./own-upload.js";
import { uploadIdFor } from "./storage-class.js";
import { putEncrypted, type Written } from "./store-encrypted.js";
import { tagsAttribute, tagsOfHeader } from "./tags.js";
import { runConditional } from "./write-condition.js";

export interface ObjectToStore {
  readonly key: string;
  /** The headers that carry the object's metadata. */
  readonly headers: RequestHead["headers"];
  /** Called only after the rest of the request has been validated. */
  readonly openBody: (options: { readonly isSha256Given: boolean }) => RequestBody;
  /** Needed if the request stores several objects. */
  readonly mutation?: RepeatableMutation;
}

export interface StoredObject extends ContentFacts {
  readonly file: FileInfo;
  /** Response headers that name the version, its storage class and its encryption. */
  readonly headers: AnswerHeaders;
}

/** @throws S3Error `PreconditionFailed`, `BadDigest` and the like: nothing was stored then */
export async function storeObject(call: Call, object: ObjectToStore): Promise<StoredObject> {
  const { key, headers, openBody } = object;
  const attributes = await attributesOfRequest(call, object);
  const lock = await lockOfRequest(call, object);
  const name = `${call.bucket}/${key}`;
  const wrapping = requestedKey(call, headers);
  if (wrapping) {
    const { file, facts } = await storeEncrypted(call, object, { wrapping, attributes, ...lock });
    return { file, headers: { ...newVersionHeaders(file), ...optionHeaders(call, file, headers) }, ...facts };
  }
  // The SDK computes the SHA-256 while it stores the content, so the body need not compute it too.
  const body = openBody({ isSha256Given: true });
  const { size } = body;
  const isSmall = size !== undefined && size <= inlineBytesMax;
  const inlineContent = isSmall ? await body.readAll(inlineBytesMax) : undefined;
  // Different content must not share a request id, so small content adds its checksum to the id. Chunked content
  // adds its hash when it has been read.
  const { requestId, mayHaveRun } = object.mutation ?? call.mutation(key, inlineContent ? crc32(inlineContent) : size);
  // Unless the attempt has its own upload, the request id names the chunks too, and so must encode the storage class.
  const mutation = { requestId: uploadIdFor({ attributes }, requestId), mayHaveRun };
  let facts: ContentFacts | undefined;
  let hash = "";
  const ownUpload =
    isSmall || call.invocationId === undefined ? undefined : ownUploadOf(call, { attributes }, () => hash);
  const { file } = await runConditional(call, {
    name,
    ifMatch: headers["if-match"],
    ifNoneMatch: headers["if-none-match"],
    mutation,
    isRepeatable: isSmall,
    run: (writeOptions) =>
      call.fs.put(name, inlineContent ?? body, {
        ...writeOptions,
        ...lock,
        keepOnFailure: false,
        ownUpload,
        ...(!isSmall && { signal: call.signal, ...(size !== undefined && { size }) }),
        // The last chance to reject the content before the vote.
        attributes: ({ etag }) => {
          hash = etag;
          facts = factsOfBody(body.check(etag));
          return { ...attributes, ...attributeOfFacts(etag, facts) };
        },
      }),
  });
  const responseHeaders = { ...newVersionHeaders(file), ...optionHeaders(call, { attributes }) };
  return { file, headers: responseHeaders, ...(facts ?? factsOfBody(body.check())) };
}

async function storeEncrypted(
  call: Call,
  object: ObjectToStore,
  { wrapping, ...options }: { wrapping: WrappingKey; attributes: FileInfo["attributes"]; lock?: Lock },
): Promise<Written> {
  const { headers } = object;
  const name = `${call.bucket}/${object.key}`;
  const mutation = object.mutation ?? call.mutation(object.key);
  const key = await ObjectKey.wrap(call, wrapping);
  const body = object.openBody({ isSha256Given: false });
  const content = (body.size ?? Infinity) <= inlineBytesMax ? await body.readAll(inlineBytesMax) : undefined;
  const repeatable = content && {
    size: content.length,
    check: () => body.check(),
    writeTo: async (sink: ByteSink) => sink(content),
  };
  return runConditional(call, {
    name,
    ifMatch: headers["if-match"],
    ifNoneMatch: headers["if-none-match"],
    mutation,
    isRepeatable: repeatable !== undefined,
    run: (writeOptions) => putEncrypted(call, name, { key, body: repeatable ?? body, ...writeOptions, ...options }),
  });
}

/**
 * Metadata, tags and options.
 * @throws S3Error `MetadataTooLarge`, `InvalidTag`, and the same errors as {@link optionAttributes}
 */
export async function attributesOfRequest(
  call: Call,
  object: Pick<ObjectToStore, "key" | "headers"> = call,
): Promise<Record<string, string>> {
  const { key, headers } = object;
  const tagList = tagsOfHeader(headers["x-amz-tagging"]);
  if (tagList.length > 0) {
    await call.access.require({
      action: "s3:PutObjectTagging",
      bucket: call.bucket,
      path: key,
      facts: factsOfHeaders(headers),
      existing: { tags: "" },
    });
  }
  const tags = tagsAttribute(tagList);
  return { ...attributesOfHeaders(headers), ...tags, ...(await optionAttributes(call, object)) };
}

/** The checksum to store with the object, even if the client sends none. @throws S3Error `InvalidRequest` */
export function requestedChecksum(headers: RequestHead["headers"]): ChecksumAlgorithm | undefined {
  const name = headers["x-amz-checksum-algorithm"] ?? headers["x-amz-sdk-checksum-algorithm"];
  return name === undefined ? undefined : algorithmOf(name);
}
