/**
 * The page of one bucket.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/bucket?bucket` | | {@link BucketDetails} |
 * | `GET /api/bucket/usage?bucket` | | a list of {@link UsageView}, oldest first |
 * | `GET /api/bucket/folders?bucket&prefix` | | {@link FolderSizes} |
 * | `POST /api/bucket/settings?bucket` | {@link SettingsRequest} | 204; 412 if they are no longer at `revision` |
 * | `POST /api/bucket/audit?bucket&revision` | `{ audit }` | 204; 412 |
 * | `POST /api/bucket/lifecycle-preview?bucket` | `{ rules }` | {@link LifecyclePreview} |
 * | `POST /api/bucket/store-plan?bucket` | {@link StoreRequest} | {@link StorePlanView} |
 * | `POST /api/bucket/store?bucket&revision` | {@link StoreRequest} | 204; 412 |
 */
import type {
  BucketSettings,
  BucketSettingsChange,
  CorsRule,
  LifecycleRule,
  NotificationRule,
  PublicFolder,
} from "@quorumfs/core";
import type { BucketView } from "./buckets.js";
import type { KeyView } from "./keys.js";

export type { BucketSettingsChange, CorsRule, LifecycleRule, NotificationRule, PublicFolder };

export interface BucketDetails {
  readonly bucket: BucketView;
  /** That of the settings. */
  readonly revision: number;
  readonly auditRevision: string;
  readonly storeRevision: string;
  /** If so, the scheme `default` stands for that one, and not for N copies. */
  readonly hasDefaultScheme: boolean;
  /** What the key may not see, and is therefore empty here. Reports are the size, lifecycle passes and replications. */
  readonly hidden: readonly ("settings" | "reports")[];
  readonly settings: BucketSettings;
  readonly publicFolders: readonly PublicFolder[];
  /** Completes "The site is ...": where it is served, or why not. */
  readonly websiteAddress: string | null;
  /** What the policy, the ACL and the key `anonymous` allow. Of a policy that does more than allow plain prefixes, only the public part. */
  readonly grants: readonly GrantView[];
  /** The keys that have rules for the bucket, with only those rules. Null without the `operate` right. */
  readonly keys: readonly KeyView[] | null;
  readonly lastLifecyclePass: (LifecycleCounts & { readonly atMs: number; readonly error: string | null }) | null;
  /** The names of the registered notification targets. */
  readonly targets: readonly string[];
  readonly replications: readonly ReplicationView[];
}

export interface GrantView {
  /** `everybody`, `any key`, or the names of keys. */
  readonly to: string;
  readonly isPublic: boolean;
  readonly rights: readonly string[];
  /** A path, or a prefix followed by `*`. */
  readonly paths: readonly string[];
  readonly source: "policy or ACL" | "key anonymous";
}

export interface ReplicationView {
  readonly prefix: string;
  readonly target: string;
  readonly lagMs: number;
  readonly pending: number;
  readonly failing: number;
  /** For a second site: what holds it up. */
  readonly problem?: string | undefined;
  /** The time since its last report. */
  readonly silentMs: number;
}

export interface UsageView {
  readonly atMs: number;
  readonly files: number;
  readonly bytes: number;
  readonly olderVersions: number;
  readonly olderBytes: number;
}

export interface FolderSizes {
  /** The largest first. The entry whose path is the prefix itself stands for the files directly in it. */
  readonly folders: readonly { readonly path: string; readonly files: number; readonly bytes: number }[];
  /** The total, including the folders that are not listed. */
  readonly files: number;
  readonly bytes: number;
  /** False if there are too many files to count them all. */
  readonly isComplete: boolean;
  /** The DataNodes that did not answer, if any. Files that only they have are not counted. */
  readonly unreachable?: readonly number[];
}

export type PublicAccess = "none" | "read" | "list";

export interface SettingsRequest {
  readonly revision: number;
  readonly change?: BucketSettingsChange;
  /** Replaces all public grants of the policy and the ACL with this access to the files below `prefix`. */
  readonly publicAccess?: PublicAccess;
  readonly prefix?: string;
  /** The new access to these folders, by prefix. All else that is public stays so. One that is not plain can only be closed. */
  readonly publicFolders?: Readonly<Record<string, PublicAccess>>;
}

export interface LifecycleCounts {
  readonly files: number;
  readonly versions: number;
  readonly markers: number;
  readonly uploads: number;
  readonly bytes: number;
  /** Due for removal, but protected by Object Lock. */
  readonly locked: number;
}

/** What the given lifecycle rules would remove if they were applied now. */
export interface LifecyclePreview extends LifecycleCounts {
  /** The first few paths that would be removed. */
  readonly paths: readonly string[];
}

export interface StoreRequest {
  /** `4+2`, `2x` or `default`. Default: unchanged. */
  readonly scheme?: string;
  /** The age from which large files are stored in this scheme. Default: unchanged. */
  readonly afterMs?: number;
}

export interface StorePlanView {
  readonly before: ProtectionView;
  readonly after: ProtectionView;
  readonly warnings: readonly string[];
}

export interface ProtectionView {
  /** Bytes on disk for each byte of a large file. */
  readonly cost: number;
  readonly usableBytes: number;
  /** Negative if the change does not fit; null if that is unknown. */
  readonly roomBytes: number | null;
  readonly survives: { readonly disks: number; readonly machines: number; readonly zones: number };
}
