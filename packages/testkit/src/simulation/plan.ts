/**
 * The plan of one history, generated from a seed before it starts: the clients' operations, the faults and their times,
 * and the quality of the network. A plan is plain data, so a failing one can be shrunk (`shrink-plan.ts`) and printed.
 *
 * Every history gets its own mix of faults ("swarm testing", Groce et al. 2012): one with no crashes but heavy
 * reordering reaches states that an even mix never does.
 */
import type { QuorumSettings } from "@quorumfs/core";
import { superNodeIndex } from "./network.js";
import { Prng } from "./prng.js";
import type { Damage } from "./simulated-replica.js";

export type PlannedCondition = "none" | "absent" | "version" | "etag";

export interface PlannedOperation {
  readonly kind: "put" | "delete" | "read" | "stat";
  readonly condition: PlannedCondition;
  /** How long the client waits before this operation. */
  readonly restMs: number;
  /** The coordinator of each attempt, in order. The operation makes at most one attempt per entry. */
  readonly coordinators: readonly number[];
  /** How long the client waits for each attempt. */
  readonly timeoutMs: number;
  /** The coordinator's deadline. It exceeds the client's timeout if the cancellation arrives late. */
  readonly deadlineMs: number;
  /** Whether the client sends the last version that it has seen. */
  readonly sendsSeenVersion: boolean;
  /** The node whose floor the client knows. The client sends it if it exceeds the version it has seen. */
  readonly sendsFloorOf?: number | undefined;
}

export interface PlannedClient {
  readonly operations: readonly PlannedOperation[];
}

export type PlannedFault = { readonly atMs: number } & (
  | { readonly kind: "replica_crash"; readonly node: number; readonly forMs: number }
  | { readonly kind: "coordinator_crash"; readonly node: number; readonly forMs: number }
  | { readonly kind: "coordinator_pause"; readonly node: number; readonly forMs: number }
  /** Blocks all messages between nodes `a` and `b`, in both directions. */
  | { readonly kind: "partition"; readonly a: number; readonly b: number; readonly forMs: number }
  /** A bit of the stored record flips, and the node starts repairing it `forMs` later. */
  | { readonly kind: "corruption"; readonly node: number; readonly forMs: number; readonly damage: Damage }
  /**
   * A tombstone of another file in the partition is erased on this node. That raises the floor to the highest counter
   * that any replica has promised, plus `above`.
   */
  | { readonly kind: "foreign_floor"; readonly node: number; readonly above: number }
  | { readonly kind: "collection"; readonly node: number }
  /** The SuperNode moves the file to these nodes. */
  | { readonly kind: "move"; readonly to: readonly number[] }
  /** The node is permanently lost, and the operator declares it so. */
  | { readonly kind: "loss"; readonly node: number }
  /**
   * An identity round of `node` that dies after sending its ACCEPT to `to` alone. It starts from the highest promised
   * counter plus `above`, so that one vote obstructs others for a long time.
   */
  | { readonly kind: "half_round"; readonly node: number; readonly to: number; readonly above: number }
  | { readonly kind: "super_node_crash"; readonly forMs: number }
  /** A node resyncs with another node. */
  | { readonly kind: "catch_up"; readonly node: number; readonly other: number }
);

export interface NetworkPlan {
  /** `loss` and `duplication` are fractions of all messages. */
  readonly loss: number;
  readonly duplication: number;
  /** The fraction of messages that are held back for up to `lateMs`, so that later ones overtake them. */
  readonly reordering: number;
  readonly lateMs: number;
  readonly delayMs: number;
}

/** Where a coordinator takes its first counter from. */
export type CounterHints = "none" | "own replica" | "highest seen";

export interface HistoryPlan {
  readonly seed: number;
  readonly quorum: QuorumSettings;
  /** The number of DataNodes that can hold the file. Initially, N of them do. */
  readonly nodes: number;
  /** The number of DataNodes that can coordinate: all of `nodes`, and possibly more. */
  readonly coordinators: number;
  readonly clients: readonly PlannedClient[];
  readonly faults: readonly PlannedFault[];
  readonly network: NetworkPlan;
  /** The longest time that a write takes to become durable. */
  readonly syncMs: number;
  /** How long a coordinator waits for stragglers once a quorum has replied. */
  readonly patienceMs: number;
  readonly counterHints: CounterHints;
  /** Coordinators always guess that the file is new, which must not affect safety. Default: they never do. */
  readonly guessesNew?: boolean;
  /** The same for the guess that all replicas have the same value. */
  readonly guessesUnanimous?: boolean;
  /** A request may still arrive after its client has given up on it. Default: it is dropped. */
  readonly deliversAbandoned?: boolean;
}

type DrawnFault = Exclude<PlannedFault["kind"], "move" | "loss" | "half_round" | "super_node_crash" | "catch_up">;

/** How the file moves from node to node. */
export interface MoveRanges {
  /** The number of nodes in addition to the N replicas. */
  readonly spares: readonly [low: number, high: number];
  readonly moves: readonly [low: number, high: number];
  readonly catchUps: readonly [low: number, high: number];
  /** How often a node is cut off from the SuperNode for a while, and so misses new layouts. */
  readonly isolations: readonly [low: number, high: number];
  readonly isolatedForMs: number;
  readonly halfRounds: readonly [low: number, high: number];
  readonly superNodeCrashes: readonly [low: number, high: number];
  /** The share of histories in which a node is lost for good. */
  readonly loss: number;
}

/**
 * The ranges that a plan is drawn from. A profile that targets one kind of bug narrows them. A single duration is the
 * upper end of its range, as are `loss`, `duplication` and `reordering`.
 */
export interface PlanRanges {
  readonly quorum: QuorumSettings;
  readonly clients: readonly [low: number, high: number];
  readonly operationsPerClient: readonly [low: number, high: number];
  /** Relative weights, as are `conditions`, `faults` and `counterHints`. */
  readonly kinds: Readonly<Record<PlannedOperation["kind"], number>>;
  readonly conditions: Readonly<Record<PlannedCondition, number>>;
  readonly restMs: number;
  readonly attempts: readonly [low: number, high: number];
  readonly timeoutMs: readonly [low: number, high: number];
  /** The maximum by which a deadline exceeds the client's timeout, as a fraction: 1 means twice as long. */
  readonly overrun: number;
  /** The probability that an operation sends the last version that its client has seen. */
  readonly sendsSeenVersion: number;
  readonly faults: Readonly<Record<DrawnFault, number>>;
  readonly faultsPerHistory: readonly [low: number, high: number];
  readonly faultForMs: number;
  /** The probability that a history has no faults of a given class. */
  readonly faultFreeChance: number;
  readonly loss: number;
  readonly duplication: number;
  readonly reordering: number;
  readonly lateMs: number;
  readonly syncMs: number;
  /** The probability that there is one more node, which coordinates but never holds the file. */
  readonly extraCoordinator: number;
  readonly counterHints: Readonly<Record<CounterHints, number>>;
  /** If omitted, the file does not move. */
  readonly layout?: MoveRanges;
}

export function drawPlan(seed: number, ranges: PlanRanges): HistoryPlan {
  const prng = new Prng(seed);
  // A separate random stream, so that adding moves does not change the rest of the plan.
  const layoutPrng = new Prng(seed ^ 0x2545f491);
  const nodes = ranges.quorum.replicas + (ranges.layout ? drawInRange(layoutPrng, ranges.layout.spares) : 0);
  const coordinators = nodes + (prng.chance(ranges.extraCoordinator) ? 1 : 0);
  const floorPrng = new Prng(seed ^ 0x1b873593);
  const clients = Array.from({ length: drawInRange(prng, ranges.clients) }, () =>
    drawClient(prng, ranges, coordinators),
  ).map(({ operations }) => ({
    operations: operations.map((operation) => ({
      ...operation,
      sendsFloorOf: floorPrng.chance(0.5) ? floorPrng.below(nodes) : undefined,
    })),
  }));
  const longestMs = Math.max(...clients.map(expectedMs));
  const network: NetworkPlan = {
    loss: prng.chance(ranges.faultFreeChance) ? 0 : prng.between(0, ranges.loss),
    duplication: prng.chance(ranges.faultFreeChance) ? 0 : prng.between(0, ranges.duplication),
    reordering: prng.chance(ranges.faultFreeChance) ? 0 : prng.between(0, ranges.reordering),
    lateMs: prng.between(20, ranges.lateMs),
    delayMs: prng.between(0.5, 5),
  };
  return {
    seed,
    quorum: ranges.quorum,
    nodes,
    coordinators,
    clients,
    faults: [
      ...drawFaults(prng, ranges, { nodes, coordinators, longestMs }),
      ...drawMoves(layoutPrng, ranges, { nodes, coordinators, longestMs }),
    ],
    network,
    syncMs: prng.between(0.1, ranges.syncMs),
    patienceMs: prng.between(1, 15),
    counterHints: prng.weighted(ranges.counterHints),
  };
}

function drawInRange(prng: Prng, [low, high]: readonly [low: number, high: number]): number {
  return low + prng.below(high - low + 1);
}

function drawClient(prng: Prng, ranges: PlanRanges, coordinators: number): PlannedClient {
  // Most clients stay with one coordinator, as with real routing. Only then does a coordinator get to use a promise
  // that it has kept.
  const preferred = prng.below(coordinators);
  const affinity = prng.pick([0, 0.5, 0.9]);
  const operations = Array.from({ length: drawInRange(prng, ranges.operationsPerClient) }, (): PlannedOperation => {
    const kind = prng.weighted(ranges.kinds);
    const timeoutMs = prng.between(ranges.timeoutMs[0], ranges.timeoutMs[1]);
    const condition = kind === "read" || kind === "stat" ? "none" : prng.weighted(ranges.conditions);
    return {
      kind,
      condition: kind === "delete" && condition === "absent" ? "none" : condition,
      restMs: prng.chance(0.3) ? 0 : prng.between(0, ranges.restMs),
      coordinators: Array.from({ length: drawInRange(prng, ranges.attempts) }, () =>
        prng.chance(affinity) ? preferred : prng.below(coordinators),
      ),
      timeoutMs,
      deadlineMs: timeoutMs * (1 + (prng.chance(0.5) ? 0 : prng.between(0, ranges.overrun))),
      sendsSeenVersion: prng.chance(ranges.sendsSeenVersion),
    };
  });
  return { operations };
}

/** Estimates how long a client runs, since faults after that would be wasted. */
function expectedMs(client: PlannedClient): number {
  return client.operations.reduce((sum, { restMs, timeoutMs }) => sum + restMs + timeoutMs / 3, 0);
}

function drawFaults(
  prng: Prng,
  ranges: PlanRanges,
  options: { nodes: number; coordinators: number; longestMs: number },
): readonly PlannedFault[] {
  const kinds = { ...ranges.faults };
  for (const kind of Object.keys(kinds) as DrawnFault[]) if (prng.chance(ranges.faultFreeChance)) kinds[kind] = 0;
  if (Object.values(kinds).every((weight) => weight === 0)) return [];
  const faults: PlannedFault[] = [];
  for (let count = drawInRange(prng, ranges.faultsPerHistory); count > 0; count -= 1) {
    const kind = prng.weighted(kinds);
    const atMs = prng.between(0, options.longestMs);
    const node = prng.below(
      kind === "coordinator_crash" || kind === "collection" ? options.coordinators : options.nodes,
    );
    const forMs = prng.between(0, ranges.faultForMs);
    switch (kind) {
      case "replica_crash":
      case "coordinator_crash":
      case "coordinator_pause":
        faults.push({ kind, atMs, node, forMs });
        break;
      case "partition":
        faults.push({ kind, atMs, a: node, b: prng.below(options.coordinators), forMs });
        break;
      case "corruption":
        faults.push({ kind, atMs, node, forMs, damage: prng.chance(0.75) ? "record" : "content" });
        break;
      case "foreign_floor":
        faults.push({ kind, atMs, node, above: prng.below(12) });
        break;
      case "collection":
        faults.push({ kind, atMs, node });
        break;
    }
  }
  return faults;
}

function drawMoves(
  prng: Prng,
  ranges: PlanRanges,
  options: { nodes: number; coordinators: number; longestMs: number },
): readonly PlannedFault[] {
  const { layout, quorum, faultForMs } = ranges;
  const { nodes, coordinators, longestMs } = options;
  if (!layout) return [];
  const atMs = () => prng.between(0, longestMs);
  const drawSeveral = (range: readonly [low: number, high: number], draw: () => PlannedFault) =>
    Array.from({ length: drawInRange(prng, range) }, draw);
  return [
    ...drawSeveral(layout.moves, () => ({
      kind: "move",
      atMs: atMs(),
      to: pickDistinct(prng, nodes, quorum.replicas),
    })),
    ...drawSeveral(layout.catchUps, () => ({
      kind: "catch_up",
      atMs: atMs(),
      node: prng.below(nodes),
      other: prng.below(nodes),
    })),
    ...drawSeveral(layout.isolations, () => ({
      kind: "partition",
      atMs: atMs(),
      a: prng.below(coordinators),
      b: superNodeIndex,
      forMs: prng.between(0, layout.isolatedForMs),
    })),
    ...drawSeveral(layout.superNodeCrashes, () => ({
      kind: "super_node_crash",
      atMs: atMs(),
      forMs: prng.between(0, faultForMs),
    })),
    ...drawSeveral(layout.halfRounds, () => ({
      kind: "half_round",
      atMs: atMs(),
      node: prng.below(coordinators),
      to: prng.below(nodes),
      above: prng.below(12),
    })),
    ...drawSeveral(prng.chance(layout.loss) ? [1, 1] : [0, 0], () => ({
      kind: "loss",
      atMs: atMs(),
      node: prng.below(nodes),
    })),
  ];
}

/** Picks `count` distinct numbers below `bound`, in random order. */
export function pickDistinct(prng: Prng, bound: number, count: number): readonly number[] {
  const remaining = Array.from({ length: bound }, (_, index) => index);
  return Array.from({ length: count }, () => remaining.splice(prng.below(remaining.length), 1)).flat();
}
