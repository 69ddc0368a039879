import type { SuperNodeInfo } from "@quorumfs/client";
import { parseDuration } from "@quorumfs/core";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { tableText } from "../output/table.js";
import { timeText } from "../output/wording.js";

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List the SuperNodes and show which one leads",
  options: {},
  examples: [["$0 supernode list -o json", "The address, role and state of each"]],
  run: (_input, context) => printSuperNodes(context),
});

const add = command({
  names: ["add"],
  operands: "<address>",
  shape: "HOST:PORT",
  describe: "Give a spare SuperNode a vote",
  details: "Start it with quorumfs-supernode --join HOST:PORT --spare. Without --spare, it adds itself.",
  options: {},
  examples: [["$0 supernode add s4:7000", "Let the spare on s4 vote"]],
  async run({ operands: [address = ""] }, context) {
    const cluster = await context.cluster();
    await cluster.superNodes.add(address, operationOptions(context));
    await printSuperNodes(context);
  },
});

const replace = command({
  names: ["replace"],
  operands: "<old> <new>",
  shape: "OLD NEW",
  describe: "Remove one SuperNode and give another its vote, in one step",
  details: "First start the new one with quorumfs-supernode --join HOST:PORT --spare.",
  options: {},
  examples: [["$0 supernode replace s2:7000 s4:7000", "s4 takes the place of s2, which may be dead"]],
  async run({ operands: [old = "", by = ""] }, context) {
    const cluster = await context.cluster();
    await cluster.superNodes.replace({ old, by }, operationOptions(context));
    await printSuperNodes(context);
  },
});

const remove = command({
  names: ["remove", "rm"],
  operands: "<address>",
  shape: "HOST:PORT",
  describe: "Remove a SuperNode from the cluster",
  details: "It exits if it is running. The command refuses to leave the others without a working majority.",
  options: {},
  examples: [["$0 supernode remove s5:7000", "Works for the leader, too"]],
  async run({ operands: [address = ""] }, context) {
    const cluster = await context.cluster();
    await cluster.superNodes.remove(address, operationOptions(context));
    await printSuperNodes(context);
  },
});

const reseed = command({
  names: ["reseed"],
  operands: "",
  shape: "",
  describe: "Bring a restored SuperNode's store up to date from the DataNodes",
  details: "Start all DataNodes first. Everything keeps running, and a store that is up to date is left as it is.",
  options: {
    "reseed-from": {
      type: "string",
      describe: "HOST:PORT,... of DataNodes that the SuperNode cannot find",
      requiresArg: true,
    },
    "reseed-lost": {
      type: "string",
      describe: "ID,... of DataNodes that are gone for good, which are declared lost",
      requiresArg: true,
    },
  },
  examples: [["$0 supernode reseed", "After status has said that the store is out of date"]],
  async run({ values }, context) {
    const from = values["reseed-from"]?.split(",") ?? [];
    const lost = values["reseed-lost"]?.split(",").map(Number) ?? [];
    const result = await (await context.cluster()).superNodes.reseed({ ...operationOptions(context), from, lost });
    const outcome = result.rebuilt ? "was rebuilt from what the DataNodes know" : "is up to date";
    const lines = [`The SuperNode's store ${outcome}.`, ...result.warnings.map((warning) => `warning: ${warning}`)];
    await context.printer.one(result, lines.join("\n"));
  },
});

const token = command({
  names: ["token"],
  operands: "",
  shape: "",
  describe: "Create a token with which SuperNodes join a cluster with TLS",
  details: "Anybody who has the token can get the key that signs the cluster's certificates. Keep it secret.",
  options: {
    valid: { type: "string", default: "15m", describe: "How long it can be used, at most 7d", requiresArg: true },
  },
  examples: [["$0 supernode token", "Then start the SuperNode with --join"]],
  async run({ values }, context) {
    const { superNodes } = await context.cluster();
    const options = operationOptions(context);
    const joinToken = await superNodes.createJoinToken({ ...options, validMs: parseDuration(values.valid) });
    const leader = (await superNodes.list(options)).find((superNode) => superNode.leader);
    const join = `${joinToken.token}@${leader?.address}`;
    await context.printer.one({ join, expiresAt: joinToken.expiresAt }, join);
    context.printer.note(`Start the SuperNode with --join and this text before ${timeText(joinToken.expiresAt)}.`);
  },
});

async function printSuperNodes(context: Context): Promise<void> {
  const { printer } = context;
  const superNodes = await (await context.cluster()).superNodes.list(operationOptions(context));
  if (printer.format === "table") {
    const cells = superNodes.map(({ address, leader, role, state }) => [address, leader ? "leader" : role, state]);
    await printer.one({}, tableText(["ADDRESS", "ROLE", "STATE"], cells));
    printer.note(toleranceText(superNodes));
    return;
  }
  const rows = printer.rows<SuperNodeInfo>({ line: () => "" });
  for (const superNode of superNodes) await rows.add(superNode);
  await rows.end();
}

function toleranceText(superNodes: readonly SuperNodeInfo[]): string {
  const voters = superNodes.filter(({ role }) => role === "voter");
  if (voters.length < 3) return "It takes three voting SuperNodes to survive the loss of one.";
  const upCount = voters.filter(({ state }) => state === "up").length;
  const failuresTolerated = upCount - Math.floor(voters.length / 2) - 1;
  return `${upCount} of ${voters.length} voters are up; ${failuresTolerated > 0 ? failuresTolerated : "no more"} may fail.`;
}

export const supernode = group({
  name: "supernode",
  describe: "List, add, replace and remove SuperNodes",
  commands: [list, add, replace, remove, reseed, token],
});
