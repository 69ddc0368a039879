import { comparePaths } from "@quorumfs/core";
import type { ListResponse } from "@quorumfs/proto";
import { type FileInfo, toFileInfo } from "./file.js";

/** One line of a listing. */
export type ListEntry =
  | ({ readonly kind: "file" } & FileInfo)
  /** Stands for all paths that begin with `path`, which ends with the delimiter. */
  | { readonly kind: "prefix"; readonly name: string; readonly bucket: string; readonly path: string };

/** The entries of a page, files and common prefixes merged into byte order. */
export function* entriesOf(bucket: string, page: ListResponse): Generator<ListEntry, void, undefined> {
  let next = 0;
  for (const file of page.files) {
    for (; next < page.commonPrefixes.length; next += 1) {
      const prefix = page.commonPrefixes[next] ?? "";
      if (comparePaths(prefix, file.path) > 0) break;
      yield prefixEntry(bucket, prefix);
    }
    // Field by field: a spread takes longer than everything else here.
    const { name, path, version, size, etag, modifiedAt, attributes } = toFileInfo(bucket, file);
    yield { kind: "file", name, bucket, path, version, size, etag, modifiedAt, attributes };
  }
  for (const prefix of page.commonPrefixes.slice(next)) yield prefixEntry(bucket, prefix);
}

function prefixEntry(bucket: string, path: string): ListEntry {
  return { kind: "prefix", name: `${bucket}/${path}`, bucket, path };
}
