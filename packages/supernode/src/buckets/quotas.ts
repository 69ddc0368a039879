/**
 * Measures the buckets that have a quota, and publishes whether they are full. Quotas are soft: an exact one would make
 * all writes to a bucket share one counter.
 */
import { type Clock, formatBytes, type Log, pause, QuorumError, type Semaphore } from "@quorumfs/core";
import type { Bucket } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Notice } from "../events/event-log.js";
import type { StateQueries } from "../state/state-queries.js";

const measureEveryMs = 10_000;

export interface QuotasOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly queries: StateQueries;
  readonly stopping: AbortSignal;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly log: Log;
}

export async function watchQuotas(options: QuotasOptions): Promise<void> {
  const { state, clock, stopping } = options;
  for (;;) {
    await pause(clock, measureEveryMs, stopping);
    if (stopping.aborted) return;
    for (const bucket of state.buckets) if (bucket.quotaBytes !== undefined) await applyQuota(bucket, options);
  }
}

/** Never throws: after a failure, the bucket stays as it is until the next measurement. */
export async function applyQuota(measuredBucket: Bucket, options: QuotasOptions): Promise<void> {
  const { state, changes, queries, stopping, notice, log } = options;
  const { name } = measuredBucket;
  try {
    const { bytes, olderBytes = 0, unreachable } = await queries.totals(measuredBucket, stopping);
    const usedBytes = bytes + olderBytes;
    await changes.run(async () => {
      const bucket = state.bucket(name);
      if (bucket?.id !== measuredBucket.id || bucket.deleting || bucket.quotaBytes === undefined) return;
      const { quotaBytes, full: wasFull = false } = bucket;
      const full = usedBytes >= quotaBytes;
      // With N nodes unreachable, some files may not have been counted.
      if (full === wasFull || (wasFull && unreachable.length >= state.replicas)) return;
      await state.apply({ buckets: [{ ...bucket, full }] });
      const kind = full ? "bucket.full" : "bucket.has-room";
      const usageText = `bucket ${name} holds ${formatBytes(usedBytes)} of its quota of ${formatBytes(quotaBytes)}`;
      log.info(kind, { bucket: name, usedBytes, quotaBytes });
      notice(kind, `${usageText}, and accepts ${full ? "no new content" : "new content again"}`, {
        fields: { bucket: name, used_bytes: usedBytes, quota_bytes: quotaBytes },
      });
    });
  } catch (thrown) {
    if (!stopping.aborted) log.warn("bucket.not-measured", { bucket: name, reason: QuorumError.from(thrown).message });
  }
}
