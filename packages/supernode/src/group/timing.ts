/** The timeouts between SuperNodes. They decide how fast a takeover is; safety does not depend on them. */
import { type Clock, spacedMs } from "@quorumfs/core";

/** The interval between the leader's heartbeats. */
export const beatMs = 150;
/** The same in an unused cluster, where they are most of the work, and no load makes them late. */
const unusedBeatMs = 250;
/** After this much silence, a follower checks whether its leader is still running. */
export const overdueMs = 300;
/** A SuperNode that has heard from its leader this recently supports no candidate. */
export const leaderStickinessMs = 450;
/** After this much silence, the first SuperNode in line tries to take over. */
export const silenceMs = 650;
/** Each further SuperNode in line waits this much longer, so that they rarely compete. */
export const staggerMs = 120;
/** The timeout for a message that the receiver does not have to store. */
export const pollTimeoutMs = 400;
/** The timeout for a message that the receiver must store. */
export const voteTimeoutMs = 1500;
/** A leader that has not heard from a majority for this long steps down. */
export const isolationMs = 2000;
/** A leader whose write takes this long steps down too, because its own disk may be hanging. */
export const writeTimeoutMs = 10_000;

/** The present interval between the leader's heartbeats. */
export function beatEveryMs(clock: Clock): number {
  return spacedMs(clock, clock.pace?.isUnused ? unusedBeatMs : beatMs);
}
