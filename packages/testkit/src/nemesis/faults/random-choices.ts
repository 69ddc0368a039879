import type { Random } from "@quorumfs/core";

/** The random choices of a run, all derived from one seed. */
export class RandomChoices {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  chance(probability: number): boolean {
    return this.#random.fraction() < probability;
  }

  between(min: number, max: number): number {
    return min + this.#random.fraction() * (max - min);
  }

  /** An integer in [0, bound). */
  below(bound: number): number {
    return Math.floor(this.#random.fraction() * bound);
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items[this.below(items.length)];
  }

  shuffled<T>(items: readonly T[]): T[] {
    const remaining = [...items];
    const result: T[] = [];
    while (remaining.length > 0) result.push(...remaining.splice(this.below(remaining.length), 1));
    return result;
  }
}
