import { comparePaths, type QuorumError } from "@quorumfs/core";
import type { TreeEntry, TreeFile } from "./tree.js";

/** A path that exists on both sides, or on only one. */
export type Pair =
  | { readonly kind: "pair"; readonly source: TreeFile; readonly target: TreeFile | undefined }
  /** In the target, the name is taken by something that is not a file. */
  | { readonly kind: "blocked"; readonly source: TreeFile; readonly problem: QuorumError }
  | { readonly kind: "extra"; readonly target: TreeFile }
  /** The source has a socket, pipe or device here. The target's file with this name is kept. */
  | { readonly kind: "special"; readonly problem: QuorumError }
  /** Part of a tree could not be read. */
  | { readonly kind: "problem"; readonly problem: QuorumError };

/** Compares two trees while both are being read; each comes in byte order. */
export async function* pairsOf(
  source: AsyncIterable<TreeEntry>,
  target: AsyncIterable<TreeEntry>,
): AsyncGenerator<Pair, void, undefined> {
  const sources = source[Symbol.asyncIterator]();
  const targets = target[Symbol.asyncIterator]();
  try {
    let [from, to] = await Promise.all([sources.next(), targets.next()]);
    while (!from.done || !to.done) {
      const order = from.done ? 1 : to.done ? -1 : compare(from.value, to.value);
      const left = order <= 0 && !from.done ? from.value : undefined;
      const right = order >= 0 && !to.done ? to.value : undefined;
      yield* match(left, right);
      [from, to] = await Promise.all([left ? sources.next() : from, right ? targets.next() : to]);
    }
  } finally {
    await Promise.all([sources.return?.(), targets.return?.()]);
  }
}

function* match(source: TreeEntry | undefined, target: TreeEntry | undefined): Generator<Pair, void, undefined> {
  if (source?.kind === "problem") yield { kind: source.isSpecial ? "special" : "problem", problem: source.problem };
  else if (target?.kind === "problem") {
    if (source) yield { kind: "blocked", source: source.file, problem: target.problem };
    // Ignore a link or device in the target if no source file would replace it.
    else if (target.problem.code !== "invalid_argument") yield { kind: "problem", problem: target.problem };
  } else if (source) yield { kind: "pair", source: source.file, target: target?.file };
  else if (target) yield { kind: "extra", target: target.file };
}

/**
 * Negative to take the source entry next, positive for the target entry, 0 to pair them. An entry without a name is
 * taken first, on its own. So is a problem in the source, unless it is a socket, pipe or device.
 */
function compare(source: TreeEntry, target: TreeEntry): number {
  const [from, to] = [nameOf(source), nameOf(target)];
  if ((source.kind === "problem" && !source.isSpecial) || from === undefined) return -1;
  return to === undefined ? 1 : comparePaths(from, to);
}

function nameOf(entry: TreeEntry): string | undefined {
  return entry.kind === "file" ? entry.file.relative : entry.relative;
}
