/**
 * Follows the epochs of the buckets that have snapshots (PROTOCOL.md, "Snapshots"). While an epoch is closed, this node
 * accepts no vote in its bucket. If the SuperNode does not open the next one in time, the node goes on by itself, and
 * the snapshot fails.
 */
import { type BucketId, type Clock, type Log, type QuorumError, refused } from "@quorumfs/core";
import type { ClusterStore } from "./cluster-store.js";
import type { BucketView } from "./cluster-view.js";

/** A healthy cluster needs a few milliseconds. This is how long writes wait if the SuperNode dies just then. */
const pauseMsMax = 2000;

interface Pause {
  readonly epoch: number;
  readonly ended: Promise<void>;
  end(): void;
}

interface EpochsOptions {
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly clock: Clock;
  readonly log: Log;
}

export class Epochs {
  readonly #options: EpochsOptions;
  readonly #pauses = new Map<BucketId, Pause>();
  readonly #pausedEpochs = new Map<BucketId, number>();
  readonly #unsubscribe: () => void;

  constructor(options: EpochsOptions) {
    this.#options = options;
    this.#unsubscribe = options.store.onInstalled((view, before) => {
      for (const [bucket, pause] of this.#pauses) if (this.of(bucket) !== pause.epoch) pause.end();
      for (const { id, snapshots } of view.buckets.values()) {
        if (snapshots?.closed && snapshots.epoch !== before.buckets.get(id)?.snapshots?.epoch)
          this.#pause(id, snapshots.epoch);
      }
    });
  }

  /** Undefined if the bucket has never had a snapshot. */
  of(bucket: BucketId): number | undefined {
    return this.#options.store.view.buckets.get(bucket)?.snapshots?.epoch;
  }

  /** The bucket with its present snapshots. */
  current(bucket: BucketView): BucketView {
    const snapshots = this.#options.store.view.buckets.get(bucket.id)?.snapshots;
    return !snapshots || snapshots === bucket.snapshots ? bucket : { ...bucket, snapshots };
  }

  /** Resolves when the bucket's pause ends; undefined if there is none. */
  pauseOf(bucket: BucketId): Promise<void> | undefined {
    return this.#pauses.get(bucket)?.ended;
  }

  /** The latest closed epoch, if this process has accepted no vote in it; otherwise 0. */
  pausedEpochOf(bucket: BucketId): number {
    return this.#pausedEpochs.get(bucket) ?? 0;
  }

  /** Idempotent. */
  close(): void {
    this.#unsubscribe();
    this.#pausedEpochs.clear();
    for (const pause of this.#pauses.values()) pause.end();
  }

  #pause(bucket: BucketId, epoch: number): void {
    const { clock, log } = this.#options;
    const { promise: ended, resolve: resume } = Promise.withResolvers<void>();
    const cancelTimer = clock.after(pauseMsMax, () => {
      log.warn("snapshot.pause-given-up", { bucket, epoch });
      this.#pausedEpochs.delete(bucket);
      end();
    });
    const end = (): void => {
      cancelTimer();
      this.#pauses.delete(bucket);
      resume();
    };
    this.#pauses.set(bucket, { epoch, ended, end });
    this.#pausedEpochs.set(bucket, epoch);
  }
}

/** Not `not_found`, which callers would take for a file that the snapshot lacks. */
export function missingSnapshotError(bucket: BucketView, name: string): QuorumError {
  return refused(`bucket ${bucket.name} has no snapshot ${JSON.stringify(name.slice(0, 63))}`);
}
