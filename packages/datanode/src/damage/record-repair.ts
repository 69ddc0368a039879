/**
 * Restores a damaged record or its content from the other replicas with an identity round, whose ACCEPT the local
 * replica handles like any other. If the record is lost, the round starts above this node's ceiling, so that the vote
 * may replace it; core's `register/ceiling.ts` explains why that is safe. A row that is merely under the wrong key is
 * moved back without a round.
 */
import type { Buffer } from "node:buffer";
import { assert, type Clock, type Log, QuorumError } from "@quorumfs/core";
import type { ClusterStore } from "../cluster/cluster-store.js";
import type { BucketView } from "../cluster/cluster-view.js";
import type { LocalNode } from "../cluster/local-node.js";
import { asPromise } from "../content/files/current-file.js";
import { describeKey, fileOfKey } from "../store/records/record-key.js";
import type { KnownKeys, ReplicaRepair } from "./replica-repair.js";
import type { Coordinator } from "../vote/coordinator/coordinator.js";

/** `gone`: nothing is left here to repair. `failed`: the other replicas cannot supply it right now. */
export type RecordRepaired = "repaired" | "gone" | "failed";

// The same timeout as a client's. A round takes milliseconds, and a failed one is retried later.
const roundTimeoutMs = 10_000;

export interface RecordRepairOptions {
  readonly coordinator: Pick<Coordinator, "settle">;
  readonly replica: Pick<ReplicaRepair, "check" | "rescue" | "hasOnlyCopies" | "abandon" | "reconsider">;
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
  repair(key: Buffer): Promise<RecordRepaired> {
    return this.#repair(key).catch((thrown: unknown) => {
      const reason = QuorumError.from(thrown).message;
      this.#options.log.warn("record.repair-round-failed", { ...describeKey(key), reason });
      return "failed";
    });
  }

  async #repair(key: Buffer): Promise<RecordRepaired> {
    const { replica, spare, store } = this.#options;
    // A node without a layout cannot tell yet which files are its own.
    if (!store.view.layout) return "failed";
    const hasMovedRowsBack = await replica.rescue(key, spare);
    switch (await replica.check(key)) {
      case "intact":
        return "repaired";
      case "absent":
      case "in lost range":
        return hasMovedRowsBack ? "repaired" : "gone";
      case "misplaced":
        return "failed";
      case "stray":
        return replica.hasOnlyCopies ? "failed" : "gone";
      case "forgotten":
      case "content lost":
        return this.#vote(key);
    }
  }

  async #vote(key: Buffer): Promise<RecordRepaired> {
    const { replica, store, self } = this.#options;
    const file = fileOfKey(key);
    assert(file !== undefined, "a row whose key names no file is misplaced or a stray");
    const bucket = store.view.buckets.get(file.bucket);
    if (!bucket) return "gone";
    // Its files take no votes now, but the deletion may still be called off.
    if (bucket.deleting) return "failed";
    const placement = store.view.placement(bucket, file.path);
    if (placement && !placement.voters.members.includes(self.id)) return "gone";
    try {
      await this.#round(bucket, file.path);
    } catch (thrown) {
      // No other replica has anything to offer, and what is left of the record still serves listings.
      if (placement?.voters.members.length === 1) return "failed";
      // A value that only this node has, without its content, can never be chosen and blocks every round. So try
      // without this node's vote. If the others have no quorum either, the record counts again.
      if (!(await replica.abandon(file))) throw thrown;
      await this.#round(bucket, file.path).finally(() => replica.reconsider(file));
    }
    return (await replica.check(key)) === "intact" ? "repaired" : "failed";
  }

  #round(bucket: BucketView, path: string): Promise<unknown> {
    const { coordinator, clock } = this.#options;
    const request = { bucket, path, deadlineMs: clock.nowMs() + roundTimeoutMs, orTombstone: true };
    return asPromise((done) => coordinator.settle({ ...request, via: "repair" }, done), new AbortController().signal);
  }
}
