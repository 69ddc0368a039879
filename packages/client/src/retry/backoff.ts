import { backOffMs, type Random } from "@quorumfs/core";

// The first pause is shorter than a failover takes. The longest is short enough to find a restarted node within a
// second.
const bounds = { firstMs: 20, longestMs: 1000 };

/**
 * The pause before trying all nodes again.
 *
 * @param round 1 for the first retry
 */
export function backoffMs(round: number, random: Random): number {
  return backOffMs(round, bounds, random);
}

/** The pause after a retry-after hint: at least the hint, plus jitter so that clients do not all return at once. */
export function jitteredHintMs(retryAfterMs: number, random: Random): number {
  return retryAfterMs * (1 + random.fraction() / 2);
}
