/**
 * Plans what a state query asks of each node. For each partition, all replicas send a digest, and one of them also
 * sends the rows if they match the query. While the replicas are equal, whether the rows match depends only on the
 * partition, and so is known in advance. Pure.
 */
import { assignmentsOf, type Layout, membersOf, type NodeId } from "@quorumfs/core";
import { ScanPart } from "@quorumfs/proto";
import type { StateQuery } from "./state-query.js";

/** Where a partition's files are, if its replicas are equal. Partitions on the same nodes share one object. */
export interface PartitionView {
  /** The nodes that vote on the partition. */
  readonly voters: readonly NodeId[];
  /** The voters, and the nodes that are taking it over. */
  readonly replicas: readonly NodeId[];
  /** The replicas that can be queried, sorted by id. */
  readonly reachable: readonly NodeId[];
}

export interface WindowPlan {
  readonly layout: Layout;
  /** Indexed by partition. */
  readonly views: readonly PartitionView[];
  /** The view of all partitions, if all are on the same nodes. */
  readonly onlyView: PartitionView | undefined;
  /** How many nodes send rows. */
  readonly sources: number;
  /** What to request from each node: one `ScanPart` per partition. The first node decides where a window ends. */
  readonly parts: ReadonlyMap<NodeId, Uint8Array>;
}

export interface PlanOptions {
  readonly layout: Layout;
  readonly canAsk: (node: NodeId) => boolean;
  readonly query: Pick<StateQuery, "health" | "heldBy" | "assignedTo" | "totalsOnly">;
  /** The query's sequence number, so that equivalent nodes take turns. */
  readonly turn: number;
  /** Limits the query to these partitions. Default: all. */
  readonly only?: ReadonlySet<number> | undefined;
}

export function windowPlan({ layout, canAsk, query, turn, only }: PlanOptions): WindowPlan {
  const views = viewsOf(layout, canAsk);
  const nodes = [...new Set(views.flatMap(({ reachable }) => reachable))].sort((a, b) => a - b);
  const rotated = nodes.map((_, index) => nodes[(index + turn) % nodes.length]).filter((node) => node !== undefined);
  const parts = new Map(rotated.map((node) => [node, new Uint8Array(views.length)]));
  const matchingPartitions: number[] = [];
  for (const [partition, view] of views.entries()) {
    if (!mayMatch(view, query) || only?.has(partition) === false) continue;
    for (const node of view.reachable) setPart(parts, node, partition, ScanPart.SCAN_PART_DIGEST);
    if (matchesWhenEqual(view, layout.replicas, query)) matchingPartitions.push(partition);
  }
  const part = query.totalsOnly ? ScanPart.SCAN_PART_COUNT : ScanPart.SCAN_PART_ROWS;
  const order = assign(views, matchingPartitions, rotated, (node, partition) => setPart(parts, node, partition, part));
  // Part 0 means "report nothing". A node that has no other part comes last, and only says which chunks it lacks.
  const scanning = rotated.filter((node) => parts.get(node)?.some((one) => one !== 0));
  const nodeOrder = [...new Set([...order, ...scanning, ...rotated])];
  return {
    layout,
    views,
    sources: query.totalsOnly ? 0 : order.length,
    onlyView: new Set(views).size === 1 ? views[0] : undefined,
    parts: new Map(nodeOrder.map((node) => [node, parts.get(node) ?? new Uint8Array(views.length)])),
  };
}

/** Whether files on these holders have fewer copies than the layout asks for. Joining nodes do not count yet. */
export function isUnderReplicated(view: PartitionView, holders: readonly NodeId[], copiesWanted: number): boolean {
  let count = 0;
  for (const node of view.voters) if (holders.includes(node)) count += 1;
  return count < copiesWanted;
}

function viewsOf(layout: Layout, canAsk: (node: NodeId) => boolean): readonly PartitionView[] {
  const viewsByKey = new Map<string, PartitionView>();
  return assignmentsOf(layout).map((assignment) => {
    const { nodes, joining } = assignment;
    const key = `${[...nodes].sort((a, b) => a - b).join()}|${[...joining].sort((a, b) => a - b).join()}`;
    let view = viewsByKey.get(key);
    if (!view) {
      const replicas = membersOf(assignment);
      view = { voters: nodes, replicas, reachable: replicas.filter(canAsk).sort((a, b) => a - b) };
      viewsByKey.set(key, view);
    }
    return view;
  });
}

/** Whether any file of such a partition can match the query. */
function mayMatch({ replicas, reachable }: PartitionView, { heldBy, assignedTo }: PlanOptions["query"]): boolean {
  if (assignedTo !== undefined && !replicas.includes(assignedTo)) return false;
  return heldBy === undefined || reachable.includes(heldBy);
}

/** Whether a partition's files match the query, provided that its replicas are equal. */
function matchesWhenEqual(view: PartitionView, copiesWanted: number, { health }: PlanOptions["query"]): boolean {
  if (health === "any") return true;
  return isUnderReplicated(view, view.reachable, copiesWanted) === (health === "under_replicated");
}

/**
 * Assigns each partition to one of its replicas, using as few nodes as possible: that leaves fewer streams of rows to
 * merge, and the other nodes only compute digests.
 *
 * @returns the nodes that got partitions, starting with the one that got the most
 */
function assign(
  views: readonly PartitionView[],
  matchingPartitions: readonly number[],
  nodes: readonly NodeId[],
  onAssigned: (node: NodeId, partition: number) => void,
): readonly NodeId[] {
  const order: NodeId[] = [];
  for (let unassigned = matchingPartitions; unassigned.length > 0;) {
    const counts = new Map<NodeId, number>(nodes.map((node) => [node, 0]));
    for (const partition of unassigned) {
      for (const node of views[partition]?.reachable ?? []) counts.set(node, (counts.get(node) ?? 0) + 1);
    }
    const [best] = [...counts].sort((a, b) => b[1] - a[1]);
    if (!best || best[1] === 0) return order;
    const [node] = best;
    order.push(node);
    unassigned = unassigned.filter((partition) => {
      const isHeldByNode = views[partition]?.reachable.includes(node) === true;
      if (isHeldByNode) onAssigned(node, partition);
      return !isHeldByNode;
    });
  }
  return order;
}

function setPart(parts: ReadonlyMap<NodeId, Uint8Array>, node: NodeId, partition: number, part: number): void {
  const requested = parts.get(node);
  if (requested) requested[partition] = part;
}
