/**
 * Lifecycle rules, and what they decide about a file's versions and about unfinished uploads. The semantics are S3's.
 */
import { plaintextSizeOf } from "../content/envelope.js";
import { prefixCovers } from "../file/path-scope.js";
import { parsePosixMode } from "../file/posix-mode.js";
import { checkRules, checkTags, ensure } from "../access/document-checks.js";
import { parseS3Tags, s3TagsAttribute } from "../content/s3-facts.js";
import { checkPrefix } from "../file/path.js";

/** A rule applies to what matches all of its filters, and needs at least one action. Days are whole numbers from 1. */
export interface LifecycleRule {
  /** 1 to 255 characters, unique in the bucket. */
  readonly id: string;
  readonly disabled?: boolean;

  readonly prefix?: string;
  /** S3 object tags that the file must all have. */
  readonly tags?: Readonly<Record<string, string>>;
  /** Matches only files larger than this many bytes. */
  readonly largerThan?: number;
  /** Matches only files smaller than this many bytes. */
  readonly smallerThan?: number;

  /** Deletes files this long after they were written. In a versioned bucket, that makes a delete marker. */
  readonly expireDays?: number;
  /** With `expireDays`: removes such a file for good, with all its versions, and makes no delete marker. */
  readonly expireAllVersions?: boolean;
  /** Removes a deleted file for good, with all its versions, once its delete marker is this old. */
  readonly expireDeletedDays?: number;
  /** Deletes all files from this time on, which must be midnight UTC; ms since 1970. */
  readonly expireAtMs?: number;
  /** Removes delete markers that have no versions behind them. `expireDays` and `expireAtMs` do that too. */
  readonly expireMarkers?: boolean;
  /** Removes older versions this long after they were replaced. */
  readonly expireOlderDays?: number;
  /**
   * Keeps this many older versions of each file whatever their age. Without `expireOlderDays`, the rest are removed at
   * once.
   */
  readonly keepOlder?: number;
  /** Aborts unfinished uploads this long after they began. */
  readonly abortUploadsDays?: number;

  /** How an S3 client wrote the filter, so that it reads back the same: as a bare `Prefix`, or inside `And`. */
  readonly s3Form?: "prefix" | "and";
  /** An S3 client chose `varies_by_storage_class`. That concerns only transitions, and is stored to be returned. */
  readonly s3MinimumVaries?: boolean;
}

export const dayMs = 86_400_000;

/** 100,000 years, so that every expiry is still a valid date. */
const daysMax = 36_500_000;
const actions = [
  "expireDays",
  "expireAtMs",
  "expireMarkers",
  "expireOlderDays",
  "keepOlder",
  "abortUploadsDays",
  "expireDeletedDays",
];
const fields = [
  "id",
  "disabled",
  "prefix",
  "tags",
  "largerThan",
  "smallerThan",
  ...actions,
  "expireAllVersions",
  "s3Form",
  "s3MinimumVaries",
];

/** @throws QuorumError `invalid_argument` */
export function checkLifecycleRules(rules: unknown): void {
  checkRules(rules, { kind: "lifecycle", countMax: 1000, fields }, (rule, name) => {
    const { disabled = false, prefix = "", tags, largerThan, smallerThan, expireAtMs, expireMarkers = false } = rule;
    const ensureRule = (condition: boolean, what: string) => ensure(condition, `${name}: ${what}`);
    const isFlag = (value: unknown) => typeof value === "boolean";
    ensureRule(isFlag(disabled) && isFlag(expireMarkers), "disabled and expireMarkers must be true or false");
    ensure(typeof prefix === "string", `${name}: the prefix must be a string`);
    checkPrefix(prefix);
    if (tags !== undefined) checkTags(tags, { countMax: 10, owner: name });
    ensureRule(
      isAbsentOrInteger(largerThan, 0) && isAbsentOrInteger(smallerThan, 1),
      "sizes must be whole numbers of bytes",
    );
    ensureRule(
      Number(largerThan ?? -1) < Number(smallerThan ?? Infinity),
      "the lower size must be below the upper one",
    );
    const days = [rule["expireDays"], rule["expireOlderDays"], rule["abortUploadsDays"], rule["expireDeletedDays"]];
    ensureRule(
      days.every((count) => isAbsentOrInteger(count, 1, daysMax)),
      `days must be a whole number from 1 to ${daysMax}`,
    );
    ensureRule(isAbsentOrInteger(rule["keepOlder"], 1), "the number of versions to keep must be a whole number from 1");
    const isMidnight = isAbsentOrInteger(expireAtMs, dayMs, daysMax * dayMs) && Number(expireAtMs ?? 0) % dayMs === 0;
    ensureRule(isMidnight, "the date must be at midnight UTC");
    const has = (field: string) => rule[field] !== undefined && rule[field] !== false;
    ensureRule(actions.some(has), "it needs at least one action");
    ensureRule(isFlag(rule["expireAllVersions"] ?? false), "expireAllVersions must be true or false");
    ensureRule(!has("expireAllVersions") || has("expireDays"), "the expiry of all versions needs an age in days");
    const expiries = ["expireDays", "expireAtMs", "expireMarkers"].filter(has);
    ensureRule(expiries.length <= 1, "choose one of expiry by age, expiry by date, and expiry of delete markers only");
    const filtersByContent = ["tags", "largerThan", "smallerThan"].some(has);
    ensureRule(
      !filtersByContent || !["expireMarkers", "expireDeletedDays", "abortUploadsDays"].some(has),
      "delete markers and unfinished uploads have no tags and no size to filter by",
    );
    const { s3Form = "and", s3MinimumVaries = false } = rule;
    ensureRule(isFlag(s3MinimumVaries), "s3MinimumVaries must be true or false");
    ensureRule(s3Form === "and" || (s3Form === "prefix" && !filtersByContent), "s3Form does not fit the filter");
  });
}

/** Whether the rule has one of MinIO's two actions, which remove a file together with its history. */
export function removesAllVersions({ expireAllVersions, expireDeletedDays }: LifecycleRule): boolean {
  return expireAllVersions === true || expireDeletedDays !== undefined;
}

function isAbsentOrInteger(value: unknown, min: number, max = Number.MAX_SAFE_INTEGER): boolean {
  return value === undefined || (Number.isInteger(value) && Number(value) >= min && Number(value) <= max);
}

/** A file, one of its versions, or a delete marker. */
export interface LifecycleSubject {
  readonly path: string;
  readonly size: number;
  readonly attributes: Readonly<Record<string, string>>;
  readonly isDeleteMarker?: boolean;
}

export interface Expiry {
  readonly rule: LifecycleRule;
  /** In ms since 1970; 0 if the removal is due at once. */
  readonly atMs: number;
}

/** Computes when the enabled rules remove a file, a version or an upload. Where several apply, the earliest wins. */
export class LifecyclePolicy {
  readonly rules: readonly LifecycleRule[];
  readonly #dayMs: number;

  /** @param dayLengthMs the length of a day, which tests shorten */
  constructor(rules: readonly LifecycleRule[], dayLengthMs = dayMs) {
    this.rules = rules.filter(({ disabled }) => !disabled);
    this.#dayMs = dayLengthMs;
  }

  /**
   * The expiry of a current version, or of a delete marker that has no older versions.
   *
   * @param options.keepsVersions leaves out the rules that would remove all versions of the file
   */
  current(file: LifecycleSubject, createdAtMs: number, { keepsVersions = false } = {}): Expiry | undefined {
    if (guardsDirectory(file)) return undefined;
    return this.#earliest(file, ({ expireDays, expireAtMs, expireMarkers, expireAllVersions }) => {
      if (keepsVersions && expireAllVersions && !file.isDeleteMarker) return undefined;
      if (expireMarkers) return file.isDeleteMarker ? 0 : undefined;
      return expireAtMs ?? this.#daysAfter(createdAtMs, expireDays);
    });
  }

  /** When a file goes with all its versions, judged by its current version or delete marker alone. */
  allVersions(current: LifecycleSubject, createdAtMs: number): Expiry | undefined {
    if (guardsDirectory(current)) return undefined;
    return this.#earliest(current, ({ expireDays, expireAllVersions, expireDeletedDays }) => {
      if (current.isDeleteMarker) return this.#daysAfter(createdAtMs, expireDeletedDays);
      return expireAllVersions ? this.#daysAfter(createdAtMs, expireDays) : undefined;
    });
  }

  /**
   * The expiry of a noncurrent version.
   *
   * @param older.sinceMs when this version was replaced
   * @param older.newer the number of noncurrent versions of the file that are newer than this one
   */
  older(version: LifecycleSubject, older: { readonly sinceMs: number; readonly newer: number }): Expiry | undefined {
    return this.#earliest(version, ({ expireOlderDays, keepOlder }) => {
      if (older.newer < (keepOlder ?? 0)) return undefined;
      return this.#daysAfter(older.sinceMs, expireOlderDays) ?? (keepOlder === undefined ? undefined : 0);
    });
  }

  upload(path: string, startedAtMs: number): Expiry | undefined {
    const subject = { path, size: 0, attributes: {} };
    return this.#earliest(subject, ({ abortUploadsDays }) => this.#daysAfter(startedAtMs, abortUploadsDays));
  }

  #earliest(subject: LifecycleSubject, timeOf: (rule: LifecycleRule) => number | undefined): Expiry | undefined {
    let earliest: Expiry | undefined;
    for (const rule of this.rules) {
      const atMs = matches(rule, subject) ? timeOf(rule) : undefined;
      if (atMs !== undefined && atMs < (earliest?.atMs ?? Infinity)) earliest = { rule, atMs };
    }
    return earliest;
  }

  /** S3 rounds up to midnight UTC. Tests that shorten the day skip the rounding. */
  #daysAfter(startMs: number, days: number | undefined): number | undefined {
    if (days === undefined) return undefined;
    const atMs = startMs + days * this.#dayMs;
    return this.#dayMs === dayMs ? Math.ceil(atMs / dayMs) * dayMs : atMs;
  }
}

/**
 * Whether the file is the marker of a mounted directory that has an owner or a mode of its own. Without the marker, the
 * directory would have the mode 755. Even an empty one may be in use, since a new file is stored only at its close.
 */
function guardsDirectory(subject: LifecycleSubject): boolean {
  const { path, attributes } = subject;
  const mode =
    path.endsWith("/") && plaintextSizeOf(subject) === 0 ? parsePosixMode(attributes["mode"], "directory") : undefined;
  return mode !== undefined && (mode !== 0o755 || "uid" in attributes || "gid" in attributes);
}

function matches({ prefix = "", tags, largerThan, smallerThan }: LifecycleRule, subject: LifecycleSubject): boolean {
  const { path, attributes, isDeleteMarker } = subject;
  if (!prefixCovers(prefix, path)) return false;
  if (isDeleteMarker) return [tags, largerThan, smallerThan].every((filter) => filter === undefined);
  const size = plaintextSizeOf(subject);
  if (size <= (largerThan ?? -1) || size >= (smallerThan ?? Infinity)) return false;
  if (!tags) return true;
  const fileTags = parseS3Tags(attributes[s3TagsAttribute] ?? "");
  return Object.entries(tags).every(([key, value]) => fileTags.some((tag) => tag[0] === key && tag[1] === value));
}
