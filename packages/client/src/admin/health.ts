/** Finds out from the DataNodes themselves whether this client could read and write. */
import { type Clock, within } from "@quorumfs/core";
import { MaintenanceServiceService, NodeState } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { NodeHealth, QuorumHealth } from "../model/process.js";
import type { MaintenanceOptions, OperationOptions } from "../options.js";

/** A node that hangs delays the verdict by this long, unless it is needed. */
const stragglersMs = 100;

interface Dependencies {
  readonly nodes: NodeChannels;
  readonly view: () => ClusterView | undefined;
  readonly clock: Clock;
}

/** The nodes that have answered, and those of them whose disks work. */
type Present = Readonly<Record<"read" | "write", ReadonlySet<number>>>;

/** @param onAnswer called as soon as a node has answered */
export async function checkNodes(
  nodes: NodeChannels,
  options: MaintenanceOptions,
  onAnswer?: (health: NodeHealth) => void,
): Promise<readonly NodeHealth[]> {
  const answers = await askNodes(nodes, options, async (channel, call, node) => {
    const { fault } = await channel.unary(MaintenanceServiceService.checkHealth, {}, call);
    const health = { node, ...(fault !== "" && { fault }) };
    onAnswer?.(health);
    return health;
  });
  return answers.map(({ node, answer, error }) => (error ? { node, error } : answer));
}

/**
 * The diagnosis of `status`, with the nodes that answer this client in place of those that the SuperNode hears. It
 * looks at every partition, so it is not made after each answer, and not at all if every node is well.
 */
export async function checkQuorums(
  { nodes, view, clock }: Dependencies,
  options: OperationOptions,
): Promise<QuorumHealth> {
  const present = { read: new Set<number>(), write: new Set<number>() };
  const asking = checkNodes(nodes, options, ({ node, fault }) => {
    present.read.add(node);
    if (fault === undefined) present.write.add(node);
  });
  for (let judgedCount = 0; ;) {
    const all = await within(clock, stragglersMs, asking, undefined);
    if (!all && present.read.size === judgedCount) continue;
    judgedCount = present.read.size;
    // By the view of now, which may have learned meanwhile that the silent nodes are down.
    const { canRead, canWrite } = abilitiesOf(view(), present);
    if (canRead && canWrite) return { canRead, canWrite, unhealthy: [] };
    if (!all) continue;
    const unhealthy = all.filter(({ error, fault }) => error ?? fault);
    const partitions = { read: countOf("read", view(), present), write: countOf("write", view(), present) };
    return { canRead, canWrite, unhealthy, partitions };
  }
}

function abilitiesOf(view: ClusterView | undefined, present: Present) {
  if (!view || view.layout === 0) return { canRead: false, canWrite: false };
  const ofWrites = view.outagesWith(present.write);
  const ofReads = present.read.size === present.write.size ? ofWrites : view.outagesWith(present.read);
  return {
    // A node whose disk hangs still answers from memory, but cannot deliver shards.
    canRead:
      ofReads.every((outage) => outage.kind !== "quorum" || outage.unreadable === 0) &&
      ofWrites.every(({ kind }) => kind !== "shards"),
    // New files are stored as copies while their shards have no place.
    canWrite: ofWrites.every(({ kind }) => kind === "shards"),
  };
}

function countOf(kind: keyof Present, view: ClusterView | undefined, present: Present) {
  if (!view) return { reaches: 0, have: 0 };
  const silent = [...view.nodes.values()].filter(({ id }) => !present.read.has(id));
  const onlyHere = silent.flatMap(({ id, state }) => (state === NodeState.NODE_STATE_UP ? id : []));
  const have = view.countQuorums(kind, new Set([...present[kind], ...onlyHere]));
  return { reaches: view.countQuorums(kind, present[kind]), have };
}
