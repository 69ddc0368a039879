/**
 * Keeps the versions that a fork has lost on a node that was replaced while it was away (PROTOCOL.md, "A DataNode that
 * went back"). Such a node gets no more votes that could show a conflict, so it reads each file before it drops it.
 */
import type { Clock, Disk, PartitionId } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { VersionHistory } from "../../content/files/history.js";
import { type Conflicts, overrules } from "../../store/records/conflicts.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";

const readTimeoutMs = 10_000;

export interface MovedConflictsOptions {
  readonly conflicts: Conflicts;
  readonly replica: LocalReplica;
  readonly history: VersionHistory;
  readonly store: ClusterStore;
  readonly disk: Disk;
  readonly clock: Clock;
  /** Resolves when each peer of the last run has answered or failed once, which is how a fork becomes known. */
  readonly whenWitnessesAsked: () => Promise<void>;
}

/** Resolves when the records of these partitions may be dropped. @throws QuorumError if a file cannot be read */
export async function keepMovedConflicts(
  { conflicts, whenWitnessesAsked, replica, history, store, disk, clock }: MovedConflictsOptions,
  partitions: ReadonlySet<PartitionId>,
  signal: AbortSignal,
): Promise<void> {
  await whenWitnessesAsked();
  if (conflicts.forkedNodes.length === 0) return;
  for await (const { file, value } of replica.partitions.values(partitions)) {
    const bucket = store.view.buckets.get(file.bucket);
    if (!bucket || value.kind !== "live") continue;
    const request = { bucket, path: file.path, deadlineMs: clock.nowMs() + readTimeoutMs };
    const current = await history.read(request, { withContent: false, signal });
    if (!current || overrules(current.value, value)) await disk.commit(conflicts.keep(file, value));
  }
}
