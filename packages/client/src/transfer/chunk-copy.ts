import { type CancelTimer, type ChunkPiece, QuorumError } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import { hasQuorum } from "../cluster/chunk-placement.js";
import { type ChunkSource, downloadChunk } from "./chunk-repair.js";
import type { TransferContext } from "./transfer-context.js";
import type { Upload } from "./upload.js";

// A chunk takes tens of milliseconds. A replica that lags the quorum by this much is abandoned, and fetches the chunk
// after the vote.
const stragglerMs = 500;
const callTimeoutMsMax = 10_000;

export interface ChunkCopy {
  readonly source: ChunkSource;
  /** The chunk of `source` to copy. */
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
  const holders = await copyOnReplicas(context, upload, copy);
  lifetime.check();
  if (hasQuorum(upload.placement(copy.index), (node) => holders.has(node))) progress.add(copy.piece.bytes);
  else await upload.send(copy.index, await downloadChunk(context, upload, copy.source, copy.piece));
}

/** @returns the replicas on which the new chunk is durable */
async function copyOnReplicas(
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
