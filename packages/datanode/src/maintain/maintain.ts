import type { Route } from "@quorumfs/core";
import type { DamageCounts, SyncStatus } from "@quorumfs/proto";
import { RecordRepair } from "../vote/coordinator/record-repair.js";
import { dropDeletedBuckets } from "./gc/deleted-buckets.js";
import { TombstoneCollector } from "./gc/tombstone-collector.js";
import { type MaintenanceOptions, type Parts, partsOf } from "./parts.js";
import { Quarantine } from "./recovery/quarantine.js";
import { pullChunksRoute } from "./rebalance/chunk-source.js";
import { PartitionCleanup } from "./rebalance/leaving.js";
import { Takeover } from "./rebalance/takeover.js";
import { Reconciler } from "./reconcile/reconciler.js";
import { conflictRoutes } from "./recovery/conflict-routes.js";
import { LostRecords } from "./recovery/lost-records.js";
import { recoveryRoutes } from "./recovery/recovery-routes.js";
import { CatchUp } from "./resync/catch-up.js";
import { RecordCatchUp } from "./resync/record-catch-up.js";
import { RecordSource } from "./resync/record-source.js";
import { resyncRoutes, syncStatusOf } from "./resync/resync.js";
import { DataIntegrity } from "./scrub/data-integrity.js";

/** A node's background work: repair, rebalancing, erasure coding, catch-up and tombstone collection. */
export class Maintenance {
  readonly routes: readonly Route[];
  readonly integrity: DataIntegrity;
  readonly lostRecords: LostRecords;
  readonly takeover: Takeover;
  readonly cleanup: PartitionCleanup;
  readonly reconciler: Reconciler;
  readonly records: RecordCatchUp;
  readonly catchUp: CatchUp;
  readonly quarantine: Quarantine;
  readonly tombstones: TombstoneCollector;
  readonly #parts: Parts<"digests" | "replica" | "jobs">;

  constructor(options: MaintenanceOptions) {
    const shared = (this.#parts = partsOf(options));
    const { cluster, replica, digests, jobs } = shared;
    const integrity = (this.integrity = new DataIntegrity({
      ...shared,
      recordRepair: new RecordRepair({ ...shared, replica: replica.repair }),
      onScrubbed: () => {
        reconciler.onScrubbed();
        digests.recount();
        options.spare?.compare();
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
    const lostRecords = (this.lostRecords = new LostRecords({ ...shared, integrity }));
    const quarantine = (this.quarantine = new Quarantine({ ...shared, lostRecords, periodMs: options.quarantineMs }));
    this.routes = [
      ...integrity.routes,
      ...resyncRoutes({ ...shared, records: new RecordSource({ ...shared, recent: digests.recent }) }),
      ...reconciler.routes,
      ...recoveryRoutes({ ...shared, quarantine, lostRecords }),
      ...conflictRoutes(shared),
      pullChunksRoute(shared),
      quarantine.route,
    ];
  }

  get damage(): DamageCounts {
    return { ...this.integrity.ledger.counts, lost: this.lostRecords.count || undefined };
  }

  get syncStatus(): SyncStatus {
    return syncStatusOf(this);
  }

  start(): void {
    const { digests, replica, jobs } = this.#parts;
    this.catchUp.start();
    digests.start(() => replica.unsyncedFiles());
    this.tombstones.start();
    jobs.start();
    this.quarantine.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await Promise.all([this.#parts.jobs.close(), this.integrity.scrub.close(), this.quarantine.close()]);
  }
}
