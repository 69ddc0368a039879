/**
 * Folders and files.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/files?bucket&prefix&after&limit&delimiter` | | {@link FilePage} |
 * | `GET /api/files/stat?bucket&path` | | {@link FileStat} |
 * | `GET /api/files/content?bucket&path` | | the bytes, as an attachment; `Range` works |
 * | `PUT /api/files/content?bucket&path` | the bytes | 200 or 201 {@link StoredFile}; `If-None-Match: *`, `If-Match: "VERSION"` |
 * | `DELETE /api/files/content?bucket&path` | | {@link DeletedFile}; `If-Match: "VERSION"` |
 * | `POST /api/files/delete` | {@link DeleteRequest} | {@link DeleteReport} |
 * | `POST /api/files/archive` | {@link ArchiveRequest} | 201 {@link ArchiveTicket} |
 * | `GET /api/files/archive?id` | | a ZIP file, as an attachment |
 */
import type { Durability } from "./buckets.js";
import type { ApiErrorCode } from "./errors.js";

export interface FilePage {
  readonly bucket: string;
  readonly prefix: string;
  /** In byte order of path. A directory entry replaces everything below it. */
  readonly entries: readonly FileEntry[];
  /** For `after` of the next page; null: this is the last. */
  readonly nextAfter: string | null;
}

export type FileEntry =
  | ({ readonly kind: "file" } & FileView)
  /** Its path ends with `/`. */
  | { readonly kind: "directory"; readonly path: string };

export interface FileView {
  /** Within the bucket. */
  readonly path: string;
  readonly version: number;
  readonly size: number;
  /** SHA-256 of the content, in 64 hexadecimal digits. An etag that starts with 16 zeros is of a multipart upload. */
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

export interface FileStat {
  readonly bucket: string;
  readonly file: FileView;
  readonly attributes: Readonly<Record<string, string>>;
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

export interface DeleteReport {
  /** Including files that were already gone. */
  readonly deleted: number;
  readonly failures: readonly { readonly path: string; readonly code: ApiErrorCode; readonly message: string }[];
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
}
