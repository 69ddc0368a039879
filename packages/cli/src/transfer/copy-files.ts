/** The implementation of `cp` and `mv`. */
import type { FileInfo, VoteInfo } from "@quorumfs/client";
import {
  formatBytes,
  MoveBudget,
  parseFileName,
  plaintextSizeOf,
  QuorumError,
  withPlaintextSize,
} from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";
import type { Input } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { absentOption, conditionOptions, conditionsOf, requireOneFile } from "../options/condition-options.js";
import { explainOption } from "../options/shared-options.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { fileBlock, printable } from "../output/wording.js";
import { planCopies } from "./copy-plan.js";
import { copyRemote } from "./copy-remote.js";
import { checkTarget, dryRunOption, requireBucket } from "./dry-run.js";
import { forEachFile } from "./for-each-file.js";
import { copyLossOptions, judgementOf } from "./judgement.js";
import { moveRemote, requireObjectLock } from "./move-remote.js";
import { splitRemote } from "./remote-files.js";

export const copyOptions = {
  recursive: { alias: "r", type: "boolean", default: false, describe: "Take everything under the path" },
  ...filterOptions,
  ...dryRunOption,
  ...absentOption,
  "if-version": conditionOptions["if-version"],
  "if-match": conditionOptions["if-match"],
  ...explainOption,
  ...copyLossOptions,
  literal: {
    type: "boolean",
    default: false,
    describe: "Take names literally: no patterns, and a slash at the end of the target is part of its name",
  },
} satisfies Settings;

type Verb = "copy" | "move";
type Row = { readonly from: string } & (
  | (FileInfo & VoteInfo)
  | { readonly name: string; readonly size: number; readonly replaces: number | undefined; readonly dryRun: true }
);

export async function copyFiles(
  baseContext: Context,
  { operands, values }: Input<typeof copyOptions>,
  verb: Verb,
): Promise<void> {
  const { recursive, literal, explain, "dry-run": isDryRun } = values;
  const context = { ...baseContext, explain };
  const conditions = conditionsOf(values);
  const judgement = judgementOf(context, values);
  const filter = await filterOf(context, values);
  const { isMany, copies } = planCopies(context, operands, { recursive, literal, filter });
  requireOneFile({ conditions, isMany });
  if (isDryRun) await requireBucket(context, splitRemote(operands.at(-1) ?? "").bucket);
  const options = { ...conditions, ifAbsent: values["if-absent"] };
  const rows = context.printer.rows<Row>({ line: (row) => lineOf(row, verb, isMany) });
  const budget = new MoveBudget(async (options) => (await context.cluster()).status(options));
  try {
    await forEachFile(context, copies, {
      bytesOf: (copy) => (copy instanceof QuorumError ? 0 : copy.size),
      // Content rarely passes through this process, and the SDK then bounds its memory. So every file counts as small.
      sizeOf: () => 0,
      act: async (copy, meter) => {
        if (copy instanceof QuorumError) throw copy;
        const { from, to } = copy;
        parseFileName(to);
        if (isDryRun) {
          const stat = async () => (await (await context.cluster()).stat(from, operationOptions(context))).file;
          const size = copy.size ?? plaintextSizeOf(await stat());
          if (verb === "move") await requireObjectLock(context, await stat(), { to, judgement });
          const existing = await checkTarget(context, to, options);
          return rows.add({ from, name: to, size, replaces: existing?.version, dryRun: true });
        }
        const remoteCopy = { from, to, meter, options, judgement };
        const { file, ...vote } = await (verb === "move"
          ? moveRemote(context, remoteCopy, budget)
          : copyRemote(context, remoteCopy));
        context.printer.trace(vote.trace);
        await rows.add({ ...withPlaintextSize(file), ...vote, from });
      },
    });
  } finally {
    await rows.end();
  }
}

function lineOf(row: Row, verb: Verb, isMany: boolean): string {
  const line = `${printable(row.from)} -> ${printable(row.name)}  ${formatBytes(row.size)}`;
  if ("dryRun" in row)
    return `would ${verb}  ${line}${row.replaces === undefined ? "" : `  replaces version ${row.replaces}`}`;
  return isMany || verb === "move" ? `${line}  version ${row.version}` : fileBlock(row);
}
