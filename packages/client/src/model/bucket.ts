import {
  type BucketEncryption,
  type BucketSettings,
  type BucketVersioning,
  isBucketEncryption,
  type ObjectLockSettings,
  type BucketSite,
  siteOf,
} from "@quorumfs/core";
import type { Bucket, StoredBucketSettings } from "@quorumfs/proto";
import { versioningFromWire } from "@quorumfs/rpc";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { type AuditSetting, toAuditSetting } from "./audit.js";
import { type BucketStoreInfo, toBucketStoreInfo } from "./bucket-store.js";
import { type DurabilityClass, toDurability } from "./durability.js";
import { type SnapshotInfo, toSnapshotInfo } from "./snapshot.js";

/** A namespace of files with its own quorums, which never change. */
export interface BucketInfo {
  readonly name: string;
  /** Never reused: a bucket recreated under an old name gets a new id. */
  readonly id: number;
  /** N, the number of DataNodes that hold each file. It is the same for the whole cluster. */
  readonly replicas: number;
  /** R: answers that a read needs. */
  readonly readQuorum: number;
  /** W: acknowledgements that a write needs. */
  readonly writeQuorum: number;
  readonly durability: DurabilityClass;
  readonly createdAt: WallDate;
  /** What the audit log records; unlike the quorums, this can be changed. */
  readonly audit: AuditSetting;
  /** How long its change feed keeps changes; 0 if the feed was turned off. Absent until the bucket is first watched. */
  readonly feedKeepMs?: number;
  /** Grows with every change of its {@link BucketSettings}. Absent if it has never had any. */
  readonly settingsRevision?: number;
  /**
   * Set if it has a policy that every door enforces: the `settingsRevision` at which that last changed, and whether it
   * has a Deny.
   */
  readonly policy?: { readonly revision: number; readonly denies: boolean };
  /** Absent if it has never been versioned. */
  readonly versioning?: BucketVersioning;
  /** Absent if it has no Object Lock. */
  readonly objectLock?: ObjectLockSettings;
  /** The limit for the total size of all versions of its files. Absent if it has none. */
  readonly quotaBytes?: number;
  /** With a quota: whether it has been reached, so that writes are refused. */
  readonly full?: boolean;
  /** Its default encryption. If absent, the settings may still have one, until they are saved again. */
  readonly encryption?: BucketEncryption;
  /** How it stores its large files. Absent if they have only ever been N copies. */
  readonly store?: BucketStoreInfo;
  /** Oldest first. Absent if it has never had one. */
  readonly snapshots?: readonly SnapshotInfo[];
  /** Absent if it has never had a second site. */
  readonly site?: BucketSite | undefined;
}

/** A bucket's size at one time. Each file counts once, however many replicas it has. */
export interface BucketUsage {
  readonly at: WallDate;
  readonly files: number;
  readonly bytes: number;
  /** Older versions, which `files` and `bytes` leave out. */
  readonly olderVersions: number;
  readonly olderBytes: number;
}

/** How far a copy of a bucket is behind. */
export interface ReplicationReport {
  /** The part of the bucket that is replicated. */
  readonly prefix: string;
  /** The destination, for display. */
  readonly target: string;
  /** The target has every change that is older than this. */
  readonly lagMs: number;
  /** Files waiting to be replicated; `failing` counts those whose last attempt failed. */
  readonly pending: number;
  readonly failing: number;
}

export interface ReplicationInfo extends ReplicationReport {
  readonly reportedAt: WallDate;
  /** For a second site: what holds it up. */
  readonly problem?: string | undefined;
}

export interface BucketSettingsInfo {
  /** The bucket's id. */
  readonly id: number;
  /** Grows with every change; 0 if the bucket has never had settings. */
  readonly revision: number;
  readonly settings: BucketSettings;
  /** Set if every door enforces its policy. Otherwise it counts only for S3, until it is saved again. */
  readonly isPolicyEnforced?: true;
  /** How an S3 client has written the default encryption, so that gateways can return it in that form. */
  readonly encryptionForm?: { readonly hasKeyPrefix: boolean; readonly blocksNone: boolean };
  /** For each notification target that has rules: the change feed's cursor at the time its first rule was added. */
  readonly notificationCursors?: Readonly<Record<string, string>>;
}

export function toBucketSettingsInfo(stored: StoredBucketSettings): BucketSettingsInfo {
  const { bucketId, revision, documents, notificationCursors: cursors } = stored;
  const info = {
    id: bucketId,
    revision,
    settings: JSON.parse(documents) as BucketSettings,
    ...(stored.policyEnforced && { isPolicyEnforced: true as const }),
    ...(stored.encryptionForm && { encryptionForm: stored.encryptionForm }),
  };
  return cursors.size === 0 ? info : { ...info, notificationCursors: Object.fromEntries(cursors) };
}

export function toBucketInfo(bucket: Bucket, replicas: number): BucketInfo {
  return {
    name: bucket.name,
    id: bucket.id,
    replicas,
    readQuorum: bucket.readQuorum,
    writeQuorum: bucket.writeQuorum,
    durability: toDurability(bucket.durability),
    createdAt: wallDate(bucket.createdAtMs),
    audit: toAuditSetting(bucket.audit),
    ...(bucket.feed && { feedKeepMs: bucket.feed.keepMs }),
    ...(bucket.settingsRevision !== undefined && { settingsRevision: bucket.settingsRevision }),
    ...(bucket.policy && { policy: { revision: bucket.policy.revision, denies: bucket.policy.denies } }),
    ...versioningFromWire(bucket),
    ...(bucket.site && { site: siteOf(bucket) }),
    ...(bucket.quotaBytes !== undefined && { quotaBytes: bucket.quotaBytes, full: bucket.full ?? false }),
    ...(isBucketEncryption(bucket.encryption) && { encryption: bucket.encryption }),
    ...(bucket.store && { store: toBucketStoreInfo(bucket.store) }),
    ...(bucket.snapshots && {
      snapshots: bucket.snapshots.list
        .filter(({ ready, arrivesAs }) => ready && !arrivesAs)
        .map((one) => toSnapshotInfo(bucket.name, one)),
    }),
  };
}

export function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : Number(a.name > b.name);
}
