import { pairsOf } from "../sync/pairs.js";
import type { TreeEntry } from "../sync/tree.js";
import type { Sides } from "./reconcile.js";
import type { Target } from "./target.js";

/** Merges the listings of both sides, in byte order. `isEqual` is false unless the listings prove it. */
export async function* comparedPaths(
  { source, target, deletes }: Sides,
  after: string,
): AsyncGenerator<{ readonly path: string; readonly isEqual: boolean }> {
  for await (const pair of pairsOf(asTree(source.list(after)), asTree(target.list(after)))) {
    if (pair.kind === "extra" && deletes) yield { path: pair.target.relative, isEqual: false };
    if (pair.kind !== "pair") continue;
    const { source: file, target: copy } = pair;
    yield {
      path: file.relative,
      isEqual: file.kind === "remote" && copy?.kind === "remote" && target.isCopyOf(copy, file),
    };
  }
}

async function* asTree(listing: ReturnType<Target["list"]>): AsyncGenerator<TreeEntry> {
  for await (const file of listing)
    yield { kind: "file", file: { ...file, kind: "remote", name: file.path, relative: file.path } };
}
