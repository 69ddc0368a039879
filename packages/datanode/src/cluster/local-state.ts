import type { Disk, Log, Random } from "@quorumfs/core";
import { ClusterStore } from "./cluster-store.js";
import { type Identity, openIdentity } from "./identity.js";
import { LocalNode } from "./local-node.js";
import { LocalPartitions } from "./local-partitions.js";
import { checkStoreFormat, migrateStore } from "./store-migrations.js";

/** What this node knows about itself and its cluster from its own disk. */
export interface LocalState {
  readonly identity: Identity;
  readonly self: LocalNode;
  /** The last known cluster view. */
  readonly store: ClusterStore;
  readonly localPartitions: LocalPartitions;
}

/** @throws QuorumError `corrupt`: the stored state is invalid */
export async function openLocalState(options: {
  readonly disk: Disk;
  readonly random: Random;
  readonly log: Log;
  /** Software version. */
  readonly version: string;
  readonly certificateId: string | undefined;
  /** Forgets that the cluster has refused the store. */
  readonly forgive: boolean;
}): Promise<LocalState> {
  const { disk, log, version, certificateId = "" } = options;
  checkStoreFormat(disk);
  const identity = await openIdentity(options);
  // Within the new run: as commits of the previous one, they would make an old copy of the store look newer.
  await migrateStore(disk);
  const { incarnation, member } = identity;
  const self = new LocalNode({ incarnation, version, member, certificateId });
  const localPartitions = new LocalPartitions({ disk, self, log });
  const store = new ClusterStore({ disk, log, companion: localPartitions, self });
  return { identity, self, store, localPartitions };
}
