/**
 * V8 counts receive buffers as heap growth, and frees them in batches of 32 MiB. A heap with less headroom than that
 * gets a full collection for nearly every batch. `--initial-old-space-size` helps only until the first full collection;
 * after that the headroom is a multiple of the heap's size, which is too little for a heap of 20 MiB.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { alignedMs, routineOf } from "@quorumfs/core";
import { isMemoryScarce, processClock } from "@quorumfs/platform";

/** Above this heap size, V8's default growth leaves enough headroom. */
const smallHeapBytes = 64 * 1024 * 1024;

/** The highest growth that V8 would choose by itself. */
const growthPercent = 300;

const checkEveryMs = 1000;

/** Lets a small heap grow generously between full collections, for the rest of the process's life. */
export function keepHeapHeadroom(): void {
  if (isMemoryScarce) return;
  let wasSmall = false;
  const clock = processClock();
  const routine = routineOf(clock);
  const check = (): void => {
    const old = getHeapSpaceStatistics().find((space) => space.space_name === "old_space");
    const isSmall = old !== undefined && old.space_used_size < smallHeapBytes;
    // 0 restores V8's default.
    if (isSmall !== wasSmall) setFlagsFromString(`--heap-growing-percent=${isSmall ? growthPercent : 0}`);
    wasSmall = isSmall;
    routine.after(alignedMs(clock, checkEveryMs), check);
  };
  routine.after(checkEveryMs, check);
}
