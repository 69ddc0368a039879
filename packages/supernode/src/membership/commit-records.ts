import type { CancelTimer, Clock, Log, Semaphore } from "@quorumfs/core";
import { QuorumError } from "@quorumfs/core";
import type { ClusterState } from "../cluster/cluster-state.js";

/**
 * How often the commit counts from heartbeats are stored. Each time costs an fsync, and a restored copy of a store is
 * usually older than this.
 */
const everyMs = 10_000;

export interface CommitRecordsOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly clock: Clock;
  readonly log: Log;
}

/** Stores each DataNode's commit count, so that a store that was restored from an old copy is recognized. */
export class CommitRecords {
  readonly #options: CommitRecordsOptions;
  #cancelTimer: CancelTimer | undefined;
  #isClosed = false;

  constructor(options: CommitRecordsOptions) {
    this.#options = options;
    this.#schedule();
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  #schedule(): void {
    if (this.#isClosed) return;
    const { state, changes, clock, log } = this.#options;
    this.#cancelTimer = clock.after(everyMs, () => {
      changes
        .run(() => state.recordCommits())
        .catch((error: unknown) => log.warn("commits.not-recorded", { reason: QuorumError.from(error).message }))
        .finally(() => this.#schedule());
    });
  }
}
