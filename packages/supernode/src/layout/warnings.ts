/** Human-readable warnings about a plan's risks and obstacles. */
import {
  byMachine,
  completeQuorum,
  countText,
  crowdedPartitions,
  destinations,
  hostsOf,
  isInternalBucket,
  lossText,
  type NodeId,
  nodesText,
  type Targets,
  vitalZones,
} from "@quorumfs/core";
import type { ShardTable } from "@quorumfs/proto";
import { placementNodes, unitOf } from "../cluster/machines.js";
import type { Member } from "../cluster/member.js";
import type { Plan, PlanView } from "./plan.js";
import { placedBucket } from "./protection.js";
import { shardWarnings } from "./shard-warnings.js";

/** @param holders the members that the plan may give partitions to */
export function warningsOf(
  view: PlanView,
  plan: Omit<Plan, "warnings">,
  holders: readonly Member[],
): readonly string[] {
  return [
    ...quorumWarnings(view, plan),
    ...machineWarnings(view, plan, holders),
    ...spareWarnings(view, plan, holders),
    ...singleCopyWarnings(plan, holders),
    ...zoneWarnings(view, plan, holders),
    ...downNodeWarnings(view, plan, holders),
    ...strictBucketWarnings(view, plan),
    ...spaceWarnings(view, plan),
    ...shardWarnings(view, plan),
    ...lostNodeWarnings(plan),
    ...auditWarnings(view, plan),
  ];
}

/** What a change of N means for the buckets; those with the same quorums share a line. */
function quorumWarnings({ layout, quorumsAt }: PlanView, { replicas }: Omit<Plan, "warnings">): readonly string[] {
  if (replicas === layout.replicas) return [];
  const before = quorumsAt(layout.replicas);
  const names = new Map<string, string[]>();
  for (const [index, { name, read, write }] of quorumsAt(replicas).entries()) {
    if (isInternalBucket(name)) continue;
    const spare = replicas - Math.max(read, write);
    const outcome = spare === 0 ? "every replica has to be up" : `${countText(spare, "replica")} can be down`;
    const text = `R=${before[index]?.read} W=${before[index]?.write} become R=${read} W=${write}, so that ${outcome}`;
    names.getOrInsert(text, []).push(name);
  }
  return [
    `N goes from ${layout.replicas} to ${replicas}${replicas === 1 ? ": losing a disk will lose its files" : ""}`,
    ...[...names].map(([text, all]) => `${all.length === 1 ? "bucket" : "buckets"} ${all.join(", ")}: ${text}`),
  ];
}

function machineWarnings(
  { layout }: PlanView,
  plan: Omit<Plan, "warnings">,
  holders: readonly Member[],
): readonly string[] {
  const hosts = hostsOf(holders);
  const before = crowdedPartitions(destinations(layout), holders);
  const after = crowdedPartitions(plan.targets, holders);
  const warnings = [];
  if (hosts.length < plan.replicas) {
    warnings.push(
      `${plan.replicas} replicas on ${countText(hosts.length, "machine")} (${hosts.join(", ")}): ` +
        "losing one machine can lose most replicas of a file",
    );
  }
  if (after > 0) {
    warnings.push(`${after} partitions will have two replicas on one machine until you run quorumfs layout apply`);
  } else if (before > 0) {
    warnings.push(`${before} partitions have two replicas on one machine now: this plan separates them`);
  }
  return warnings;
}

function spareWarnings(
  { members }: PlanView,
  { replicas, targets }: Pick<Plan, "replicas" | "targets">,
  holders: readonly Member[],
): readonly string[] {
  // A single copy cannot be replaced, however many machines there are.
  if (replicas === 1) return [];
  // With exactly N hosts, a spare node does not help: a replacement never puts two replicas on one host by itself.
  const placed = placementNodes(holders, { members, current: targets, replicas });
  if (byMachine(placed).length > replicas && hostsOf(holders).length !== replicas) return [];
  const unit = holders.length > replicas ? "machines" : unitOf(placed);
  return [`every file will be on all ${replicas} ${unit}: if one fails, it cannot be replaced until another one joins`];
}

function singleCopyWarnings({ replicas }: Pick<Plan, "replicas">, holders: readonly Member[]): readonly string[] {
  if (replicas > 1 || holders.length < 3) return [];
  return [
    "each file has only one copy, so losing any DataNode loses files; for three, run quorumfs layout apply --replicas 3",
  ];
}

function zoneWarnings(view: PlanView, plan: Omit<Plan, "warnings">, holders: readonly Member[]): readonly string[] {
  // Fewer than three copies survive no failure wherever they are, which other warnings say.
  if (plan.replicas < 3 || new Set(holders.map(({ zone }) => zone)).size < 2) return [];
  const vitalIn = (targets: Targets, replicas: number, tables: readonly ShardTable[]) =>
    vitalZones(placedBucket({ members: view.members, targets }, completeQuorum({ replicas }), tables));
  const after = vitalIn(plan.targets, plan.replicas, plan.tables);
  if (after.length > 0) {
    return after.map(({ zone, losses }) => `losing zone ${zone} would take ${losses.map(lossText).join(" and ")}`);
  }
  const before = vitalIn(destinations(view.layout), view.layout.replicas, view.tables ?? []);
  return before.length > 0 ? ["losing one zone can make files unavailable now: after this change, it cannot"] : [];
}

function downNodeWarnings(
  view: PlanView,
  { moves }: Omit<Plan, "warnings">,
  holders: readonly Member[],
): readonly string[] {
  const isDown = (id: number): boolean =>
    view.members.some((member) => member.id === id && isNodeDown(view, member.id));
  const down = holders.filter(({ id }) => isDown(id));
  const stuck = moves.filter(({ from }) => from.filter((id) => !isDown(id)).length <= from.length / 2).length;
  return [
    ...down.map((member) => `${nodesText([member])} is down: it keeps its files but gets no new ones`),
    ...(stuck > 0 ? [`${stuck} partitions cannot move until more of their replicas are up`] : []),
  ];
}

function isNodeDown(view: PlanView, id: NodeId): boolean {
  return view.healthOf(id) === "down";
}

function strictBucketWarnings({ quorumsAt }: PlanView, { moves, replicas }: Omit<Plan, "warnings">): readonly string[] {
  if (moves.length === 0 || replicas === 1) return [];
  return quorumsAt(replicas).flatMap(({ name, read, write }) => {
    const what = [...(read === replicas ? ["read"] : []), ...(write === replicas ? ["written"] : [])].join(" or ");
    if (what === "" || isInternalBucket(name)) return [];
    return [
      `bucket ${name} needs all ${replicas} replicas of a file: while a partition moves, its files can only be ${what} while ` +
        "the DataNodes that are taking it over are up too",
    ];
  });
}

function spaceWarnings(view: PlanView, { transfers }: Omit<Plan, "warnings">): readonly string[] {
  return transfers.flatMap(({ node, bytesIn }) => {
    const member = view.members.find(({ id }) => id === node);
    const load = member && view.loadOf(member.id);
    if (!load || bytesIn === 0) return [];
    if (bytesIn <= load.diskFreeBytes) return [];
    return [
      `${nodesText([member])} would get about ${roughSize(bytesIn)}, but has only ${roughSize(load.diskFreeBytes)} free`,
    ];
  });
}

function lostNodeWarnings({ members }: Omit<Plan, "warnings">): readonly string[] {
  return members
    .filter(({ role }) => role === "lost")
    .map((member) => `${nodesText([member])} can never join again; data that only it has is lost`);
}

function auditWarnings({ isAudited, loadOf }: PlanView, { members }: Omit<Plan, "warnings">): readonly string[] {
  return members
    .filter(({ id, role }) => role === "lost" && (isAudited || loadOf(id)?.auditHandover?.isOwed))
    .map((member) => `the audit log of ${nodesText([member])} will be lost`);
}

function roughSize(bytes: number): string {
  const gib = bytes / 2 ** 30;
  return gib >= 1 ? `${gib.toFixed(1)} GiB` : `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
