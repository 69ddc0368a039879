import { type Clock, type Disk, type Log, noop, type Random, type Route } from "@quorumfs/core";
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
import { CodingLoop } from "./coding/coding-loop.js";
import { DeletedBuckets } from "./gc/deleted-buckets.js";
import { TombstoneCollector } from "./gc/tombstone-collector.js";
import type { MaintenanceSources } from "./metrics.js";
import { OpenShards } from "./open-shards.js";
import { Quarantine } from "./quarantine/quarantine.js";
import { ChunkSource } from "./rebalance/chunk-source.js";
import { Rebalance } from "./rebalance/rebalance.js";
import { Reconciler } from "./reconcile/reconciler.js";
import { conflictRoutes, type ConflictRoutesOptions } from "./recovery/conflict-routes.js";
import { recoveryRoutes } from "./recovery/recovery-routes.js";
import type { Digests } from "./resync/digests.js";
import { PartitionGate } from "./resync/partition-gate.js";
import { Resync } from "./resync/resync.js";
import { ChunkRepair } from "./scrub/chunk-repair.js";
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
  readonly metrics: MaintenanceSources;
  readonly integrity: DataIntegrity;
  readonly coding: CodingLoop;
  readonly openShards: OpenShards;
  readonly rebalance: Rebalance;
  readonly reconciler: Reconciler;
  readonly resync: Resync;
  readonly quarantine: Quarantine;
  readonly tombstones: TombstoneCollector;
  readonly #deletedBuckets: DeletedBuckets;

  constructor(options: MaintenanceOptions) {
    const { disk, digests, observe, scrubPeriodMs, compareEveryMs, jobs, clock, random, log } = options;
    // `store` holds the cluster view; `options.store` holds the node's chunks.
    const { self, store, localPartitions } = options.local;
    const { chunks } = options.store;
    const { cluster } = options;
    const { peers, refresh } = cluster;
    const { context, replica, links, coordinator, isLocal, onPeerConnected } = options.vote;
    const { large, lister, history } = options.serve;
    const { conditions, events } = observe;

    const integrity = (this.integrity = new DataIntegrity({
      disk,
      chunks,
      chunkRepair: new ChunkRepair({ store: chunks, fetch: large.fetch }),
      recordRepair: new RecordRepair({ coordinator, replica: replica.repair, store, self, clock, log }),
      cluster: store,
      clock,
      random,
      log,
      scrubPeriodMs,
      jobs,
      conditions,
      events,
      onScrubbed: () => {
        // After each scrub, check that every chunk is still needed by its file and is coded as its bucket requires.
        reconciler.onScrubbed();
        digests.recount();
        tombstones.onScrubbed();
        coding.rescan();
      },
    }));
    const coding = (this.coding = new CodingLoop({ self, store, chunks, large, clock, log, jobs }));
    this.openShards = new OpenShards({ self, store, chunks, large, jobs });
    const reconciler = (this.reconciler = new Reconciler({
      ...options,
      self,
      store,
      chunks,
      large,
      context,
      isLocal,
      jobs,
      run: options.local.identity.incarnation,
    }));
    const gate = new PartitionGate(context);
    const chunkSource = new ChunkSource({ chunks, context, gate, clock, jobs });
    const rebalance = (this.rebalance = new Rebalance({
      self,
      store,
      localPartitions,
      replica,
      context,
      chunks,
      chunkPeers: large.peers,
      fetch: large.fetch,
      coordinator,
      links,
      peers,
      clock,
      log,
      jobs,
      refresh,
      disk,
      conflicts: options.conflicts,
      history: options.serve.history,
      whenWitnessesAsked: () => cluster.whenWitnessesAsked(),
      hasPiecesToHandOver: () => coding.hasPiecesToHandOver,
      onSynced: () => {
        // Report the progress in a heartbeat now, and check that the fetched chunks are still needed by their files.
        cluster.sendHeartbeatNow();
        large.ownerWalks.checkLeased().catch(noop);
      },
    }));
    const resync = (this.resync = new Resync({
      digests,
      context,
      gate,
      replica,
      store,
      peers,
      links,
      coordinator,
      chunks,
      reconciler,
      isLocal,
      onPeerConnected,
      rebalance: () => rebalance.status(),
      refresh,
      clock,
      random,
      log,
      jobs,
      compareEveryMs,
      conditions,
    }));
    const tombstones = (this.tombstones = new TombstoneCollector({
      disk,
      run: options.local.identity.incarnation,
      coordinator,
      store,
      isLocal,
      clock,
      log,
      jobs,
      graceMs: options.tombstoneGraceMs,
    }));
    this.#deletedBuckets = new DeletedBuckets({ buckets: replica.buckets, store, clock, log, jobs });
    const quarantine = (this.quarantine = new Quarantine({
      store,
      chunks,
      large,
      events,
      clock,
      log,
      jobs,
      setAsideStores: options.setAsideStores,
      periodMs: options.quarantineMs,
    }));
    const recovery = recoveryRoutes({ store, context, chunks, large, lister, history, quarantine, clock });
    const conflicts = conflictRoutes({ ...options, self, store, large });
    this.routes = [
      ...integrity.routes,
      ...resync.routes,
      ...reconciler.routes,
      ...recovery,
      ...conflicts,
      chunkSource.route,
      quarantine.route,
    ];
    this.metrics = { integrity, resync, tombstones, quarantine };
  }

  start(): void {
    this.integrity.start();
    this.reconciler.start();
    this.resync.start();
    this.tombstones.start();
    this.#deletedBuckets.start();
    this.rebalance.start();
    this.coding.start();
    this.openShards.start();
    this.quarantine.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    const parts = [
      this.integrity,
      this.reconciler,
      this.resync,
      this.tombstones,
      this.#deletedBuckets,
      this.rebalance,
      this.coding,
      this.openShards,
      this.quarantine,
    ];
    await Promise.all(parts.map((part) => part.close()));
  }
}
