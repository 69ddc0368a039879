/** The locks that restored versions get. */
import type { FileLock } from "@quorumfs/client";
import { dayMs, missingLock } from "@quorumfs/core";
import { latestRetentionEndMs } from "../history/version.js";
import { dateOf } from "./adapters/host.js";
import type { Entry } from "./format.js";
import type { ListedFile } from "./listing.js";
import type { Target } from "./restore-settings.js";
import type { BackupRun } from "./run.js";

/**
 * The lock to restore. Omits a retention that has ended or is about to, because the cluster accepts only future ones.
 * Shortens one that is longer than the cluster accepts.
 */
export function lockOf({ retention, legalHold }: Entry, { clock, call }: BackupRun): Partial<FileLock> | undefined {
  const savedRetention = retention && { mode: retention.mode, until: dateOf(retention.until) };
  const latestMs = latestRetentionEndMs(clock.wallMs());
  if (savedRetention && savedRetention.until.getTime() > latestMs) savedRetention.until.setTime(latestMs);
  const isRetained = savedRetention !== undefined && savedRetention.until.getTime() > clock.wallMs() + call.timeoutMs;
  return isRetained || legalHold
    ? { ...(isRetained && { retention: savedRetention }), ...(legalHold && { legalHold }) }
    : undefined;
}

/** What the bucket's default retention gives to a version that is written now. */
export function defaultLockOf({ objectLock }: Target, { clock }: BackupRun): Partial<FileLock> | undefined {
  if (!objectLock?.defaultRetention) return undefined;
  const { mode, years = 0, days = 365 * years } = objectLock.defaultRetention;
  return { retention: { mode, until: dateOf(Math.trunc(clock.wallMs()) + days * dayMs) } };
}

/** The part of the saved lock that the version in the cluster lacks; undefined if none. */
export function lostLock(entry: Entry, { lock }: ListedFile, run: BackupRun): Partial<FileLock> | undefined {
  return missingLock({ original: lockOf(entry, run), copy: lock }, run.clock.wallMs());
}
