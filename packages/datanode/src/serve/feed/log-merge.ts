/** Merges one page of each node's log into a list of files to read, and moves the cursor past those that were read. */
import { assignmentsOf, quorumsFor, type NodeId } from "@quorumfs/core";
import type { ChangeLogEntry, FeedCursor, ReadChangeLogResponse } from "@quorumfs/proto";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";

interface FeedScope {
  readonly view: Pick<ClusterView, "layout" | "layoutNumber" | "replicas" | "nodes" | "formerNodeCount">;
  readonly bucket: Pick<BucketView, "quorums">;
  readonly cursor: FeedCursor;
}

/** Pages from the nodes that responded. */
export type LogPages = ReadonlyMap<NodeId, ReadChangeLogResponse>;

/** The position up to which all logs have been read. They follow the wall clock, and so are roughly comparable. */
export function horizonOf(pages: LogPages): number {
  return Math.min(...[...pages.values()].map(({ more, through }) => (more ? through : Infinity)));
}

/** The entries for each path, oldest path first. */
export function mergePages(pages: LogPages): ReadonlyMap<string, readonly ChangeLogEntry[]> {
  // Cutting all logs at the same position keeps the votes for one write together, so that the file is read only once.
  const horizon = horizonOf(pages);
  const entries = [...pages.values()].flatMap((page) => page.entries).sort((a, b) => a.position - b.position);
  const byPath = new Map<string, ChangeLogEntry[]>();
  for (const entry of entries) {
    const pathEntries = byPath.get(entry.path);
    if (pathEntries) pathEntries.push(entry);
    else if (entry.position <= horizon) byPath.set(entry.path, [entry]);
  }
  return byPath;
}

/** Whether some writes may be missing from every log, even if all nodes responded. */
export function hasLostWrites(scope: FeedScope, pages: LogPages): boolean {
  return !coversAllWrites(scope, (node) => !hasGap(scope.cursor, pages, node));
}

export function advanceCursor(
  scope: FeedScope,
  pages: LogPages,
  wasRead: (path: string) => boolean,
): { readonly cursor: FeedCursor; readonly caughtUp: boolean } {
  const { view, cursor } = scope;
  const positions = new Map(cursor.positions);
  const fullyReadNodes = new Set<NodeId>();
  for (const [node, { entries, through, more }] of pages) {
    const firstUnread = entries.findIndex(({ path }) => !wasRead(path));
    const position = firstUnread === -1 ? through : entries[firstUnread - 1]?.position;
    if (position !== undefined) positions.set(node, position);
    if (firstUnread === -1 && !more) fullyReadNodes.add(node);
  }

  const gaps = new Set([...cursor.gaps, ...[...pages.keys()].filter((node) => hasGap(cursor, pages, node))]);
  const caughtUp = coversAllWrites(scope, (node) => fullyReadNodes.has(node) && !gaps.has(node));
  if (!caughtUp) return { cursor: { ...cursor, positions, gaps: [...gaps] }, caughtUp };

  // A node's earlier gap no longer matters once it returns a page without one: the other logs covered what it skipped.
  for (const [node, page] of pages) if (!page.gap && cursor.positions.has(node)) gaps.delete(node);
  const { layoutNumber: layout, formerNodeCount: formerNodes } = view;
  return { cursor: { ...cursor, positions, gaps: [...gaps], layout, formerNodes }, caughtUp };
}

/** Whether the reader has missed entries of this node's log. */
function hasGap(cursor: FeedCursor, pages: LogPages, node: NodeId): boolean {
  return cursor.gaps.includes(node) || pages.get(node)?.gap === true;
}

/**
 * Whether the logs of the counted nodes contain every write since the reader last caught up
 * (PROTOCOL.md, "The change feed").
 */
export function coversAllWrites({ view, bucket, cursor }: FeedScope, isCounted: (node: NodeId) => boolean): boolean {
  const missingNodes = [...view.nodes.keys()].filter((node) => !isCounted(node)).length;
  // Under layouts that the reader has not seen, any W nodes may have been a write quorum, even nodes that have left.
  const departedNodes = view.formerNodeCount - cursor.formerNodes;
  // If N has changed meanwhile, W may have been as low as 1.
  const writeQuorum =
    cursor.layout < (view.layout?.resizedAt ?? 0) ? 1 : quorumsFor(bucket.quorums, view.replicas).write;
  if (view.layoutNumber > cursor.layout + 1 && missingNodes + departedNodes >= writeQuorum) return false;
  if (missingNodes === 0) return true;
  const hasReadQuorum = (group: readonly NodeId[]) =>
    group.length === 0 || group.filter(isCounted).length >= quorumsFor(bucket.quorums, group.length).read;
  return assignmentsOf(view.layout).every(({ nodes, joining }) => hasReadQuorum(nodes) && hasReadQuorum(joining));
}
