import type { CancelSignal } from "../ports/network.js";

/**
 * A condition variable: lets many callers wait for the next change. It carries no data: a waiter reads the current
 * state when it wakes up, so a slow reader skips outdated states instead of queueing them.
 */
export class Notifier {
  readonly #waiting = new Set<() => void>();

  announce(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of waiting) wake();
  }

  /** Resolves at the next announcement, or when the signal is aborted. */
  next(signal?: CancelSignal): Promise<void> {
    if (signal?.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#waiting.delete(wake);
        signal?.removeEventListener("abort", wake);
        resolve();
      };
      this.#waiting.add(wake);
      signal?.addEventListener("abort", wake, { once: true });
    });
  }
}
