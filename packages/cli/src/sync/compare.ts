import { basename } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { statOf } from "../adapters/find-local.js";
import { localFileOf } from "../adapters/local-tree.js";
import type { Context } from "../context.js";
import { directoryOf, isLocalPath, splitRemote } from "../transfer/remote-files.js";
import { fileNamed } from "../transfer/search-remote.js";
import type { Pair } from "./pairs.js";
import { isMarkerOfDirectory, remoteTreeFile, requireFiles } from "./place.js";
import { areIdentical } from "./same-content.js";
import type { Place, TreeFile } from "./tree.js";

export interface Comparison {
  readonly status: "only-source" | "only-target" | "different" | "same";
  /** Relative to the two directories. */
  readonly path: string;
  readonly sourceSize?: number;
  readonly targetSize?: number;
}

/** @returns undefined for entries that `sync` skips too: sockets, and markers of directories that exist */
export async function compare(
  context: Context,
  places: { readonly source: Place; readonly target: Place },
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
      if (await isMarkerOfDirectory(places.source, pair.target)) return undefined;
      return { status: "only-target", path: pair.target.relative, targetSize: pair.target.size };
    case "pair": {
      const { source, target } = pair;
      const sourceFields = { path: source.relative, sourceSize: source.size };
      if (!target)
        return (await isMarkerOfDirectory(places.target, source))
          ? undefined
          : { status: "only-source", ...sourceFields };
      return {
        status: (await areIdentical(context, source, target)) ? "same" : "different",
        ...sourceFields,
        targetSize: target.size,
      };
    }
  }
}

/** @returns undefined if the operand names a directory @throws QuorumError `not_found` if it names nothing */
export async function singleFile(context: Context, operand: string): Promise<TreeFile | undefined> {
  const relative = basename(operand);
  if (isLocalPath(operand)) {
    const stats = await statOf(operand);
    if (!stats) throw new QuorumError({ code: "not_found", message: `${operand} does not exist` });
    return stats.isFile() ? { kind: "local", ...localFileOf(operand, relative, stats), size: stats.size } : undefined;
  }
  const { bucket, rest } = splitRemote(operand);
  const prefix = directoryOf(rest);
  const file = rest === prefix ? undefined : await fileNamed(context, bucket, rest);
  if (!file && rest !== "") await requireFiles(context, { kind: "remote", bucket, prefix });
  return file && remoteTreeFile(file, relative);
}
