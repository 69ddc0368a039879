import { QuorumError } from "@quorumfs/core";

/** The memory overhead of an entry beyond its key, in characters. */
const entryCharacters = 100;

/**
 * A cache of search states that have no solution. If the search reaches the same state again, having used at least as
 * many changes of unknown outcome, it will fail again.
 */
export class DeadEnds {
  readonly #usedUp = new Map<string, (readonly number[])[]>();
  readonly #charactersMax: number;
  #characters = 0;

  /** @param charactersMax the cache size at which to give up; it bounds memory, and thereby time */
  constructor(charactersMax: number) {
    this.#charactersMax = charactersMax;
  }

  get isEmpty(): boolean {
    return this.#usedUp.size === 0;
  }

  has(stateKey: string, used: readonly number[]): boolean {
    return this.#usedUp.get(stateKey)?.some((fewer) => isAtMost(fewer, used)) ?? false;
  }

  /** @throws QuorumError `resource_exhausted` if the cache is full */
  add(stateKey: string, used: readonly number[]): void {
    const known = this.#usedUp.get(stateKey) ?? [];
    const kept = known.filter((more) => !isAtMost(used, more));
    this.#characters += (kept.length + 1 - known.length) * (stateKey.length + entryCharacters);
    if (this.#characters > this.#charactersMax) {
      throw new QuorumError({
        code: "resource_exhausted",
        message: "the history is too ambiguous to check; give every write its own value, or record versions",
      });
    }
    this.#usedUp.set(stateKey, [...kept, [...used]]);
  }
}

function isAtMost(a: readonly number[], b: readonly number[]): boolean {
  return a.every((count, index) => count <= (b[index] ?? 0));
}
