import { command, group } from "../command.js";
import { operationOptions } from "../context.js";
import { applyChange, applyFlags, followToEnd, showPlan } from "../layout/apply-change.js";
import { changeFlags, changesOf } from "../layout/change-flags.js";
import { changeText, historyText, layoutText, movesText } from "../layout/layout-text.js";

const show = command({
  names: ["show"],
  operands: "",
  shape: "",
  describe: "Show how much each DataNode holds, and the change in progress",
  details:
    "Files are spread over 1,024 partitions, and N DataNodes hold each. PREFERRED counts those that a node coordinates\n" +
    "while it is up. SHARE is how many it should hold for its capacity, and OFF BY is how far it is from that.",
  options: {
    follow: {
      alias: "f",
      type: "boolean",
      default: false,
      describe: "Follow the change until it ends; with -o json, a second document says how it ended",
    },
  },
  examples: [
    ["$0 layout show", "How much each DataNode holds"],
    ["$0 layout show --follow", "Follow a change that was applied elsewhere"],
  ],
  async run({ values: { follow } }, context) {
    const cluster = await context.cluster();
    const layout = await cluster.layout.show(operationOptions(context));
    const nodes = await cluster.nodes(operationOptions(context));
    const shares = layout.shares.map((share) => {
      const { zone, state, role, load } = nodes.find(({ id }) => id === share.node) ?? {};
      return { ...share, zone, state, role, records: load?.records, chunkBytes: load?.chunkBytes };
    });
    await context.printer.one({ ...layout, shares }, layoutText(layout, nodes));
    if (follow && layout.change) await followToEnd(context, layout.change);
  },
});

const plan = command({
  names: ["plan"],
  operands: "",
  shape: "[FLAGS]",
  describe: "Show what a layout change would move, without changing anything",
  details: "Without flags, plans to give new DataNodes their share and to even out the rest.",
  options: {
    ...changeFlags,
    moves: { type: "boolean", default: false, describe: "Also list each partition that would move" },
  },
  examples: [
    ["$0 layout plan", "What a new DataNode would get"],
    ["$0 layout plan --drain 3", "What emptying node 3 would move"],
    ["$0 layout plan --remove 2 --remove 3", "Removing two at once moves less than one after the other"],
    ["$0 layout plan --replace 2:4 -o json", "In a script"],
  ],
  async run({ values }, context) {
    const nodes = await (await context.cluster()).nodes(operationOptions(context));
    const layoutPlan = await showPlan(context, changesOf(values, nodes), values.replicas);
    if (values.moves && context.printer.format === "table" && layoutPlan.moves.length > 0) {
      await context.printer.one({}, `\n${movesText(layoutPlan)}`);
    }
  },
});

const apply = command({
  names: ["apply"],
  operands: "",
  shape: "[FLAGS]",
  describe: "Change the layout while clients read and write, and follow the change until it ends",
  details:
    "Shows the plan, asks for confirmation, and moves the partitions. The change runs by itself: Ctrl-C only stops following\n" +
    "it, and the same command without flags follows it again. Exit code 9: it was stopped, or a later change reversed it.",
  options: { ...changeFlags, ...applyFlags },
  examples: [
    ["$0 layout apply", "Give new DataNodes their share, or follow the change in progress"],
    ["$0 layout apply --drain 3", "Empty node 3"],
    ["$0 layout apply --replicas 3", "Keep three copies of every file, after two machines have joined the first"],
    ["$0 layout apply --yes -o json", "In a script"],
  ],
  async run({ values }, context) {
    const { replicas, yes, detach } = values;
    const cluster = await context.cluster();
    const changes = changesOf(values, await cluster.nodes(operationOptions(context)));
    const { change } = await cluster.layout.show(operationOptions(context));
    // Without flags, a change that is already moving is followed instead of starting another.
    const isNew = changes.length > 0 || replicas !== undefined;
    if (isNew || change?.state !== "moving") return applyChange(context, { changes, replicas, yes, detach });
    context.printer.note("quorumfs: this change is already in progress");
    if (detach || context.printer.format === "table") await context.printer.one({ change }, changeText(change));
    if (!detach) await followToEnd(context, change);
  },
});

const stop = command({
  names: ["stop"],
  operands: "",
  shape: "",
  describe: "Stop the change in progress once the partitions that are moving now have moved",
  details:
    "Partitions that have moved stay where they are, and quorumfs layout apply moves the rest. A partition whose move\n" +
    "waits for a node that is down stays on its old nodes.",
  options: {},
  examples: [["$0 layout stop", "Free the disks for now"]],
  async run(_input, context) {
    const cluster = await context.cluster();
    const change = await cluster.layout.stop(operationOptions(context));
    await context.printer.one({ change }, changeText(change));
  },
});

const history = command({
  names: ["history"],
  operands: "",
  shape: "",
  describe: "List layout changes, newest first",
  options: {},
  examples: [["$0 layout history", "What was changed and when, and how long it took"]],
  async run(_input, context) {
    const cluster = await context.cluster();
    const changes = await cluster.layout.history(operationOptions(context));
    if (context.printer.format === "table") return context.printer.one({}, historyText(changes));
    const rows = context.printer.rows<(typeof changes)[number]>({ line: () => "" });
    for (const change of changes) await rows.add(change);
    await rows.end();
  },
});

export const layout = group({
  name: "layout",
  describe: "Show and change which DataNodes hold which files",
  commands: [show, plan, apply, stop, history],
});
