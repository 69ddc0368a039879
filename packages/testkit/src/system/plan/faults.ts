import { parseScheme, widthOf } from "@quorumfs/core";
import type { Prng } from "../../simulation/prng.js";

interface Timed {
  /** Relative to the start of the fault phase. */
  readonly atMs: number;
  /** How long the fault lasts before it is healed. */
  readonly forMs: number;
}

/** A fault of one server: a DataNode's index, or -1 for the SuperNode. */
interface OnServer extends Timed {
  readonly server: number;
}

export type Fault =
  /** Killed with SIGKILL and restarted later. */
  | (OnServer & { readonly kind: "kill" })
  /** The machine loses power, so connections break silently. */
  | (OnServer & { readonly kind: "power" })
  /** Stopped gracefully and restarted. */
  | (OnServer & { readonly kind: "restart" })
  /** Paused, then resumed with its timers firing late. */
  | (OnServer & { readonly kind: "pause" })
  /** All traffic to and from the machine is delayed. */
  | (OnServer & { readonly kind: "slow"; readonly delayMs: number })
  /** The wall clock jumps. */
  | (OnServer & { readonly kind: "clock"; readonly byMs: number })
  /** Each fsync is slow. */
  | (OnServer & { readonly kind: "slow disk"; readonly syncMs: number })
  /** An fsync fails, and the process ends. */
  | (OnServer & { readonly kind: "failed fsync" })
  | (OnServer & { readonly kind: "full disk" })
  /** Bits of stored rows or files flip. */
  | (OnServer & { readonly kind: "bit flips"; readonly flips: number; readonly what: "records" | "chunks" })
  /** All machines lose power at once. */
  | (Timed & { readonly kind: "blackout" })
  /** Isolates these machines and the first client from all others. */
  | (Timed & { readonly kind: "partition"; readonly servers: readonly number[] })
  /** Blocks either the machine's outgoing or its incoming traffic. */
  | (OnServer & { readonly kind: "one-way"; readonly lost: "sent" | "received"; readonly peers: readonly number[] })
  /** Connections break, and data in flight is lost. */
  | (Timed & { readonly kind: "broken connections"; readonly count: number })
  /** A client dies in the middle of an operation, and a new one replaces it. */
  | (Timed & { readonly kind: "client dies"; readonly client: number })
  | Change;

/** Layout changes by operators, and faults that trigger automatic ones. */
export type Change =
  /** A new machine joins and receives its share of the partitions. */
  | (Timed & { readonly kind: "add node" })
  /** The node is drained, and later made active again. */
  | (OnServer & { readonly kind: "drain" })
  | (OnServer & { readonly kind: "remove" })
  /** The node is replaced by a new machine. */
  | (OnServer & { readonly kind: "replace" })
  /** N is changed. Only `withResizes` plans this. */
  | (Timed & { readonly kind: "resize"; readonly replicas: number })
  /** All buckets get this scheme, for chunks that are at least `afterMs` old. Only `withSchemes` plans this. */
  | (Timed & { readonly kind: "scheme"; readonly scheme: string; readonly afterMs: number })
  /** The layout change in progress is stopped. */
  | (Timed & { readonly kind: "stop change" })
  /** The disk is wiped. */
  | (OnServer & { readonly kind: "lost disk" })
  /** The disk is rolled back to an earlier state. */
  | (OnServer & { readonly kind: "old disk" });

export type FaultKind = Fault["kind"];
type DrawnKind = Exclude<FaultKind, "resize" | "scheme">;

export interface FaultRanges {
  readonly nodes: number;
  readonly replicas: number;
  /** The smallest W: the guaranteed number of copies of an acknowledged write. */
  readonly minWrite: number;
  /** The largest R. With R = N, every quorum needs all votes, so a damaged record cannot be tolerated. */
  readonly maxRead: number;
  readonly faultPhaseMs: number;
  /** Whether leases are shortened to seconds, in which case clocks must not jump far. */
  readonly hasShortLeases: boolean;
}

const weights = {
  kill: 5,
  power: 3,
  restart: 2,
  pause: 4,
  slow: 2,
  clock: 1,
  "slow disk": 2,
  "failed fsync": 1,
  "full disk": 1,
  "bit flips": 1,
  blackout: 0.7,
  partition: 4,
  "one-way": 3,
  "broken connections": 3,
  "client dies": 1,
  "add node": 2,
  drain: 2,
  remove: 1,
  replace: 2,
  "stop change": 0.5,
  "lost disk": 1,
  "old disk": 1,
} satisfies Readonly<Record<DrawnKind, number>>;

const allKinds = Object.keys(weights).filter((kind): kind is DrawnKind => kind in weights);

/** Faults that destroy votes. A run has at most one, since two could destroy an acknowledged write. */
const dataLossKinds: ReadonlySet<FaultKind> = new Set(["bit flips", "lost disk", "old disk"]);

/** Faults that end a process abruptly or alter its disk. */
const crashKinds: ReadonlySet<FaultKind> = new Set([
  "kill",
  "power",
  "failed fsync",
  "full disk",
  "blackout",
  ...dataLossKinds,
]);

/** Whether the fault can make a DataNode lose writes that it has not synced, which a `memory` bucket acknowledges. */
export function losesUnsyncedData(fault: Fault): boolean {
  return crashKinds.has(fault.kind) && !("server" in fault && fault.server === -1);
}

const durationsMs: readonly (readonly [number, number])[] = [
  [5, 100],
  [100, 2_000],
  [1_000, 12_000],
];

/**
 * Adds changes of N. N drops as low as 1 only if no fault destroys votes. Otherwise it stays at 3 or more, since a
 * smaller group cannot afford to lose a copy.
 */
export function withResizes(
  random: Prng,
  { faults, nodes, faultPhaseMs }: Pick<FaultRanges, "nodes" | "faultPhaseMs"> & { readonly faults: readonly Fault[] },
): readonly Fault[] {
  const replicasMin = faults.some(({ kind }) => dataLossKinds.has(kind)) ? 3 : 1;
  const resizes = Array.from({ length: 1 + random.below(3) }, (): Fault => ({
    kind: "resize",
    atMs: random.between(0, faultPhaseMs),
    forMs: 0,
    replicas: replicasMin + random.below(nodes - replicasMin + 1),
  }));
  return [...faults, ...resizes].sort((a, b) => a.atMs - b.atMs);
}

/**
 * Adds an initial erasure coding scheme, and later changes of it. Every scheme survives the one loss that a run may
 * have.
 */
export function withSchemes(
  random: Prng,
  { faults, nodes, faultPhaseMs }: Pick<FaultRanges, "nodes" | "faultPhaseMs"> & { readonly faults: readonly Fault[] },
): readonly Fault[] {
  const schemes = ["2+1", "2x", "3+1", "2+2", "3+2", "4+2"].filter((name) => widthOf(parseScheme(name)) <= nodes);
  const changes = Array.from({ length: 1 + random.below(5) }, (_, index): Fault => ({
    kind: "scheme",
    atMs: index === 0 ? 0 : random.between(0, faultPhaseMs),
    forMs: 0,
    scheme: index > 0 && random.chance(0.3) ? "default" : random.pick(schemes),
    afterMs: random.pick([0, 0, 2_000]),
  }));
  return [...changes, ...faults].sort((a, b) => a.atMs - b.atMs);
}

/**
 * Draws a run's faults. Each run uses only a few kinds, so that some runs are calm and others repeat one fault often.
 */
export function drawFaults(random: Prng, ranges: FaultRanges): readonly Fault[] {
  const count = random.pick([0, 2, 4, 8, 12]);
  const mayDamage = ranges.minWrite > 1 && ranges.maxRead < ranges.replicas;
  const lossKind = random.pick([...dataLossKinds]);
  const allowedKinds = allKinds.filter((kind) => !dataLossKinds.has(kind) || (mayDamage && kind === lossKind));
  const runWeights = { ...weights };
  for (const kind of allKinds) if (!allowedKinds.includes(kind) || random.chance(0.5)) runWeights[kind] = 0;
  if (Object.values(runWeights).every((weight) => weight === 0)) runWeights.kill = 1;
  const faults = Array.from({ length: count }, () => drawFault(random, random.weighted(runWeights), ranges));
  const [firstLoss] = faults.filter(({ kind }) => dataLossKinds.has(kind));
  return faults
    .filter((fault) => !dataLossKinds.has(fault.kind) || fault === firstLoss)
    .sort((a, b) => a.atMs - b.atMs);
}

function drawFault(random: Prng, kind: DrawnKind, ranges: FaultRanges): Fault {
  const { nodes, faultPhaseMs, hasShortLeases } = ranges;
  const atMs = random.between(0, faultPhaseMs);
  const [shortest, longest] = random.pick(durationsMs);
  const forMs = random.between(shortest, longest);
  const dataNode = random.below(nodes);
  const server = random.chance(0.15) ? -1 : dataNode;
  const others = Array.from({ length: nodes + 1 }, (_, index) => index - 1).filter((index) => index !== server);
  const timed = { atMs, forMs };
  const onServer = { ...timed, server };
  switch (kind) {
    case "kill":
    case "power":
    case "restart":
    case "pause":
    case "failed fsync":
      return { kind, ...onServer };
    case "drain":
    case "remove":
    case "replace":
    case "lost disk":
    case "old disk":
      return { kind, ...timed, server: dataNode };
    case "add node":
    case "stop change":
      return { kind, ...timed };
    case "slow":
      return { kind, ...onServer, delayMs: random.between(5, 1_500) };
    case "clock":
      return {
        kind,
        ...onServer,
        byMs: random.pick([-1, 1]) * Math.round(random.between(1, hasShortLeases ? 1_000 : 3_600_000)),
      };
    case "slow disk":
      return { kind, ...onServer, syncMs: random.between(20, 1_500) };
    case "full disk":
      return { kind, ...timed, server: dataNode };
    case "bit flips":
      // Flip bits on one node only, since we do not know which other nodes hold copies.
      return {
        kind,
        ...timed,
        server: 0,
        flips: 1 + random.below(4),
        what: random.pick(["records", "chunks"] as const),
      };
    case "blackout":
      return { kind, ...timed, forMs: Math.min(forMs, 3_000) };
    case "partition": {
      const servers = Array.from({ length: nodes + 1 }, (_, index) => index - 1).filter(() => random.chance(0.4));
      return { kind, ...timed, servers };
    }
    case "one-way":
      return {
        kind,
        ...onServer,
        lost: random.pick(["sent", "received"] as const),
        peers: others.filter(() => random.chance(0.6)),
      };
    case "broken connections":
      return { kind, ...timed, count: 1 + random.below(20) };
    case "client dies":
      return { kind, ...timed, client: random.below(4) };
  }
}
