import type { ProtectionPlan } from "@quorumfs/client";
import { countText, invalidArgument, QuorumError } from "@quorumfs/core";
import { describeProtection, roomText } from "@quorumfs/diagnostics";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { applyFlags, followToEnd } from "../layout/apply-change.js";
import { changeText } from "../layout/layout-text.js";

const count = { type: "number", requiresArg: true } as const;
const bucketsShownMax = 10;

export const protect = command({
  names: ["protect"],
  operands: "",
  shape: "[FLAGS]",
  describe: "Choose which failures the cluster survives, and set N and the default scheme for that",
  details:
    "Each kind of failure counts on its own; for one that you leave out, the cluster keeps what it survives now. The\n" +
    "command shows the cost and asks first. Buckets that have the default scheme, or none, are converted; others keep theirs.",
  options: {
    machines: { ...count, describe: "Survive losing any this many machines" },
    zones: { ...count, describe: "Survive losing any this many zones, such as racks" },
    disks: { ...count, describe: "Survive losing any this many disks, as on a single machine" },
    store: {
      type: "string",
      requiresArg: true,
      describe: "The default scheme, such as 10+2, or copies for N copies; default: the cluster chooses",
    },
    plan: { type: "boolean", default: false, describe: "Only show what would change" },
    ...applyFlags,
  },
  examples: [
    ["$0 protect --machines 2 --zones 1", "Survive any two machines, or one rack"],
    ["$0 protect --plan", "The scheme that suits the cluster after it has grown or shrunk"],
    ["$0 protect --machines 2 --yes -o json", "In a script"],
  ],
  async run({ values }, context) {
    const { printer } = context;
    const { layout } = await context.cluster();
    const goal = { disks: values.disks, machines: values.machines, zones: values.zones, scheme: values.store };
    const plan = await layout.planProtection(goal, operationOptions(context));
    if (values.plan || changesNothing(plan)) return printer.one({ plan }, planText(plan));
    if (printer.format === "table") await printer.one({}, planText(plan));
    if (!values.yes) await confirm(context);
    const scheme = plan.after.scheme === "default" ? "copies" : plan.after.scheme;
    const { baseLayout } = plan.layout;
    const change = await layout.protect({ ...goal, scheme }, { ...operationOptions(context), baseLayout });
    if (change && !values.detach) await followToEnd(context, change);
    else await printer.one({ plan, change }, change ? changeText(change) : "done");
    if (plan.buckets.length > 0) printer.note("files are converted in the background; see quorumfs wait --in-sync");
  },
});

function changesNothing({ before, after, layout, buckets }: ProtectionPlan): boolean {
  const isSame = before.scheme === after.scheme && before.replicas === after.replicas;
  return isSame && buckets.length === 0 && layout.moves.length === 0 && !layout.shardMoves;
}

function planText(plan: ProtectionPlan): string {
  const { before, after, layout, buckets } = plan;
  const row = (label: string, one: typeof before) =>
    `${label.padEnd(6)} N = ${one.replicas}, ${describeProtection(one)}; ${roomText(one)}`;
  const names = [...buckets.slice(0, bucketsShownMax), ...(buckets.length > bucketsShownMax ? ["…"] : [])];
  const steps = [
    row("after", after),
    after.scheme !== "default" && `files below 256 KiB take ${after.replicas} copies`,
    layout.moves.length > 0 && `moves ${countText(layout.moves.length, "partition")}`,
    buckets.length > 0 && `converts ${countText(buckets.length, "bucket")}: ${names.join(", ")}`,
    (["disks", "machines", "zones"] as const).some((kind) => after.survives[kind] < before.survives[kind]) &&
      "warning: the cluster will survive fewer failures than it does now",
  ];
  return [
    row("now", before),
    ...(changesNothing(plan) ? ["nothing has to change"] : steps.filter(Boolean)),
    ...[...plan.warnings, ...layout.warnings].map((warning) => `warning: ${warning}`),
  ].join("\n");
}

async function confirm({ printer, terminal }: Context): Promise<void> {
  const answer = printer.format === "table" ? await terminal.confirm("Apply this?") : undefined;
  if (answer === undefined) throw invalidArgument("cannot ask for confirmation; check with --plan, then add --yes");
  if (!answer) throw new QuorumError({ code: "cancelled", message: "nothing was changed" });
}
