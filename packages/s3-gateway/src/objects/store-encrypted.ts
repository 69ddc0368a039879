/** Stores an object under a new data key. Each attempt has another key, and so other ciphertext. */
import type { FileInfo, PutOptions } from "@quorumfs/client";
import { type ContentFacts, factsOf } from "@quorumfs/platform";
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
  const { fs, signal, context } = call;
  call.holdMemory("encryption", body.size);
  const { content, ...encrypted } = key.encrypt({
    size: body.size,
    writeTo: async (sink) => {
      await body.writeTo(sink);
      await key.renew(context);
    },
  });
  const facts = (): ContentFacts => ({ ...factsOfBody(body.check()), etag: key.etagOf(body.check().md5) });
  const { file } = await fs.put(name, content, {
    keepOnFailure: false,
    ...options,
    ...encrypted,
    ownUpload: ownUploadOf(call, { attributes }, () => body.check().md5),
    signal,
    attributes: ({ etag }) => ({ ...attributes, ...key.attributesOf(etag, facts(), body.check().size) }),
  });
  // An earlier attempt may have stored the version, and the ETag depends on its data key.
  const stored = call.isRetry ? await storedVersion(fs, file) : file;
  return { file: stored, facts: { ...facts(), etag: factsOf(stored).etag } };
}
