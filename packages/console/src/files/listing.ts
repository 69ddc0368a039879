/** The entries of a folder: as it is, as it was, or its deleted files. */
import type { QuorumFs, VersionInfo } from "@quorumfs/client";
import { comparePaths, QuorumError } from "@quorumfs/core";
import type { FileEntry, PastView } from "../api/index.js";
import { fileView } from "../views/file-view.js";
import { ownKeyView } from "../views/key-view.js";

export interface FolderQuery {
  readonly bucket: string;
  readonly prefix: string;
  readonly delimiter: string;
  readonly after: string;
  /** Continues a listing of versions within the file `after`. */
  readonly afterVersionId: string | undefined;
  readonly pageSize: number;
  /**
   * `deleted` lists the deleted files, a time in ms the files as they were then, `versions` every version and delete
   * marker, and undefined the current files.
   */
  readonly past: PastView | "versions" | undefined;
  /** Called before the first entry if the access key may list only a part of the folder. */
  readonly onPartial: () => void;
  readonly signal: AbortSignal;
}

/**
 * Lists a folder. If the access key may list only some prefixes in it, yields the entries that lead to those, so that
 * the user can navigate to them.
 */
export async function* folderEntries(client: QuorumFs, query: FolderQuery): AsyncGenerator<FileEntry> {
  let hasYielded = false;
  try {
    for await (const entry of entriesOf(client, query)) {
      hasYielded = true;
      yield entry;
    }
  } catch (thrown) {
    if (hasYielded || QuorumError.from(thrown).code !== "permission_denied") throw thrown;
    const prefixes = await allowedPrefixes(client, query);
    if (prefixes.length === 0) throw thrown;
    query.onPartial();
    yield* entriesWithin(client, query, prefixes);
  }
}

/** The result is sorted, and no prefix in it contains another. */
async function allowedPrefixes(client: QuorumFs, { bucket, prefix, signal }: FolderQuery): Promise<readonly string[]> {
  const rules = ownKeyView(await client.status({ signal }))?.rules ?? [];
  const inBucket = rules.filter((rule) => rule.bucket === bucket);
  // A rule that covers the refused folder stands for a policy with exceptions. Any other right then hints at a way in.
  const hasExceptions = inBucket.some((rule) => rule.rights.includes("list") && prefix.startsWith(rule.prefix));
  const prefixes = inBucket
    .filter((rule) => rule.prefix !== prefix && rule.prefix.startsWith(prefix))
    .filter((rule) => hasExceptions || rule.rights.includes("list"))
    .map((rule) => rule.prefix)
    .sort(comparePaths);
  return prefixes.filter((candidate, index) => !prefixes.slice(0, index).some((other) => candidate.startsWith(other)));
}

/**
 * Lists only the allowed `prefixes`. One that lies in a subfolder yields that subfolder, once. Any other yields its own
 * entries, unless a policy refuses those too. Throws only if all are refused.
 */
async function* entriesWithin(
  client: QuorumFs,
  query: FolderQuery,
  prefixes: readonly string[],
): AsyncGenerator<FileEntry> {
  const { delimiter } = query;
  let { after } = query;
  let refusals = 0;
  for (const prefix of prefixes) {
    const end = delimiter === "" ? -1 : prefix.indexOf(delimiter, query.prefix.length);
    const path = prefix.slice(0, end + delimiter.length);
    if (end < 0) {
      try {
        yield* entriesOf(client, { ...query, prefix });
      } catch (thrown) {
        refusals += 1;
        if (refusals === prefixes.length || QuorumError.from(thrown).code !== "permission_denied") throw thrown;
      }
    } else if (comparePaths(path, after) > 0) {
      after = path;
      yield { kind: "directory", path };
    }
  }
}

async function* entriesOf(client: QuorumFs, query: FolderQuery): AsyncGenerator<FileEntry> {
  const { bucket, past, prefix, delimiter, after, afterVersionId, pageSize, signal } = query;
  const options = { prefix, delimiter, after, pageSize, signal };
  if (past === "versions") {
    for await (const entry of client.versions(bucket, { ...options, ...(afterVersionId && { afterVersionId }) })) {
      yield entry.kind === "prefix" ? { kind: "directory", path: entry.path } : versionEntry(entry);
    }
    return;
  }
  if (past === undefined) {
    for await (const entry of client.list(bucket, options)) {
      yield entry.kind === "file" ? { kind: "file", ...fileView(entry) } : { kind: "directory", path: entry.path };
    }
    return;
  }
  // The versions of a file come newest first. The wanted one is the newest that is no later than the time `past`, or,
  // for a deleted file, the newest that is not a delete marker.
  // `latest` is the file's newest version while we look for the wanted one, and undefined while we skip the rest.
  let latest: VersionInfo | undefined;
  for await (const entry of client.versions(bucket, options)) {
    if (entry.kind === "prefix") {
      yield { kind: "directory", path: entry.path };
      continue;
    }
    if (entry.isLatest) latest = past === "deleted" && !entry.isDeleteMarker ? undefined : entry;
    const isWanted = past === "deleted" ? !entry.isDeleteMarker : entry.modifiedAt.getTime() <= past;
    if (latest?.path !== entry.path || !isWanted) continue;
    if (!entry.isDeleteMarker) yield pastEntry(entry, latest);
    latest = undefined;
  }
}

function versionEntry(version: VersionInfo): FileEntry {
  const { versionId, isLatest, isDeleteMarker, sequence } = version;
  return { kind: "file", ...fileView(version), stored: { versionId, isLatest, isDeleteMarker, sequence } };
}

function pastEntry(version: VersionInfo, latest: VersionInfo): FileEntry {
  const past = {
    versionId: version.versionId,
    currentVersion: latest.isDeleteMarker ? 0 : latest.version,
    changedAtMs: version.isLatest ? null : latest.modifiedAt.getTime(),
  };
  return { kind: "file", ...fileView(version), past };
}
