import type { Clock, Disk, Log, Random } from "@quorumfs/core";
import type { SetAsideStores } from "@quorumfs/storage";
import type { Cluster } from "../cluster/cluster.js";
import type { LocalState } from "../cluster/local-state.js";
import type { Jobs } from "../jobs/jobs.js";
import type { FileAudit } from "../serve/audit/file-audit.js";
import type { Observability } from "../observe/observe.js";
import type { Serving } from "../serve/serve.js";
import type { Conflicts } from "../store/records/conflicts.js";
import type { Store } from "../store/store.js";
import type { Voting } from "../vote/vote.js";
import type { Digests } from "./resync/digests.js";
import { PartitionGate } from "./resync/partition-gate.js";
import type { SpareRecords } from "./spare/spare-records.js";

export interface MaintenanceOptions {
  readonly fileAudit: FileAudit;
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
  readonly diskFault: () => string | undefined;
  /** This is the first run on a store that was rebuilt after damage. */
  readonly isStoreRebuilt?: boolean | undefined;
  readonly spare?: Pick<SpareRecords, "compare" | "putBackAll"> | undefined;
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

/** The parts of the node that a piece of maintenance works with. */
export type Parts<Name extends keyof ReturnType<typeof partsOf>> = Readonly<Pick<ReturnType<typeof partsOf>, Name>>;

export function partsOf(options: MaintenanceOptions) {
  const { cluster, local, observe } = options;
  const { context, replica, links, coordinator, isLocal, onVotesMissed } = options.vote;
  const { large, lister, history } = options.serve;
  return {
    ...options,
    ...{ context, replica, links, coordinator, isLocal, onVotesMissed, large, lister, history },
    self: local.self,
    /** Holds the cluster view; `options.store` holds the node's chunks. */
    store: local.store,
    chunks: options.store.chunks,
    localPartitions: local.localPartitions,
    peers: cluster.peers,
    /** Asks the SuperNode for the newest view. */
    refresh: cluster.refresh,
    conditions: observe.conditions,
    events: observe.events,
    /** The incarnation of this run. */
    run: local.identity.incarnation,
    /** No earlier release has run since this incarnation. */
    summarizedSince: local.identity.summarizedSince,
    gate: new PartitionGate(context),
  };
}
