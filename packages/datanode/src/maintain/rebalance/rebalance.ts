import { type Clock, type Log } from "@quorumfs/core";
import type { Jobs } from "../../jobs/jobs.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { Conflicts } from "../../store/records/conflicts.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { Peers } from "../../cluster/peers.js";
import type { VoteLinks } from "../../vote/coordinator/vote-links.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import type { Reconciler } from "../reconcile/reconciler.js";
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
  readonly coordinator: Coordinator;
  readonly links: VoteLinks;
  readonly peers: Peers;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  readonly reconciler: Reconciler;
  /** Called when partitions are fully copied. */
  readonly onSynced: () => void;
}

/** Wires together a DataNode's handling of partition moves. */
export class Rebalance {
  readonly cleanup: PartitionCleanup;
  readonly #options: RebalanceOptions;
  readonly #takeover: Takeover;
  #joinedRecords = 0;
  #joinedBytes = 0;

  constructor(options: RebalanceOptions) {
    const { self, jobs } = options;
    this.#options = options;
    const files = new FileTakeover(options);
    const pace = jobs.get("takeover");
    const onFileCopied = (bytes: number): void => {
      this.#joinedRecords += 1;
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
    });
    this.cleanup = new PartitionCleanup({
      ...options,
      keepConflicts: (partitions, signal) => keepMovedConflicts(options, partitions, signal),
    });
  }

  /** The joint partitions that are fully and durably copied. */
  synced(): readonly PartitionVersion[] {
    return this.#takeover.synced();
  }

  status(): RebalanceStatus {
    const { reconciler, jobs } = this.#options;
    const { joinedBytes, isHandingOver } = reconciler.status;
    const joiningPartitions = this.#takeover.pendingCount;
    return {
      joiningPartitions,
      joinedRecords: this.#joinedRecords,
      joinedBytes: this.#joinedBytes + joinedBytes,
      remainingMs: joiningPartitions > 0 ? jobs.get("chunks").status.remainingMs : 0,
      // The SuperNode lets a node leave when this is 0.
      leavingPartitions: this.cleanup.pendingCount || (isHandingOver ? 1 : 0),
      obstacle: this.#takeover.obstacle,
    };
  }
}
