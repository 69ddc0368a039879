/**
 * The backup format; see also docs/BACKUP.md.
 *
 * A snapshot names index pages, a page names files and the packs that hold their bytes. All three are named after their
 * SHA-256, never change, and are written in the opposite order. So whatever has a name is complete, anything can be
 * checked on its own, and two runs that write the same name write the same bytes. Names of files appear only inside
 * pages, which is why no limit of the place applies to them.
 */
import type { BucketInfo, BucketSettings as SettingsDocuments, ExportedAccessKey } from "@quorumfs/client";

export const formatVersion = 1;

/** Large enough for S3 to be fast and cheap, small enough for one request and for a few in memory. */
export const packBytesMax = 16 * 1024 * 1024;

export interface Extent {
  readonly pack: string;
  readonly offset: number;
  readonly length: number;
}

/** One line of a page. */
export interface Entry {
  readonly path: string;
  readonly size: number;
  /** The cluster's etag. It differs from `sha256` if the file was uploaded in parts. */
  readonly etag: string;
  readonly version: number;
  readonly modifiedAt: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly sha256: string;
  readonly content: readonly Extent[];
  /** Why the cluster could not deliver the file. The entry then has no content. */
  readonly error?: string;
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

export type BucketSettings = Omit<BucketInfo, "name" | "id" | "createdAt" | "settingsRevision">;

export interface SavedBucket extends BucketIndex {
  readonly settings: BucketSettings;
  /** Its policy, CORS rules and so on. Absent if it has never had any. */
  readonly documents?: SettingsDocuments;
}

export type SavedKeys =
  | { readonly secrets: "omitted" | "plain"; readonly list: readonly ExportedAccessKey[] }
  | { readonly secrets: "encrypted"; readonly jwe: string };

export interface Snapshot {
  /** Features that a reader must know to use it. None is defined yet. */
  readonly requires: readonly string[];
  readonly startedAt: string;
  readonly clusterId: string;
  /** The buckets that were requested; empty means all. */
  readonly selection: readonly string[];
  /** The number of entries that have an `error`. */
  readonly unreadable: number;
  readonly keys?: SavedKeys;
  readonly buckets: readonly SavedBucket[];
}

export function totalOf(pages: readonly Page[], what: "files" | "bytes"): number {
  return pages.reduce((sum, page) => sum + page[what], 0);
}
