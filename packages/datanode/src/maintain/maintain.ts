import type { Clock, Disk, Log, Random, Route } from "@quorumfs/core";
import type { DamageCounts, SyncStatus } from "@quorumfs/proto";
import type { SetAsideStores } from "@quorumfs/storage";
import type { Cluster } from "../cluster/cluster.js";
import type { LocalState } from "../cluster/local-state.js";
import type { Content } from "../content/content.js";
import type { Jobs } from "../jobs/jobs.js";
import type { Observability } from "../observe/observe.js";
import type { ChunkStore } from "../store/chunks/chunk-store.js";
import type { OwedFiles } from "../store/chunks/tasks/owed-files.js";
import type { Conflicts } from "../store/records/conflicts.js";
import { RecordRepair } from "../damage/record-repair.js";
import type { Voting } from "../vote/vote.js";
import { dropDeletedBuckets } from "./gc/deleted-buckets.js";
import { EndedUploads, type EndedUploadsOptions } from "./gc/ended-uploads.js";
import { TombstoneCollector } from "./gc/tombstone-collector.js";
import { pullChunksRoute } from "./rebalance/chunk-source.js";
import { PartitionCleanup } from "./rebalance/leaving.js";
import { Takeover } from "./rebalance/takeover.js";
import { ChunkUpkeep } from "./reconcile/chunk-upkeep.js";
import { LostRecords } from "../damage/lost-records.js";
import { Quarantine } from "./recovery/quarantine.js";
import { recoveryRoutes } from "./recovery/recovery-routes.js";
import { CatchUp } from "./resync/catch-up.js";
import type { Digests } from "./resync/digests.js";
import { PartitionGate } from "./resync/partition-gate.js";
import { RecordCatchUp } from "./resync/record-catch-up.js";
import { RecordSource } from "./resync/record-source.js";
import { resyncRoutes, syncStatusOf } from "./resync/resync.js";
import { DataIntegrity } from "./scrub/data-integrity.js";
import { keyFenceRoutes } from "./key-fence-routes.js";
import { snapshotRoutes } from "./snapshots/snapshot-routes.js";
import type { SpareRecords } from "../damage/spare/spare-records.js";

export interface MaintenanceOptions extends Content, Pick<EndedUploadsOptions, "listRunningPuts"> {
  readonly disk: Disk;
  readonly local: LocalState;
  readonly chunks: ChunkStore;
  readonly owedFiles: OwedFiles;
  readonly cluster: Cluster;
  readonly vote: Voting;
  readonly observe: Observability;
  /** Kept up to date by the replica. */
  readonly digests: Digests;
  readonly conflicts: Conflicts;
  readonly setAsideStores: SetAsideStores | undefined;
  readonly diskFault: () => string | undefined;
  /** This is the first run on a store that was rebuilt after damage. */
  readonly isStoreRebuilt?: boolean | undefined;
  readonly spare?: Pick<SpareRecords, "compare" | "putBackAll" | "keysNear"> | undefined;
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
  readonly lostRecords: LostRecords;
  readonly takeover: Takeover;
  readonly cleanup: PartitionCleanup;
  readonly chunkUpkeep: ChunkUpkeep;
  readonly records: RecordCatchUp;
  readonly catchUp: CatchUp;
  readonly quarantine: Quarantine;
  readonly tombstones: TombstoneCollector;
  readonly #options: MaintenanceOptions;

  constructor(options: MaintenanceOptions) {
    this.#options = options;
    const { local, cluster, observe, digests, jobs } = options;
    const { context, replica, links, coordinator, isLocal, onVotesMissed } = options.vote;
    const shared = {
      ...options,
      ...local,
      ...{ context, replica, links, coordinator, isLocal, onVotesMissed },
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
        chunkUpkeep.onScrubbed();
        digests.recount();
        options.spare?.compare();
        this.tombstones.onScrubbed();
      },
    }));
    const hasRecordsToCheck = () => this.cleanup.hasRecordsToCheck;
    const chunkUpkeep: ChunkUpkeep = (this.chunkUpkeep = new ChunkUpkeep({ ...shared, integrity, hasRecordsToCheck }));
    this.takeover = new Takeover({ ...shared, onSynced: () => cluster.sendHeartbeatNow() });
    this.cleanup = new PartitionCleanup({
      ...shared,
      chunkUpkeep,
      whenWitnessesAsked: () => cluster.whenWitnessesAsked(),
    });
    this.records = new RecordCatchUp({ ...shared, pace: jobs.get("catch-up") });
    this.catchUp = new CatchUp({ ...shared, records: this.records, chunkComparison: chunkUpkeep.comparison });
    this.tombstones = new TombstoneCollector({ ...shared, graceMs: options.tombstoneGraceMs });
    new EndedUploads(shared).schedule();
    dropDeletedBuckets({ ...shared, buckets: replica.buckets });
    const lostRecords = (this.lostRecords = new LostRecords({ ...shared, integrity }));
    const quarantine = (this.quarantine = new Quarantine({ ...shared, lostRecords, periodMs: options.quarantineMs }));
    this.routes = [
      ...integrity.routes,
      ...resyncRoutes({ ...shared, records: new RecordSource({ ...shared, recent: digests.recent }) }),
      ...chunkUpkeep.routes,
      ...recoveryRoutes({ ...shared, quarantine, lostRecords }),
      ...snapshotRoutes({ ...shared, epochs: options.vote.epochs, undecided: options.vote.undecided }),
      ...keyFenceRoutes({ ...shared, buckets: options.cluster.buckets, undecided: options.vote.undecided }),
      pullChunksRoute(shared),
      quarantine.route,
    ];
  }

  get damage(): DamageCounts {
    return { ...this.integrity.ledger.report, lost: this.lostRecords.count || undefined };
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
