/** Schedules the walks of `owner-walks.ts`. Each has a worker of its own, so a long one does not hold up the other. */
import { isRecovering, noop } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { OwnerWalks } from "../../serve/large-files/retention/owner-walks.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Worker } from "../../jobs/worker.js";

/** Each file takes a read or an identity round, so this rate uses a few percent of one core. */
export const ownersPerSecondDefault = 20;
/** How often to look for uploads with expired leases, unless the lease itself is shorter. */
const lapsedEveryMsMax = 60_000;
// The first walk needs other nodes, which usually start at the same time.
const startDelayMs = 5_000;

export interface OwnerChecksOptions {
  readonly walks: Pick<OwnerWalks, "lapsed" | "owners">;
  readonly store: Pick<ClusterStore, "onInstalled">;
  readonly chunks: Pick<ChunkStore, "ownerRound">;
  readonly uploadLeaseMs: number;
  readonly jobs: Jobs;
}

export class OwnerChecks {
  readonly #round: ChunkStore["ownerRound"];
  readonly #lapsed: Worker;
  readonly #owners: Worker;
  readonly #unsubscribe: () => void;

  constructor({ walks, store, chunks, uploadLeaseMs, jobs }: OwnerChecksOptions) {
    this.#round = chunks.ownerRound;
    const walkLapsed = async (signal: AbortSignal) => {
      this.#lapsed.wakeWithin(Math.min(lapsedEveryMsMax, uploadLeaseMs));
      // The next walk finds the uploads again that this one fails to settle.
      await walks.lapsed(signal);
      return true;
    };
    const walkOwners = async (signal: AbortSignal) => {
      await walks.owners(signal, this.#round.owners(signal));
      return true;
    };
    this.#lapsed = jobs.get("owner-checks").worker({ name: "lapsed-uploads", work: walkLapsed });
    this.#owners = jobs.get("owner-checks").worker({ name: "owner-checks", work: walkOwners });
    this.#unsubscribe = store.onInstalled((view, before) => {
      // No check retires anything of the files at risk until a recovery is finished.
      if (isRecovering(before.layout) && !isRecovering(view.layout)) this.checkAll();
    });
  }

  start(): void {
    this.#lapsed.start(startDelayMs);
    this.#owners.start(this.#round.isOwed ? startDelayMs : Infinity);
  }

  /** Checks every file that has chunks here, slowly. */
  checkAll(): void {
    // The disk's failure listener reports a failed commit.
    this.#round.owe().catch(noop);
    this.#owners.wake();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    await Promise.all([this.#lapsed.close(), this.#owners.close()]);
  }
}
