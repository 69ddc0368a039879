/**
 * The backup format; see also docs/reference/BACKUP-REFERENCE.md.
 *
 * A snapshot refers to index pages, and a page lists files and the packs that hold their bytes. All three are named
 * after their SHA-256, never change, and are written bottom-up: packs, pages, snapshot. So every object that exists is
 * complete and can be verified on its own, and two runs that write the same name write the same bytes. Names of files
 * appear only inside pages, so the destination's limits on names do not apply to them.
 */
import type {
  AppliedFile,
  BucketInfo,
  BucketSettings as SettingsDocuments,
  ExportedAccessKey,
  GroupInfo,
  ListingGap,
  NamedPolicy,
} from "@quorumfs/client";

export const formatVersion = 1;

export const markerName = "quorumfs-backup.json";

/** Large enough for S3 to be fast and cheap; small enough to send in one request and to hold several in memory. */
export const packBytesMax = 16 * 1024 * 1024;

export interface Extent {
  readonly pack: string;
  readonly offset: number;
  readonly length: number;
}

/** Listed in a snapshot's `requires` if it has ciphertext, which must not be restored as content. */
export const envelopesFeature = "encrypted objects";

/** Listed in a snapshot's `requires` if an entry is `sealed`. */
export const sealedFeature = "encrypted content";

/** Listed in a snapshot's `requires` if an entry `lacksAttributes`, since its restore could escape a Deny. */
export const hiddenFeature = "hidden attributes";

/** Listed in a snapshot's `requires` if its pages can have several entries for one path. */
export const versionsFeature = "versions";

/** Listed if a key has more than rules, or a policy more than the basic language. Ignoring that could lose a Deny. */
export const policiesFeature = "policies";

/** One line of a page. The versions of a file are all in one page, oldest first. */
export interface Entry {
  readonly path: string;
  readonly size: number;
  /** The cluster's etag. It differs from `sha256` if the file was uploaded in parts. */
  readonly etag: string;
  readonly version: number;
  readonly modifiedAt: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** The file had tags or an ACL that the backup's key was not allowed to read. */
  readonly lacksAttributes?: true;
  readonly sha256: string;
  readonly content: readonly Extent[];
  /** Set if `content` is encrypted under the backup's key: that key's fingerprint, and the ciphertext's SHA-256. */
  readonly sealed?: { readonly key: string; readonly sha256: string };
  /** Why the file could not be read from the cluster, or was left out. The entry then has no content. */
  readonly error?: string;
  /** Set only in a versioned bucket. */
  readonly versionId?: string;
  readonly deleteMarker?: true;
  readonly retention?: { readonly mode: "governance" | "compliance"; readonly until: string };
  readonly legalHold?: true;
}

/** The entries from `first` to `last`, in byte order of path. */
export interface Page {
  readonly id: string;
  readonly first: string;
  readonly last: string;
  readonly files: number;
  readonly bytes: number;
}

export interface BucketIndex {
  readonly name: string;
  readonly pages: readonly Page[];
}

export type BucketSettings = Omit<
  BucketInfo,
  "name" | "id" | "createdAt" | "settingsRevision" | "full" | "policy" | "snapshots"
>;

export interface SavedBucket extends BucketIndex {
  readonly settings: BucketSettings;
  /** Its policy, CORS rules and so on. Absent if it has never had any. */
  readonly documents?: SettingsDocuments;
  /** Where the cluster had lost records, so that files may be missing. Absent if nowhere. */
  readonly gaps?: readonly ListingGap[];
  /** Set if it was read while it could change. */
  readonly live?: LiveRead;
}

export interface LiveRead {
  readonly reason: string;
  /** False if that was asked for, or no backup of this bucket can do better. */
  readonly isFailure: boolean;
}

export type SavedKeys =
  | { readonly secrets: "omitted" | "plain"; readonly list: readonly ExportedAccessKey[] }
  | { readonly secrets: "encrypted"; readonly jwe: string };

export interface Snapshot {
  /** The features that a reader must support to use this snapshot. */
  readonly requires: readonly string[];
  /** By the clock of the machine that made it, which may have been wrong. */
  readonly startedAt: string;
  /** The id of the snapshot that was the newest when this one began. */
  readonly parent?: string;
  readonly clusterId: string;
  /** The buckets that were requested; empty means all. */
  readonly selection: readonly string[];
  /** How many entries have an `error`, or `lacksAttributes` without the user's consent, plus the buckets' `gaps`. */
  readonly unreadable: number;
  readonly keys?: SavedKeys;
  /** Saved with the keys. Each is absent if there are none. */
  readonly policies?: readonly NamedPolicy[];
  readonly groups?: readonly GroupInfo[];
  /** The files of `quorumfs apply` that declare the saved grants. Absent if there are none. */
  readonly appliedFiles?: readonly Pick<AppliedFile, "name" | "grants">[];
  /** If the keys are encrypted: the part of `appliedFiles` that is about keys and roles, as a JWE. */
  readonly appliedKeys?: string;
  readonly buckets: readonly SavedBucket[];
}

/** Whether it is all that was asked for. Only such a snapshot may take the place of an earlier one. */
export function isWhole({ unreadable, buckets }: Snapshot): boolean {
  return unreadable === 0 && !buckets.some(({ live }) => live?.isFailure);
}

/** One sentence for each reason why some of these buckets are not of one moment. */
export function liveNotes(buckets: readonly SavedBucket[]): string[] {
  return [...new Set(buckets.flatMap(({ live }) => live?.reason ?? []))].map((reason) => {
    const names = buckets.flatMap(({ name, live }) => (live?.reason === reason ? name : []));
    return `the backup of ${names.join(", ")} is not of one moment: ${reason}`;
  });
}

/** The versions of one file. */
export interface History<Version = Entry> {
  readonly path: string;
  readonly versions: readonly Version[];
}

export function totalOf(pages: readonly Page[], what: "files" | "bytes"): number {
  return pages.reduce((sum, page) => sum + page[what], 0);
}
