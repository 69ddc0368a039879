import { byMachine, notFound, refused } from "@quorumfs/core";
import type { NodeChange, NodeInfo } from "@quorumfs/client";
import { command, group } from "../command.js";
import { confirm } from "../confirm.js";
import { type Context, operationOptions } from "../context.js";
import { applyChange, applyFlags, planFlag, showPlan } from "../layout/apply-change.js";
import { idsOf, replacementChanges, roleChanges } from "../layout/node-names.js";
import { nodeName } from "../output/node-name.js";
import { nodeTable } from "../output/node-table.js";
import { mayStop } from "./may-stop.js";

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List DataNodes with their state, load, space and damage, and how far behind they are",
  details:
    "A machine that runs several DataNodes gets one row, unless the cluster uses --disks. JSON has one entry for each DataNode, with its machine.",
  options: {
    "per-process": { type: "boolean", default: false, describe: "Show each DataNode of a machine in its own row" },
  },
  examples: [
    ["$0 node list", "All DataNodes"],
    ["$0 node list -o json | jq '.[] | {id, sync: .load.sync}'", "In a script: which nodes are in sync"],
  ],
  async run({ values }, context) {
    const cluster = await context.cluster();
    const nodes = await cluster.nodes(operationOptions(context));
    if (context.printer.format === "table")
      return context.printer.one({}, nodeTable(nodes, { perProcess: values["per-process"] }));
    const rows = context.printer.rows<NodeInfo>({ line: () => "" });
    for (const node of nodes) await rows.add(node);
    await rows.end();
  },
});

const changeOptions = { ...planFlag, ...applyFlags };

const lostOption = {
  lost: {
    type: "boolean",
    default: false,
    describe: "Confirm that neither the node's process nor its disk will ever come back",
  },
} as const;

const changeHelp =
  "The name or address of a machine, in place of an id, stands for all its DataNodes.\n\n" +
  "Shows what would move, asks for confirmation, and follows the change. Ctrl-C only stops following it: see it again with\n" +
  "quorumfs layout show --follow, or stop the change with quorumfs layout stop.";

const lostHelp =
  "--lost is for a node that is gone for good: the cluster no longer waits for writes that only this node may have, and they\n" +
  "are lost. Never use it for a node that could run again. If the node does come back, it is refused, and can join as a new\n" +
  "node without any files.";

const drain = command({
  names: ["drain"],
  operands: "<id..>",
  shape: "ID...",
  describe: "Move all files off DataNodes, and keep them in the cluster",
  details: changeHelp,
  options: changeOptions,
  examples: [
    ["$0 node drain 3 --plan", "See what would move, and how long it would take"],
    ["$0 node drain 3", "Before maintenance that takes days"],
    ["$0 node drain n1", "Drain all DataNodes of the machine n1"],
    ["$0 node activate 3", "Give it its share again"],
  ],
  run: ({ operands, values }, context) =>
    change(context, { ...values, changesFor: (nodes) => roleChanges(operands, "draining", nodes) }),
});

const activate = command({
  names: ["activate"],
  operands: "<id..>",
  shape: "ID...",
  describe: "Give drained DataNodes their share of the files again",
  details: changeHelp,
  options: changeOptions,
  examples: [["$0 node activate 3", "After the maintenance of node 3"]],
  run: ({ operands, values }, context) =>
    change(context, { ...values, changesFor: (nodes) => roleChanges(operands, "active", nodes) }),
});

const remove = command({
  names: ["remove", "rm"],
  operands: "<id..>",
  shape: "ID...",
  describe: "Move all files off DataNodes, and remove them from the cluster",
  details: `${changeHelp}\n\n${lostHelp}`,
  options: { ...changeOptions, ...lostOption },
  examples: [
    ["$0 node remove 3", "Node 3 hands over its files and leaves"],
    ["$0 node remove 3 --lost", "The disk of node 3 has failed: the other nodes make new copies"],
  ],
  run: ({ operands, values }, context) =>
    change(context, {
      ...values,
      changesFor: (nodes) => roleChanges(operands, values.lost ? "lost" : "leaving", nodes),
    }),
});

const replace = command({
  names: ["replace"],
  operands: "<old> <new>",
  shape: "OLD NEW",
  describe: "Move everything from one DataNode to another, and remove the old one from the cluster",
  details:
    "Start NEW first, with an empty data directory: it joins by itself. Nothing else moves, so this is the quickest way to\n" +
    `replace a failed machine or disk.\n\n${changeHelp}\n\n${lostHelp}`,
  options: { ...changeOptions, ...lostOption },
  examples: [
    ["$0 node replace 2 4", "Node 4 takes the place of node 2, which may be up or down"],
    ["$0 node replace 2 4 --lost", "The same, when node 2 will never come back"],
    ["$0 node replace n1 n4", "Machine n4 takes the place of n1; their numbers of processes may differ"],
  ],
  run: ({ operands: [old = "", replacement = ""], values }, context) =>
    change(context, {
      ...values,
      changesFor: (nodes) => replacementChanges({ old, replacement, role: values.lost ? "lost" : "leaving" }, nodes),
    }),
});

const trust = command({
  names: ["trust"],
  operands: "<id..>",
  shape: "ID...",
  describe: "Let DataNodes serve that wait for others to confirm that their stores are not old copies",
  details:
    "The name or address of a machine, in place of an id, stands for all its DataNodes.\n\n" +
    "Use it if the nodes that they wait for cannot start, and if these were not restored from a copy. A restored node\n" +
    "has forgotten writes, and reads may then return old versions.",
  options: { yes: { type: "boolean", default: false, describe: "Do not ask for confirmation" } },
  examples: [["$0 node trust 1", "Node 1 waits for a machine that stays off"]],
  async run({ operands, values: { yes } }, context) {
    const cluster = await context.cluster();
    const call = operationOptions(context);
    const nodes = await cluster.nodes(call);
    const ids = operands.flatMap((name) => idsOf(name, nodes));
    const answers = await cluster.checkup.processes({ ...call, nodes: ids });
    const waiting = answers.flatMap(({ node, process }) => (process?.awaited ? node : []));
    if (waiting.length === 0) {
      throw refused(`no DataNode named ${operands.join(" or ")} runs and waits for others; see quorumfs status`);
    }
    const names = nodeName(nodes, ...waiting);
    const question = `If ${names} was restored from a copy, reads may return old versions. Let it serve?`;
    if (!yes) await confirm(context, question, { effect: "may serve old versions" });
    for (const id of waiting) await cluster.recovery.trustStore(id, call);
    await context.printer.one({ trusted: waiting }, `${names} no longer waits`);
  },
});

const confirmNodes = command({
  names: ["confirm"],
  operands: "<id..>",
  shape: "ID...",
  describe: "Accept DataNodes as yours that have joined through an access key that was revoked",
  details: "The name of a machine, in place of an id, stands for all its DataNodes.",
  options: {},
  examples: [["$0 node confirm 4", "key revoke or doctor has named node 4, and you know its machine"]],
  async run({ operands }, context) {
    const cluster = await context.cluster();
    const call = operationOptions(context);
    const [nodes, { suspectNodes = [] }] = await Promise.all([cluster.nodes(call), cluster.status(call)]);
    const ids = operands.flatMap((name) => idsOf(name, nodes)).filter((id) => suspectNodes.includes(id));
    if (ids.length === 0) {
      throw refused(`no DataNode named ${operands.join(" or ")} needs a confirmation; see quorumfs doctor`);
    }
    await cluster.keys.confirmNodes(ids, call);
    await context.printer.one({ confirmed: ids }, `${nodeName(nodes, ...ids)} confirmed`);
  },
});

async function change(
  context: Context,
  request: {
    readonly changesFor: (nodes: readonly NodeInfo[]) => readonly NodeChange[];
    readonly plan: boolean;
    readonly yes: boolean;
    readonly detach: boolean;
  },
): Promise<void> {
  const { changesFor, plan, yes, detach } = request;
  const cluster = await context.cluster();
  const nodes = await cluster.nodes(operationOptions(context));
  const changes = changesFor(nodes);
  checkNodes(changes, nodes);
  for (const siblings of byMachine(nodes)) {
    const namedCount = siblings.filter(({ id }) => changes.some(({ node }) => node === id)).length;
    // Warn if only some of a machine's DataNodes are named, except with --disks, where that is the usual case.
    if (namedCount === 0 || namedCount === siblings.length || siblings[0].disk !== undefined) continue;
    context.printer.note(
      `quorumfs: this changes only ${namedCount} of the ${siblings.length} DataNodes of machine ${siblings[0].machine}; ` +
        "name the machine to change all of them",
    );
  }
  for (const { node, role } of changes) {
    if (role !== "leaving" || nodes.find(({ id }) => id === node)?.state !== "down") continue;
    context.printer.note(
      `quorumfs: ${nodeName(nodes, node)} is down; it stays in the cluster until it is back and has handed over what only it may have; ` +
        "if it will never come back, add --lost",
    );
  }
  if (plan) return void (await showPlan(context, changes));
  const lostIds = changes.filter(({ role }) => role === "lost").map(({ node }) => node);
  const caution =
    lostIds.length === 0
      ? {}
      : {
          caution:
            `this confirms that ${nodeName(nodes, ...lostIds)} will never run again: writes that only lost nodes have are lost, and ` +
            "a node that comes back with that id is refused",
        };
  await applyChange(context, { changes, ...caution, yes, detach });
}

/** Reports what the SuperNode would reject, with advice. @throws QuorumError `not_found`, `precondition_failed` */
function checkNodes(changes: readonly NodeChange[], nodes: readonly NodeInfo[]): void {
  const find = (id: number): NodeInfo => {
    const match = nodes.find((node) => node.id === id);
    if (match) return match;
    throw notFound(`there is no DataNode ${id}; the cluster has ${nodes.map((node) => node.id).join(", ")}`);
  };
  for (const { node, role, replacedBy } of changes) {
    const { state } = find(node);
    if (replacedBy !== undefined) find(replacedBy);
    if (role !== "lost" || state === "down") continue;
    throw refused(`${nodeName(nodes, node)} is ${state}, not lost; without --lost it hands over its files itself`);
  }
}

export const node = group({
  name: "node",
  describe: "List DataNodes, ask if they may stop, and drain, remove, replace, trust or confirm them",
  commands: [list, mayStop, drain, activate, remove, replace, trust, confirmNodes],
});
