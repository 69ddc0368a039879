/** Groups DataNodes by machine, because that is what people start, stop and drain. */
import type { NodeInfo, PartitionInfo } from "@quorumfs/client";
import { nodesText } from "@quorumfs/core";
import type { MachineView, NodeLoad, NodeSync, NodeView } from "../api/index.js";
import { nodeRoles } from "../api/values.js";
import { nodeView } from "../views/node-view.js";
import type { NodeTrends } from "./node-trends.js";

export interface Machine {
  readonly view: Omit<MachineView, "summary">;
  /** The machine's name in health messages. */
  readonly subject: string;
  /** The same with its address. */
  readonly subjectAt: string;
  /** How many of its DataNodes are down. */
  readonly down: number;
  /** That of a DataNode which waits for witnesses of its store. */
  readonly wait: NodeInfo["wait"];
  /** Why the machine counts as slow; undefined if it does not. */
  readonly slowness: string | undefined;
}

export function machinesOf(
  nodes: readonly NodeInfo[],
  facts: { readonly partitions: readonly PartitionInfo[]; readonly trends: NodeTrends; readonly nowMs: number },
): readonly Machine[] {
  const { partitions, trends, nowMs } = facts;
  const keyOf = ({ machine, id }: NodeInfo): string | number => machine ?? id;
  return [...new Set(nodes.map(keyOf))].map((key) => {
    const group = nodes.filter((node) => keyOf(node) === key);
    const members = group.map(({ id }) => id);
    const isMember = (id: number): boolean => members.includes(id);
    const [slowness] = members.flatMap((id) => trends.slowness(id, nowMs) ?? []);
    const [forecast = null] = members
      .flatMap((id) => trends.forecast(id, nowMs) ?? [])
      .sort((a, b) => (a.fullInMs ?? Number.MAX_VALUE) - (b.fullInMs ?? Number.MAX_VALUE));
    const isSingle = typeof key === "number";
    const combined = group.map(nodeView).reduce(combineNodes);
    const held = partitions.filter((partition) => partition.nodes.some(isMember) || partition.joining.some(isMember));
    const view = {
      ...combined,
      name: isSingle ? `Node ${key}` : `Machine ${key}`,
      members,
      partitions: held.length,
      isDrained: combined.role === "draining" && held.length === 0 && combined.sync?.leavingPartitions === 0,
      isSlow: slowness !== undefined,
      forecast,
    };
    const down = group.filter(({ state }) => state === "down").length;
    const wait = group.find((node) => node.wait)?.wait;
    const subjectAt = `${isSingle ? `DataNode ${key}` : view.name} at ${view.address}`;
    return { view, wait, subject: isSingle ? nodesText(group) : view.name, subjectAt, down, slowness };
  });
}

function combineNodes(a: NodeView, b: NodeView): NodeView {
  const state = firstInOrder(["down", "waiting", "suspect", "up"], a.state, b.state);
  return {
    ...a,
    state,
    stateSinceMs: (state === a.state ? a : b).stateSinceMs,
    role: firstInOrder(nodeRoles, a.role, b.role),
    load: a.load && b.load ? combineLoads(a.load, b.load) : (a.load ?? b.load),
    sync: a.sync && b.sync ? combineSyncs(a.sync, b.sync) : null,
  };
}

/** Each DataNode reports only its part of a shared disk, so space adds up too. */
function combineLoads(a: NodeLoad, b: NodeLoad): NodeLoad {
  return {
    eventLoopDelayMs: Math.max(a.eventLoopDelayMs, b.eventLoopDelayMs),
    full: a.full || b.full,
    overbookedBytes: (a.overbookedBytes ?? 0) + (b.overbookedBytes ?? 0) || undefined,
    inFlight: a.inFlight + b.inFlight,
    cpuFraction: a.cpuFraction + b.cpuFraction,
    residentBytes: a.residentBytes + b.residentBytes,
    diskUsedBytes: a.diskUsedBytes + b.diskUsedBytes,
    diskFreeBytes: a.diskFreeBytes + b.diskFreeBytes,
    operationsPerSecond: a.operationsPerSecond + b.operationsPerSecond,
    capacityBytes: a.capacityBytes + b.capacityBytes,
    records: a.records + b.records,
    chunks: a.chunks + b.chunks,
    chunkBytes: a.chunkBytes + b.chunkBytes,
    damaged: a.damaged + b.damaged,
  };
}

function combineSyncs(a: NodeSync, b: NodeSync): NodeSync {
  return {
    state: firstInOrder(["catching_up", "comparing", "in_sync"], a.state, b.state),
    remainingMs: Math.max(a.remainingMs ?? 0, b.remainingMs ?? 0) || null,
    obstacle: a.obstacle ?? b.obstacle,
    behindRecords: a.behindRecords + b.behindRecords,
    behindBytes: a.behindBytes + b.behindBytes,
    behindChunks: a.behindChunks + b.behindChunks,
    joiningPartitions: a.joiningPartitions + b.joiningPartitions,
    leavingPartitions: a.leavingPartitions + b.leavingPartitions,
  };
}

function firstInOrder<T extends string>(order: readonly T[], a: T, b: T): T {
  return order.indexOf(a) <= order.indexOf(b) ? a : b;
}
