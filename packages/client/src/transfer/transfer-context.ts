import type { Clock, Log, Random, Semaphore } from "@quorumfs/core";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { FileCalls } from "../files/file-calls.js";
import type { DataNodes } from "../routing/data-nodes.js";
import type { ChunkCache } from "./chunk-cache.js";
import type { ChunkHedging } from "./chunk-hedging.js";
import type { CommitTurns } from "./commit-turns.js";
import type { ReadAhead } from "./read-ahead.js";
import type { Staging } from "./staging.js";
import type { UploadBuffers } from "./upload-buffers.js";

/** What the transfers of one client share. */
export interface TransferContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly calls: FileCalls;
  readonly dataNodes: DataNodes;
  /**
   * The newest cluster view. @throws QuorumError `unavailable` while the cluster is forming, `cancelled` after close
   */
  readonly view: () => ClusterView;
  readonly staging: Staging;
  readonly buffers: UploadBuffers;
  readonly commitTurns: CommitTurns;
  readonly readAhead: ReadAhead;
  readonly chunkCache?: ChunkCache | undefined;
  readonly hedging: ChunkHedging;
  /** Limits the appends that hold up to a chunk in memory across their retries. */
  readonly largeAppends: Semaphore;
  /** Limits the chunks that DataNodes copy for this client at once. */
  readonly chunkCopies: Semaphore;
}
