/**
 * Removes what a deleted bucket has left in the records: tombstones that were not collected yet, promises, and versions
 * that this replica was never told are deleted. Collecting them would take votes, which such a bucket no longer gets.
 * So each node removes its own, on the proof of the bucket's tombstone in the view. It retires the bucket's chunks too,
 * such as the parts of uploads that were never completed.
 */
import { type BucketId, bucketOfTwin, type Clock, type Disk, isTwinBucketId, type Log } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ReplicaBuckets } from "../../vote/replica/replica-buckets.js";

export interface DeletedBucketsOptions {
  readonly store: ClusterStore;
  readonly disk: Pick<Disk, "isBacklogged" | "space">;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  readonly buckets: ReplicaBuckets;
  readonly chunks: Pick<ChunkStore, "owners" | "release">;
}

/** Removing rows takes room before it frees any, and the last of it belongs to the deletes of clients. */
const freeBytesMin = 2 ** 20;

/** Begins with a pass, because the previous process may have left rows. */
export function dropDeletedBuckets({ buckets, chunks, store, disk, jobs, clock, log }: DeletedBucketsOptions): void {
  const job = jobs.get("deleted-buckets");
  /** Stored buckets that were neither in the view nor deleted at the last pass. */
  let unknown: readonly BucketId[] = [];
  let bucketsLeft = 0;
  const work = async (signal: AbortSignal): Promise<boolean> => {
    const { view } = store;
    const absent = [...buckets.stored()].filter((id) => !view.buckets.has(id));
    unknown = absent.filter((id) => !isDeleted(view, id));
    bucketsLeft = absent.length - unknown.length;
    for (const bucket of absent.filter((id) => isDeleted(view, id))) {
      if (lacksRoom(disk)) break;
      let rows = 0;
      for await (const removed of buckets.drop(bucket, clock)) {
        rows += removed;
        await job.yieldToClients(signal);
        if (signal.aborted || lacksRoom(disk)) return false;
      }
      bucketsLeft -= 1;
      job.count({ items: 1 });
      if (rows > 0) log.info("deleted-buckets.rows-removed", { bucket, rows });
    }
    for (const owner of chunks.owners.ownersIn((id) => !view.buckets.has(id) && view.isDeleted(id))) {
      await chunks.release(owner);
      if (signal.aborted) return false;
    }
    return bucketsLeft === 0;
  };
  const worker = job.worker({ work });
  job.watch(() => ({ items: bucketsLeft }));
  store.onInstalled((view, previous) => {
    const hasLostBucket = [...previous.buckets.keys()].some((id) => !view.buckets.has(id));
    if (hasLostBucket || unknown.some((id) => isDeleted(view, id))) worker.wake();
  });
}

function lacksRoom(disk: DeletedBucketsOptions["disk"]): boolean {
  const { freeBytes, totalBytes } = disk.space();
  return disk.isBacklogged === true || (totalBytes > 0 && freeBytes < freeBytesMin);
}

function isDeleted(view: ClusterView, id: BucketId): boolean {
  return view.isDeleted(isTwinBucketId(id) ? bucketOfTwin(id) : id);
}
