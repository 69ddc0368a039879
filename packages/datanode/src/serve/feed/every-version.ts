/**
 * Reports each version of a file instead of only its newest state (PROTOCOL.md, "The change feed"). A version's id is
 * the counter of the vote that created it, so the logs name the versions, and a read of each shows whether it exists.
 */
import { blockOf, hasVersions, type Value, type VersionBlock } from "@quorumfs/core";
import { type ChangeLogEntry, type FeedCursor, type FileChange, FileInfo } from "@quorumfs/proto";
import { fileInfo } from "../files/responses.js";
import { horizonOf, type LogPages } from "./log-merge.js";

// Together they fill at most 3.5 MiB of a response, and a message holds 4 MiB.
const versionsMax = 128;
const earlierVersionsMax = 64;

/**
 * Cuts all pages at one position, after as many versions as fit into a response. The page of a node that has missed
 * votes reaches further than the others, and its later versions must wait for those that only the others have.
 */
export function cutPages(pages: LogPages, cursor: FeedCursor): LogPages {
  const horizon = horizonOf(pages);
  const versions = new Set<string>();
  const kept = new Set<ChangeLogEntry>();
  for (const entry of entriesOf(pages)) {
    if (entry.position > horizon || versions.add(nameOf(entry)).size > versionsMax) break;
    kept.add(entry);
  }
  const cut = new Map(pages);
  for (const [node, page] of pages) {
    const entries = page.entries.filter((entry) => kept.has(entry));
    const through = entries.at(-1)?.position ?? cursor.positions.get(node) ?? 0;
    if (entries.length < page.entries.length) cut.set(node, { ...page, entries, through, more: true });
  }
  return cut;
}

/**
 * The entries of each file in `pages`, and those of its earlier versions that other logs have only after them.
 *
 * @param later the next pages, read after `pages`. By then, W logs had each version before the ones in `pages`.
 */
export function entriesByPath(pages: LogPages, later: LogPages): ReadonlyMap<string, readonly ChangeLogEntry[]> {
  const byPath = Map.groupBy(entriesOf(pages), ({ path }) => path);
  const added = new Set<string>();
  for (const entry of entriesOf(later)) {
    const entries = byPath.get(entry.path) ?? [];
    const isEarlier = entries.some(({ version }) => version > entry.version);
    const isKnown = entries.some(({ version }) => version === entry.version);
    if (isEarlier && !isKnown && added.add(nameOf(entry)).size <= earlierVersionsMax) entries.push(entry);
  }
  return byPath;
}

function entriesOf(pages: LogPages): readonly ChangeLogEntry[] {
  return [...pages.values()].flatMap(({ entries }) => entries).sort((a, b) => a.position - b.position);
}

function nameOf({ version, path }: ChangeLogEntry): string {
  return `${version} ${path}`;
}

interface LoggedFile {
  readonly path: string;
  readonly entries: readonly ChangeLogEntry[];
  /** The file's value, with the logged votes settled. */
  readonly head: Value | undefined;
  /** The change that reports that value. */
  readonly current: FileChange;
}

/** The logged versions and delete markers of a file that still exist, oldest first. */
export async function loggedVersions(
  { path, entries, head, current }: LoggedFile,
  readOlder: (head: VersionBlock, id: number) => Promise<Value | undefined>,
): Promise<readonly FileChange[]> {
  if (!head || !hasVersions(head)) return [current];
  const block = blockOf(head);
  const ids = new Set(entries.map(({ version }) => version));
  const found = await Promise.all([...ids].sort((a, b) => a - b).map((id) => readOlder(block, id)));
  const older = found.flatMap((entry) => (entry ? olderChange(path, entry) : []));
  // A newer head waits for its own entry, since there may be further versions before it.
  const isHeadLogged = ids.has(block.id) || entries.some(({ version }) => version >= head.version.counter);
  return isHeadLogged ? [...older, current] : older;
}

function olderChange(path: string, entry: Value): FileChange {
  // The entry is a register of its own, whose counter is not the one that the version had.
  const { id: version, isMarker } = blockOf(entry);
  const file = { ...fileInfo(path, entry), version };
  if (!isMarker) return { file, deleted: false };
  const { modifiedAtMs, versionId } = file;
  return { file: FileInfo.fromPartial({ path, version, modifiedAtMs, versionId }), deleted: true };
}
