/** Lists this node's chunks of given partitions for other nodes, in one scan of all chunk rows. */
import {
  type CancelSignal,
  chunkPartition,
  type Clock,
  QuorumError,
  type Route,
  serverStreamRoute,
} from "@quorumfs/core";
import { type PullChunksRequest, type PullChunksResponse, type PulledChunk, SyncServiceService } from "@quorumfs/proto";
import type { Jobs } from "../../jobs/jobs.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { votingCaller } from "../../vote/replica/caller.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import type { PartitionGate } from "../resync/partition-gate.js";
import { inMessages, keepAliveMs } from "../resync/scan-stream.js";

/** Maximum concurrent scans: one for each node of a large cluster. Each holds a page of rows in memory. */
const scansMax = 64;

/** Rows scanned before giving way to clients: less than a millisecond of work. */
const rowsPerBatch = 256;

export interface ChunkSourceOptions {
  readonly chunks: ChunkStore;
  readonly context: ReplicaContext;
  readonly gate: PartitionGate;
  readonly clock: Clock;
  readonly jobs: Jobs;
}

/**
 * SyncService.PullChunks: lists the live local copies of some partitions, producing each message on demand.
 *
 * It fails with what {@link PartitionGate.check} throws, also at the end if a layout changed meanwhile, and with
 * `resource_exhausted` if there are too many concurrent scans.
 */
export function pullChunksRoute({ chunks: store, context, gate, clock, jobs }: ChunkSourceOptions): Route {
  let activeScans = 0;

  async function* pull({ partitions }: PullChunksRequest, signal: CancelSignal): AsyncGenerator<PullChunksResponse> {
    if (activeScans >= scansMax) throw overloaded();
    activeScans += 1;
    try {
      await gate.enter(partitions);
      const batches = scan(new Set(partitions.map(({ partition }) => partition)));
      for await (const chunks of inMessages(batches, { clock, job: jobs.get("takeover"), signal })) yield { chunks };
      // A partition that has moved away meanwhile may have been dropped while it was read.
      gate.check(partitions);
    } finally {
      activeScans -= 1;
    }
  }

  async function* scan(partitions: ReadonlySet<number>): AsyncGenerator<PulledChunk[]> {
    const layout = context.layout();
    const chunks: PulledChunk[] = [];
    let rows = 0;
    for await (const { key, content, isRetired } of store.entries()) {
      const { owner, upload, index } = key;
      if (content && !isRetired && !key.shard && partitions.has(chunkPartition(layout, upload, index))) {
        chunks.push({ ...owner, upload, index, size: content.size, crc32c: content.checksum });
      }
      rows += 1;
      if (rows % rowsPerBatch === 0) yield chunks.splice(0);
    }
    yield chunks;
  }

  return serverStreamRoute(SyncServiceService.pullChunks, (request, call) => {
    // Throws unless the caller is a DataNode of this cluster.
    votingCaller(call, context);
    return pull(request, call.signal);
  });
}

function overloaded(): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: "too many DataNodes are already listing this node's chunks",
    details: { retryAfterMs: keepAliveMs },
  });
}
