import type { CancelSignal, Channel, Clock } from "@quorumfs/core";
import { SyncServiceService } from "@quorumfs/proto";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { chunkKeyFromWire } from "../../store/chunks/chunk-wire.js";
import { watchedStream } from "../resync/scan-stream.js";

const scanTimeoutMs = 24 * 3_600_000;

export interface PullChunksOptions {
  readonly chunks: ChunkStore;
  readonly clock: Clock;
  readonly channel: Channel;
  readonly partitions: readonly PartitionVersion[];
  readonly signal: CancelSignal;
}

/** Owes each copy of some partitions that another DataNode has, and this one lacks. @throws as `pullChunksRoute` */
export async function oweListedChunks({ channel, partitions, chunks, clock, signal }: PullChunksOptions) {
  const request = { partitions: [...partitions] };
  const open = (callSignal: CancelSignal) =>
    channel.serverStream(SyncServiceService.pullChunks, request, { timeoutMs: scanTimeoutMs, signal: callSignal });
  for await (const message of watchedStream({ open, clock, signal })) {
    const keys = message.chunks.map(({ bucket, path, ...name }) =>
      chunkKeyFromWire({ ...name, owner: { bucket, path } }),
    );
    const missing = keys.filter((key) => !chunks.has(key));
    await chunks.owed.owe(missing, "listed");
  }
}
