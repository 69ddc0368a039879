import { EventLoopDelays } from "./event-loop-delays.js";
import { residentBytes } from "./process-facts.js";

/** This process's load since the previous sample. */
export interface ProcessSample {
  /** 99th percentile of the event loop delay. */
  readonly eventLoopDelayMs: number;
  /** Processor time, as a fraction of one core. */
  readonly cpuFraction: number;
  readonly residentBytes: number;
}

export interface ProcessProbe {
  sample(): ProcessSample;
  close(): void;
}

export function processProbe(): ProcessProbe {
  const delays = new EventLoopDelays();
  let cpu = process.cpuUsage();
  let atMs = performance.now();
  let lastResidentBytes = 0;
  return {
    sample: () => {
      const nowMs = performance.now();
      const used = process.cpuUsage(cpu);
      const elapsedMs = Math.max(1, nowMs - atMs);
      lastResidentBytes = residentBytes() ?? lastResidentBytes;
      const sample = {
        eventLoopDelayMs: delays.percentileMs(99),
        cpuFraction: (used.user + used.system) / 1000 / elapsedMs,
        residentBytes: lastResidentBytes,
      };
      cpu = process.cpuUsage();
      atMs = nowMs;
      delays.reset();
      return sample;
    },
    close: () => delays.close(),
  };
}
