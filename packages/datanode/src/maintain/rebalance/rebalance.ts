import { chunkPartition, type Clock, type Log } from "@quorumfs/core";
import type { Jobs } from "../../jobs/jobs.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { ChunkFetch } from "../../serve/large-files/fetch/chunk-fetch.js";
import type { ChunkPeers } from "../../serve/large-files/chunk-peers.js";
import type { Conflicts } from "../../store/records/conflicts.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { Peers } from "../../cluster/peers.js";
import type { VoteLinks } from "../../vote/coordinator/vote-links.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { ChunkDeparture } from "./chunk-departure.js";
import { ChunkTakeover } from "./chunk-takeover.js";
import { FileTakeover } from "./file-takeover.js";
import type { LocalPartitions, PartitionVersion } from "../../cluster/local-partitions.js";
import { PartitionCleanup } from "./leaving.js";
import { keepMovedConflicts, type MovedConflictsOptions } from "./moved-conflicts.js";
import { RecordTakeover } from "./record-takeover.js";
import { RecordWindows } from "./record-windows.js";
import { Takeover } from "./takeover.js";

/** Progress of the partitions that are moving to or from this node. */
export interface RebalanceStatus {
  /** Incoming partitions that are not fully copied yet. */
  readonly joiningPartitions: number;
  /** Records and bytes fetched for incoming partitions so far. */
  readonly joinedRecords: number;
  readonly joinedBytes: number;
  /** Estimated time to finish copying; 0 if unknown or idle. */
  readonly remainingMs: number;
  /** Outgoing partitions that may still have data here. */
  readonly leavingPartitions: number;
  /** Explains to the user what blocks progress; empty if nothing does. */
  readonly obstacle: string;
}

export interface RebalanceOptions extends Pick<MovedConflictsOptions, "whenWitnessesAsked" | "history" | "disk"> {
  readonly conflicts: Conflicts;
  readonly self: LocalNode;
  readonly store: ClusterStore;
  readonly localPartitions: LocalPartitions;
  readonly replica: LocalReplica;
  readonly context: ReplicaContext;
  readonly chunks: ChunkStore;
  readonly chunkPeers: ChunkPeers;
  readonly fetch: ChunkFetch;
  readonly coordinator: Coordinator;
  readonly links: VoteLinks;
  readonly peers: Peers;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  /** Whether this node may hold shards that belong elsewhere. */
  readonly hasPiecesToHandOver: () => boolean;
  /**
   * Called when partitions are fully copied. At that point this node does not know which versions reference their
   * chunks.
   */
  readonly onSynced: () => void;
}

/** Wires together a DataNode's handling of partition moves. */
export class Rebalance {
  readonly #takeover: Takeover;
  readonly #cleanup: PartitionCleanup;
  readonly #hasPiecesToHandOver: () => boolean;
  #joinedRecords = 0;
  #joinedBytes = 0;

  constructor(options: RebalanceOptions) {
    const { self, jobs } = options;
    this.#hasPiecesToHandOver = options.hasPiecesToHandOver;
    const files = new FileTakeover(options);
    const pace = jobs.get("takeover");
    const onFileCopied = (bytes: number): void => {
      this.#joinedRecords += 1;
      this.#joinedBytes += bytes;
    };
    const onFetched = (bytes: number): void => {
      this.#joinedBytes += bytes;
    };
    this.#takeover = new Takeover({
      ...options,
      records: {
        run: (partitions, signal) => {
          const windows = new RecordWindows({ ...options, self: self.id });
          return new RecordTakeover({ ...options, self: self.id, windows, files, pace, onFileCopied }).run(
            partitions,
            signal,
          );
        },
      },
      chunks: {
        run: (partitions, signal) =>
          new ChunkTakeover({ ...options, self: self.id, pace, onFetched }).run(partitions, signal),
      },
    });
    const departure = new ChunkDeparture({ ...options, pace });
    this.#cleanup = new PartitionCleanup({
      ...options,
      chunks: departure,
      keepConflicts: (partitions, signal) => keepMovedConflicts(options, partitions, signal),
    });
    options.chunks.onForeign(({ upload, index }) => {
      this.#cleanup.onForeignData(chunkPartition(options.store.view.layout, upload, index));
    });
  }

  start(): void {
    this.#cleanup.start();
    this.#takeover.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await Promise.all([this.#takeover.close(), this.#cleanup.close()]);
  }

  /** The joint partitions that are fully and durably copied. */
  synced(): readonly PartitionVersion[] {
    return this.#takeover.synced();
  }

  status(): RebalanceStatus {
    return {
      joiningPartitions: this.#takeover.pendingCount,
      joinedRecords: this.#joinedRecords,
      joinedBytes: this.#joinedBytes,
      remainingMs: this.#takeover.remainingMs,
      // The SuperNode lets a node leave when this is 0.
      leavingPartitions: this.#cleanup.pendingCount || (this.#hasPiecesToHandOver() ? 1 : 0),
      obstacle: this.#takeover.obstacle || this.#cleanup.obstacle,
    };
  }
}
