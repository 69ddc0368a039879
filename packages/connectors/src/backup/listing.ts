import type { BucketInfo, FileInfo, ListOptions, QuorumFs } from "@quorumfs/client";
import { sideBySide } from "@quorumfs/core";
import type { History } from "./format.js";

export type ListedFile = FileInfo & {
  readonly isDeleteMarker?: boolean;
  readonly sequence?: number;
  /** Its `name` is in a snapshot, and is read without the version id. */
  readonly isInSnapshot?: true;
};

/** The files of a bucket with their versions, oldest first. Holds one file's history in memory. */
export async function* listHistories(
  cluster: QuorumFs,
  { name, versioning }: Pick<BucketInfo, "name" | "versioning">,
  options: ListOptions,
): AsyncGenerator<History<ListedFile>> {
  if (!versioning) {
    for await (const file of cluster.list(name, options))
      if (file.kind !== "prefix") yield { path: file.path, versions: [file] };
    return;
  }
  let history: { path: string; versions: ListedFile[] } | undefined;
  for await (const entry of cluster.versions(name, options)) {
    if (entry.kind === "prefix") continue;
    if (history && history.path !== entry.path) yield { ...history, versions: history.versions.toReversed() };
    if (history?.path !== entry.path) history = { path: entry.path, versions: [] };
    history.versions.push(entry);
  }
  if (history) yield { ...history, versions: history.versions.toReversed() };
}

/**
 * Like {@link listHistories}, but each history ends as the snapshot `readAs` shows its file. A snapshot has no older
 * versions and no locks, so those come from the bucket itself.
 */
export async function* listHistoriesAt(
  cluster: QuorumFs,
  { readAs, ...bucket }: Pick<BucketInfo, "name" | "versioning"> & { readonly readAs: string },
  options: ListOptions,
): AsyncGenerator<History<ListedFile>> {
  if (!bucket.versioning) {
    for await (const file of cluster.list(readAs, options))
      if (file.kind !== "prefix") yield { path: file.path, versions: [inSnapshot(file)] };
    return;
  }
  const histories = listHistories(cluster, bucket, options);
  async function historyUpTo(file: ListedFile, versions: readonly ListedFile[]): Promise<ListedFile[]> {
    const isAlike = ({ etag, modifiedAt }: ListedFile) =>
      etag === file.etag && modifiedAt.getTime() === file.modifiedAt.getTime();
    // A snapshot's listing has no version ids.
    const unchanged = versions.find((one) => one.version === file.version && isAlike(one));
    const { versionId = "null" } = unchanged ?? (await cluster.stat(file.name, options)).file;
    // The version may have been purged since, and the id `null` may have passed to a later one.
    const at = versions.findIndex((one) => one.versionId === versionId && isAlike(one));
    const older =
      at < 0
        ? versions.filter((one) => one.version < file.version && one.versionId !== versionId)
        : versions.slice(0, at);
    const lock = versions[at]?.lock;
    return [...older, { ...file, versionId, ...(lock && { lock }) }];
  }
  const rows = sideBySide([histories, listHistories(cluster, { name: readAs }, options)], ({ path }) => path);
  for await (const [path, [live, shown]] of rows) {
    const [versions, file] = [live?.versions ?? [], shown?.versions[0]];
    const deleted = versions.slice(0, versions.findLastIndex(({ isDeleteMarker }) => isDeleteMarker) + 1);
    if (file) yield { path, versions: await historyUpTo(inSnapshot(file), versions) };
    else if (deleted.length > 0) yield { path, versions: deleted };
  }
}

function inSnapshot(file: FileInfo): ListedFile {
  return { isInSnapshot: true, ...file };
}
