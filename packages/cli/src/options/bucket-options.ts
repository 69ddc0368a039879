/**
 * The flags for versioning, Object Lock and quota in `bucket create` and `bucket set`, and how these settings are
 * shown.
 */
import type { BucketInfo, BucketSettingsChange, DefaultRetention, ObjectLockSettings } from "@quorumfs/client";
import {
  countText,
  formatBytes,
  invalidArgument,
  parseBytes,
  type PolicyAction,
  type SettingKindIn,
} from "@quorumfs/core";

/** What `--public` lets everybody do. */
export const publicActions: Readonly<Record<"none" | "read" | "list", readonly PolicyAction[]>> = {
  none: [],
  read: ["GetObject"],
  list: ["GetObject", "ListBucket"],
};

export const protectionOptions = {
  versioning: {
    choices: ["on", "suspended"] as const,
    describe: "on: overwrites and deletes keep the older versions; suspended: keep only those that exist",
    requiresArg: true,
  },
  lock: {
    type: "string",
    describe:
      "Turn Object Lock and versioning on for good. on: with no default retention; " +
      "governance:30d or compliance:7y: retain new versions that long",
    requiresArg: true,
  },
  quota: {
    type: "string",
    describe: "Refuse writes once all versions of the files have this total size, such as 500GiB; or none",
    requiresArg: true,
  },
} as const;

type Protection = Pick<BucketSettingsChange, SettingKindIn<"protection">>;

/** @throws QuorumError `invalid_argument` */
export function protectionOf(values: {
  readonly versioning?: "on" | "suspended" | undefined;
  readonly lock?: string | undefined;
  readonly quota?: string | undefined;
}): Protection {
  const { lock, quota, versioning = lock === undefined ? undefined : "on" } = values;
  if (lock !== undefined && versioning === "suspended") throw invalidArgument("Object Lock needs versioning to be on");
  return {
    ...(versioning && { versioning: versioning === "on" ? "enabled" : "suspended" }),
    ...(lock !== undefined && { objectLock: parseLock(lock) }),
    ...(quota !== undefined && { quotaBytes: quota === "none" ? null : parseBytes(quota) }),
  };
}

function parseLock(text: string): ObjectLockSettings {
  if (text === "on") return {};
  const [, mode, count, unit] = /^(\w+):(\d+)([dy])$/.exec(text) ?? [];
  if (mode !== "governance" && mode !== "compliance") {
    throw invalidArgument(`write the lock as on, governance:30d or compliance:7y, got ${JSON.stringify(text)}`);
  }
  return { defaultRetention: { mode, ...(unit === "d" ? { days: Number(count) } : { years: Number(count) }) } };
}

export function versioningText({ versioning }: BucketInfo): string {
  return versioning === "enabled" ? "on" : (versioning ?? "off");
}

export function quotaText({ quotaBytes, full }: BucketInfo): string {
  return quotaBytes === undefined ? "none" : `${formatBytes(quotaBytes)}${full ? " (full)" : ""}`;
}

export function protectionFacts(bucket: BucketInfo): Record<keyof Protection, [label: string, value: string]> {
  return {
    versioning: ["versioning", versioningText(bucket)],
    objectLock: ["Object Lock", bucket.objectLock ? `on; ${retentionText(bucket.objectLock.defaultRetention)}` : "off"],
    quotaBytes: ["quota", quotaText(bucket)],
  };
}

function retentionText(retention: DefaultRetention | undefined): string {
  if (!retention) return "no default retention";
  const { mode, days = 0, years } = retention;
  return `new versions are retained for ${years ? countText(years, "year") : countText(days, "day")} in ${mode} mode`;
}
