import { type Clock, Pace, Stalls } from "@quorumfs/core";
import { processorShare } from "./system-limits.js";

const stalls = new Stalls(processorShare);

/** The system clock. Its timers do not keep the process alive. */
export function systemClock(): Clock {
  return {
    nowMs: () => performance.now(),
    wallMs: () => Date.now(),
    after: (delayMs, action) => {
      const dueMs = performance.now() + Math.max(0, delayMs);
      const timer = setTimeout(() => {
        stalls.noteTimer(dueMs, performance.now());
        action();
      }, delayMs).unref();
      return () => clearTimeout(timer);
    },
    endOfTurn: (action) => void setImmediate(action),
    stalls,
    alignsTimers: true,
  };
}

let pace: Pace | undefined;

/** The system clock, with the pace that all parts of this process share. Only one role may decide when that rests. */
export function processClock(): Clock {
  return { ...systemClock(), pace: (pace ??= new Pace(systemClock())) };
}
