import { type CancelSignal, type Clock, pause, QuorumError } from "@quorumfs/core";

// As for a client's operation.
const timeoutMs = 10_000;
const pauseMs = 200;

/**
 * Repeats one step of a long walk while it fails for a reason that may pass. Partitions move all the time after a
 * recovery, and some are not served until a node has cleared them.
 */
export async function patiently<Result>(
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
