/**
 * Measures the buckets that have a quota, and publishes whether they are full. Quotas are soft: an exact one would make
 * all writes to a bucket share one counter. Only buckets that have changed are measured again, so an idle cluster pays
 * one call to each DataNode, however many quotas it has.
 */
import { type Clock, formatBytes, type Log, pause, QuorumError, type Semaphore } from "@quorumfs/core";
import type { Bucket } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Notice } from "../events/event-log.js";
import { BucketChanges } from "../state/bucket-changes.js";
import type { DataNodes } from "../state/data-nodes.js";
import type { BucketTotals, StateQueries } from "../state/state-queries.js";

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

export async function watchQuotas(options: QuotasOptions & { readonly dataNodes: DataNodes }): Promise<void> {
  const { state, queries, clock, stopping } = options;
  const bucketChanges = new BucketChanges(options);
  /** The ids of the buckets to measure, those that have waited longest first. */
  const owed = new Set<number>();
  /** For the rounds in which a DataNode gives no counts, as after its start. */
  const lastSharedBytes = new Map<number, number>();
  let buckets = new Map<number, Bucket>();
  for (;;) {
    await pause(clock, measureEveryMs, stopping);
    if (stopping.aborted) return;
    const before = buckets;
    buckets = new Map(
      state.buckets.flatMap((bucket) => (bucket.quotaBytes === undefined ? [] : [[bucket.id, bucket]])),
    );
    for (const id of owed) if (!buckets.has(id)) owed.delete(id);
    for (const id of lastSharedBytes.keys()) if (!buckets.has(id)) lastSharedBytes.delete(id);
    if (buckets.size === 0) continue;
    const changed = await bucketChanges.next(stopping);
    // A bucket is another object after each change of its settings or of `full`.
    for (const [id, bucket] of buckets) if (changed.has(id) || before.get(id) !== bucket) owed.add(id);
    const due = [...owed].flatMap((id) => buckets.get(id) ?? []);
    const totalsOf = await queries.totalsOfMany(due, stopping);
    // Buckets that need calls of their own must not keep the others from being counted again.
    const untilMs = clock.nowMs() + measureEveryMs;
    for (const bucket of due) {
      if (clock.nowMs() > untilMs) break;
      const totals = await applyQuota(bucket, options, totalsOf, lastSharedBytes.get(bucket.id));
      owed.delete(bucket.id);
      if (totals?.sharedBytes !== undefined) lastSharedBytes.set(bucket.id, totals.sharedBytes);
      else if (totals?.olderBytes) owed.add(bucket.id);
      if (!totals || totals.unreachable.some((node) => changed.nodes.has(node))) owed.add(bucket.id);
    }
  }
}

/** Never throws. @returns undefined after a failure; the bucket then stays as it is until the next measurement */
export async function applyQuota(
  measuredBucket: Bucket,
  options: QuotasOptions,
  totalsOf = async (bucket: Bucket) => (await options.queries.totalsOfMany([bucket], options.stopping))(bucket),
  lastSharedBytes = 0,
): Promise<BucketTotals | undefined> {
  const { state, changes, stopping, notice, log } = options;
  if (stopping.aborted) return undefined;
  const { name } = measuredBucket;
  try {
    const totals = await totalsOf(measuredBucket);
    const { bytes, olderBytes = 0, sharedBytes = lastSharedBytes, unreachable } = totals;
    const usedBytes = bytes + Math.max(0, olderBytes - sharedBytes);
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
    return totals;
  } catch (thrown) {
    if (!stopping.aborted) log.warn("bucket.not-measured", { bucket: name, reason: QuorumError.from(thrown).message });
    return undefined;
  }
}
