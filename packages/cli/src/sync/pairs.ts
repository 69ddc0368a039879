import { type QuorumError, sideBySide } from "@quorumfs/core";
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

type Sortable = { readonly key: string; readonly entry: TreeEntry };

/** Compares two trees while both are being read; each comes in byte order, in batches of any size. */
export async function* pairsOf(
  source: AsyncIterable<readonly TreeEntry[]>,
  target: AsyncIterable<readonly TreeEntry[]>,
): AsyncGenerator<Pair, void, undefined> {
  const listings = [sortable(source, sourceKeyOf), sortable(target, targetKeyOf)] as const;
  for await (const [, [from, to]] of sideBySide<[Sortable, Sortable]>(listings, ({ key }) => key)) {
    const pair = match(from?.entry, to?.entry);
    if (pair) yield pair;
  }
}

async function* sortable(batches: AsyncIterable<readonly TreeEntry[]>, keyOf: (entry: TreeEntry) => string) {
  for await (const batch of batches) for (const entry of batch) yield { key: keyOf(entry), entry };
}

function match(source: TreeEntry | undefined, target: TreeEntry | undefined): Pair | undefined {
  if (source?.kind === "problem") return { kind: source.isSpecial ? "special" : "problem", problem: source.problem };
  if (target?.kind === "problem") {
    if (source) return { kind: "blocked", source: source.file, problem: target.problem };
    // Ignore a link or device in the target if no source file would replace it.
    return target.problem.code === "invalid_argument" ? undefined : { kind: "problem", problem: target.problem };
  }
  if (source) return { kind: "pair", source: source.file, target: target?.file };
  return target && { kind: "extra", target: target.file };
}

// An entry without a name is taken at once, on its own. So is a problem in the source, unless it is a socket, pipe or
// device. Their keys sort before every path, and equal none, since no path contains NUL.
function sourceKeyOf(entry: TreeEntry): string {
  return (entry.kind === "problem" && !entry.isSpecial ? undefined : nameOf(entry)) ?? "\0source";
}

function targetKeyOf(entry: TreeEntry): string {
  return nameOf(entry) ?? "\0target";
}

function nameOf(entry: TreeEntry): string | undefined {
  return entry.kind === "file" ? entry.file.relative : entry.relative;
}
