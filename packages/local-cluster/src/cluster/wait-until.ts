import { type Clock, pause, QuorumError } from "@quorumfs/core";

/** The pause grows with the wait: asking a cluster 50 times a second takes the processor from the awaited work. */
const polling = { shortestMs: 20, longestMs: 400, shareOfWait: 0.1 };

/**
 * Polls `condition` until it holds. A condition that throws counts as false.
 *
 * @param what describes the condition in the error: "the file is on three nodes again"
 *
 * @throws QuorumError `unavailable` after `timeoutMs`, with the last error from `condition` as its cause
 */
export async function waitUntil(options: {
  readonly what: string;
  readonly condition: () => boolean | Promise<boolean>;
  readonly timeoutMs: number;
  readonly clock: Clock;
}): Promise<void> {
  const { what, condition, timeoutMs, clock } = options;
  const startedMs = clock.nowMs();
  let cause: unknown;
  do {
    try {
      cause = undefined;
      if (await condition()) return;
    } catch (error) {
      cause = error;
    }
    const pauseMs = Math.round((clock.nowMs() - startedMs) * polling.shareOfWait);
    await pause(clock, Math.min(Math.max(pauseMs, polling.shortestMs), polling.longestMs));
  } while (clock.nowMs() - startedMs < timeoutMs);
  throw new QuorumError({
    code: "unavailable",
    message: `timed out after ${timeoutMs} ms waiting until ${what}`,
    cause,
  });
}
