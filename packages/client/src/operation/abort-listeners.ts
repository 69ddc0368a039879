import type { CancelSignal } from "@quorumfs/core";

/**
 * One listener per signal, however many operations share it: a program may pass the same signal to thousands of
 * operations, and Node warns of a leak at the eleventh listener.
 */
export class AbortListeners {
  readonly #callbacksBySignal = new WeakMap<CancelSignal, Set<() => void>>();

  add(signal: CancelSignal, onAbort: () => void): void {
    const callbacks = this.#callbacksBySignal.get(signal);
    if (callbacks) {
      callbacks.add(onAbort);
      return;
    }
    const operations = new Set([onAbort]);
    this.#callbacksBySignal.set(signal, operations);
    const abortAll = (): void => {
      for (const abort of [...operations]) abort();
    };
    signal.addEventListener("abort", abortAll, { once: true });
  }

  /** The listener on the signal stays registered: it retains only an empty set. */
  remove(signal: CancelSignal, onAbort: () => void): void {
    this.#callbacksBySignal.get(signal)?.delete(onAbort);
  }
}
