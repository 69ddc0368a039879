import type { ClusterStatus } from "@quorumfs/client";
import { formatBytes, isInternalBucket } from "@quorumfs/core";
import { costText, describeCoding, failuresText, quarantineText, schemeText } from "@quorumfs/diagnostics";
import { command } from "../command.js";
import { operationOptions } from "../context.js";
import { timeText } from "../output/wording.js";
import { bucketTable } from "./bucket.js";
import { changeText } from "../layout/layout-text.js";
import { nodeTable } from "../output/node-table.js";
import { tableText } from "../output/table.js";

export const status = command({
  names: ["status"],
  operands: "",
  shape: "",
  describe: "Show whether the cluster is ready, its DataNodes and its buckets",
  options: {},
  examples: [
    ["$0 status", "The cluster at a glance"],
    ["$0 status -o json | jq .ready", "In a script"],
  ],
  async run(_input, context) {
    const cluster = await context.cluster();
    const state = await cluster.status(operationOptions(context));
    const { condition, clusterId, version, startedAt, replicas, layout, change, nodes, buckets } = state;
    const facts = `cluster ${clusterId}  N = ${replicas}  layout ${layout ?? "none yet"}`;
    const superNode = `SuperNode ${version} since ${timeText(startedAt)}`;
    const changeLine = change ? `\n${changeText(change)}` : "";
    const quarantineLines = nodes.map(({ id, load }) =>
      load?.quarantine ? `\nnode ${id} has ${quarantineText(load.quarantine)} in quarantine` : "",
    );
    const protection = protectionTable(state);
    await context.printer.one(
      state,
      `${condition}\n${facts}\n${superNode}${changeLine}\n\n${nodeTable(nodes)}${quarantineLines.join("")}\n\n${bucketTable(buckets.filter(({ name }) => !isInternalBucket(name)))}${protection ? `\n\n${protection}` : ""}`,
    );
  },
});

/**
 * A table of each scheme's cost and fault tolerance, and of the data that is still to be coded or repaired. Undefined
 * if no bucket has a scheme.
 */
function protectionTable({ protection, coding, nodes }: ClusterStatus): string | undefined {
  if (!protection || !coding) return undefined;
  const rawBytes = nodes.reduce((sum, { role, capacityBytes }) => sum + (role === "active" ? capacityBytes : 0), 0);
  const table = tableText(
    ["STORE", "COST", "USABLE", "SURVIVES", "BUCKETS"],
    protection.map((scheme) => [
      schemeText(scheme),
      costText(scheme.cost),
      `${formatBytes(scheme.usableBytes)} of ${formatBytes(rawBytes)}`,
      failuresText(scheme.survives),
      scheme.buckets.join(", "),
    ]),
  );
  const work = describeCoding(coding);
  const shards = `${formatBytes(coding.shardBytes)} in shards${work.length === 0 ? "; nothing to convert or repair" : ""}`;
  return [table, shards, ...work].join("\n");
}
