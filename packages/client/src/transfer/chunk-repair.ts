/**
 * A DataNode may die after a chunk has reached its write quorum but before the vote, leaving the chunk on fewer than W
 * live nodes. It is then copied from a node that has it to the other replicas, without reading the source again.
 */
import {
  type ChunkPiece,
  type ChunkRange,
  chunksOf,
  type Extent,
  extentBytes,
  type NodeFailure,
  QuorumError,
} from "@quorumfs/core";
import { isSafe } from "../cluster/chunk-places.js";
import { backoffMs } from "../retry/backoff.js";
import { type ChunkInventory, inventoryChunksMax, takeInventory } from "./chunk-inventory.js";
import type { ChunkBuffer } from "./chunk-buffer.js";
import type { ChunkOwner } from "./chunk-owner.js";
import { Download } from "./download.js";
import type { TransferContext } from "./transfer-context.js";
import type { Upload } from "./upload.js";

/** Builds the error for a chunk that no DataNode has. `silent` lists the nodes that did not answer. */
export type LostChunk = (piece: ChunkPiece, silent: readonly NodeFailure[]) => QuorumError;

/**
 * @param extents of this upload
 * @param lost builds the error for a lost chunk; by default it says how to resume the upload
 * @returns whether any chunk was repaired
 * @throws QuorumError `lost` if no node has a chunk any more; otherwise the same errors as the upload
 */
export async function repairChunks(
  context: TransferContext,
  upload: Upload,
  extents: readonly Extent[],
  lost: LostChunk = (piece, silent) => gone(upload, piece, silent),
): Promise<boolean> {
  let hasRepaired = false;
  for (const batch of batchesOf(extents)) if (await repairBatch(context, upload, batch, lost)) hasRepaired = true;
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

interface Lacking {
  readonly extent: Extent;
  readonly piece: ChunkPiece;
  /** No node that answered has the chunk. */
  readonly isLost: boolean;
}

async function repairBatch(
  context: TransferContext,
  upload: Upload,
  batch: readonly ExtentPart[],
  lost: LostChunk,
): Promise<boolean> {
  const { clock, random } = context;
  const { owner, lifetime, timeoutMs } = upload.options;
  const ranges = batch.map(({ range }) => range);
  const startedAtMs = clock.nowMs();
  for (let round = 1; ; round += 1) {
    const inventory = await lifetime.race(takeInventory(context, owner, ranges, { renew: true, forVote: true }));
    const lacking = batch.flatMap((part) => lackingOf(upload, part, inventory));
    if (lacking.length === 0) return round > 1;
    const missing = lacking.find(({ isLost }) => isLost);
    if (!missing) {
      await copy(context, upload, lacking);
      return true;
    }
    // Nodes that did not answer may have it, and may be back soon.
    const { silent } = inventory;
    if (silent.length === 0 || clock.nowMs() - startedAtMs >= timeoutMs) throw lost(missing.piece, silent);
    await lifetime.race(new Promise<void>((resolve) => clock.after(backoffMs(round, random), resolve)));
  }
}

function lackingOf(upload: Upload, { extent, range }: ExtentPart, inventory: ChunkInventory): readonly Lacking[] {
  const lacking: Lacking[] = [];
  const offset = (range.first - extent.first) * extent.chunkBytes;
  const length = Math.min(range.count * extent.chunkBytes, extentBytes(extent) - offset);
  for (const piece of chunksOf([extent], { offset, length })) {
    const holders = inventory.holders(piece.index, piece);
    if (isSafe(upload.places(piece.index), (node) => holders.includes(node))) continue;
    lacking.push({ extent, piece, isLost: holders.length === 0 });
  }
  return lacking;
}

async function copy(context: TransferContext, upload: Upload, lacking: readonly Lacking[]): Promise<void> {
  const { name, owner } = upload.options;
  for (const { extent, piece } of lacking) {
    upload.sendAgain(piece.index, await downloadChunk(context, upload, { name, owner, extents: [extent] }, piece));
  }
  await upload.settle();
}

export interface ChunkSource {
  readonly name: string;
  readonly owner: ChunkOwner;
  readonly extents: readonly Extent[];
}

/** Reads one chunk into a buffer of the upload. */
export async function downloadChunk(
  context: TransferContext,
  upload: Upload,
  source: ChunkSource,
  { bytes, fileOffset }: ChunkPiece,
): Promise<ChunkBuffer> {
  const { timeoutMs, lifetime } = upload.options;
  const buffer = await upload.buffer(bytes);
  try {
    await lifetime.withChild(async (reading) => {
      const range = { offset: fileOffset, length: bytes };
      const download = new Download(context, { ...source, range, timeoutMs, lifetime: reading });
      for (let piece = await download.next(); piece; piece = await download.next()) buffer.append(piece);
    });
    return buffer;
  } catch (thrown) {
    upload.giveBack(buffer);
    throw thrown;
  }
}

function gone(upload: Upload, { index }: ChunkPiece, silent: readonly NodeFailure[]): QuorumError {
  return new QuorumError({
    code: "unavailable",
    message:
      `chunk ${index} of ${upload.options.name} was stored, but no DataNode that answers still has it; ` +
      "upload the file again with the same request id and resume",
    details: { nodes: silent },
  });
}
