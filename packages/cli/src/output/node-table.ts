/** Formats the DataNode tables of `status` and `node list`. */
import type { NodeInfo, NodeLoadInfo, SyncInfo } from "@quorumfs/client";
import { byMachine, conditionOfNode, damagedCount, durationText, formatBytes, repairedCount } from "@quorumfs/core";
import { behindText } from "@quorumfs/diagnostics";
import { tableText } from "./table.js";
import { totalLoad } from "./total-load.js";
import { timeText } from "./wording.js";

/** A machine, or a single DataNode. */
interface Row {
  readonly name: string | number;
  readonly nodes: readonly [NodeInfo, ...NodeInfo[]];
}

/**
 * Three tables: the nodes' state and activity, their storage, and how far behind they are. Each machine gets one row,
 * unless `perProcess` is set or the cluster uses `--disks`.
 */
export function nodeTable(all: readonly NodeInfo[], { perProcess = false } = {}): string {
  if (all.length === 0) return "no DataNodes have joined";
  const hasDisks = all.some(({ disk }) => disk !== undefined);
  const perNode = perProcess || hasDisks;
  const rows = byMachine(all).flatMap((nodes): Row[] =>
    perNode
      ? nodes.map((node) => ({ name: node.id, nodes: [node] }))
      : [{ name: nodes[0].machine ?? nodes[0].id, nodes }],
  );
  const ifMachines = (cell: string) => (all.some(({ machine }) => machine !== undefined) ? [cell] : []);
  const ifDisks = (cell: string) => (hasDisks ? [cell] : []);
  const activity = tableText(
    [
      "NODE",
      ...ifMachines(perNode ? "MACHINE" : "IDS"),
      ...ifDisks("DISK"),
      "ADDRESS",
      "ZONE",
      "ROLE",
      "STATE",
      "SINCE",
      "OPS/S",
      "CPU",
      "LAG",
      "MEMORY",
    ],
    rows.map(({ name, nodes }) => [
      name,
      ...ifMachines(perNode ? (nodes[0].machine ?? "-") : nodes.map(({ id }) => id).join(",")),
      ...ifDisks(nodes[0].disk ?? "-"),
      nodes[0].address,
      nodes[0].zone || "-",
      summary(nodes.map(({ role }) => role)),
      summary(nodes.map(conditionOfNode)),
      timeText(nodes.map(({ stateSince }) => stateSince).reduce((a, b) => (a > b ? a : b))),
      ...activityCells(loadOf(nodes)),
    ]),
  );
  return `${activity}\n\n${spaceTable(rows)}\n\n${syncTable(rows)}`;
}

/** `up` if all agree, otherwise `3 up, 1 down`. */
export function summary(words: readonly string[]): string {
  const distinct = [...new Set(words)];
  const withCount = (word: string) => `${words.filter((other) => other === word).length} ${word}`;
  return (distinct.length === 1 ? distinct : distinct.map(withCount)).join(", ");
}

/** For each row: how far it is behind the other replicas, and how many partitions it is taking over or giving up. */
function syncTable(rows: readonly Row[]): string {
  return tableText(
    ["NODE", "SYNC", "BEHIND", "LEFT", "JOINING", "LEAVING", "LAST IN SYNC", "BLOCKED BY"],
    rows.map(({ name, nodes }) => [name, ...syncCells(loadOf(nodes)?.sync)]),
  );
}

function syncCells(sync: SyncInfo | undefined): readonly string[] {
  if (!sync) return ["-", "-", "-", "-", "-", "-", "-"];
  const { state, remainingMs, joiningPartitions, joinedBytes, leavingPartitions, inSyncAt, obstacle } = sync;
  return [
    state.replace("_", " "),
    behindText(sync),
    remainingMs === undefined ? "-" : durationText(remainingMs / 1000),
    joiningPartitions === 0 ? "-" : `${joiningPartitions} partitions, ${formatBytes(joinedBytes)} so far`,
    leavingPartitions === 0 ? "-" : `${leavingPartitions} partitions`,
    inSyncAt ? timeText(inSyncAt) : "-",
    obstacle ?? "-",
  ];
}

const spaceHeaders = [
  "RECORDS",
  "CHUNKS",
  "STORED",
  "RECLAIMABLE",
  "UPLOADING",
  "DISK USED",
  "DISK FREE",
  "FULL",
  "DAMAGED",
  "REPAIRED",
];

function spaceTable(rows: readonly Row[]): string {
  return tableText(
    ["NODE", ...spaceHeaders],
    [
      ...rows.map(({ name, nodes }) => [name, ...spaceCells(loadOf(nodes))]),
      ["all", ...spaceCells(loadOf(rows.flatMap(({ nodes }) => nodes)))],
    ],
  );
}

/** Ignores nodes that are down, because their last report is stale. */
export function loadOf(nodes: readonly NodeInfo[]): NodeLoadInfo | undefined {
  return totalLoad(nodes.flatMap(({ load, state }) => (load && state !== "down" ? [load] : [])));
}

function activityCells(load: NodeLoadInfo | undefined): readonly string[] {
  if (!load) return ["-", "-", "-", "-"];
  return [
    load.operationsPerSecond.toFixed(0),
    `${(load.cpuFraction * 100).toFixed(0)} %`,
    `${load.eventLoopDelayMs.toFixed(1)} ms`,
    formatBytes(load.residentBytes),
  ];
}

function spaceCells(space: NodeLoadInfo | undefined): readonly string[] {
  if (!space) return spaceHeaders.map(() => "-");
  return [
    String(space.records),
    String(space.chunks),
    formatBytes(space.chunkBytes),
    formatBytes(space.reclaimableBytes),
    formatBytes(space.uploadingBytes),
    formatBytes(space.diskUsedBytes),
    formatBytes(space.diskFreeBytes),
    space.overbookedBytes ? `FULL, ${formatBytes(space.overbookedBytes)} over` : space.full ? "FULL" : "no",
    String(damagedCount(space.damage)),
    String(repairedCount(space.damage)),
  ];
}
