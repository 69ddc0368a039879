/**
 * V8 frees receive buffers in batches of 32 MiB or more, and does not know that other processes share its memory limit.
 * Under a small limit, a process therefore asks for collections itself.
 */
import { getHeapStatistics } from "node:v8";
import { garbageCollector, processClock, setV8Flag } from "@quorumfs/platform";

/** Growth beyond these leads to a collection of the young generation, or of everything. */
const minorBytes = 2 * 2 ** 20;
const majorBytes = 8 * 2 ** 20;
const checkEveryMs = { busy: 5, idle: 100 };

/** Collects garbage as soon as a few MiB of buffers may be unused, for the rest of the process's life. */
export function collectPromptly(): void {
  const collect = garbageCollector();
  const clock = processClock();
  const bufferBytes = (): number => getHeapStatistics().external_memory;
  let [afterMinor, afterMajor, waitMs] = [0, 0, checkEveryMs.busy];
  const check = (): void => {
    afterMinor = Math.min(afterMinor, bufferBytes());
    afterMajor = Math.min(afterMajor, afterMinor);
    const hasGrown = bufferBytes() - afterMinor > minorBytes;
    if (hasGrown) {
      const isMajor = afterMinor - afterMajor > majorBytes;
      if (isMajor) collect();
      else collect({ type: "minor" });
      afterMinor = bufferBytes();
      if (isMajor) afterMajor = afterMinor;
    }
    waitMs = hasGrown ? checkEveryMs.busy : Math.min(checkEveryMs.idle, waitMs + checkEveryMs.busy);
    clock.after(waitMs, check);
  };
  // Otherwise another thread frees the buffers, some time after the collection.
  setV8Flag("--no-concurrent-array-buffer-sweeping");
  setV8Flag("--heap-growing-percent=25");
  // The maximum in `serverRuntime` replaces the one that V8 would derive from the limit.
  setV8Flag("--semi-space-growth-factor=1");
  check();
}
