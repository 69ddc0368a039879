/** A bucket's versioning and Object Lock settings, and the changes that they allow. The rules are those of S3. */
import { invalidArgument } from "../errors/invalid-argument.js";
import { refused } from "../errors/refusals.js";

/**
 * While versioning is `suspended`, existing versions stay, but a write replaces the file's null version instead of
 * adding one.
 */
export type BucketVersioning = "enabled" | "suspended";

/** The retention of new versions that do not name their own. It has either `days` or `years`, up to 100 years. */
export interface DefaultRetention {
  /** `governance`: keys with the `bypass` right can shorten or remove it. `compliance`: nobody can. */
  readonly mode: "governance" | "compliance";
  readonly days?: number;
  readonly years?: number;
}

/** In a bucket with Object Lock, versions can have a retention and a legal hold. */
export interface ObjectLockSettings {
  readonly defaultRetention?: DefaultRetention;
}

interface Versioned {
  readonly versioning?: BucketVersioning;
  readonly objectLock?: ObjectLockSettings;
}

const periodsMax = { days: 36_500, years: 100 };

/** How far ahead a retention may end: 100 years. A later end is a mistake, which compliance mode would make final. */
export const retentionMsMax = 36_525 * 86_400_000;

/** @throws QuorumError `invalid_argument` */
export function checkRetentionEnd(untilMs: number, wallMs: number): void {
  if (untilMs <= wallMs + retentionMsMax) return;
  throw invalidArgument("a retention can last at most 100 years; check that milliseconds were not taken for seconds");
}

/** @throws QuorumError `invalid_argument` */
export function checkObjectLock(lock: unknown): void {
  const { defaultRetention, ...others } = fieldsOf(lock);
  if (Object.keys(others).length > 0) throw invalidArgument("Object Lock can have only a defaultRetention");
  if (defaultRetention === undefined) return;
  const { mode, ...period } = fieldsOf(defaultRetention);
  if (mode !== "governance" && mode !== "compliance") {
    throw invalidArgument("the mode of a retention must be governance or compliance");
  }
  const [unit, ...more] = Object.keys(period);
  if (more.length > 0 || (unit !== "days" && unit !== "years")) {
    throw invalidArgument("a default retention needs either days or years");
  }
  const count = period[unit];
  if (typeof count !== "number" || !Number.isInteger(count) || count < 1 || count > periodsMax[unit]) {
    throw invalidArgument(`a default retention must be a whole number of ${unit} from 1 to ${periodsMax[unit]}`);
  }
}

/** @throws QuorumError `precondition_failed` */
export function checkVersioningChange(change: { bucket: string; before: Versioned; after: Versioned }): void {
  const { bucket, before, after } = change;
  const refuse = (reason: string) => refused(`bucket ${bucket} ${reason}`);
  if (before.objectLock && !after.objectLock) throw refuse("has Object Lock, which cannot be turned off");
  if (before.objectLock && after.versioning !== "enabled") throw refuse("has Object Lock, so versioning must stay on");
  if (after.objectLock && after.versioning !== "enabled") throw refuse("needs versioning on for Object Lock");
  if (before.versioning && !after.versioning) throw refuse("has had versioning, which can only be suspended");
}

function fieldsOf(value: unknown): Record<string, unknown> {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return { ...value };
  throw invalidArgument("Object Lock and its default retention must be objects");
}
