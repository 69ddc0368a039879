/** Formats the layout and its changes as readable text. */
import type { LayoutChange, LayoutInfo, LayoutPlan, NodeInfo } from "@quorumfs/client";
import { countText, durationText, formatBytes } from "@quorumfs/core";
import { describePlan, evennessText, percentText } from "@quorumfs/diagnostics";
import { tableText } from "../output/table.js";
import { nodesText, timeText } from "../output/wording.js";

/** How much each node holds, how even that is, and what is being changed. */
export function layoutText(layout: LayoutInfo, nodes: readonly NodeInfo[]): string {
  if (layout.number === undefined) return "there is no layout yet: the cluster is still forming";
  const table = tableText(
    ["NODE", "ZONE", "STATE", "ROLE", "PARTITIONS", "PREFERRED", "SHARE", "OFF BY", "RECORDS", "STORED"],
    layout.shares.map(({ node, partitions, preferred, idealPartitions }) => {
      const info = nodes.find(({ id }) => id === node);
      return [
        node,
        info?.zone || "-",
        info?.state ?? "-",
        info?.role ?? "-",
        partitions,
        preferred,
        idealPartitions.toFixed(1),
        idealPartitions === 0 ? "-" : percentText((partitions - idealPartitions) / idealPartitions),
        info?.load?.records ?? "-",
        info?.load ? formatBytes(info.load.chunkBytes) : "-",
      ];
    }),
  );
  return [`layout ${layout.number}, ${evennessText(layout.unevenness)}`, changeText(layout.change), "", table].join(
    "\n",
  );
}

/** What a change would do. */
export function planText(plan: LayoutPlan, nodes: readonly NodeInfo[]): string {
  const { summary, columns, rows, warnings } = describePlan(plan, nodes);
  const warningLines = warnings.map((warning) => `warning: ${warning}`);
  if (rows.length === 0) return [...summary, ...warningLines].join("\n");
  return [...summary, "", tableText(columns, rows), ...(warningLines.length === 0 ? [] : ["", ...warningLines])].join(
    "\n",
  );
}

/** Describes the change in progress, or says that there is none. */
export function changeText(change: LayoutChange | undefined): string {
  if (!change) return "no change in progress";
  return [`${changeLine(change)}`, ...change.obstacles.map((obstacle) => `  ${obstacle}`)].join("\n");
}

/** `change 3, moving (node 4 joins): 12 of 341 partitions, 20 s left` */
function changeLine({ id, state, reason, movesDone, movesTotal, remainingMs }: LayoutChange): string {
  const left = remainingMs === undefined ? "" : `, ${durationText(remainingMs / 1000)} left`;
  return `change ${id}, ${state} (${reason}): ${movesDone} of ${countText(movesTotal, "partition")}${left}`;
}

/** How a change has ended. */
export function endText(change: LayoutChange): string {
  const { id, movesDone, movesTotal, lastLayout, startedAt, endedAt } = change;
  const took = endedAt ? ` in ${durationText(Math.max(0, endedAt.getTime() - startedAt.getTime()) / 1000)}` : "";
  const moved = `${movesDone} of ${countText(movesTotal, "partition")} moved${took}; the layout is now ${lastLayout}`;
  switch (change.state) {
    case "moving":
    case "stopping":
      return changeLine(change);
    case "done":
      return `done: ${moved}`;
    case "stopped":
      return `change ${id} was stopped: ${moved}; quorumfs layout apply moves the rest`;
    case "superseded":
      return `another change replaced change ${id}: ${moved}; see quorumfs layout show`;
  }
}

export function historyText(changes: readonly LayoutChange[]): string {
  if (changes.length === 0) return "the layout has not been changed yet";
  return tableText(
    ["CHANGE", "STATE", "BEGAN", "TOOK", "MOVED", "LAYOUTS", "REASON"],
    changes.map(({ id, state, startedAt, endedAt, movesDone, movesTotal, firstLayout, lastLayout, reason }) => [
      id,
      state,
      timeText(startedAt),
      endedAt ? durationText(Math.max(0, endedAt.getTime() - startedAt.getTime()) / 1000) : "-",
      `${movesDone} of ${movesTotal}`,
      `${firstLayout} to ${lastLayout}`,
      reason,
    ]),
  );
}

/** Lists each partition that a plan moves. */
export function movesText(plan: LayoutPlan): string {
  return tableText(
    ["PARTITION", "FROM", "TO"],
    plan.moves.map(({ partition, from, to }) => [partition, nodesText(from), nodesText(to)]),
  );
}
