import { comparePaths } from "@quorumfs/core";
import type { ListVersionsResponse } from "@quorumfs/proto";
import { type FileInfo, toFileInfo } from "./file.js";
import type { ListEntry } from "./list-entry.js";
import { required } from "./required.js";

/** One version of a file, or a delete marker. A marker has size 0, and an empty etag. */
export interface VersionInfo extends FileInfo {
  readonly versionId: string;
  /** Whether this is the current version, which a read without `versionId` finds. */
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
  /** Grows from version to version of one file. It equals the id, except for the null version. */
  readonly sequence: number;
}

/** One line of a listing of versions. */
export type VersionEntry = ({ readonly kind: "version" } & VersionInfo) | Extract<ListEntry, { kind: "prefix" }>;

/** The versions and common prefixes of a page, by path and newest first. */
export function versionEntriesOf(bucket: string, page: ListVersionsResponse): readonly VersionEntry[] {
  const versions = page.versions.map(({ file, latest, deleteMarker, sequence }): VersionEntry => {
    const info = toFileInfo(bucket, required(file, "file"));
    // A snapshot of an unversioned bucket has no ids.
    const { versionId = "null" } = info;
    return { kind: "version", ...info, versionId, isLatest: latest, isDeleteMarker: deleteMarker, sequence };
  });
  const prefixes = page.commonPrefixes.map(
    (path) => ({ kind: "prefix", name: `${bucket}/${path}`, bucket, path }) as const,
  );
  // The sort is stable, so the versions of a file keep their order.
  return [...versions, ...prefixes].sort((a, b) => comparePaths(a.path, b.path));
}
