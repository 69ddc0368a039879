/** Counts the situations that histories reached: a simulation that never saw a NACK proves nothing about NACKs. */
export class Coverage {
  readonly #counts = new Map<string, number>();

  count(situation: string, by = 1): void {
    this.#counts.set(situation, (this.#counts.get(situation) ?? 0) + by);
  }

  get(situation: string): number {
    return this.#counts.get(situation) ?? 0;
  }

  add(other: Coverage): void {
    for (const [situation, count] of other.#counts) this.count(situation, count);
  }

  /** In alphabetical order. */
  entries(): readonly (readonly [what: string, count: number])[] {
    return [...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1));
  }
}
