/**
 * Uploads in parts. The client keeps no state: the chunks of all parts belong to one upload, whose id is the request id
 * of the final mutation, and callers keep the part descriptions. Any process can thus continue any upload.
 */
import { createHash } from "node:crypto";
import {
  type ChunkRange,
  extentBytes,
  formatEncryption,
  inlineBytesMax,
  invalidArgument,
  type NodeFailure,
  noop,
  parseFileName,
  QuorumError,
  s3EnvelopeAttribute,
  withPlaintextSize,
} from "@quorumfs/core";
import {
  ciphertextSizeOf,
  keyedEtagOf,
  keyedHashOf,
  objectKeyBytes,
  plaintextBytesIn,
  streamingHash,
  writeMarkOf,
} from "@quorumfs/platform";
import { ContentProof } from "@quorumfs/security";
import { attributesOf, lockOf, mutationOf } from "../../files/mutation-request.js";
import type { ByteSink, PutResult } from "../../model/file.js";
import { fromHex } from "../../model/hex.js";
import type { AbortedUpload, UnfinishedUploads } from "../../model/unfinished-upload.js";
import type { UploadedPart } from "../../model/uploaded-part.js";
import { checkTimeout } from "../../operation/call-options.js";
import type {
  CompleteUploadOptions,
  ListUploadsOptions,
  RenewUploadOptions,
  StoredContent,
  UploadOptions,
  UploadPartOptions,
} from "../../options.js";
import type { Uploads } from "../../quorumfs.js";
import { ownerOf, type TransferContext } from "../context.js";
import { fetchInventory } from "./inventory.js";
import { batchesOf } from "./repair.js";
import { completeUpload, etagOfParts, extentsOfParts } from "./complete.js";
import { sharingChunksOf } from "./copy.js";
import { Content } from "./content.js";
import {
  checkOwnParts,
  checkPartNumber,
  checkParts,
  ciphertextPartBytesMax,
  partBytesMax,
  partTooLargeError,
  describeChunks,
  firstIndexOf,
  checksumListOf,
} from "./part-description.js";
import { abortUpload, listUploads, type UploadsContext } from "./unfinished.js";
import { Upload, type UploadScope } from "./upload.js";
import { randomEtag } from "../../files/content-hash.js";
import { encryptedAttributes, encryptPart } from "./encryption.js";
import type { CheckedPutOptions } from "./put.js";
import { precheckQuota } from "./quota.js";
import { replacedEncryption } from "./target-key.js";

export class PartUploads implements Uploads {
  readonly #context: UploadsContext;

  constructor(context: UploadsContext) {
    this.#context = context;
  }

  async part(name: string, options: UploadPartOptions): Promise<UploadedPart> {
    checkPartNumber(options.number);
    const { dataKey } = options;
    return await this.#withScope(name, options, (scope) => {
      if (dataKey) return storeEncryptedPart(this.#context, scope, { ...options, dataKey });
      return options.ciphertext || !this.#context.dataKeys.concerns(name)
        ? storePart(this.#context, scope, options)
        : storePlainPart(this.#context, scope, options);
    });
  }

  async complete(name: string, options: CompleteUploadOptions): Promise<PutResult> {
    const { uploadId, signal, ciphertext, mayHaveRun = false } = options;
    const parts = checkParts(name, options.parts);
    checkOwnParts(uploadId, parts);
    const { dataKey } = options;
    checkKeyOfParts(parts, dataKey);
    const attributes = typeof options.attributes === "function" ? options.attributes : attributesOf(options.attributes);
    // Do not set `mayHaveRun`: a vote detects an earlier one with the same id anyway, and with the flag, a failed
    // condition would make the id, and so the parts, unusable for good.
    const mutationOptions = { ...options, requestId: uploadId, mayHaveRun: false };
    const mutation = mutationOf(name, mutationOptions, this.#context.random);
    const lock = lockOf(options.lock);
    try {
      return await this.#withScope(name, options, async (scope) => {
        const call = { mutation, attributes, lock, ciphertext, timeoutMs: scope.timeoutMs, ...(signal && { signal }) };
        if (dataKey) return completeEncrypted(this.#context, scope, parts, { ...call, dataKey });
        return completeUpload(this.#context, scope, parts, call);
      });
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      throw mayHaveRun && error.retryable ? unknownOutcomeError(name, error) : error;
    }
  }

  async renew(name: string, options: RenewUploadOptions): Promise<void> {
    const parts = options.parts && checkParts(name, options.parts);
    await this.#withScope(name, options, async (scope) => {
      const { upload, owner, lifetime } = scope;
      const extents = parts ? await extentsOfParts(this.#context, scope, parts) : [];
      const batches = [...batchesOf(extents)].map((batch) => batch.map(({ range }) => range));
      // A node has one lease for all chunks of an upload, so naming any chunk renews the lease unless it has expired.
      const firstChunk: readonly ChunkRange[] = [{ upload, first: 0, count: 1 }];
      for (const ranges of batches.length > 0 ? batches : [firstChunk]) {
        const { unreachable } = await lifetime.race(fetchInventory(this.#context, owner, ranges, { renew: true }));
        this.#checkRenewalQuorum(name, unreachable);
      }
    });
  }

  list(bucket: string, options: ListUploadsOptions = {}): Promise<UnfinishedUploads> {
    return listUploads(this.#context, bucket, options);
  }

  abort(name: string, options: UploadOptions): Promise<AbortedUpload> {
    return abortUpload(this.#context, name, options);
  }

  /** Each chunk is on W nodes, and at least one of them must have received the renewal. */
  #checkRenewalQuorum(name: string, unreachable: readonly NodeFailure[]): void {
    const { bucket } = parseFileName(name);
    const writeQuorum = this.#context.view().buckets.find((each) => each.name === bucket)?.writeQuorum ?? 1;
    if (unreachable.length < writeQuorum) return;
    throw new QuorumError({
      code: "unavailable",
      message: `${unreachable.length} DataNodes did not answer, so the lease on the parts of ${name} may not have been renewed; try again`,
      details: { nodes: unreachable },
    });
  }

  async #withScope<Result>(
    name: string,
    options: UploadOptions,
    action: (scope: UploadScope) => Promise<Result>,
  ): Promise<Result> {
    const upload = fromHex(options.uploadId, { what: "uploadId", byteLength: 16 });
    const timeoutMs = checkTimeout(options.timeoutMs);
    parseFileName(name);
    return this.#context.lifetimes.run(`upload ${name}`, options.signal, async (lifetime) => {
      const owner = await ownerOf(this.#context, name, lifetime);
      return action({ name, upload, owner, timeoutMs, lifetime });
    });
  }
}

function unknownOutcomeError(name: string, cause: QuorumError): QuorumError {
  return new QuorumError({
    code: "unknown_outcome",
    message: `cannot tell whether the upload of ${name} was completed before (${cause.message}); complete it again`,
    details: cause.details,
    cause,
  });
}

function contentOf({ name, lifetime }: UploadScope, { number, content, size }: UploadPartOptions): Content {
  return new Content(`part ${number} of ${name}`, content, { size, lifetime });
}

/** Without SHA-256, the etag is random. It must differ whenever the content does, which no cheaper hash ensures. */
function hashOfPart({ hashOnThreads, random }: TransferContext, size: number | undefined, needsSha256: boolean) {
  if (needsSha256) return streamingHash("sha256", hashOnThreads ? size : undefined);
  const etag = randomEtag(random);
  return { update: noop, digest: () => Promise.resolve(etag), [Symbol.dispose]: noop };
}

/** @throws QuorumError `unavailable` also if the part collided with an earlier one: send it again */
async function storePart(
  context: TransferContext,
  scope: UploadScope,
  part: UploadPartOptions,
  content = contentOf(scope, part),
): Promise<UploadedPart> {
  const { number } = part;
  const { name } = scope;
  const bytesMax = part.ciphertext ? ciphertextPartBytesMax : partBytesMax;
  if ((content.size ?? 0) > bytesMax) throw partTooLargeError(number);
  await precheckQuota(context, { ...scope, size: content.size });
  const upload = new Upload(context, scope);
  const [contentProof, listProof] = [new ContentProof(), new ContentProof()];
  // Only small content has a proof.
  const mayBeSmall = (content.size ?? 0) <= inlineBytesMax;
  using sha256 = hashOfPart(context, content.size, mayBeSmall || part.sha256 !== false);
  const hashes: ByteSink[] = [(chunk) => sha256.update(chunk), content.inspectChunks()];
  if (mayBeSmall) hashes.push((chunk) => void contentProof.add(chunk));
  let isTooLarge = false;
  const source = async (sink: ByteSink): Promise<void> => {
    isTooLarge = !(await content.writeTo(sink, bytesMax));
    if (isTooLarge) throw partTooLargeError(number);
  };
  try {
    const first = firstIndexOf(number, context.random);
    const isDurable = part.copyOf && (await sharingChunksOf(context, upload, { read: part.copyOf, first }));
    const extent = await upload.write(source, { first, hashes, size: content.size, isDurable });
    const checksums = extent && checksumListOf(extent);
    if (checksums) listProof.add(checksums);
    const list = checksums && (await upload.writeBytes(checksums, first + extent.checksums.length));
    const proof = contentProof.text ?? listProof.text;
    const size = extent ? extentBytes(extent) : 0;
    const etag = (await sha256.digest()).toHex();
    return {
      number,
      uploadId: scope.upload.toHex(),
      size,
      etag,
      chunks: describeChunks(extent, list),
      ...(proof && { proof }),
    };
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (content.hasFailed || isTooLarge || error.code !== "invalid_argument") throw error;
    // The chunk indices collided with an earlier part's. With the largest parts, this happens in 1 % of resends.
    const message = `part ${number} of ${name} collided with an earlier upload of the same part; send it again`;
    throw new QuorumError({ code: "unavailable", message, cause: error });
  }
}

/** The parts share a data key, and may come from several processes. So no client can choose that key for its caller. */
async function storePlainPart(
  context: TransferContext,
  scope: UploadScope,
  part: UploadPartOptions,
): Promise<UploadedPart> {
  const { name, lifetime } = scope;
  // At once, so that a stream which fails while the file is being looked up has a listener.
  const source = contentOf(scope, part);
  const replaced = await lifetime.race(replacedEncryption(context, name, part));
  if (!context.dataKeys.wantedIn(parseFileName(name).bucket, replaced)) return storePart(context, scope, part, source);
  context.dataKeys.requireUsable(name);
  const message = `${name} must be encrypted; pass the same 32 random bytes as dataKey with each part, and to complete`;
  throw new QuorumError({ code: "permission_denied", message });
}

async function storeEncryptedPart(
  context: TransferContext,
  scope: UploadScope,
  part: UploadPartOptions & { readonly dataKey: Uint8Array },
): Promise<UploadedPart> {
  const { number, dataKey } = part;
  const source = contentOf(scope, part);
  const keyCheck = keyCheckOf(dataKey);
  context.dataKeys.requireUsable(scope.name);
  const { size } = source;
  let hash: string | undefined;
  const writeTo = async (sink: ByteSink): Promise<void> => {
    hash = keyedHashOf(dataKey, await encryptPart(context, source, { dataKey, number }, sink));
  };
  const encrypted = {
    content: { writeTo },
    ciphertext: true,
    ...(size !== undefined && { size: ciphertextSizeOf(size) }),
  };
  const stored = await storePart(context, scope, { ...part, ...encrypted }).catch((thrown: unknown) => {
    // A fault of the caller's content is no collision.
    if (source.hasFailed) scope.lifetime.check();
    throw thrown;
  });
  return { ...stored, keyCheck, ...(hash && { hash }) };
}

async function completeEncrypted(
  context: TransferContext,
  scope: UploadScope,
  parts: readonly UploadedPart[],
  { dataKey, ...call }: CheckedPutOptions & { readonly dataKey: Uint8Array },
): Promise<PutResult> {
  const { dataKeys } = context;
  const replaced = await replacedEncryption(context, scope.name, call);
  const key = await dataKeys.wrap(scope.name, dataKey, { ...call, encryption: replaced && formatEncryption(replaced) });
  const sizes = parts.map(({ number, size }) => ({ number, size: plaintextBytesIn(size) }));
  const hashes = parts.map(({ hash }) => hash);
  const write = hashes.includes(undefined)
    ? undefined
    : { requestId: scope.upload, contentHash: createHash("sha256").update(hashes.join()).digest() };
  const attributes = (content: StoredContent) => {
    const wanted =
      typeof call.attributes === "function" ? call.attributes(content) : Object.fromEntries(call.attributes);
    return encryptedAttributes(wanted, key, sizes, write && writeMarkOf(dataKey, write));
  };
  const result = await completeUpload(context, scope, parts, { ...call, ciphertext: true, attributes });
  const { etag, attributes: stored } = result.file;
  const hasTheseParts = stored[s3EnvelopeAttribute] !== key.envelope && etag === etagOfParts(parts).toHex();
  const attempt = { requestId: scope.upload, ...write, envelope: key.envelope };
  if (!hasTheseParts) await dataKeys.requireSameContent(result.file, attempt, call);
  return { ...result, file: withPlaintextSize(result.file) };
}

function keyCheckOf(dataKey: Uint8Array): string {
  if (dataKey instanceof Uint8Array && dataKey.length === objectKeyBytes) return keyedEtagOf(dataKey, "upload");
  throw invalidArgument(`dataKey must have ${objectKeyBytes} bytes`);
}

/** Either mistake would store a file that nobody can read. */
function checkKeyOfParts(parts: readonly UploadedPart[], dataKey: Uint8Array | undefined): void {
  const expected = dataKey && keyCheckOf(dataKey);
  let before = 0;
  for (const { number, keyCheck } of parts) {
    if (keyCheck !== expected) throw invalidArgument(`part ${number} and the completion must have the same dataKey`);
    if (dataKey && number < before) throw invalidArgument("the numbers of encrypted parts must ascend");
    before = number;
  }
}
