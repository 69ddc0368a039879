import { invalidArgument } from "../errors/invalid-argument.js";

const dayMs = 24 * 60 * 60 * 1000;

/**
 * The default retention of a change feed: long enough that a consumer can be down over a holiday and still catch up.
 */
export const feedKeepMsDefault = 7 * dayMs;

/**
 * @param keepMs 0 turns the feed off
 * @throws QuorumError `invalid_argument`
 */
export function checkFeedKeepMs(keepMs: number): number {
  if (keepMs === 0 || (Number.isInteger(keepMs) && keepMs >= 1000 && keepMs <= 365 * dayMs)) return keepMs;
  throw invalidArgument(`a change feed can keep changes for 1 second to 365 days, not for ${keepMs} ms`);
}
