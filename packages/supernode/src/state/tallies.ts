/** Compares the replicas' per-partition digests and counts. Pure. */
import { bucketId, type NodeId, partitionOf } from "@quorumfs/core";
import { viewOf } from "./file-rows.js";
import type { WindowPlan } from "./window-plan.js";

/**
 * The size of one entry of `ScanWindowResponse.tallies`: u32 partition, u32 files, u32 damaged records, u64 digest,
 * f64 bytes.
 */
const tallyBytes = 28;

export interface NodeTallies {
  readonly node: NodeId;
  readonly tallies: Uint8Array;
  readonly lackingPaths: readonly string[];
}

/** The partitions whose replicas differ, or that have a damaged record, or a file that lacks a piece of a chunk. */
export function differingPartitions(
  plan: WindowPlan,
  reports: readonly NodeTallies[],
  bucket: number,
): ReadonlySet<number> {
  const partitions = plan.views.length;
  const replicaCounts = new Uint16Array(partitions);
  const low = new Uint32Array(partitions);
  const high = new Uint32Array(partitions);
  const differing = new Set<number>();
  for (const { tallies } of reports) {
    const view = viewOf(tallies);
    for (let at = 0; at + tallyBytes <= tallies.length; at += tallyBytes) {
      const partition = view.getUint32(at, true);
      if (partition >= partitions) continue;
      const lowHalf = view.getUint32(at + 12, true);
      const highHalf = view.getUint32(at + 16, true);
      if (replicaCounts[partition] === 0) {
        low[partition] = lowHalf;
        high[partition] = highHalf;
      } else if (low[partition] !== lowHalf || high[partition] !== highHalf) differing.add(partition);
      if (view.getUint32(at + 8, true) > 0) differing.add(partition);
      replicaCounts[partition] = (replicaCounts[partition] ?? 0) + 1;
    }
  }
  for (const [partition, view] of plan.views.entries()) {
    const count = replicaCounts[partition] ?? 0;
    // A replica sends no tally for a partition in which it has no records, so it differs from those that sent one.
    if (count > 0 && count < view.reachable.length) differing.add(partition);
  }
  for (const path of reports.flatMap(({ lackingPaths }) => lackingPaths)) {
    const partition = partitionOf(bucketId(bucket), path, partitions);
    // Without a tally, the partition is not part of the plan, or the file is gone.
    if (replicaCounts[partition]) differing.add(partition);
  }
  return differing;
}

/** Iterates over a node's counts of files and bytes, by partition. */
export function eachCount(
  tallies: Uint8Array,
  onCount: (count: { readonly partition: number; readonly files: number; readonly bytes: number }) => void,
): void {
  const view = viewOf(tallies);
  for (let at = 0; at + tallyBytes <= tallies.length; at += tallyBytes) {
    const files = view.getUint32(at + 4, true);
    if (files > 0) onCount({ partition: view.getUint32(at, true), files, bytes: view.getFloat64(at + 20, true) });
  }
}
