import { type Clock, type Disk, type Log, type Random, type Route } from "@quorumfs/core";
import type { SyncStatus } from "@quorumfs/proto";
import type { SetAsideStores } from "@quorumfs/storage";
import type { Cluster } from "../cluster/cluster.js";
import type { LocalState } from "../cluster/local-state.js";
import type { Jobs } from "../jobs/jobs.js";
import type { Observability } from "../observe/observe.js";
import type { Serving } from "../serve/serve.js";
import type { Conflicts } from "../store/records/conflicts.js";
import type { Store } from "../store/store.js";
import { RecordRepair } from "../vote/coordinator/record-repair.js";
import type { Voting } from "../vote/vote.js";
import { dropDeletedBuckets } from "./gc/deleted-buckets.js";
import { TombstoneCollector } from "./gc/tombstone-collector.js";
import { Quarantine } from "./quarantine/quarantine.js";
import { pullChunksRoute } from "./rebalance/chunk-source.js";
import { PartitionCleanup } from "./rebalance/leaving.js";
import { Takeover } from "./rebalance/takeover.js";
import { Reconciler } from "./reconcile/reconciler.js";
import { conflictRoutes, type ConflictRoutesOptions } from "./recovery/conflict-routes.js";
import { recoveryRoutes } from "./recovery/recovery-routes.js";
import { CatchUp } from "./resync/catch-up.js";
import type { Digests } from "./resync/digests.js";
import { PartitionGate } from "./resync/partition-gate.js";
import { RecordCatchUp } from "./resync/record-catch-up.js";
import { RecordSource } from "./resync/record-source.js";
import { resyncRoutes, syncStatusOf } from "./resync/resync.js";
import { DataIntegrity } from "./scrub/data-integrity.js";

export interface MaintenanceOptions extends Pick<ConflictRoutesOptions, "fileAudit"> {
  readonly disk: Disk;
  readonly local: LocalState;
  readonly store: Store;
  readonly cluster: Cluster;
  readonly vote: Voting;
  readonly serve: Serving;
  readonly observe: Observability;
  /** Kept up to date by the replica. */
  readonly digests: Digests;
  readonly conflicts: Conflicts;
  readonly setAsideStores: SetAsideStores | undefined;
  readonly uploadLeaseMs: number;
  readonly quarantineMs: number;
  readonly scrubPeriodMs: number;
  readonly tombstoneGraceMs: number;
  readonly compareEveryMs: number;
  readonly jobs: Jobs;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** A node's background work: repair, rebalancing, erasure coding, catch-up and tombstone collection. */
export class Maintenance {
  readonly routes: readonly Route[];
  readonly integrity: DataIntegrity;
  readonly takeover: Takeover;
  readonly cleanup: PartitionCleanup;
  readonly reconciler: Reconciler;
  readonly records: RecordCatchUp;
  readonly catchUp: CatchUp;
  readonly quarantine: Quarantine;
  readonly tombstones: TombstoneCollector;
  readonly #options: MaintenanceOptions;

  constructor(options: MaintenanceOptions) {
    const { cluster, local, observe, digests, jobs } = (this.#options = options);
    const { context, replica, links, coordinator, isLocal, onPeerConnected } = options.vote;
    const { large, lister, history } = options.serve;
    const shared = {
      ...options,
      ...{ context, replica, links, coordinator, isLocal, onPeerConnected, large, lister, history },
      self: local.self,
      // `store` holds the cluster view; `options.store` holds the node's chunks.
      store: local.store,
      chunks: options.store.chunks,
      localPartitions: local.localPartitions,
      peers: cluster.peers,
      refresh: cluster.refresh,
      conditions: observe.conditions,
      events: observe.events,
      run: local.identity.incarnation,
      summarizedSince: local.identity.summarizedSince,
      gate: new PartitionGate(context),
    };
    const integrity = (this.integrity = new DataIntegrity({
      ...shared,
      recordRepair: new RecordRepair({ ...shared, replica: replica.repair }),
      onScrubbed: () => {
        reconciler.onScrubbed();
        digests.recount();
        this.tombstones.onScrubbed();
      },
    }));
    const hasRecordsToCheck = () => this.cleanup.hasRecordsToCheck;
    const reconciler: Reconciler = (this.reconciler = new Reconciler({ ...shared, integrity, hasRecordsToCheck }));
    this.takeover = new Takeover({ ...shared, onSynced: () => cluster.sendHeartbeatNow() });
    this.cleanup = new PartitionCleanup({
      ...shared,
      reconciler,
      whenWitnessesAsked: () => cluster.whenWitnessesAsked(),
    });
    this.records = new RecordCatchUp({ ...shared, pace: jobs.get("catch-up") });
    this.catchUp = new CatchUp({ ...shared, records: this.records, chunks: reconciler.comparison });
    this.tombstones = new TombstoneCollector({ ...shared, graceMs: options.tombstoneGraceMs });
    dropDeletedBuckets({ ...shared, buckets: replica.buckets });
    const quarantine = (this.quarantine = new Quarantine({ ...shared, periodMs: options.quarantineMs }));
    this.routes = [
      ...integrity.routes,
      ...resyncRoutes({ ...shared, records: new RecordSource({ ...shared, recent: digests.recent }) }),
      ...reconciler.routes,
      ...recoveryRoutes({ ...shared, quarantine }),
      ...conflictRoutes(shared),
      pullChunksRoute(shared),
      quarantine.route,
    ];
  }

  get syncStatus(): SyncStatus {
    return syncStatusOf(this);
  }

  start(): void {
    const { digests, vote, jobs } = this.#options;
    this.catchUp.start();
    digests.start(() => vote.replica.unsyncedFiles());
    this.tombstones.start();
    jobs.start();
    this.quarantine.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await Promise.all([this.#options.jobs.close(), this.integrity.scrub.close(), this.quarantine.close()]);
  }
}
