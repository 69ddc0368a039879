import type { Waiting } from "./target.js";

/**
 * The operations that wait for one DataNode, oldest first. Not a Set, whose discarded tables would keep finished operations
 * and their content alive until a full collection. Answers come roughly in order, so a search ends near the front.
 */
export class WaitingList implements Iterable<Waiting> {
  readonly #operations: Waiting[] = [];

  get size(): number {
    return this.#operations.length;
  }

  add(waiting: Waiting): void {
    this.#operations.push(waiting);
  }

  /** @returns whether it was there */
  delete(waiting: Waiting): boolean {
    const index = this.#operations.indexOf(waiting);
    if (index === 0) this.#operations.shift();
    else if (index > 0) this.#operations.splice(index, 1);
    return index >= 0;
  }

  [Symbol.iterator](): Iterator<Waiting> {
    return this.#operations.values();
  }
}
