/** Restores the older versions and settings of versioned buckets. A history is written again, oldest version first. */
import { isDeepStrictEqual } from "node:util";
import type { BucketInfo, BucketSettings, FileLock, QuorumFs } from "@quorumfs/client";
import { QuorumError, retentionMsMax, type SettingKindIn, settingKindsIn } from "@quorumfs/core";
import { clockLeewayMs } from "../history/version.js";
import { dateOf } from "./adapters/host.js";
import type { Entry } from "./format.js";
import type { ListedFile } from "./listing.js";
import type { BackupRun } from "./run.js";

type Protection = Pick<BucketSettings, SettingKindIn<"protection">>;

/** The settings to use while files are written. A default retention would lock versions that had no lock. */
export function protectionDuringRestore({ versioning, objectLock }: Protection): Protection {
  return { ...(versioning && { versioning: "enabled" }), ...(objectLock && { objectLock: {} }) };
}

/**
 * Restores versioning, Object Lock and the quota, except where the bucket has its own. Call it after the files are
 * written.
 *
 * @param options.before the bucket as it was before the restore; undefined if it is new
 */
export async function restoreProtection(
  { call, reporter }: BackupRun,
  cluster: QuorumFs,
  options: { bucket: string; saved: Protection; before: BucketInfo | undefined; mayChangeSettings: boolean },
): Promise<void> {
  const { bucket, saved, before, mayChangeSettings } = options;
  const existing = await cluster.buckets.info(bucket, call);
  // The restore itself may have turned on versioning and Object Lock (`protectionDuringRestore`). So versioning is
  // judged by `before`, and all that is left to restore of Object Lock is its default retention.
  const isUnset = {
    versioning: !before?.versioning,
    objectLock: existing.objectLock !== undefined && !existing.objectLock.defaultRetention,
    quotaBytes: existing.quotaBytes === undefined,
  };
  for (const kind of settingKindsIn("protection")) {
    if (saved[kind] === undefined || isDeepStrictEqual(saved[kind], existing[kind])) continue;
    if (mayChangeSettings && isUnset[kind]) await cluster.buckets.setSettings(bucket, { [kind]: saved[kind] }, call);
    else reporter.note(`${bucket} keeps its settings; the backup has ${kind} ${JSON.stringify(saved[kind])}`);
  }
}

/**
 * Whether the file's saved history can be written, or continued: the cluster has no versions of the file, or only those
 * that an earlier restore may have written, starting with the oldest. If one of them is the original, the
 * result is false. A copy has a new time, or a new id, or a sequence number above that of its original.
 */
export function isPartlyRestored(
  { saved, existing }: { readonly saved: readonly Entry[]; readonly existing: readonly ListedFile[] },
  isSame: (entry: Entry, file: ListedFile) => boolean,
): boolean {
  return existing.every((version, index) => {
    const entry = saved[index];
    if (entry === undefined || !isSame(entry, version)) return false;
    const hasSameName =
      entry.modifiedAt === version.modifiedAt.toISOString() && (entry.versionId ?? "null") === version.versionId;
    return !hasSameName || (version.sequence ?? 0) > entry.version;
  });
}

/**
 * Adds a delete marker to a file that should be absent. A delete without an origin cannot have that condition, so this checks afterwards
 * which version lies under the marker, and purges the marker again if it hides a file.
 *
 * @throws QuorumError `precondition_failed` if the file existed
 */
export async function addMarkerIfAbsent(
  { call, reporter }: BackupRun,
  cluster: QuorumFs,
  { bucket, path }: { readonly bucket: string; readonly path: string },
): Promise<void> {
  const name = `${bucket}/${path}`;
  const { versionId } = await cluster.delete(name, { ...call, evenIfAbsent: true });
  // There is no marker if the DataNode does not know yet that the bucket is versioned.
  if (versionId === undefined) throw new QuorumError({ code: "precondition_failed", message: `${name} existed` });
  const listOptions = { ...call, prefix: path, after: path, afterVersionId: versionId, pageSize: 1 };
  for await (const older of cluster.versions(bucket, listOptions)) {
    if (older.kind === "prefix" || older.path !== path || older.isDeleteMarker) return;
    await cluster.delete(name, { ...call, versionId }).catch((thrown: unknown) => {
      const { code } = QuorumError.from(thrown);
      const message = `cannot purge the marker that hides ${name}; \`quorumfs undelete ${name}\` brings the file back`;
      reporter.problem(new QuorumError({ code, message, cause: thrown }));
      if (code !== "permission_denied") throw thrown;
    });
    throw new QuorumError({ code: "precondition_failed", message: `${name} exists` });
  }
}

/**
 * The lock to restore. Omits a retention that has ended or is about to, because the cluster accepts only future ones.
 * Shortens one that is longer than the cluster accepts.
 */
export function lockOf({ retention, legalHold }: Entry, { clock, call }: BackupRun): Partial<FileLock> | undefined {
  const savedRetention = retention && { mode: retention.mode, until: dateOf(retention.until) };
  const latestMs = clock.wallMs() + retentionMsMax - clockLeewayMs;
  if (savedRetention && savedRetention.until.getTime() > latestMs) savedRetention.until.setTime(latestMs);
  const isRetained = savedRetention !== undefined && savedRetention.until.getTime() > clock.wallMs() + call.timeoutMs;
  return isRetained || legalHold
    ? { ...(isRetained && { retention: savedRetention }), ...(legalHold && { legalHold }) }
    : undefined;
}
