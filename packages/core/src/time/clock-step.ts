import { pause } from "../flow/pause.js";
import type { CancelSignal } from "../ports/network.js";
import type { Clock } from "../ports/clock.js";
import { clockToleranceMs } from "./cluster-time.js";

/** Nothing announces a step of the wall clock, so it has to be polled. */
const checkEveryMs = 5000;

/**
 * Watches for a step of the wall clock from now on, for work that depends on the time and must then be done again.
 *
 * @returns a function that waits like `pause`, but ends within seconds of such a step
 */
export function watchForStep(clock: Clock): (delayMs: number, signal: CancelSignal) => Promise<void> {
  const originMs = clock.wallMs() - clock.nowMs();
  const hasStepped = () => Math.abs(clock.wallMs() - clock.nowMs() - originMs) > clockToleranceMs;
  return async (delayMs, signal) => {
    for (let leftMs = delayMs; leftMs > 0 && !signal.aborted && !hasStepped(); leftMs -= checkEveryMs) {
      await pause(clock, Math.min(leftMs, checkEveryMs), signal);
    }
  };
}
