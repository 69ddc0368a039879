/** Core's latency buckets are too many for Prometheus, so every four, which span a doubling, are merged into one. */
import { assert, latencyBoundMs, latencyBuckets } from "@quorumfs/core";

const bucketsPerBound = 4;

/** 0.1 ms, 0.2 ms, and so on to 26 s, in seconds. */
export const latencySecondsBounds: readonly number[] = Array.from(
  { length: Math.floor((latencyBuckets - 1) / bucketsPerBound) - 1 },
  (_, index) => Number((latencyBoundMs((index + 1) * bucketsPerBound) / 1000).toPrecision(6)),
);

/** @param counts one count for each of core's latency buckets; missing counts at the end are taken as 0 */
export function latencySecondsCounts(counts: readonly number[]): readonly number[] {
  assert(counts.length <= latencyBuckets, "there are more counts than latency buckets");
  const merged = new Array<number>(latencySecondsBounds.length + 1).fill(0);
  for (const [bucket, count] of counts.entries()) {
    const index = Math.min(latencySecondsBounds.length, Math.max(0, Math.ceil(bucket / bucketsPerBound) - 1));
    merged[index] = (merged[index] ?? 0) + count;
  }
  return merged;
}
