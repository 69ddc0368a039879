import { waitUntil as poll } from "@quorumfs/local-cluster";
import { systemClock } from "@quorumfs/platform";

/**
 * Polls in real time until the condition returns, or resolves to, something truthy. One that throws counts as false.
 *
 * @param what for the error: "the file is on three nodes again"
 */
export function waitUntil(what: string, condition: () => unknown, timeoutMs = 60_000): Promise<void> {
  return poll({ what, condition: async () => Boolean(await condition()), timeoutMs, clock: systemClock() });
}

/** {@link waitUntil} with the time limit of a whole test file. */
export function waitUpTo(timeoutMsDefault: number): typeof waitUntil {
  return (what, condition, timeoutMs = timeoutMsDefault) => waitUntil(what, condition, timeoutMs);
}
