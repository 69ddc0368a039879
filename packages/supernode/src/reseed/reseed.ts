/** Rebuilds a SuperNode's store from what the DataNodes remember, after it was lost or restored from an old copy. */
import {
  destinations,
  type Clock,
  type Disk,
  type Log,
  type Network,
  type Random,
  type TableWrite,
} from "@quorumfs/core";
import { ControlStore, type StoredCluster } from "../cluster/control-store.js";
import { layoutFromWire } from "../cluster/layout-wire.js";
import { groupOfOne } from "../group/group.js";
import { founderState, newMemberId, readVoter, voterWrite } from "../group/voter-record.js";
import { type Change, isUnderWay } from "../layout/change.js";
import { remainingIn } from "../layout/next-step.js";
import { checkGeneration } from "./generation.js";
import { fetchMemories } from "./memory.js";
import { type Seed, seedFrom, seedFromStore } from "./seed.js";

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
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly version: string;
}

/**
 * Runs before the store is opened, and makes one commit. A store that knows all that the DataNodes know is left
 * unchanged, so the flag is harmless if it stays set.
 *
 * @returns whether it was rebuilt
 * @throws QuorumError `unavailable` if a DataNode does not answer, `precondition_failed` if they contradict each other
 *   or the store
 */
export async function reseed(options: ReseedOptions): Promise<boolean> {
  const { addresses, generation, lost, disk, network, hasTls, clock, random, log, version } = options;
  const { group } = readVoter(disk);
  if (group && generation <= group.generation) {
    const reason = `this SuperNode is in a group; if its majority is lost for good, add --generation ${group.generation + 1}`;
    log.warn("reseed.ignored", { reason });
    return false;
  }
  const memories = await fetchMemories(network, addresses, { version, hasTls });
  const isNewGroup = await checkGeneration({ ...options, memories, group });
  const identity = ControlStore.identityOn(disk);
  const stored = identity && ControlStore.peek(disk, identity).read();
  const { members = [], formers = [], layout } = stored ?? {};
  // The seed is the new content of the store; `seedFrom` returns none if the store is up to date. A new group needs one
  // even then, to skip the revisions, layout numbers and bucket ids that the lost SuperNodes may have used. So does an
  // outdated store, if the DataNode that knew more was not asked.
  const seed =
    seedFrom(memories, { identity, members, formers, layout, lost, leftAtMs: clock.wallMs() }) ??
    (identity && stored && (isNewGroup || identity.isOutdated)
      ? seedFromStore(memories, identity, stored, lost)
      : undefined);
  if (!seed) {
    log.info("reseed.not-needed", { cluster: identity?.clusterId, asked: addresses });
    return false;
  }
  const changes = [...(stored?.changes ?? [])];
  const change = changeFor(seed, (changes.at(-1)?.id ?? 0) + 1, clock.wallMs());
  const keptBucketIds = new Set(seed.buckets.map(({ id }) => id));
  const extraWrites: TableWrite[] = [];
  if (isNewGroup) {
    const id = newMemberId(random);
    // This SuperNode fills in its address with its first write as the leader.
    const newGroup = groupOfOne({ clusterId: seed.identity.clusterId, generation, id, address: "" });
    extraWrites.push(voterWrite(disk, founderState(id, newGroup)));
  }
  await ControlStore.peek(disk, seed.identity).commit(
    {
      members: seed.members,
      retired: seed.formers,
      ...(seed.layout && { layout: seed.layout, targets: destinations(layoutFromWire(seed.layout)) }),
      ...(seed.shardTables && { shardTables: seed.shardTables }),
      changes: [...(stored ? stoppedChanges(stored, seed, clock.wallMs()) : []), ...(change ? [change] : [])],
      buckets: seed.buckets,
      removedBuckets: stored?.buckets.filter(({ id }) => !keptBucketIds.has(id)) ?? [],
      isReplicated: isNewGroup,
    },
    extraWrites,
  );
  log.warn("reseed.done", {
    cluster: seed.identity.clusterId,
    layout: seed.layout?.number,
    nodes: seed.members.length,
    buckets: seed.buckets.map(({ name }) => name),
    asked: addresses,
  });
  return true;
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
