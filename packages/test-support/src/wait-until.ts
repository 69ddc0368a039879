import { waitUntil as poll } from "@quorumfs/local-cluster";
import { systemClock } from "@quorumfs/platform";

/** How long a test waits for what should happen soon. Only a failing test uses it up, so it can be generous. */
export const patienceMs = 120_000;

/**
 * Polls in real time until the condition returns, or resolves to, something truthy. One that throws counts as false.
 *
 * @param what for the error: "the file is on three nodes again"
 */
export function waitUntil(what: string, condition: () => unknown, timeoutMs = patienceMs): Promise<void> {
  return poll({ what, condition: async () => Boolean(await condition()), timeoutMs, clock: systemClock() });
}

/** {@link waitUntil} with the time limit of a whole test file. */
export function waitUpTo(timeoutMsDefault: number): typeof waitUntil {
  return (what, condition, timeoutMs = timeoutMsDefault) => waitUntil(what, condition, timeoutMs);
}

/** A cluster's waits with that default, since a busy machine can exceed the ten seconds of the public cluster. */
export function patientWaitsOf(cluster: { ready(timeoutMs: number): Promise<void> }) {
  const ready = cluster.ready.bind(cluster);
  return { waitUntil, ready: (timeoutMs = patienceMs) => ready(timeoutMs) };
}
