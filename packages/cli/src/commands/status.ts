import type { ClusterStatus } from "@quorumfs/client";
import { countText, formatBytes, isInternalBucket, nodesText, QuorumError, survivalOf, waitText } from "@quorumfs/core";
import {
  costText,
  describeCoding,
  failuresText,
  gatewaysOf,
  hasManyMachines,
  isOnDeadMachine,
  nameIn,
  namesText,
  nextStepOf,
  quarantineText,
  schemeText,
  siteBucketsOf,
  siteBucketText,
  sortedNamesText,
  superNodesLeftText,
  survivalLine,
} from "@quorumfs/diagnostics";
import { command } from "../command.js";
import { operationOptions } from "../context.js";
import { printable, timeText } from "../output/wording.js";
import { bucketTable } from "./bucket.js";
import { changeText } from "../layout/layout-text.js";
import { nodeTable } from "../output/node-table.js";
import { tableText } from "../output/table.js";
import { firstFew, zoneSummary } from "../output/zone-summary.js";
import { Reported } from "../transfer/for-each-file.js";

const briefBucketsMax = 5;

export const status = command({
  names: ["status"],
  operands: "",
  shape: "",
  describe: "Show whether the cluster is ready, what it survives, its DataNodes and its buckets",
  details:
    "Exits with 1 if something runs but does not work: a DataNode waits or hangs, its disk hangs, or a gateway cannot serve.\n" +
    "To catch every problem, also a process that has stopped, use quorumfs doctor.\n" +
    "With more than six machines, it sums up the healthy ones by zone; quorumfs node list shows them all.",
  options: {},
  examples: [
    ["$0 status", "The cluster at a glance"],
    ["$0 status -o json | jq .ready", "In a script"],
  ],
  async run(_input, context) {
    const cluster = await context.cluster();
    const state = await cluster.status(operationOptions(context));
    const placement = await cluster.layout.placement(operationOptions(context));
    const isBrief = hasManyMachines(state.nodes);
    const gateways = await gatewaysOf(cluster, operationOptions(context));
    const waiting = state.nodes.flatMap((node) => (node.wait ? { node, wait: node.wait } : []));
    const waits = waiting.map(({ node, wait }) => `${nodesText([node])} ${waitText(wait)}`);
    const hangs = state.nodes.flatMap((node) =>
      node.fault === undefined ? [] : `${nodesText([node])} is down: ${node.fault}`,
    );
    const nextStep = nextStepOf(state, placement, context.clock.wallMs());
    const gatewayFaults = gateways.flatMap(({ address, fault }) =>
      fault === undefined ? [] : `the S3 gateway at ${address} cannot serve: ${fault}`,
    );
    const faults = [...waits, ...hangs, ...gatewayFaults];
    // In brief, the table of problems stands for the DataNodes that are down, and for the rest of their machines.
    const downAddresses = gateways
      .filter((gateway) => gateway.state === "down" && !(isBrief && isOnDeadMachine(gateway, state.nodes)))
      .map(({ address }) => address);
    const downGateways =
      isBrief && downAddresses.length > 1
        ? [`the S3 gateways at ${sortedNamesText(downAddresses)} are down`]
        : downAddresses.map((address) => `the S3 gateway at ${address} is down`);
    const sites = await siteBucketsOf(cluster, state, operationOptions(context));
    const superNodesLeft = superNodesLeftText(placement);
    const problems = [
      ...(superNodesLeft ? [superNodesLeft] : []),
      ...(isBrief ? firstFew([...waits, ...gatewayFaults], "quorumfs doctor") : faults),
      ...downGateways,
      ...sites.map(siteBucketText),
      ...(nextStep ? [`next step: ${nextStep}`] : []),
    ]
      .map((line) => `${printable(line)}\n`)
      .join("");
    const { condition, clusterId, version, startedAt, replicas, layout, change, nodes, buckets } = state;
    const facts = `cluster ${clusterId}  N = ${replicas}  layout ${layout ?? "none yet"}`;
    const superNode = `SuperNode ${version} since ${timeText(startedAt)}`;
    const survives = layout === undefined || state.outdated ? undefined : survivalOf(placement, placement);
    const survival = survivalLine(state, placement);
    const changeLine = change ? `\n${changeText(change)}` : "";
    const quarantineLines = nodes.map(({ id, load }) =>
      load?.quarantine ? `\n${nameIn(state, id)} has ${quarantineText(load.quarantine)} in quarantine` : "",
    );
    // With two copies, the report needs the very votes that are missing.
    const lossAdvice =
      replicas === 2
        ? "requests for them time out. If the other copy is intact, quorumfs recover finish gets them back"
        : "run quorumfs recover report";
    const lossLines = nodes.map(({ id, load }) =>
      load?.damage.lost
        ? `\n${nameIn(state, id)} has lost files or ranges of names: ${load.damage.lost}; ${lossAdvice}`
        : "",
    );
    const protection = protectionTable(state);
    const shown = buckets.filter(({ name }) => !isInternalBucket(name));
    const bucketsText =
      isBrief && shown.length > briefBucketsMax
        ? `${countText(shown.length, "bucket")}; see quorumfs bucket list`
        : bucketTable(shown);
    const nodesTable = isBrief ? zoneSummary(nodes) : nodeTable(nodes);
    await context.printer.one(
      {
        ...state,
        survives,
        gateways,
        ...(sites.length > 0 && { sites }),
        ...(waiting.length > 0 && { waiting: waiting.map(({ node, wait }) => ({ node: node.id, ...wait })) }),
        ...(nextStep && { nextStep }),
      },
      `${condition}\n${survival ? `${survival}\n` : ""}${problems}${facts}\n${superNode}${changeLine}\n\n${nodesTable}${[...lossLines, ...quarantineLines].join("")}\n\n${bucketsText}${protection ? `\n\n${protection}` : ""}`,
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
  // The capacity of DataNodes that share a volume may be that of the whole volume.
  const rawBytes = nodes
    .filter(({ role }) => role === "active")
    .map(({ capacityBytes, load }) =>
      Math.min(capacityBytes, load ? load.diskUsedBytes + load.diskFreeBytes : Infinity),
    )
    .reduce((sum, bytes) => sum + bytes, 0);
  const table = tableText(
    ["STORE", "COST", "USABLE", "SURVIVES", "BUCKETS"],
    protection.map((scheme) => [
      schemeText(scheme),
      costText(scheme.cost),
      `${formatBytes(scheme.usableBytes)} of ${formatBytes(rawBytes)}`,
      failuresText(scheme.survives),
      namesText(scheme.buckets),
    ]),
  );
  const work = describeCoding(coding);
  const shards = `${formatBytes(coding.shardBytes)} in shards${work.length === 0 ? "; nothing to convert or repair" : ""}`;
  return [table, shards, ...work].join("\n");
}
