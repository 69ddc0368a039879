import type { Child } from "../tree/tree-update.js";

/** Enough for several full branches. */
const childrenPerBatch = 2048;

/** Writes the branches of a tree while its leaves arrive in order, so that only the right edge is held in memory. */
export class BranchBuilder {
  readonly #write: (children: readonly Child[]) => readonly Child[];
  /** From the leaves up: the nodes that have no parent yet. */
  readonly #levels: Child[][] = [];

  /** @param write stores the branches above two or more nodes, and returns them */
  constructor(write: (children: readonly Child[]) => readonly Child[]) {
    this.#write = write;
  }

  add(node: Child, height = 0): void {
    const level = (this.#levels[height] ??= []);
    // Two stay behind, since the last branch needs as many.
    if (level.push(node) === childrenPerBatch + 2) this.#raise(level.splice(0, childrenPerBatch), height);
  }

  /** @returns `root` is undefined if there were no leaves */
  finish(): { readonly root: number | undefined; readonly depth: number } {
    for (const [height, level] of this.#levels.entries()) if (level.length > 1) this.#raise(level, height);
    return { root: this.#levels.at(-1)?.[0]?.id, depth: this.#levels.length };
  }

  #raise(children: readonly Child[], height: number): void {
    for (const branch of this.#write(children)) this.add(branch, height + 1);
  }
}
