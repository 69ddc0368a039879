/**
 * A DataNode may die after a chunk has reached its write quorum but before the vote, leaving the chunk on fewer than W
 * live nodes, or without one of its shards. It is then read from the nodes and sent to its replicas, without reading
 * the source again.
 */
import {
  type ChunkRef,
  type ChunkRange,
  chunksOf,
  type Extent,
  extentBytes,
  includesPiece,
  type NodeFailure,
  QuorumError,
  shardsByScheme,
} from "@quorumfs/core";
import { hasQuorum } from "../../cluster/chunk-placement.js";
import { backoffMs } from "../../retry/backoff.js";
import type { TransferContext } from "../context.js";
import { type ChunkedFile, readChunks } from "../read/download.js";
import { type ChunkInventory, inventoryChunksMax, fetchInventory } from "./inventory.js";
import type { ChunkBuffer } from "./buffers.js";
import type { Upload } from "./upload.js";

// A coordinator may be cut off from a holder that this client reaches. Copies get by without that node.
const fruitlessRepairsMax = 2;

/** Builds the error for a chunk that no DataNode has. `unreachable` lists the nodes that did not answer. */
export type LostChunkErrorFactory = (chunkRef: ChunkRef, unreachable: readonly NodeFailure[]) => QuorumError;

/**
 * @param extents of this upload
 * @param lostError builds the error for a lost chunk; by default it says how to resume the upload
 * @returns whether any chunk was repaired
 * @throws QuorumError from `lostError` if no node has a chunk any more; otherwise the same errors as the upload
 */
export async function repairChunks(
  context: TransferContext,
  upload: Upload,
  extents: readonly Extent[],
  lostError: LostChunkErrorFactory = (chunkRef, unreachable) => lostChunkError(upload, chunkRef, unreachable),
): Promise<boolean> {
  let hasRepaired = false;
  for (const batch of batchesOf(extents)) if (await repairBatch(context, upload, batch, lostError)) hasRepaired = true;
  if (!hasRepaired) upload.fruitlessRepairs += 1;
  return hasRepaired;
}

/** A range of an extent's chunks. */
interface ExtentPart {
  readonly extent: Extent;
  readonly range: ChunkRange;
}

/** Splits extents into batches that fit one inventory request. */
export function* batchesOf(extents: readonly Extent[]): Generator<readonly ExtentPart[], void, undefined> {
  let batch: ExtentPart[] = [];
  let room = inventoryChunksMax;
  for (const extent of extents) {
    const { upload, first, checksums } = extent;
    for (let from = 0; from < checksums.length;) {
      const count = Math.min(room, checksums.length - from);
      batch.push({ extent, range: { upload, first: first + from, count } });
      from += count;
      room -= count;
      if (room > 0) continue;
      yield batch;
      batch = [];
      room = inventoryChunksMax;
    }
  }
  if (batch.length > 0) yield batch;
}

interface UnderReplicatedChunk {
  readonly extent: Extent;
  /** The whole chunk's index, size and checksum, without its content. */
  readonly chunkRef: ChunkRef;
  /** The nodes that answered have neither a copy nor enough shards. */
  readonly isLost: boolean;
}

async function repairBatch(
  context: TransferContext,
  upload: Upload,
  batch: readonly ExtentPart[],
  lostError: LostChunkErrorFactory,
): Promise<boolean> {
  const { clock, random } = context;
  const { owner, lifetime, timeoutMs } = upload.options;
  const ranges = batch.map(({ range }) => range);
  const startedAtMs = clock.nowMs();
  for (let round = 1; ; round += 1) {
    // Also renews the chunks' lease, and counts only the copies that a new version may still reference.
    const inventory = await lifetime.race(fetchInventory(context, owner, ranges, { renew: true, forVote: true }));
    const underReplicated = batch.flatMap((part) => findUnderReplicated(upload, part, inventory));
    // In a later round, a chunk that seemed lost has reappeared, which counts as a repair.
    if (underReplicated.length === 0) return round > 1;
    const lostChunk = underReplicated.find(({ isLost }) => isLost);
    if (!lostChunk) {
      await replicateChunks(context, upload, underReplicated).catch((cause: unknown) => {
        const { code, details } = QuorumError.from(cause);
        if (code !== "permission_denied" || details.quotaExceeded) throw cause;
        // The caller may write, since it has just renewed the lease.
        const message = `chunks of ${upload.options.name} have lost a copy, and this key may not read the others; send them again`;
        throw new QuorumError({ code: "unavailable", message, cause });
      });
      return true;
    }
    // Nodes that did not answer may have it, and may be back soon.
    const { unreachable } = inventory;
    if (unreachable.length === 0 || clock.nowMs() - startedAtMs >= timeoutMs)
      throw lostError(lostChunk.chunkRef, unreachable);
    await lifetime.race(new Promise<void>((resolve) => clock.after(backoffMs(round, random), resolve)));
  }
}

function findUnderReplicated(
  upload: Upload,
  { extent, range }: ExtentPart,
  inventory: ChunkInventory,
): readonly UnderReplicatedChunk[] {
  const underReplicated: UnderReplicatedChunk[] = [];
  const offset = (range.first - extent.first) * extent.chunkBytes;
  const length = Math.min(range.count * extent.chunkBytes, extentBytes(extent) - offset);
  for (const chunkRef of chunksOf([extent], { offset, length })) {
    const holders = inventory.holders(chunkRef.index, chunkRef);
    if (hasQuorum(upload.placement(chunkRef.index), (node) => holders.includes(node))) continue;
    const shards = inventory.shards(chunkRef.index, chunkRef);
    const hasAllShards = upload
      .shardLocations(chunkRef.index, chunkRef.bytes)
      ?.every((location) => includesPiece(shards, location));
    if (hasAllShards && upload.fruitlessRepairs < fruitlessRepairsMax) continue;
    const isDecodable = shardsByScheme(shards).some((group) => group.shards.size >= group.scheme.data);
    underReplicated.push({ extent, chunkRef, isLost: holders.length === 0 && !isDecodable });
  }
  return underReplicated;
}

async function replicateChunks(
  context: TransferContext,
  upload: Upload,
  underReplicated: readonly UnderReplicatedChunk[],
): Promise<void> {
  const { name, owner } = upload.options;
  for (const { extent, chunkRef } of underReplicated) {
    upload.sendAgain(
      chunkRef.index,
      await downloadChunk(context, upload, { name, owner, extents: [extent] }, chunkRef),
    );
  }
  // Waits until every chunk is durable on a quorum.
  await upload.settle();
}

/** Reads one chunk into a buffer of the upload. */
export async function downloadChunk(
  context: TransferContext,
  upload: Upload,
  source: ChunkedFile,
  { bytes, fileOffset }: ChunkRef,
): Promise<ChunkBuffer> {
  const { timeoutMs, lifetime } = upload.options;
  const buffer = await upload.buffer(bytes);
  try {
    const range = { offset: fileOffset, length: bytes };
    await readChunks(context, { ...source, range, timeoutMs, lifetime }, (fragment) => void buffer.append(fragment));
    return buffer;
  } catch (thrown) {
    upload.giveBack(buffer);
    throw thrown;
  }
}

function lostChunkError(upload: Upload, { index }: ChunkRef, unreachable: readonly NodeFailure[]): QuorumError {
  return new QuorumError({
    code: "unavailable",
    message:
      `chunk ${index} of ${upload.options.name} was stored, but no DataNode that answers still has it; ` +
      "upload the file again with the same request id and resume",
    details: { nodes: unreachable },
  });
}
