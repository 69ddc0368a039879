/** The last step of an upload in parts: the vote on a version that references their chunks in the order given. */
import { createHash } from "node:crypto";
import {
  type ChunkRef,
  type Extent,
  extentsBytes,
  firstPageIndex,
  inlineBytesMax,
  isContentHash,
  type NodeFailure,
  partsEtagPrefixBytes,
  QuorumError,
  invalidArgument,
} from "@quorumfs/core";
import type { Mutation } from "@quorumfs/proto";
import type { FileInfo, PutResult } from "../../model/file.js";
import type { UploadedPart } from "../../model/uploaded-part.js";
import type { TransferContext } from "../context.js";
import { repairChunks } from "./repair.js";
import { commit } from "./commit.js";
import { attributesToCommit, type CheckedPutOptions, putBytes } from "./put.js";
import { readExtent } from "../read/download.js";
import { chunksOfPart } from "./part-description.js";
import { Upload, type UploadScope } from "./upload.js";

// How many chunk indices the manifest pages can start at. The pages take at most two chunks.
const firstPageChoices = 2 ** 32 - firstPageIndex - 2;

/**
 * @throws QuorumError the same errors as `put`; `invalid_argument` if a part is not stored any more, or another
 * completion has stored other parts
 */
export async function completeUpload(
  context: TransferContext,
  scope: UploadScope,
  parts: readonly UploadedPart[],
  call: CheckedPutOptions,
): Promise<PutResult> {
  const result = await voteOnParts(context, scope, parts, call);
  if (!hasOtherContent(result.file, parts, call)) return result;
  throw invalidArgument(`this upload of ${scope.name} has been completed with other parts`);
}

/** Only hashes of plaintext are compared: any other etag changes when the same part is sent again. */
function hasOtherContent(file: FileInfo, parts: readonly UploadedPart[], { ciphertext }: CheckedPutOptions): boolean {
  if (file.size !== parts.reduce((sum, { size }) => sum + size, 0)) return true;
  const isComparable = file.size > inlineBytesMax && !ciphertext && parts.every(({ etag }) => isContentHash(etag));
  return isComparable && file.etag !== etagOfParts(parts).toHex();
}

async function voteOnParts(
  context: TransferContext,
  scope: UploadScope,
  parts: readonly UploadedPart[],
  call: CheckedPutOptions,
): Promise<PutResult> {
  const extents = await extentsOfParts(context, scope, parts);
  const size = extentsBytes(extents);
  if (size <= inlineBytesMax) return completeInline(context, scope, parts, call);
  const etag = etagOfParts(parts);
  const attributes = attributesToCommit(call, { size, etag });
  const upload = new Upload(context, scope);
  const attempt = (
    mutation: Mutation,
    repair: (ownExtents: readonly Extent[]) => Promise<boolean>,
  ): Promise<PutResult> => {
    const { timeoutMs, signal } = call;
    // A random index, because a failed attempt with other parts may have left pages that cannot be overwritten.
    const firstPage = firstPageIndex + Math.floor(context.random.fraction() * firstPageChoices);
    const content = { extents, size, etag, hashState: new Uint8Array(0), attributes, lock: call.lock, firstPage };
    return commit(context, upload, { ...content, mutation, timeoutMs, signal, repair, hasUnusedChunks: true });
  };
  let lostError: QuorumError | undefined;
  const onLost = (chunkRef: ChunkRef, unreachable: readonly NodeFailure[]): QuorumError =>
    (lostError = errorForLostChunk(scope.name, { parts, extents, chunkRef, unreachable }));
  try {
    return await attempt(call.mutation, (ownExtents) => repairChunks(context, upload, ownExtents, onLost));
  } catch (thrown) {
    const reason = lostError;
    if (!reason) throw thrown;
    // The upload may have been completed long ago and overwritten since. The file then still remembers the request id,
    // though the chunks are gone.
    const earlierResult = attempt({ ...call.mutation, mayHaveRun: true }, () => Promise.reject(reason));
    return earlierResult.catch((thrownAgain: unknown) => {
      const firstError = QuorumError.from(thrown);
      if (firstError.code !== "unknown_outcome") throw reason;
      // The first vote may have completed the upload. Only a refusal by a vote holds for all attempts.
      const error = QuorumError.from(thrownAgain);
      throw error.code === "precondition_failed" || error.details.locked === true ? error : firstError;
    });
  }
}

/** Small content goes into the file's record, and its parts are freed. */
async function completeInline(
  context: TransferContext,
  scope: UploadScope,
  parts: readonly UploadedPart[],
  call: CheckedPutOptions,
): Promise<PutResult> {
  let content: Uint8Array;
  try {
    content = await readParts(context, scope, parts);
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "invalid_argument") throw thrown;
    // An earlier completion may have freed them.
    return findInlineCompletion(context, scope, parts, call).catch((refusal: unknown) => {
      throw QuorumError.from(refusal).code === "precondition_failed" ? thrown : refusal;
    });
  }
  // Any completion may be a repeat. Ciphertext differs each time, and so cannot be compared.
  return putBytes(context.calls, scope.name, content, { ...call, hasUnusedChunks: true, resume: !call.ciphertext });
}

/** @throws QuorumError `precondition_failed` if the upload has not been completed */
async function findInlineCompletion(
  { calls }: TransferContext,
  { name }: UploadScope,
  parts: readonly UploadedPart[],
  call: CheckedPutOptions,
): Promise<PutResult> {
  const size = parts.reduce((sum, part) => sum + part.size, 0);
  const etag = etagOfParts(parts);
  const attributes = attributesToCommit(call, { size, etag });
  // No content has this hash, so the put can only find that completion.
  const condition = { test: { $case: "ifMatch", value: new Uint8Array(32) } } as const;
  const body = { kind: "inline", bytes: new Uint8Array(0) } as const;
  const result = await calls.put(name, { ...call, body, attributes, mutation: { ...call.mutation, condition } });
  // If the file has been overwritten since, the answer describes the empty content of this request.
  return result.file.size > 0 ? result : { ...result, file: { ...result.file, size, etag: etag.toHex() } };
}

function errorForLostChunk(
  name: string,
  missing: {
    readonly parts: readonly UploadedPart[];
    readonly extents: readonly Extent[];
    readonly chunkRef: ChunkRef;
    readonly unreachable: readonly NodeFailure[];
  },
): QuorumError {
  const { parts, extents, chunkRef, unreachable } = missing;
  const extentIndex = extents.findIndex(({ first, checksums }) => {
    return chunkRef.index >= first && chunkRef.index < first + checksums.length;
  });
  const number = parts.filter(({ size }) => size > 0)[extentIndex]?.number;
  const part = number === undefined ? `the list of parts of ${name}` : `part ${number} of ${name}`;
  if (unreachable.length === 0) return lostPartError(part);
  return new QuorumError({
    code: "unavailable",
    message: `no DataNode that answers has ${part}; try again when all of them are up`,
    details: { nodes: unreachable },
  });
}

const lengthBytes = 8;

/** The part's etag if only one part is not empty; otherwise a hash of the parts (see `isContentHash`). */
export function etagOfParts(parts: readonly Pick<UploadedPart, "etag" | "size">[]): Uint8Array {
  const nonEmptyParts = parts.filter(({ size }) => size > 0);
  const [only] = nonEmptyParts;
  if (only && nonEmptyParts.length === 1) return Buffer.from(only.etag, "hex");
  const hash = createHash("sha256");
  for (const { etag, size } of nonEmptyParts) {
    const length = Buffer.alloc(lengthBytes);
    length.writeBigUInt64BE(BigInt(size));
    hash.update(Buffer.from(etag, "hex")).update(length);
  }
  const digest = hash.digest();
  return Buffer.concat([Buffer.alloc(partsEtagPrefixBytes), digest.subarray(partsEtagPrefixBytes)]);
}

// How many checksum lists or small parts are fetched at once; each takes a few KiB.
const readsAtOnce = 16;

/** The extents of the parts, in order; empty parts have none. */
export async function extentsOfParts(
  context: TransferContext,
  scope: UploadScope,
  parts: readonly UploadedPart[],
): Promise<readonly Extent[]> {
  return mapParts(parts, (part) => extentOf(context, scope, part));
}

/** The content of small parts. @throws QuorumError `invalid_argument` if one is not stored any more */
async function readParts(
  context: TransferContext,
  scope: UploadScope,
  parts: readonly UploadedPart[],
): Promise<Uint8Array> {
  const contents = await mapParts(parts, async (part) => {
    const extent = await extentOf(context, scope, part);
    return extent && readBack(context, scope, part, extent);
  });
  return Buffer.concat(contents);
}

/** Leaves out undefined results. */
async function mapParts<Result>(
  parts: readonly UploadedPart[],
  map: (part: UploadedPart) => Promise<Result | undefined>,
): Promise<Result[]> {
  const results: (Result | undefined)[] = [];
  for (let at = 0; at < parts.length; at += readsAtOnce) {
    results.push(...(await Promise.all(parts.slice(at, at + readsAtOnce).map(map))));
  }
  return results.filter((result) => result !== undefined);
}

async function extentOf(context: TransferContext, scope: UploadScope, part: UploadedPart): Promise<Extent | undefined> {
  const chunks = chunksOfPart(part, scope.upload);
  switch (chunks.kind) {
    case "none":
      return undefined;
    case "inline":
      return chunks.extent;
    case "separate":
      return chunks.toExtent(await readBack(context, scope, part, chunks.list));
  }
}

/** Reads a small chunk of a part into memory. @throws QuorumError `invalid_argument` if it is not stored any more */
async function readBack(
  context: TransferContext,
  scope: UploadScope,
  { proof }: UploadedPart,
  extent: Extent,
): Promise<Uint8Array> {
  try {
    return await readExtent(context, { ...scope, owner: { ...scope.owner, contentProof: proof } }, extent);
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    throw error.code === "corrupt" ? lostPartError(`a part of ${scope.name}`) : error;
  }
}

function lostPartError(part: string): QuorumError {
  return invalidArgument(`${part} is not stored any more; send it again`);
}
