/**
 * How the shards of a chunk spread over failure domains. Zones, hosts, machines and nodes form a tree, and each may
 * hold between `min` and `max` shards of every partition. The bounds are as even as the tree allows. As in the layout,
 * spreading over hosts takes priority: a zone gets no more shards than its hosts can take.
 *
 * A machine is the nodes that share a `--machine` name, or a single node that has none. A host is the nodes that
 * advertise the same address, unless a machine name overrides that (`host.ts`). If there is only one host, each of its
 * machines counts as a host here.
 */
import { groupBy } from "../group-by.js";
import type { NodeId } from "../ids.js";
import { type Scheme, widthOf } from "../coding/scheme.js";
import { byMachine } from "./machine.js";
import type { PlacementNode } from "./placement.js";

interface Bounds {
  readonly min: number;
  readonly max: number;
}

export interface Domain extends Bounds {
  readonly children: readonly Domain[];
  /** Set only in the leaves of the tree. */
  readonly node?: PlacementNode;
}

export interface ShardSpread {
  readonly root: Domain;
  /** True if the shards would not survive the loss of one host, although N copies would. */
  readonly crowded: boolean;
  /** Whether a node may have to hold several shards of a chunk. */
  readonly sharesNodes: boolean;
}

type Machine = readonly [PlacementNode, ...PlacementNode[]];
type Host = readonly [Machine, ...Machine[]];

/**
 * A node gets several shards of a chunk only if there are too few nodes, or if that is the only way to survive the loss
 * of a host.
 *
 * @param nodes at least one
 * @param replicas N
 */
export function shardSpread(nodes: readonly PlacementNode[], scheme: Scheme, replicas: number): ShardSpread {
  const width = widthOf(scheme);
  const hosts = byHost(nodes.toSorted((a, b) => a.id - b.id));
  const hostCapacities = (perNode: number) => hosts.map((host) => ({ min: 0, max: host.flat().length * perNode }));
  const isCrowded = (perNode: number): boolean =>
    replicas > 1 && hosts.length > 1 && divide(width, hostCapacities(perNode)).some(({ max }) => max > scheme.parity);
  let perNode = Math.ceil(width / nodes.length);
  // Allow more shards per node until the loss of a host is survivable, unless even the highest limit would not help.
  if (!isCrowded(width)) while (isCrowded(perNode)) perNode += 1;

  const hostBounds = divide(width, hostCapacities(perNode));
  const domains = hosts.map((host, index) => ({
    zone: host[0][0].zone,
    ...hostDomain(host, hostBounds[index] ?? zeroBounds, perNode),
  }));
  const zones = [...groupBy(domains, ({ zone }) => [zone]).values()];
  const zoneBounds = divide(width, zones.map(sumOf));
  const children = zones.map((children, index) => ({ ...(zoneBounds[index] ?? zeroBounds), children }));
  return { root: { min: width, max: width, children }, crowded: isCrowded(perNode), sharesNodes: perNode > 1 };
}

/** How many shards of a partition each node should hold on average. Shares follow weight, within the bounds. */
export function shardShares(root: Domain): ReadonlyMap<NodeId, number> {
  const shares = new Map<NodeId, number>();
  const total = (domains: readonly Domain[], scale: number): number =>
    domains.reduce((sum, domain) => sum + shareAt(domain, scale), 0);
  const shareAt = (domain: Domain, scale: number): number =>
    clamp(domain.node ? domain.node.weight * scale : total(domain.children, scale), domain);
  const assign = ({ node, children }: Domain, share: number): void => {
    if (node) return void shares.set(node.id, share);
    // Weights are capacities in bytes and span many orders of magnitude, so bisect the exponent of the scale.
    let [low, high] = [-80, 16];
    for (let step = 0; step < 60; step += 1) {
      const middle = (low + high) / 2;
      if (total(children, 2 ** middle) < share) low = middle;
      else high = middle;
    }
    for (const child of children) assign(child, shareAt(child, 2 ** high));
  };
  assign(root, root.max);
  return shares;
}

const zeroBounds: Bounds = { min: 0, max: 0 };

/** If all nodes are on one host, its machines take the place of hosts. */
function byHost(nodes: readonly PlacementNode[]): readonly Host[] {
  const machines = byMachine(nodes);
  const hosts = [...groupBy(machines, ([{ host }]) => [host]).values()];
  return hosts.length > 1 ? hosts : machines.map((machine) => [machine]);
}

function hostDomain(host: Host, bounds: Bounds, perNode: number): Domain {
  const machineBounds = divideBounds(
    bounds,
    host.map(({ length }) => length * perNode),
  );
  const children = host.map((machine, index) => {
    const { min, max } = machineBounds[index] ?? zeroBounds;
    const nodeBounds = { min: Math.floor(min / machine.length), max: Math.ceil(max / machine.length) };
    return { min, max, children: machine.map((node) => ({ ...nodeBounds, node, children: [] })) };
  });
  return { ...bounds, children };
}

function divideBounds({ min, max }: Bounds, capacities: readonly number[]): readonly Bounds[] {
  const limits = capacities.map((capacity) => ({ min: 0, max: capacity }));
  const upperBounds = divide(max, limits);
  return divide(min, limits).map((lowerBounds, index) => ({ min: lowerBounds.min, max: upperBounds[index]?.max ?? 0 }));
}

/** Divides shards among domains as evenly as their limits allow. */
function divide(shards: number, limits: readonly Bounds[]): readonly Bounds[] {
  const totalAtLevel = (level: number): number => limits.reduce((sum, limit) => sum + clamp(level, limit), 0);
  let level = 0;
  while (level < shards && totalAtLevel(level + 1) <= shards) level += 1;
  const upperLevel = totalAtLevel(level) < shards ? level + 1 : level;
  return limits.map((limit) => ({ min: clamp(level, limit), max: clamp(upperLevel, limit) }));
}

function sumOf(all: readonly Bounds[]): Bounds {
  return all.reduce((sum, { min, max }) => ({ min: sum.min + min, max: sum.max + max }), zeroBounds);
}

function clamp(value: number, { min, max }: Bounds): number {
  return Math.min(max, Math.max(min, value));
}
