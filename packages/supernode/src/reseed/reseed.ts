/** Rebuilds a SuperNode's store from what the DataNodes remember, after it was lost or restored from an old copy. */
import {
  destinations,
  type Clock,
  type Disk,
  type KeyPair,
  type Log,
  type Network,
  type Random,
  type TableWrite,
} from "@quorumfs/core";
import { ClusterState } from "../cluster/cluster-state.js";
import { ControlStore, type StoredCluster } from "../cluster/control-store.js";
import { revisionsPerChange } from "../cluster/identity.js";
import { layoutFromWire } from "../cluster/layout-wire.js";
import { withNewEpoch } from "../cluster/lineage.js";
import { migrate } from "../cluster/migrations.js";
import { groupOfOne } from "../group/group.js";
import { founderState, newMemberId, readVoter, voterWrite } from "../group/voter-record.js";
import { type Change, isUnderWay } from "../layout/change.js";
import { remainingIn } from "../layout/next-step.js";
import { checkGeneration } from "./generation.js";
import { fetchMemories, type NodeMemory } from "./memory.js";
import { type Seed, seedFrom, seedFromStore } from "./seed.js";
import { planWithdrawals } from "./withdrawn-keys.js";

export interface ReseedOptions {
  /** host:port of DataNodes. */
  readonly addresses: readonly string[];
  /** The generation of the new group, if the cluster has had several SuperNodes; 0 if none was given. */
  readonly generation: number;
  /** The DataNodes that are gone for good, and so need not answer. */
  readonly lost: readonly number[];
  readonly disk: Disk;
  readonly network: Network;
  /** Whether to connect to the DataNodes over TLS, with the cluster's authority. */
  readonly hasTls: boolean;
  /** The pair that is derived from the cluster secret. */
  readonly machinesPair: KeyPair | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly version: string;
}

/**
 * Runs before the store is opened, and rebuilds it in one commit. A store that knows all that the DataNodes know is
 * only migrated, so the flag is harmless if it stays set.
 *
 * @returns whether it was rebuilt
 * @throws QuorumError `unavailable` if a DataNode does not answer, `precondition_failed` if they contradict each other
 *   or the store
 */
export async function reseed(options: ReseedOptions): Promise<boolean> {
  const { addresses, generation, disk, network, hasTls, random, log, version } = options;
  const { group } = readVoter(disk);
  if (group && generation <= group.generation) {
    const reason = `this SuperNode is in a group; if its majority is lost for good, add --generation ${group.generation + 1}`;
    log.warn("reseed.ignored", { reason });
    return false;
  }
  const memories = await fetchMemories(network, addresses, { version, hasTls });
  const isNewGroup = await checkGeneration({ ...options, memories, group });
  await migrate(disk);
  const seed = planSeed(memories, { ...options, isNewGroup });
  if (!seed) {
    log.info("reseed.not-needed", { cluster: ControlStore.identityOn(disk)?.clusterId, asked: addresses });
    return false;
  }
  const groupWrites: TableWrite[] = [];
  if (isNewGroup) {
    const id = newMemberId(random);
    // This SuperNode fills in its address with its first write as the leader.
    const newGroup = groupOfOne({ clusterId: seed.identity.clusterId, generation, id, address: "" });
    groupWrites.push(voterWrite(disk, founderState(id, newGroup)));
  }
  await storeSeed(seed, memories, options, groupWrites);
  return true;
}

/**
 * @returns the new content of the store; undefined if it is up to date
 * @throws QuorumError `precondition_failed`
 */
export function planSeed(
  memories: readonly NodeMemory[],
  { disk, lost, clock, isNewGroup }: Pick<ReseedOptions, "disk" | "lost" | "clock"> & { readonly isNewGroup: boolean },
): Seed | undefined {
  const identity = ControlStore.identityOn(disk);
  const facts = { identity, lost, leftAtMs: clock.wallMs() };
  if (!identity) return seedFrom(memories, { ...facts, members: [], formers: [] });
  const store = ControlStore.peek(disk, identity);
  const { members, formers, storedView: view } = new ClusterState({ store, wallMs: clock.wallMs() });
  // A new group needs a seed even if the store is up to date, to skip the revisions, layout numbers and bucket ids that
  // the lost SuperNodes may have used. So does an outdated store, if the DataNode that knew more was not asked.
  return (
    seedFrom(memories, { ...facts, members, formers, view }) ??
    (isNewGroup || identity.isOutdated ? seedFromStore(memories, identity, store.read(), lost) : undefined)
  );
}

/**
 * Replaces the content of the store in one commit.
 *
 * @param groupWrites found a new group of SuperNodes
 * @returns what the operator has to know, which is also logged
 */
export async function storeSeed(
  seed: Seed,
  memories: readonly NodeMemory[],
  { machinesPair, disk, clock, random, log }: Pick<ReseedOptions, "machinesPair" | "disk" | "clock" | "random" | "log">,
  groupWrites: readonly TableWrite[] = [],
): Promise<readonly string[]> {
  const before = ControlStore.peek(disk, ControlStore.identityOn(disk) ?? seed.identity);
  const stored = before.read();
  const { storedView: view } = new ClusterState({ store: before, wallMs: clock.wallMs() });
  const withdrawals = planWithdrawals(memories, { view, machinesPair, disk, log });
  const change = changeFor(seed, (stored.changes.at(-1)?.id ?? 0) + 1, clock.wallMs());
  const keptBucketIds = new Set(seed.buckets.map(({ id }) => id));
  await ControlStore.peek(disk, seed.identity).commit(
    {
      members: seed.members,
      retired: seed.formers,
      ...(seed.layout && { layout: seed.layout, targets: destinations(layoutFromWire(seed.layout)) }),
      ...(seed.shardTables && { shardTables: seed.shardTables }),
      ...(seed.defaultStore && { defaultStore: seed.defaultStore }),
      changes: [...stoppedChanges(stored, seed, clock.wallMs()), ...(change ? [change] : [])],
      buckets: seed.buckets,
      // These get no tombstone: a DataNode that was not asked may still have them.
      removedBuckets: stored.buckets.filter(({ id }) => !keptBucketIds.has(id)),
      deletedBuckets: seed.deletedBuckets ?? before.deletedBuckets,
      jobBytesPerSecond: seed.jobBytesPerSecond ?? before.jobBytesPerSecond,
      ...(seed.encryptsByDefault && { encryptsByDefault: true }),
      lineage: withNewEpoch(undefined, seed.identity.changes * revisionsPerChange, random),
    },
    [...groupWrites, ...withdrawals.writes],
  );
  log.warn("reseed.done", {
    cluster: seed.identity.clusterId,
    layout: seed.layout?.number,
    nodes: seed.members.length,
    buckets: seed.buckets.map(({ name }) => name),
    asked: memories.map(({ address }) => address),
  });
  const warnings = [...bucketWarnings(seed, memories, stored), ...withdrawals.warnings];
  for (const reason of warnings) log.warn("reseed.warning", { reason });
  return warnings;
}

function bucketWarnings({ buckets }: Seed, memories: readonly NodeMemory[], stored: StoredCluster): string[] {
  const remembered = memories.flatMap(({ cluster }) => cluster.buckets);
  const warnings: string[] = [];
  for (const { id, name, settingsRevision, policy } of buckets) {
    const renamed = remembered.find((bucket) => bucket.id === id && bucket.name !== name);
    if (
      remembered.some(
        ({ id: other, site }) => other === id && site?.role === "source" && (site.withSettings || site.withUsers),
      )
    )
      warnings.push(
        `bucket ${name} no longer replicates settings or users; check them, then run quorumfs site replicate with their flags`,
      );
    if (renamed) warnings.push(`two buckets were named ${renamed.name}; one of them is now ${name}`);
    if (settingsRevision !== stored.buckets.find((bucket) => bucket.id === id)?.settingsRevision) {
      warnings.push(
        `bucket ${name} has lost its policy and its lifecycle, CORS, snapshot and notification rules; set them again` +
          (policy?.denies ? ". The policy had a Deny, so the bucket refuses every request until then" : ""),
      );
    }
  }
  return warnings;
}

/** A reseed replaces the target layout, which ends the changes that were under way in the store. */
function stoppedChanges({ changes, targets }: StoredCluster, { layout }: Seed, nowMs: number): readonly Change[] {
  const movesLeft = layout && targets ? remainingIn(layoutFromWire(layout), targets) : 0;
  return changes.filter(isUnderWay).map((change) => ({
    ...change,
    state: "stopped",
    endedAtMs: nowMs,
    movesDone: Math.max(0, change.movesTotal - movesLeft),
  }));
}

/** A change that completes the moves that were in progress in the recovered layout. */
function changeFor({ layout }: Seed, id: number, nowMs: number): Change | undefined {
  const recoveredLayout = layout && layoutFromWire(layout);
  const moving = recoveredLayout ? remainingIn(recoveredLayout, destinations(recoveredLayout)) : 0;
  if (!recoveredLayout || moving === 0) return undefined;
  return {
    id,
    state: "moving",
    reason: "the SuperNode's store was rebuilt while partitions were moving",
    automatic: false,
    without: [],
    startedAtMs: nowMs,
    endedAtMs: 0,
    firstLayout: recoveredLayout.number,
    lastLayout: recoveredLayout.number,
    movesTotal: moving,
    movesDone: 0,
    bytesTotal: 0,
  };
}
