import type { QuorumError } from "@quorumfs/core";

/**
 * Whether an error only asks the client to send its request again, which the SDK does without the caller noticing. Such an
 * attempt is not the end of an operation, and is not counted as one.
 *
 * @param mayHaveRun the request says that an earlier attempt is in doubt
 */
export function isInternalRetry({ code, details }: QuorumError, mayHaveRun: boolean): boolean {
  // The next attempt normally finds out. If it cannot either, that is a failure.
  if (code === "unknown_outcome") return !mayHaveRun;
  // Other writers were in the way, or the client has to name the version that it has seen.
  return code === "unavailable" && (details.retryAfterMs !== undefined || details.currentVersion !== undefined);
}
