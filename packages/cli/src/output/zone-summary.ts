/** The DataNodes of a cluster with many machines: those with a problem by machine, then all by zone. */
import type { NodeInfo } from "@quorumfs/client";
import { conditionOfNode, formatBytes, groupBy, hostsOf, isDisplaced, unrepairedCount } from "@quorumfs/core";
import { behindText, namesText, sortedNamesText } from "@quorumfs/diagnostics";
import { loadOf, summary } from "./node-table.js";
import { tableText } from "./table.js";
import { timeText } from "./wording.js";

const rowsMax = 6;

export function zoneSummary(nodes: readonly NodeInfo[]): string {
  return [...problemTable(nodes), zoneTable(nodes)].join("\n\n");
}

/** Cuts a list of lines short, and names the command that shows the rest. */
export function firstFew(lines: readonly string[], command: string): readonly string[] {
  return lines.length <= 3 ? lines : [...lines.slice(0, 2), `and ${lines.length - 2} more; see ${command}`];
}

/** Such as `up: 4 of 4 in zone a, 3 of 4 in zone b`. */
export function healthyMachinesText(nodes: readonly NodeInfo[]): string {
  const counts = [...byZone(nodes.filter((node) => !isDisplaced(node)))].map(([zone, own]) => {
    const { length } = hostsOf(own);
    return `${length - hostsOf(own.filter(({ state }) => state !== "up")).length} of ${length} in zone ${zone}`;
  });
  return `up: ${namesText(counts)}`;
}

/** Machines of one zone that have the same problem share a row. */
function problemTable(nodes: readonly NodeInfo[]): readonly string[] {
  const troubled = nodes.flatMap((node) => {
    const problem = problemOf(node);
    return problem === undefined ? [] : { node, problem };
  });
  const rows = [...groupBy(troubled, ({ node, problem }) => [`${node.zone} ${problem}`]).values()]
    .sort(([a], [b]) => Number(a.node.state === "up") - Number(b.node.state === "up"))
    .map((alike) => {
      const [{ node, problem }] = alike;
      const own = alike.map((one) => one.node);
      const ids = namesText(own.map(({ id }) => String(id)));
      return [problem, node.zone, sortedNamesText(hostsOf(own)), ids, detailOf(own)];
    });
  if (rows.length === 0) return [];
  const table = tableText(["PROBLEM", "ZONE", "MACHINES", "NODES", "DETAIL"], rows.slice(0, rowsMax));
  return [rows.length > rowsMax ? `${table}\nand ${rows.length - rowsMax} more; see quorumfs node list` : table];
}

function problemOf({ state, wait, role, load }: NodeInfo): string | undefined {
  if (role === "lost") return role;
  if (state !== "up") return conditionOfNode({ state, wait });
  if (load?.full) return "full";
  if (load && unrepairedCount(load.damage) > 0) return "damaged";
  if (load?.sync?.obstacle !== undefined) return "blocked";
  if (load?.sync?.state === "catching_up") return "catching up";
  return role === "active" ? undefined : role;
}

function detailOf(nodes: readonly NodeInfo[]): string {
  if (nodes.some(({ state }) => state !== "up")) {
    return `since ${timeText(nodes.map(({ stateSince }) => stateSince).reduce((a, b) => (a > b ? a : b)))}`;
  }
  const sync = loadOf(nodes)?.sync;
  return sync?.obstacle ?? (sync?.state === "catching_up" ? `behind by ${behindText(sync)}` : "-");
}

function zoneTable(nodes: readonly NodeInfo[]): string {
  const zones = byZone(nodes);
  const rowOf = (name: string, own: readonly NodeInfo[]) => {
    const load = loadOf(own);
    const bytes = load && [load.chunkBytes, load.diskUsedBytes, load.diskFreeBytes].map((one) => formatBytes(one));
    return [
      name,
      hostsOf(own).length,
      summary(own.map(conditionOfNode)),
      load?.sync?.state.replace("_", " ") ?? "-",
      load?.operationsPerSecond.toFixed(0) ?? "-",
      load?.records ?? "-",
      ...(bytes ?? ["-", "-", "-"]),
    ];
  };
  const rows = zones.size > 1 && zones.size <= 2 * rowsMax ? [...zones].map(([zone, own]) => rowOf(zone, own)) : [];
  return tableText(
    ["ZONE", "MACHINES", "NODES", "SYNC", "OPS/S", "RECORDS", "STORED", "DISK USED", "DISK FREE"],
    [...rows, rowOf("all", nodes)],
  );
}

function byZone(nodes: readonly NodeInfo[]): ReadonlyMap<string, readonly NodeInfo[]> {
  return groupBy(
    nodes.toSorted((a, b) => a.zone.localeCompare(b.zone)),
    ({ zone }) => [zone],
  );
}
