import {
  type Conflict,
  type FileLoss,
  type NodeInfo,
  type OperationOptions,
  type QuorumFs,
  type RecoveryPlan,
  type RecoveryRisk,
} from "@quorumfs/client";
import { formatBytes, nameNodes, refused, waitAdvice, waitText } from "@quorumfs/core";
import { command, group } from "../command.js";
import { confirm } from "../confirm.js";
import { operationOptions } from "../context.js";
import { applyFlags } from "../layout/apply-change.js";
import { roleChanges } from "../layout/node-names.js";
import { printable, timeText } from "../output/wording.js";

const { yes } = applyFlags;

const start = command({
  names: ["start"],
  operands: "[id..]",
  shape: "[ID...]",
  describe: "Give up DataNodes permanently, and serve the files that the others have",
  details:
    "Name every DataNode or machine that is gone, unless it is already declared lost. All others must be up. Shows what is at\n" +
    "risk, and asks for confirmation. If the nodes can be started again, do that instead: then nothing is lost.",
  options: { plan: { type: "boolean", default: false, describe: "Only show what is at risk" }, yes },
  examples: [
    ["$0 recover start 1 2 --plan", "Show what would be lost without nodes 1 and 2"],
    ["$0 recover start n1 n2", "Continue without the machines n1 and n2"],
  ],
  async run({ operands, values }, context) {
    const { printer } = context;
    const cluster = await context.cluster();
    const options = operationOptions(context);
    const nodes = await cluster.nodes(options);
    const lostIds = roleChanges(operands, "lost", nodes).map(({ node }) => node);
    const plan = await cluster.recovery.plan(lostIds, options);
    await refuseWaiting(
      cluster,
      nodes.filter(({ id }) => lostIds.includes(id)),
      options,
    );
    const lostNames = nameNodes(nodes, ...plan.lostNodes);
    const codedBuckets = (await cluster.buckets.list(options)).filter(({ store }) => store).map(({ name }) => name);
    if (values.plan || printer.format === "table") await printer.one({ plan }, planText(plan, lostNames, codedBuckets));
    if (values.plan) return;
    if (!values.yes) await confirm(context, `Give up ${lostNames} for ever?`);
    const change = await cluster.recovery.start(plan, options);
    await printer.one(
      { plan, change },
      "\nThe surviving files are served again. To see what is lost, run: quorumfs recover report",
    );
  },
});

/** The leader has asked these nodes too, but it may be cut off from them. */
async function refuseWaiting(cluster: QuorumFs, nodes: readonly NodeInfo[], options: OperationOptions): Promise<void> {
  for (const { node, process } of await cluster.checkup.processes({ ...options, timeoutMs: 2000 })) {
    const awaited = process?.awaited;
    if (awaited === undefined || !nodes.some(({ id }) => id === node)) continue;
    throw refused(`${nameNodes(nodes, node)} runs, but ${waitText({ awaited })}; ${waitAdvice(node, {})}`);
  }
}

const report = command({
  names: ["report"],
  operands: "",
  shape: "",
  describe: "List the files that are lost or may be old",
  details:
    "unreadable    a part of the content is gone\n" +
    "missing       the record of a file or version is gone, or those of a range of names; it may also have been deleted\n" +
    "old           a newer version was acknowledged, and is gone\n" +
    "possibly old  a newer version, or a delete, may have been acknowledged\n\n" +
    "An unproven file has survived damage intact, but is possibly old, and is not served until recover finish.\n" +
    "A file drops out of the report when it is written again.",
  options: {
    certain: {
      type: "boolean",
      default: false,
      describe: "Do not list the files that are possibly old but served; only count them",
    },
  },
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 recover report --certain", "What is known to be lost"],
    ["$0 recover report -o json > losses.json", "Keep the whole report"],
  ],
  async run({ values: { certain } }, context) {
    const { recovery } = await context.cluster();
    const options = operationOptions(context);
    const atRisk = await recovery.status(options);
    const totals = { unreadable: 0, missing: 0, old: 0, possibly_old: 0 };
    const rows = context.printer.rows<FileLoss>({ line: lossText, under: "files" });
    let unproven = 0;
    for await (const loss of recovery.report(options)) {
      totals[loss.kind] += 1;
      if (loss.isUnproven) unproven += 1;
      if (!certain || loss.kind !== "possibly_old" || loss.isUnproven) await rows.add(loss);
    }
    const counts = Object.entries(totals).map(([kind, count]) => `${count} ${kindText(kind)}`);
    const footer = atRisk
      ? untraceableLossText(atRisk)
      : adviceText({ lost: totals.missing + totals.unreadable, unproven });
    await rows.end({ value: { totals, atRisk }, text: `${counts.join(", ")}\n${footer}` });
  },
});

const finish = command({
  names: ["finish"],
  operands: "",
  shape: "",
  describe: "Accept the losses, and end the recovery",
  details:
    "Save the report first: from now on it lists only unreadable files. The remains of lost files are deleted.\n" +
    "A lost file that has older versions gets the newest of them, and is named. The files that the report calls unproven come back\n" +
    "with their attributes and locks, although they may have been replaced or deleted.",
  options: {
    "drop-unproven": { type: "boolean", default: false, describe: "Give up the unproven files too" },
    yes,
  },
  examples: [["$0 recover finish", "After reading the report"]],
  async run({ values }, context) {
    const cluster = await context.cluster();
    const { recovery } = cluster;
    const options = operationOptions(context);
    const hasLostRecords = (await cluster.nodes(options)).some(({ load }) => load?.damage.lost);
    if (!hasLostRecords && !(await recovery.status(options)))
      return context.printer.one({ finished: false }, "No recovery is unfinished.");
    const { "drop-unproven": dropUnproven } = values;
    const unprovenText = hasLostRecords ? `${dropUnproven ? "delete" : "bring back"} any unproven ones, ` : "";
    if (!values.yes)
      await confirm(context, `Forget which files may be old, ${unprovenText}and delete the remains of lost files?`);
    const rows = context.printer.rows<FileLoss>({
      line: ({ name }) => `${printable(name)} comes back with an older version; it may have been deleted`,
      under: "files",
    });
    await recovery.finish({ ...options, dropUnproven, onOlderVersion: (file) => rows.add(file) });
    await rows.end({ value: { finished: true }, text: "The recovery is finished." });
  },
});

const conflicts = command({
  names: ["conflicts"],
  operands: "",
  shape: "",
  describe: "List the versions that lost because a DataNode voted with an old store",
  options: {},
  stopsWhenOutputCloses: true,
  examples: [["$0 recover conflicts", "After the event node.forked"]],
  async run(_input, context) {
    const { recovery } = await context.cluster();
    const rows = context.printer.rows<Conflict>({ line: conflictText, under: "conflicts" });
    let total = 0;
    for await (const conflict of recovery.conflicts.list(operationOptions(context))) {
      total += 1;
      await rows.add(conflict);
    }
    const text = total === 0 ? "There are no conflicts." : "To get a version, run: quorumfs recover cat NAME ID";
    await rows.end({ value: { total }, text });
  },
});

const cat = command({
  names: ["cat"],
  operands: "<name> <id>",
  shape: "NAME ID",
  describe: "Print the content of a version that `recover conflicts` lists",
  options: {
    encrypted: { type: "boolean", default: false, describe: "Print an encrypted object as put --salvaged takes it" },
  },
  stopsWhenOutputCloses: true,
  examples: [["$0 recover cat files/log 9f86d081884c7d65 > log.lost", "Save the version that lost"]],
  async run({ operands: [name = "", id = ""], values }, context) {
    const { recovery } = await context.cluster();
    const options = { ...operationOptions(context), ciphertext: values.encrypted };
    for await (const bytes of recovery.conflicts.read({ name, id }, options)) {
      await context.terminal.write(bytes);
    }
  },
});

const drop = command({
  names: ["drop"],
  operands: "<name> <id>",
  shape: "NAME ID",
  describe: "Delete a version that `recover conflicts` lists",
  options: { yes },
  examples: [["$0 recover drop files/log 9f86d081884c7d65", "After merging it into the file"]],
  async run({ operands: [name = "", id = ""], values }, context) {
    const { recovery } = await context.cluster();
    if (!values.yes) await confirm(context, `Delete the kept version of ${printable(name)}?`);
    await recovery.conflicts.drop({ name, id }, operationOptions(context));
    await context.printer.one({ name, id }, "No DataNode keeps this version now.");
  },
});

function conflictText({ name, id, version, size, modifiedAt }: Conflict): string {
  return `${printable(name)}  ${id}  (version ${version}, ${formatBytes(size)}, written ${timeText(modifiedAt)})`;
}

/** @param codedBuckets the names of the buckets that have a store, and so may hold erasure-coded files */
function planText(plan: RecoveryPlan, lostNames: string, codedBuckets: readonly string[]): string {
  const { partitions, partitionsWithoutQuorum, partitionsWithoutSurvivor, replicas } = plan;
  const risks = sharesAtRisk(plan);
  return [
    `${partitionsWithoutQuorum} of ${partitions} partitions have no quorum without ${lostNames}.`,
    partitionsWithoutSurvivor === 0
      ? "Each of them has a surviving copy."
      : `${partitionsWithoutSurvivor} of them have no surviving copy, and start empty. Large files with a part in one of them are unreadable.`,
    ...(risks.length === 0
      ? ["Every acknowledged write has a surviving record."]
      : ["Writes that only the lost nodes had stored are gone. That can affect:", ...risks]),
    ...codedBuckets.map((name) => `Erasure-coded files in ${name} are unreadable if too few of their shards are left.`),
    `Afterwards, each file has ${replicas === 1 ? "1 copy" : `${replicas} copies`}.`,
  ].join("\n");
}

function adviceText({ lost, unproven }: { readonly lost: number; readonly unproven: number }): string {
  if (unproven > 0)
    return "Make a backup. Then bring back the unproven files, and give up the missing ones, with: quorumfs recover finish";
  return lost > 0
    ? "Restore these files from a backup, or give up those whose records are lost with: quorumfs recover finish"
    : "No recovery is unfinished, so only unreadable files were looked for.";
}

function untraceableLossText(risk: RecoveryRisk): string {
  const risks = sharesAtRisk(risk);
  if (risks.length === 0) return "No file can be gone without a trace.";
  return ["Files that only the lost nodes had stored can be gone without a trace. That can affect:", ...risks].join(
    "\n",
  );
}

function sharesAtRisk({ buckets, partitions: partitionsTotal }: RecoveryRisk): readonly string[] {
  return buckets
    .filter(({ partitions }) => partitions > 0)
    .map(
      ({ name, partitions }) =>
        `  ${name}: ${partitions === partitionsTotal ? "any path" : `${Math.ceil((100 * partitions) / partitionsTotal)} % of all paths`}`,
    );
}

function lossText(loss: FileLoss): string {
  const { kind, name, versionId, size, modifiedAt, lostBytes, range, isUnproven, hasOlderVersion } = loss;
  const end = range?.to === undefined ? "the end of the bucket" : printable(range.to);
  const subject = range ? `any file from ${printable(name)} to ${end}` : printable(name);
  const facts = [
    ...(isUnproven ? ["unproven"] : []),
    ...(hasOlderVersion ? ["has an older version, which recover finish brings back"] : []),
    ...(versionId === undefined ? [] : [`version ${versionId}`]),
    ...(lostBytes === undefined ? [] : [`${formatBytes(lostBytes)} of ${formatBytes(size ?? 0)} lost`]),
    ...(modifiedAt === undefined ? [] : [`written ${timeText(modifiedAt)}`]),
  ];
  return `${kindText(kind).padEnd(12)}  ${subject}${facts.length === 0 ? "" : `  (${facts.join(", ")})`}`;
}

function kindText(kind: string): string {
  return kind.replace("_", " ");
}

export const recover = group({
  name: "recover",
  describe: "Continue after losing more DataNodes than the quorums allow, or records of the only copy",
  commands: [start, report, finish, conflicts, cat, drop],
});
