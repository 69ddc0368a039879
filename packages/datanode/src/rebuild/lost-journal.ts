import { assignmentsOf, type Disk } from "@quorumfs/core";
import { hasLostJournal } from "@quorumfs/storage";
import { ClusterView } from "../cluster/cluster-view.js";
import { clusterIn } from "../damage/spare/spare-rows.js";
import { everyKey, LostRanges } from "../damage/lost-ranges.js";

/**
 * If a crash was followed by the loss of a journal file, any name may have been written in the last seconds. Replicas
 * know which. The only copy does not, and must not say that such a file never existed. Idempotent.
 */
export async function noteLostJournal(disk: Disk): Promise<void> {
  const cluster = hasLostJournal(disk) ? clusterIn(disk) : undefined;
  if (!cluster || assignmentsOf(ClusterView.of(cluster).layout).some(({ nodes }) => nodes.length > 1)) return;
  // Also in buckets that the tables have not heard of.
  await disk.commit(new LostRanges(disk).add([everyKey], undefined));
}
