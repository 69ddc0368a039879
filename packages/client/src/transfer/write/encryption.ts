/** Encrypts new content in the gateways' format, and hands the ciphertext to an ordinary put. */
import { createHash } from "node:crypto";
import { QuorumError, type Random, s3EnvelopeAttribute, s3FactsAttribute, withPlaintextSize } from "@quorumfs/core";
import {
  ciphertextSizeOf,
  type EncryptedPart,
  PartEncryption,
  partsKeyOf,
  plaintextBytesIn,
  sealedAttributeOf,
} from "@quorumfs/platform";
import type { FoundFile } from "../../files/file-calls.js";
import type { FileKey } from "../../keys/data-keys.js";
import type { ByteSink, ByteSource, FileContent, FileInfo, PutResult } from "../../model/file.js";
import type { TransferProgress } from "../../options.js";
import type { TransferContext } from "../context.js";
import type { Lifetime } from "../lifetime.js";
import { readStored } from "../read/get.js";
import { Content } from "./content.js";
import { type CheckedPutOptions, putContent } from "./put.js";

/** Content that is in memory is not held a second time as ciphertext. */
const sliceBytes = 1024 * 1024;

interface PutScope {
  readonly options: CheckedPutOptions;
  readonly lifetime: Lifetime;
}

/** Stores plaintext if the SuperNode says that the bucket's files need no key. */
export async function putEncrypted(
  context: TransferContext,
  name: string,
  content: FileContent | ByteSource,
  { options, lifetime }: PutScope,
): Promise<PutResult> {
  const { dataKeys, random } = context;
  const source = new Content(name, content, { size: options.size, lifetime });
  const { size } = source;
  const created = await lifetime.race(keyFor(context, { name, size }, options));
  if (!created) {
    const plaintext: ByteSource = { writeTo: async (sink) => void (await source.writeTo(sink)) };
    return putContent(context, name, plaintext, {
      options: { ...options, ...(size !== undefined && { size }) },
      lifetime,
    });
  }
  let key = created;
  const { attributes, onProgress } = options;
  const hash = createHash("sha256");
  const plaintext = (sink: ByteSink) =>
    source.writeTo((piece) => {
      if (typeof attributes === "function") hash.update(piece);
      return sink(piece);
    });
  const ciphertext: ByteSource = {
    async writeTo(sink) {
      await encryptPart(plaintext, { dataKey: key.dataKey, number: 0, size, random }, sink);
      key = await dataKeys.renew(name, key, options);
    },
  };
  const stored: CheckedPutOptions = {
    ...options,
    ...(size !== undefined && { size: ciphertextSizeOf(size) }),
    ...(onProgress && { onProgress: (progress) => onProgress(inPlaintext(progress)) }),
    ciphertext: true,
    // Another attempt has another key, so it can share the request id, but no chunk.
    resume: false,
    ownUpload: options.ownUpload ?? {},
    attributes: (written) => {
      const part = { number: 0, size: plaintextBytesIn(written.size) };
      const wanted =
        typeof attributes === "function"
          ? attributes({ size: part.size, etag: hash.digest("hex") })
          : Object.fromEntries(attributes);
      return encryptedAttributes(wanted, key, [part]);
    },
  };
  const result = await putContent(context, name, ciphertext, { options: stored, lifetime });
  return { ...result, file: withPlaintextSize(result.file) };
}

/** An empty file hides nothing, so it does not fail for want of a key. A folder gets none by default. */
async function keyFor(
  { dataKeys }: TransferContext,
  { name, size }: { readonly name: string; readonly size: number | undefined },
  options: CheckedPutOptions,
): Promise<FileKey | undefined> {
  if (options.encryption) return dataKeys.create(name, options);
  if (size === 0 && name.endsWith("/")) return undefined;
  return dataKeys.create(name, options).catch((thrown: unknown) => {
    if (size === 0 && QuorumError.from(thrown).code !== "cancelled") return undefined;
    throw thrown;
  });
}

/** DataNodes cannot encrypt, so the content of a plain file passes through this client. */
export function copyEncrypting(
  context: TransferContext,
  source: FoundFile,
  name: string,
  scope: PutScope,
): Promise<PutResult> {
  const { options, lifetime } = scope;
  const content: ByteSource = {
    writeTo: async (sink) => (await readStored(context, source, { timeoutMs: options.timeoutMs })).writeTo(sink),
  };
  return putEncrypted(context, name, content, { options: { ...options, size: source.file.size }, lifetime });
}

export async function encryptPart(
  plaintext: (sink: ByteSink) => unknown,
  part: {
    readonly dataKey: Uint8Array;
    readonly number: number;
    readonly size: number | undefined;
    readonly random: Random;
  },
  sink: ByteSink,
): Promise<void> {
  const encryption = new PartEncryption(part.dataKey, part, part.random);
  await plaintext(async (piece) => {
    for (let at = 0; at < piece.length; at += sliceBytes)
      for (const stored of encryption.push(piece.subarray(at, at + sliceBytes))) await sink(stored);
  });
  for (const stored of encryption.end()) await sink(stored);
}

/** Leaves out the checksums of earlier content, which would tell about this one. */
export function encryptedAttributes(
  { [s3FactsAttribute]: _checksums, ...wanted }: FileInfo["attributes"],
  { dataKey, envelope }: FileKey,
  parts: readonly EncryptedPart[],
): Record<string, string> {
  return { ...wanted, [s3EnvelopeAttribute]: envelope, ...sealedAttributeOf(partsKeyOf(dataKey), { parts }) };
}

function inPlaintext({ bytes, totalBytes }: TransferProgress): TransferProgress {
  return { bytes: plaintextBytesIn(bytes), totalBytes: totalBytes && plaintextBytesIn(totalBytes), resumedBytes: 0 };
}
