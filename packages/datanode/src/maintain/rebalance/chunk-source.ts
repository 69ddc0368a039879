/** Lists this node's chunks of given partitions for other nodes, in one scan of all chunk rows. */
import {
  type CancelSignal,
  chunkPartition,
  type Clock,
  QuorumError,
  type Route,
  serverStreamRoute,
} from "@quorumfs/core";
import { type PulledChunk, type PullChunksRequest, type PullChunksResponse, SyncServiceService } from "@quorumfs/proto";
import type { Jobs } from "../../jobs/jobs.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { votingCaller } from "../../vote/replica/caller.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import type { PartitionGate } from "../resync/partition-gate.js";

/** Maximum concurrent scans: one for each node of a large cluster. Each holds a page of rows in memory. */
const scansMax = 64;

/** Chunks per message: about 100 KiB with typical paths, 2 MiB with the longest. */
const messageChunksMax = 1024;

/** Rows scanned before yielding to the event loop: a millisecond or two of work. */
const rowsPerTurn = 1024;

/** A message is sent at least this often, to tell the receiver that the scan is still running. */
const keepAliveMs = 2000;

export interface ChunkSourceOptions {
  readonly chunks: Pick<ChunkStore, "entries">;
  readonly context: ReplicaContext;
  readonly gate: PartitionGate;
  readonly clock: Clock;
  readonly jobs: Jobs;
}

export class ChunkSource {
  readonly #options: ChunkSourceOptions;
  #activeScans = 0;

  constructor(options: ChunkSourceOptions) {
    this.#options = options;
  }

  get route(): Route {
    return serverStreamRoute(SyncServiceService.pullChunks, (request, call) => {
      // Throws unless the caller is a DataNode of this cluster.
      votingCaller(call, this.#options.context);
      return this.pull(request, call.signal);
    });
  }

  /**
   * Lists the live local copies of some partitions, producing each message on demand.
   *
   * @throws QuorumError what {@link PartitionGate.check} throws, also at the end if a layout changed meanwhile;
   * `resource_exhausted`: too many concurrent scans
   */
  async *pull({ partitions }: PullChunksRequest, signal: CancelSignal): AsyncGenerator<PullChunksResponse> {
    const { gate } = this.#options;
    if (this.#activeScans >= scansMax) throw overloaded();
    this.#activeScans += 1;
    try {
      await gate.enter(partitions);
      yield* this.#scan(new Set(partitions.map(({ partition }) => partition)), signal);
      // A partition that has moved away meanwhile may have been dropped while it was read.
      gate.check(partitions);
    } finally {
      this.#activeScans -= 1;
    }
  }

  async *#scan(partitions: ReadonlySet<number>, signal: CancelSignal): AsyncGenerator<PullChunksResponse> {
    const { chunks: store, context, clock, jobs } = this.#options;
    const layout = context.layout();
    let chunks: PulledChunk[] = [];
    let sentAtMs = clock.nowMs();
    let rows = 0;
    for await (const { key, content, isRetired } of store.entries()) {
      if (signal.aborted) return;
      const { owner, upload, index } = key;
      if (content && !isRetired && !key.shard && partitions.has(chunkPartition(layout, upload, index))) {
        chunks.push({
          bucket: owner.bucket,
          path: owner.path,
          upload,
          index,
          size: content.size,
          crc32c: content.checksum,
        });
      }
      rows += 1;
      if (rows % rowsPerTurn === 0) {
        await new Promise<void>((resolve) => clock.endOfTurn(resolve));
        await jobs.get("takeover").yieldToClients(signal);
      }
      if (chunks.length < messageChunksMax && clock.nowMs() - sentAtMs < keepAliveMs) continue;
      yield { chunks };
      chunks = [];
      sentAtMs = clock.nowMs();
    }
    if (chunks.length > 0) yield { chunks };
  }
}

function overloaded(): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: "too many DataNodes are already listing this node's chunks",
    details: { retryAfterMs: keepAliveMs },
  });
}
