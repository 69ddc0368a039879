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

/** Compares two trees while both are being read; each comes in byte order, in batches of any size. */
export async function* pairsOf(
  source: AsyncIterable<readonly TreeEntry[]>,
  target: AsyncIterable<readonly TreeEntry[]>,
): AsyncGenerator<Pair, void, undefined> {
  const [sources, targets] = [new TreeReader(source), new TreeReader(target)];
  try {
    for (;;) {
      if (sources.needsBatch || targets.needsBatch) await Promise.all([sources.fill(), targets.fill()]);
      const [from, to] = [sources.next, targets.next];
      if (!from && !to) return;
      const order = from ? (to ? compare(from, to) : -1) : 1;
      const pair = match(order <= 0 ? sources.take() : undefined, order >= 0 ? targets.take() : undefined);
      if (pair) yield pair;
    }
  } finally {
    await Promise.all([sources.close(), targets.close()]);
  }
}

/** Hands out the entries of a tree one by one, and has to wait only between batches. */
class TreeReader {
  readonly #batches: AsyncIterator<readonly TreeEntry[], unknown>;
  /** Undefined after the last one. */
  #batch: readonly TreeEntry[] | undefined = [];
  #at = 0;

  constructor(batches: AsyncIterable<readonly TreeEntry[]>) {
    this.#batches = batches[Symbol.asyncIterator]();
  }

  get needsBatch(): boolean {
    return this.#at === this.#batch?.length;
  }

  /** After {@link fill}, undefined means that the tree has ended. */
  get next(): TreeEntry | undefined {
    return this.#batch?.[this.#at];
  }

  take(): TreeEntry | undefined {
    return this.#batch?.[this.#at++];
  }

  async fill(): Promise<void> {
    while (this.needsBatch) {
      const step = await this.#batches.next();
      this.#batch = step.done ? undefined : step.value;
      this.#at = 0;
    }
  }

  async close(): Promise<void> {
    await this.#batches.return?.();
  }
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
