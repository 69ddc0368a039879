import type { GatewayInfo, LinkInfo, NodeInfo } from "@quorumfs/client";
import { groupBy, hostsOf, QuorumError } from "@quorumfs/core";
import {
  deadZones,
  examine,
  examineWithoutLeader,
  type Finding,
  type FindingLevel,
  gatherFacts,
  hasManyMachines,
  isOnDeadMachine,
  linksOf,
  sortedNamesText,
  summaryOf,
  summaryText,
} from "@quorumfs/diagnostics";
import { nodeJsVersion } from "../adapters/this-process.js";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { type Paint, paintWith, type Style } from "../output/paint.js";
import { healthyMachinesText } from "../output/zone-summary.js";
import { Reported } from "../transfer/for-each-file.js";
import { printable } from "../output/wording.js";

// A call that takes longer is reported as a finding.
const callTimeoutMs = 5000;
const checkChars = 9;
const levelChars = 7;
// With many machines, one cause often gives each of them the same finding.
const alikeShown = 2;

export const doctor = command({
  names: ["doctor"],
  operands: "",
  shape: "[FLAGS]",
  describe: "Find problems in the cluster, and say what to do about them",
  details:
    "Checks the SuperNode, the DataNodes and whether they can be reached from here, outdated and damaged copies, the layout,\n" +
    "disk space, machines, zones, quorums, clocks, fsync times, load, file descriptors, versions and recent errors.\n" +
    "Each machine also tries the ports of the others, with small and with large packets.\n" +
    "Changes nothing, but each DataNode writes and removes 20 files of 4 KiB (skip this with --no-disk).\n" +
    "With more than six machines, it shows the problems first, and sums up the rest.\n\n" +
    "Exit codes: 0 no errors (there may be warnings), 1 errors.",
  options: {
    disk: { type: "boolean", default: true, describe: "Have each DataNode measure its disk" },
    quiet: { type: "boolean", default: false, describe: "Show only warnings and errors" },
    all: { type: "boolean", default: false, describe: "Show every finding, also with many machines" },
  },
  examples: [
    ["$0 doctor", "All checks"],
    ["$0 doctor --quiet || mail -s 'quorumfs' ops", "In a cron job"],
    ["$0 doctor -o json | jq '.findings[] | select(.level != \"ok\")'", "In a script"],
  ],
  async run({ values: { disk, quiet, all } }, context) {
    const diagnosis = await diagnose(context, disk);
    const { findings, hasMany } = diagnosis;
    const isBrief = hasMany && !all && context.printer.format === "table";
    const paint = paintWith(context.terminal.hasColours);
    const rows = context.printer.rows<Finding>({ line: (finding) => findingText(finding, paint), under: "findings" });
    for (const finding of isBrief ? inBrief(diagnosis) : findings)
      if (!quiet || finding.level !== "ok") await rows.add(finding);
    const summary = summaryOf(findings);
    await rows.end({ value: { summary }, text: summaryText(summary) });
    if (summary.errors > 0) {
      throw new Reported(new QuorumError({ code: "internal", message: "the cluster has errors" }), 1);
    }
  },
});

interface Diagnosis {
  readonly findings: readonly Finding[];
  /** None if no SuperNode answers. */
  readonly nodes: readonly NodeInfo[];
  readonly gateways: readonly GatewayInfo[];
  readonly hasMany: boolean;
}

async function diagnose(context: Context, withDisks: boolean): Promise<Diagnosis> {
  const { config, clock, printer, version } = context;
  const { endpoints } = config;
  let pendingChecks: readonly string[] = ["SuperNode"];
  const endDisplay = printer.progress(() => `waiting for: ${pendingChecks.join(", ")}`);
  try {
    const cluster = await context.cluster();
    const here = { endpoints, version, runtimeVersion: nodeJsVersion() };
    const onWaiting = (checks: readonly string[]) => (pendingChecks = checks);
    const facts = await gatherFacts({ cluster, here, clock, withDisks, call: callOf(context), onWaiting });
    const { nodes } = facts.status;
    return { findings: examine(facts), nodes, gateways: facts.gateways ?? [], hasMany: hasManyMachines(nodes) };
  } catch (thrown) {
    const failure = QuorumError.from(thrown);
    if (failure.code !== "unavailable") throw thrown;
    pendingChecks = ["links"];
    const links = await linksFromCache(context);
    const hasMany = hasManyMachines(links.map(({ to }) => ({ address: to })));
    return { findings: examineWithoutLeader(failure, links), nodes: [], gateways: [], hasMany };
  } finally {
    endDisplay();
  }
}

function callOf(context: Context) {
  const { timeoutMs, signal } = operationOptions(context);
  return { timeoutMs: Math.min(timeoutMs, callTimeoutMs), signal };
}

/** Asks the DataNodes that an earlier command has noted; none, if there was no such command. */
async function linksFromCache(context: Context): Promise<readonly LinkInfo[]> {
  try {
    await using cluster = await context.connect(context.config, { connectFromCache: true });
    return await linksOf(cluster, callOf(context));
  } catch (thrown) {
    if (QuorumError.from(thrown).code === "unavailable") return [];
    throw thrown;
  }
}

/** The errors, the warnings, and the machines that are up. The last line counts the checks that have passed. */
function inBrief(diagnosis: Diagnosis): readonly Finding[] {
  const { nodes } = diagnosis;
  const news = diagnosis.findings.filter((finding) => !followsFromDeadMachine(finding, diagnosis));
  const findings = withZonesThatAreDown(news, nodes);
  const problems = (["error", "warning"] as const).flatMap((level) =>
    [...groupBy(findings, (finding) => (finding.level === level ? [finding.check] : []))].flatMap(([check, alike]) => {
      if (alike.length <= alikeShown + 1) return alike;
      const message = `and ${alike.length - alikeShown} more; see quorumfs doctor --all`;
      return [...alike.slice(0, alikeShown), { check, level, message }];
    }),
  );
  if (nodes.length === 0) return problems;
  return [...problems, { check: "machines", level: "ok", message: healthyMachinesText(nodes) }];
}

/** A link to a server that runs has an error, which stays: it tells why the machine only seems to be down. */
function followsFromDeadMachine({ level, links, gateway }: Finding, { nodes, gateways }: Diagnosis): boolean {
  const servers = links?.map(({ to }) => ({ address: to })) ?? gateways.filter(({ address }) => address === gateway);
  return level === "warning" && servers.length > 0 && servers.every((server) => isOnDeadMachine(server, nodes));
}

/** A zone of which all machines are down is one problem, and comes first. */
function withZonesThatAreDown(findings: readonly Finding[], nodes: readonly NodeInfo[]): readonly Finding[] {
  const down = [...deadZones(nodes)];
  const ids = new Set(down.flatMap(([, own]) => own.map(({ id }) => id)));
  return [
    ...down.map(([zone, own]): Finding => ({
      check: "nodes",
      level: "error",
      message: `zone ${zone} is down, with its ${hostsOf(own).length} machines: ${sortedNamesText(hostsOf(own))}`,
      advice: "check its power and its network; quorumfs doctor --all shows each machine",
    })),
    ...findings.filter(({ check, node }) => check !== "nodes" || node === undefined || !ids.has(node)),
  ];
}

function findingText({ check, level, message, advice }: Finding, paint: Paint): string {
  const heading = `${paint(styles[level], level.padEnd(levelChars))}  ${check.padEnd(checkChars)}  ${printable(message)}`;
  const indent = " ".repeat(levelChars + checkChars + 4);
  return advice === undefined ? heading : `${heading}\n${indent}-> ${printable(advice)}`;
}

const styles: Readonly<Record<FindingLevel, Style>> = { ok: "green", warning: "yellow", error: "red" };
