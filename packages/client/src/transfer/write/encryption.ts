/** Encrypts new content in the gateways' format, and hands the ciphertext to an ordinary put. */
import {
  assert,
  encryptionOfFile,
  formatEncryption,
  isBucketEncryption,
  QuorumError,
  s3EnvelopeAttribute,
  s3FactsAttribute,
  withPlaintextSize,
} from "@quorumfs/core";
import {
  ciphertextSizeOf,
  type EncryptedPart,
  encrypted,
  hashed,
  streamingHash,
  partsKeyOf,
  plaintextBytesIn,
  sealedAttributeOf,
  writeMarkOf,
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
import { encryptingOf, keepsKey } from "./target-key.js";

interface PutScope {
  readonly options: CheckedPutOptions;
  readonly lifetime: Lifetime;
}

/** A put in a cluster that has named keys. */
export async function putAsWanted(
  context: TransferContext,
  name: string,
  content: FileContent | ByteSource,
  scope: PutScope,
): Promise<PutResult> {
  const { options, lifetime } = scope;
  if (options.ciphertext) return putContent(context, name, content, scope);
  // At once, so that a stream which fails while the file is being looked up has a listener.
  const source = new Content(name, content, { size: options.size, lifetime });
  if (options.encryption) return putEncrypted(context, name, source, scope);
  // A resumed put is compared with its earlier attempt, so it must be encrypted if that was. A dry run has no vote.
  const mayLeaveToVote = !options.resume && !options.mutation.dryRun;
  const bytes = mayLeaveToVote && keepsKey(context, name, options) && (await source.readIfSmall());
  if (bytes) return putSmall(context, name, bytes, scope);
  const encrypting = await lifetime.race(encryptingOf(context, name, options));
  return encrypting
    ? putEncrypted(context, name, source, { options: { ...options, ...encrypting }, lifetime })
    : putPlain(context, name, source, scope);
}

/** Small content reaches no disk before its vote. So the vote can tell the file's key, and nobody asks for it first. */
async function putSmall(
  context: TransferContext,
  name: string,
  bytes: Uint8Array,
  { options: given, lifetime }: PutScope,
): Promise<PutResult> {
  const options = withCallbacksOnce(given);
  const attempt = (more: Partial<CheckedPutOptions>): Promise<PutResult> =>
    lifetime.withChild((child) => {
      const source = new Content(name, bytes, { lifetime: child });
      return putEncrypted(context, name, source, { options: { ...options, ...more }, lifetime: child });
    });
  if (context.dataKeys.obstacle) return attempt({});
  const isPlain = !context.dataKeys.mayEncrypt(name);
  return attempt({ ifSameKey: true }).then(
    (result) => {
      // An earlier call with this request id has taken effect. Only an encrypted attempt can be compared with it.
      const earlier = isPlain && encryptionOfFile(result.file);
      return earlier ? attempt({ encryption: formatEncryption(earlier) }) : result;
    },
    (thrown: unknown) => {
      const encryption = QuorumError.from(thrown).details.neededEncryption;
      if (!isBucketEncryption(encryption)) throw thrown;
      return attempt({ encryption });
    },
  );
}

/** To the caller, two attempts are one put. */
function withCallbacksOnce(options: CheckedPutOptions): CheckedPutOptions {
  const { attributes, onCommit } = options;
  return {
    ...options,
    ...(typeof attributes === "function" && { attributes: once(attributes) }),
    ...(onCommit && { onCommit: once(onCommit) }),
  };
}

function once<Args extends unknown[], Result>(call: (...args: Args) => Result): (...args: Args) => Result {
  let first: { readonly result: Result } | undefined;
  return (...args) => (first ??= { result: call(...args) }).result;
}

/** Stores plaintext if the SuperNode says that the bucket's files need no key. */
async function putEncrypted(
  context: TransferContext,
  name: string,
  source: Content,
  scope: PutScope,
): Promise<PutResult> {
  const { options, lifetime } = scope;
  if (source.size === 0 && name.endsWith("/") && !options.encryption) return putFolder(context, name, source, scope);
  const key = await lifetime.race(keyFor(context, { name, size: source.size }, options));
  return key ? putUnderKey(context, name, source, { ...scope, key }) : putPlain(context, name, source, scope);
}

function putPlain(
  context: TransferContext,
  name: string,
  source: Content,
  { options, lifetime }: PutScope,
): Promise<PutResult> {
  const { size, bytes } = source;
  const content = bytes ?? { writeTo: async (sink: ByteSink) => void (await source.writeTo(sink)) };
  return putContent(context, name, content, { options: { ...options, ...(size !== undefined && { size }) }, lifetime });
}

/** A folder has nothing to hide, and gets a key only if a policy insists on one. */
async function putFolder(context: TransferContext, name: string, source: Content, scope: PutScope): Promise<PutResult> {
  const { options, lifetime } = scope;
  try {
    return await putPlain(context, name, source, scope);
  } catch (thrown) {
    const { code, details } = QuorumError.from(thrown);
    const mayNeedKey = code === "permission_denied" && !details.quotaExceeded;
    const key = mayNeedKey && (await lifetime.race(keyFor(context, { name, size: 0 }, options)));
    if (!key) throw thrown;
    return putUnderKey(context, name, new Content(name, "", { size: 0, lifetime }), { ...scope, key });
  }
}

async function putUnderKey(
  context: TransferContext,
  name: string,
  source: Content,
  scope: PutScope & { readonly key: FileKey },
): Promise<PutResult> {
  const { dataKeys } = context;
  const { options, lifetime } = scope;
  const { size } = source;
  let { key } = scope;
  const { attributes, onProgress } = options;
  let contentHash: Uint8Array | undefined;
  const write = () => {
    assert(contentHash !== undefined, "all content has been read");
    return { requestId: options.mutation.requestId, contentHash };
  };
  const ciphertext: ByteSource = {
    async writeTo(sink) {
      contentHash = await encryptPart(context, source, { dataKey: key.dataKey, number: 0 }, sink);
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
          ? attributes({ size: part.size, etag: write().contentHash.toHex() })
          : Object.fromEntries(attributes);
      return encryptedAttributes(wanted, key, [part], writeMarkOf(key.dataKey, write()));
    },
  };
  const result = await putContent(context, name, ciphertext, { options: stored, lifetime });
  const mayBeEarlier = options.mutation.mayHaveRun || result.file.attributes[s3EnvelopeAttribute] !== key.envelope;
  if (options.requestId !== undefined && !options.ownUpload && mayBeEarlier)
    await dataKeys.requireSameContent(result.file, { ...write(), envelope: key.envelope }, options);
  return { ...result, file: withPlaintextSize(result.file) };
}

/** An empty file hides nothing, so it does not fail for want of a key. */
async function keyFor(
  { dataKeys }: TransferContext,
  { name, size }: { readonly name: string; readonly size: number | undefined },
  options: CheckedPutOptions,
): Promise<FileKey | undefined> {
  if (options.encryption) return dataKeys.create(name, options);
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
  return putEncrypted(context, name, new Content(name, content, { size: source.file.size, lifetime }), scope);
}

/** @returns the SHA-256 of the plaintext */
export async function encryptPart(
  { hashOnThreads, random }: TransferContext,
  source: Content,
  part: { readonly dataKey: Uint8Array; readonly number: number },
  sink: ByteSink,
): Promise<Uint8Array> {
  const { size } = source;
  using hash = streamingHash("sha256", hashOnThreads ? size : undefined);
  await encrypted(hashed(source, hash), { ...part, size, random }).writeTo(sink);
  return await hash.digest();
}

/** Leaves out the checksums of earlier content, which would tell about this one. */
export function encryptedAttributes(
  { [s3FactsAttribute]: _checksums, ...wanted }: FileInfo["attributes"],
  { dataKey, envelope }: FileKey,
  parts: readonly EncryptedPart[],
  mark: string | undefined,
): Record<string, string> {
  return { ...wanted, [s3EnvelopeAttribute]: envelope, ...sealedAttributeOf(partsKeyOf(dataKey), { parts, mark }) };
}

function inPlaintext({ bytes, totalBytes }: TransferProgress): TransferProgress {
  return { bytes: plaintextBytesIn(bytes), totalBytes: totalBytes && plaintextBytesIn(totalBytes), resumedBytes: 0 };
}
