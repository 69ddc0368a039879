/** Merges a page of heads and a page of entries into one page of versions (PROTOCOL.md, "Versions"). */
import { comparePaths } from "../file/path.js";
import type { ListedFile } from "../listing/list-assembly.js";
import type { Value } from "../register/value.js";
import { blockOf } from "./block.js";
import { parseEntryPath, visibleEntry } from "./entry.js";

export interface ListedVersion {
  readonly path: string;
  readonly value: Value;
  readonly isLatest: boolean;
}

/** A listing resumes at the versions of `path` whose ids are below `id`, then with later paths. */
export interface VersionPosition {
  /** A path or a common prefix. */
  readonly path: string;
  /** 0 if nothing of `path` is left to list. */
  readonly id: number;
}

export interface VersionPage {
  /** By path, and newest first. */
  readonly versions: readonly ListedVersion[];
  readonly commonPrefixes: readonly string[];
  /** Undefined on the last page. */
  readonly next: VersionPosition | undefined;
}

interface Page {
  readonly files: readonly ListedFile[];
  readonly commonPrefixes: readonly string[];
  /** The path or common prefix after which the next page starts; empty on the last page. */
  readonly nextAfter: string;
}

/**
 * @param pages.heads includes delete markers. They must have been read before the entries: a version that was replaced
 *   after that read is then among the heads, and one that was replaced before it is among the entries.
 * @param pages.entries those of the files among the heads, from `after` on, rolled up like the heads
 */
export function mergeVersions(
  { heads, entries }: { readonly heads: Page; readonly entries: Page },
  { after, limit }: { readonly after: VersionPosition; readonly limit: number },
): VersionPage {
  const end = endOf(heads, entries);
  const entriesByPath = new Map(heads.files.map(({ path }): [string, Value[]] => [path, []]));
  for (const entry of entries.files) entriesByPath.get(parseEntryPath(entry.path).path)?.push(entry.value);
  const items = [...heads.files, ...heads.commonPrefixes.map((path) => ({ path, value: undefined }))];
  const versions: ListedVersion[] = [];
  const commonPrefixes: string[] = [];
  const isFull = (): boolean => versions.length + commonPrefixes.length === limit;
  let last = after;
  for (const { path, value: head } of items.sort((a, b) => comparePaths(a.path, b.path))) {
    if (end && comparePaths(path, end.path) > 0) break;
    if (!head) {
      if (isFull()) return { versions, commonPrefixes, next: last };
      commonPrefixes.push(path);
      last = { path, id: 0 };
      continue;
    }
    const block = blockOf(head);
    const older = (entriesByPath.get(path) ?? []).flatMap((entry) => visibleEntry(block, entry) ?? []);
    for (const value of [head, ...older]) {
      const { id } = blockOf(value);
      // Id 0 means that the head holds no version, as happens briefly after the last one was purged.
      if (id === 0 || (path === after.path && id >= after.id)) continue;
      if (isFull()) return { versions, commonPrefixes, next: last };
      versions.push({ path, value, isLatest: value === head });
      last = { path, id };
    }
  }
  // The page of entries may have ended at a copy that is newer than the listed head, or within a listed common prefix.
  const isPastEnd =
    end?.path === last.path ? last.id < end.id : commonPrefixes.at(-1) === last.path && end?.path.startsWith(last.path);
  return { versions, commonPrefixes, next: isPastEnd ? last : end };
}

/** The last position that both pages cover; undefined if both reach the end of the listing. */
function endOf(heads: Page, entries: Page): VersionPosition | undefined {
  const endOfHeads = heads.nextAfter === "" ? undefined : { path: heads.nextAfter, id: 0 };
  if (entries.nextAfter === "") return endOfHeads;
  // Only an entry's path contains a NUL; see `entry.ts`.
  const isEntry = entries.nextAfter.includes("\0");
  const endOfEntries = isEntry ? parseEntryPath(entries.nextAfter) : { path: entries.nextAfter, id: 0 };
  return endOfHeads && comparePaths(endOfHeads.path, endOfEntries.path) < 0 ? endOfHeads : endOfEntries;
}
