/**
 * Versioning, Object Lock, the quota, encryption and `leadingSlash` are fields of `Bucket`, because DataNodes need
 * them. The other settings are stored apart from the bucket, as JSON in `documents`.
 */
import { type BucketSettings, invalidArgument, isBucketEncryption } from "@quorumfs/core";
import { type Bucket, Durability, RetentionMode, type StoredBucketSettings, Versioning } from "@quorumfs/proto";
import { versioningFromWire } from "@quorumfs/rpc";

/**
 * The change that stores a bucket with these settings. Its notification cursors are empty, for the caller to fill in.
 *
 * @throws QuorumError `invalid_argument`
 */
export function withSettings(
  before: Bucket,
  { versioning, objectLock, quotaBytes, ...documents }: BucketSettings,
  wallMs: number,
): { readonly buckets: readonly [Bucket]; readonly settings: StoredBucketSettings } {
  if ((versioning || documents.snapshotSchedule) && before.durability === Durability.DURABILITY_MEMORY) {
    const what = versioning ? "versions" : "snapshots";
    throw invalidArgument(`bucket ${before.name} cannot have ${what}: with durability memory, a crash can lose them`);
  }
  // The revision is based on the time, so that a rebuilt or restored store never reuses a revision for different
  // settings.
  const revision = Math.max((before.settingsRevision ?? 0) + 1, wallMs);
  const retention = objectLock?.defaultRetention;
  const bucket: Bucket = {
    ...before,
    settingsRevision: revision,
    versioning: versioning && versioningToWire[versioning],
    objectLock: objectLock && { defaultRetention: retention && { ...retention, mode: modeToWire[retention.mode] } },
    quotaBytes,
    full: quotaBytes === undefined ? undefined : before.full,
    dropsLeadingSlash: documents.leadingSlash && true,
    encryption: documents.encryption,
  };
  const stored = { bucketId: bucket.id, revision, documents: JSON.stringify(documents) };
  return { buckets: [bucket], settings: { ...stored, notificationCursors: new Map() } };
}

export function publishedSettings(bucket: Bucket): BucketSettings {
  const { quotaBytes, dropsLeadingSlash, encryption } = bucket;
  return {
    ...versioningFromWire(bucket),
    ...(quotaBytes !== undefined && { quotaBytes }),
    ...(dropsLeadingSlash && { leadingSlash: "drop" }),
    ...(isBucketEncryption(encryption) && { encryption }),
  };
}

const versioningToWire = { enabled: Versioning.VERSIONING_ENABLED, suspended: Versioning.VERSIONING_SUSPENDED };
const modeToWire = {
  governance: RetentionMode.RETENTION_MODE_GOVERNANCE,
  compliance: RetentionMode.RETENTION_MODE_COMPLIANCE,
};
