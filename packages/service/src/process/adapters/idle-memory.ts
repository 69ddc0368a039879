/**
 * V8 shrinks its heap only when a process allocates almost nothing, and the heartbeats of a cluster are too much for
 * that. So each process would keep the 30 to 60 MiB of garbage and young generation that its start or its last load left.
 */
import { getHeapStatistics } from "node:v8";
import { type Clock, noop } from "@quorumfs/core";
import { compactHeap, processorShare, sharedBuffers } from "@quorumfs/platform";

/** Longer than the hash threads and the pools keep their memory. */
const checkEveryMs = 15_000;
/**
 * The share of a core below which a process counts as idle. Heartbeats take up to half of it. Under a quota of less
 * than a core, it is the share of that quota: a throttled process uses little although it is busy, and a collection
 * would stop it for seconds.
 */
const idleShare = 0.1;
/** A collection stops the process for a few milliseconds per MiB, so it must be worth it, and the heap must be small. */
const growthBytesMin = 12 * 2 ** 20;
const heapBytesMax = 128 * 2 ** 20;

/** Returns unused heap to the system whenever the process has become idle, for the rest of its life. */
export function shrinkWhenIdle(clock: Clock, coresOf: () => number = processorShare): void {
  if (!process.features.inspector) return;
  let shrunkBytes = 0;
  const wait = (): void => {
    const [sinceMs, before] = [clock.nowMs(), process.cpuUsage()];
    clock.after(checkEveryMs, () => {
      const { user, system } = process.cpuUsage(before);
      const usedCores = (user + system) / 1000 / (clock.nowMs() - sinceMs);
      const isWorthIt = heldBytes() - shrunkBytes > growthBytesMin && getHeapStatistics().used_heap_size < heapBytesMax;
      if (isWorthIt && usedCores < idleShare * Math.min(1, coresOf()))
        compactHeap().then(() => (shrunkBytes = heldBytes()), noop);
      wait();
    });
  };
  wait();
}

function heldBytes(): number {
  const heap = getHeapStatistics();
  return heap.total_physical_size + heap.external_memory + sharedBuffers.garbageBytes;
}
