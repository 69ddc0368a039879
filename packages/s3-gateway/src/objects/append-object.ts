/**
 * PutObject with `x-amz-write-offset-bytes`: adds to the end of an object, on condition that the offset is its size. Of
 * several writers at one offset, at most one succeeds.
 */
import { crc32 } from "node:zlib";
import { attributesAfter, hasEnvelope, inlineBytesMax, s3EncryptionAttribute } from "@quorumfs/core";
import type { ByteSource, FileInfo, PutResult } from "@quorumfs/client";
import { attributeOfFacts, factsOf } from "@quorumfs/platform";
import { factsOfBody, type RequestBody } from "../body/request-body.js";
import { requestedKey } from "../encryption/requested.js";
import type { Answer, AnswerHeaders } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { checksumHeaders } from "./object-headers.js";
import { lockOfRequest } from "./object-lock.js";
import { newVersionHeaders } from "./object-version.js";
import { ownUploadOf } from "./own-upload.js";
import { uploadIdFor } from "./storage-class.js";
import { attributesOfRequest, requestedChecksum } from "./store-object.js";
import { currentFile } from "./stored-file.js";
import { isConditionFailure, onlyIfAlreadyApplied, runConditional, type WriteOptions } from "./write-condition.js";

/** @throws S3Error `InvalidWriteOffset`, `NoSuchKey`, and those of any PutObject: nothing was appended then */
export async function appendObject(call: Call, offsetText: string): Promise<Answer> {
  if (!/^\d{1,15}$/.test(offsetText)) {
    throw new S3Error("InvalidArgument", "x-amz-write-offset-bytes must be a number of bytes.");
  }
  const offset = Number(offsetText);
  const { name, fs, headers, signal } = call;
  const attributes = await attributesOfRequest(call);
  if (requestedKey(call)) throw encryptedAppendError();
  if ((await lockOfRequest(call)).lock) {
    throw new S3Error("NotImplemented", "An append cannot set a retention or a legal hold; set them afterwards.");
  }
  const body = call.openBody({ isRequired: true, checksum: requestedChecksum(headers) });
  const inlineContent = (body.size ?? Infinity) <= inlineBytesMax ? await body.readAll(inlineBytesMax) : undefined;
  if (inlineContent) body.check();
  const content = inlineContent ?? verifiedContent(body);
  // The arguments go into the request id, so that different appends with one invocation id are not taken for retries.
  const { requestId, mayHaveRun } = call.mutation(offset, inlineContent ? crc32(inlineContent) : body.size);
  // The appended bytes use the object's storage class. Only buckets that define classes need the lookup.
  const hasClasses = Object.keys((await call.bucketInfo()).store?.classes ?? {}).length > 0;
  const object = (hasClasses && offset > 0 ? await currentFile(fs, name) : undefined) ?? { attributes };
  // Unless the attempt has its own upload, the request id names the chunks too, and so must encode the storage class.
  const mutation = { requestId: uploadIdFor(object, requestId), mayHaveRun };
  const ownUpload = call.invocationId === undefined ? undefined : ownUploadOf(call, object);
  let isRetry = false;
  // This put writes nothing, because its condition never holds. It succeeds only if an earlier attempt with the same
  // request id has taken effect, and then returns that attempt's result.
  const findEarlierAttempt = (): Promise<PutResult> => {
    isRetry = true;
    return fs.put(name, "", { ...mutation, ...onlyIfAlreadyApplied });
  };
  const run = async (writeOptions: WriteOptions, base: FileInfo | undefined): Promise<PutResult> => {
    if (writeOptions.ifAbsent) {
      // There is no object yet, so create it. Its S3 ETag and checksum (the "facts") are stored in an attribute.
      const withFacts = ({ etag }: { etag: string }) => ({
        ...attributes,
        ...attributeOfFacts(etag, factsOfBody(body.check())),
      });
      return fs.put(name, content, { ...writeOptions, ownUpload, signal, attributes: withFacts });
    }
    // `runConditional` passes no version if the client is retrying and the conditions do not hold.
    if (!base || writeOptions.ifVersion === undefined) return findEarlierAttempt();
    if (hasEnvelope(base)) throw encryptedAppendError();
    checkUnchanged(attributesAfter("append", attributes), base);
    try {
      return await fs.append(name, content, {
        ifVersion: base.version,
        requestId: writeOptions.requestId,
        ownUpload,
        signal,
      });
    } catch (thrown) {
      // The conflicting writer may be an earlier attempt of this same request.
      if (isConditionFailure(thrown) && mutation.mayHaveRun) return findEarlierAttempt();
      throw thrown;
    }
  };
  const conditions = { ifMatch: headers["if-match"], ifNoneMatch: headers["if-none-match"], ifEndsAt: offset };
  const { file } = await runConditional(call, { name, ...conditions, mutation, isRepeatable: false, run });
  if (isRetry) return retryAnswer(call, file.version);
  const { checksum } = factsOfBody(body.check());
  // The checksum is that of the added bytes, so it has no type.
  const sumHeaders = { ...checksumHeaders(checksum), "x-amz-checksum-type": undefined };
  return { status: 200, headers: { ...appendHeaders(file), ...sumHeaders } };
}

function encryptedAppendError(): S3Error {
  return new S3Error("NotImplemented", "An object that is encrypted with a key of its own cannot be appended to.");
}

/** If the content does not match what the client declared, this throws before its end, so that nothing is committed. */
function verifiedContent(body: RequestBody): ByteSource {
  return { writeTo: (sink) => body.writeTo(sink).then(() => void body.check()) };
}

/**
 * An append keeps the attributes of the object. SDKs send a Content-Type of their own with every body, and the
 * bucket may have been given default encryption after the object was created.
 */
function checkUnchanged(requestedAttributes: Readonly<Record<string, string>>, { attributes }: FileInfo): void {
  const ignored = ["content-type", s3EncryptionAttribute];
  if (
    Object.entries(requestedAttributes).every(([name, value]) => ignored.includes(name) || attributes[name] === value)
  )
    return;
  throw new S3Error("InvalidRequest", "An append cannot change the metadata, tags, ACL or storage class of an object.");
}

/** The first attempt's ETag can only be read from the object, and only until it changes again. */
async function retryAnswer({ fs, name }: Call, version: number): Promise<Answer> {
  const file = await currentFile(fs, name);
  return { status: 200, headers: file?.version === version ? appendHeaders(file) : {} };
}

function appendHeaders(file: FileInfo): AnswerHeaders {
  return { ETag: `"${factsOf(file).etag}"`, "x-amz-object-size": file.size, ...newVersionHeaders(file) };
}
