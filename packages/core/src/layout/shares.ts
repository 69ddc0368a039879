/**
 * How many partitions each node should hold. Shares follow weight, within two constraints: a machine holds at most one
 * replica of a partition, and the replicas go to as many zones as possible, so a small zone may have to hold as much as
 * a large one. If a constraint limits a node, its excess goes to the others, again by weight.
 *
 * Every share can be met to within one partition: replicas, zones, machines and nodes form a network in which the
 * fractional shares are a flow, so there is an integral flow between their floors and ceilings.
 */
import type { NodeId } from "../ids.js";
import { withHostsApart } from "./host.js";
import { byMachine } from "./machine.js";
import type { PlacementNode } from "./placement.js";

/** How many replicas of a partition a zone holds. */
export interface ZoneSpread {
  readonly min: number;
  readonly max: number;
}

interface LayoutSize {
  readonly replicas: number;
  readonly partitions: number;
}

/** The most even spread that the zones allow: no zone gets one more replica while another that has room has fewer. */
export function zoneSpread(nodes: readonly PlacementNode[], replicas: number): ReadonlyMap<string, ZoneSpread> {
  const sizes = new Map<string, number>();
  for (const [{ zone }] of byMachine(nodes)) sizes.set(zone, (sizes.get(zone) ?? 0) + 1);
  const totalAtLevel = (level: number): number =>
    [...sizes.values()].reduce((sum, size) => sum + Math.min(size, level), 0);
  let level = 0;
  while (level < replicas && totalAtLevel(level + 1) <= replicas) level += 1;
  const remainder = replicas - totalAtLevel(level);
  return new Map(
    [...sizes].map(([zone, size]) => {
      const min = Math.min(size, level);
      return [zone, { min, max: remainder > 0 && size > level ? min + 1 : min }];
    }),
  );
}

/** The share of each node, as a fractional number of partitions. */
export function idealShares(nodes: readonly PlacementNode[], options: LayoutSize): ReadonlyMap<NodeId, number> {
  const machines = byMachine(withHostsApart(nodes, options.replicas));
  const shares = machineShares(
    machines.map((siblings) => ({ ...siblings[0], weight: weightOf(siblings) })),
    options,
  );
  return new Map(machines.flatMap((siblings) => splitByWeight(shares.get(siblings[0].id) ?? 0, siblings)));
}

/** Divides a machine's partitions among its nodes. */
export function splitByWeight(partitions: number, nodes: readonly PlacementNode[]): (readonly [NodeId, number])[] {
  const total = weightOf(nodes);
  return nodes.map(({ id, weight }) => [id, partitions * (weight / total)]);
}

function weightOf(nodes: readonly PlacementNode[]): number {
  return nodes.reduce((sum, { weight }) => sum + weight, 0);
}

/**
 * A *scale* is a number of partitions per unit of weight. One scale for the cluster gives each zone its share, and then
 * one for each zone divides that among its machines.
 *
 * @param nodes one for each machine, with the weight of the whole machine
 */
function machineShares(nodes: readonly PlacementNode[], options: LayoutSize): ReadonlyMap<NodeId, number> {
  const { partitions } = options;
  const replicas = Math.min(options.replicas, nodes.length);
  const spread = zoneSpread(nodes, replicas);
  const zones = [...spread].map(([zone, { min, max }]) => {
    const weights = nodes.filter((node) => node.zone === zone).map(({ weight }) => weight);
    return { zone, weights, min: min * partitions, max: max * partitions };
  });
  const zoneShareAt = ({ weights, min, max }: (typeof zones)[number], scale: number): number =>
    Math.min(max, Math.max(min, totalShareAt(weights, scale, partitions)));
  const scale = solveScale(replicas * partitions, nodes, partitions, (guess) =>
    zones.reduce((sum, zone) => sum + zoneShareAt(zone, guess), 0),
  );
  const scales = new Map(
    zones.map((zone) => {
      const share = zoneShareAt(zone, scale);
      return [
        zone.zone,
        solveScale(share, nodes, partitions, (guess) => totalShareAt(zone.weights, guess, partitions)),
      ];
    }),
  );
  return new Map(nodes.map(({ id, zone, weight }) => [id, Math.min(partitions, weight * (scales.get(zone) ?? 0))]));
}

/** The largest relative deviation of any node from its share. */
export function unevenness(held: ReadonlyMap<NodeId, number>, shares: ReadonlyMap<NodeId, number>): number {
  let worst = 0;
  for (const [node, share] of shares) {
    if (share > 0) worst = Math.max(worst, Math.abs((held.get(node) ?? 0) - share) / share);
  }
  return worst;
}

function totalShareAt(weights: readonly number[], scale: number, partitions: number): number {
  return weights.reduce((sum, weight) => sum + Math.min(partitions, weight * scale), 0);
}

/**
 * Finds by bisection the scale at which `total` reaches `sum`. `total` grows until every node holds every partition.
 */
function solveScale(
  sum: number,
  nodes: readonly PlacementNode[],
  partitions: number,
  total: (scale: number) => number,
): number {
  let low = 0;
  let high = partitions / Math.min(...nodes.map(({ weight }) => weight));
  // One step for each bit of a double, and some more for the range of the weights.
  for (let step = 0; step < 100; step += 1) {
    const middle = (low + high) / 2;
    if (total(middle) < sum) low = middle;
    else high = middle;
  }
  return high;
}
