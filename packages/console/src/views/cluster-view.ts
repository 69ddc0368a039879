import type { ClusterStatus, CodingInfo, Placement } from "@quorumfs/client";
import { assignmentsOf, costOf, type QuorumError } from "@quorumfs/core";
import { nextStepOf, survivalLine } from "@quorumfs/diagnostics";
import type { ClusterView, CodingView, Condition } from "../api/index.js";
import { clusterConditions, machineSummary } from "../health/conditions.js";
import { machinesOf } from "../health/machines.js";
import type { NodeTrends } from "../health/node-trends.js";
import { availabilityOf } from "../health/outages.js";
import type { Services } from "../health/services.js";
import { nodeView } from "./node-view.js";

export function clusterView(facts: {
  readonly status: ClusterStatus;
  readonly placement: Placement;
  readonly services: Services;
  readonly trends: NodeTrends;
  readonly nowMs: number;
}): ClusterView {
  const { status, placement, services, nowMs } = facts;
  const machines = machinesOf(status.nodes, { ...facts, partitions: assignmentsOf(placement.layout) });
  const availability = availabilityOf(status, placement);
  const nextStep = nextStepOf(status, placement, nowMs);
  return {
    atMs: nowMs,
    connected: true,
    clusterId: status.clusterId,
    version: status.version,
    startedAtMs: status.startedAt.getTime(),
    ready: status.ready,
    replicas: status.replicas,
    layout: status.layout ?? null,
    ...clusterConditions({ status, machines, availability, services, nextStep, wallMs: nowMs }),
    survival: survivalLine(status, placement) ?? null,
    newFiles: newFilesView(status),
    nodes: status.nodes.map(nodeView),
    machines: machines.map((machine) => ({ ...machine.view, summary: machineSummary(machine) })),
    outages: availability.outages,
    ...services,
    coding: status.coding ? codingView(status.coding) : null,
  };
}

function newFilesView({ replicas, defaultScheme: scheme, roomBytes }: ClusterStatus): ClusterView["newFiles"] {
  return {
    scheme: scheme ?? null,
    cost: costOf({ replicas, store: { scheme: scheme ?? "default" } }),
    roomBytes: roomBytes ?? null,
  };
}

function codingView(coding: CodingInfo): CodingView {
  const { shardBytes, waitingBytes, convertingBytes, degraded, bytesPerSecond, repairMs = null } = coding;
  const obstacle = coding.obstacle ?? null;
  return { shardBytes, waitingBytes, convertingBytes, degraded, bytesPerSecond, repairMs, obstacle };
}

const emptyView: Omit<ClusterView, "atMs" | "conditions" | "headline"> = {
  connected: false,
  clusterId: null,
  version: null,
  startedAtMs: null,
  ready: false,
  replicas: 0,
  layout: null,
  survival: null,
  newFiles: { scheme: null, cost: 1, roomBytes: null },
  nodes: [],
  machines: [],
  outages: [],
  superNodes: [],
  gateways: [],
  coding: null,
};

/** The last known state, for use while the SuperNode does not answer. */
export function unreachableView(last: ClusterView | undefined, error: QuorumError, nowMs: number): ClusterView {
  const text =
    `The SuperNode does not answer, so this page shows older data. Files can still be read and written. ` +
    `(${error.message})`;
  const headline: Condition = { level: "error", text: "The SuperNode does not answer." };
  return { ...(last ?? emptyView), atMs: nowMs, connected: false, headline, conditions: [{ level: "error", text }] };
}
