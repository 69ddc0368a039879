import type { WorkloadConfig } from "../config.js";

/** What one of the processes of a run has to do. */
export interface Share {
  readonly config: WorkloadConfig;
  /** A unique id of 8 hexadecimal digits. */
  readonly runId: string;
  /** The index of this process, counted from 0. */
  readonly process: number;
}

export function operationsOf({ config, process }: Share): number {
  return config.operations === undefined ? Infinity : evenShare(config.operations, process, config.processes);
}

export function concurrencyOf({ config, process }: Share): number {
  return evenShare(config.concurrency, process, config.processes);
}

export function rateOf({ config }: Share): number | undefined {
  return config.ratePerSecond === undefined ? undefined : config.ratePerSecond / config.processes;
}

/** Splits a whole number as evenly as possible. */
function evenShare(total: number, index: number, parts: number): number {
  return Math.floor(total / parts) + (index < total % parts ? 1 : 0);
}
