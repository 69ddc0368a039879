import type { ClusterStatus } from "@quorumfs/client";
import { formatBytes, isInternalBucket, QuorumError, witnessAdvice } from "@quorumfs/core";
import {
  costText,
  describeCoding,
  diskToleranceText,
  emptyDownNodes,
  failuresText,
  gatewaysOf,
  quarantineText,
  schemeText,
  siteBucketsOf,
  siteBucketText,
  waitingNodes,
  waitingText,
} from "@quorumfs/diagnostics";
import { command } from "../command.js";
import { operationOptions } from "../context.js";
import { printable, timeText } from "../output/wording.js";
import { bucketTable } from "./bucket.js";
import { changeText } from "../layout/layout-text.js";
import { nodeTable } from "../output/node-table.js";
import { tableText } from "../output/table.js";
import { Reported } from "../transfer/for-each-file.js";

export const status = command({
  names: ["status"],
  operands: "",
  shape: "",
  describe: "Show whether the cluster is ready, its DataNodes and its buckets",
  details:
    "Exits with 1 if something runs but does not work: a DataNode or its disk hangs, or a gateway cannot serve.\n" +
    "To catch every problem, also a process that has stopped, use quorumfs doctor.",
  options: {},
  examples: [
    ["$0 status", "The cluster at a glance"],
    ["$0 status -o json | jq .ready", "In a script"],
  ],
  async run(_input, context) {
    const cluster = await context.cluster();
    const state = await cluster.status(operationOptions(context));
    const gateways = await gatewaysOf(cluster, operationOptions(context));
    const waiting = await waitingNodes(cluster, state.nodes, operationOptions(context));
    const faults = [
      ...state.nodes.flatMap(({ id, fault }) => {
        // To the SuperNode, a node that waits looks like one that hangs.
        const awaited = waiting.get(id);
        if (awaited) return `DataNode ${id} ${waitingText(awaited)}; ${witnessAdvice(id)}`;
        return fault === undefined ? [] : `DataNode ${id} is down: ${fault}`;
      }),
      ...gateways.flatMap(({ address, fault }) =>
        fault === undefined ? [] : `the S3 gateway at ${address} cannot serve: ${fault}`,
      ),
    ];
    const downGateways = gateways.flatMap(({ address, state }) =>
      state === "down" ? `the S3 gateway at ${address} is down` : [],
    );
    const sites = await siteBucketsOf(cluster, state, operationOptions(context));
    const problems = [...faults, ...downGateways, ...sites.map(siteBucketText)]
      .map((line) => `${printable(line)}\n`)
      .join("");
    const { condition, clusterId, version, startedAt, replicas, layout, change, nodes, buckets } = state;
    const facts = `cluster ${clusterId}  N = ${replicas}  layout ${layout ?? "none yet"}`;
    const superNode = `SuperNode ${version} since ${timeText(startedAt)}`;
    // Only an operator may ask for the layout.
    const emptyDown = await emptyDownNodes(cluster, state, operationOptions(context)).catch(() => []);
    const disks = diskToleranceText(state, emptyDown);
    const changeLine = change ? `\n${changeText(change)}` : "";
    const quarantineLines = nodes.map(({ id, load }) =>
      load?.quarantine ? `\nnode ${id} has ${quarantineText(load.quarantine)} in quarantine` : "",
    );
    // With two copies, the report needs the very votes that are missing.
    const lossAdvice =
      replicas === 2
        ? "requests for them time out. If the other copy is intact, quorumfs recover finish gets them back"
        : "run quorumfs recover report";
    const lossLines = nodes.map(({ id, load }) =>
      load?.damage.lost ? `\nnode ${id} has lost files or ranges of names: ${load.damage.lost}; ${lossAdvice}` : "",
    );
    const protection = protectionTable(state);
    await context.printer.one(
      {
        ...state,
        gateways,
        ...(sites.length > 0 && { sites }),
        ...(waiting.size > 0 && { waiting: [...waiting].map(([node, awaited]) => ({ node, awaited })) }),
      },
      `${condition}\n${problems}${disks ? `${disks}\n` : ""}${facts}\n${superNode}${changeLine}\n\n${nodeTable(nodes)}${[...lossLines, ...quarantineLines].join("")}\n\n${bucketTable(buckets.filter(({ name }) => !isInternalBucket(name)))}${protection ? `\n\n${protection}` : ""}`,
    );
    if (faults.length > 0) throw new Reported(new QuorumError({ code: "internal", message: faults.join("; ") }), 1);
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
