/** Tells a cursor that is too old from one whose bucket has gone back (PROTOCOL.md, "The change feed"). */
import type { FeedCursor } from "@quorumfs/proto";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import type { LogPages } from "./log-merge.js";

/** Why the view shows that the bucket does not continue the one that the cursor was taken from, if it does. */
export function breakInView(cursor: FeedCursor, view: ClusterView, bucket: BucketView): string | undefined {
  if (cursor.clusterId !== view.clusterId) return "it belongs to another cluster";
  if (cursor.bucket !== bucket.id) return "it belongs to another bucket, or to an earlier one of this name";
  // The logs do not show which files a recovery has rolled back.
  const isRecovered = cursor.layout < (view.layout?.recovery?.layout ?? 0);
  return isRecovered ? "the cluster has recovered from losing a quorum, so files may have gone back" : undefined;
}

/** The same for the logs. One restored node is enough: it has forgotten votes, and yet it counts in quorums. */
export function breakInLogs(pages: LogPages): string | undefined {
  const nodes = [...pages].filter(([, page]) => page.wentBack).map(([node]) => node);
  if (nodes.length === 0) return undefined;
  return `the cluster has gone back to an earlier state (DataNodes that were restored, or have given up lost files: ${nodes.sort((a, b) => a - b).join(", ")})`;
}

/** Whether a node has recognized its stamp. */
export function isVouchedFor(cursor: FeedCursor, pages: LogPages): boolean {
  return [...pages.keys()].some((node) => cursor.stamps.has(node));
}

/** A node that has not answered keeps its stamp, and is checked when it returns. */
export function stampsAfter(cursor: FeedCursor, pages: LogPages): FeedCursor["stamps"] {
  const stamps = new Map(cursor.stamps);
  for (const [node, { stamp }] of pages) if (stamp) stamps.set(node, stamp);
  return stamps;
}
