/**
 * Folders and files.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/files?bucket&prefix&after&limit&delimiter&past` | | {@link FilePage}; `past` is a {@link PastView} |
 * | `GET /api/files?…&past=versions&afterVersion` | | the same, with an entry for each {@link StoredVersion} |
 * | `GET /api/files/stat?bucket&path` | | {@link FileStat} |
 * | `GET /api/files/content?bucket&path&versionId` | | the bytes, as an attachment; `Range` works |
 * | `GET /api/files/preview?bucket&path` | | the same, with the `previewType` of {@link FileStat} |
 * | `PUT /api/files/content?bucket&path` | the bytes | 200 or 201 {@link StoredFile}; `If-None-Match: *`, `If-Match: "VERSION"` |
 * | `DELETE /api/files/content?bucket&path` | | {@link DeletedFile}; `If-Match: "VERSION"` |
 * | `POST /api/files/delete` | {@link DeleteRequest} | {@link DeleteReport} |
 * | `POST /api/files/restore` | {@link RestoreRequest} | {@link BulkReport} |
 * | `POST /api/files/purge?bypassGovernance=true` | {@link RestoreRequest} | {@link BulkReport}; deletes those versions for good |
 * | `POST /api/files/legal-hold?bucket&path` | `{ versionId, legalHold }` | 204 |
 * | `POST /api/files/move` | {@link MoveRequest} | {@link BulkReport} |
 * | `POST /api/files/null-versions` | {@link NullVersionRequest} | {@link NullVersionReport}; changes nothing |
 * | `GET /api/files/versions?bucket&path&after` | | {@link VersionPage} |
 * | `POST /api/files/metadata?bucket&path` | {@link MetadataRequest} | 204 |
 * | `POST /api/files/share?bucket&path` | {@link ShareRequest} | {@link ShareView} |
 * | `GET /shared?link`, `PUT /shared?link` | | a share link that the console serves; needs no login |
 * | `POST /api/files/archive` | {@link ArchiveRequest} | 201 {@link ArchiveTicket} |
 * | `GET /api/files/archive?id` | | a ZIP file, as an attachment |
 * | `GET /api/files/archive/status?id` | | {@link ArchiveStatus} |
 */
import type { Durability } from "./buckets.js";
import type { ApiErrorCode } from "./errors.js";

export interface FilePage {
  readonly bucket: string;
  readonly prefix: string;
  /** In byte order of path. A directory entry replaces everything below it. */
  readonly entries: readonly FileEntry[];
  /** The access key may list only a part of the folder, so it may have entries that no page shows. */
  readonly isPartial: boolean;
  /** Pass this as `after` to get the next page. Null on the last page. */
  readonly nextAfter: string | null;
}

/** In a versioned bucket: the files that are deleted now, or those that were current at a time. */
export type PastView = "deleted" | number;

/** How a version in a {@link PastView} relates to the file as it is now. */
export interface PastVersion {
  readonly versionId: string;
  /** 0: the file is deleted. */
  readonly currentVersion: number;
  /** When the file was last written or deleted; null if this version is still the current one. */
  readonly changedAtMs: number | null;
}

/** A version or a delete marker. Those of one file come newest first. */
export interface StoredVersion {
  readonly versionId: string;
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
  /** Pass that of a page's last entry as `afterVersion`. */
  readonly sequence: number;
}

export type FileEntry =
  | ({ readonly kind: "file"; readonly past?: PastVersion; readonly stored?: StoredVersion } & FileView)
  /** Its path ends with `/`. */
  | { readonly kind: "directory"; readonly path: string };

export interface FileView {
  /** Within the bucket. */
  readonly path: string;
  readonly version: number;
  readonly size: number;
  /** SHA-256 of the content, in 64 hexadecimal digits. A multipart upload has an etag that starts with 16 zeros. */
  readonly etag: string;
  readonly modifiedAtMs: number;
}

/** The replicas that voted for an answer. */
export interface VoteView {
  /** Ids of the DataNodes that had this version when the answer was given. */
  readonly acknowledged: readonly number[];
  /** Ids of the DataNodes that are supposed to hold the file. */
  readonly replicas: readonly number[];
  readonly durability: Durability;
}

export interface LockView {
  readonly retention: { readonly mode: string; readonly untilMs: number } | null;
  readonly legalHold: boolean;
}

export interface FileStat extends LockView {
  readonly bucket: string;
  readonly file: FileView;
  readonly attributes: Readonly<Record<string, string>>;
  /** The attributes that people set, and the S3 tags. */
  readonly metadata: readonly Pair[];
  readonly tags: readonly Pair[];
  /** That of the version and its tags, which can change in place. */
  readonly revision: string;
  /** Null in a bucket without versions. */
  readonly versionId: string | null;
  /** Set for a PDF file, a video or a sound, such as `video/mp4`. */
  readonly previewType: string | null;
  readonly vote: VoteView;
}

export interface StoredFile {
  readonly bucket: string;
  readonly file: FileView;
  readonly vote: VoteView;
}

export interface DeletedFile {
  /** The version of the deletion itself. */
  readonly version: number;
  readonly vote: VoteView;
}

export interface DeleteRequest {
  readonly bucket: string;
  /** At most 1,000. Each is deleted only if it still has this version. */
  readonly files: readonly Pick<FileView, "path" | "version">[];
}

/** Lists the failures; all other files were changed. */
export interface BulkReport {
  readonly failures: readonly { readonly path: string; readonly code: ApiErrorCode; readonly message: string }[];
}

export interface DeleteReport extends BulkReport {
  /** Including files that were already gone. */
  readonly deleted: number;
}

export interface ArchiveRequest {
  readonly bucket: string;
  /** The folder that holds the selection. All names, including those in the archive, are relative to it. */
  readonly prefix: string;
  /** Those that end with a slash are folders. */
  readonly names: readonly string[];
}

export interface ArchiveTicket {
  /** Valid for one download with the same login. */
  readonly id: string;
  /** How many files and folders get another name in the archive, and the first of them. */
  readonly changedCount: number;
  readonly changedNames: readonly ChangedName[];
}

/** Both are relative to the selection's folder. Those of a folder end with a slash. */
export interface ChangedName {
  readonly path: string;
  readonly name: string;
}

/** `ended`: the archive was sent whole, or the browser has cancelled it. */
export type ArchiveStatus =
  | { readonly state: "waiting" | "sending" | "ended" }
  | { readonly state: "failed"; readonly message: string };

/** One version of a file, or a delete marker. */
export interface VersionView extends FileView, LockView {
  readonly versionId: string;
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
}

export interface VersionPage {
  /** Newest first. */
  readonly versions: readonly VersionView[];
  /** Pass this as `after` to get the next page. Null on the last page. */
  readonly nextAfter: string | null;
}

export interface RestoreRequest {
  readonly bucket: string;
  /** At most 1,000. Each is restored only if the file is still at `currentVersion`, where 0 means deleted. */
  readonly files: readonly { readonly path: string; readonly versionId: string; readonly currentVersion: number }[];
}

export interface NullVersionRequest {
  readonly bucket: string;
  /** At most 1,000. */
  readonly paths: readonly string[];
}

/** The versions that writing or deleting the files would remove. `failures` are the files that could not be checked. */
export interface NullVersionReport extends BulkReport {
  /** Whether the bucket's versioning is suspended. If not, the lists are empty. */
  readonly isSuspended: boolean;
  readonly versions: readonly (FileView & { readonly isLatest: boolean })[];
}

export interface MoveRequest {
  readonly bucket: string;
  /** At most 1,000. A file whose new path is taken stays where it is. */
  readonly files: readonly { readonly path: string; readonly to: string }[];
}

/** Replaces the metadata and the tags. The S3 gateway's own attributes are kept. */
/** Omitted fields keep their values. With `?revision`, the file must still have that revision. */
export interface MetadataRequest {
  /** The change is made only if the file still has this version. */
  readonly version: number;
  readonly metadata?: readonly Pair[];
  readonly tags?: readonly Pair[];
  /** New metadata makes a new version even if that removes an older null version. */
  readonly acceptsLoss?: boolean;
}

export interface Pair {
  readonly name: string;
  readonly value: string;
}

export interface ShareRequest {
  /** At most 7 days through a gateway, and 100 years through the console. */
  readonly validMs: number;
  /** What serves the link. Default: a gateway, unless only the console can. */
  readonly through?: "gateway" | "console";
  /** A link for writing the file instead of reading it. */
  readonly upload?: boolean;
}

export interface ShareView {
  readonly url: string;
  readonly expiresAtMs: number;
  /** The link works only as long as this access key does. */
  readonly key: string;
}
