import { type CancelSignal, type Clock, pause, QuorumError } from "@quorumfs/core";

// The same timeout as for a client's operation.
const timeoutMs = 10_000;
const pauseMs = 200;

/**
 * Retries one step of a long scan after temporary errors. They are common after a recovery: partitions keep moving, and
 * some are unavailable until a node has cleared their old data.
 */
export async function withRetries<Result>(
  clock: Clock,
  signal: CancelSignal,
  step: (deadlineMs: number) => Promise<Result>,
): Promise<Result> {
  const untilMs = clock.nowMs() + timeoutMs;
  for (;;) {
    try {
      return await step(clock.nowMs() + timeoutMs);
    } catch (thrown) {
      if (!QuorumError.from(thrown).retryable || signal.aborted || clock.nowMs() >= untilMs) throw thrown;
    }
    await pause(clock, pauseMs, signal);
  }
}
