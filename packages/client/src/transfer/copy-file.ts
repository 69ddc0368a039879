/**
 * A copy is a put whose chunks the DataNodes fetch from each other. The vote and the chunks' retention work as in any
 * put.
 */
import { type ChunkPiece, chunksOf, type Extent, parseFileName, QuorumError } from "@quorumfs/core";
import type { FoundFile } from "../files/file-calls.js";
import type { PutResult } from "../model/file.js";
import { fromHex } from "../model/hex.js";
import { freeFailedUpload } from "./abort-upload.js";
import { copyChunk } from "./chunk-copy.js";
import { ownerOf } from "./chunk-owner.js";
import { commit } from "./commit.js";
import { extentsOf } from "./file-extents.js";
import { attributesToCommit, type CheckedPutOptions, putContent, precheckCondition } from "./file-put.js";
import { LeaseRenewal } from "./lease-renewal.js";
import type { Lifetime } from "./lifetime.js";
import { Progress } from "./progress.js";
import type { TransferContext } from "./transfer-context.js";
import { Upload } from "./upload.js";

/**
 * Concurrent chunk copies per client: enough to keep several disks busy, and few enough to leave DataNodes room for
 * uploads.
 */
export const chunkCopiesMax = 6;

export async function copyFile(
  context: TransferContext,
  sourceFile: FoundFile,
  name: string,
  call: { readonly options: CheckedPutOptions; readonly lifetime: Lifetime },
): Promise<PutResult> {
  // Small content has already arrived with the answer.
  if (sourceFile.kind === "inline") return putContent(context, name, sourceFile.bytes, call);
  const { options, lifetime } = call;
  const { mutation, timeoutMs, signal, tracer } = options;
  const {
    file: { name: from, size },
    manifest,
  } = sourceFile;
  // With the caller's own request id, an earlier attempt may have succeeded, and so made the condition false.
  if (options.requestId === undefined) await precheckCondition(context, name, mutation.condition, options);
  const origin = { name: from, owner: await ownerOf(context, from, lifetime) };
  const source = {
    ...origin,
    extents: await extentsOf(context, { ...origin, size, manifest }, { timeoutMs, lifetime }),
  };
  // Keeps the source's chunks readable, even if the file is overwritten during the copy.
  const sourceLease = new LeaseRenewal(context, { ...source, lifetime });
  const progress = new Progress(context.clock, { onProgress: options.onProgress, totalBytes: size, lifetime });
  const target = { name, bucket: parseFileName(name).bucket, owner: await ownerOf(context, name, lifetime) };
  const upload = new Upload(context, {
    ...target,
    upload: mutation.requestId,
    timeoutMs,
    lifetime,
    progress,
    resume: false,
  });

  const sinceMs = context.clock.nowMs();
  const remainingChunks = withIndices(chunksOf(source.extents, { offset: 0, length: size }));
  // The concurrent loops share this one iterator. The semaphore `chunkCopies` limits all of the client's copies.
  const copyRemaining = async (): Promise<void> => {
    for (const chunk of remainingChunks) {
      await lifetime.within(context.chunkCopies, () => copyChunk(context, upload, { source, ...chunk }));
      sourceLease.onRead();
    }
  };
  try {
    await Promise.all(Array.from({ length: chunkCopiesMax }, copyRemaining));
    // Waits until every chunk is durable on a quorum. The vote follows in `commit`.
    await upload.settle();
    tracer?.recordTransfer(sinceMs, `${size} bytes were copied from ${from}`);

    const content = { size, etag: fromHex(sourceFile.file.etag, { what: "etag", byteLength: 32 }) };
    const version = {
      ...content,
      extents: renumbered(source.extents, mutation.requestId),
      hashState: manifest.hashState,
      lock: options.lock,
    };
    const attributes = attributesToCommit(options, content);
    const result = await commit(context, upload, { ...version, attributes, mutation, timeoutMs, signal, tracer });
    progress.finish();
    return result;
  } catch (thrown) {
    // A copy cannot be resumed.
    await freeFailedUpload(context, upload.options, QuorumError.from(thrown));
    throw thrown;
  }
}

function* withIndices(pieces: Iterable<ChunkPiece>): Generator<{ readonly piece: ChunkPiece; readonly index: number }> {
  let index = 0;
  for (const piece of pieces) yield { piece, index: index++ };
}

/** The same chunks, renumbered from 0 under one upload. */
function renumbered(extents: readonly Extent[], upload: Uint8Array): Extent[] {
  let next = 0;
  return extents.map((extent) => {
    const first = next;
    next += extent.checksums.length;
    return { ...extent, upload, first };
  });
}
