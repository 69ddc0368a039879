import type { Clock } from "../ports/clock.js";
import type { CancelSignal } from "../ports/network.js";

/** Resolves after `delayMs`, or at once when `signal` is aborted. */
export function pause(clock: Pick<Clock, "after">, delayMs: number, signal?: CancelSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const finish = (): void => {
      cancel();
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    const cancel = clock.after(delayMs, finish);
    signal?.addEventListener("abort", finish, { once: true });
  });
}

/** Settles like `work`, or resolves with `late` if that takes longer than `limitMs`. The work goes on. */
export function within<Result, Late>(clock: Clock, limitMs: number, work: Promise<Result>, late: Late) {
  return new Promise<Result | Late>((resolve, reject) => {
    const cancel = clock.after(limitMs, () => resolve(late));
    work.then(resolve, reject).finally(cancel);
  });
}
