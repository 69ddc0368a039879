/**
 * Whether machines may stop now. A node counts only if it answers this client and then reports that it is in sync:
 * the SuperNode alone takes seconds to notice that one has stopped or restarted, and scripts ask at once.
 */
import {
  type Clock,
  hostOf,
  hostsOf,
  isCalled,
  type Loss,
  lossesIf,
  lossText,
  nodesBeside,
  pause,
  QuorumError,
} from "@quorumfs/core";
import { AdminServiceService, type Cluster, type Node, NodeRole, NodeState, SyncState } from "@quorumfs/proto";
import type { NodeChannels } from "../cluster/ask-nodes.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { StopRisk, StopVerdict } from "../model/process.js";
import { required } from "../model/required.js";
import type { MayStopOptions } from "../options.js";
import { checkNodes } from "./health.js";
import { type SuperNodeInfo, superNodesOf } from "./super-nodes.js";

const probeTimeoutMs = 2000;
/** A restarted node shows its old state until its next heartbeat, half a second later. */
const heartbeatsWaitMs = 1000;
/** How old a report of a DataNode may be. */
const reportAgeMsMax = 2000;

export interface Sighting {
  readonly cluster: Cluster;
  readonly superNodes: readonly SuperNodeInfo[];
  /** The DataNodes that have answered, with a disk that works. */
  readonly answering: readonly number[];
  /** For how long the locations of shards are known to have stayed the same; undefined while they change. */
  readonly settledForMs: number | undefined;
  /** The locations of shards have only just changed, so the DataNodes' reports may be about the old ones. */
  readonly hasNewLocations: boolean;
}

export function mayStopOf(parts: {
  readonly control: ControlPlane;
  readonly nodes: NodeChannels;
  readonly clock: Clock;
}): (options?: MayStopOptions) => Promise<StopVerdict> {
  const { control, nodes, clock } = parts;
  let settled: { readonly layout: number; readonly locations: string; readonly sinceMs: number } | undefined;
  return async ({ machines, zone, ...call } = {}) => {
    const [answers, earlier] = await Promise.all([
      checkNodes(nodes, { ...call, timeoutMs: probeTimeoutMs }),
      control.ask(AdminServiceService.getStatus, {}, call),
    ]);
    await pause(clock, heartbeatsWaitMs, call.signal);
    const [status, superNodes] = await Promise.all([
      control.ask(AdminServiceService.getStatus, {}, call),
      superNodesOf(control).list(call),
    ]);
    const cluster = required(status.cluster, "cluster");
    if (status.outdated || !cluster.layout) throw new QuorumError({ code: "unavailable", message: status.condition });
    const [layout, locations] = [cluster.layout.number, shardPlacesOf(cluster)];
    const isScanning = cluster.nodes.some(
      ({ state, load }) => state === NodeState.NODE_STATE_UP && load?.coding?.scanning,
    );
    if (status.change || isScanning) settled = undefined;
    else if (settled?.layout !== layout || settled.locations !== locations)
      settled = { layout, locations, sinceMs: clock.nowMs() };
    const answering = answers.flatMap(({ node, error, fault }) => ((error ?? fault) ? [] : node));
    const settledForMs = settled && clock.nowMs() - settled.sinceMs;
    const hasNewLocations = locations !== shardPlacesOf(required(earlier.cluster, "cluster"));
    return judgeStop({ cluster, superNodes, answering, settledForMs, hasNewLocations }, { machines, zone });
  };
}

/** All that decides where shards belong, for comparing. It changes without the layout too, as with a bucket's scheme. */
function shardPlacesOf({ shardTables, buckets }: Cluster): string {
  return JSON.stringify([shardTables, buckets.flatMap(({ id, store }) => (store ? { id, store } : []))]);
}

/** @throws QuorumError `not_found` */
export function judgeStop(seen: Sighting, { machines = [], zone }: Pick<MayStopOptions, "machines" | "zone">) {
  const nodes = seen.cluster.nodes.filter(({ role }) => role !== NodeRole.NODE_ROLE_LOST);
  const find = (what: string, matches: (node: Node) => boolean): readonly Node[] => {
    if (nodes.some(matches)) return nodes.filter(matches);
    throw new QuorumError({ code: "not_found", message: `no DataNode belongs to ${what}; see quorumfs node list` });
  };
  const named = [
    ...machines.flatMap((name) => find(`the machine ${name}`, (node) => isCalled(node, name))),
    ...(zone === undefined ? [] : find(`the zone ${zone}`, (node) => node.zone === zone)),
  ];
  const choices =
    named.length > 0 ? [named] : hostsOf(nodes).map((host) => nodes.filter((node) => hostOf(node) === host));
  const absent = nodes.flatMap((node) => {
    const state = absenceOf(node, seen);
    return state ? { node: node.id, state, ...(node.wait && { isWaiting: true }) } : [];
  });
  let risks: readonly StopRisk[] = [];
  for (const stopping of choices) {
    const found = [...fileRisks(seen, stopping, absent), ...superNodeRisks(seen, stopping)];
    risks = [...risks, ...found.filter(({ to }) => !risks.some((risk) => risk.to === to))];
  }
  const downSuperNodes = seen.superNodes.flatMap(({ address, state }) => (state === "down" ? address : []));
  return { nodes: [...new Set(named.map(({ id }) => id))], risks, absent, downSuperNodes } satisfies StopVerdict;
}

function absenceOf({ id, state, load }: Node, seen: Sighting): StopVerdict["absent"][number]["state"] | undefined {
  if (state !== NodeState.NODE_STATE_UP) return "down";
  if (!seen.answering.includes(id)) return "silent";
  return load?.sync?.state === SyncState.SYNC_STATE_IN_SYNC ? undefined : "behind";
}

function fileRisks(seen: Sighting, stopping: readonly Node[], absent: StopVerdict["absent"]): readonly StopRisk[] {
  const { cluster, settledForMs, hasNewLocations } = seen;
  const ids = stopping.map(({ id }) => id);
  const down = absent.flatMap(({ node, state }) => (state === "down" ? node : []));
  // A node that runs but is behind counts as stopping too, so that its report of missing shards is still heard.
  const losses = lossesIf(cluster, { down, stopping: [...ids, ...absent.map(({ node }) => node)] });
  const isMoving = cluster.layout?.partitions.some(({ joining }) => joining.length > 0);
  const lasting = isMoving ? [] : lossesIf(cluster, { stopping: ids }).filter(({ kind }) => kind !== "degraded");
  const risks = losses.flatMap((loss): StopRisk[] => {
    if (loss.kind === "superNodes") return [];
    const to = loss.kind === "quorum" && loss.unreadable === 0 ? "writes" : "reads";
    return [{ to, what: lossText(loss), isLasting: lasting.some((one) => isSameLoss(one, loss)) }];
  });
  // The tables say only where shards belong. Conversions that began after the last change cannot be its moves.
  const hasShardsInPlace = ({ load }: Node): boolean => {
    const { scanning = true, convertingBytes = 0, backlogMs = Infinity } = load?.coding ?? {};
    return !scanning && (convertingBytes === 0 || backlogMs + reportAgeMsMax <= (settledForMs ?? 0));
  };
  const running = cluster.nodes.filter(({ state }) => state === NodeState.NODE_STATE_UP);
  const mayBeMoving =
    cluster.buckets.some(({ store }) => store) && (hasNewLocations || !running.every(hasShardsInPlace));
  const moving: StopRisk = { to: "reads", what: "shards that may not be in their places yet", isLasting: false };
  return mayBeMoving ? [...risks, moving] : risks;
}

function isSameLoss(a: Loss, b: Loss): boolean {
  return a.kind === b.kind && ("buckets" in a && a.buckets[0]) === ("buckets" in b && b.buckets[0]);
}

function superNodeRisks({ cluster, superNodes }: Sighting, stopping: readonly Node[]): readonly StopRisk[] {
  const voters = superNodes.filter(({ role }) => role === "voter");
  const addresses = voters.map(({ address }) => address);
  // Only its address tells where a SuperNode runs. If that does not, each of the stopping machines may have one.
  const unplaced = addresses.filter((address) => hostsOf(nodesBeside(cluster, address)).length !== 1);
  const losesMajority = (down: readonly string[], guessed: readonly string[]): boolean => {
    const maybeHere = guessed.filter((address) => !down.includes(address)).slice(0, hostsOf(stopping).length);
    const outage = { stopping: stopping.map(({ id }) => id), down: gone, downSuperNodes: [...down, ...maybeHere] };
    return lossesIf({ ...cluster, superNodes: { addresses } }, outage).some(({ kind }) => kind === "superNodes");
  };
  const gone = cluster.nodes.flatMap(({ id, state }) => (state === NodeState.NODE_STATE_UP ? [] : id));
  const down = voters.flatMap(({ address, state }) => (state === "down" ? address : []));
  if (!losesMajority(down, unplaced)) return [];
  const doubt = losesMajority(down, []) ? "" : `, if these machines run ${unplaced.join(" or ")}`;
  const what = `the majority of the SuperNodes${doubt}`;
  return [{ to: "superNodes", what, isLasting: losesMajority([], unplaced) }];
}
