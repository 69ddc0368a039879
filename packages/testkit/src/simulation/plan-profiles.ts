/**
 * Fault profiles. Most histories draw from the usual ranges. The other profiles each target a corner case that the
 * usual ranges rarely reach, and in which a bug was found or is likely.
 */
import type { QuorumSettings } from "@quorumfs/core";
import { type HistoryPlan, type PlanRanges, drawPlan, pickDistinct } from "./plan.js";
import { Prng } from "./prng.js";

/** A profile overrides some of the usual ranges. */
export type PlanProfile = Partial<Omit<PlanRanges, "quorum">>;

export const usualRanges: Omit<PlanRanges, "quorum"> = {
  clients: [2, 4],
  operationsPerClient: [1, 5],
  kinds: { put: 5, delete: 2, read: 4, stat: 1 },
  conditions: { none: 4, absent: 2, version: 3, etag: 1 },
  restMs: 15,
  attempts: [1, 3],
  timeoutMs: [10, 120],
  overrun: 2,
  sendsSeenVersion: 0.7,
  faults: {
    replica_crash: 4,
    coordinator_crash: 3,
    coordinator_pause: 2,
    partition: 3,
    corruption: 1,
    foreign_floor: 1,
    collection: 5,
  },
  faultsPerHistory: [0, 7],
  faultForMs: 60,
  faultFreeChance: 0.4,
  loss: 0.25,
  duplication: 0.2,
  reordering: 0.3,
  lateMs: 150,
  syncMs: 4,
  extraCoordinator: 0.3,
  counterHints: { none: 1, "own replica": 2, "highest seen": 3 },
};

export const noFaults = Object.fromEntries(
  Object.keys(usualRanges.faults).map((kind) => [kind, 0]),
) as PlanRanges["faults"];

/** A few writes and reads, many of which are lost halfway. */
const lossy: PlanProfile = {
  kinds: { put: 1, delete: 0, read: 1, stat: 0 },
  conditions: { none: 1, absent: 0, version: 0, etag: 0 },
  faults: noFaults,
  restMs: 10,
  timeoutMs: [10, 60],
  faultFreeChance: 0.1,
};

/** Frequent deletes and tombstone collections, some of which replicas miss. */
const collecting: PlanProfile = {
  kinds: { put: 4, delete: 4, read: 3, stat: 0 },
  faults: { ...noFaults, collection: 8, replica_crash: 2, partition: 2 },
  faultsPerHistory: [4, 10],
  faultFreeChance: 0.1,
};

/** Replicas that crash all the time, on slow disks. */
const crashing: PlanProfile = {
  faults: { ...noFaults, replica_crash: 6, coordinator_crash: 1 },
  faultsPerHistory: [6, 12],
  faultForMs: 10,
  syncMs: 12,
  faultFreeChance: 0.1,
};

/** Writers that preempt each other and time out early. */
const duelling: PlanProfile = {
  kinds: { put: 5, delete: 2, read: 3, stat: 0 },
  operationsPerClient: [2, 6],
  restMs: 4,
  faultFreeChance: 0.2,
};

/** Conditional writes that are retried many times while others change the file. */
const retrying: PlanProfile = {
  ...duelling,
  conditions: { none: 2, absent: 3, version: 3, etag: 1 },
  attempts: [2, 4],
  timeoutMs: [6, 40],
};

/** Retries amid so many writes that their request ids are pushed out of the record's ring of recent requests. */
const overflowingRing: PlanProfile = {
  ...retrying,
  kinds: { put: 12, delete: 0, read: 1, stat: 0 },
  conditions: { none: 1, absent: 0, version: 0, etag: 0 },
  operationsPerClient: [3, 6],
  clients: [3, 4],
  timeoutMs: [4, 40],
};

/** Tombstone collections with very late messages. */
const lateCollections: PlanProfile = {
  ...collecting,
  kinds: { put: 4, delete: 3, read: 6, stat: 0 },
  operationsPerClient: [1, 4],
  reordering: 0.3,
  lateMs: 300,
  timeoutMs: [60, 300],
  faultFreeChance: 0.3,
};

/** Damaged and repaired records, with late messages and paused coordinators that resume. */
const corrupting: PlanProfile = {
  ...duelling,
  operationsPerClient: [2, 5],
  restMs: 10,
  faults: { ...noFaults, corruption: 8, coordinator_pause: 2, partition: 2, replica_crash: 1, collection: 1 },
  faultsPerHistory: [3, 9],
  faultForMs: 40,
  reordering: 0.3,
  faultFreeChance: 0.1,
};

/** The file moves from node to node. */
const moving: PlanProfile = {
  operationsPerClient: [2, 6],
  restMs: 25,
  layout: {
    spares: [1, 3],
    moves: [1, 4],
    catchUps: [0, 4],
    isolations: [0, 4],
    isolatedForMs: 150,
    halfRounds: [0, 2],
    superNodeCrashes: [0, 1],
    loss: 0.15,
  },
};

/** Moves with late messages, paused coordinators that resume, and writes that are lost halfway. */
const movingWithLateMessages: PlanProfile = {
  ...moving,
  kinds: { put: 5, delete: 1, read: 4, stat: 0 },
  conditions: { none: 4, absent: 1, version: 1, etag: 0 },
  timeoutMs: [10, 60],
  faults: { ...noFaults, coordinator_pause: 3, partition: 4, replica_crash: 1, coordinator_crash: 1 },
  faultsPerHistory: [2, 8],
  loss: 0.35,
  reordering: 0.3,
  lateMs: 250,
  faultFreeChance: 0.1,
};

/** Moves during deletes and tombstone collections. */
const movingWithCollections: PlanProfile = {
  ...collecting,
  operationsPerClient: [2, 6],
  restMs: 25,
  reordering: 0.3,
  layout: {
    spares: [1, 2],
    moves: [2, 5],
    catchUps: [0, 2],
    isolations: [0, 3],
    isolatedForMs: 100,
    halfRounds: [0, 1],
    superNodeCrashes: [0, 0],
    loss: 0,
  },
};

/** Moves during crashes and damage. */
const movingWithCrashes: PlanProfile = {
  ...moving,
  faults: { ...noFaults, replica_crash: 4, coordinator_crash: 2, corruption: 3, partition: 1, collection: 1 },
  faultsPerHistory: [3, 9],
  faultForMs: 30,
  syncMs: 8,
  faultFreeChance: 0.1,
};

/** Puts and reads while some nodes have not learned of the move, with no other faults. */
const movingWithStaleLayouts: PlanProfile = {
  kinds: { put: 3, delete: 0, read: 3, stat: 0 },
  conditions: { none: 1, absent: 0, version: 0, etag: 0 },
  clients: [3, 4],
  operationsPerClient: [3, 7],
  attempts: [1, 1],
  restMs: 30,
  timeoutMs: [20, 60],
  faults: noFaults,
  faultFreeChance: 1,
  layout: {
    spares: [2, 3],
    moves: [1, 2],
    catchUps: [0, 2],
    isolations: [3, 6],
    isolatedForMs: 400,
    halfRounds: [0, 2],
    superNodeCrashes: [0, 0],
    loss: 0,
  },
};

/** Moves of half-written values, with coordinators that must raise their ballots many times. */
const movingWithRisingBallots: PlanProfile = {
  ...movingWithStaleLayouts,
  kinds: { put: 5, delete: 0, read: 2, stat: 0 },
  clients: [2, 4],
  operationsPerClient: [1, 3],
  restMs: 70,
  timeoutMs: [30, 150],
  loss: 0.5,
  faultFreeChance: 0,
  counterHints: { none: 1, "own replica": 0, "highest seen": 0 },
  layout: {
    spares: [2, 3],
    moves: [1, 2],
    catchUps: [0, 3],
    isolations: [0, 0],
    isolatedForMs: 0,
    halfRounds: [1, 4],
    superNodeCrashes: [0, 0],
    loss: 0,
  },
};

/** The profiles in which the file moves. */
export const movingProfiles = {
  moving,
  movingWithLateMessages,
  movingWithCollections,
  movingWithCrashes,
  movingWithStaleLayouts,
  movingWithRisingBallots,
} as const;

export const planProfiles = {
  lossy,
  collecting,
  crashing,
  duelling,
  retrying,
  overflowingRing,
  lateCollections,
  corrupting,
} as const;

/** A plan in which the file moves from node to node. */
export function drawMovingPlan(seed: number, quorum: QuorumSettings): HistoryPlan {
  const profile = new Prng(seed ^ 0x3c6ef372).pick(Object.values<PlanProfile>(movingProfiles));
  return withVariants(drawPlan(seed, { ...usualRanges, ...profile, quorum }));
}

/**
 * Like {@link drawMovingPlan}, but each move may change N. It has no faults that lose or damage data, since N = 1 could
 * not survive them.
 */
export function drawResizingPlan(seed: number, quorum: QuorumSettings): HistoryPlan {
  const plan = drawMovingPlan(seed, quorum);
  const prng = new Prng(seed ^ 0x7f4a7c15);
  const faults = plan.faults
    .filter(({ kind }) => kind !== "loss" && kind !== "corruption")
    .map((fault) =>
      fault.kind === "move" ? { ...fault, to: pickDistinct(prng, plan.nodes, 1 + prng.below(plan.nodes)) } : fault,
    );
  return { ...plan, faults };
}

/**
 * Draws a plan whose profile depends on the seed: the usual ranges for half of the seeds, a special profile otherwise.
 */
export function drawAnyPlan(seed: number, quorum: QuorumSettings): HistoryPlan {
  const prng = new Prng(seed ^ 0x5bd1e995);
  const profile = prng.chance(0.5) ? {} : prng.pick(Object.values<PlanProfile>(planProfiles));
  return withVariants(drawPlan(seed, { ...usualRanges, ...profile, quorum }));
}

/**
 * Makes half of the plans create files with CREATE, as a healthy cluster does, instead of a full PREPARE round. A fifth
 * delete them with REPLACE. In two
 * thirds, a request can still arrive after its client has given up.
 */
function withVariants(plan: HistoryPlan): HistoryPlan {
  return {
    ...plan,
    guessesNew: plan.seed % 2 === 0,
    guessesUnanimous: plan.seed % 5 === 4,
    deliversAbandoned: plan.seed % 3 !== 0,
  };
}
