import type { QuarantineInfo } from "@quorumfs/client";
import { formatBytes } from "@quorumfs/core";
import { quarantineText } from "@quorumfs/diagnostics";
import { command, group } from "../command.js";
import { confirm } from "../confirm.js";
import { applyFlags } from "../layout/apply-change.js";
import { type KnownNodes, nodeName } from "../output/node-name.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { nodeOption, nodesOf } from "./scrub.js";

interface Emptied {
  readonly node: number;
  readonly before: QuarantineInfo;
  readonly after: QuarantineInfo;
}

const empty = command({
  names: ["empty"],
  operands: "",
  shape: "",
  describe: "Delete what DataNodes have set aside, unless a file needs it",
  details:
    "Old stores, and chunks that cannot be checked against a file, are deleted only while the cluster is in sync.",
  options: { ...nodeOption, yes: applyFlags.yes },
  examples: [["$0 quarantine empty --node 4", "After checking that no file is missing"]],
  async run({ values }, context) {
    const { printer } = context;
    const options = { signal: context.signal, ...nodesOf(values.node) };
    const cluster = await context.cluster();
    if (!values.yes) await confirm(context, "Delete what has been set aside, for ever?");
    const results = await cluster.quarantine.empty(options);
    const rows = printer.rows<Emptied>({ line: (result) => emptiedText(result, cluster.layout.knownNodes()) });
    for (const result of results) if (!result.error) await rows.add(result);
    await rows.end();
    const failures = results.flatMap(({ error }) => error ?? []);
    for (const error of failures) printer.problem(error);
    const [first] = failures;
    if (first) throw new Reported(first, failures.length < results.length ? partialSuccess : undefined);
  },
});

function emptiedText({ node, before, after }: Emptied, known: KnownNodes): string {
  const removed = `${nodeName(known, node)}: ${formatBytes(Math.max(0, before.bytes - after.bytes))} removed`;
  if (after.chunks + after.stores === 0) return removed;
  return `${removed}; kept ${quarantineText(after)}, because a file needs it or the cluster is not in sync`;
}

export const quarantine = group({
  name: "quarantine",
  describe: "Manage what DataNodes cannot account for, and have set aside",
  commands: [empty],
});
