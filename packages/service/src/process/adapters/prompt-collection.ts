/**
 * V8 frees receive buffers in batches of 32 MiB or more, and does not know that other processes share its memory limit.
 * Under a small limit, a process therefore asks for collections itself.
 */
import { getHeapStatistics } from "node:v8";
import { garbageCollector, isMemoryScarce, memoryLimitBytes, processClock, setV8Flag } from "@quorumfs/platform";

const mib = 2 ** 20;

/**
 * Growth of the buffers beyond `minorBytes` leads to a collection of the young generation, and beyond `majorBytes` to one
 * of everything. That stops the process for about 100 ms, and so does one of the young generation that interrupts V8's
 * incremental marking. So with room, both are only a last resort.
 */
const paces = {
  tight: { minorBytes: 2 * mib, majorBytes: 8 * mib, heapGrowthPercent: 25, youngGrowthFactor: 1 },
  moderate: { minorBytes: 64 * mib, majorBytes: 32 * mib, heapGrowthPercent: 50, youngGrowthFactor: 2 },
  roomy: { minorBytes: 96 * mib, majorBytes: 64 * mib, heapGrowthPercent: 125, youngGrowthFactor: 2 },
} as const;
type Pace = (typeof paces)[keyof typeof paces];
let pace: Pace = paces.tight;

/** The roomy pace takes about 150 MiB more. This still leaves page cache, and room for a command beside the server. */
const roomyLimitBytesMin = 480 * mib;

const hasRoom = isMemoryScarce && memoryLimitBytes >= roomyLimitBytesMin;

/** For the child process with a machine's only DataNode. It may take some of the room that its parent leaves. */
export const onlyDataNodeEnvironment = { IS_ONLY_QUORUMFS_DATANODE: "1" };

/** While heap and buffers take more than this, the room is used up, and the tight pace applies. */
const crowdedBytes = 256 * mib;

const checkEveryMs = { busy: 5, idle: 100 };

/** Collects garbage as soon as a few MiB of buffers may be unused, for the rest of the process's life. */
export function collectPromptly(): void {
  const collect = garbageCollector();
  const clock = processClock();
  const bufferBytes = (): number => getHeapStatistics().external_memory;
  let [afterMinor, afterMajor, atLastCheck, waitMs] = [0, 0, 0, checkEveryMs.busy];
  const check = (): void => {
    const { external_memory: bytes, total_heap_size: heapBytes } = getHeapStatistics();
    const { minorBytes, majorBytes } = bytes + heapBytes > crowdedBytes ? paces.tight : pace;
    afterMinor = Math.min(afterMinor, bytes);
    afterMajor = Math.min(afterMajor, afterMinor);
    const hasGrown = bytes - afterMinor > minorBytes;
    if (hasGrown) {
      const isMajor = afterMinor - afterMajor > majorBytes;
      if (isMajor) collect();
      else collect({ type: "minor" });
      afterMinor = bufferBytes();
      if (isMajor) afterMajor = afterMinor;
    }
    const isBusy = hasGrown || bytes - atLastCheck > paces.tight.minorBytes;
    atLastCheck = bytes;
    waitMs = isBusy ? checkEveryMs.busy : Math.min(checkEveryMs.idle, waitMs + checkEveryMs.busy);
    clock.after(waitMs, check);
  };
  // Otherwise another thread frees the buffers, some time after the collection.
  setV8Flag("--no-concurrent-array-buffer-sweeping");
  setPace(hasRoom && process.env["IS_ONLY_QUORUMFS_DATANODE"] ? paces.moderate : pace);
  check();
}

/** Says that no other process of ours shares the memory limit. If that leaves room, collections become rarer. */
export function claimMemoryLimit(): void {
  if (hasRoom) setPace(paces.roomy);
}

/** Undoes {@link claimMemoryLimit}: another process is about to need that room. */
export function shareMemoryLimit(): void {
  if (pace !== paces.tight) setPace(paces.tight);
}

function setPace(next: Pace): void {
  pace = next;
  setV8Flag(`--heap-growing-percent=${pace.heapGrowthPercent}`);
  // The maximum in `serverRuntime` replaces the one that V8 would derive from the limit.
  setV8Flag(`--semi-space-growth-factor=${pace.youngGrowthFactor}`);
}
