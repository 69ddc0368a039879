import type { NodeScrub, ScrubInfo } from "@quorumfs/client";
import { damagedCount, durationText, formatBytes, invalidArgument, parseBytes, repairedCount } from "@quorumfs/core";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { tableText } from "../output/table.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { timeText } from "../output/wording.js";

export const nodeOption = {
  node: {
    type: "number",
    array: true,
    describe: "Only this DataNode; repeatable",
    requiresArg: true,
  },
} as const;

const start = command({
  names: ["start"],
  operands: "",
  shape: "",
  describe: "Start checking everything that DataNodes store, or resume after a pause",
  options: {
    ...nodeOption,
    rate: {
      type: "string",
      describe: "Bytes per second on each node, like 50MiB; by default, a pass takes the configured period (14 days)",
      requiresArg: true,
    },
    restart: { type: "boolean", default: false, describe: "Start over, even if a pass is in progress" },
  },
  canBeSilent: true,
  examples: [
    ["$0 scrub start", "Check all nodes, at their usual rate"],
    ["$0 scrub start --node 2 --rate 200MiB", "Check one node quickly"],
  ],
  async run({ values: { node, rate, restart } }, context) {
    const cluster = await context.cluster();
    const options = { ...operationOptions(context), ...nodesOf(node), restart };
    await show(
      context,
      await cluster.scrub.start(rate === undefined ? options : { ...options, bytesPerSecond: rateOf(rate) }),
    );
  },
});

const pause = command({
  names: ["pause"],
  operands: "",
  shape: "",
  describe: "Pause the check until the next scrub start, even across restarts",
  options: nodeOption,
  canBeSilent: true,
  examples: [["$0 scrub pause", "On all nodes"]],
  async run({ values: { node } }, context) {
    const cluster = await context.cluster();
    await show(context, await cluster.scrub.pause({ ...operationOptions(context), ...nodesOf(node) }));
  },
});

const status = command({
  names: ["status"],
  operands: "",
  shape: "",
  describe: "Show the progress of the check, and what it found and repaired",
  options: nodeOption,
  examples: [["$0 scrub status -o json | jq '.[].scrub.damage'", "In a script"]],
  async run({ values: { node } }, context) {
    const cluster = await context.cluster();
    await show(context, await cluster.scrub.status({ ...operationOptions(context), ...nodesOf(node) }));
  },
});

export function nodesOf(nodes: readonly number[] | undefined): { readonly nodes?: readonly number[] } {
  if (nodes === undefined) return {};
  if (nodes.every((id) => Number.isInteger(id) && id >= 1)) return { nodes };
  throw invalidArgument("--node must be the id of a DataNode, a whole number from 1");
}

function rateOf(text: string): number {
  const bytesPerSecond = parseBytes(text.replace(/\/s$/, ""));
  if (bytesPerSecond >= 1) return bytesPerSecond;
  throw invalidArgument("--rate must be above 0; to pause the check, use quorumfs scrub pause");
}

/** Unreachable nodes are reported last, and determine the exit code. */
async function show(context: Context, nodes: readonly NodeScrub[]): Promise<void> {
  const { printer } = context;
  const answers = nodes.flatMap(({ node, scrub }) => (scrub ? [{ node, scrub }] : []));
  if (printer.format === "table") {
    if (answers.length > 0) await printer.one({}, scrubTable(answers));
  } else {
    const rows = printer.rows<(typeof answers)[number]>({ line: () => "" });
    for (const answer of answers) await rows.add(answer);
    await rows.end();
  }
  const failures = nodes.flatMap(({ error }) => (error ? [error] : []));
  for (const error of failures) printer.problem(error);
  const [first] = failures;
  if (first) throw new Reported(first, answers.length > 0 ? partialSuccess : undefined);
}

export function scrubTable(answers: readonly { readonly node: number; readonly scrub: ScrubInfo }[]): string {
  return tableText(
    ["NODE", "STATE", "CHECKED", "RATE", "LEFT", "BEGAN", "LAST COMPLETE", "DAMAGED", "REPAIRED"],
    answers.map(({ node, scrub }) => [
      node,
      scrub.state,
      checkedText(scrub),
      `${formatBytes(scrub.bytesPerSecond)}/s`,
      leftText(scrub),
      scrub.passStartedAt ? timeText(scrub.passStartedAt) : "-",
      scrub.passEndedAt ? timeText(scrub.passEndedAt) : "-",
      damagedCount(scrub.damage),
      repairedCount(scrub.damage),
    ]),
  );
}

function checkedText({ bytesChecked, bytesTotal }: ScrubInfo): string {
  // More may have been stored since the pass began.
  const total = Math.max(bytesChecked, bytesTotal);
  const percent = total === 0 ? "" : ` (${Math.floor((bytesChecked / total) * 100)} %)`;
  return `${formatBytes(bytesChecked)} of ${formatBytes(total)}${percent}`;
}

function leftText({ state, bytesChecked, bytesTotal, bytesPerSecond }: ScrubInfo): string {
  if (state !== "running" || bytesPerSecond === 0) return "-";
  return durationText(Math.max(0, bytesTotal - bytesChecked) / bytesPerSecond);
}

export const scrub = group({
  name: "scrub",
  describe: "Check everything that DataNodes store, and repair damage",
  commands: [start, pause, status],
});
