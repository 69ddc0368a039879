import type { LayoutPlan, NodeInfo } from "@quorumfs/client";
import { countText, durationText, formatBytes } from "@quorumfs/core";

/** A human-readable layout plan. The terminal and the console differ only in how they render it. */
export interface PlanDescription {
  readonly summary: readonly string[];
  readonly columns: readonly string[];
  /** One row per DataNode; empty if nothing has to move. */
  readonly rows: readonly (readonly (string | number)[])[];
  readonly warnings: readonly string[];
}

const columns = ["NODE", "ZONE", "STATE", "PARTITIONS", "AFTER", "IN", "OUT"];

export function describePlan(plan: LayoutPlan, nodes: readonly NodeInfo[]): PlanDescription {
  const { moves, transfers, unevennessBefore, unevennessAfter, estimatedMs, warnings, shardMoves = 0 } = plan;
  if (moves.length + shardMoves === 0) return { summary: ["nothing has to move"], columns, rows: [], warnings };
  const bytes = transfers.reduce((sum, { bytesIn }) => sum + bytesIn, 0);
  // A shard slot is the place of one erasure-coded shard of a partition. It moves when it gets another DataNode.
  const shards = shardMoves === 0 ? "" : ` and ${countText(shardMoves, "shard slot")}`;
  const summary = [
    `${countText(moves.length, "partition")}${shards} to move, about ${formatBytes(bytes)} in about ${durationText(estimatedMs / 1000)}`,
    `now ${evennessText(unevennessBefore)}, afterwards within ${percentText(unevennessAfter)}`,
    ...(shardMoves === 0 ? [] : ["shards may still be moving when the change is done; see quorumfs wait --in-sync"]),
  ];
  const rows = transfers.map(({ node, partitionsBefore, partitionsAfter, bytesIn, bytesOut }) => {
    const member = nodes.find(({ id }) => id === node);
    return [
      node,
      member?.zone || "-",
      member?.state ?? "-",
      partitionsBefore,
      partitionsAfter,
      bytesIn === 0 ? "-" : formatBytes(bytesIn),
      bytesOut === 0 ? "-" : formatBytes(bytesOut),
    ];
  });
  return { summary, columns, rows, warnings };
}

export function evennessText(unevenness: number): string {
  return `every node within ${percentText(unevenness)} of its share`;
}

/** Formats a fraction as a percentage, such as `1.2 %`. */
export function percentText(fraction: number): string {
  return `${(fraction * 100).toFixed(1)} %`;
}
