import type { Clock } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";

/**
 * The system's clock with one origin for all processes of the machine, so that times from several of them can be
 * compared. `process.hrtime` has a machine-wide origin, whereas `performance.now` counts from each process's start.
 */
export function machineClock(): Clock {
  // Read hrtime each time. An offset from the process's clock would be wrong if the process paused while measuring it,
  // which would shift the whole history.
  const nowMs = (): number => {
    const [seconds, nanoseconds] = process.hrtime();
    return seconds * 1e3 + nanoseconds / 1e6;
  };
  return { ...systemClock(), nowMs };
}
