import { type CancelSignal, type Channel, type Clock, invalidArgument } from "@quorumfs/core";
import { type PulledChunk as ChunkMessage, SyncServiceService } from "@quorumfs/proto";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import { chunkKeyFromWire } from "../../store/chunks/chunk-wire.js";
import { watchedStream } from "../resync/watched-stream.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";

/** Time limit for one scan, including the time that the caller spends processing the results. */
const scanTimeoutMs = 24 * 3_600_000;

/** A chunk that another node has. */
export interface PulledChunk {
  readonly key: ChunkKey;
  readonly content: ChunkContent;
}

/**
 * Lists another DataNode's live chunks of some partitions, in pages. Each chunk existed at some time during the call.
 * Pages are fetched on demand, and leaving the loop ends the call.
 *
 * @param options.channel for bulk data
 * @throws QuorumError `unavailable`: the node cannot be reached, does not hold a partition, or does not know the layout
 * yet; `precondition_failed`: it follows a newer layout; `resource_exhausted`: too many concurrent scans; `cancelled`
 * by `signal`
 */
export async function* pullChunks(options: {
  readonly channel: Channel;
  readonly partitions: readonly PartitionVersion[];
  readonly clock: Clock;
  readonly signal: CancelSignal;
}): AsyncGenerator<readonly PulledChunk[]> {
  const { channel, partitions, clock, signal } = options;
  const request = { partitions: [...partitions] };
  const messages = watchedStream({
    open: (callSignal) =>
      channel.serverStream(SyncServiceService.pullChunks, request, { timeoutMs: scanTimeoutMs, signal: callSignal }),
    clock,
    signal,
  });
  for await (const { chunks } of messages) if (chunks.length > 0) yield chunks.map(chunkFromWire);
}

function chunkFromWire(message: ChunkMessage): PulledChunk {
  const { bucket, path, upload, index, size, crc32c: checksum } = message;
  if (size === 0) throw invalidArgument("a chunk must have at least one byte");
  return { key: chunkKeyFromWire({ owner: { bucket, path }, upload, index }), content: { size, checksum } };
}
