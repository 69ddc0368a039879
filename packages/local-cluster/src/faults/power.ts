/** A member's power supply. A cut is permanent: a restarted member gets a new `Power` and keeps its disk. */
export class Power {
  #off = false;
  readonly #listeners = new Set<() => void>();

  get off(): boolean {
    return this.#off;
  }

  /** From now on the member sends no messages, writes nothing to disk and fires no timers. */
  cut(): void {
    if (this.#off) return;
    this.#off = true;
    for (const listener of [...this.#listeners]) listener();
    this.#listeners.clear();
  }

  /** Returns a function that unsubscribes. */
  onCut(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** Returns a promise that never settles. A member without power awaits it, so that its calls never return. */
export function forever(): Promise<never> {
  return new Promise(() => undefined);
}
