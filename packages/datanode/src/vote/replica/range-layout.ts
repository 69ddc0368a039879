import { bucketId, refused, unavailable } from "@quorumfs/core";
import type { ReplicaContext } from "./replica-context.js";

export type RangeContext = Pick<ReplicaContext, "layout" | "newerLayout" | "holdsAll">;

/**
 * Call it after reading a page of a snapshot. In a later epoch, the snapshot may be deleted, and gone from the heads.
 *
 * @throws QuorumError `precondition_failed`
 */
export function checkRangeEpoch(
  context: Pick<ReplicaContext, "bucket">,
  range: { bucket: number; epoch?: number | undefined },
): void {
  const { bucket, epoch } = range;
  if (epoch === undefined || epoch >= (context.bucket(bucketId(bucket))?.snapshots?.epoch ?? 0)) return;
  throw refused("the bucket's snapshots have changed; ask again");
}

/**
 * The layout check for a range read, which returns one page of a listing. Resolves when this node has the caller's
 * layout. The whole layout must match, not just one partition's entry: a page has files of many partitions, and the
 * coordinator counts it as this node's vote on each of them.
 *
 * @throws QuorumError `precondition_failed`: this node has a newer layout; `unavailable`: it does not know the
 * caller's, or does not yet hold a partition on which it must vote
 */
export async function checkRangeLayout(context: RangeContext, callerLayout: number): Promise<void> {
  const currentLayout = () => context.layout()?.number ?? 0;
  if (currentLayout() < callerLayout) await context.newerLayout(() => currentLayout() >= callerLayout);
  const localLayout = currentLayout();
  if (localLayout < callerLayout || localLayout === 0) {
    throw unavailable(`this DataNode does not know layout ${callerLayout} yet`);
  }
  if (localLayout > callerLayout) {
    throw refused(
      `this DataNode follows layout ${localLayout}, not ${callerLayout}; get the newer layout and ask again`,
    );
  }
  if (context.holdsAll) return;
  throw unavailable("this DataNode is still deleting old copies of partitions that it will hold again");
}
