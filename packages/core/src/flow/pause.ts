import type { Clock } from "../ports/clock.js";
import type { CancelSignal } from "../ports/network.js";

/** Resolves after `delayMs`, or at once when `signal` is aborted. */
export function pause(clock: Pick<Clock, "after">, delayMs: number, signal?: CancelSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) {
      resolve();
      return;
    }
    const finish = (): void => {
      cancel();
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    const cancel = clock.after(delayMs, finish);
    signal?.addEventListener("abort", finish, { once: true });
  });
}
