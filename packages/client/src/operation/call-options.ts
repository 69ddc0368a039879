import { type CancelSignal, invalidArgument } from "@quorumfs/core";
import type { OperationOptions } from "../options.js";

export const timeoutMsDefault = 30_000;
// Keeps timeouts within the wire's 32 bits, and below 2^31 ms, beyond which a timer fires at once.
const timeoutMsMax = 24 * 60 * 60 * 1000;

/** @throws QuorumError `invalid_argument` */
export function checkTimeout(timeoutMs: number = timeoutMsDefault): number {
  if (timeoutMs > 0 && timeoutMs <= timeoutMsMax) return timeoutMs;
  throw invalidArgument(`timeoutMs must be above 0 and at most ${timeoutMsMax} (24 hours), got ${timeoutMs}`);
}

export type ControlOptions<Signal = CancelSignal> = Pick<OperationOptions, "timeoutMs"> & {
  readonly signal?: Signal | undefined;
};

/** Validates the options of a call to the SuperNode. */
export function toCallOptions<Signal = AbortSignal>(
  options: ControlOptions<Signal>,
): { timeoutMs: number; signal?: Signal } {
  const timeoutMs = checkTimeout(options.timeoutMs);
  return options.signal ? { timeoutMs, signal: options.signal } : { timeoutMs };
}
