import type { LinkInfo } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import {
  examine,
  examineWithoutLeader,
  type Finding,
  type FindingLevel,
  gatherFacts,
  linksOf,
  summaryOf,
  summaryText,
} from "@quorumfs/diagnostics";
import { nodeJsVersion } from "../adapters/this-process.js";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { type Paint, paintWith, type Style } from "../output/paint.js";
import { Reported } from "../transfer/for-each-file.js";
import { printable } from "../output/wording.js";

// A call that takes longer is reported as a finding.
const callTimeoutMs = 5000;
const checkChars = 9;
const levelChars = 7;

export const doctor = command({
  names: ["doctor"],
  operands: "",
  shape: "[FLAGS]",
  describe: "Find problems in the cluster, and say what to do about them",
  details:
    "Checks the SuperNode, the DataNodes and whether they can be reached from here, outdated and damaged copies, the layout,\n" +
    "disk space, machines, zones, quorums, clocks, fsync times, load, file descriptors, versions and recent errors.\n" +
    "Each machine also tries the ports of the others, with small and with large packets.\n" +
    "Changes nothing, but each DataNode writes and removes 20 files of 4 KiB (skip this with --no-disk).\n\n" +
    "Exit codes: 0 no errors (there may be warnings), 1 errors.",
  options: {
    disk: { type: "boolean", default: true, describe: "Have each DataNode measure its disk" },
    quiet: { type: "boolean", default: false, describe: "Show only warnings and errors" },
  },
  examples: [
    ["$0 doctor", "All checks"],
    ["$0 doctor --quiet || mail -s 'quorumfs' ops", "In a cron job"],
    ["$0 doctor -o json | jq '.findings[] | select(.level != \"ok\")'", "In a script"],
  ],
  async run({ values: { disk, quiet } }, context) {
    const findings = await diagnose(context, disk);
    const paint = paintWith(context.terminal.hasColours);
    const rows = context.printer.rows<Finding>({ line: (finding) => findingText(finding, paint), under: "findings" });
    for (const finding of findings) if (!quiet || finding.level !== "ok") await rows.add(finding);
    const summary = summaryOf(findings);
    await rows.end({ value: { summary }, text: summaryText(summary) });
    if (summary.errors > 0) {
      throw new Reported(new QuorumError({ code: "internal", message: "the cluster has errors" }), 1);
    }
  },
});

async function diagnose(context: Context, withDisks: boolean): Promise<readonly Finding[]> {
  const { config, clock, printer, version } = context;
  const { endpoints } = config;
  let pendingChecks: readonly string[] = ["SuperNode"];
  const endDisplay = printer.progress(() => `waiting for: ${pendingChecks.join(", ")}`);
  try {
    const cluster = await context.cluster();
    const here = { endpoints, version, runtimeVersion: nodeJsVersion() };
    const onWaiting = (checks: readonly string[]) => (pendingChecks = checks);
    return examine(await gatherFacts({ cluster, here, clock, withDisks, call: callOf(context), onWaiting }));
  } catch (thrown) {
    const failure = QuorumError.from(thrown);
    if (failure.code !== "unavailable") throw thrown;
    pendingChecks = ["links"];
    return examineWithoutLeader(failure, await linksFromCache(context));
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

function findingText({ check, level, message, advice }: Finding, paint: Paint): string {
  const heading = `${paint(styles[level], level.padEnd(levelChars))}  ${check.padEnd(checkChars)}  ${printable(message)}`;
  const indent = " ".repeat(levelChars + checkChars + 4);
  return advice === undefined ? heading : `${heading}\n${indent}-> ${printable(advice)}`;
}

const styles: Readonly<Record<FindingLevel, Style>> = { ok: "green", warning: "yellow", error: "red" };
