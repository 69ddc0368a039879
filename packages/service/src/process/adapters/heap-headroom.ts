/**
 * V8 counts receive buffers as heap growth, and frees them in batches of 32 MiB. A heap with less headroom than that
 * gets a full collection for nearly every batch. `--initial-old-space-size` helps only until the first full collection;
 * after that the headroom is a multiple of the heap's size, which is too little for a heap of 20 MiB.
 *
 * For a larger heap it is too much: V8 lets it grow fourfold, and its garbage holds on to as many bytes of buffers.
 */
import { getHeapSpaceStatistics } from "node:v8";
import { alignedMs, routineOf } from "@quorumfs/core";
import { isMemoryScarce, processClock, setV8Flag } from "@quorumfs/platform";

const headroomBytes = 64 * 2 ** 20;

const checkEveryMs = 1000;

/**
 * V8 drops a hidden class after two full collections that found no object of it, and with it all optimized code that
 * expects the class. A request's objects are gone between requests, so a server would keep compiling the same code.
 */
const classesKeptForCollections = 1000;

/** From 100, at which collections take a small share of the time, to 300, the most that V8 would choose by itself. */
function growthPercentFor(usedBytes: number): number {
  return 100 * Math.min(3, Math.max(1, Math.round(headroomBytes / usedBytes)));
}

/**
 * Fits the growth between full collections to the size of the heap, and lets optimized code outlast them, for the rest
 * of the process's life.
 */
export function keepHeapHeadroom(): void {
  if (isMemoryScarce) return;
  let lastPercent: number | undefined;
  const clock = processClock();
  const routine = routineOf(clock);
  const check = (): void => {
    const old = getHeapSpaceStatistics().find((space) => space.space_name === "old_space");
    const percent = growthPercentFor(old?.space_used_size ?? 0);
    if (percent !== lastPercent) setV8Flag(`--heap-growing-percent=${percent}`);
    lastPercent = percent;
    routine.after(alignedMs(clock, checkEveryMs), check);
  };
  routine.after(checkEveryMs, () => {
    check();
    setV8Flag(`--retain-maps-for-n-gc=${classesKeptForCollections}`);
  });
}
