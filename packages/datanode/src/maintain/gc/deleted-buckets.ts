/**
 * Removes what a deleted bucket has left in the records: tombstones that were not collected yet, promises, and versions
 * that this replica was never told are deleted. Collecting them would take votes, which such a bucket no longer gets.
 * So each node removes its own, on the proof of the bucket's tombstone in the view.
 */
import { type BucketId, bucketOfTwin, type Clock, isTwinBucketId, type Log } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { ReplicaBuckets } from "../../vote/replica/replica-buckets.js";
import type { Worker } from "../../jobs/worker.js";

export interface DeletedBucketsOptions {
  readonly buckets: ReplicaBuckets;
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
}

export class DeletedBuckets {
  readonly #options: DeletedBucketsOptions;
  readonly #worker: Worker;
  readonly #unsubscribe: () => void;
  /** Stored buckets that were neither in the view nor deleted at the last pass. */
  #unknown: readonly BucketId[] = [];
  #bucketsLeft = 0;

  constructor(options: DeletedBucketsOptions) {
    const { store, jobs } = options;
    this.#options = options;
    this.#worker = jobs.get("deleted-buckets").worker({ work: (signal) => this.#dropAll(signal) });
    jobs.get("deleted-buckets").watch(() => ({ items: this.#bucketsLeft }));
    this.#unsubscribe = store.onInstalled((view, previous) => {
      const hasLostBucket = [...previous.buckets.keys()].some((id) => !view.buckets.has(id));
      if (hasLostBucket || this.#unknown.some((id) => isDeleted(view, id))) this.#worker.wake();
    });
  }

  /** Begins with a pass, because the previous process may have left rows. */
  start(): void {
    this.#worker.start();
  }

  /** Idempotent. */
  close(): Promise<void> {
    this.#unsubscribe();
    return this.#worker.close();
  }

  async #dropAll(signal: AbortSignal): Promise<boolean> {
    const { buckets, store, jobs, clock, log } = this.#options;
    const job = jobs.get("deleted-buckets");
    const { view } = store;
    const absent = [...buckets.stored()].filter((id) => !view.buckets.has(id));
    this.#unknown = absent.filter((id) => !isDeleted(view, id));
    this.#bucketsLeft = absent.length - this.#unknown.length;
    for (const bucket of absent.filter((id) => isDeleted(view, id))) {
      let rows = 0;
      for await (const removed of buckets.drop(bucket)) {
        rows += removed;
        await new Promise<void>((resolve) => clock.endOfTurn(resolve));
        await job.yieldToClients(signal);
        if (signal.aborted) return false;
      }
      this.#bucketsLeft -= 1;
      job.count({ items: 1 });
      if (rows > 0) log.info("deleted-buckets.rows-removed", { bucket, rows });
    }
    return true;
  }
}

function isDeleted(view: ClusterView, id: BucketId): boolean {
  return view.isDeleted(isTwinBucketId(id) ? bucketOfTwin(id) : id);
}
