/**
 * Brings each node's count within its bounds by moving one replica at a time. Each pass finds the shortest chain of
 * moves from a node with too many to one with too few, like an augmenting path in a flow network. A chain is usually
 * one move, and two or three if zones or existing replicas rule out a direct one. So nothing moves needlessly.
 */
import type { Computation } from "../flow/computation.js";

/** The nodes, by index, and the moves that are possible between them. */
export interface Exchange {
  /** How many replicas each node holds now; `give` keeps this up to date. */
  readonly counts: readonly number[];
  /** The ideal share of each node; the node furthest from it goes first. */
  readonly ideals: readonly number[];
  /** The fewest and the most replicas that each node should hold. */
  readonly low: readonly number[];
  readonly high: readonly number[];
  /** The best partition to move from `from` to `to`, other than those in `taken`; undefined if there is none. */
  readonly find: (from: number, to: number, taken: ReadonlySet<number>) => number | undefined;
  /** Performs one move. */
  readonly give: (step: Step) => void;
}

export interface Step {
  /** What moves: a partition or, in `shard-plan.ts`, a slot, which is one shard number of one partition. */
  readonly partition: number;
  readonly from: number;
  readonly to: number;
}

const noPartitions: ReadonlySet<number> = new Set();

/** Moves replicas until every node is within its bounds, or no move helps. */
export function* balanceCounts(exchange: Exchange): Computation<void> {
  for (;;) {
    const steps = nextSteps(exchange);
    if (!steps) return;
    for (const step of steps) exchange.give(step);
    yield;
  }
}

/** The next chain of moves; undefined if all nodes are within their bounds, or no move helps. */
function nextSteps(exchange: Exchange): readonly Step[] | undefined {
  const { counts, ideals, low, high } = exchange;
  const excess = (index: number): number => (counts[index] ?? 0) - (ideals[index] ?? 0);
  const order = [...counts.keys()].sort((a, b) => excess(b) - excess(a) || a - b);
  const count = (index: number): number => counts[index] ?? 0;
  const overloaded = order.filter((index) => count(index) > (high[index] ?? 0));
  const underloaded = order.filter((index) => count(index) < (low[index] ?? 0)).reverse();
  const canGive = order.filter((index) => count(index) > (low[index] ?? 0));
  const canTake = order.filter((index) => count(index) < (high[index] ?? 0)).reverse();
  if (overloaded.length > 0)
    return shortestChain(exchange, overloaded, underloaded) ?? shortestChain(exchange, overloaded, canTake);
  return underloaded.length > 0 ? shortestChain(exchange, canGive, underloaded) : undefined;
}

/** Breadth-first search for a shortest chain. */
function shortestChain(
  exchange: Exchange,
  sources: readonly number[],
  sinks: readonly number[],
): readonly Step[] | undefined {
  if (sinks.length === 0) return undefined;
  const reached = new Map<number, readonly Step[]>(sources.map((source) => [source, []]));
  let frontier = sources;
  while (frontier.length > 0) {
    for (const from of frontier) {
      for (const to of sinks) {
        const steps = reached.has(to) ? undefined : extendChain(exchange, reached.get(from) ?? [], from, to);
        if (steps) return steps;
      }
    }
    const next: number[] = [];
    for (const from of frontier) {
      for (const to of exchange.counts.keys()) {
        const steps = reached.has(to) ? undefined : extendChain(exchange, reached.get(from) ?? [], from, to);
        if (!steps) continue;
        reached.set(to, steps);
        next.push(to);
      }
    }
    frontier = next;
  }
  return undefined;
}

function extendChain(
  exchange: Exchange,
  steps: readonly Step[],
  from: number,
  to: number,
): readonly Step[] | undefined {
  // `find` checks zones one move at a time, so moving a partition twice in one chain could violate them.
  const taken = steps.length === 0 ? noPartitions : new Set(steps.map((step) => step.partition));
  const partition = exchange.find(from, to, taken);
  return partition === undefined ? undefined : [...steps, { partition, from, to }];
}
