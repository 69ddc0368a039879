import type { CancelSignal } from "../ports/network.js";

/**
 * A `CancelSignal` that can be aborted. Much cheaper than an AbortController, which matters since every request has
 * one.
 */
export class CancelSource implements CancelSignal {
  /** Allocated lazily: most signals never get a listener. */
  #listeners: Set<() => void> | undefined;
  #reason: unknown;
  #aborted = false;

  get aborted(): boolean {
    return this.#aborted;
  }

  get reason(): unknown {
    return this.#reason;
  }

  // After an abort every listener is dropped anyway, so `once` makes no difference.
  addEventListener(_type: "abort", listener: () => void): void {
    if (!this.#aborted) (this.#listeners ??= new Set()).add(listener);
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    this.#listeners?.delete(listener);
  }

  abort(reason?: unknown): void {
    if (this.#aborted) return;
    this.#aborted = true;
    this.#reason = reason;
    const listeners = [...(this.#listeners ?? [])];
    this.#listeners = undefined;
    for (const listener of listeners) listener();
  }
}
