/**
 * Restores a damaged record or its content from the other replicas with an identity round, whose ACCEPT the local
 * replica handles like any other. If the record is lost, the round starts above this node's ceiling, so that the vote
 * may replace it; core's `register/ceiling.ts` explains why that is safe. A row that is merely under the wrong key is
 * moved back without a round.
 */
import { type Clock, type Log, QuorumError } from "@quorumfs/core";
import type { ClusterStore } from "../cluster/cluster-store.js";
import type { BucketView } from "../cluster/cluster-view.js";
import type { LocalNode } from "../cluster/local-node.js";
import type { DamagedFile } from "../store/records/file-table.js";
import type { KnownKeys } from "./misplaced-row.js";
import type { ReplicaRepair } from "./replica-repair.js";
import type { Coordinator } from "../vote/coordinator/coordinator.js";

/** `gone`: nothing is left here to repair. `failed`: the other replicas cannot supply it right now. */
export type RecordRepaired = "repaired" | "gone" | "failed";

// The same timeout as a client's. A round takes milliseconds, and a failed one is retried later.
const roundTimeoutMs = 10_000;

export interface RecordRepairOptions {
  readonly coordinator: Pick<Coordinator, "settle">;
  readonly replica: Pick<ReplicaRepair, "check" | "rescue" | "isStray" | "abandon" | "reconsider">;
  readonly spare?: KnownKeys | undefined;
  readonly store: Pick<ClusterStore, "view">;
  readonly self: Pick<LocalNode, "id">;
  readonly clock: Clock;
  readonly log: Log;
}

export class RecordRepair {
  readonly #options: RecordRepairOptions;

  constructor(options: RecordRepairOptions) {
    this.#options = options;
  }

  /**
   * Resolves with `repaired` once the file has been reread from disk and found intact. Safe to repeat, and to call for
   * an undamaged file. Never throws.
   */
  async repair(file: DamagedFile): Promise<RecordRepaired> {
    const { log } = this.#options;
    const { bucket, path } = file;
    try {
      return await this.#repair(file);
    } catch (thrown) {
      log.warn("record.repair-round-failed", { bucket, path, reason: QuorumError.from(thrown).message });
      return "failed";
    }
  }

  async #repair(file: DamagedFile): Promise<RecordRepaired> {
    const { replica, spare, store, self } = this.#options;
    const hasMovedRowsBack = await replica.rescue(file, spare);
    if (replica.isStray(file)) return "failed";
    const condition = await replica.check(file);
    // If the file's rows belonged under another key, moving them back leaves it `absent`, and that is the repair.
    if (condition !== "damaged") return condition === "sound" || hasMovedRowsBack ? "repaired" : "gone";
    const bucket = store.view.buckets.get(file.bucket);
    // A node without a layout cannot tell yet which buckets exist.
    if (!bucket) return store.view.layout ? "gone" : "failed";
    // Its files take no votes now, but the deletion may still be called off.
    if (bucket.deleting) return "failed";
    const place = store.view.place(bucket, file.path);
    if (place && !place.voters.members.includes(self.id)) return "gone";
    try {
      await this.#round(bucket, file.path);
    } catch (thrown) {
      // No other replica has anything to offer, and what is left of the record still serves listings.
      if (place?.voters.members.length === 1) return "failed";
      if (!(await replica.abandon(file))) throw thrown;
      await this.#roundWithoutOwnVote(bucket, file);
    }
    return (await replica.check(file)) === "sound" ? "repaired" : "failed";
  }

  /**
   * If only this node has a value and its content is lost, that value can never be chosen, and blocks every round. So
   * abandon the record and run a round without this node's vote. If the others have no quorum either, the record is
   * reinstated.
   */
  async #roundWithoutOwnVote(bucket: BucketView, file: DamagedFile): Promise<void> {
    try {
      await this.#round(bucket, file.path);
    } finally {
      this.#options.replica.reconsider(file);
    }
  }

  #round(bucket: BucketView, path: string): Promise<void> {
    const { coordinator, clock } = this.#options;
    const deadlineMs = clock.nowMs() + roundTimeoutMs;
    return new Promise((resolve, reject) => {
      coordinator.settle({ bucket, path, deadlineMs, orTombstone: true, via: "repair" }, (error) => {
        if (error) reject(error);
        else resolve();
      });
    });
  }
}
