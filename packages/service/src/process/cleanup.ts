/** What a service has opened so far. Node.js 20 has no `AsyncDisposableStack`. */
export class Cleanup {
  readonly #steps: (() => unknown)[] = [];

  defer(step: () => unknown): void {
    this.#steps.push(step);
  }

  /** Runs each step once, the newest first. It stops at one that fails, so a store that stays open keeps its lock. */
  readonly run = async (): Promise<void> => {
    for (let step = this.#steps.pop(); step; step = this.#steps.pop()) await step();
  };
}
