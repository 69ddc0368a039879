/** The plan of a run. Everything is drawn from the seed in advance, so that a plan can be shrunk and replayed. */
import type { DurabilityClass } from "@quorumfs/client";
import type { QuorumSettings } from "@quorumfs/core";
import { Prng } from "../../simulation/prng.js";
import { drawFaults, type Fault, losesUnsyncedData, withResizes, withSchemes } from "./faults.js";

export interface PlannedBucket extends QuorumSettings {
  readonly name: string;
  readonly durability: DurabilityClass;
}

/** Makes the clients use an extra, versioned bucket, which has the same quorums as the first bucket. */
export interface PlannedVersions {
  readonly files: number;
  /** When versioning is enabled, suspended, enabled again, and so on. Empty means that it is enabled from the start. */
  readonly switchesAtMs: readonly number[];
}

export interface SystemPlan {
  readonly seed: number;
  /** The initial number of DataNodes. */
  readonly nodes: number;
  /**
   * The number of partitions: 1024 as in production, or fewer. It dominates the cost of a run, but hardly affects which
   * bugs are found.
   */
  readonly partitions: number;
  readonly buckets: readonly PlannedBucket[];
  readonly clients: number;
  /** Operations per client. */
  readonly operations: number;
  readonly filesPerBucket: number;
  /** The fraction of puts that are too large to be inline, and so are stored as chunks. */
  readonly largeShare: number;
  /** The minimum size of a large put. Default: just above the inline limit. */
  readonly largeBytes?: number;
  /** Longest pause of a client between two operations. */
  readonly thinkMs: number;
  /** The length of the fault phase. */
  readonly faultPhaseMs: number;
  /** Shortens upload leases, chunk retirement and any scrub periods from hours to seconds. */
  readonly hasShortLeases: boolean;
  readonly faults: readonly Fault[];
  readonly versions?: PlannedVersions;
  /** How many snapshots are attempted during the faults. */
  readonly snapshots?: number;
}

/** Every seed that is a multiple of this has a versioned bucket. */
const versionedEvery = 4;

const quorumsByReplicas: Readonly<Record<number, readonly QuorumSettings[]>> = {
  3: [
    { replicas: 3, read: 2, write: 2 },
    { replicas: 3, read: 2, write: 2 },
    { replicas: 3, read: 1, write: 3 },
    { replicas: 3, read: 2, write: 3 },
    { replicas: 3, read: 3, write: 2 },
    { replicas: 3, read: 3, write: 1 },
  ],
  5: [
    { replicas: 5, read: 3, write: 3 },
    { replicas: 5, read: 2, write: 4 },
    { replicas: 5, read: 4, write: 2 },
  ],
};

export function drawSystemPlan(seed: number): SystemPlan {
  const random = new Prng(seed * 2 + 1);
  const drawnNodes = random.weighted({ 3: 3, 4: 3, 5: 3, 6: 1 });
  const nodeCount = Number(drawnNodes);
  const replicas = nodeCount >= 5 && random.chance(0.3) ? 5 : 3;
  const quorums = quorumsByReplicas[replicas] ?? [];
  const buckets = Array.from({ length: random.pick([1, 2]) }, (_, index) => ({
    name: `bucket${index + 1}`,
    ...random.pick(quorums),
  }));
  const faultPhaseMs = random.between(3_000, 15_000);
  const hasShortLeases = random.chance(0.5);
  const operations = 15 + random.below(35);
  const partitions = Number(random.weighted({ 16: 3, 64: 4, 1024: 1 }));
  const minWrite = Math.min(...buckets.map(({ write }) => write));
  const maxRead = Math.max(...buckets.map(({ read }) => read));
  const plan = {
    seed,
    nodes: nodeCount,
    partitions,
    clients: 2 + random.below(2),
    operations,
    filesPerBucket: 2 + random.below(4),
    largeShare: random.pick([0, 0.05, 0.1, 0.2]),
    // Clients either run fast, or are paced so that the workload lasts as long as the faults.
    thinkMs: random.chance(0.3) ? 30 : (3 * faultPhaseMs) / operations,
    faultPhaseMs,
    hasShortLeases,
    faults: drawFaults(random, { nodes: nodeCount, replicas, minWrite, maxRead, faultPhaseMs, hasShortLeases }),
  };
  // A crash loses unsynced writes, so a `memory` bucket is used only in runs without crashes.
  const mayBeInMemory = !plan.faults.some(losesUnsyncedData);
  const unversionedPlan: SystemPlan = {
    ...plan,
    buckets: buckets.map((bucket) => ({
      ...bucket,
      durability: mayBeInMemory && random.chance(0.5) ? "memory" : "fsync",
    })),
  };
  if (seed % versionedEvery !== 0) return unversionedPlan;
  const switches = Array.from({ length: random.pick([0, 0, 1, 3]) }, () => random.between(0, faultPhaseMs));
  return {
    ...unversionedPlan,
    clients: plan.clients + 1,
    largeShare: random.pick([0, 0.2, 0.5]),
    versions: { files: 1 + random.below(2), switchesAtMs: switches.sort((a, b) => a - b) },
  };
}

/** A plan with files that are large enough to be coded, and with changes of their scheme and sometimes of N. */
export function drawCodedPlan(seed: number): SystemPlan {
  const random = new Prng(seed);
  const plan = drawSystemPlan(seed);
  const faults = withSchemes(random, plan);
  return {
    ...plan,
    operations: Math.min(plan.operations, 25),
    largeShare: random.pick([0.4, 0.8]),
    // With the second size, shards end at block boundaries under some schemes but not under others.
    largeBytes: random.pick([256, 382]) * 1024,
    faults: random.chance(0.3) ? withResizes(random, { ...plan, faults }) : faults,
  };
}

/** Adds snapshots to a plan, in place of half of its other operations. */
export function withSnapshots(plan: SystemPlan): SystemPlan {
  const { seed, operations, thinkMs, partitions } = plan;
  const snapshots = 2 + new Prng(seed).below(5);
  return {
    ...plan,
    snapshots,
    operations: operations >> 1,
    thinkMs: 2 * thinkMs,
    partitions: Math.min(partitions, 64),
  };
}
