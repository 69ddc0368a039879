/**
 * Plans the next layout from the current one with as few moves as possible, since moves are the cost of a layout
 * change. It first reassigns the replicas of departing nodes. Then it moves single replicas from nodes that have too
 * many to nodes that have too few, until each is within one partition of its share ({@link idealShares}). Rendezvous
 * hashing alone would move at least as much, and leave nodes 20 % apart.
 *
 * A hash picks among the possible moves, so that a node shares partitions with all other nodes, and all of them help to
 * rebuild it if it is lost. The same input gives the same plan.
 */
import { assert } from "../assert.js";
import { type Computation, computeAtOnce } from "../flow/computation.js";
import type { NodeId } from "../ids.js";
import { type Exchange, balanceCounts } from "./exchange.js";
import { mix32 } from "./hash.js";
import { withHostsApart } from "./host.js";
import { byMachine } from "./machine.js";
import type { PlacementNode } from "./placement.js";
import { idealShares, splitByWeight, type ZoneSpread, zoneSpread } from "./shares.js";

/** The nodes of each partition, in order of preference as coordinator. */
export type Targets = readonly (readonly NodeId[])[];

export interface PlanOptions {
  /** Where each partition is, or will be once the moves in progress have finished. */
  readonly current: Targets;
  /** The replica count, N. */
  readonly replicas: number;
  /** The nodes that are to hold files, on at least N machines. */
  readonly nodes: readonly PlacementNode[];
  /** Nodes that get no new partitions unless too few others are left, such as nodes that are down. */
  readonly noMore?: ReadonlySet<NodeId>;
  /**
   * The successor of each replaced node. A successor on an empty machine shares the inherited partitions with the other
   * nodes there.
   */
  readonly replacements?: ReadonlyMap<NodeId, NodeId>;
  /** If false, only the replicas of departing nodes are reassigned. */
  readonly rebalance?: boolean;
}

/**
 * @returns nodes on N different machines for each partition. A first replica that stays remains first where it can, and
 *   first replicas are spread evenly too.
 */
export function planLayout(options: PlanOptions): Targets {
  return computeAtOnce(planningLayout(options));
}

/** {@link planLayout}, for a caller that must stay responsive. */
export function* planningLayout(options: PlanOptions): Computation<Targets> {
  const { nodes, replicas, rebalance = true } = options;
  assert(byMachine(nodes).length >= replicas, "a layout needs as many machines as replicas");
  const draft = new Draft(options);
  for (const siblings of emptySuccessors(options)) yield* draft.balanceWithin(siblings);
  yield* draft.fill();
  if (rebalance) {
    yield* draft.spreadOverZones();
    yield* draft.balance();
  }
  return yield* draft.ordered(rebalance);
}

/** Finds the empty machines that replace another machine, which may have had more or fewer nodes. */
function emptySuccessors({ current, nodes, replacements }: PlanOptions): readonly (readonly PlacementNode[])[] {
  const holders = new Set(current.flat());
  const successors = new Set(replacements?.values());
  return byMachine(nodes).filter(
    (siblings) => siblings.some(({ id }) => successors.has(id)) && !siblings.some(({ id }) => holders.has(id)),
  );
}

/** The assignment under construction. Nodes are indexes into `#nodes`. */
class Draft {
  readonly #replicas: number;
  readonly #nodes: readonly PlacementNode[];
  readonly #ideals: readonly number[];
  readonly #mayGain: readonly boolean[];
  readonly #machineOf: readonly number[];
  readonly #zoneOf: readonly number[];
  readonly #spread: readonly ZoneSpread[];
  /** A pseudo-random number in [0, 1) for each pair of partition and node. It is the same in every plan. */
  readonly #tieBreakers: Float64Array;
  /** For each partition, the current nodes that stay, in order, with successors in place of replaced nodes. */
  readonly #stayingNodes: readonly (readonly number[])[];
  /** For each partition, whether the current first replica is also the first in `#stayingNodes`. */
  readonly #firstStays: readonly boolean[];
  /** For each partition, the nodes that the plan has given it so far. */
  readonly #members: number[][];
  /** The partitions of each node. */
  readonly #partitionsByNode: Set<number>[];
  readonly #counts: number[];

  constructor({ current, replicas, nodes, noMore, replacements, rebalance = true }: PlanOptions) {
    this.#replicas = replicas;
    this.#nodes = withHostsApart(nodes, replicas).toSorted((a, b) => a.id - b.id);
    const shares = idealShares(this.#nodes, { replicas, partitions: current.length });
    this.#ideals = this.#nodes.map(({ id }) => shares.get(id) ?? 0);
    this.#mayGain = this.#nodes.map(({ id }) => !noMore?.has(id));
    const spread = zoneSpread(this.#nodes, replicas);
    const zones = [...spread.keys()];
    const machines = byMachine(this.#nodes);
    this.#machineOf = this.#nodes.map((node) => machines.findIndex((siblings) => siblings.includes(node)));
    // While a machine restarts in another zone, its nodes report different zones. Use the first node's zone, as the
    // shares do.
    this.#zoneOf = this.#machineOf.map((machine) => zones.indexOf(machines[machine]?.[0].zone ?? ""));
    this.#spread = [...spread.values()];
    this.#tieBreakers = Float64Array.from({ length: current.length * nodes.length }, (_, index) => {
      const node = this.#idOf(index % nodes.length);
      return mix32(mix32(Math.floor(index / nodes.length) + 1) ^ node) / 2 ** 32;
    });
    const indexes = new Map(this.#nodes.map(({ id }, index) => [id, index]));
    const successors = current.map((ids) => ids.map((id) => indexes.get(replacements?.get(id) ?? id)));
    this.#stayingNodes = successors.map((list) => {
      const staying = [...new Set(list.filter((index) => index !== undefined))];
      // Replicas that already share a machine are only separated by a rebalance, never by a mere replacement.
      return (rebalance ? this.#onePerMachine(staying) : staying).slice(0, replicas);
    });
    this.#firstStays = successors.map(([first]) => first !== undefined);
    this.#members = this.#stayingNodes.map((list) => [...list]);
    this.#partitionsByNode = this.#nodes.map(() => new Set<number>());
    this.#counts = this.#nodes.map(() => 0);
    for (const [partition, members] of this.#members.entries()) {
      for (const node of members) this.#assign(node, partition);
    }
  }

  /** Assigns the replicas of departed nodes to the nodes that are furthest below their shares. */
  *fill(): Computation<void> {
    for (const [partition, members] of this.#members.entries()) {
      while (members.length < this.#replicas) {
        const best = this.#furthestBelowShare(partition, this.#leastCrowdedZones(partition));
        // A node that should get no new partitions is still better than a missing replica.
        const node = best ?? this.#nodes.findIndex((_, index) => this.#isMachineFree(index, partition));
        assert(node >= 0, "fewer machines than replicas");
        members.push(node);
        this.#assign(node, partition);
        yield;
      }
    }
  }

  /** After a zone was added or removed, or a node changed its zone, partitions may span fewer zones than they could. */
  *spreadOverZones(): Computation<void> {
    for (const partition of this.#members.keys()) {
      while (this.#moveBetweenZones(partition)) yield;
    }
  }

  /** Brings every node within one partition of its share. */
  balance(ideals = this.#ideals): Computation<void> {
    return balanceCounts({
      counts: this.#counts,
      ideals,
      low: ideals.map((ideal, node) => (this.#mayGain[node] ? Math.floor(ideal + tolerance) : 0)),
      high: ideals.map((ideal) => Math.ceil(ideal - tolerance)),
      find: (from, to, taken) => (this.#mayGain[to] ? this.#bestToMove(from, to, taken) : undefined),
      give: ({ partition, from, to }) => this.#move(partition, from, to),
    });
  }

  /** Evens out the nodes of one machine; all others keep what they have. */
  balanceWithin(siblings: readonly PlacementNode[]): Computation<void> {
    const ids = new Set(siblings.map(({ id }) => id));
    const held = this.#counts.reduce((sum, count, node) => sum + (ids.has(this.#idOf(node)) ? count : 0), 0);
    const shares = new Map(splitByWeight(held, siblings));
    return this.balance(this.#counts.map((count, node) => shares.get(this.#idOf(node)) ?? count));
  }

  /**
   * Orders each partition's nodes: first replicas stay first where they can, and are spread as evenly as replicas are.
   */
  *ordered(rebalance: boolean): Computation<Targets> {
    const firstReplicas = new FirstReplicas({
      members: this.#members.map((members, partition) => this.#inOrder(partition, members)),
      counts: this.#counts,
      isFree: (partition) => !this.#firstStays[partition] || this.#isMoving(partition),
    });
    for (const [partition, members] of this.#members.entries()) {
      const [first] = this.#stayingNodes[partition] ?? [];
      const stays = first !== undefined && this.#firstStays[partition] && members.includes(first);
      if (!stays) firstReplicas.choose(partition);
    }
    if (rebalance) yield* firstReplicas.balance();
    return firstReplicas.members.map((members) => members.map((node) => this.#idOf(node)));
  }

  #assign(node: number, partition: number): void {
    this.#partitionsByNode[node]?.add(partition);
    this.#counts[node] = (this.#counts[node] ?? 0) + 1;
  }

  #move(partition: number, from: number, to: number): void {
    const members = this.#members[partition] ?? [];
    members[members.indexOf(from)] = to;
    this.#partitionsByNode[from]?.delete(partition);
    this.#counts[from] = (this.#counts[from] ?? 0) - 1;
    this.#assign(to, partition);
  }

  #idOf(node: number): NodeId {
    const placementNode = this.#nodes[node];
    assert(placementNode !== undefined, "a replica was placed on an unknown node");
    return placementNode.id;
  }

  #onePerMachine(nodes: readonly number[]): number[] {
    const machines = nodes.map((node) => this.#machineOf[node]);
    return nodes.filter((node, rank) => machines.indexOf(this.#machineOf[node]) === rank);
  }

  /** Whether no node on the machine of `node` holds the partition, except one that is giving it up. */
  #isMachineFree(node: number, partition: number, giver?: number): boolean {
    const machine = this.#machineOf[node];
    return (this.#members[partition] ?? []).every((other) => other === giver || this.#machineOf[other] !== machine);
  }

  #replicasInZone(partition: number, zone: number): number {
    let count = 0;
    for (const node of this.#members[partition] ?? []) if (this.#zoneOf[node] === zone) count += 1;
    return count;
  }

  #leastCrowdedZones(partition: number): ReadonlySet<number> {
    let fewest = Infinity;
    let zones = new Set<number>();
    for (const [node, zone] of this.#zoneOf.entries()) {
      if (!this.#canTake(node, partition)) continue;
      const replicasInZone = this.#replicasInZone(partition, zone);
      if (replicasInZone < fewest) zones = new Set();
      fewest = Math.min(fewest, replicasInZone);
      if (replicasInZone === fewest) zones.add(zone);
    }
    return zones;
  }

  #canTake(node: number, partition: number): boolean {
    return this.#mayGain[node] === true && this.#isMachineFree(node, partition);
  }

  /** Of the nodes that can take the partition, the one furthest below its share. Ties are broken by hash. */
  #furthestBelowShare(partition: number, zones?: ReadonlySet<number>): number | undefined {
    let best: number | undefined;
    let bestScore = -Infinity;
    for (const [node, zone] of this.#zoneOf.entries()) {
      if (!this.#canTake(node, partition) || (zones && !zones.has(zone))) continue;
      const score =
        Math.ceil((this.#ideals[node] ?? 0) - (this.#counts[node] ?? 0)) + this.#tieBreaker(partition, node);
      if (score > bestScore) [best, bestScore] = [node, score];
    }
    return best;
  }

  /** Moves one replica to another zone. Returns false if all zones are within their bounds, or no move is possible. */
  #moveBetweenZones(partition: number): boolean {
    const counts = this.#spread.map((_, zone) => this.#replicasInZone(partition, zone));
    const zonesWhere = (bound: "min" | "max", isBeyond: (count: number, limit: number) => boolean): Set<number> =>
      new Set([...counts.keys()].filter((zone) => isBeyond(counts[zone] ?? 0, this.#spread[zone]?.[bound] ?? 0)));
    const overfilled = zonesWhere("max", (count, max) => count > max);
    const underfilled = zonesWhere("min", (count, min) => count < min);
    if (overfilled.size === 0 && underfilled.size === 0) return false;
    const givers = overfilled.size > 0 ? overfilled : zonesWhere("min", (count, min) => count > min);
    const takers = underfilled.size > 0 ? underfilled : zonesWhere("max", (count, max) => count < max);
    const to = this.#furthestBelowShare(partition, takers);
    const from = (this.#members[partition] ?? [])
      .filter((node) => givers.has(this.#zoneOf[node] ?? -1))
      .sort((a, b) => this.#excess(b) - this.#excess(a) || a - b)[0];
    if (to === undefined || from === undefined) return false;
    this.#move(partition, from, to);
    return true;
  }

  #excess(node: number): number {
    return (this.#counts[node] ?? 0) - (this.#ideals[node] ?? 0);
  }

  /**
   * Prefers a replica that the plan already moves, which costs nothing extra. Moving one back saves a move.
   */
  #bestToMove(from: number, to: number, taken: ReadonlySet<number>): number | undefined {
    let best: number | undefined;
    let bestRank = -1;
    for (const partition of this.#partitionsByNode[from] ?? []) {
      if (taken.has(partition) || !this.#isMachineFree(to, partition, from)) continue;
      if (!this.#keepsZones(partition, from, to)) continue;
      const stayingNodes = this.#stayingNodes[partition] ?? [];
      const movesSaved = (stayingNodes.includes(from) ? 0 : 1) + (stayingNodes.includes(to) ? 1 : 0);
      const rank = movesSaved + this.#tieBreaker(partition, to);
      if (rank > bestRank) [best, bestRank] = [partition, rank];
    }
    return best;
  }

  #keepsZones(partition: number, from: number, to: number): boolean {
    const [source = -1, target = -1] = [this.#zoneOf[from], this.#zoneOf[to]];
    if (source === target) return true;
    const [leaving, entering] = [this.#spread[source], this.#spread[target]];
    if (!leaving || !entering) return false;
    return (
      this.#replicasInZone(partition, source) > leaving.min && this.#replicasInZone(partition, target) < entering.max
    );
  }

  #tieBreaker(partition: number, node: number): number {
    return this.#tieBreakers[partition * this.#nodes.length + node] ?? 0;
  }

  #isMoving(partition: number): boolean {
    const stayingNodes = this.#stayingNodes[partition] ?? [];
    return (this.#members[partition] ?? []).some((node) => !stayingNodes.includes(node));
  }

  /** The nodes that stay come first, in their old order; the new ones follow. */
  #inOrder(partition: number, members: readonly number[]): number[] {
    const stays = (this.#stayingNodes[partition] ?? []).filter((node) => members.includes(node));
    return [...stays, ...members.filter((node) => !stays.includes(node))];
  }
}

/** The first replica of each partition, which coordinates most of its operations. */
class FirstReplicas {
  readonly members: number[][];
  readonly #isFreeToChange: (partition: number) => boolean;
  readonly #partitionsByFirst: Set<number>[];
  readonly #counts: number[];
  readonly #ideals: readonly number[];

  constructor(options: {
    readonly members: number[][];
    readonly counts: readonly number[];
    /** Whether the plan changes this partition anyway. Balancing takes such partitions first. */
    readonly isFree: (partition: number) => boolean;
  }) {
    this.members = options.members;
    this.#isFreeToChange = options.isFree;
    const replicas = Math.max(1, ...options.members.map((list) => list.length));
    // Each node should be first for 1/N of its partitions. Like the shares, this can be met to within one.
    this.#ideals = options.counts.map((count) => count / replicas);
    this.#partitionsByFirst = options.counts.map(() => new Set<number>());
    this.#counts = options.counts.map(() => 0);
    for (const [partition, [first]] of this.members.entries()) if (first !== undefined) this.#add(first, partition);
  }

  /**
   * Replaces a departed first replica with the member that is first for the fewest partitions, relative to its share.
   */
  choose(partition: number): void {
    const [first, ...others] = this.members[partition] ?? [];
    if (first === undefined) return;
    this.#remove(first, partition);
    const excess = (node: number): number => (this.#counts[node] ?? 0) - (this.#ideals[node] ?? 0);
    const best = others.reduce((least, node) => (excess(node) < excess(least) ? node : least), first);
    this.#add(best, partition);
    this.#swap(partition, best);
  }

  balance(): Computation<void> {
    const exchange: Exchange = {
      counts: this.#counts,
      ideals: this.#ideals,
      low: this.#ideals.map((ideal) => Math.floor(ideal + tolerance)),
      high: this.#ideals.map((ideal) => Math.ceil(ideal - tolerance)),
      find: (from, to, taken) => this.#find(from, to, taken),
      give: ({ partition, from, to }) => {
        this.#remove(from, partition);
        this.#add(to, partition);
        this.#swap(partition, to);
      },
    };
    return balanceCounts(exchange);
  }

  #find(from: number, to: number, taken: ReadonlySet<number>): number | undefined {
    let fallback: number | undefined;
    for (const partition of this.#partitionsByFirst[from] ?? []) {
      if (taken.has(partition) || !this.members[partition]?.includes(to)) continue;
      if (this.#isFreeToChange(partition)) return partition;
      fallback ??= partition;
    }
    return fallback;
  }

  /** Makes a node the first replica, by swapping it with the current one. */
  #swap(partition: number, node: number): void {
    const members = this.members[partition] ?? [];
    const rank = members.indexOf(node);
    const [first] = members;
    if (rank <= 0 || first === undefined) return;
    members[0] = node;
    members[rank] = first;
  }

  #add(node: number, partition: number): void {
    this.#partitionsByFirst[node]?.add(partition);
    this.#counts[node] = (this.#counts[node] ?? 0) + 1;
  }

  #remove(node: number, partition: number): void {
    this.#partitionsByFirst[node]?.delete(partition);
    this.#counts[node] = (this.#counts[node] ?? 0) - 1;
  }
}

/** Shares are found by bisection, so a whole number may come out slightly off. */
const tolerance = 1e-6;
