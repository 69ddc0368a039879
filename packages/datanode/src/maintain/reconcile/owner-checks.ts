/** Schedules the walks of `owner-walks.ts`. Each has a worker of its own, so a long one does not hold up the other. */
import { isRecovering, noop } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { OwnerWalks } from "../../content/files/owner-walks.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";

/** Each file takes a read or an identity round, so this rate uses a few percent of one core. */
export const ownersPerSecondDefault = 20;
/** How often to look for uploads with expired leases, unless the lease itself is shorter. */
const lapsedEveryMsMax = 60_000;
// The first walk needs other nodes, which usually start at the same time.
const startDelayMs = 5_000;

export interface OwnerChecksOptions {
  readonly store: ClusterStore;
  readonly chunks: ChunkStore;
  readonly uploadLeaseMs: number;
  readonly jobs: Jobs;
  readonly ownerWalks: Pick<OwnerWalks, "lapsed" | "owners">;
}

/** @returns a function that has every file checked that has chunks here, slowly */
export function scheduleOwnerChecks({
  ownerWalks,
  store,
  chunks,
  uploadLeaseMs,
  jobs,
}: OwnerChecksOptions): () => void {
  const { ownerRound } = chunks;
  const job = jobs.get("owner-checks");
  const walkLapsed = async (signal: AbortSignal) => {
    lapsed.wakeWithin(Math.min(lapsedEveryMsMax, uploadLeaseMs));
    // The next walk finds the uploads again that this one fails to settle.
    await ownerWalks.lapsed(signal);
    return true;
  };
  const walkOwners = async (signal: AbortSignal) => {
    await ownerWalks.owners(signal, ownerRound.owners(signal));
    return true;
  };
  const lapsed = job.worker({ name: "lapsed-uploads", firstAfterMs: startDelayMs, work: walkLapsed });
  const owners = job.worker({ firstAfterMs: ownerRound.isOwed ? startDelayMs : Infinity, work: walkOwners });
  const checkAll = () => {
    // The disk's failure listener reports a failed commit.
    ownerRound.owe().catch(noop);
    owners.wake();
  };
  store.onInstalled((view, before) => {
    // No check retires anything of the files at risk until a recovery is finished.
    if (isRecovering(before.layout) && !isRecovering(view.layout)) checkAll();
  });
  return checkAll;
}
