import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";

/** A shelf has 4,096 files, so a million take four minutes and about 1 % of a core. */
const shelvesPerSecond = 1;

/** Finishes the inventory that the start has begun (`inventory.ts`). */
export function shelfComparison(options: {
  readonly chunks: Pick<ChunkStore, "shelvesLeft" | "compareShelf" | "saveSummary">;
  readonly jobs: Jobs;
  readonly onSetAside: () => void;
}): Worker {
  const { chunks, jobs, onSetAside } = options;
  const job = jobs.get("inventory");
  job.limit = () => ({ itemsPerSecond: shelvesPerSecond });
  job.watch(() => ({ items: chunks.shelvesLeft }));
  const work = async (signal: AbortSignal) => {
    while (chunks.shelvesLeft > 0 && !signal.aborted) {
      if (await chunks.compareShelf(signal)) onSetAside();
      await job.spend(0, signal);
    }
    return await chunks.saveSummary();
  };
  return job.worker({ work });
}
