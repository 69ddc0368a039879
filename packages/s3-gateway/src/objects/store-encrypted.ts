/**
 * Stores an object under a new data key. Each attempt has another key and other ciphertext, so attempts cannot share a
 * request id as those of other writes do. The object notes that id instead, and a retry looks for it there.
 */
import type { FileInfo, PutOptions } from "@quorumfs/client";
import { hasEnvelope } from "@quorumfs/core";
import { type ContentFacts, factsOf } from "@quorumfs/platform";
import { factsOfBody, type RequestBody } from "../body/request-body.js";
import type { ObjectKey } from "../encryption/object-key.js";
import type { Call, RepeatableMutation } from "../operations/call.js";
import { uploadIdFor } from "./storage-class.js";
import { currentFile } from "./stored-file.js";

export interface Written {
  readonly file: FileInfo;
  readonly facts: ContentFacts;
}

interface EncryptedPut extends Pick<PutOptions, "lock" | "ifVersion" | "ifMatch" | "ifAbsent"> {
  readonly key: ObjectKey;
  readonly body: Pick<RequestBody, "size" | "writeTo" | "check">;
  readonly attributes: FileInfo["attributes"];
  /** The id that all attempts share. It must not depend on the content. */
  readonly requestId?: string;
}

export async function putEncrypted(
  { fs, signal, context }: Call,
  name: string,
  { key, body, attributes, requestId: upload, ...options }: EncryptedPut,
): Promise<Written> {
  const { content, ...encrypted } = key.encrypt({
    size: body.size,
    writeTo: async (sink) => {
      await body.writeTo(sink);
      await key.renew(context);
    },
  });
  const facts = (): ContentFacts => ({ ...factsOfBody(body.check()), etag: key.etagOf(body.check().md5), upload });
  const { file } = await fs.put(name, content, {
    keepOnFailure: false,
    ...options,
    ...encrypted,
    requestId: uploadIdFor({ attributes }, Buffer.from(context.random.bytes(16)).toString("hex")),
    mayHaveRun: false,
    signal,
    attributes: ({ etag }) => ({ ...attributes, ...key.attributesOf(etag, facts(), body.check().size) }),
  });
  return { file, facts: facts() };
}

/** @returns the current version, if an earlier attempt of this request has stored it with {@link putEncrypted} */
export async function findEncryptedAttempt(
  { fs }: Call,
  name: string,
  { requestId, mayHaveRun }: RepeatableMutation,
): Promise<FileInfo | undefined> {
  const file = mayHaveRun ? await currentFile(fs, name) : undefined;
  return file && hasEnvelope(file) && factsOf(file).upload === requestId ? file : undefined;
}
