import type { NodeTime } from "@quorumfs/client";
import { durationText, QuorumError, refused } from "@quorumfs/core";
import { command, group } from "../command.js";
import { confirm } from "../confirm.js";
import { type Context, operationOptions } from "../context.js";
import { nodeName } from "../output/node-name.js";
import { tableText } from "../output/table.js";
import { timeText } from "../output/wording.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";

const status = command({
  names: ["status"],
  operands: "",
  shape: "",
  describe: "Show each DataNode's time, and whether it is agreed",
  options: {},
  examples: [["$0 time status", "Find the machine whose clock is wrong"]],
  async run(_, context) {
    await show(context, await timesOf(context));
  },
});

const accept = command({
  names: ["accept"],
  operands: "",
  shape: "",
  describe: "Confirm that the clock of a lone machine is right after a leap, so that expiry resumes",
  options: { yes: { type: "boolean", default: false, describe: "Do not ask for confirmation" } },
  examples: [["$0 time accept", "After the machine was off for more than a week"]],
  async run({ values: { yes } }, context) {
    if (!yes) await confirm(context, "Let everything expire that is due by the machine's clock?");
    const nodes = await (await context.cluster()).time.accept(operationOptions(context));
    await show(context, nodes);
    if (!nodes.some(({ time }) => time?.state === "disputed")) return;
    throw refused("no majority of machines agrees on the time; correct their clocks, and start those that are down");
  },
});

async function timesOf(context: Context): Promise<readonly NodeTime[]> {
  const answers = await (await context.cluster()).checkup.processes(operationOptions(context));
  return answers.map(({ node, process, error }) => {
    if (process?.time) return { node, time: process.time };
    return { node, error: error ?? new QuorumError({ code: "internal", message: "the answer has no time" }) };
  });
}

/** Nodes that failed are reported last, and determine the exit code. */
async function show(context: Context, nodes: readonly NodeTime[]): Promise<void> {
  const { printer } = context;
  const known = (await context.cluster()).layout.knownNodes();
  const answers = nodes.flatMap(({ node, time }) => (time ? [{ node, ...time }] : []));
  const rows = answers.map(({ node, state, at, machineAheadMs: ms }) => [
    node,
    state,
    timeText(at),
    ms === 0 ? "-" : `${durationText(Math.abs(ms) / 1000)} ${ms > 0 ? "ahead" : "behind"}`,
  ]);
  await printer.one({ nodes: answers }, tableText(["NODE", "STATE", "TIME", "OWN CLOCK"], rows));
  const failures = nodes.flatMap(({ node, error }) =>
    error
      ? new QuorumError({ code: error.code, message: `${nodeName(known, node)}: ${error.message}`, cause: error })
      : [],
  );
  for (const error of failures) printer.problem(error);
  const [first] = failures;
  if (first) throw new Reported(first, answers.length > 0 ? partialSuccess : undefined);
}

export const time = group({
  name: "time",
  describe: "The time that the cluster's machines agree on",
  commands: [status, accept],
});
