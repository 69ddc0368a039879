import type { CancelTimer, Clock } from "../ports/clock.js";
import type { CancelSignal } from "../ports/network.js";
import { CancelSource } from "./cancel-source.js";

/**
 * A signal for `using`: it is aborted with the first of the given signals, and at the end of its block at the latest.
 * The result of `AbortSignal.any` takes 4 µs to make, and with a listener stays in memory as long as the signals that it follows.
 */
export class CancelScope extends CancelSource {
  readonly #signals: readonly (CancelSignal | undefined)[];
  readonly #abort = (): void => this.abort();
  #cancelTimer: CancelTimer | undefined;

  constructor(...signals: readonly (CancelSignal | undefined)[]) {
    super();
    this.#signals = signals;
    if (signals.some((signal) => signal?.aborted)) this.abort();
    for (const signal of signals) signal?.addEventListener("abort", this.#abort);
  }

  /** Sets the deadline, in place of an earlier one. Undefined means none. */
  abortAfter(clock: Pick<Clock, "after">, delayMs: number | undefined): this {
    this.#cancelTimer?.();
    this.#cancelTimer = delayMs === undefined ? undefined : clock.after(delayMs, this.#abort);
    return this;
  }

  [Symbol.dispose](): void {
    this.#cancelTimer?.();
    for (const signal of this.#signals) signal?.removeEventListener("abort", this.#abort);
    this.abort();
  }
}
