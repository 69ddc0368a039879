/** Stores an object under a new data key. Each attempt has another key, and so other ciphertext. */
import type { FileInfo, PutOptions } from "@quorumfs/client";
import { inlineBytesMax } from "@quorumfs/core";
import { bytesOf, type ContentFacts, factsOf } from "@quorumfs/platform";
import { factsOfBody, type RequestBody } from "../body/request-body.js";
import type { ObjectKey } from "../encryption/object-key.js";
import type { Call } from "../operations/call.js";
import { ownUploadOf } from "./own-upload.js";
import { storedVersion } from "./stored-file.js";

export interface Written {
  readonly file: FileInfo;
  readonly facts: ContentFacts;
}

interface EncryptedPut extends Pick<
  PutOptions,
  "lock" | "ifVersion" | "ifMatch" | "ifAbsent" | "requestId" | "mayHaveRun"
> {
  readonly key: ObjectKey;
  readonly body: Pick<RequestBody, "size" | "writeTo" | "check">;
  readonly attributes: FileInfo["attributes"];
}

export async function putEncrypted(
  call: Call,
  name: string,
  { key, body, attributes, ...options }: EncryptedPut,
): Promise<Written> {
  const { fs, context } = call;
  call.holdMemory("encryption", body.size);
  const { content, size, ciphertext } = key.encrypt({
    size: body.size,
    writeTo: async (sink) => {
      await body.writeTo(sink);
      await key.renew(context);
    },
  });
  const facts = (): ContentFacts => ({ ...factsOfBody(body.check()), etag: key.etagOf(body.check().md5) });
  // Given as bytes, small content takes the SDK one call, and none of the work of a transfer.
  const isSmall = size !== undefined && size <= inlineBytesMax;
  const { file } = await fs.put(name, isSmall ? await bytesOf(content) : content, {
    keepOnFailure: false,
    ...options,
    ciphertext,
    ...(!isSmall && { signal: call.signal, ...(size !== undefined && { size }) }),
    ownUpload: ownUploadOf(call, { attributes }, () => body.check().md5),
    attributes: ({ etag }) => ({ ...attributes, ...key.attributesOf(etag, facts(), body.check().size) }),
  });
  // An earlier attempt may have stored the version, and the ETag depends on its data key.
  const stored = call.isRetry ? await storedVersion(fs, file) : file;
  return { file: stored, facts: { ...facts(), etag: factsOf(stored).etag } };
}
