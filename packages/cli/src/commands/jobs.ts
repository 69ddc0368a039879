import type { JobInfo, JobReport } from "@quorumfs/client";
import { durationText, formatBytes, parseBytes, QuorumError } from "@quorumfs/core";
import { command, group } from "../command.js";
import { operationOptions } from "../context.js";
import { nodeName } from "../output/node-name.js";
import { tableText } from "../output/table.js";
import { timeText } from "../output/wording.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { nodeOption, nodesOf } from "./scrub.js";

const columns = ["JOB", "STATE", "BACKLOG", "RATE", "LEFT", "LAST ERROR"];

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "Show each job's backlog, rate, time left and last error",
  options: nodeOption,
  examples: [
    ["$0 jobs", "All DataNodes summed, then each one that has work"],
    ["$0 jobs list --node 2 -o json", "One DataNode, in a script"],
  ],
  async run({ values: { node: ids } }, context) {
    const { printer } = context;
    const cluster = await context.cluster();
    const report = await cluster.jobs.list({ ...operationOptions(context), ...nodesOf(ids) });
    const nodes = report.nodes.map(({ error, ...rest }) => ({
      ...rest,
      error: error && { code: error.code, message: error.message },
    }));
    await printer.one({ ...report, nodes }, reportText(report));
    const known = cluster.layout.knownNodes();
    const failures = report.nodes.flatMap(({ node, error }) =>
      error
        ? new QuorumError({ code: error.code, message: `${nodeName(known, node)}: ${error.message}`, cause: error })
        : [],
    );
    for (const error of failures) printer.problem(error);
    const [first] = failures;
    if (first) throw new Reported(first, failures.length < nodes.length ? partialSuccess : undefined);
  },
});

const rate = command({
  names: ["rate"],
  operands: "<rate>",
  shape: "RATE",
  describe: "Fix the bytes per second that the jobs of each DataNode share, or let them take what clients leave (auto)",
  options: {},
  canBeSilent: true,
  examples: [
    ["$0 jobs rate 200MiB", "Rebuild at this rate, even if clients slow down"],
    ["$0 jobs rate auto", "Back to the default"],
  ],
  async run({ operands: [text = ""] }, context) {
    const wanted = text === "auto" ? text : parseBytes(text.replace(/\/s$/, ""));
    await (await context.cluster()).jobs.setRate(wanted, operationOptions(context));
    await context.printer.one({ rate: wanted }, settingText(wanted));
  },
});

function settingText(setting: JobReport["rate"]): string {
  if (setting === "auto") return "rate: auto, the jobs take what clients leave";
  return `rate: ${formatBytes(setting)}/s on each DataNode`;
}

function reportText(report: JobReport): string {
  const rows = report.nodes.flatMap(({ node, limitBytesPerSecond: limit, jobs: own }) =>
    own
      .filter(({ state, lastError }) => state !== "idle" || lastError)
      .map((job) => [node, limit === undefined ? "none" : `${formatBytes(limit)}/s`, ...cellsOf(job)]),
  );
  const parts = [
    settingText(report.rate),
    report.jobs.length > 0 && tableText(columns, report.jobs.map(cellsOf)),
    rows.length > 0 && tableText(["NODE", "LIMIT", ...columns], rows),
  ];
  return parts.filter(Boolean).join("\n\n");
}

function cellsOf(job: JobInfo): string[] {
  const { remainingMs, lastError } = job;
  const itemRate = job.itemsPerSecond > 0 ? `${job.itemsPerSecond.toFixed(job.itemsPerSecond < 10 ? 1 : 0)}/s` : "";
  const byteRate = job.bytesPerSecond >= 1 ? `${formatBytes(Math.round(job.bytesPerSecond))}/s` : "";
  const backlog = [job.backlogItems, job.backlogBytes > 0 && formatBytes(job.backlogBytes)];
  return [
    job.name,
    job.state,
    backlog.filter(Boolean).join(", ") || "-",
    [itemRate, byteRate].filter(Boolean).join(", ") || "-",
    remainingMs === undefined ? "-" : durationText(remainingMs / 1000),
    lastError ? `${timeText(lastError.at)} ${lastError.message}` : "-",
  ];
}

export const jobs = group({
  name: "jobs",
  describe: "Show the DataNodes' background work, and set its rate",
  commands: [list, rate],
  defaultCommand: "list",
});
