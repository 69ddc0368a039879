/**
 * Measures the buckets that have a quota, and publishes whether they are full. Only buckets that have changed are measured
 * again, so an idle cluster pays one call to each DataNode, however many quotas it has.
 */
import { type Clock, formatBytes, type Log, noop, pause, QuorumError, type Semaphore } from "@quorumfs/core";
import type { Bucket } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Notice } from "../events/event-log.js";
import { BucketChanges } from "../state/bucket-changes.js";
import type { DataNodes } from "../state/data-nodes.js";
import type { BucketTotals, StateQueries } from "../state/state-queries.js";
import type { QuotaLedger } from "./quota-ledger.js";

const measureEveryMs = 10_000;

export interface QuotasOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly queries: StateQueries;
  readonly ledger: QuotaLedger;
  readonly stopping: AbortSignal;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly log: Log;
}

export async function watchQuotas(options: QuotasOptions & { readonly dataNodes: DataNodes }): Promise<void> {
  const { state, ledger, clock, stopping } = options;
  const bucketChanges = new BucketChanges(options);
  /** The ids of the buckets to measure, those that have waited longest first. */
  const owed = new Set<number>();
  let buckets = new Map<number, Bucket>();
  for (;;) {
    await pause(clock, measureEveryMs, stopping);
    if (stopping.aborted) return;
    const before = buckets;
    buckets = new Map(
      state.buckets.flatMap((bucket) => (bucket.quotaBytes === undefined ? [] : [[bucket.id, bucket]])),
    );
    for (const id of owed) if (!buckets.has(id)) owed.delete(id);
    for (const id of ledger.keys()) if (!buckets.has(id)) ledger.delete(id);
    if (buckets.size === 0) continue;
    const changed = await bucketChanges.next(stopping);
    // A bucket is another object after each change of its settings or of `full`.
    for (const [id, bucket] of buckets) if (changed.has(id) || before.get(id) !== bucket) owed.add(id);
    const due = [...owed].flatMap((id) => buckets.get(id) ?? []);
    const measure = await beginMeasuring(due, options);
    // Buckets that need calls of their own must not keep the others from being counted again.
    const untilMs = clock.nowMs() + measureEveryMs;
    for (const bucket of due) {
      if (clock.nowMs() > untilMs) break;
      const totals = await applyQuota(bucket, options, measure);
      owed.delete(bucket.id);
      if (totals?.olderBytes && totals.sharedBytes === undefined) owed.add(bucket.id);
      if (!totals || totals.unreachable.some((node) => changed.nodes.has(node))) owed.add(bucket.id);
    }
  }
}

type Measure = (bucket: Bucket) => Promise<BucketTotals & { readonly usedBytes: number }>;

/** Like `StateQueries.totalsOfMany`. Each result also goes into the ledger. */
async function beginMeasuring(buckets: readonly Bucket[], options: QuotasOptions): Promise<Measure> {
  const { state, queries, ledger, stopping } = options;
  const recorders = new Map(buckets.map(({ id }) => [id, ledger.of(id).beginMeasurement()]));
  const totalsOf = await queries.totalsOfMany(buckets, stopping);
  return async (bucket) => {
    const totals = await totalsOf(bucket);
    const last = ledger.of(bucket.id).measured;
    // A DataNode that has just started gives no count of the shared bytes.
    const { bytes, olderBytes = 0, sharedBytes = last?.sharedBytes ?? 0, unreachable } = totals;
    const usedBytes = bytes + Math.max(0, olderBytes - sharedBytes);
    if (!last || unreachable.length < state.replicas) recorders.get(bucket.id)?.({ usedBytes, sharedBytes });
    return { ...totals, usedBytes };
  };
}

/**
 * Measures for the ledger alone. It does not call the bucket full: a move may fill it for a moment, and the writes that
 * follow would be refused until the next round. Never throws; the next round reports a failure that lasts.
 */
export async function measureForLedger(bucket: Bucket, options: QuotasOptions): Promise<void> {
  await measureOne(bucket, options).catch(noop);
}

async function measureOne(bucket: Bucket, options: QuotasOptions): ReturnType<Measure> {
  const measure = await beginMeasuring([bucket], options);
  return await measure(bucket);
}

/** Never throws. @returns undefined after a failure; the bucket then stays as it is until the next measurement */
export async function applyQuota(
  measuredBucket: Bucket,
  options: QuotasOptions,
  measure: Measure = (bucket) => measureOne(bucket, options),
): Promise<BucketTotals | undefined> {
  const { state, changes, stopping, notice, log } = options;
  if (stopping.aborted) return undefined;
  const { name } = measuredBucket;
  try {
    const totals = await measure(measuredBucket);
    const { usedBytes, unreachable } = totals;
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
