import { ensure, hasOnly } from "../access/document-checks.js";
import { parseDuration, parseKeepDuration, withMinutesSpelledOut } from "../units/duration.js";
import { retentionMsMax } from "../versions/bucket-versioning.js";

/** Durations are texts like `15min`, `6h` or `7d`, and at least a minute. */
export interface SnapshotSchedule {
  /** The time between two snapshots. The first is taken at once. */
  readonly every: string;
  /** 1 to 200. After each new one, the scheduled snapshots beyond this number are deleted, unless they are locked. */
  readonly keep: number;
  /** Locks each new snapshot for this long: at most 200 times `every`. */
  readonly lock?: string;
}

/** Leaves room for other snapshots among the 256 of a bucket. */
const keptMax = 200;
/** Leaves room for `--20270131-235959` in the 63 characters of a bucket's name. */
const bucketCharsMax = 46;

/** @throws QuorumError `invalid_argument` */
export function checkSnapshotSchedule(schedule: unknown, bucket: string): void {
  ensure(hasOnly(schedule, ["every", "keep", "lock"]), "a snapshot schedule can have only every, keep and lock");
  const { every, keep, lock } = schedule;
  const everyMs = checkDuration("every", every);
  const isKeepValid = Number.isInteger(keep) && Number(keep) >= 1 && Number(keep) <= keptMax;
  ensure(isKeepValid, `a snapshot schedule must keep 1 to ${keptMax} snapshots`);
  ensure(
    lock === undefined || checkDuration("lock", lock) <= keptMax * everyMs,
    `more than ${keptMax} snapshots would be locked at once; shorten the lock, or take them less often`,
  );
  ensure(
    bucket.length <= bucketCharsMax,
    `a snapshot schedule needs a bucket whose name has at most ${bucketCharsMax} characters`,
  );
}

/** For a schedule that a user has written. Stored ones may have a bare `m`. @throws QuorumError `invalid_argument` */
export function refuseBareMinutes({ every, lock }: SnapshotSchedule): void {
  for (const text of [every, lock]) if (typeof text === "string") parseKeepDuration(text);
}

/** A stored schedule, in the form in which it can be set again. */
export function spelledOutSchedule(
  stored: Omit<SnapshotSchedule, "lock"> & { readonly lock?: string | undefined },
): SnapshotSchedule {
  const { every, keep, lock } = stored;
  return { every: withMinutesSpelledOut(every), keep, ...(lock && { lock: withMinutesSpelledOut(lock) }) };
}

function checkDuration(field: string, text: unknown): number {
  const ms = typeof text === "string" ? parseDuration(text) : 0;
  ensure(
    ms >= 60_000 && ms <= retentionMsMax,
    `"${field}" of a snapshot schedule must be from 1min to 100 years, like 6h`,
  );
  return ms;
}
