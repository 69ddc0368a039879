/**
 * A copy is a put whose chunks the DataNodes link, or fetch from each other. The vote and the chunks' retention work as
 * in any put.
 */
import {
  chunkBytesMax,
  type ChunkRef,
  chunksOf,
  type Extent,
  parseFileName,
  QuorumError,
  type CancelTimer,
} from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import type { FoundFile } from "../../files/file-calls.js";
import type { PutResult, ReadResult } from "../../model/file.js";
import { fromHex } from "../../model/hex.js";
import { ownerOf, type TransferContext } from "../context.js";
import { type ChunkedFile, locateChunks } from "../read/download.js";
import { foundBy } from "../read/found-file.js";
import { LeaseRenewal } from "../read/lease.js";
import type { Lifetime } from "../lifetime.js";
import { Progress } from "../progress.js";
import { hasQuorum } from "../../cluster/chunk-placement.js";
import { freeFailedUpload } from "./unfinished.js";
import { commit } from "./commit.js";
import { attributesToCommit, type CheckedPutOptions, needsPrecheck, putContent, precheckCondition } from "./put.js";
import { precheckQuota } from "./quota.js";
import { uploadIdsOf } from "./upload-ids.js";
import { Upload, type WriteOptions } from "./upload.js";
import { downloadChunk } from "./repair.js";

/**
 * Concurrent chunk copies per client: enough for links to share their fsyncs, and few enough to leave DataNodes room for
 * uploads.
 */
export const chunkCopiesMax = 16;

export async function copyFile(
  context: TransferContext,
  sourceFile: FoundFile,
  name: string,
  call: { readonly options: CheckedPutOptions; readonly lifetime: Lifetime },
): Promise<PutResult> {
  // Small content has already arrived with the answer.
  if (sourceFile.kind === "inline") return putContent(context, name, sourceFile.bytes, call);
  const { options, lifetime } = call;
  const { timeoutMs, signal, tracer } = options;
  const {
    file: { name: from, size },
    manifest,
  } = sourceFile;
  if (needsPrecheck(options)) await precheckCondition(context, name, options);
  const source = await locateChunks(context, sourceFile, { timeoutMs, lifetime });
  // Keeps the source's chunks readable, even if the file is overwritten during the copy.
  const sourceLease = new LeaseRenewal(context, { ...source, lifetime });
  const progress = new Progress(context.clock, { onProgress: options.onProgress, totalBytes: size, lifetime });
  const owner = await ownerOf(context, name, lifetime);
  await precheckQuota(context, { name, size, mutation: options.mutation, timeoutMs, lifetime });
  const ids = uploadIdsOf(context, options);
  const upload = new Upload(context, {
    name,
    owner,
    upload: ids.upload,
    timeoutMs,
    lifetime,
    progress,
    shortLease: true,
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
    const chunkCount = source.extents.reduce((sum, { checksums }) => sum + checksums.length, 0);
    await Promise.all(Array.from({ length: Math.min(chunkCount, chunkCopiesMax) }, copyRemaining));
    // Waits until every chunk is durable on a quorum. The vote follows in `commit`.
    await upload.settle();
    tracer?.recordTransfer(sinceMs, `${size} bytes were copied from ${from}`);

    const content = { size, etag: fromHex(sourceFile.file.etag, { what: "etag", byteLength: 32 }) };
    const version = {
      ...content,
      extents: renumbered(source.extents, ids.upload),
      hashState: manifest.hashState,
      lock: options.lock,
      keepEncryption: options.keepEncryption,
    };
    const attributes = attributesToCommit(options, content);
    const mutation = ids.finalMutation();
    const result = await commit(context, upload, { ...version, attributes, mutation, timeoutMs, signal, tracer });
    progress.finish();
    return result;
  } catch (thrown) {
    // A copy cannot be resumed.
    await freeFailedUpload(context, upload.options, QuorumError.from(thrown));
    throw thrown;
  }
}

function* withIndices(
  chunkRefs: Iterable<ChunkRef>,
): Generator<{ readonly chunkRef: ChunkRef; readonly index: number }> {
  let index = 0;
  for (const chunkRef of chunkRefs) yield { chunkRef, index: index++ };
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

// A chunk takes tens of milliseconds. A replica that lags the quorum by this much is abandoned, and fetches the chunk
// after the vote.
const stragglerMs = 500;
const callTimeoutMsMax = 10_000;

export interface ChunkCopy {
  readonly source: ChunkedFile;
  /** The chunk of `source` to copy. */
  readonly chunkRef: ChunkRef;
  /** The new chunk's index within the upload. */
  readonly index: number;
}

/**
 * Adds a chunk of another file to an upload. If too few replicas can copy it themselves, this client downloads and
 * uploads it, with the usual retries and errors.
 */
export async function copyChunk(context: TransferContext, upload: Upload, copy: ChunkCopy): Promise<void> {
  const { lifetime, progress } = upload.options;
  const holders = await copyOnReplicas(context, upload, copy);
  lifetime.check();
  if (hasQuorum(upload.placement(copy.index), (node) => holders.has(node))) progress?.add(copy.chunkRef.bytes);
  else await upload.send(copy.index, await downloadChunk(context, upload, copy.source, copy.chunkRef));
}

/**
 * For a part whose content is being read from another file: lets the DataNodes share each chunk that is a whole chunk of
 * that file, and has the same replicas. Any other is sent sooner than it is fetched.
 *
 * @param first the index of the part's first chunk
 */
export async function sharingChunksOf(
  context: TransferContext,
  upload: Upload,
  { read, first }: { readonly read: ReadResult; readonly first: number },
): Promise<WriteOptions["isDurable"]> {
  const found = foundBy(read);
  if (found?.kind !== "manifest") return undefined;
  const source = await locateChunks(context, found, upload.options);
  const { bucket } = parseFileName(found.ownerName ?? source.name);
  // Its chunks may be shards by now.
  if (context.view().buckets.find(({ name }) => name === bucket)?.store) return undefined;
  return async (index, { bytes, checksum }) => {
    const offset = read.offset + (index - first) * chunkBytesMax;
    const [chunkRef] = chunksOf(source.extents, { offset, length: bytes });
    if (chunkRef?.fileOffset !== offset || chunkRef.bytes !== bytes || chunkRef.checksum !== checksum) return false;
    const [from, to] = [
      context.view().chunkPlacement(bucket, chunkRef.upload, chunkRef.index),
      upload.placement(index),
    ];
    if (upload.shardLocations(index, bytes) || !to.nodes.every((node) => from.nodes.includes(node))) return false;
    const holders = await copyOnReplicas(context, upload, { source, chunkRef, index });
    return hasQuorum(to, (node) => holders.has(node));
  };
}

/** @returns the replicas on which the new chunk is durable */
async function copyOnReplicas(
  { clock, dataNodes, log }: TransferContext,
  upload: Upload,
  { source, chunkRef, index }: ChunkCopy,
): Promise<ReadonlySet<number>> {
  const { owner, upload: id, shortLease, timeoutMs, lifetime } = upload.options;
  const request = {
    owner: source.owner,
    upload: chunkRef.upload,
    index: chunkRef.index,
    target: { owner, upload: id, index, size: chunkRef.bytes, crc32c: chunkRef.checksum, shortLease },
  };
  const placement = upload.placement(index);
  const holders = new Set<number>();
  const controller = new AbortController();
  const call = { timeoutMs: Math.min(timeoutMs, callTimeoutMsMax), signal: controller.signal };
  const unsubscribe = lifetime.onEnd(() => controller.abort());
  let cancelTimer: CancelTimer | undefined;
  const requestCopy = async (node: number): Promise<void> => {
    const peer = dataNodes.targets.get(node)?.bulk;
    if (!peer || peer.backoffRemainingMs(clock.nowMs()) > 0) return;
    try {
      await peer.channel.unary(ChunkServiceService.copyChunk, request, call);
      peer.recordSuccess();
      holders.add(node);
      if (hasQuorum(placement, (each) => holders.has(each)))
        cancelTimer ??= clock.after(stragglerMs, () => controller.abort());
    } catch (thrown) {
      // Only a replica that was abandoned for lagging the quorum is backed off.
      if (controller.signal.aborted && !lifetime.ended) peer.recordFailure(clock.nowMs());
      log.debug("chunk.not-copied", { node, error: QuorumError.from(thrown).message });
    }
  };
  await Promise.all(placement.nodes.map(requestCopy));
  cancelTimer?.();
  unsubscribe();
  return holders;
}
