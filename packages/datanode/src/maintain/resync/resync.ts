import {
  type Clock,
  type Log,
  type NodeId,
  type Random,
  type Route,
  serverStreamRoute,
  unaryRoute,
} from "@quorumfs/core";
import { SyncServiceService, SyncState, type SyncStatus } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Peers } from "../../cluster/peers.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { ConditionWatch } from "../../observe/condition-watch.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { VoteLinks } from "../../vote/coordinator/vote-links.js";
import { votingCaller } from "../../vote/replica/caller.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import type { RebalanceStatus } from "../rebalance/rebalance.js";
import type { Reconciler } from "../reconcile/reconciler.js";
import { CatchUp, type CatchUpOptions } from "./catch-up.js";
import { answerComparison, type ComparisonSource } from "./compare-digests.js";
import type { Digests } from "./digests.js";
import type { PartitionGate } from "./partition-gate.js";
import { type FetchOutcome, RecordCatchUp } from "./record-catch-up.js";
import { RecordSource } from "./record-source.js";

interface ResyncRoutesOptions {
  readonly context: ReplicaContext;
  readonly gate: PartitionGate;
  readonly digests: ComparisonSource;
  readonly records: RecordSource;
}

export interface ResyncOptions {
  readonly digests: Digests;
  readonly context: ReplicaContext;
  readonly gate: PartitionGate;
  readonly replica: LocalReplica;
  readonly store: ClusterStore;
  readonly peers: Peers;
  readonly links: VoteLinks;
  readonly coordinator: Coordinator;
  readonly chunks: ChunkStore;
  readonly reconciler: Pick<Reconciler, "comparison" | "status">;
  readonly isLocal: (node: NodeId) => boolean;
  readonly onPeerConnected: CatchUpOptions["onPeerConnected"];
  readonly rebalance: () => RebalanceStatus;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly jobs: Jobs;
  readonly compareEveryMs: number;
  /** Notified of fetched records. */
  readonly conditions: Pick<ConditionWatch, "fetching" | "fetched">;
}

/** Wires together replica synchronization: serving this node's records to peers, and catching up from them. */
export class Resync {
  readonly routes: readonly Route[];
  readonly #options: ResyncOptions;
  readonly #catchUp: CatchUp;
  readonly #records: RecordCatchUp;

  constructor(options: ResyncOptions) {
    const { digests, context, gate, replica, clock, jobs, refresh } = options;
    this.#options = options;
    const records = new RecordSource({ replica, context, gate, recent: digests.recent, clock, jobs });
    this.routes = resyncRoutes({ context, gate, digests, records });
    this.#records = new RecordCatchUp({ ...options, pace: jobs.get("catch-up") });
    jobs.get("takeover").watch(() => {
      const { joiningPartitions, remainingMs, obstacle } = options.rebalance();
      return { items: joiningPartitions, remainingMs, obstacle };
    });
    this.#catchUp = new CatchUp({
      ...options,
      records: this.#records,
      chunks: options.reconciler.comparison,
      holds: (partition) => context.holds(partition),
      refresh: () => refresh().catch(() => undefined),
    });
  }

  get status(): SyncStatus {
    const { reconciler, rebalance } = this.#options;
    const { state, obstacle, ...progress } = this.#catchUp.status;
    const rebalanceStatus = rebalance();
    const { owedChunks: behindChunks, isChecking, obstacle: chunkObstacle } = reconciler.status;
    const checkedState = isChecking ? SyncState.SYNC_STATE_COMPARING : state;
    const chunkState = behindChunks > 0 ? SyncState.SYNC_STATE_CATCHING_UP : checkedState;
    return {
      ...progress,
      ...rebalanceStatus,
      state: state === SyncState.SYNC_STATE_IN_SYNC ? chunkState : state,
      remainingMs: Math.max(progress.remainingMs, rebalanceStatus.remainingMs),
      behindChunks,
      obstacle: obstacle || rebalanceStatus.obstacle || chunkObstacle,
    };
  }

  get hasCaughtUp(): boolean {
    return this.#catchUp.hasCaughtUp;
  }

  /** Outcomes of the catch-up fetches since the start. */
  get fetched(): Readonly<Record<FetchOutcome, number>> {
    return this.#records.totals;
  }

  start(): void {
    const { digests, replica } = this.#options;
    this.#catchUp.start();
    digests.start(() => replica.unsyncedFiles());
  }
}

/** SyncService: CompareDigests, PullRecords. `votingCaller` throws unless the caller is a DataNode of this cluster. */
export function resyncRoutes({ context, gate, digests, records }: ResyncRoutesOptions): readonly Route[] {
  return [
    unaryRoute(SyncServiceService.compareDigests, (request, call) => {
      votingCaller(call, context);
      return answerComparison(request, { digests, gate });
    }),
    serverStreamRoute(SyncServiceService.pullRecords, (request, call) => {
      votingCaller(call, context);
      return records.pull(request, call.signal);
    }),
  ];
}
