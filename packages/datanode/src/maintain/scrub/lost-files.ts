import { type Clock, pause } from "@quorumfs/core";
import type { Jobs } from "../../jobs/jobs.js";
import type { EventOutbox } from "../../observe/event-outbox.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Worker } from "../../jobs/worker.js";

const congestedPauseMs = 1000;

/** A pass reads all rows of the index. */
const retryLongestMs = 60_000;

export interface LostFilesOptions {
  readonly chunks: Pick<ChunkStore, "lostChunks" | "reportLost" | "onLost">;
  /** Whether the queue of repairs has to drain first. */
  readonly isCongested: () => boolean;
  readonly events: Pick<EventOutbox, "notice">;
  readonly clock: Clock;
  readonly jobs: Jobs;
}

/** Feeds the chunks whose files are missing to the repair, which can queue only a part of a whole disk. */
export function lostFilesWorker({ chunks, isCongested, events, clock, jobs }: LostFilesOptions): Worker {
  const work = async (signal: AbortSignal) => {
    for await (const _ of chunks.reportLost()) {
      while (isCongested() && !signal.aborted) await pause(clock, congestedPauseMs, signal);
      if (signal.aborted) break;
    }
    return chunks.lostChunks === 0;
  };
  const worker = jobs.get("damage").worker({ name: "lost-files", retryLongestMs, work });
  const onLost = (count: number) => {
    events.notice("node.chunks-lost", `chunk files are missing from the disk: ${count}`, { chunks: count });
    worker.wake();
  };
  if (chunks.lostChunks > 0) onLost(chunks.lostChunks);
  chunks.onLost(onLost);
  return worker;
}
