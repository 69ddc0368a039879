import type { SemaphoreOptions } from "@quorumfs/core";

/** The error for a caller that finds the queue full. @param retryAfterMs how long it usually takes to drain */
export function queueFullRefusal(what: string, retryAfterMs: number): NonNullable<SemaphoreOptions["refusal"]> {
  return {
    message: `too many ${what} in progress on this DataNode; retry shortly or at another node`,
    details: { retryAfterMs, mayHaveRun: false },
  };
}
