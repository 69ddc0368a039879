import { basename } from "node:path";
import { type CopyJudgement, QuorumError } from "@quorumfs/core";
import { statOf } from "../adapters/find-local.js";
import { localFileOf } from "../adapters/local-tree.js";
import type { Context } from "../context.js";
import { notWhole } from "../transfer/judgement.js";
import { directoryOf, isLocalPath, splitRemote } from "../transfer/remote-files.js";
import { fileNamed } from "../transfer/search-remote.js";
import type { Pair } from "./pairs.js";
import { isMarkerOfDirectory, localTreeFile, remoteTreeFile, requireFiles } from "./side.js";
import { type AttributePart, cannotCompare, differingParts } from "./same-attributes.js";
import { areIdentical } from "./same-content.js";
import type { Side, TreeFile } from "./tree.js";

export interface Comparison {
  readonly status: "only-source" | "only-target" | "different" | "same";
  /** Relative to the two directories. */
  readonly path: string;
  readonly sourceSize?: number;
  readonly targetSize?: number;
  /** Present if the content is the same, and only these differ. */
  readonly parts?: readonly AttributePart[];
}

/** @returns undefined for entries that `sync` skips too: sockets, and markers of directories that exist */
export async function compare(
  context: Context,
  { judgement, ...sides }: { readonly source: Side; readonly target: Side; readonly judgement: CopyJudgement },
  pair: Pair,
): Promise<Comparison | undefined> {
  switch (pair.kind) {
    case "special":
      context.printer.note(`quorumfs: ${pair.problem.message}; skipped`);
      return undefined;
    case "problem":
    case "blocked":
      throw pair.problem;
    case "extra":
      if (await isMarkerOfDirectory(sides.source, pair.target)) return undefined;
      return { status: "only-target", path: pair.target.relative, targetSize: pair.target.size };
    case "pair": {
      const { source, target } = pair;
      const sourceFields = { path: source.relative, sourceSize: source.size };
      if (!target)
        return (await isMarkerOfDirectory(sides.target, source))
          ? undefined
          : { status: "only-source", ...sourceFields };
      const fields = { ...sourceFields, targetSize: target.size };
      if (!(await areIdentical(context, source, target))) return { status: "different", ...fields };
      const parts = differingParts(source, target).filter((part) => judgement.verdictOn(part) !== "allowed");
      if (parts.length > 0) return { status: "different", ...fields, parts };
      if (cannotCompare(source, target)) {
        const message = "its tags or its ACL were not compared; this key needs s3:GetObjectTagging and s3:GetObjectAcl";
        if (judgement.lose({ part: "tags", subject: source.relative, message }) !== "allowed") throw notWhole();
      }
      return { status: "same", ...fields };
    }
  }
}

/** @returns undefined if the operand names a directory @throws QuorumError `not_found` if it names nothing */
export async function singleFile(context: Context, operand: string): Promise<TreeFile | undefined> {
  const relative = basename(operand);
  if (isLocalPath(operand)) {
    const stats = await statOf(operand);
    if (!stats) throw new QuorumError({ code: "not_found", message: `${operand} does not exist` });
    return stats.isFile() ? localTreeFile(localFileOf(operand, relative, stats)) : undefined;
  }
  const { bucket, rest } = splitRemote(operand);
  const prefix = directoryOf(rest);
  const file = rest === prefix ? undefined : await fileNamed(context, bucket, rest);
  if (!file && rest !== "") await requireFiles(context, { kind: "remote", bucket, prefix });
  return file && remoteTreeFile(file, relative);
}
