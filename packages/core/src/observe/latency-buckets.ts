/**
 * A latency histogram whose buckets grow by the fourth root of two. Any percentile is accurate to 10 %, histograms of
 * several nodes can be added, and recording a value costs one logarithm.
 */
import { assert } from "../assert.js";

const smallestMs = 0.05;
const bucketsPerDoubling = 4;

/** The last bucket takes everything above a minute. */
export const latencyBuckets = 84;

export function latencyBucketOf(ms: number): number {
  // Negated so that NaN lands in the first bucket too.
  if (!(ms > smallestMs)) return 0;
  return Math.min(latencyBuckets - 1, Math.ceil(Math.log2(ms / smallestMs) * bucketsPerDoubling));
}

/** The upper bound of a bucket; infinite for the last one. */
export function latencyBoundMs(bucket: number): number {
  assert(bucket >= 0 && bucket < latencyBuckets, "there is no such latency bucket");
  return bucket === latencyBuckets - 1 ? Infinity : smallestMs * 2 ** (bucket / bucketsPerDoubling);
}

/**
 * @param counts by bucket; those missing at the end are 0
 * @param share from 0 to 1: 0.99 for the 99th percentile
 * @returns the latency in ms, interpolated linearly within its bucket; undefined if nothing was counted
 */
export function latencyPercentile(counts: readonly number[], share: number): number | undefined {
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total === 0) return undefined;
  let remaining = Math.max(1, share * total);
  for (const [bucket, count] of counts.entries()) {
    if (remaining <= count) {
      const lower = bucket === 0 ? 0 : latencyBoundMs(bucket - 1);
      const upper = latencyBoundMs(bucket);
      return upper === Infinity ? lower : lower + ((upper - lower) * remaining) / count;
    }
    remaining -= count;
  }
  return latencyBoundMs(latencyBuckets - 2);
}

/** Adds one histogram to another. */
export function addLatencies(into: number[], counts: readonly number[]): void {
  for (const [bucket, count] of counts.entries()) into[bucket] = (into[bucket] ?? 0) + count;
}
