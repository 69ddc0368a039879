import type { ClusterStatus } from "@quorumfs/client";
import { formatBytes } from "@quorumfs/core";
import { costText, describeCoding, failuresText, schemeText } from "@quorumfs/diagnostics";
import { tableText } from "./table.js";

/** What each scheme costs and survives, and what is left to code or repair. Undefined if no bucket has a scheme. */
export function protectionTable({ protection, coding, nodes }: ClusterStatus): string | undefined {
  if (!protection || !coding) return undefined;
  const rawBytes = nodes.reduce((sum, { role, capacityBytes }) => sum + (role === "active" ? capacityBytes : 0), 0);
  const table = tableText(
    ["STORE", "COST", "USABLE", "SURVIVES", "BUCKETS"],
    protection.map((one) => [
      schemeText(one),
      costText(one.cost),
      `${formatBytes(one.usableBytes)} of ${formatBytes(rawBytes)}`,
      failuresText(one.survives),
      one.buckets.join(", "),
    ]),
  );
  const work = describeCoding(coding);
  const shards = `${formatBytes(coding.shardBytes)} in shards${work.length === 0 ? "; nothing to convert or repair" : ""}`;
  return [table, shards, ...work].join("\n");
}
