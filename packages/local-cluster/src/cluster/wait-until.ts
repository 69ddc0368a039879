import { type Clock, QuorumError } from "@quorumfs/core";

/** Short enough not to slow tests down, long enough that polling is cheap. */
const pollIntervalMs = 20;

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
    await new Promise<void>((resolve) => clock.after(pollIntervalMs, resolve));
  } while (clock.nowMs() - startedMs < timeoutMs);
  throw new QuorumError({
    code: "unavailable",
    message: `timed out after ${timeoutMs} ms waiting until ${what}`,
    cause,
  });
}
