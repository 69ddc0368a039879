import { type CancelTimer, type ChunkPiece, QuorumError } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import { isSafe } from "../cluster/chunk-places.js";
import { type ChunkSource, downloadChunk } from "./chunk-repair.js";
import type { TransferContext } from "./transfer-context.js";
import type { Upload } from "./upload.js";

// A chunk takes tens of milliseconds. A replica that lags the quorum by this much is abandoned, and fetches the chunk
// after the vote.
const stragglerMs = 500;
const answerMsMax = 10_000;

export interface ChunkCopy {
  readonly source: ChunkSource;
  readonly piece: ChunkPiece;
  /** The new chunk's index within the upload. */
  readonly index: number;
}

/**
 * Adds a chunk of another file to an upload. If too few replicas can copy it themselves, because they run an older
 * release or are failing, this client downloads and uploads it, with the usual retries and errors.
 */
export async function copyChunk(context: TransferContext, upload: Upload, copy: ChunkCopy): Promise<void> {
  const { lifetime, progress } = upload.options;
  const holders = await askReplicas(context, upload, copy);
  lifetime.check();
  if (isSafe(upload.places(copy.index), (node) => holders.has(node))) progress.add(copy.piece.bytes);
  else await upload.send(copy.index, await downloadChunk(context, upload, copy.source, copy.piece));
}

/** @returns the replicas on which the new chunk is durable */
async function askReplicas(
  { clock, dataNodes, log }: TransferContext,
  upload: Upload,
  { source, piece, index }: ChunkCopy,
): Promise<ReadonlySet<number>> {
  const { owner, upload: id, timeoutMs, lifetime } = upload.options;
  const request = {
    owner: source.owner,
    upload: piece.upload,
    index: piece.index,
    target: { owner, upload: id, index, size: piece.bytes, crc32c: piece.checksum },
  };
  const places = upload.places(index);
  const holders = new Set<number>();
  const giveUp = new AbortController();
  const call = { timeoutMs: Math.min(timeoutMs, answerMsMax), signal: giveUp.signal };
  const forget = lifetime.onEnd(() => giveUp.abort());
  let cancelTimer: CancelTimer | undefined;
  const ask = async (node: number): Promise<void> => {
    const peer = dataNodes.targets.get(node)?.bulk;
    if (!peer || peer.backoffLeftMs(clock.nowMs()) > 0) return;
    try {
      await peer.channel.unary(ChunkServiceService.copyChunk, request, call);
      peer.worked();
      holders.add(node);
      if (isSafe(places, (each) => holders.has(each))) cancelTimer ??= clock.after(stragglerMs, () => giveUp.abort());
    } catch (thrown) {
      if (giveUp.signal.aborted && !lifetime.ended) peer.failed(clock.nowMs());
      log.debug("chunk.not-copied", { node, error: QuorumError.from(thrown).message });
    }
  };
  await Promise.all(places.nodes.map(ask));
  cancelTimer?.();
  forget();
  return holders;
}
