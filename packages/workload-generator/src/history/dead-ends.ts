import { QuorumError } from "@quorumfs/core";

/** The memory overhead of an entry beyond its key, in characters. */
const entryCharacters = 100;

/**
 * A cache of the states from which the search for a linearization has failed.
 *
 * A write or delete of unknown outcome may or may not have happened, so the search may use it, once, to explain what
 * was observed. Interchangeable ones form a group, and a `usage` says how many of each group have been used up. If the
 * search reaches the same state again, having used up at least as many of every group, it will fail again.
 */
export class DeadEnds {
  /** For each state, the usages with which the search failed there. */
  readonly #failedUsages = new Map<string, (readonly number[])[]>();
  readonly #charactersMax: number;
  #characters = 0;

  /** @param charactersMax the cache size at which to give up; it bounds memory, and thereby time */
  constructor(charactersMax: number) {
    this.#charactersMax = charactersMax;
  }

  get isEmpty(): boolean {
    return this.#failedUsages.size === 0;
  }

  has(stateKey: string, usage: readonly number[]): boolean {
    return this.#failedUsages.get(stateKey)?.some((failedUsage) => isAtMost(failedUsage, usage)) ?? false;
  }

  /** @throws QuorumError `resource_exhausted` if the cache is full */
  add(stateKey: string, usage: readonly number[]): void {
    const recordedUsages = this.#failedUsages.get(stateKey) ?? [];
    const keptUsages = recordedUsages.filter((failedUsage) => !isAtMost(usage, failedUsage));
    this.#characters += (keptUsages.length + 1 - recordedUsages.length) * (stateKey.length + entryCharacters);
    if (this.#characters > this.#charactersMax) {
      throw new QuorumError({
        code: "resource_exhausted",
        message: "the history is too ambiguous to check; give every write its own value, or record versions",
      });
    }
    this.#failedUsages.set(stateKey, [...keptUsages, [...usage]]);
  }
}

function isAtMost(a: readonly number[], b: readonly number[]): boolean {
  return a.every((count, index) => count <= (b[index] ?? 0));
}
