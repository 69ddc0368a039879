import { Prng } from "../../../src/simulation/prng.js";
import type { Fault } from "../../../src/system/plan/faults.js";
import type { SystemPlan } from "../../../src/system/plan/system-plan.js";

const faultPhaseMs = 8_000;

function basePlan(seed: number, faults: readonly Fault[]): SystemPlan {
  return {
    seed,
    partitions: 64,
    nodes: 4,
    buckets: [{ name: "bucket1", replicas: 3, read: 2, write: 2, durability: "fsync" }],
    clients: 2,
    operations: 40,
    filesPerBucket: 3,
    largeShare: 0,
    thinkMs: (3 * faultPhaseMs) / 40,
    faultPhaseMs,
    hasShortLeases: false,
    faults: faults.toSorted((a, b) => a.atMs - b.atMs),
  };
}

/** Repeated power failures of all machines, with slow disks. */
export function blackouts(seed: number): SystemPlan {
  const random = new Prng(seed);
  const slow = [0, 1, 2, 3].map((server): Fault => ({
    kind: "slow disk",
    atMs: 0,
    forMs: faultPhaseMs,
    server,
    syncMs: 300,
  }));
  const dark = [0, 1, 2].map((): Fault => ({ kind: "blackout", atMs: random.between(500, faultPhaseMs), forMs: 500 }));
  return basePlan(seed, [...slow, ...dark]);
}

/** Nodes are replaced until none of the original ones is left. */
export function replacements(seed: number): SystemPlan {
  const random = new Prng(seed);
  const faults = [0, 1, 2, 3].map((server): Fault => {
    return { kind: "replace", atMs: 500 + server * 1_800 + random.between(0, 500), forMs: 0, server };
  });
  return basePlan(seed, faults);
}

/**
 * Several clients write one file, mostly with large contents, and append to another. A client that dies leaves an
 * unreferenced upload behind.
 */
export function uploads(seed: number): SystemPlan {
  const random = new Prng(seed);
  const faults = [0, 1, 2].flatMap((client): Fault[] => [
    { kind: "client dies", atMs: random.between(500, faultPhaseMs), forMs: 0, client },
    { kind: "broken connections", atMs: random.between(500, faultPhaseMs), forMs: 1_000, count: 5 },
  ]);
  // A client whose upload fails frees it, so nothing would be left behind. Slow disks make it likely that a client dies
  // mid-upload instead.
  const slow = [0, 1, 2, 3].map((server): Fault => ({
    kind: "slow disk",
    atMs: 0,
    forMs: faultPhaseMs,
    server,
    syncMs: 200,
  }));
  return {
    ...basePlan(seed, [...faults, ...slow]),
    clients: 4,
    filesPerBucket: 2,
    largeShare: 0.6,
    thinkMs: 100,
    hasShortLeases: true,
  };
}

/** Several clients append to one file and overwrite it, on disks so slow that many operations time out. */
export function appends(seed: number): SystemPlan {
  const random = new Prng(seed);
  const slow = [0, 1, 2, 3].map((server): Fault => {
    return { kind: "slow disk", atMs: 0, forMs: faultPhaseMs, server, syncMs: random.between(300, 900) };
  });
  return { ...basePlan(seed, slow), clients: 4, filesPerBucket: 1, thinkMs: 100 };
}

/**
 * While one node is down, a second accepts writes and is then rolled back to its earlier disk. When both are back, the
 * third is cut off, so the two would form a quorum that knows nothing of those writes.
 */
export function rollbacks(seed: number): SystemPlan {
  const random = new Prng(seed);
  const faults = [0, 1].flatMap((round): Fault[] => {
    const atMs = 1_000 + round * 3_500;
    const backMs = random.between(1_000, 1_500);
    return [
      { kind: "power", atMs, forMs: backMs, server: 2 },
      { kind: "old disk", atMs, forMs: backMs, server: 0 },
      { kind: "partition", atMs: atMs + backMs, forMs: 1_800, servers: [1] },
    ];
  });
  return { ...basePlan(seed, faults), nodes: 3, filesPerBucket: 2, thinkMs: 200 };
}

/** Half of the nodes drain to the other half, whose disks are slow. */
export function exchanges(seed: number): SystemPlan {
  const random = new Prng(seed);
  const faults = [0, 1, 2].map((server): Fault => {
    return { kind: "drain", atMs: 1_500 + random.between(0, 200), forMs: faultPhaseMs, server };
  });
  const slow = [3, 4, 5].map((server): Fault => {
    return { kind: "slow disk", atMs: 0, forMs: faultPhaseMs, server, syncMs: random.between(800, 1_500) };
  });
  return { ...basePlan(seed, [...slow, ...faults]), nodes: 6 };
}

/** No faults, but enough time between operations for tombstones and retired chunks to be collected. */
export function versions(seed: number): SystemPlan {
  const paced = { operations: 12, thinkMs: 6_000, faultPhaseMs: 30_000 };
  return {
    ...basePlan(seed, []),
    ...paced,
    largeShare: 0.5,
    hasShortLeases: true,
    versions: { files: 2, switchesAtMs: [] },
  };
}
